/* See kernel_loader.h.
 *
 *     IDLE ─ open ─▶ LOADING ─ the kernel is corrected ─┬─ it uses dlopen ─▶ WATCHING ─ close ─▶ IDLE
 *                                                       └─ it does not ────▶ IDLE
 *
 * Without memory for the lists, the names stay as the loader has bound them, with a warning. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/loading/kernel_loader.h"

#include "jobs/model/identity/kernel_identity.h"
#include "runtime/base/diag.h"
#include "workers/task/loading/name_rules.h"

#include <assert.h>
#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

typedef enum phase { IDLE, LOADING, WATCHING } phase;

static struct {
    _Atomic(phase) phase;
    pthread_mutex_t lock; /* the loader's own lock already orders the calls, but no sanitizer sees that */
    trm_object_list list;
    const char *kernel_path; /* as the loader has it */
    void *handle;
    trm_shadowed_names shadowed;
} state = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* ---- Owners ---- */

static trm_listed_object *find_kernel(void)
{
    for (size_t i = state.list.hosts; i < state.list.count; i++)
        if (strcmp(state.list.at[i].object.path, state.kernel_path) == 0)
            return &state.list.at[i];
    return NULL;
}

static bool is_module(const trm_object *object)
{
    if (strncmp(basename(object->path), "mca_", strlen("mca_")) == 0) /* a component of Open MPI */
        return true;
    static const char *const entries[] = {"trm_module_format", "trm_module_table_writer",
                                          "trm_module_array_streamer"};
    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++)
        if (trm_object_defines(object, entries[i]))
            return true;
    return false;
}

/* The loader does not tell who has called it. A plugin of a module's library, such as a filter of HDF5, is
 * known by linking that library. */
static trm_object_owner owner_of_opened(const trm_object *object)
{
    const char *name;
    if (is_module(object))
        return TRM_OWNER_MODULE;
    for (size_t cursor = 0; (name = trm_object_next_needed(object, &cursor));) {
        const trm_listed_object *needed = trm_object_list_find(&state.list, name);
        if (needed && needed->owner == TRM_OWNER_MODULE && trm_object_refers_to(&needed->object, "dlopen"))
            return TRM_OWNER_MODULE;
    }
    return TRM_OWNER_USER;
}

static void claim(const trm_scope *tree, trm_object_owner owner)
{
    for (size_t i = 0; i < tree->count; i++)
        if (tree->at[i]->owner == TRM_OWNER_UNKNOWN)
            tree->at[i]->owner = owner;
}

/* ---- Corrections ---- */

/* Returns whether an object that was not checked before uses dlopen. */
static bool correct_tree(const trm_scope *tree, const trm_scope *kernel, trm_object_owner owner)
{
    const trm_name_scopes scopes = {.list = &state.list, .kernel = kernel, .own = tree};
    bool uses_dlopen = false;
    claim(tree, owner);
    for (size_t i = 0; i < tree->count; i++) {
        trm_listed_object *object = tree->at[i];
        if (object->owner != owner || object->is_checked)
            continue;
        uses_dlopen |= trm_names_correct(&state.shadowed, object, &scopes);
        object->is_checked = true;
    }
    return uses_dlopen;
}

/* The loader lists an object that was opened before the libraries that came with it. */
static bool correct_opened(const trm_scope *kernel)
{
    trm_scope tree;
    if (!trm_scope_init(&tree, &state.list))
        return false;
    for (size_t i = state.list.hosts; i < state.list.count; i++) {
        trm_listed_object *root = &state.list.at[i];
        if (root->is_checked)
            continue;
        if (root->owner == TRM_OWNER_UNKNOWN)
            root->owner = owner_of_opened(&root->object);
        tree.count = 0;
        trm_scope_add_tree(&tree, &state.list, root);
        correct_tree(&tree, kernel, root->owner);
        assert(root->is_checked);
    }
    trm_scope_close(&tree);
    return true;
}

/* For an object that dlopen has been called for, the loader only changes the scope and runs no constructor.
 * So this is safe inside that call, where a constructor may be about to open a plugin. */
static void make_global(const trm_object *kernel)
{
    void *handle = dlopen(kernel->path, RTLD_NOW | RTLD_NOLOAD | RTLD_GLOBAL);
    if (handle)
        dlclose(handle);
}

static void correct_kernel(const trm_scope *kernel)
{
    assert(state.phase == LOADING);
    bool uses_dlopen = correct_tree(kernel, kernel, TRM_OWNER_USER);
    state.kernel_path = kernel->at[0]->object.path;
    state.phase = IDLE;
    if (!uses_dlopen || trm_object_defines(&kernel->at[0]->object, TRM_BUNDLED_SYMBOL))
        return;
    make_global(&kernel->at[0]->object);
    state.phase = WATCHING;
}

/* Returns false if there is no memory. */
static bool correct_all(void)
{
    trm_scope kernel;
    if (!trm_object_list_update(&state.list))
        return false;
    trm_listed_object *root = find_kernel();
    if (!root)
        return true;
    if (!trm_scope_init(&kernel, &state.list))
        return false;
    trm_scope_add_tree(&kernel, &state.list, root);
    if (state.phase == LOADING)
        correct_kernel(&kernel);
    bool is_done = true;
    if (state.phase == WATCHING) /* also at first: a module from before the kernel binds at each first call */
        is_done = correct_opened(&kernel);
    trm_scope_close(&kernel);
    return is_done;
}

static void give_up(void)
{
    state.phase = IDLE;
    trm_warn("no memory to check the kernel's names, so those of the C library may replace them");
}

void trm_private_objects_loaded(void)
{
    if (state.phase == IDLE)
        return;
    if (pthread_mutex_trylock(&state.lock) != 0) /* a profiler that wraps dlopen has loaded something */
        return;
    int error = errno;
    if (!trm_object_list_is_current(&state.list) && !correct_all())
        give_up();
    errno = error;
    pthread_mutex_unlock(&state.lock);
}

/* ---- Opening and closing ---- */

static void begin(const char *path)
{
    state.kernel_path = path;
    state.shadowed = (trm_shadowed_names){.count = 0};
    if (!trm_object_list_update(&state.list)) {
        give_up();
        return;
    }
    for (size_t i = state.list.hosts; i < state.list.count; i++) {
        trm_listed_object *earlier = &state.list.at[i];
        earlier->is_checked = false; /* against this kernel */
        if (earlier->owner == TRM_OWNER_UNKNOWN)
            earlier->owner = TRM_OWNER_MODULE;
    }
    state.phase = LOADING;
}

/* For a kernel that was loaded already, or for which no start-up code has made the call. */
static void correct_late(void *handle)
{
    struct link_map *kernel;
    if (dlinfo(handle, RTLD_DI_LINKMAP, &kernel) != 0)
        return;
    state.kernel_path = kernel->l_name;
    if (!correct_all())
        give_up();
}

static void list_names(char out[TRM_SHADOWED_TEXT_BYTES], const trm_shadowed_names *shadowed)
{
    static_assert(TRM_SHADOWED_NAMES_MAX * (TRM_SHADOWED_NAME_BYTES + sizeof ", ''") + sizeof " and others" <=
                      TRM_SHADOWED_TEXT_BYTES,
                  "the list fits");
    const char *separator = "";
    out[0] = 0;
    for (unsigned i = 0; i < shadowed->count; i++) {
        out += sprintf(out, "%s'%s'", separator, shadowed->name[i]);
        separator = ", ";
    }
    if (shadowed->has_more)
        sprintf(out, " and others");
}

/* A static libstdc++ numbers its locale's facets at their first use. A libstdc++ that a format loads before
 * that would number some of them, in the unique variables that both share, and the two counts would clash. */
static void start_cxx_locale(void *handle)
{
    const void *(*classic)(void);
    *(void **)&classic = dlsym(handle, "_ZNSt6locale7classicEv");
    if (classic)
        classic();
}

void *trm_kernel_loader_open(char shadowed[TRM_SHADOWED_TEXT_BYTES], const char *path)
{
    assert(strchr(path, '/'));
    begin(path);
    void *handle = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    pthread_mutex_lock(&state.lock); /* a constructor may have started a thread that loads */
    if (handle && state.phase == LOADING)
        correct_late(handle);
    if (state.phase == LOADING)
        state.phase = IDLE;
    state.handle = handle;
    list_names(shadowed, &state.shadowed);
    pthread_mutex_unlock(&state.lock);
    if (handle)
        start_cxx_locale(handle);
    return handle;
}

void trm_kernel_loader_close(void *handle)
{
    if (handle == state.handle)
        state.phase = IDLE;
    dlclose(handle);
}

bool trm_kernel_loader_has_unique_names(void)
{
    const trm_listed_object *kernel = find_kernel();
    return !kernel || trm_object_shares_unique_name(&kernel->object, NULL);
}
