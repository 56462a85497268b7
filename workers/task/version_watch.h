/* Notices that an executor has loaded other libraries than the job's, so that no result mixes two versions.
 *
 *     open    the kernel is loaded: lists its libraries, also for the coordinator
 *     join    the launch has begun: compares them with those of the job, in the state directory
 *     judge   a task is to begin: refuses it, unless the user allows the change
 *     report  it has succeeded: its report carries the warning
 *
 * So an executor whose work the job does not get stops nothing. */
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

/* TRM_EVERSION: this executor must do no task of the job. */
trm_status trm_version_watch_judge(const trm_version_watch *self, const trm_spec *spec, trm_err *err);
/* Adds the warnings so far to `out`. */
void trm_version_watch_tell(const trm_version_watch *self, trm_warnings *out);
/* `status` is the task's. report->warnings may then point into the watch, until the next call. */
void trm_version_watch_report(trm_version_watch *self, trm_status status, trm_report *report);

#endif
