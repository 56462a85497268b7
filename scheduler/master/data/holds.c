/* See holds.h. */
#include "scheduler/master/data/holds.h"

#include <string.h>

void trm_holds_init(trm_holds *self, const trm_turn *turn, trm_proposals *proposals, const trm_ranks *ranks,
                    const trm_replicas *replicas)
{
    self->turn = turn;
    self->proposals = proposals;
    self->ranks = ranks;
    self->replicas = replicas;
    trm_stage_set_copy(&self->replicated, &turn->job->held);
    trm_stage_set_copy(&self->proposed, &turn->job->held);
}

static void propose(trm_holds *self)
{
    trm_stage_set all;
    trm_stage_set_copy(&all, &self->saving);
    trm_stage_set_unite(&all, &self->replicating);
    trm_stage_set_unite(&all, &self->replicated);
    if (!trm_table_has_driver(self->turn->job) || trm_stage_set_equals(&all, &self->proposed))
        return;
    trm_stage_set_copy(&self->proposed, &all);
    trm_proposals_stages(self->proposals, TRM_COMMAND_HOLD, &all);
}

void trm_holds_save(trm_holds *self, const trm_stage_set *stages)
{
    trm_stage_set_clear(&self->saving);
    if (stages)
        trm_stage_set_unite(&self->saving, stages);
    propose(self);
}

typedef enum coverage { COMPLETE, UNDER_WAY, BROKEN } coverage;

static coverage coverage_of(const trm_holds *self)
{
    const trm_table_job *job = self->turn->job;
    coverage found = self->is_replicating ? COMPLETE : BROKEN;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&self->replicating, &i);) {
        for (uint32_t task = job->stages.at[i].begin; task < job->stages.at[i].end; task++) {
            const trm_table_task *at = &job->task[task];
            bool is_live = trm_table_is_live(at, self->turn->epoch);
            if (at->counted && !is_live && !at->saved && !trm_table_wants(job, i))
                return BROKEN;
            if (is_live && trm_replicas_is_under_way(self->replicas, task))
                found = UNDER_WAY;
        }
    }
    return found;
}

static void follow_replicas(trm_holds *self)
{
    coverage found = coverage_of(self);
    if (found == UNDER_WAY)
        return;
    if (found == COMPLETE)
        trm_stage_set_copy(&self->replicated, &self->replicating);
    trm_table_frontier(self->turn->job, &self->replicating);
    self->is_replicating = true;
}

void trm_holds_advance(trm_holds *self)
{
    if (self->turn->config->spec->replicas > 1 && trm_ranks_sums(self->ranks)->hosts > 1)
        follow_replicas(self);
    else
        trm_stage_set_clear(&self->replicated);
    propose(self);
}
