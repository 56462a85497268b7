/* Finds the shared arrays that no task can need again, so that their files can go.
 *
 * A call may still run, or run again, while it is the last of its job, or one of its data sets has not been
 * replaced. It may do so for ever once another job has read such a data set, because lost data is computed
 * again from its sources. Its arrays are then *pinned*. What the driver itself has read is stored, and pins
 * nothing. */
#ifndef TRM_WORKERS_TASK_SHARED_ARRAY_USES_H
#define TRM_WORKERS_TASK_SHARED_ARRAY_USES_H

#include "jobs/model/metadata.h"
#include "jobs/model/stages/stage.h"
#include "runtime/base/int_map.h"

#define TRM_CALL_ARRAYS_MAX (TRM_SIDES_MAX + 1) /* with their list */

/* All zero at first. */
typedef struct trm_array_uses {
    struct trm_array_use {
        uint64_t hash;
        uint64_t holders; /* data sets, and from bit TRM_DATA_SETS_MAX on jobs */
    } use[(TRM_DATA_SETS_MAX + TRM_JOBS_MAX + 1) * TRM_CALL_ARRAYS_MAX];
    unsigned count;
    trm_int_map pinned;
} trm_array_uses;

void trm_array_uses_close(trm_array_uses *self);

/* Notes a call, also a replayed one, with the hashes of its arrays; 0 is none. Returns false if out of
 * memory. */
bool trm_array_uses_note(trm_array_uses *self, const trm_metadata *metadata, uint32_t job,
                         const uint64_t hashes[TRM_CALL_ARRAYS_MAX]);

/* Returns the hash of an array that this call has made useless, or 0. Take them all before the next call. */
uint64_t trm_array_uses_take(trm_array_uses *self);

#endif
