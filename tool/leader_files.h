/* A new leader's file operations, as work items for the thread pool (runtime/background.h). */
#ifndef TRM_TOOL_LEADER_FILES_H
#define TRM_TOOL_LEADER_FILES_H

#include "scheduler/state_dir.h"
#include "tool/platform.h"

/* Reads the job as rank 0 has prepared it. Whoever takes `submission` sets `loaded` to false. */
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

/* Borrows spec and ground; submitted. NULL: no memory. */
trm_load_job *trm_load_job_begin(const trm_spec *spec, const trm_platform *platform,
                                 const trm_metadata *metadata);

/* Tries to take the output directory's lock. Whoever takes `lock` sets it to NULL. */
typedef struct trm_take_lock {
    trm_work work;
    const trm_spec *spec;
    const trm_platform *platform;
    trm_file *lock; /* result; NULL: another has it, or it cannot be taken */
} trm_take_lock;

trm_take_lock *trm_take_lock_begin(const trm_spec *spec, const trm_platform *platform);

/* Removes what launches before `epoch` have left of their logs. Nobody waits for it. */
void trm_forget_epochs(const trm_spec *spec, const trm_platform *platform, uint64_t epoch);

#endif
