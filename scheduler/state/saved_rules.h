/* A stored job keeps its rules (jobs/model/options/job_rules.h). A command that asks for others is another
 * job, unless an earlier release may have begun the job with that very command: then it only gets a warning.
 */
#ifndef TRM_SCHEDULER_STATE_SAVED_RULES_H
#define TRM_SCHEDULER_STATE_SAVED_RULES_H

#include "scheduler/state/saved_identity.h"
#include "scheduler/state/submission.h"

/* Like trm_submission_init, but if the state directory has this job, and it reads binary files by another
 * rule, plans by that rule. It takes no lock, and leaves all verdicts to trm_state_dir_open. */
trm_status trm_saved_rules_submit(trm_submission *out, const trm_spec *spec, const trm_metadata *metadata,
                                  const trm_capacity *capacity, trm_fs *fs, trm_err *err);

/* Returns TRM_EOUTPUT, and states the difference, if the rules make the command another job. */
trm_status trm_saved_rules_compare(const trm_saved_identity *saved, const trm_spec *spec,
                                   const trm_submission *submission, trm_err *err);

/* False if the unfinished job has other rules, but no work that followed them: it then starts again. */
bool trm_saved_rules_bind(const trm_saved_identity *saved, const trm_spec *spec,
                          const trm_submission *submission, trm_fs *fs);

/* Gives `submission` the stored rules, and warns if a new job could have another result. */
void trm_saved_rules_keep(trm_submission *submission, const trm_saved_identity *saved, const trm_spec *spec);

#endif
