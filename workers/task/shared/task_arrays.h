/* The arrays of trm_share, in the tasks. A host reads each file (share_file.h) once, and an executor keeps it
 * mapped until a later call has replaced it. */
#ifndef TRM_WORKERS_TASK_SHARED_TASK_ARRAYS_H
#define TRM_WORKERS_TASK_SHARED_TASK_ARRAYS_H

#include "workers/task/shared/share_file.h"
#include "workers/task/shared/host_file.h"

typedef struct trm_mapped_arrays {
    uint64_t hash; /* 0: nothing is mapped */
    trm_host_file file;
} trm_mapped_arrays;

/* All zero: none. */
typedef struct trm_task_arrays {
    trm_mapped_arrays list;
    struct trm_task_array {
        char name[TRM_ARRAY_NAME_BYTES];
        trm_mapped_arrays own;
        trm_matrix matrix;
    } array[TRM_SIDES_MAX];
} trm_task_arrays;

/* Sets *out to an array of the call whose list has this hash, or to NULL if it has no such array. It is valid
 * until a call with another hash. Errors: TRM_EIO, also for a missing or damaged file; TRM_ENOMEM. */
trm_status trm_task_arrays_find(struct trm_executor_env *env, const trm_matrix **out, uint64_t hash,
                                const char *name, trm_err *err);
void trm_task_arrays_close(trm_task_arrays *self);

#endif
