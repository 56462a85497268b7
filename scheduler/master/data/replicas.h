/* Replicates each run to a second host (--replicas 2), so that losing a host causes no recomputation.
 *
 *     committed ─▶ WANTED ─ COPY to a rank of another host ─▶ ASKED ─ COPIED ─▶ HELD
 *                    ▲                                          │                │
 *                    └── the rank is lost, or the copy failed ──┴────────────────┘
 *
 * If the original is lost, a MOVE command makes the replica's holder the owner, as in the takeover of a
 * store (outputs.h), and the run returns to WANTED.
 *
 * Replica locations are soft state and cost no log entries. The log records only the original; each rank
 * reports its replicas before it completes its resync, and a new master waits for these reports before it
 * declares a run lost. A replica's name includes the launch that made or renewed it, which identifies its
 * run in the table. A replica from the previous launch is reported when its store is taken over, and
 * renewed once its run belongs to this launch.
 *
 * No task waits for replication. A rank gets only a few requests at a time. */
#ifndef TRM_SCHEDULER_MASTER_REPLICAS_H
#define TRM_SCHEDULER_MASTER_REPLICAS_H

#include "scheduler/master/tasks/tasks.h"

typedef struct trm_replicas trm_replicas;

typedef struct trm_replicas_sum { /* replicas made under this master */
    uint64_t made, bytes;
} trm_replicas_sum;

/* For turn->job; borrows the others. TRM_ENOMEM. */
trm_status trm_replicas_create(trm_replicas **out, const trm_turn *turn, trm_events *events, trm_ranks *ranks,
                               const trm_tasks *tasks, trm_err *err);
void trm_replicas_destroy(trm_replicas *self); /* NULL is fine */
bool trm_replicas_grow(trm_replicas *self);    /* call after stages are added; false: no memory */

/* Forgets the task's replica: this launch has produced a new run. */
void trm_replicas_forget(trm_replicas *self, uint32_t task);
/* Requests a replica on a second host. The run must be where the table says. */
void trm_replicas_want(trm_replicas *self, uint32_t task);
/* Returns a reachable rank, other than the owner in the table, that holds a replica; TRM_RANK_NONE if none is
 * known. */
uint32_t trm_replicas_holder(const trm_replicas *self, uint32_t task);
/* Whether a replica of the run is wanted, and has neither been made nor failed. */
bool trm_replicas_is_under_way(const trm_replicas *self, uint32_t task);
/* Whether any replica can exist. */
bool trm_replicas_exist(const trm_replicas *self);
/* Whether ranks may still report unknown replicas. */
bool trm_replicas_may_come(const trm_replicas *self);
/* Counts the needed runs that have no known replica. Scans all tasks. */
uint64_t trm_replicas_missing(const trm_replicas *self);
const trm_replicas_sum *trm_replicas_sums(const trm_replicas *self);

void trm_replicas_copied(trm_replicas *self, uint32_t from, const trm_copied *copied);
void trm_replicas_rank_left(trm_replicas *self, uint32_t rank);
/* `settled`: the locations of the runs are known. No replicas are requested until then. */
bool trm_replicas_step(trm_replicas *self, bool settled, uint64_t *wake_ns);

/* Frees what a dropped stage takes for each task. Returns false while a copy is under way. */
bool trm_replicas_release(trm_replicas *self, uint32_t stage);

#endif
