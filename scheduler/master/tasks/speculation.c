/* See speculation.h. */
#include "scheduler/master/tasks/speculation.h"

#include "runtime/base/diag.h"
#include "scheduler/master/tasks/time_limit.h"

#include <stdlib.h>

#define LOOK_MS 250u     /* interval between scans */
#define BUSY_LOOKS 8u    /* while tasks wait, only one scan in so many visits the attempts */
#define LOOK_MAX 64u     /* speculative attempts per scan */
#define POSTPONED_MAX 4u /* scans */
#define STUCK_MS 500u    /* longest wait in a rank's queue while others are idle */
#define RECALLS_MAX 50u  /* a task returned this often is no longer recalled */

struct trm_speculation {
    const trm_turn *turn;
    trm_events *events;
    trm_proposals *proposals;
    trm_ranks *ranks;
    trm_tasks *tasks;
    trm_attempts *attempts;
    trm_bisection *bisection;
    trm_policy *policy;
    uint32_t looks, starts_left; /* scans so far; of LOOK_MAX */
    uint64_t look_ns, made, won;
};

trm_status trm_speculation_create(trm_speculation **out, const trm_dispatch *on, trm_err *err)
{
    trm_speculation *self = malloc(sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to look for stragglers");
    *self = (trm_speculation){.turn = on->turn,
                              .events = on->events,
                              .proposals = on->proposals,
                              .ranks = on->ranks,
                              .tasks = on->tasks,
                              .attempts = on->attempts,
                              .bisection = on->bisection,
                              .policy = on->policy};
    *out = self;
    return TRM_OK;
}

void trm_speculation_destroy(trm_speculation *self)
{
    free(self);
}

uint64_t trm_speculation_made(const trm_speculation *self)
{
    return self->made;
}

uint64_t trm_speculation_won(const trm_speculation *self)
{
    return self->won;
}

/* ---- Idle executors ------------------------------------------------------------------------------ */

/* Counts the attempts that occupy an executor of the rank. Those that have not begun and wait for runs to be
 * recomputed do not count. */
static uint32_t holding(const trm_speculation *self, uint32_t number)
{
    const trm_table_job *job = self->turn->job;
    uint32_t busy = trm_attempts_count(self->attempts, number);
    for (uint32_t stage = trm_attempts_next_stage(self->attempts, 0); stage < job->stages.count;
         stage = trm_attempts_next_stage(self->attempts, stage + 1)) {
        if (!trm_attempts_count_of(self->attempts, number, stage) || trm_table_has_inputs(job, stage))
            continue;
        uint32_t at = trm_attempts_of_rank(self->attempts, number);
        for (; at != TRM_RUNNING_NONE; at = trm_attempts_at(self->attempts, at)->next)
            busy -= trm_attempts_at(self->attempts, at)->stage == stage &&
                    !trm_attempts_at(self->attempts, at)->begun;
    }
    return busy;
}

static uint32_t idle_executors(const trm_speculation *self, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    if (!trm_rank_takes_orders(rank, self->turn->now_ns))
        return 0;
    uint32_t busy = holding(self, number);
    return busy < rank->executors ? rank->executors - busy : 0;
}

/* Counts the rank's attempts that have begun or, with `soon`, are not overdue yet. The result is capped at
 * its number of executors. */
static uint32_t busy_executors(const trm_speculation *self, uint32_t number, bool soon)
{
    uint32_t busy = 0, executors = trm_ranks_at(self->ranks, number)->executors;
    uint32_t at = trm_attempts_of_rank(self->attempts, number);
    while (at != TRM_RUNNING_NONE && busy < executors) {
        const trm_running *it = trm_attempts_at(self->attempts, at);
        busy += it->begun || (soon && !trm_policy_is_overdue(self->policy, it));
        at = it->next;
    }
    return busy;
}

/* Whether a rank with an overdue task has an idle executor. Overdue attempts that have not begun are queued
 * on a hung executor, so they occupy no other. */
static bool is_idle_beside_hung(const trm_speculation *self, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    return trm_rank_takes_orders(rank, self->turn->now_ns) &&
           busy_executors(self, number, true) < rank->executors;
}

/* Picks the idle rank with the least risk, then the most idle executors, and last the one that already runs
 * the task. Returns TRM_RANK_NONE if no rank is idle. */
static uint32_t idle_rank(const trm_speculation *self, const trm_running *first)
{
    uint32_t best = TRM_RANK_NONE, most = 0, least = UINT32_MAX;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++) {
        uint32_t idle = i == first->rank ? is_idle_beside_hung(self, i) : 2 * idle_executors(self, i);
        if (!idle || trm_policy_ready_ns(self->policy, i) > self->turn->now_ns)
            continue;
        unsigned risk = trm_policy_risk_beside(self->policy, first, i);
        if (risk > least || (risk == least && idle <= most))
            continue;
        most = idle;
        least = risk;
        best = i;
    }
    return best;
}

/* ---- Recalling tasks -------------------------------------------------------------------------------- */

/* The number of tasks that idle executors can run before the next scan. Visits all ranks. */
static uint32_t wanted_by_idle(const trm_speculation *self, uint32_t stage)
{
    uint64_t us = trm_tasks_stage(self->tasks, stage)->task_us, each = us ? 1 + LOOK_MS * 1000 / us : 1;
    uint32_t idle = 0;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++)
        idle += idle_executors(self, i);
    return (uint32_t)(idle * (each < TRM_AHEAD_TASKS_MAX ? each : TRM_AHEAD_TASKS_MAX));
}

/* Finds the first attempt from `at` on that has waited too long and may be recalled. An attempt is recalled
 * only once, because the rank may have begun it, and a task never so often that it would fail for too many
 * returns. */
static uint32_t find_stuck(const trm_speculation *self, uint32_t stage, uint32_t at)
{
    uint32_t now_ms = trm_turn_ms(self->turn), stuck_ms = STUCK_MS + trm_tasks_pin_ms(self->tasks, stage);
    for (; at != TRM_RUNNING_NONE; at = trm_attempts_at(self->attempts, at)->next) {
        const trm_running *it = trm_attempts_at(self->attempts, at);
        bool alone = it->other == TRM_RUNNING_NONE;
        if (it->stage == stage && alone && !it->begun && !it->recalled && now_ms - it->since_ms >= stuck_ms &&
            trm_tasks_at(self->tasks, it->task)->returns < RECALLS_MAX)
            break;
    }
    return at;
}

/* Only the heartbeat counts cancelled attempts that run on. */
static bool is_full(const trm_speculation *self, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    return rank->pulse.running >= rank->executors || busy_executors(self, number, false) >= rank->executors;
}

/* Recalls tasks that wait on rank `number` while an executor is idle elsewhere. *wanted: how many more the
 * idle executors can take; UINT32_MAX if not computed yet. */
static void ask_back(trm_speculation *self, uint32_t stage, uint32_t number, uint32_t *wanted)
{
    const trm_attempts *attempts = self->attempts;
    uint32_t first = find_stuck(self, stage, trm_attempts_of_rank(attempts, number)), count = 0;
    if (first == TRM_RUNNING_NONE || !*wanted || !is_full(self, number))
        return;
    if (*wanted == UINT32_MAX)
        *wanted = wanted_by_idle(self, stage);
    uint32_t most = *wanted < TRM_ORDERS_FRAME_MAX ? *wanted : TRM_ORDERS_FRAME_MAX;
    trm_writer *frame = trm_ranks_frame(self->ranks, TRM_WIRE_RECALL);
    for (uint32_t at = first; at != TRM_RUNNING_NONE && count < most;
         at = find_stuck(self, stage, trm_attempts_at(attempts, at)->next)) {
        const trm_running *it = trm_attempts_at(attempts, at);
        bool trial = trm_bisection_is_probing(self->bisection, it->task);
        trm_order order = {.task = it->task,
                           .attempt = it->attempt,
                           .probe = trial, /* so that the rank reports it as a trial run */
                           .end = trial};  /* any record range will do */
        trm_order_encode(&order, frame);
        count++;
    }
    if (!count || trm_ranks_send(self->ranks, number) != TRM_OK)
        return; /* the next scan may retry */
    *wanted -= count;
    for (uint32_t at = first, next; count > 0; at = next, count--) {
        next = find_stuck(self, stage, trm_attempts_at(attempts, at)->next);
        trm_attempts_recalled(self->attempts, at);
    }
}

/* ---- Speculative attempts ---------------------------------------------------------------------------- */

static bool run_twice(trm_speculation *self, const trm_running *first, uint32_t to)
{
    trm_running it = *first;
    trm_order order = {
        .task = it.task, .attempt = trm_tasks_at(self->tasks, it.task)->attempts, .is_second = true};
    if (!trm_attempts_reserve(self->attempts, 1))
        return false;
    trm_bisection_put_order(self->bisection, order, trm_ranks_frame(self->ranks, TRM_WIRE_ORDER));
    if (trm_ranks_send_orders(self->ranks, to) != TRM_OK)
        return false;
    trm_attempts_add(self->attempts, it.task, to, trm_tasks_start_another(self->tasks, it.task));
    trm_policy_ordered(self->policy, to);
    trm_tasks_history(self->tasks, it.task)->copies++;
    trm_tasks_stage_history(self->tasks, it.stage)->wasted++;
    self->made++;
    trm_events_speculated(self->events, &order, to, it.rank);
    return true;
}

/* User code that seems not to have begun may just have, and may write files. A recall or a heartbeat will
 * tell. */
static void start_second(trm_speculation *self, uint32_t number)
{
    const trm_running *first = trm_attempts_at(self->attempts, number);
    if (!self->starts_left || trm_bisection_has(self->bisection, first->task))
        return;
    if (!trm_time_limit_tasks(self->turn, self->tasks, first->stage))
        return;
    uint32_t to = idle_rank(self, first);
    self->starts_left--;
    if (to == TRM_RANK_NONE)
        return;
    if (!first->begun && trm_turn_runs_user_code(self->turn) && first->postponed < POSTPONED_MAX)
        trm_attempts_postponed(self->attempts, number);
    else if (!run_twice(self, first, to))
        self->starts_left = 0;
}

static void restart(trm_speculation *self, trm_running first, bool has_clashed)
{
    char name[TRM_TASK_NAME_BYTES];
    trm_task_history *history = trm_tasks_history(self->tasks, first.task);
    const char *why = "two of its attempts may have written the same files";
    if (has_clashed) {
        history->failed_in_company = true;
    } else {
        why = "it has shown no sign of life for --io-timeout";
        history->restarts++;
        trm_policy_overtaken(self->policy, &first);
    }
    trm_task_name(self->turn, first.task, name);
    trm_warn("%s is cancelled on %s and starts again: %s", name, trm_ranks_host(self->ranks, first.rank),
             why);
    trm_attempts_cancel_all(self->attempts, first.task);
    history->has_lost_writer |= first.has_own_files || has_clashed;
    history->has_stray = true; /* until it has died */
    trm_tasks_failed_on(self->tasks, first.task, first.rank);
    trm_policy_plan_retry(self->policy, first.task);
    trm_tasks_keep_from(self->tasks, first.task, first.rank);
    trm_tasks_return(self->tasks, first.task, false, why);
}

void trm_speculation_succeeded(trm_speculation *self, uint32_t number)
{
    trm_running winner = *trm_attempts_at(self->attempts, number);
    uint32_t first = trm_attempts_of_task(self->attempts, winner.task);
    if (first != number) {
        self->won++;
        trm_policy_overtaken(self->policy, trm_attempts_at(self->attempts, first));
        trm_attempts_cancel(self->attempts, first);
    } else if (winner.other != TRM_RUNNING_NONE) {
        trm_attempts_cancel(self->attempts, winner.other);
    }
    trm_stage_history *stage = trm_tasks_stage_history(self->tasks, winner.stage);
    stage->wasted -= winner.speculative && stage->wasted > 0; /* an earlier master's were not counted */
}

/* An attempt that has not begun may be queued behind one that hangs, so it makes way. */
void trm_speculation_stopped(trm_speculation *self, uint32_t task)
{
    uint32_t first = trm_attempts_of_task(self->attempts, task);
    trm_tasks_history(self->tasks, task)->writes_files = true;
    if (first != TRM_RUNNING_NONE && !trm_attempts_at(self->attempts, first)->begun)
        trm_attempts_cancel(self->attempts, first);
}

static void warn_of_hang(const trm_speculation *self, const trm_running *at)
{
    char name[TRM_TASK_NAME_BYTES];
    trm_concern concern = trm_policy_observe(self->policy, at);
    if (concern == TRM_CONCERN_NONE)
        return;
    const char *host = trm_ranks_host(self->ranks, at->rank);
    trm_task_name(self->turn, at->task, name);
    if (concern == TRM_CONCERN_LIFELESS)
        trm_warn("%s has shown no sign of life on rank %u (%s) for %u s: unless it is meant to wait, check "
                 "that host, or give --task-timeout",
                 name, at->rank, host, at->idle_ms / 1000);
    else
        trm_info("%s has run on rank %u (%s) for %u s, far longer than the others: if it is stuck, only "
                 "--task-timeout ends it",
                 name, at->rank, host, at->ran_ms / 1000);
}

/* Returns whether it has removed an attempt. */
static bool treat(trm_speculation *self, uint32_t number, bool has_spare_executors)
{
    const trm_running *first = trm_attempts_at(self->attempts, number);
    switch (trm_policy_judge(self->policy, first)) {
    case TRM_REMEDY_NONE:
        return false;
    case TRM_REMEDY_SECOND_ATTEMPT:
        if (has_spare_executors)
            start_second(self, number);
        return false;
    case TRM_REMEDY_CANCEL_FIRST:
        trm_policy_overtaken(self->policy, first);
        trm_attempts_cancel(self->attempts, number);
        break;
    case TRM_REMEDY_CANCEL_SECOND:
        trm_policy_wasted(self->policy, trm_attempts_at(self->attempts, first->other)->rank, true);
        trm_attempts_cancel(self->attempts, first->other);
        break;
    case TRM_REMEDY_RESTART:
        restart(self, *first, false);
        break;
    case TRM_REMEDY_REDO:
        restart(self, *first, true);
        break;
    }
    return true;
}

static void look_at_rank(trm_speculation *self, uint32_t stage, uint32_t number, bool has_spare_executors)
{
    uint32_t at = trm_attempts_of_rank(self->attempts, number);
    if (!trm_rank_answers(trm_ranks_at(self->ranks, number))) /* its attempts wait for it to answer again */
        return;
    while (at != TRM_RUNNING_NONE && trm_turn_runs(self->turn)) {
        const trm_running *it = trm_attempts_at(self->attempts, at);
        warn_of_hang(self, it);
        bool is_first = it->stage == stage && trm_attempts_of_task(self->attempts, it->task) == at;
        if (is_first && treat(self, at, has_spare_executors))
            at = trm_attempts_of_rank(self->attempts, number); /* the list has changed */
        else
            at = trm_attempts_at(self->attempts, at)->next;
    }
}

/* Whether any stage of this kind has tasks waiting that any executor could run: the maps of all sources share
 * the same executors. Tasks without inputs do not count, because they depend on the running ones. */
static bool any_waits(const trm_speculation *self, unsigned kind)
{
    const trm_stages *stages = &self->turn->job->stages;
    for (uint32_t i = trm_table_next_active(self->turn->job, 0); i < stages->count;
         i = trm_table_next_active(self->turn->job, i + 1))
        if (stages->at[i].kind == kind && trm_tasks_may_run(self->tasks, i) &&
            trm_tasks_ordinary(self->tasks, i))
            return true;
    return false;
}

static void look_at_stage(trm_speculation *self, uint32_t stage)
{
    uint32_t wanted = UINT32_MAX;
    bool has_spare_executors = !any_waits(self, self->turn->job->stages.at[stage].kind);
    if (!has_spare_executors && !trm_attempts_doubled(self->attempts, stage) && self->looks % BUSY_LOOKS)
        return;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++) {
        if (has_spare_executors && !trm_tasks_ordinary(self->tasks, stage))
            ask_back(self, stage, i, &wanted);
        look_at_rank(self, stage, i, has_spare_executors);
    }
}

void trm_speculation_step(trm_speculation *self, uint64_t *wake_ns)
{
    uint32_t stages = self->turn->job->stages.count;
    if (self->turn->now_ns >= self->look_ns) {
        self->look_ns = trm_turn_in(self->turn, LOOK_MS);
        self->looks++;
        self->starts_left = LOOK_MAX;
        bool go_on =
            !trm_ranks_await_resync(self->ranks, wake_ns) && !trm_proposals_are_many(self->proposals);
        for (uint32_t stage = trm_attempts_next_stage(self->attempts, 0); stage < stages && go_on;
             stage = trm_attempts_next_stage(self->attempts, stage + 1))
            look_at_stage(self, stage);
        if (trm_ranks_any_wants(self->ranks)) /* a task was restarted */
            trm_wake_at(wake_ns, self->turn->now_ns);
    }
    if (trm_attempts_next_stage(self->attempts, 0) < stages)
        trm_wake_at(wake_ns, self->look_ns);
}
