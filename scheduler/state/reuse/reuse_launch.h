/* The coordinator's part in --reuse.
 *
 *     create ─▶ keys, version, look-up ─┬─▶ refused
 *                                       ├─▶ adopt, or foretell
 *                                       └─▶ the state directory is opened ─▶ save ─▶ the epoch ─▶ begin
 *
 * The functions block. */
#ifndef TRM_SCHEDULER_STATE_REUSE_REUSE_LAUNCH_H
#define TRM_SCHEDULER_STATE_REUSE_REUSE_LAUNCH_H

#include "jobs/model/identity/task_key.h"
#include "jobs/plan/record_tasks.h"
#include "scheduler/state/submission.h"

typedef struct trm_reuse_launch trm_reuse_launch;

typedef struct trm_reuse_launch_config {
    const trm_spec *spec;
    trm_submission *submission;
    trm_fs *fs;
    uint64_t memory_bytes; /* of an executor */
    trm_status (*read_keys)(const trm_record_cutter *of, trm_task_key *out, trm_err *err);
} trm_reuse_launch_config;

/* Makes the submission's identity depend on the keys, the version and the store, and sets its `may_replace`.
 * Carries out --redo. Gives named warnings. TRM_EOUTPUT: the launch would lose stored work, or the directory
 * is no store. Also the errors of reading the inputs and the store. Destroy *out in any case. */
trm_status trm_reuse_launch_create(trm_reuse_launch **out, const trm_reuse_launch_config *config,
                                   trm_err *err);
void trm_reuse_launch_destroy(trm_reuse_launch *self); /* NULL is fine */

/* Carries out --adopt, and says what it has done. */
trm_status trm_reuse_launch_adopt(trm_reuse_launch *self, trm_err *err);

/* Carries out --dry-run. */
trm_status trm_reuse_launch_foretell(trm_reuse_launch *self, trm_err *err);

/* Writes the note and the keys through `state_fs`. A store that cannot be written costs a warning. */
trm_status trm_reuse_launch_save(trm_reuse_launch *self, trm_fs *state_fs, uint64_t token, trm_err *err);

/* Says how much is reused, and moves the result of an earlier edit out of sight. */
void trm_reuse_launch_begin(const trm_reuse_launch *self);

#endif
