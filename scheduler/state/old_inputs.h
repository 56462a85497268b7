/* Releases up to 0.3.0 skipped directories such as event=user.new and _day=1. Their jobs stay the same jobs,
 * although the same command now finds more files. */
#ifndef TRM_SCHEDULER_STATE_OLD_INPUTS_H
#define TRM_SCHEDULER_STATE_OLD_INPUTS_H

#include "jobs/plan/plan.h"

/* Like trm_plan_same_inputs, but `saved` may lack such directories, with a warning, unless the result in
 * `output_dir` shows that a later release began it. Returns TRM_EOUTPUT for other inputs, or TRM_ENOMEM. */
trm_status trm_old_inputs_compare(const trm_plan *saved, const trm_plan *now, const char *output_dir,
                                  trm_fs *fs, bool done, trm_err *err);

#endif
