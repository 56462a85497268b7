/* The objects that are loaded in this process, in the loader's order, and whose they are.
 *
 *     the program, preloaded libraries │ this library, and all that these need │ what dlopen has added
 *     └──────── `preloads` ────────────┘                                       │
 *     └─────────────────────────────── `hosts` ────────────────────────────────┘
 *
 * The loader searches the hosts first for every name. Not for several threads at once. */
#ifndef TRM_WORKERS_TASK_LOADING_OBJECT_LIST_H
#define TRM_WORKERS_TASK_LOADING_OBJECT_LIST_H

#include "runtime/os/loaded_object.h"

typedef enum trm_object_owner {
    TRM_OWNER_UNKNOWN,
    TRM_OWNER_HOST,
    TRM_OWNER_MODULE, /* Trireme has opened it: a format module, a plugin of hwloc, or their libraries */
    TRM_OWNER_USER    /* the kernel, its libraries, and what they have opened */
} trm_object_owner;

typedef struct trm_listed_object {
    trm_object object; /* first, so that a definition leads to its owner */
    trm_object_owner owner;
    bool is_checked;                 /* its references lead where they should */
    uint32_t file_hash, soname_hash; /* of the last part of each name */
} trm_listed_object;

typedef struct trm_object_list {
    trm_listed_object *at;
    size_t count, preloads, hosts;
    unsigned long long loads, unloads; /* the loader's counters */
} trm_object_list;

/* Objects of a list, in the order of a search. Valid until the list is updated. */
typedef struct trm_scope {
    trm_listed_object **at;
    size_t count;
} trm_scope;

/* Whether nothing has been loaded or unloaded since the last update. */
bool trm_object_list_is_current(const trm_object_list *self);
/* Reads the loader's list again. `self` begins as zeros. Objects keep their owner, and new ones have none.
 * Returns false, and changes nothing, if there is no memory. */
bool trm_object_list_update(trm_object_list *self);
void trm_object_list_close(trm_object_list *self);
/* Returns the loaded object that a DT_NEEDED entry names, or NULL. */
trm_listed_object *trm_object_list_find(const trm_object_list *self, const char *needed);

/* `definition` must come from an object of a list. */
static inline trm_object_owner trm_definition_owner(trm_definition definition)
{
    if (!definition.object)
        return TRM_OWNER_UNKNOWN;
    return ((const trm_listed_object *)definition.object)->owner;
}

/* Makes an empty scope with room for all of `list`. Returns false if there is no memory. */
bool trm_scope_init(trm_scope *self, const trm_object_list *list);
void trm_scope_close(trm_scope *self);
bool trm_scope_has(const trm_scope *self, const trm_listed_object *object);
/* Appends `root` and all that it needs, breadth first as the loader does. Passes over those that it has. */
void trm_scope_add_tree(trm_scope *self, const trm_object_list *list, trm_listed_object *root);
/* Returns the first definition of `name`. */
trm_definition trm_scope_find(const trm_scope *self, const trm_symbol_name *name);

#endif
