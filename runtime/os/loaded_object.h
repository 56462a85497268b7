/* One program or shared object in this process: the names that it defines, and its references to names.
 *
 * Reads only tables that the dynamic loader has already accepted and used, so it checks none of them. Calls
 * nothing of the loader, and therefore works inside dlopen. An object is valid until it is unloaded. */
#ifndef TRM_RUNTIME_OS_LOADED_OBJECT_H
#define TRM_RUNTIME_OS_LOADED_OBJECT_H

#include <elf.h>
#include <stddef.h>
#include <stdint.h>

typedef struct trm_object {
    const char *path;
    uintptr_t base, begin, end; /* what the loader adds to addresses; the extent of the segments */
    const Elf64_Phdr *segments;
    size_t segments_count;
    size_t tls_module;
    const Elf64_Dyn *dynamic;
    const Elf64_Sym *symbols;
    const char *strings;
    const char *soname;                   /* or NULL */
    const uint32_t *gnu_hash, *sysv_hash; /* either may be NULL */
    const Elf64_Half *versions;           /* of the symbols, or NULL */
    const Elf64_Verdef *own_versions;     /* or NULL */
    const Elf64_Verneed *needed_versions; /* or NULL */
    const Elf64_Rela *relocations[2];     /* of data and of calls; those without a name may be left out */
    size_t relocations_count[2];
} trm_object;

typedef struct trm_symbol_name {
    const char *text;
    uint32_t hash;
    const trm_object *version_of; /* `version` is an index in this object's tables; NULL: none is asked for */
    unsigned version;
} trm_symbol_name;

typedef struct trm_definition {
    const trm_object *object; /* NULL: there is none */
    const Elf64_Sym *symbol;
} trm_definition;

/* A word that the loader fills from the definition of a name. */
typedef struct trm_reference {
    const trm_object *object;
    const Elf64_Rela *relocation;
    const Elf64_Sym *symbol;
    bool is_call; /* the loader may fill it only at the first call */
} trm_reference;

/* Begins with `next` = 0. Passes over references that lead to an address from `skip_begin` to before
 * `skip_end`. */
typedef struct trm_reference_cursor {
    size_t next;
    uintptr_t skip_begin, skip_end;
} trm_reference_cursor;

struct dl_phdr_info;

/* Returns false if the object has no symbols. */
bool trm_object_init(trm_object *self, const struct dl_phdr_info *info);
bool trm_object_contains(const trm_object *self, uintptr_t address);
/* Returns the name of the next library that the object needs, or NULL. Begin with *cursor = 0. */
const char *trm_object_next_needed(const trm_object *self, size_t *cursor);
/* Gets the next reference that another object could satisfy. */
bool trm_object_next_reference(const trm_object *self, trm_reference *out, trm_reference_cursor *cursor);
bool trm_object_refers_to(const trm_object *self, const char *name);
/* Whether it uses a name of its own of which the loader keeps one definition for the whole process
 * (STB_GNU_UNIQUE), and which `other` defines too. With NULL, whether it has any such name. */
bool trm_object_shares_unique_name(const trm_object *self, const trm_object *other);
/* Returns the definition that the loader would accept from this object, with its rules for versions. */
trm_definition trm_object_find(const trm_object *self, const trm_symbol_name *name);
bool trm_object_defines(const trm_object *self, const char *name);

/* Both borrow the text. */
trm_symbol_name trm_symbol_name_of(const char *text);
trm_symbol_name trm_reference_name(const trm_reference *self);

/* Makes the reference lead to `to` instead of `from`; to address 0 if `to` is none. Leaves a word alone that
 * holds something else, so a repeated call does no harm. Returns false if the word cannot be written, or if
 * this kind of reference cannot be changed. No other thread may be using the object. */
bool trm_reference_move(const trm_reference *self, trm_definition from, trm_definition to);
/* The same for a reference to a function, wherever it leads now. */
bool trm_reference_redirect(const trm_reference *self, void (*to)(void));

#endif
