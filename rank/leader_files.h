/* A new leader's file operations, as work items for the thread pool (runtime/os/background.h). */
#ifndef TRM_RANK_LEADER_FILES_H
#define TRM_RANK_LEADER_FILES_H

#include "scheduler/state/state_dir.h"
#include "rank/platform.h"

/* Loads the job that the coordinator prepared. To take ownership of `submission`, set `loaded` to false. */
typedef struct trm_load_job {
    trm_work work;
    const trm_spec *spec;
    const trm_platform *platform;
    trm_metadata metadata;
    trm_submission submission; /* results */
    bool loaded;
    trm_status status;
    trm_err err;
} trm_load_job;

/* Submits the work item. Borrows `spec` and `platform`. Returns NULL if out of memory. */
trm_load_job *trm_load_job_begin(const trm_spec *spec, const trm_platform *platform,
                                 const trm_metadata *metadata);

/* Tries to lock the output directory. The item keeps the lock; detaching it unlocks in the background. */
typedef struct trm_take_lock {
    trm_work work;
    const trm_spec *spec;
    const trm_platform *platform;
    trm_file *lock; /* result; NULL: held elsewhere, or locking failed */
} trm_take_lock;

trm_take_lock *trm_take_lock_begin(const trm_spec *spec, const trm_platform *platform);

/* Deletes the logs of launches before `epoch` in the background, without waiting. */
void trm_forget_epochs(const trm_spec *spec, const trm_platform *platform, uint64_t epoch);

#endif
