/* See stalls.h. */
#include "scheduler/stalls.h"

#include "runtime/diag.h"

#include <stdlib.h>

#define IDLE_PULSES_MAX 25u  /* a rank idle this long has lost its orders */
#define STUCK_PULSES_MAX 50u /* no input this long: the rank missed run locations */
#define RETELLS_MAX 2u       /* futile resends before the rank is excluded */

typedef struct stall {
    uint32_t idle_pulses, stuck_pulses;
    uint32_t retells;      /* resends since its last report */
    uint32_t blocked_task; /* while the rank is blocked: the task that hangs there */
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
    self->of[rank] = (stall){.blocked_task = self->of[rank].blocked_task};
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

static uint32_t ranks_blocked_by(const trm_stalls *self, uint32_t task)
{
    const trm_dispatch *on = self->dispatch;
    uint32_t count = 0;
    for (uint32_t i = 0; i < on->turn->config->ranks; i++)
        count += self->of[i].blocked_task == task && trm_ranks_at(on->ranks, i)->excluded == TRM_RANK_BLOCKED;
    return count;
}

static void block(trm_stalls *self, uint32_t rank, const trm_blocked *blocked)
{
    const trm_dispatch *on = self->dispatch;
    const trm_table_job *job = on->turn->job;
    uint32_t task = blocked->task;
    char name[TRM_TASK_NAME_BYTES];
    self->of[rank].blocked_task = task;
    trm_ranks_block(on->ranks, rank, blocked->text);
    if (task >= trm_stages_tasks(&job->stages) || job->task[task].state != TRM_TASK_PENDING)
        return;
    uint32_t count = ranks_blocked_by(self, task);
    if (count < on->turn->config->spec->attempts_max)
        return;
    trm_task_name(on->turn, task, name);
    trm_turn_end(on->turn, TRM_ENDING_GIVE_UP, TRM_EIO,
                 "%s hangs on %u rank%s, the last is rank %u on %s: %s" TRM_IO_TIMEOUT_HINT, name, count,
                 count == 1 ? "" : "s", rank, trm_ranks_host(on->ranks, rank), blocked->text);
}

/* Returns whether the rank is blocked. */
static bool follow_file_calls(trm_stalls *self, uint32_t rank, const trm_blocked *blocked)
{
    trm_ranks *ranks = self->dispatch->ranks;
    if (blocked && trm_rank_answers(trm_ranks_at(ranks, rank))) {
        block(self, rank, blocked);
    } else if (!blocked && trm_ranks_at(ranks, rank)->excluded == TRM_RANK_BLOCKED) {
        trm_ranks_use_again(ranks, rank, "its file system answers");
        trm_ranks_set_up(ranks, rank); /* its RESYNC lists the attempts that it still holds */
    }
    return blocked;
}

void trm_stalls_pulse(trm_stalls *self, uint32_t from, const trm_pulse *pulse, const trm_blocked *blocked)
{
    if (follow_file_calls(self, from, pulse->blocked ? blocked : NULL))
        return;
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
