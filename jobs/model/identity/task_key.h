/* What identifies a map task across jobs, for --reuse. workers/input/record_keys.h makes the keys. */
#ifndef TRM_JOBS_MODEL_IDENTITY_TASK_KEY_H
#define TRM_JOBS_MODEL_IDENTITY_TASK_KEY_H

#include "runtime/base/siphash.h"

typedef struct trm_task_key {
    trm_hash hash;    /* of its records, and of what else in their file the kernel sees */
    trm_hash watched; /* the same for a task whose inputs are listed; it differs only for TRM_PATH */
    uint64_t place;   /* a hash of its index, the count, and its records' paths and offsets */
    uint64_t content; /* of its records alone, so that an executor can tell that it has read the same */
    uint64_t seed;    /* as trm_read_task_seeds gives it */
} trm_task_key;

/* Names the task where a rare confusion costs no result. 0: the task is not stored. */
static inline uint64_t trm_task_key_id(const trm_task_key *self)
{
    return self->watched.low;
}

typedef enum trm_reuse_way {
    TRM_REUSE_COMPUTE = 0, /* and store the result */
    TRM_REUSE_CHECK,       /* compute, and compare with the stored result */
    TRM_REUSE_REPLAY,
    TRM_REUSE_OMIT /* --finished, without a stored result */
} trm_reuse_way;

/* The part of an order that --reuse adds. */
typedef struct trm_keyed_order {
    trm_task_key key;
    uint64_t file, offset; /* of the stored result, for CHECK and REPLAY */
    trm_reuse_way way;
} trm_keyed_order;

#endif
