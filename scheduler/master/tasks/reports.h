/* Handles the outcomes of attempts, and the attempts that ranks hold when a master starts.
 *
 *     REPORT  prepared ──▶ COMMIT ──▶ applied: its output is announced or published
 *             failed   ──▶ FAIL ────▶ applied: retried elsewhere, or a final failure
 *             not its own fault ────▶ retried, at most TRM_TASK_RETURNS_MAX times
 *
 * The master accepts a result from any rank, such as one declared lost too early or one working for an
 * earlier master. It accepts a failure from a known attempt, or while the task waits. It acknowledges and
 * ignores all other reports. retry_policy.h decides which failures count, and failure_notices.h when the job
 * fails. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_REPORTS_H
#define TRM_SCHEDULER_MASTER_TASKS_REPORTS_H

#include "scheduler/master/data/outputs.h"
#include "scheduler/master/status/job_warnings.h"
#include "scheduler/master/ending/publish.h"
#include "scheduler/master/tasks/speculation.h"

typedef struct trm_reports trm_reports;

/* Borrows all the modules. TRM_ENOMEM. */
trm_status trm_reports_create(trm_reports **out, const trm_dispatch *on, trm_speculation *speculation,
                              trm_replicas *replicas, trm_outputs *outputs, trm_publish *publish,
                              trm_job_warnings *warnings, trm_err *err);
void trm_reports_destroy(trm_reports *self); /* NULL is fine */

/* Returns false if the report was dropped as useless. */
bool trm_reports_take(trm_reports *self, uint32_t from, trm_report *report);
/* Records an attempt that the rank holds, whichever master of this launch ordered it. */
void trm_reports_recovered(trm_reports *self, uint32_t from, const trm_order *order);

/* Called when a COMMIT item or a FAIL from the log was accepted or rejected. */
void trm_reports_committed(trm_reports *self, const trm_commit *commit, bool accepted);
void trm_reports_failed(trm_reports *self, const trm_failure *fail, bool accepted);

uint32_t trm_reports_failed_tasks(const trm_reports *self); /* tasks that failed permanently */
void trm_reports_step(trm_reports *self);                   /* may fail the job */
/* Says how many cases have printed something under this leader, if any has. */
void trm_reports_say_printed(const trm_reports *self);

#endif
