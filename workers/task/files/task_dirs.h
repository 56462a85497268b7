/* The working directories of an attempt, in scratch (trm_enter_dir).
 *
 * Each has a random name, so that a file that an earlier task has left open is never taken for a new one. */
#ifndef TRM_WORKERS_TASK_FILES_TASK_DIRS_H
#define TRM_WORKERS_TASK_FILES_TASK_DIRS_H

#include "runtime/base/status.h"

#include <linux/limits.h>

#define TRM_LAST_DIR_NAME "last" /* beside them, a link to the one that it has entered last */

/* All zero: the attempt has none. */
typedef struct trm_task_dirs {
    char *first;      /* the path of its first directory, without links; NULL: not made yet */
    unsigned entered; /* how many it has entered */
    char *left;       /* the working directory before the first; NULL while it has entered none */
    int left_fd;      /* of `left` */
} trm_task_dirs;

/* Makes the first directory unless it exists, without entering it. Errors: TRM_EIO, TRM_ENOSPACE, TRM_ENOMEM.
 */
trm_status trm_task_dirs_make_first(trm_task_dirs *self, const char *run_store, uint32_t executor,
                                    trm_err *err);
/* Enters the first directory, and at each further call a new one. The same errors. */
trm_status trm_task_dirs_enter(trm_task_dirs *self, const char *run_store, uint32_t executor, trm_err *err);
/* Makes `root`, which stands for "/", and enters its `launch_dir` as the first directory. That does not count
 * in `entered`. The same errors. */
trm_status trm_task_dirs_enter_private(trm_task_dirs *self, char root[PATH_MAX], const char *run_store,
                                       uint32_t executor, const char *launch_dir, trm_err *err);
/* Returns the part of an absolute path that follows the first directory, or NULL if it is elsewhere. */
const char *trm_task_dirs_relative(const trm_task_dirs *self, const char *path);
/* Goes back to `left`, and zeroes `self`. The directories stay. */
void trm_task_dirs_leave(trm_task_dirs *self);

/* Removes the directories of all attempts of an executor, even read-only ones. Any process may call it. */
void trm_task_dirs_remove(const char *run_store, uint32_t executor);

#endif
