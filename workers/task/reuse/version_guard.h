/* Keeps an executor from storing results under a version that is not what it runs.
 *
 * A named file or directory that differs counts as *written by the job* if it was missing or empty, and the
 * kernel has written something. The store then remembers its name. Any other change counts as the user's,
 * even growth, because nothing tells a log from a model that somebody has appended to. */
#ifndef TRM_WORKERS_TASK_REUSE_VERSION_GUARD_H
#define TRM_WORKERS_TASK_REUSE_VERSION_GUARD_H

#include "jobs/reuse/reuse_note.h"
#include "workers/task/attempt.h"

#include <sys/types.h>

#define TRM_GUARD_NEW_NAMES_MAX 32u /* that a job may write into a directory which was not empty */

typedef struct trm_version_guard {
    const trm_executor_env *env;
    const trm_reuse_dir *dir;
    trm_reuse_note *note;
    char library[PATH_MAX]; /* one that differs, or "" */
    uint8_t verdict[TRM_PARAMETER_FILES_MAX];
    uint64_t due_ns;
    pid_t executor;
    uint64_t others_bytes; /* that the executor had written, apart from Trireme's, when the guard began */
    uint64_t exempt_bytes; /* Trireme's, when the task began */
} trm_version_guard;

/* Borrows its arguments, and renews the stamps in `note`. */
void trm_version_guard_init(trm_version_guard *self, const trm_executor_env *env, const trm_reuse_dir *dir,
                            trm_reuse_note *note);
void trm_version_guard_begin_task(trm_version_guard *self);

/* Whether the work so far may be stored. If not, adds the reason to `warnings`. It looks at the files unless
 * that would take more than a few percent of the time. A task's own process may call it. Blocks. */
bool trm_version_guard_allows(trm_version_guard *self, trm_warnings *warnings);

#endif
