/* How much memory processes use, according to /proc, and how much `ulimit` lets them reserve. */
#ifndef TRM_RUNTIME_OS_PROCESS_MEMORY_H
#define TRM_RUNTIME_OS_PROCESS_MEMORY_H

#include <stdint.h>
#include <sys/types.h>

#define TRM_PROCESS_TREE_MAX 256u

typedef struct trm_process_memory {
    uint64_t used_bytes;    /* private pages that it has written, in memory or in swap */
    uint64_t data_bytes;    /* reserved, as `ulimit -d` counts it */
    uint64_t address_bytes; /* reserved, as `ulimit -v` counts it */
} trm_process_memory;

/* Whether /proc has these figures, lists children, and numbers processes as this process does. */
bool trm_process_memory_is_visible(void);
/* Returns the largest of each figure among `pid` and its descendants, of which it visits the first
 * TRM_PROCESS_TREE_MAX. A process that has ended counts as 0. */
trm_process_memory trm_process_memory_of_tree(pid_t pid);

/* Returns this process's soft limit on a resource such as RLIMIT_DATA; UINT64_MAX if it has none. */
uint64_t trm_process_limit(int resource);
/* Raises the soft RLIMIT_DATA to the hard one, for work that --memory is not meant to bound. */
void trm_process_lift_data_limit(void);

/* Whether `ulimit -d` or `-v` applies, under which memory that is merely mapped can make a malloc fail. */
bool trm_process_has_address_limit(void);

/* What this process has in memory now, mapped files too; UINT64_MAX if that is unknown. */
uint64_t trm_process_resident_bytes(void);

#endif
