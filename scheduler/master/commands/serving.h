/* Connects a queue's dealer to the master's ranks, events and verdict. */
#ifndef TRM_SCHEDULER_MASTER_COMMANDS_SERVING_H
#define TRM_SCHEDULER_MASTER_COMMANDS_SERVING_H

#include "scheduler/master/status/job_warnings.h"
#include "scheduler/master/ranks/ranks.h"
#include "scheduler/queue/dealer.h"

typedef struct trm_serving {
    trm_dealer *dealer; /* NULL: the launch has no queue */

    /* Private. */
    const trm_turn *turn;
    trm_ranks *ranks;
    trm_events *events;
    uint32_t *idle_pulses; /* by rank */
    trm_job_warnings *warnings;
} trm_serving;

/* Does nothing without a queue. `self` must not move. TRM_ENOMEM. Close it in any case. */
trm_status trm_serving_init(trm_serving *self, const trm_turn *turn, trm_ranks *ranks, trm_events *events,
                            trm_job_warnings *warnings, trm_err *err);
void trm_serving_close(trm_serving *self);

static inline bool trm_serving_owns(const trm_serving *self, uint32_t task)
{
    return self->dealer && task >= TRM_COMMAND_TASKS_FIRST;
}

/* Whether the job's tasks must wait. */
static inline bool trm_serving_goes_on(const trm_serving *self)
{
    return self->dealer && trm_dealer_status_of(self->dealer)->state != TRM_DEALING_DONE;
}

/* Whether a farm's progress is not known yet. */
static inline bool trm_serving_is_starting(const trm_serving *self)
{
    return self->dealer && trm_turn_runs(self->turn) && self->turn->config->spec->queue.farm &&
           !trm_dealer_status_of(self->dealer)->farm.id;
}

/* The others need a queue. */
void trm_serving_report(trm_serving *self, uint32_t from, const trm_report *report);
void trm_serving_pulse(trm_serving *self, uint32_t from, const trm_pulse *pulse, const trm_blocked *blocked);
bool trm_serving_step(trm_serving *self, uint64_t *wake_ns);
void trm_serving_progress(const trm_serving *self, trm_progress *out);

#endif
