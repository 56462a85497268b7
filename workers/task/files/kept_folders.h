/* Finds the files in the directories that an attempt has named with trm_keep_file. A name may stand for a
 * directory only later, so this is done anew for each save, and at the attempt's end. */
#ifndef TRM_WORKERS_TASK_FILES_KEPT_FOLDERS_H
#define TRM_WORKERS_TASK_FILES_KEPT_FOLDERS_H

#include "workers/task/files/task_files.h"

/* Whether the path is a directory now, or a link to one. */
bool trm_kept_is_folder(const trm_task_file *file);

/* Returns the root of the attempt's private directory (workers/watch/private_dir.h), or "". */
const char *trm_kept_mirror_root(const trm_task_files *files);

/* Sets *out to `files`, with the files below each directory in its place, sorted by name. In a private
 * directory those are the new or changed ones. *out borrows all but its `text`, which the caller closes in
 * any case. Returns the errors of trm_task_files_add and of listing. */
trm_status trm_kept_folders_unfold(trm_task_files *out, const trm_task_files *files, trm_err *err);

#endif
