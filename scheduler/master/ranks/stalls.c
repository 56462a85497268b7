/* See stalls.h. */
#include "scheduler/master/ranks/stalls.h"

#include "runtime/base/diag.h"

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
        !trm_locations_are_told(trm_outputs_locations(self->outputs), rank))
        return false;
    for (uint32_t i = trm_attempts_next_stage(on->attempts, 0); i < job->stages.count;
         i = trm_attempts_next_stage(on->attempts, i + 1))
        if (trm_stages_reads_runs(&job->stages, i) && trm_attempts_count_of(on->attempts, rank, i) &&
            trm_table_has_inputs(job, i))
            return true;
    return false;
}

static void tell_again(trm_stalls *self, uint32_t rank, const char *why)
{
    stall *of = &self->of[rank];
    of->idle_pulses = of->stuck_pulses = 0;
    trm_locations_tell_again(trm_outputs_locations(self->outputs), rank);
    if (of->retells++ < RETELLS_MAX)
        return;
    of->retells = 0;
    trm_ranks_exclude(self->dispatch->ranks, rank, why);
    if (trm_ranks_at(self->dispatch->ranks, rank)->excluded)
        trm_dispatch_take_back(self->dispatch, rank, why);
}

/* The rank's tasks go to other ranks, but its executors may be healthy, and must not run them, too. The hung
 * attempt stays: killing it would hide the call, and the rank would seem to have recovered. */
static void cancel_all_but(const trm_dispatch *on, uint32_t rank, uint32_t task)
{
    uint32_t number = trm_attempts_of_rank(on->attempts, rank);
    for (const trm_running *at; number != TRM_RUNNING_NONE; number = at->next) {
        at = trm_attempts_at(on->attempts, number);
        if (at->task != task)
            trm_attempts_end(on->attempts, rank, at->task, at->attempt);
    }
}

static void block(trm_stalls *self, uint32_t rank, const trm_blocked *blocked)
{
    const trm_dispatch *on = self->dispatch;
    const trm_table_job *job = on->turn->job;
    uint32_t task = blocked->task;
    char name[TRM_TASK_NAME_BYTES];
    cancel_all_but(on, rank, task);
    trm_ranks_block(on->ranks, rank, blocked->text);
    if (task >= trm_stages_tasks(&job->stages) || job->task[task].state != TRM_TASK_PENDING ||
        trm_tasks_hung(on->tasks, task))
        return;
    trm_task_name(on->turn, task, name);
    trm_turn_end(on->turn, TRM_ENDING_GIVE_UP, TRM_EIO,
                 "%s has hung in all its attempts, the last time on rank %u (%s): %s" TRM_IO_TIMEOUT_HINT,
                 name, rank, trm_ranks_host(on->ranks, rank), blocked->text);
}

/* Returns whether the rank is blocked. */
static bool follow_file_calls(trm_stalls *self, uint32_t rank, const trm_blocked *blocked)
{
    trm_ranks *ranks = self->dispatch->ranks;
    const trm_rank *at = trm_ranks_at(ranks, rank);
    if (blocked && blocked->may_return) {
        if (trm_rank_answers(at))
            trm_ranks_wait_for_file(ranks, rank, blocked->text);
    } else if (blocked) {
        if (trm_rank_answers(at) || at->excluded == TRM_RANK_WAITING)
            block(self, rank, blocked);
    } else if (at->excluded == TRM_RANK_BLOCKED || at->excluded == TRM_RANK_WAITING) {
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

static bool can_others_lead(const trm_turn *turn, const trm_ranks *ranks)
{
    const trm_master_config *config = turn->config;
    uint32_t voters = 0, able = 0;
    for (uint32_t i = 0; config->may_be_followed && config->is_voter && i < config->ranks; i++) {
        const trm_rank *rank = trm_ranks_at(ranks, i);
        bool votes = config->is_voter(config->is_voter_context, i);
        voters += votes;
        able += votes && i != turn->own_rank && trm_rank_serves(rank) && !rank->pulse.blocked;
    }
    return able > voters / 2;
}

void trm_stalls_of_log(const trm_turn *turn, const trm_ranks *ranks, trm_proposals *proposals, uint32_t from,
                       const trm_blocked *blocked)
{
    const trm_master_config *config = turn->config;
    if (config->is_voter && !config->is_voter(config->is_voter_context, from)) /* it writes no log */
        return;
    if (trm_turn_runs(turn)) /* a log that runs ahead shows that it hangs only if an entry awaits the disk */
        trm_proposals_secure(proposals);
    if (turn->life >= TRM_LIFE_END ||
        !trm_proposals_are_stuck(proposals, trm_spec_io_notice_ms(turn->config->spec)))
        return;
    bool hands_over = can_others_lead(turn, ranks);
    if (!hands_over && !trm_proposals_are_stuck(proposals, trm_spec_io_timeout_ms(turn->config->spec)))
        return;
    trm_turn_end(turn, hands_over ? TRM_ENDING_DEPOSED : TRM_ENDING_GIVE_UP, TRM_EIO,
                 "the job's log cannot be written: rank %u on %s: %s" TRM_IO_TIMEOUT_HINT, from,
                 trm_ranks_host(ranks, from), blocked->text);
}
