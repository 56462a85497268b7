/* Decides where each reference of a loaded object should lead, and corrects those that lead elsewhere.
 *
 * The loader searches the hosts (object_list.h) before the kernel, so a user's `accept` loses to libc's. The
 * right order depends on whose reference it is:
 *
 *     the kernel, its libraries    the kernel; preloaded libraries; the kernel's libraries; the hosts
 *     what they open later         the same, with its own libraries before the hosts
 *     a module                     the hosts; its own libraries. Never the user's
 *     a host                       is never changed
 *
 * Some of the user's names must stay with the hosts, because the hosts use them too: an allocator's,
 * variables such as `optind`, and those of a C++ library that is a host. */
#ifndef TRM_WORKERS_TASK_LOADING_NAME_RULES_H
#define TRM_WORKERS_TASK_LOADING_NAME_RULES_H

#include "workers/task/loading/object_list.h"

#define TRM_SHADOWED_NAMES_MAX 3u
#define TRM_SHADOWED_NAME_BYTES 44u

/* The names for which the user's definition is not used, although a plain program would use it. */
typedef struct trm_shadowed_names {
    char name[TRM_SHADOWED_NAMES_MAX][TRM_SHADOWED_NAME_BYTES];
    unsigned count;
    bool has_more;
} trm_shadowed_names;

typedef struct trm_name_scopes {
    const trm_object_list *list;
    const trm_scope *kernel; /* the kernel's tree */
    const trm_scope *own;    /* the tree that the object was loaded with; `kernel` itself for that tree */
} trm_name_scopes;

/* Corrects the references of `object`, which must be relocated and have an owner, and adds to `shadowed`
 * those that it must leave. Writes nothing if no name clashes. Returns whether the object uses dlopen. */
bool trm_names_correct(trm_shadowed_names *shadowed, const trm_listed_object *object,
                       const trm_name_scopes *scopes);

#endif
