/* A process and its descendants according to /proc, whatever their groups and sessions. No function
 * allocates or takes a lock, so a signal handler may call them. */
#ifndef TRM_RUNTIME_OS_PROCESS_TREE_H
#define TRM_RUNTIME_OS_PROCESS_TREE_H

#include <sys/types.h>

#define TRM_PROCESS_LIST_MAX 4096u /* further descendants are left out */

typedef struct trm_process_tree {
    unsigned count;
    pid_t pid[TRM_PROCESS_LIST_MAX]; /* the root first, and parents before their children */
} trm_process_tree;

/* False if /proc is missing, or is that of another namespace, whose numbers name other processes. */
bool trm_process_tree_is_visible(void);
/* Lists `root` and its descendants. Unless `signal` is 0, each descendant gets it before its children are
 * listed, so that none escapes SIGSTOP. A killed parent loses its children: stop a tree before killing it. */
void trm_process_tree_list(trm_process_tree *self, pid_t root, int signal);

/* The steps of that walk. Without `has_threads`, only the main thread's children are added, which is cheaper.
 */
void trm_process_tree_begin(trm_process_tree *self, pid_t root);
void trm_process_tree_add_children(trm_process_tree *self, pid_t parent, bool has_threads);

#endif
