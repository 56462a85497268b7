/* Rank 0's file operations before a launch begins, as work items for the thread pool
 * (runtime/background.h). They may take minutes on a slow file system, while the control loop keeps
 * running.
 *
 *     plan, identity ─▶ output and state directory ─▶ epoch and voters
 *     nothing is written until all checks have passed
 *
 * While a step runs, the control loop accesses this state only to interrupt it. */
#ifndef TRM_TOOL_PREPARATION_H
#define TRM_TOOL_PREPARATION_H

#include "scheduler/state_dir.h"
#include "tool/platform.h"
#include "tool/registry.h"

typedef enum trm_preparation_step {
    TRM_PREPARE_ALL = 0,
    TRM_PREPARE_LAUNCH, /* the last part again: ranks of the launch before had their logs still */
    TRM_PREPARE_UNDO    /* removes what was made */
} trm_preparation_step;

typedef struct trm_preparation {
    trm_work work;
    trm_preparation_step step;
    const trm_spec *spec;
    const trm_platform *platform;
    trm_registry registry;
    const char *interrupted; /* atomic; NULL: not */
    trm_submission submission;
    trm_state_dir state_dir;
    bool submitted, opened;
    /* Results. TRM_OK with epoch 0: the job is done already. */
    trm_status status;
    trm_err err;
    uint64_t epoch;
    trm_begin begin; /* without neighbours */
} trm_preparation;

/* Borrows spec and ground. Takes `gather`, on TRM_OK. TRM_ENOMEM. */
trm_status trm_preparation_create(trm_preparation **out, const trm_spec *spec, const trm_platform *platform,
                                  trm_registry *registry, trm_err *err);
/* Begins a step. trm_work_is_done says when it has ended; then the results are there. */
void trm_preparation_begin(trm_preparation *self, trm_preparation_step step);
/* A step that runs ends soon, with TRM_EINTERRUPTED and these words, which stay the caller's. */
void trm_preparation_interrupt(trm_preparation *self, const char *why);
/* Lets go of the output directory's lock; of a step that still runs, when that has ended. NULL is fine. */
void trm_preparation_destroy(trm_preparation *self);

#endif
