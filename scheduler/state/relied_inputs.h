/* The comparison that decides whether a job's work is still of one piece: at every launch, and before it is
 * published. It covers the job's list (job_uses.h), and the lists of the tasks that it has stored. */
#ifndef TRM_SCHEDULER_STATE_RELIED_INPUTS_H
#define TRM_SCHEDULER_STATE_RELIED_INPUTS_H

#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "scheduler/state/submission.h"

/* Whether the job runs code of the user's that may be watched. */
bool trm_job_has_inputs_to_compare(const trm_spec *spec, const trm_submission *submission);

/* Blocks. TRM_EOUTPUT: an input of the job in `state_dir` has changed, or its tasks are in conflict. Where
 * the user allows a change, gives the warning "changed-file" instead. Also the errors of fs.h. */
trm_status trm_relied_inputs_compare(const trm_spec *spec, const trm_submission *submission,
                                     const char *state_dir, trm_fs *fs, trm_err *err);

typedef struct trm_last_comparison {
    trm_work work;
    uint64_t moved;    /* atomic; grows while it works */
    trm_status status; /* TRM_EINPUT: an input has changed; TRM_EUSAGE: a conflict; or an error of fs.h */
    trm_err err;
    const trm_spec *spec;
    bool is_stored; /* the job has a store */
    trm_fs *fs;
} trm_last_comparison;

/* Borrows its arguments. Returns NULL without memory. */
trm_last_comparison *trm_last_comparison_create(const trm_spec *spec, bool is_stored, trm_fs *fs);

#endif
