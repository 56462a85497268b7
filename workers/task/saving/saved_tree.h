/* The folders and symbolic links among a task's kept files, as a part of its saved state (saved_files.h). A
 * code that goes on would not make them again.
 *
 *     an entry:  string "" · string "/path" in the task's directory · string target, or "" for a folder
 *     an input that the task has removed from its private directory, before all those:
 *                string "/" · string "/path"; or outside the task's directory, string "//" · string its real
 * path */
#ifndef TRM_WORKERS_TASK_SAVING_SAVED_TREE_H
#define TRM_WORKERS_TASK_SAVING_SAVED_TREE_H

#include "workers/task/files/task_files.h"

#define TRM_SAVED_REMOVAL "/"
#define TRM_SAVED_REMOVAL_OUTSIDE "//"

/* Appends those below `folder`, which lies in the task's first directory. Leaves out the links that lead into
 * scratch by an absolute path, and those that the watcher has made. */
void trm_saved_tree_put(const trm_task_files *files, const char *folder, trm_writer *out);

/* Appends the inputs that the task has removed where all files are kept. Elsewhere it must find them again,
 * because what it has made of them is lost. Returns false if there is no room for their list. */
bool trm_saved_tree_put_removals(const trm_task_files *files, trm_writer *out);
/* Removes such an input again, unless a file has been restored in its place. */
void trm_saved_tree_remove(const char *path);

/* Makes a link, after all files are restored. One whose target is lost stays the copy that it was saved as.
 * Returns TRM_EIO if it cannot. */
trm_status trm_saved_tree_link(const char *path, const char *target, trm_err *err);

#endif
