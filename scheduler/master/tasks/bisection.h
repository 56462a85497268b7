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
 * Programs (--map COMMAND) read ahead, so they may die long after receiving the bad record. Trials skip
 * known bad records, run in new executors, and do not count as attempts. A SKIP is logged before the task
 * runs without the record, and fences every attempt that received it. The search is soft state: a new master
 * sees the task fail again and starts a new search. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_BISECTION_H
#define TRM_SCHEDULER_MASTER_TASKS_BISECTION_H

#include "scheduler/master/tasks/attempts.h"
#include "scheduler/master/proposals.h"
#include "scheduler/master/tasks/tasks.h"

#define TRM_BISECTION_TRIALS_MAX 600u /* per task and master, until trm_table_renews_attempts */

typedef struct trm_bisection trm_bisection;

/* Borrows all the modules passed in. TRM_ENOMEM. */
trm_status trm_bisection_create(trm_bisection **out, const trm_turn *turn, trm_events *events,
                                trm_proposals *proposals, trm_tasks *tasks, trm_attempts *attempts,
                                trm_err *err);
void trm_bisection_destroy(trm_bisection *self); /* NULL is fine */

/* Whether a search for a bad record of the task is under way. If so, the task runs only as trials. */
bool trm_bisection_has(const trm_bisection *self, uint32_t task);
/* The rank whose failure started that search. TRM_RANK_NONE if there is no search, or if its trials may run
 * on that rank's host, because of trm_bisection_trust_host. */
uint32_t trm_bisection_failed_on(const trm_bisection *self, uint32_t task);
/* From now on, the trials rather avoid `slow_rank`. */
void trm_bisection_trust_host(trm_bisection *self, uint32_t task, uint32_t slow_rank);
/* Starts a search after a map attempt has failed at a record. False: no search was started, and the failure
 * counts. */
bool trm_bisection_begin(trm_bisection *self, uint32_t from, const trm_report *report);
/* Encodes the order with the records that it skips and, for a trial, its range of records. */
void trm_bisection_put_order(const trm_bisection *self, trm_order order, trm_writer *frame);
/* Whether `report` repeats the failure that started the search. */
bool trm_bisection_knows(const trm_bisection *self, uint32_t from, const trm_report *report);
/* Handles a trial's report. Returns NULL if the search continues or has found the record. Otherwise the
 * search has failed: returns the original failure, which now counts, and sets *from to its rank. The result
 * is valid until trm_bisection_forget. */
const trm_report *trm_bisection_trial(trm_bisection *self, const trm_report *report, uint32_t *from);
void trm_bisection_forget(trm_bisection *self, uint32_t task);
void trm_bisection_drop(trm_bisection *self, uint32_t task); /* the task is done: ends its search, if any */
void trm_bisection_skipped(trm_bisection *self, const trm_skip *skip, bool accepted);

/* Whether the failure is due to the kernel or its input, not to the machine. */
bool trm_status_blames_kernel(uint32_t status);

#endif
