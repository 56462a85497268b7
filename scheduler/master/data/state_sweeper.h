/* Removes files of the state directory that the job no longer needs. A file thread lists them and removes
 * those that the last list showed to be useless, so it also finds what an earlier master or a late attempt
 * has left. */
#ifndef TRM_SCHEDULER_MASTER_DATA_STATE_SWEEPER_H
#define TRM_SCHEDULER_MASTER_DATA_STATE_SWEEPER_H

#include "scheduler/master/tasks/attempts.h"

/* All zero at first. */
typedef struct trm_state_sweeper {
    struct trm_state_sweep *sweep; /* or NULL */
    uint64_t due_ns;
    /* The log's index when files were found useless. They go once it is stable. 0: no file waits. */
    uint64_t judged;
    uint32_t released, sweeps_left; /* of arrays: one sweep lists them, and the next removes them */
    bool has_counted;
} trm_state_sweeper;

/* A sweeper serves one of these: the states that tasks have saved (workers/task/saving/task_state.h), once
 * their results outlive scratch; or the arrays that a driver has released (jobs/model/stages/values.h). */
void trm_state_sweeper_step(trm_state_sweeper *self, const trm_turn *turn);
void trm_array_sweeper_step(trm_state_sweeper *self, const trm_turn *turn, const trm_attempts *attempts);
/* Or it removes nothing, and says once how many tasks of a resumed job go on from a state. */
void trm_state_count_step(trm_state_sweeper *self, const trm_turn *turn);
void trm_state_sweeper_close(trm_state_sweeper *self);

#endif
