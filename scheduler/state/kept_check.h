/* Compares OUT/_files with the manifest's list of kept files. Scratch file systems purge old files, and users
 * put their plots beside the data.
 *
 * Both functions block for one listing per folder, and may return TRM_ENOMEM or the file system's error. */
#ifndef TRM_SCHEDULER_STATE_KEPT_CHECK_H
#define TRM_SCHEDULER_STATE_KEPT_CHECK_H

#include "jobs/model/results/manifest.h"

/* TRM_ELOST: a file that the result's manifest lists is missing, and `err` names it. */
trm_status trm_kept_check_whole(trm_fs *fs, const char *output_dir, trm_err *err);
/* Sets *are_listed to whether `manifest` has kept files. If so, TRM_EOUTPUT: there is a file that it does not
 * list, and `err` asks the user to move it. */
trm_status trm_kept_check_alone(bool *are_listed, const trm_manifest *manifest, trm_fs *fs,
                                const char *output_dir, trm_err *err);

#endif
