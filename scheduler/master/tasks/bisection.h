/* Finds the record that crashes a kernel (--skip-bad-records). It uses trial runs: attempts that read a
 * subset of the task's records and write no output.
 *
 *     a map dies at record r, or after it
 *       ─▶ ALONE [r]                  dies ─▶ NONE
 *       ─▶ PREFIX [0, r]              survives ─▶ not the record's fault: the failure counts
 *       ─▶ HALVES [m, r]              bisects for the greatest m at which the trial still dies
 *       ─▶ ALONE [m]                  dies ─▶ NONE (m is the last, if there are several bad records)
 *       ─▶ PAIR m and r               only at a limit, where removing any record of a steady leak would help
 *                                     survives ─▶ no single record's fault: the failure counts
 *       ─▶ CONFIRM [0, r] without m   survives ─▶ skip m: it corrupted memory, causing the crash at r
 *                                     dies ─▶ no single record's fault: the failure counts
 *                                     (a kernel's trial that would map r alone maps the next record too)
 *          NONE (no records)          survives ─▶ skip the suspected record
 *                                     dies ─▶ the failure counts
 *
 * With user code, an outage could explain all those failures. So a verdict has two more steps:
 *
 *          NEXT, or else PREVIOUS     a neighbour as a control, in place of NONE, which follows only if it
 * dies AGAIN [m, r]               dies ─▶ skip m. If no control has just succeeded, it must die twice, and is
 * deferred like a third and a last attempt (retry_policy.h)
 *
 * A case that has died in company must die once more alone (lone_runs.h).
 *
 * The trial of a task's only record is an ordinary attempt, so that its result counts if it survives.
 *
 * Programs (--map COMMAND) read ahead, so they may die long after receiving the bad record. Trials skip
 * known bad records, run in new executors, and do not count as attempts. A SKIP is logged before the task
 * runs without the record, and fences every attempt that received it. The search is soft state: a new master
 * sees the task fail again and starts a new search. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_BISECTION_H
#define TRM_SCHEDULER_MASTER_TASKS_BISECTION_H

#include "scheduler/master/tasks/attempts.h"
#include "scheduler/master/proposals.h"
#include "scheduler/master/tasks/retry_policy.h"

#define TRM_BISECTION_TRIALS_MAX 600u /* per task and master, until trm_table_renews_attempts */

typedef struct trm_bisection trm_bisection;

/* Borrows all the modules passed in. TRM_ENOMEM. */
trm_status trm_bisection_create(trm_bisection **out, const trm_turn *turn, trm_events *events,
                                trm_proposals *proposals, trm_tasks *tasks, trm_attempts *attempts,
                                trm_policy *policy, trm_err *err);
void trm_bisection_destroy(trm_bisection *self); /* NULL is fine */

/* Whether a search for a bad record of the task is under way. If so, the task runs only as trials. */
bool trm_bisection_has(const trm_bisection *self, uint32_t task);
/* Whether its next trial is a probe (trm_order), and whether that cannot be its last yet. */
bool trm_bisection_is_probing(const trm_bisection *self, uint32_t task);
bool trm_bisection_is_exploring(const trm_bisection *self, uint32_t task);
/* Returns the failure that started the search, and sets *from to its rank. NULL: there is no search. */
const trm_report *trm_bisection_failure(const trm_bisection *self, uint32_t task, uint32_t *from);
/* Starts a search after a map attempt has failed at a record. False: no search was started, and the failure
 * counts. */
bool trm_bisection_begin(trm_bisection *self, uint32_t from, const trm_report *report);
/* Encodes the order with the records that it skips and, for a trial, its range of records. */
void trm_bisection_put_order(const trm_bisection *self, trm_order order, trm_writer *frame);
/* Whether `report` repeats the failure that started the search. */
bool trm_bisection_knows(const trm_bisection *self, uint32_t from, const trm_report *report);
/* Handles a trial's report. Returns false if the search has failed, so that its original failure counts. */
bool trm_bisection_trial(trm_bisection *self, const trm_running *trial, const trm_report *report);
void trm_bisection_forget(trm_bisection *self, uint32_t task);
void trm_bisection_drop(trm_bisection *self, uint32_t task); /* the task is done: ends its search, if any */
void trm_bisection_skipped(trm_bisection *self, const trm_skip *skip, bool accepted);

/* Whether the failure is due to the kernel or its input, not to the machine. */
bool trm_status_blames_kernel(uint32_t status);

#endif
