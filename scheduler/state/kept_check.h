/* Compares OUT/_files with the manifest's list of kept files. Scratch file systems purge old files, and users
 * put their plots beside the data. The list may be far longer than json_reader.h takes.
 *
 * Both functions block for one listing per folder, and may return TRM_ENOMEM or the file system's error. */
#ifndef TRM_SCHEDULER_STATE_KEPT_CHECK_H
#define TRM_SCHEDULER_STATE_KEPT_CHECK_H

#include "runtime/os/fs.h"

/* Whether the text of a manifest lists kept files. */
bool trm_kept_are_listed(const char *manifest);
/* TRM_ELOST: a file that the result's manifest lists is missing, and `err` names it. */
trm_status trm_kept_check_whole(trm_fs *fs, const char *output_dir, trm_err *err);
/* TRM_EOUTPUT: there is a file that `manifest` does not list, and `err` asks the user to move it. */
trm_status trm_kept_check_alone(const char *manifest, trm_fs *fs, const char *output_dir, trm_err *err);

#endif
