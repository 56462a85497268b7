/* See past_rounds.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/tasks/past_rounds.h"

/* Either is worth a command. */
#define NEW_STAGES_MIN 12u
#define NEW_TASKS_MIN 4096u
#define STAGES_MAX 4096u /* of one command */

static bool release(const trm_dispatch *on, trm_replicas *replicas, uint32_t stage)
{
    if (trm_attempts_next_stage(on->attempts, stage) == stage)
        return false;
    if (!trm_tasks_release(on->tasks, stage) || !trm_replicas_release(replicas, stage))
        return false;
    trm_attempts_release(on->attempts, stage);
    return true;
}

void trm_past_rounds_step(trm_past_rounds *self, const trm_dispatch *on, trm_replicas *replicas)
{
    const trm_table_job *job = on->turn->job;
    if (!trm_table_has_driver(job))
        return;
    trm_stage_set_unite(&self->unforgotten, &job->active);
    if (job->stages.count - self->stages < NEW_STAGES_MIN && job->tasks - self->tasks < NEW_TASKS_MIN)
        return;
    for (; self->stages < job->stages.count; self->stages++)
        trm_stage_set_add(&self->unforgotten, self->stages);
    self->tasks = job->tasks;

    trm_stage_set chosen;
    uint32_t count = 0;
    trm_stage_set_clear(&chosen);
    for (uint32_t i = self->stages; count < STAGES_MAX && trm_stage_set_previous(&self->unforgotten, &i);) {
        if (trm_table_may_forget(job, i)) {
            if (!release(on, replicas, i))
                continue;
            trm_stage_set_add(&chosen, i);
            count++;
        }
        trm_stage_set_remove(&self->unforgotten, i);
    }
    trm_stage_set_unite(&self->unforgotten, &job->active);
    trm_stage_set_unite(&self->unforgotten, &job->saved);
    if (count)
        trm_proposals_stages(on->proposals, TRM_COMMAND_FORGET, &chosen);
}
