/* See name_rules.h. */
#include "workers/task/loading/name_rules.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>

#define WRAPPER_NAME_BYTES 128u
#define VDSO_BYTES_MAX (256u << 10)

/* The last answer of is_of_second_cxx_library, which is asked thousands of times for the same two. */
typedef struct compared_objects {
    const trm_object *host, *user;
    bool share_variables;
} compared_objects;

/* One reference, and the definitions that compete for it. */
typedef struct clash {
    const trm_name_scopes *scopes;
    compared_objects *compared;
    trm_reference reference;
    trm_symbol_name name;
    trm_definition given, wanted; /* by the loader; by the rules */
} clash;

static unsigned type_of(trm_definition definition)
{
    return ELF64_ST_TYPE(definition.symbol->st_info);
}

static bool is_variable(trm_definition definition)
{
    unsigned type = type_of(definition);
    return type == STT_OBJECT || type == STT_COMMON || type == STT_TLS;
}

static bool is_weak(const Elf64_Sym *symbol)
{
    return ELF64_ST_BIND(symbol->st_info) == STB_WEAK;
}

static bool has_prefix(const clash *self, const char *prefix)
{
    return strncmp(self->name.text, prefix, strlen(prefix)) == 0;
}

static trm_definition find_among(const trm_object_list *list, trm_object_owner owner,
                                 const trm_symbol_name *name)
{
    trm_definition found = {0};
    size_t end = list->count;
    if (owner == TRM_OWNER_HOST)
        end = list->hosts;
    for (size_t i = 0; i < end && !found.object; i++)
        if (list->at[i].owner == owner)
            found = trm_object_find(&list->at[i].object, name);
    return found;
}

static void keep(trm_shadowed_names *shadowed, const char *name)
{
    for (unsigned i = 0; i < shadowed->count; i++)
        if (strncmp(shadowed->name[i], name, TRM_SHADOWED_NAME_BYTES - 1) == 0)
            return;
    if (shadowed->count == TRM_SHADOWED_NAMES_MAX)
        shadowed->has_more = true;
    else
        snprintf(shadowed->name[shadowed->count++], TRM_SHADOWED_NAME_BYTES, "%s", name);
}

/* The loader keeps one definition of such a name for the whole process, whatever the order. */
static bool is_unique(trm_definition definition)
{
    return definition.object && ELF64_ST_BIND(definition.symbol->st_info) == STB_GNU_UNIQUE;
}

static void move(trm_shadowed_names *shadowed, const clash *self)
{
    if (self->given.symbol == self->wanted.symbol || is_unique(self->given) || is_unique(self->wanted))
        return;
    if (!trm_reference_move(&self->reference, self->given, self->wanted))
        keep(shadowed, self->name.text);
}

/* ---- A host and the user define the same name ---- */

/* A sanitizer only passes the call on: in a plain program to the user's function, but here to libc's. */
static bool is_sanitizer_wrapper(trm_definition definition, const char *name)
{
    char wrapper[WRAPPER_NAME_BYTES] = "__interceptor_";
    strncat(wrapper, name, sizeof wrapper - strlen(wrapper) - 1);
    return trm_object_defines(definition.object, wrapper);
}

static trm_definition find_behind_sanitizer(const trm_scope *scope, const clash *self)
{
    const trm_object_list *list = self->scopes->list;
    const trm_symbol_name *name = &self->name;
    for (size_t i = 0; i < scope->count; i++) {
        trm_definition found = trm_object_find(&scope->at[i]->object, name);
        bool may_wrap = (size_t)(scope->at[i] - list->at) < list->preloads;
        if (found.object && !(may_wrap && is_sanitizer_wrapper(found, name->text)))
            return found;
    }
    return (trm_definition){0};
}

/* A library of the kernel loses to a preloaded one in a plain program too. */
static bool is_preloaded_first(const clash *self)
{
    const trm_object_list *list = self->scopes->list;
    bool is_preloaded = self->given.object < &list->at[list->preloads].object;
    bool wants_kernel = self->wanted.object == &self->scopes->kernel->at[0]->object;
    return is_preloaded && !wants_kernel && !is_sanitizer_wrapper(self->given, self->name.text);
}

/* libc has long been allocating with the host's malloc, and memory passes between it and the kernel. An
 * allocator may also bring its own strdup or mmap, so all of its names count. */
static bool is_of_allocator(const clash *self)
{
    trm_symbol_name name = trm_symbol_name_of("malloc");
    trm_definition allocate = trm_object_find(self->wanted.object, &name);
    return allocate.object && !is_variable(allocate);
}

static bool is_linked(const clash *self, const trm_listed_object *host)
{
    return trm_scope_has(self->scopes->kernel, host) || trm_scope_has(self->scopes->own, host);
}

/* In a plain program, a host that the kernel links would use the kernel's variable: getopt its `optind`, and
 * MPI its COMMON blocks. Here they can only meet in the host's. */
static bool is_shared_variable(const clash *self)
{
    const trm_object_list *list = self->scopes->list;
    if (!is_variable(self->given) || !is_variable(self->wanted))
        return false;
    if (strcmp(self->name.text, "environ") == 0) /* libc refers to it by another name */
        return true;
    for (size_t i = 0; i < list->hosts; i++)
        if (is_linked(self, &list->at[i]) && trm_object_refers_to(&list->at[i].object, self->name.text))
            return true;
    return false;
}

/* A preloaded library or MPI may have made libstdc++ a host. What its operator new allocates, the kernel
 * deletes. */
static bool is_of_shared_cxx_library(const clash *self)
{
    const trm_object_list *list = self->scopes->list;
    if (!has_prefix(self, "_Z"))
        return false;
    for (size_t i = 0; i < list->hosts; i++)
        if (is_linked(self, &list->at[i]) && trm_object_find(&list->at[i].object, &self->name).object)
            return true;
    return false;
}

/* With -static-libstdc++, the loader still gives the kernel the host's copy of each unique variable, such as
 * the IDs of locale facets. The kernel's copy of the code would then read and print no numbers. */
static bool is_of_second_cxx_library(const clash *self)
{
    compared_objects *last = self->compared;
    const trm_object *host = self->given.object, *user = self->wanted.object;
    if (!has_prefix(self, "_Z") && !has_prefix(self, "__")) /* the latter for exceptions and casts */
        return false;
    if (last->host != host || last->user != user)
        *last = (compared_objects){host, user, trm_object_shares_unique_name(user, host)};
    return last->share_variables;
}

/* Whether the kernel would start with the same bytes in either variable. Open MPI declares its COMMON blocks
 * smaller in C than in Fortran, and uses only their addresses. */
static bool starts_equal(const clash *self)
{
    const Elf64_Sym *given = self->given.symbol, *wanted = self->wanted.symbol;
    if (has_prefix(self, "mpi_fortran_"))
        return true;
    if (type_of(self->given) == STT_TLS || type_of(self->wanted) == STT_TLS ||
        wanted->st_size > given->st_size)
        return false;
    return memcmp((const void *)(self->given.object->base + given->st_value),
                  (const void *)(self->wanted.object->base + wanted->st_value), wanted->st_size) == 0;
}

static bool wants_function(const clash *self)
{
    unsigned type = ELF64_ST_TYPE(self->reference.symbol->st_info);
    if (type == STT_FUNC || type == STT_GNU_IFUNC)
        return true;
    return self->reference.is_call && type != STT_TLS;
}

typedef enum verdict { LEAVE, LEAVE_WITH_ADVICE, MOVE } verdict;

static verdict judge(const clash *self)
{
    if (!self->wanted.object || trm_definition_owner(self->wanted) == TRM_OWNER_HOST)
        return LEAVE;
    if (is_preloaded_first(self))
        return LEAVE;
    if (has_prefix(self, "trm_")) /* a copy of the interface would not work */
        return LEAVE;
    if (wants_function(self) &&
        is_variable(self->wanted)) /* a library calls time(), and the kernel has `double time` */
        return LEAVE;
    bool is_shared_cxx = is_of_shared_cxx_library(self) || is_of_second_cxx_library(self);
    if (is_shared_cxx && is_weak(self->wanted.symbol)) /* an instance of the same template */
        return LEAVE;
    if (is_shared_cxx || is_of_allocator(self))
        return LEAVE_WITH_ADVICE;
    if (!is_shared_variable(self))
        return MOVE;
    if (starts_equal(self))
        return LEAVE;
    return LEAVE_WITH_ADVICE;
}

/* `wanted` is the definition in the kernel's tree, if there is one. */
static void correct_against_host(trm_shadowed_names *shadowed, clash *self)
{
    if (!self->wanted.object)
        self->wanted = find_behind_sanitizer(self->scopes->own, self);
    verdict found = judge(self);
    if (found == MOVE)
        move(shadowed, self);
    if (found == LEAVE_WITH_ADVICE)
        keep(shadowed, self->name.text);
}

/* ---- Names that no host defines, once the kernel is global ---- */

/* A plain program exports only the names that its libraries have too, so a plugin keeps its own `solve`. */
static void correct_plugin(trm_shadowed_names *shadowed, clash *self)
{
    const trm_scope *kernel = self->scopes->kernel;
    const trm_scope libraries = {kernel->at + 1, kernel->count - 1};
    self->given = trm_object_find(&kernel->at[0]->object, &self->name);
    if (!self->given.object || trm_scope_find(&libraries, &self->name).object)
        return;
    self->wanted = trm_scope_find(self->scopes->own, &self->name);
    if (self->wanted.object)
        move(shadowed, self);
}

static void correct_module(trm_shadowed_names *shadowed, clash *self)
{
    self->given = find_among(self->scopes->list, TRM_OWNER_USER, &self->name);
    if (!self->given.object || find_among(self->scopes->list, TRM_OWNER_HOST, &self->name).object)
        return;
    self->wanted = trm_scope_find(self->scopes->own, &self->name);
    if (self->wanted.object || is_weak(self->reference.symbol))
        move(shadowed, self);
}

static void correct_user(trm_shadowed_names *shadowed, clash *self)
{
    self->wanted = find_behind_sanitizer(self->scopes->kernel, self);
    if (trm_definition_owner(self->wanted) == TRM_OWNER_HOST) /* by far the most */
        return;
    self->given = find_among(self->scopes->list, TRM_OWNER_HOST, &self->name);
    if (self->given.object)
        correct_against_host(shadowed, self);
    else if (self->scopes->own != self->scopes->kernel)
        correct_plugin(shadowed, self);
}

static void narrow(trm_reference_cursor *cursor, const trm_object *object, uintptr_t begin, uintptr_t end)
{
    if (begin < object->begin && end > cursor->skip_begin)
        cursor->skip_begin = end;
    if (begin > object->begin && begin < cursor->skip_end)
        cursor->skip_end = begin;
}

/* The kernel's tree is bound at once, so each reference shows where it leads. Only those to a host matter,
 * and most lead to the stretch between two hosts that the object itself lies in. */
static trm_reference_cursor skip_those_between_hosts(const trm_object_list *list, const trm_object *object)
{
    trm_reference_cursor cursor = {.skip_begin = 0, .skip_end = UINTPTR_MAX};
    uintptr_t vdso = getauxval(AT_SYSINFO_EHDR); /* libc's `time` is there */
    if (vdso)
        narrow(&cursor, object, vdso, vdso + VDSO_BYTES_MAX);
    for (size_t i = 0; i < list->hosts; i++)
        narrow(&cursor, object, list->at[i].object.begin, list->at[i].object.end);
    /* The words of a thread-local variable are no addresses, but just above or below 0. */
    if (!cursor.skip_begin)
        cursor.skip_begin = object->begin;
    if (cursor.skip_end == UINTPTR_MAX)
        cursor.skip_end = object->end;
    return cursor;
}

bool trm_names_correct(trm_shadowed_names *shadowed, const trm_listed_object *object,
                       const trm_name_scopes *scopes)
{
    assert(object->owner == TRM_OWNER_USER || object->owner == TRM_OWNER_MODULE);
    assert(scopes->kernel->count > 0);
    trm_reference_cursor cursor = {0};
    if (scopes->own == scopes->kernel)
        cursor = skip_those_between_hosts(scopes->list, &object->object);
    bool uses_dlopen = false;
    compared_objects compared = {0};
    trm_reference reference;
    while (trm_object_next_reference(&object->object, &reference, &cursor)) {
        clash one = {.scopes = scopes,
                     .compared = &compared,
                     .reference = reference,
                     .name = trm_reference_name(&reference)};
        uses_dlopen |= strcmp(one.name.text, "dlopen") == 0;
        if (object->owner == TRM_OWNER_USER)
            correct_user(shadowed, &one);
        else
            correct_module(shadowed, &one);
    }
    return uses_dlopen;
}
