/* Work of release 0.6.0 has no lists of uses. That release has noted the files that parameters name instead,
 * in its states (parameter_files.h) and in the versions of its stores. This compares them with the present.
 * The functions block. */
#ifndef TRM_SCHEDULER_STATE_OLD_PARAMETERS_H
#define TRM_SCHEDULER_STATE_OLD_PARAMETERS_H

#include "jobs/reuse/code_version.h"
#include "jobs/reuse/reuse_dir.h"

/* For a part of `version` that is a file or a directory. */
bool trm_old_parameter_holds(const trm_version_part *part, const trm_code_version *version,
                             const trm_reuse_dir *dir, const trm_spec *spec);

/* TRM_EINPUT: a file that a -p of the command names has changed. Also the errors of
 * trm_parameter_files_load, but for TRM_ELOST. */
trm_status trm_old_parameters_compare(const trm_spec *spec, const char *state_dir, trm_fs *fs, trm_err *err);

#endif
