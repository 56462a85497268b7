/* The files that a process has mapped into its memory, such as its libraries. */
#ifndef TRM_RUNTIME_OS_PROCESS_MAPS_H
#define TRM_RUNTIME_OS_PROCESS_MAPS_H

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

typedef struct trm_mapping {
    uintptr_t begin, end;
    uint64_t inode;
    bool is_code;
    bool is_removed;     /* or replaced. On NFS that shows only after a fresh look at the path */
    char path[PATH_MAX]; /* absolute; it follows a rename */
} trm_mapping;

typedef bool trm_mapping_test(const trm_mapping *file, const void *context);

/* Gets the first mapping that passes the test. `pid` 0 is this process. Returns false if there is none, or if
 * the mappings cannot be read. */
bool trm_mapping_find(trm_mapping *out, pid_t pid, trm_mapping_test *test, const void *context);
/* The same for the mapping in which an address of this process lies. */
bool trm_mapping_at(trm_mapping *out, const void *address);

#endif
