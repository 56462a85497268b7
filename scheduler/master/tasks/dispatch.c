/* See dispatch.h. */
#include "scheduler/master/tasks/dispatch.h"

#include "scheduler/master/tasks/time_limit.h"

#define AHEAD_US 50000u  /* work assigned ahead, per executor */
#define COSTLY_US 10000u /* beside such a task, an order's way costs little */
#define AHEAD_REPLAYS 256u
#define FILLED_BYTES (48u << 10) /* of a frame: it still has room for the longest list of skips */
#define LOOK_AHEAD_MAX 8u        /* tasks examined to find one that suits the rank */
#define IDLE_MS 100u             /* retry interval for idle ranks while tasks wait for others */

_Static_assert(TRM_ORDERS_FRAME_MAX *TRM_ORDER_BYTES_MAX + TRM_WIRE_HEADER_BYTES < 256 * 1024,
               "all orders fit into a frame");

/* ---- Picking ---------------------------------------------------------------------------------------- */

/* How many tasks of the stage should be assigned to the rank at a time. */
static uint32_t target_of(const trm_dispatch *self, const trm_rank *rank, uint32_t stage)
{
    const trm_soft_stage *in = trm_tasks_stage(self->tasks, stage);
    uint32_t each = 2, executors = trm_ranks_sums(self->ranks)->executors; /* one running, one queued */
    uint64_t task_us = in->task_us ? in->task_us : trm_tasks_stage(self->tasks, in->last_round)->task_us;
    if (task_us && AHEAD_US / task_us > 1)
        each = 1 + (uint32_t)(AHEAD_US / task_us);
    if (trm_turn_maps_by_records(self->turn, stage) && (!task_us || task_us >= COSTLY_US))
        each = 1; /* a queued task might wait behind a long one */
    if (in->replays || (task_us && trm_tasks_pin_ms(self->tasks, stage)))
        each = AHEAD_REPLAYS; /* tasks that wait at the master could be stolen from their caches */
    if (each > TRM_AHEAD_TASKS_MAX)
        each = TRM_AHEAD_TASKS_MAX;
    uint64_t fair = ((uint64_t)in->waiting + in->running + executors - 1) / executors;
    if (fair < each)
        each = fair ? (uint32_t)fair : 1;
    uint64_t in_time = trm_time_limit_tasks(self->turn, self->tasks, stage);
    return (in_time < each ? (uint32_t)in_time : each) * rank->executors;
}

static bool is_shared_out(const trm_dispatch *self, uint32_t stage)
{
    const trm_stages *stages = &self->turn->job->stages;
    return trm_ranks_sums(self->ranks)->hosts > 1 && stages->at[stage].kind == TRM_STAGE_MAP &&
           stages->at[stage].partitions && !trm_stages_reads_runs(stages, stage) &&
           stage + 1 >= self->share_stage && !trm_turn_maps_by_records(self->turn, stage);
}

static void ask_idle_at(trm_dispatch *self, uint64_t at_ns)
{
    if (!self->idle_ns || at_ns < self->idle_ns)
        self->idle_ns = at_ns;
}

/* Limits the `room` that a rank has for tasks to what is left of its share, until the wait is over. */
static uint32_t within_share(trm_dispatch *self, uint32_t number, uint32_t stage, uint32_t room,
                             uint64_t *wake_ns)
{
    const trm_stage *at = &self->turn->job->stages.at[stage];
    trm_dispatch_share *own = &self->shares[number];
    uint64_t executors = trm_ranks_sums(self->ranks)->executors;
    uint64_t share =
        ((uint64_t)(at->end - at->begin) * trm_ranks_at(self->ranks, number)->executors + executors - 1) /
        executors;
    if (own->stage != stage)
        *own = (trm_dispatch_share){.stage = stage};
    uint64_t bytes_ms = trm_ranks_at(self->ranks, number)->pulse.link_bytes_s / 1000;
    if (bytes_ms < TRM_SHARE_LINK_BYTES_MS)
        bytes_ms = TRM_SHARE_LINK_BYTES_MS;
    uint64_t ms = trm_tasks_stage(self->tasks, stage)->out_bytes / bytes_ms;
    bool must_spread = at->end - at->begin >= TRM_SPREAD_MAPS_MIN && at->end - at->begin < executors;
    if (must_spread && !trm_tasks_stage(self->tasks, stage)->task_us)
        ms = TRM_SHARE_WAIT_MS_MAX;
    if (!ms || (self->share_stage == stage + 1 && self->turn->now_ns >= self->share_ns))
        return room;
    if (own->given < share)
        return room < share - own->given ? room : (uint32_t)(share - own->given);
    if (self->share_stage != stage + 1) {
        self->share_stage = stage + 1;
        self->share_ns = trm_turn_in(self->turn, ms < TRM_SHARE_WAIT_MS_MAX ? ms : TRM_SHARE_WAIT_MS_MAX);
    }
    ask_idle_at(self, self->share_ns);
    trm_wake_at(wake_ns, self->share_ns);
    return 0;
}

static bool has_idle_executor(const trm_dispatch *self, uint32_t stage, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    return trm_rank_takes_orders(rank, self->turn->now_ns) &&
           trm_attempts_count_of(self->attempts, number, stage) < rank->executors;
}

/* For a suspect task. Trials need a second host, but on one host, only a verdict waits for another rank. */
static bool is_welcome(const trm_dispatch *self, uint32_t task, uint32_t number)
{
    bool may_stay =
        trm_ranks_sums(self->ranks)->hosts == 1 && trm_tasks_at(self->tasks, task)->rank == number;
    if (may_stay && trm_bisection_is_exploring(self->bisection, task) &&
        !trm_policy_ready_ns(self->policy, number))
        return true;
    return trm_policy_admits(self->policy, task, number);
}

static bool is_admitted(const trm_dispatch *self, uint32_t task, uint32_t number)
{
    if (trm_tasks_at(self->tasks, task)->queue == TRM_QUEUE_ORDINARY)
        return trm_policy_ready_ns(self->policy, number) <= self->turn->now_ns;
    return is_welcome(self, task, number) || trm_policy_may_test(self->policy, task, number);
}

/* Whether a rank that suits the task better than `number` has an idle executor: a less risky one or, with
 * `any_other`, any. Ignores the rank that the task avoids, which would yield it in turn. Starts with the rank
 * that was idle last time, which usually still is. */
static bool another_is_idle(trm_dispatch *self, uint32_t stage, uint32_t task, uint32_t number,
                            bool any_other)
{
    uint32_t ranks = self->turn->config->ranks, avoided = trm_tasks_at(self->tasks, task)->rank;
    unsigned own = trm_policy_risk(self->policy, task, number);
    for (uint32_t i = 0; i < ranks && (any_other || own); i++) {
        uint32_t at = (self->idle_rank + i) % ranks;
        if (at == number || at == avoided || !has_idle_executor(self, stage, at))
            continue;
        if ((any_other || trm_policy_risk(self->policy, task, at) < own) && is_admitted(self, task, at)) {
            self->idle_rank = at;
            return true;
        }
    }
    return false;
}

/* Finds the first task from `task` on that rank `number` may run and did not last fail. If there is none near
 * the front, it accepts one that did, rather than leave this rank idle. */
static uint32_t look_ahead(const trm_dispatch *self, uint32_t task, uint32_t number)
{
    uint32_t fallback = TRM_TASK_NONE;
    for (unsigned i = 0; task != TRM_TASK_NONE && i <= LOOK_AHEAD_MAX;
         i++, task = trm_tasks_next(self->tasks, task)) {
        if (!is_admitted(self, task, number))
            continue;
        if (trm_tasks_at(self->tasks, task)->rank != number)
            return task;
        if (fallback == TRM_TASK_NONE)
            fallback = task;
    }
    return fallback;
}

/* Takes a task for rank `number` from the queue that begins with `first`, unless a better rank is idle. A
 * task that was recalled for idle ranks goes to them first. No other rank asks for tasks that prefer one. */
static uint32_t take(trm_dispatch *self, uint32_t stage, uint32_t first, uint32_t number, uint32_t in_hand)
{
    uint32_t task = look_ahead(self, first, number);
    if (task == TRM_TASK_NONE)
        return TRM_TASK_NONE;
    const trm_soft_task *at = trm_tasks_at(self->tasks, task);
    bool is_busy = in_hand >= trm_ranks_at(self->ranks, number)->executors;
    if (!at->waits_for_rank &&
        another_is_idle(self, stage, task, number, at->rank == number || (at->recalled && is_busy))) {
        trm_ranks_all_want(self->ranks);
        return TRM_TASK_NONE;
    }
    bool tests_place = at->queue == TRM_QUEUE_SUSPECT && !is_welcome(self, task, number);
    trm_policy_assigned(self->policy, task, number, tests_place);
    trm_tasks_take(self->tasks, task);
    return task;
}

/* Returns the next rank that has preferred tasks waiting, and is busy or on probation. Rescans ranks only
 * after a hit, because thousands of ranks may ask. */
static uint32_t busy_rank(trm_dispatch *self, uint32_t stage)
{
    uint32_t ranks = self->turn->config->ranks;
    for (uint32_t *left = &self->busy_left[stage % TRM_DISPATCH_STAGES]; *left; --*left) {
        uint32_t at = self->busy_at = (self->busy_at + 1) % ranks;
        if (!trm_tasks_preferring(self->tasks, stage, at))
            continue;
        bool has_room =
            trm_attempts_count_of(self->attempts, at, stage) < trm_ranks_at(self->ranks, at)->executors;
        if (has_room && !trm_policy_ready_ns(self->policy, at))
            continue;
        *left = ranks;
        return at;
    }
    return TRM_RANK_NONE;
}

/* Near the end of a stage, a suspect task waits for an idle executor, because a recall could bring it only to
 * the same place again. */
static uint32_t pick(trm_dispatch *self, uint32_t stage, uint32_t number, uint32_t in_hand)
{
    const trm_tasks *tasks = self->tasks;
    uint32_t task = TRM_TASK_NONE;
    uint32_t executors = trm_ranks_at(self->ranks, number)->executors;
    bool is_idle = in_hand < executors;
    if (is_idle || trm_tasks_ordinary(tasks, stage))
        task = take(self, stage, trm_tasks_first_in(tasks, stage, TRM_QUEUE_SUSPECT), number, in_hand);
    if (task == TRM_TASK_NONE)
        task = take(self, stage, trm_tasks_first(tasks, stage, number), number, in_hand);
    if (task == TRM_TASK_NONE)
        task = take(self, stage, trm_tasks_first(tasks, stage, TRM_RANK_NONE), number, in_hand);
    if (task != TRM_TASK_NONE || !trm_tasks_stage(tasks, stage)->waiting || !is_idle)
        return task;
    uint64_t ready_ns = trm_policy_ready_ns(self->policy, number);
    if (ready_ns > self->turn->now_ns) {
        ask_idle_at(self, ready_ns);
        self->any_idle = true;
        return TRM_TASK_NONE;
    }
    uint32_t busy = busy_rank(self, stage);
    self->any_idle |= busy == TRM_RANK_NONE;
    if (busy == TRM_RANK_NONE)
        return TRM_TASK_NONE;
    return take(self, stage, trm_tasks_first(tasks, stage, busy), number, in_hand);
}

/* ---- Orders -------------------------------------------------------------------------------------------- */

/* Requeues the picked tasks after their orders could not be sent. */
static void unpick(trm_dispatch *self, uint32_t count)
{
    while (count > 0)
        trm_tasks_queue(self->tasks, self->picked[--count], true);
}

/* The shares of several lost ranges are adjacent stages. They run at once, so they count together. */
static uint32_t count_in_hand(const trm_dispatch *self, uint32_t number, uint32_t stage)
{
    const trm_stage *at = self->turn->job->stages.at;
    uint32_t count = 0;
    if (!at[stage].shares)
        return trm_attempts_count_of(self->attempts, number, stage);
    while (at[stage - 1].shares) /* their inputs come before them, and the whole stage after them */
        stage--;
    for (; stage < self->turn->job->stages.count && at[stage].shares; stage++)
        count += trm_attempts_count_of(self->attempts, number, stage);
    return count;
}

/* Tops up the rank's tasks of the stage to their target. False: no memory, or the send queue is full. */
static bool feed(trm_dispatch *self, uint32_t number, uint32_t stage, bool *any, uint64_t *wake_ns)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    uint32_t target = target_of(self, rank, stage), count = 0;
    uint32_t has = count_in_hand(self, number, stage);
    /* Assign in batches: a rank with many tasks gets more only after it has finished some. */
    if (has >= target || (has > 2 * rank->executors && target - has < target / 4))
        return true;
    uint32_t room = target - has < TRM_ORDERS_FRAME_MAX ? target - has : TRM_ORDERS_FRAME_MAX;
    bool shared_out = is_shared_out(self, stage);
    if (shared_out)
        room = within_share(self, number, stage, room, wake_ns);
    trm_writer *frame = trm_ranks_frame(self->ranks, TRM_WIRE_ORDER);
    while (count < room && frame->len < FILLED_BYTES) {
        uint32_t task = pick(self, stage, number, has + count);
        if (task == TRM_TASK_NONE)
            break;
        trm_order order = {.task = task, .attempt = trm_tasks_at(self->tasks, task)->attempts};
        order.pin_ms = trm_tasks_at(self->tasks, task)->returns ? 0 : trm_tasks_pin_ms(self->tasks, stage);
        trm_division_prepare(&self->division, self->turn, self->ranks, self->tasks, &order);
        trm_bisection_put_order(self->bisection, order, frame);
        self->picked[count++] = task;
    }
    if (!count)
        return true;
    if (!trm_attempts_reserve(self->attempts, count) ||
        trm_ranks_send_orders(self->ranks, number) != TRM_OK) {
        unpick(self, count);
        return false;
    }
    trm_events_order(self->events, number, self->picked[0]);
    for (uint32_t i = 0; i < count; i++)
        trm_attempts_add(self->attempts, self->picked[i], number,
                         trm_tasks_start(self->tasks, self->picked[i]));
    self->shares[number].given += shared_out ? count : 0;
    *any = true;
    return true;
}

static bool feed_rank(trm_dispatch *self, uint32_t number, uint64_t *wake_ns)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    bool any = false, room = true;
    if (!trm_rank_works(rank) || rank->setup_due || !rank->resynced)
        return false; /* it wants tasks again when that changes */
    if (self->turn->now_ns < rank->pause_ns) {
        trm_ranks_want(self->ranks, number);
        trm_wake_at(wake_ns, rank->pause_ns);
        return false;
    }
    const trm_table_job *job = self->turn->job;
    for (uint32_t stage = trm_table_next_active(job, 0); stage < job->stages.count;
         stage = trm_table_next_active(job, stage + 1))
        if (room && trm_tasks_may_run(self->tasks, stage))
            room = feed(self, number, stage, &any, wake_ns);
    if (!room) {
        trm_ranks_want(self->ranks, number);
        trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
    }
    return any;
}

/* In the first round, each rank gets tasks that prefer it or no rank. In the second, ranks that are still
 * idle steal tasks that wait for busy ranks. */
static bool feed_all(trm_dispatch *self, const uint32_t *ranks, uint32_t count, uint64_t *wake_ns)
{
    const trm_table_job *job = self->turn->job;
    bool any = false;
    for (unsigned round = 0; round < 2 && (!round || self->any_idle); round++) {
        self->any_idle = false;
        for (uint32_t stage = trm_table_next_active(job, 0); stage < job->stages.count;
             stage = trm_table_next_active(job, stage + 1))
            self->busy_left[stage % TRM_DISPATCH_STAGES] = round ? self->turn->config->ranks : 0;
        for (uint32_t i = 0; i < count && trm_turn_runs(self->turn); i++)
            any |= feed_rank(self, ranks[i], wake_ns);
    }
    return any;
}

/* Periodically retries the ranks that got nothing: they can steal tasks once another rank has become busy. */
static void ask_idle(trm_dispatch *self, uint64_t *wake_ns)
{
    if (self->idle_ns && self->turn->now_ns >= self->idle_ns) {
        trm_ranks_all_want(self->ranks);
        self->idle_ns = 0;
    }
    if (self->idle_ns)
        trm_wake_at(wake_ns, self->idle_ns);
}

/* Serves ranks by number or in the order of their reports, so no rank is favoured for long. */
bool trm_dispatch_step(trm_dispatch *self, uint64_t *wake_ns)
{
    const uint32_t *ranks;
    ask_idle(self, wake_ns);
    if (trm_ranks_await_resync(self->ranks, wake_ns) || !trm_ranks_any_wants(self->ranks) ||
        !trm_ranks_sums(self->ranks)->executors)
        return false;
    if (trm_proposals_are_many(self->proposals)) {
        trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
        return false; /* the log has to catch up */
    }
    uint32_t count = trm_ranks_take_wanting(self->ranks, &ranks);
    bool any = feed_all(self, ranks, count, wake_ns);
    if (self->any_idle) {
        ask_idle_at(self, trm_turn_in(self->turn, IDLE_MS));
        trm_wake_at(wake_ns, self->idle_ns);
    }
    if (trm_ranks_any_wants(self->ranks))
        trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
    return any;
}

/* Works backwards to preserve the order, because each task goes to the front of the queue. */
void trm_dispatch_take_back(trm_dispatch *self, uint32_t rank, const char *why)
{
    const trm_rank *from = trm_ranks_at(self->ranks, rank);
    bool waits_for_file = from->state == TRM_RANK_READY && from->excluded == TRM_RANK_WAITING;
    bool may_work = from->state == TRM_RANK_SILENT || waits_for_file;
    uint32_t number = trm_attempts_last_of_rank(self->attempts, rank);
    for (trm_running it; number != TRM_RUNNING_NONE && trm_turn_runs(self->turn); number = it.previous) {
        it = *trm_attempts_at(self->attempts, number);
        if (may_work && it.has_own_files)
            continue;
        trm_tasks_history(self->tasks, it.task)->has_stray |= may_work;
        trm_tasks_history(self->tasks, it.task)->has_lost_writer |= it.has_own_files;
        trm_attempts_note_abandoned(self->attempts, number, why);
        trm_attempts_remove(self->attempts, number);
        if (trm_attempts_of_task(self->attempts, it.task) != TRM_RUNNING_NONE)
            continue;
        trm_tasks_keep_from(self->tasks, it.task, TRM_RANK_NONE);
        trm_tasks_return(self->tasks, it.task, false, why);
    }
}
