/* Finds the record that crashes a kernel (--skip-bad-records). It uses trial runs: attempts that read a
 * subset of the task's records and write no output.
 *
 *     a map dies at record r, or after it
 *       ─▶ ALONE [r]                  dies ─▶ NONE
 *       ─▶ PREFIX [0, r]              survives ─▶ not the record's fault: the failure counts
 *       ─▶ HALVES [m, r]              bisects for the greatest m at which the trial still dies
 *       ─▶ ALONE [m]                  dies ─▶ NONE (m is the last, if there are several bad records)
 *       ─▶ CONFIRM [0, r] without m   survives ─▶ skip m: it corrupted memory, causing the crash at r
 *                                     dies ─▶ no single record's fault: the failure counts
 *          NONE (no records)          survives ─▶ skip the suspected record
 *                                     dies ─▶ the failure counts
 *
 * Programs (--map COMMAND) read ahead, so they may die long after receiving the bad record. Trials skip
 * known bad records and do not count as attempts. A SKIP is logged before the task runs without the
 * record, and fences every attempt that received it. The search is soft state: a new master sees the task
 * fail again and starts a new search. */
#ifndef TRM_SCHEDULER_BISECTION_H
#define TRM_SCHEDULER_BISECTION_H

#include "scheduler/attempts.h"
#include "scheduler/proposals.h"
#include "scheduler/tasks.h"

#define TRM_BISECTION_TRIALS_MAX 600u /* of one task, by one master */

typedef struct trm_bisection trm_bisection;

/* Borrows all of it. TRM_ENOMEM. */
trm_status trm_bisection_create(trm_bisection **out, const trm_turn *turn, trm_events *events,
                                trm_proposals *proposals, trm_tasks *tasks, trm_attempts *attempts,
                                trm_err *err);
void trm_bisection_destroy(trm_bisection *self); /* NULL is fine */

/* Whether a record of the task is looked for: only trials of it run. */
bool trm_bisection_has(const trm_bisection *self, uint32_t task);
/* A map attempt has failed at a record: that is looked for now; false: it is not, the failure counts. */
bool trm_bisection_begin(trm_bisection *self, uint32_t from, const trm_report *report);
/* What an order for the task says of records. */
void trm_bisection_order(const trm_bisection *self, trm_order *order);
/* Whether it is the failure that the search began with, told again. */
bool trm_bisection_knows(const trm_bisection *self, uint32_t from, const trm_report *report);
/* How the trial that ran has ended. NULL: it goes on, or the record is found. Else the search was in vain:
 * the failure that it began with counts, on the rank *from; valid until trm_bisection_forget. */
const trm_report *trm_bisection_trial(trm_bisection *self, const trm_report *report, uint32_t *from);
void trm_bisection_forget(trm_bisection *self, uint32_t task);
void trm_bisection_drop(trm_bisection *self,
                        uint32_t task); /* the task is done: so is the search, if there is one */
void trm_bisection_skipped(trm_bisection *self, const trm_skip *skip, bool accepted);

/* A failure of the code or of what it is given, not of where it runs. */
bool trm_status_blames_kernel(uint32_t status);

#endif
