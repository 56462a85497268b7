/* Keeps rounds of a loop in scratch although no task needs them any more (the HOLD command):
 *
 * - those that a checkpoint is copying;
 * - with --replicas 2, the frontier (trm_table_frontier) that is being replicated, and the last one that has
 *   all its replicas. Rounds may be faster than their copies, and a lost host must not leave the job without
 *   any round.
 *
 * So at most three frontiers are held. A new master takes all that the table holds as replicated. */
#ifndef TRM_SCHEDULER_MASTER_HOLDS_H
#define TRM_SCHEDULER_MASTER_HOLDS_H

#include "scheduler/master/proposals.h"
#include "scheduler/master/data/replicas.h"

typedef struct trm_holds {
    const trm_turn *turn;
    trm_proposals *proposals;
    const trm_ranks *ranks;
    const trm_replicas *replicas;
    trm_stage_set saving, replicating, replicated;
    trm_stage_set proposed;
    bool is_replicating; /* `replicating` is a frontier */
} trm_holds;

/* For turn->job; `self` is all zero. Borrows all arguments. */
void trm_holds_init(trm_holds *self, const trm_turn *turn, trm_proposals *proposals, const trm_ranks *ranks,
                    const trm_replicas *replicas);
/* Holds these stages for a checkpoint, in place of those before. NULL: none. */
void trm_holds_save(trm_holds *self, const trm_stage_set *stages);
/* Call when a data set has been completed. */
void trm_holds_advance(trm_holds *self);

#endif
