/* The coordinator's file operations before a launch begins, as work items for the thread pool
 * (runtime/os/background.h). They may take minutes on a slow file system, while the control loop keeps
 * running.
 *
 *     plan, identity ─▶ output and state directory ─▶ epoch and voters
 *     nothing is written until all checks have passed
 *
 * While a step runs, the control loop accesses this state only to interrupt it. */
#ifndef TRM_RANK_PREPARATION_H
#define TRM_RANK_PREPARATION_H

#include "scheduler/state/state_dir.h"
#include "rank/platform.h"
#include "rank/registry.h"
#include "scheduler/state/reuse/reuse_launch.h"

typedef enum trm_preparation_step {
    TRM_PREPARE_ALL = 0,
    TRM_PREPARE_LAUNCH, /* retries the last step: old ranks still held their logs */
    TRM_PREPARE_UNDO    /* removes the files that were created */
} trm_preparation_step;

typedef struct trm_preparation {
    trm_work work;
    trm_preparation_step step;
    const trm_spec *spec;
    const trm_platform *platform;
    trm_registry registry;
    const char *interrupted; /* the reason, or NULL; accessed atomically */
    trm_submission submission;
    trm_state_dir state_dir;
    bool submitted, opened;
    trm_reuse_launch *reuse; /* with --reuse, until the launch has begun; else NULL */
    bool has_sums_to_save;   /* jobs/plan/input_sums.h */
    /* Results. TRM_OK with epoch 0: the job is done already, or --adopt is. */
    trm_status status;
    trm_err err;
    uint64_t epoch;
    trm_begin begin;       /* without neighbours */
    trm_warnings warnings; /* of planning, and about saved work */
    trm_sync_batch batch;
    trm_writer patrons; /* of `begin` */
} trm_preparation;

/* Borrows `spec` and `platform`. Takes ownership of `registry` on TRM_OK. Errors: TRM_ENOMEM. */
trm_status trm_preparation_create(trm_preparation **out, const trm_spec *spec, const trm_platform *platform,
                                  trm_registry *registry, trm_err *err);
/* Starts a step. The results are valid once trm_work_is_done returns true. */
void trm_preparation_begin(trm_preparation *self, trm_preparation_step step);
/* Makes a running step end soon with TRM_EINTERRUPTED and the message `why`, which is borrowed. */
void trm_preparation_interrupt(trm_preparation *self, const char *why);
/* Releases the output directory's lock; if a step is running, only once it has ended. Accepts NULL. */
void trm_preparation_destroy(trm_preparation *self);

#endif
