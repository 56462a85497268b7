/* Detects ranks that are alive but make no progress. A rank that stays idle despite assigned tasks has
 * lost an order or a report. A rank whose tasks keep waiting for existing inputs has missed their
 * locations. The master resends the information, with back-off because that is expensive when many ranks
 * wait for a slow one. If resending does not help, it reassigns the tasks.
 *
 * A rank that reports a hung file call loses its tasks, and gets none until the call returns. The job stops
 * if one task hangs --max-attempts times: a hung or very slow file would otherwise block one rank after
 * another. */
#ifndef TRM_SCHEDULER_MASTER_RANKS_STALLS_H
#define TRM_SCHEDULER_MASTER_RANKS_STALLS_H

#include "scheduler/master/tasks/dispatch.h"
#include "scheduler/master/data/outputs.h"

typedef struct trm_stalls trm_stalls;

/* Borrows outputs, dispatch and its modules. TRM_ENOMEM. */
trm_status trm_stalls_create(trm_stalls **out, trm_dispatch *dispatch, trm_outputs *outputs, trm_err *err);
void trm_stalls_destroy(trm_stalls *self); /* NULL is fine */

/* Checks a rank's PULSE for a stall. Call before trm_ranks_pulse. `blocked` is read if the pulse says so. */
void trm_stalls_pulse(trm_stalls *self, uint32_t from, const trm_pulse *pulse, const trm_blocked *blocked);
/* Call while rank `from` reports a hung call. If the log commits nothing, other voters take over, provided
 * that enough of them are not blocked. Otherwise no election could succeed, and the job stops after
 * --io-timeout. */
void trm_stalls_of_log(const trm_turn *turn, const trm_ranks *ranks, trm_proposals *proposals, uint32_t from,
                       const trm_blocked *blocked);
void trm_stalls_over(trm_stalls *self, uint32_t rank); /* the rank has sent a report, or is back */

#endif
