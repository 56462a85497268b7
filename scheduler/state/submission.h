/* A launch's submission: the plan of the job's tasks, its metadata, and the identity by which a later
 * launch recognises the job. The leading rank builds it before the log is opened. */
#ifndef TRM_SCHEDULER_STATE_SUBMISSION_H
#define TRM_SCHEDULER_STATE_SUBMISSION_H

#include "jobs/table/command.h"
#include "jobs/plan/plan.h"

typedef struct trm_submission {
    trm_metadata metadata;
    trm_plan plan;
    trm_identity identity;
    trm_stages stages;
    uint32_t rules;      /* jobs/model/options/job_rules.h; of a resumed job, the stored ones */
    bool replaces;       /* an old result stays until all parts are committed */
    bool may_replace;    /* the output's job has used the same store of --reuse */
    bool cannot_resume;  /* the results in that store do not hold */
    bool has_new_stamps; /* the resumed plan has stamps that are not saved yet (jobs/plan/input_sums.h) */
    char run_store[TRM_STORE_PATH_BYTES]; /* the coordinator's, with its executors' lists; "": none */
} trm_submission;

/* Plans the job of `spec` and `metadata`. May run on any thread, and is slow on a slow file system. Returns
 * the status of trm_plan_build, or TRM_EJOB if the kernel's path is too long. Call trm_submission_close only
 * after TRM_OK. */
trm_status trm_submission_init(trm_submission *self, const trm_spec *spec, const trm_metadata *metadata,
                               const trm_capacity *capacity, trm_err *err);
void trm_submission_close(trm_submission *self);

/* Replaces the new plan with the one saved in the state directory: the number of executors may have changed,
 * and with it the chosen splits and partitions. `saved` must be the same job (see below), with the same
 * inputs. Files that have only a new time or inode get those. TRM_ECORRUPT, TRM_EVERSION: the stored plan is
 * not the one that `saved` names. */
trm_status trm_submission_resume(trm_submission *self, const trm_identity *saved, trm_fs *fs,
                                 const char *state_dir, trm_err *err);

/* Whether `now` and `saved` are the same job. Values that were chosen automatically (number of partitions,
 * split size) may differ. trm_plan_same_inputs compares the inputs. On false, `err` states the difference in
 * one sentence. */
bool trm_identity_same_job(const trm_identity *saved, const trm_identity *now, trm_err *err);
/* Whether two plans read the same files, by the change detection of jobs/plan/input_file.h and input_sums.h.
 * An unfinished job (`goes_on`) reads only what it planned, so files may have grown, and new ones may have
 * appeared if the command names the same inputs. */
bool trm_plan_same_inputs(const trm_plan *saved, const trm_plan *now, bool goes_on, trm_err *err);

#endif
