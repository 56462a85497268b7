/* Removes a job's state and the partly written files of dead launches. The caller holds the output
 * directory's lock. Every step can be interrupted and repeated. */
#ifndef TRM_SCHEDULER_STATE_CLEAR_H
#define TRM_SCHEDULER_STATE_CLEAR_H

#include "jobs/spec.h"
#include "runtime/fs.h"

/* dir/name; TRM_EOUTPUT: too long. */
trm_status trm_state_path(char out[TRM_FS_PATH_BYTES_MAX], const char *dir, const char *name, trm_err *err);

/* Removes all that a job keeps in a state directory, but the lock: the identity first and for good. */
trm_status trm_state_clear(trm_fs *fs, const char *dir, trm_err *err);

/* Whether a job keeps something by this name in a state directory; the lock, and what state_replace.h has
 * there, apart. */
bool trm_state_is_own_name(const char *name);
/* Whether it is a file of side data (workers/task/side_task.c). */
bool trm_state_is_side_name(const char *name);

/* Whether --overwrite may replace what is in this directory: not if the working directory or the user's home
 * lies in it (TRM_EOUTPUT). */
trm_status trm_state_may_clear(trm_fs *fs, const char *dir, trm_err *err);

/* Removes what a launch that died has left half written, and nobody will write again. */
void trm_state_tidy(trm_fs *fs, const trm_spec *spec);

#endif
