/* See stalls.h. */
#include "scheduler/stalls.h"

#include "runtime/diag.h"

#include <stdlib.h>

#define IDLE_PULSES_MAX 25u  /* a rank idle this long has lost its orders */
#define STUCK_PULSES_MAX 50u /* no input this long: the rank missed run locations */
#define RETELLS_MAX 2u       /* futile resends before the rank is excluded */

typedef struct stall {
    uint32_t idle_pulses, stuck_pulses;
    uint32_t retells; /* resends since its last report */
} stall;

struct trm_stalls {
    trm_dispatch *dispatch;
    trm_outputs *outputs;
    stall of[]; /* by rank */
};

trm_status trm_stalls_create(trm_stalls **out, trm_dispatch *dispatch, trm_outputs *outputs, trm_err *err)
{
    uint32_t ranks = dispatch->turn->config->ranks;
    trm_stalls *self = calloc(1, sizeof *self + ranks * sizeof self->of[0]);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a master of %u ranks", ranks);
    self->dispatch = dispatch;
    self->outputs = outputs;
    *out = self;
    return TRM_OK;
}

void trm_stalls_destroy(trm_stalls *self)
{
    free(self);
}

void trm_stalls_over(trm_stalls *self, uint32_t rank)
{
    self->of[rank] = (stall){0};
}

/* Whether the rank's tasks wait for runs and it fetches nothing, although all the runs exist and it was sent
 * their locations. */
static bool is_stuck(const trm_stalls *self, uint32_t rank, const trm_pulse *now)
{
    const trm_dispatch *on = self->dispatch;
    const trm_table_job *job = on->turn->job;
    if (now->running || !now->queued ||
        now->fetched_bytes != trm_ranks_at(on->ranks, rank)->pulse.fetched_bytes ||
        !trm_outputs_are_told(self->outputs, rank))
        return false;
    for (uint32_t i = 0; i < job->stages.count; i++)
        if (trm_stages_reads_runs(&job->stages, i) && trm_attempts_count_of(on->attempts, rank, i) &&
            trm_table_has_inputs(job, i))
            return true;
    return false;
}

static void tell_again(trm_stalls *self, uint32_t rank, const char *why)
{
    stall *of = &self->of[rank];
    of->idle_pulses = of->stuck_pulses = 0;
    trm_outputs_tell_again(self->outputs, rank);
    if (of->retells++ < RETELLS_MAX)
        return;
    of->retells = 0;
    trm_ranks_exclude(self->dispatch->ranks, rank, why);
    if (trm_ranks_at(self->dispatch->ranks, rank)->excluded)
        trm_dispatch_take_back(self->dispatch, rank, why);
}

void trm_stalls_pulse(trm_stalls *self, uint32_t from, const trm_pulse *pulse)
{
    const trm_dispatch *on = self->dispatch;
    stall *of = &self->of[from];
    uint32_t in_hand = trm_attempts_count(on->attempts, from);
    if (pulse->queued && pulse->fetched_bytes != trm_ranks_at(on->ranks, from)->pulse.fetched_bytes)
        of->retells = 0;
    of->idle_pulses = !pulse->running && !pulse->queued && in_hand ? of->idle_pulses + 1 : 0;
    of->stuck_pulses = is_stuck(self, from, pulse) ? of->stuck_pulses + 1 : 0;
    if (of->idle_pulses >= IDLE_PULSES_MAX) {
        trm_warn("rank %u on %s has lost its task assignments: %u tasks are reassigned", from,
                 trm_ranks_host(on->ranks, from), in_hand);
        tell_again(self, from, "it keeps losing messages");
        trm_ranks_set_up(on->ranks, from);
        trm_dispatch_take_back(self->dispatch, from, "its rank lost the assignment");
    }
    if (of->stuck_pulses >= STUCK_PULSES_MAX << of->retells)
        tell_again(self, from, "its reduces get no input");
}
