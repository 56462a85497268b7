/* The arrays of trm_share, in the driver. A replay only computes their hashes, because the attempt that first
 * made a call has written its files (share_file.h). Errors: TRM_EREFUSED, TRM_ENOMEM, and those of the file
 * system. */
#ifndef TRM_WORKERS_TASK_SHARED_DRIVER_ARRAYS_H
#define TRM_WORKERS_TASK_SHARED_DRIVER_ARRAYS_H

#include "workers/task/attempt.h"

#define TRM_LISTED_ARRAY_BYTES_MAX (16u << 10) /* a larger array has a file of its own */

/* Zero it to begin. */
typedef struct trm_driver_arrays {
    trm_writer entry[TRM_SIDES_MAX]; /* encoded, so each begins with its name */
    unsigned count;
    uint64_t hash; /* of the list of all; 0: they have changed since the last call */
} trm_driver_arrays;

/* Adds or replaces an array. */
trm_status trm_driver_arrays_set(trm_driver_arrays *self, const trm_executor_env *env, const char *name,
                                 const trm_matrix *matrix, bool is_replay, trm_err *err);
/* Gives a call the present arrays, which are durable when this returns. */
trm_status trm_driver_arrays_attach(trm_driver_arrays *self, const trm_executor_env *env, trm_call *call,
                                    bool is_replay, trm_err *err);
void trm_driver_arrays_close(trm_driver_arrays *self);

#endif
