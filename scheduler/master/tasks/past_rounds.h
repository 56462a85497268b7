/* Frees what the master and the job table keep for each task of a loop's past rounds (the FORGET command). */
#ifndef TRM_SCHEDULER_MASTER_TASKS_PAST_ROUNDS_H
#define TRM_SCHEDULER_MASTER_TASKS_PAST_ROUNDS_H

#include "scheduler/master/data/replicas.h"
#include "scheduler/master/tasks/dispatch.h"

/* All zero at first. */
typedef struct trm_past_rounds {
    trm_stage_set unforgotten;
    uint32_t stages, tasks; /* of the job, at the last look */
} trm_past_rounds;

void trm_past_rounds_step(trm_past_rounds *self, const trm_dispatch *on, trm_replicas *replicas);

#endif
