/* Removes the states that tasks have saved (workers/task/saving/task_state.h), once their results outlive
 * scratch. A file thread lists the states and removes those that the last list showed to be useless, so it
 * also finds what an earlier master or a late attempt has left. */
#ifndef TRM_SCHEDULER_MASTER_DATA_STATE_SWEEPER_H
#define TRM_SCHEDULER_MASTER_DATA_STATE_SWEEPER_H

#include "scheduler/master/turn.h"

/* All zero at first. */
typedef struct trm_state_sweeper {
    struct trm_state_sweep *sweep; /* or NULL */
    uint64_t due_ns;
} trm_state_sweeper;

void trm_state_sweeper_step(trm_state_sweeper *self, const trm_turn *turn);
void trm_state_sweeper_close(trm_state_sweeper *self);

#endif
