/* The verdict on a stored job, which any release may have begun: does this command continue it?
 *
 *     stored job                                     finished                    unfinished
 *     the same                                       done                        resumes
 *     with the rules of the release that began it    done, with `old-result`     resumes by those, likewise
 *     of a bundled kernel that has been revised      done, with `old-result`     outdated
 *     with a reading that has been corrected         done, with `old-result`     outdated
 *     with a removed rule, or a state of version 1   outdated                    outdated
 *
 * An outdated job is refused and stays as it is, so no job mixes two readings, and only the user discards
 * work. A farm has its own guard (cli/farm/farm_plan.h). Nothing here changes a file. */
#ifndef TRM_SCHEDULER_STATE_SAVED_JOB_H
#define TRM_SCHEDULER_STATE_SAVED_JOB_H

#include "scheduler/state/saved_identity.h"
#include "scheduler/state/submission.h"

/* All is borrowed. */
typedef struct trm_saved_job {
    const trm_saved_identity *saved;
    const char *state_dir; /* where it lies */
    trm_fs *fs;
    bool is_done; /* so its inputs must not have grown */
} trm_saved_job;

/* TRM_OK: the command of `spec` and `submission` continues the job. TRM_EOUTPUT: it is another job, and `err`
 * states the difference. TRM_EREFUSED: the job is outdated, and `err` says why. TRM_EVERSION: it is a newer
 * release's. TRM_ECORRUPT, TRM_EIO, TRM_ENOMEM: its plan cannot be read. */
trm_status trm_saved_job_judge(const trm_saved_job *self, const trm_spec *spec,
                               const trm_submission *submission, trm_err *err);

/* After TRM_OK from that: gives `submission` the job's rules and plan, and warns if a new job could have
 * another result. Returns the errors of trm_submission_resume. */
trm_status trm_saved_job_continue(const trm_saved_job *self, const trm_spec *spec, trm_submission *submission,
                                  trm_err *err);

#endif
