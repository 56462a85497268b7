/* Compares a command with the job in a state directory, which any release may have begun. */
#ifndef TRM_SCHEDULER_STATE_SAVED_JOB_H
#define TRM_SCHEDULER_STATE_SAVED_JOB_H

#include "scheduler/state/saved_identity.h"
#include "scheduler/state/submission.h"

/* Whether this release can go on with a job. */
typedef enum trm_job_age {
    TRM_JOB_CURRENT = 0,
    TRM_JOB_OLD_STATE, /* no: its state has version 1 */
    TRM_JOB_OLD_KERNEL /* no: its bundled kernel has been revised (jobs/model/identity/kernel_identity.h) */
} trm_job_age;

/* TRM_OK: `submission` is the job that is saved in `state_dir`, and *age is set. `done`: the job has
 * finished, so its inputs must not have grown. TRM_EOUTPUT: it is another job, and `err` states the
 * difference; TRM_EVERSION: it is a newer release's; TRM_ECORRUPT, TRM_EIO, TRM_ENOMEM: its plan cannot be
 * read. */
trm_status trm_saved_job_compare(const trm_saved_identity *saved, const char *state_dir, trm_fs *fs,
                                 const trm_submission *submission, bool done, trm_job_age *age, trm_err *err);

/* After TRM_EOUTPUT from that: where only a hash differs, replaces the message with one that names the option
 * or the file. */
void trm_saved_job_explain(const trm_saved_identity *saved, const char *state_dir, trm_fs *fs,
                           const trm_spec *spec, const trm_submission *submission, trm_err *err);

/* Tells the user what becomes of a job that is not current. */
void trm_saved_job_say_age(const trm_saved_identity *saved, trm_job_age age, bool done);

/* Warns if the saved job gives --map its input in pieces, and a new one would not. */
void trm_saved_job_say_cut(const trm_saved_identity *saved, const trm_spec *spec,
                           const trm_submission *submission);

#endif
