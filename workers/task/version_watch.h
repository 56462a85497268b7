/* Notices that an executor works with another version than the job's, so that one result does not mix two
 * without a warning.
 *
 *     open    the kernel is loaded: lists its libraries and string parameters, also for the coordinator
 *     join    the launch has begun: compares the libraries with those of the job, in the state directory
 *     report  a task has ended: looks at the parameters' files (parameter_watch.h), and if the task has
 *             succeeded, its report carries the warnings
 *
 * So an executor whose work the job does not get causes no warning. No failure here fails a task. */
#ifndef TRM_WORKERS_TASK_VERSION_WATCH_H
#define TRM_WORKERS_TASK_VERSION_WATCH_H

#include "jobs/model/identity/library_list.h"
#include "jobs/protocol/wire.h"
#include "workers/task/kernel.h"

typedef struct trm_version_watch trm_version_watch;

/* Returns NULL if there is nothing to watch; the other functions accept that. The watch lasts as long as the
 * process, and borrows `spec`. */
trm_version_watch *trm_version_watch_open(const trm_kernel *kernel, const trm_spec *spec,
                                          const char *run_store);
/* Call it once this process sees the launch's state (jobs/model/identity/launch_mark.h), and before it forks
 * for a task. Only the first call counts. */
void trm_version_watch_join(trm_version_watch *self);
/* With --reuse: the libraries that this executor has loaded for the kernel. */
const trm_library *trm_version_watch_libraries(const trm_version_watch *self, size_t *count);

/* Adds the warnings so far to `out`. */
void trm_version_watch_tell(const trm_version_watch *self, trm_warnings *out);
/* Looks at the parameters' files. A long task calls it when it saves, because it may not end in this launch.
 */
void trm_version_watch_look(trm_version_watch *self, uint32_t stage_kind);
/* `stage_kind` and `status` are the task's. report->warnings may then point into the watch, until the next
 * call. A child that was forked for the task may call it. */
void trm_version_watch_report(trm_version_watch *self, uint32_t stage_kind, trm_status status,
                              trm_report *report);

#endif
