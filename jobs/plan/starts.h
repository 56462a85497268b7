/* The true starts of the tasks that needed a scan, in state_dir/task-starts. A map reads only its two
 * entries.
 *
 *   per task from plan->scan_first to plan->scan_end:
 *       u64 begin · u64 uncompressed offset · u32 lines · u32 CRC-32C
 *
 * An entry's checksum also covers the plan's checksum and the task's number, so the plan's version is that of
 * this file. The starts depend on the input alone: every attempt writes the same bytes, and the log need not
 * name the file. */
#ifndef TRM_JOBS_PLAN_STARTS_H
#define TRM_JOBS_PLAN_STARTS_H

#include "jobs/plan/plan.h"

/* Writes the file atomically and durably. `starts` begins with that of plan->scan_first. Several processes
 * may call it at once. */
trm_status trm_starts_save(const trm_task_start *starts, const trm_plan *plan, trm_fs *fs,
                           const char *state_dir, trm_err *err);
/* Gets the starts of `task` and of the next one. Returns TRM_EINPUT if the file is missing, damaged or
 * another plan's, or the file system's error. */
trm_status trm_starts_load(trm_task_start starts[2], const trm_plan *plan, uint32_t task, trm_fs *fs,
                           const char *state_dir, trm_err *err);

#endif
