/* See holds.h. */
#include "scheduler/master/data/holds.h"

#include <string.h>

static const trm_stage_set none;

void trm_holds_init(trm_holds *self, const trm_turn *turn, trm_proposals *proposals, const trm_ranks *ranks,
                    const trm_replicas *replicas)
{
    *self = (trm_holds){.turn = turn,
                        .proposals = proposals,
                        .ranks = ranks,
                        .replicas = replicas,
                        .replicated = turn->job->held,
                        .proposed = turn->job->held};
}

static void propose(trm_holds *self)
{
    trm_stage_set all = self->saving;
    trm_stage_set_unite(&all, &self->replicating);
    trm_stage_set_unite(&all, &self->replicated);
    if (!trm_table_has_driver(self->turn->job) || memcmp(&all, &self->proposed, sizeof all) == 0)
        return;
    self->proposed = all;
    trm_proposals_stages(self->proposals, TRM_COMMAND_HOLD, &all);
}

void trm_holds_save(trm_holds *self, const trm_stage_set *stages)
{
    self->saving = stages ? *stages : none;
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
        self->replicated = self->replicating;
    trm_table_frontier(self->turn->job, &self->replicating);
    self->is_replicating = true;
}

void trm_holds_advance(trm_holds *self)
{
    if (self->turn->config->spec->replicas > 1 && trm_ranks_sums(self->ranks)->hosts > 1)
        follow_replicas(self);
    else
        self->replicated = none;
    propose(self);
}
