/* See kept_stages.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/data/kept_stages.h"

void trm_kept_stages_step(trm_kept_stages *self, const trm_turn *turn, trm_ranks *ranks)
{
    const trm_stage_set *active = &turn->job->active;
    if (!trm_table_has_driver(turn->job))
        return;
    uint64_t applied = turn->config->replica->applied, stable = trm_replica_stable(turn->config->replica);
    bool has_advanced = stable >= self->since && (stable != self->stable || applied != self->applied);
    if (applied == self->applied && !has_advanced)
        return;
    self->applied = applied;
    self->stable = stable;
    if (has_advanced) {
        trm_stage_set_copy(&self->all, stable >= applied ? active : &self->recent);
        trm_stage_set_clear(&self->recent);
        self->since = applied;
    }
    trm_stage_set_unite(&self->recent, active);
    trm_stage_set_unite(&self->all, active);
    trm_ranks_keep(ranks, &self->all);
}
