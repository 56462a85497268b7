/* Removes a job's state and the partly written files of dead launches. The caller holds the output
 * directory's lock. Every step can be interrupted and repeated. */
#ifndef TRM_SCHEDULER_STATE_STATE_CLEAR_H
#define TRM_SCHEDULER_STATE_STATE_CLEAR_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

/* Removes all of a job's files from a state directory, except the lock. The identity is removed first, and
 * durably. */
trm_status trm_state_clear(trm_fs *fs, const char *dir, trm_err *err);

/* Whether `name` is one of a job's files in a state directory, not counting the lock and the files of
 * state_replace.h. */
bool trm_state_is_own_name(const char *name);
/* Whether `name` is a side data file (workers/task/side/side_file.h). */
bool trm_state_is_side_name(const char *name);

/* Checks that --overwrite may replace the contents of `dir`. TRM_EOUTPUT: it contains the working directory
 * or the user's home. */
trm_status trm_state_may_clear(trm_fs *fs, const char *dir, trm_err *err);

/* Removes half-written files that a dead launch left behind and that nothing will overwrite. */
void trm_state_tidy(trm_fs *fs, const trm_spec *spec);

#endif
