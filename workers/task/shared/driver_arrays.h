/* The arrays of trm_share, in the driver. A replay only computes their hashes, because the attempt that first
 * made a call has stored their values (share_file.h). Errors: TRM_EREFUSED, TRM_ENOMEM, and those of the file
 * system. */
#ifndef TRM_WORKERS_TASK_SHARED_DRIVER_ARRAYS_H
#define TRM_WORKERS_TASK_SHARED_DRIVER_ARRAYS_H

#include "workers/task/attempt.h"
#include "workers/task/shared/array_uses.h"
#include "workers/task/shared/value_file.h"

#define TRM_LISTED_ARRAY_BYTES_MAX (16u << 10) /* a larger array is a value of its own */

/* Set `added`, and zero the rest. */
typedef struct trm_driver_arrays {
    trm_writer entry[TRM_SIDES_MAX]; /* encoded, so each begins with its name */
    unsigned count;
    /* Of each large array, and last of the list of all, where 0 means that they have changed since the last
     * call. */
    uint64_t hash[TRM_CALL_ARRAYS_MAX];
    trm_value unused[TRM_SIDES_MAX]; /* stored, but no call has had them yet */
    trm_values *added;               /* by the attempt */
    trm_array_uses uses;
    trm_value_file lasting;
} trm_driver_arrays;

/* Adds or replaces an array. */
trm_status trm_driver_arrays_set(trm_driver_arrays *self, const trm_executor_env *env, const char *name,
                                 const trm_matrix *matrix, bool is_replay, trm_err *err);
/* Gives a call the present arrays, and adds their values. */
trm_status trm_driver_arrays_attach(trm_driver_arrays *self, const trm_executor_env *env, trm_call *call,
                                    bool is_replay, trm_err *err);
/* Call when the call is made or replayed. Releases the arrays that it makes useless. */
trm_status trm_driver_arrays_note(trm_driver_arrays *self, const trm_executor_env *env, uint32_t job,
                                  bool is_replay, trm_err *err);

void trm_driver_arrays_close(trm_driver_arrays *self, const trm_executor_env *env);

#endif
