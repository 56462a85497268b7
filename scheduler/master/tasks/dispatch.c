/* See dispatch.h. */
#include "scheduler/master/tasks/dispatch.h"

#include "scheduler/master/tasks/time_limit.h"

#define AHEAD_US 50000u          /* work assigned ahead, per executor */
#define COSTLY_US 10000u         /* beside such a task, an order's way costs little */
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
    if (!self->idle_ns || self->share_ns < self->idle_ns)
        self->idle_ns = self->share_ns;
    trm_wake_at(wake_ns, self->share_ns);
    return 0;
}

static bool has_idle_executor(const trm_dispatch *self, uint32_t stage, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    return trm_rank_takes_orders(rank, self->turn->now_ns) &&
           trm_attempts_count_of(self->attempts, number, stage) < rank->executors;
}

uint32_t trm_dispatch_failed_on(const trm_dispatch *self, uint32_t task)
{
    if (trm_bisection_has(self->bisection, task))
        return trm_ranks_sums(self->ranks)->hosts > 1 ? trm_bisection_failed_on(self->bisection, task)
                                                      : TRM_RANK_NONE;
    return self->turn->job->task[task].failures ? trm_tasks_at(self->tasks, task)->failed_on : TRM_RANK_NONE;
}

bool trm_dispatch_is_choosy(const trm_dispatch *self, uint32_t task)
{
    if (trm_bisection_has(self->bisection, task))
        return trm_dispatch_failed_on(self, task) != TRM_RANK_NONE;
    return trm_tasks_is_last_retry(self->tasks, task);
}

/* Only a task that has failed minds where others have. */
static trm_suspicion_level suspicion_of(const trm_dispatch *self, uint32_t failed_on, uint32_t number)
{
    return failed_on == TRM_RANK_NONE ? TRM_PLACE_CLEAN
                                      : trm_suspicion_of(self->suspicion, failed_on, number);
}

/* Whether a better rank than `number` has an idle executor: a less suspect one, or one as suspect that has
 * lost fewer than `lost` races. Ignores `but`, which would pass over the task and might yield another in
 * turn. Starts with the rank that was idle last time, which usually still is. */
static bool another_is_idle(trm_dispatch *self, uint32_t stage, uint32_t number, uint32_t failed_on,
                            uint32_t lost, uint32_t but)
{
    uint32_t ranks = self->turn->config->ranks;
    trm_suspicion_level own = suspicion_of(self, failed_on, number);
    for (uint32_t i = 0; i < ranks && (lost || own); i++) {
        uint32_t at = (self->idle_rank + i) % ranks;
        if (at == number || at == but || !has_idle_executor(self, stage, at))
            continue;
        trm_suspicion_level other = suspicion_of(self, failed_on, at);
        bool wins_tie = trm_ranks_at(self->ranks, at)->races_lost < lost;
        if (other < own || (other == own && wins_tie)) {
            self->idle_rank = at;
            return true;
        }
    }
    return false;
}

static bool must_go_elsewhere(const trm_dispatch *self, uint32_t task, uint32_t number)
{
    return trm_dispatch_is_choosy(self, task) &&
           trm_suspicion_rules_out(self->suspicion, trm_dispatch_failed_on(self, task), number);
}

static bool avoids(const trm_dispatch *self, uint32_t task, uint32_t number)
{
    return trm_tasks_at(self->tasks, task)->rank == number || must_go_elsewhere(self, task, number);
}

/* Takes a task for rank `number` from those that prefer rank `preferred` (TRM_RANK_NONE: no rank). Picks the
 * first that did not last fail on this rank. If there is none near the front, picks the first anyway rather
 * than leave this rank idle, unless an executor elsewhere is idle or the task is choosy.
 *
 * A task that was recalled for idle ranks goes to them first. A rank that has lost a race, and so may have
 * hung, yields to an idle rank that has lost fewer. */
static uint32_t take(trm_dispatch *self, uint32_t stage, uint32_t preferred, uint32_t number,
                     uint32_t in_hand)
{
    const trm_tasks *tasks = self->tasks;
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    uint32_t first = trm_tasks_first(tasks, stage, preferred), task = first;
    for (unsigned i = 0; task != TRM_TASK_NONE && avoids(self, task, number) && i < LOOK_AHEAD_MAX; i++)
        task = trm_tasks_next(tasks, task);
    if (task == TRM_TASK_NONE || avoids(self, task, number))
        task = first;
    if (task == TRM_TASK_NONE || must_go_elsewhere(self, task, number))
        return TRM_TASK_NONE;
    const trm_soft_task *at = trm_tasks_at(tasks, task);
    bool any_other = at->rank == number || (at->recalled && in_hand >= rank->executors);
    /* no other rank asks for tasks that prefer this one */
    uint32_t lost = preferred == number ? 0 : rank->races_lost;
    bool minds_place = trm_dispatch_is_choosy(self, task) || (!at->waits_for_rank && !any_other);
    uint32_t failed_on = minds_place ? trm_dispatch_failed_on(self, task) : TRM_RANK_NONE;
    if (another_is_idle(self, stage, number, failed_on, any_other ? UINT32_MAX : lost,
                        any_other ? TRM_RANK_NONE : at->rank)) {
        trm_ranks_all_want(self->ranks);
        return TRM_TASK_NONE;
    }
    trm_tasks_take(self->tasks, task);
    return task;
}

/* Returns the next rank that has preferred tasks waiting and no free executor. Rescans ranks only after a
 * hit, because thousands of ranks may ask. */
static uint32_t busy_rank(trm_dispatch *self, uint32_t stage)
{
    uint32_t ranks = self->turn->config->ranks;
    for (uint32_t *left = &self->busy_left[stage % TRM_DISPATCH_STAGES]; *left; --*left) {
        uint32_t at = self->busy_at = (self->busy_at + 1) % ranks;
        if (!trm_tasks_preferring(self->tasks, stage, at) ||
            trm_attempts_count_of(self->attempts, at, stage) < trm_ranks_at(self->ranks, at)->executors)
            continue;
        *left = ranks;
        return at;
    }
    return TRM_RANK_NONE;
}

static uint32_t pick(trm_dispatch *self, uint32_t stage, uint32_t number, uint32_t in_hand)
{
    uint32_t task = take(self, stage, number, number, in_hand);
    if (task == TRM_TASK_NONE)
        task = take(self, stage, TRM_RANK_NONE, number, in_hand);
    if (task != TRM_TASK_NONE || !trm_tasks_stage(self->tasks, stage)->waiting ||
        in_hand >= trm_ranks_at(self->ranks, number)->executors)
        return task;
    uint32_t busy = busy_rank(self, stage);
    self->any_idle |= busy == TRM_RANK_NONE;
    return busy == TRM_RANK_NONE ? TRM_TASK_NONE : take(self, stage, busy, number, in_hand);
}

/* ---- Orders -------------------------------------------------------------------------------------------- */

/* Requeues the picked tasks after their orders could not be sent. */
static void unpick(trm_dispatch *self, uint32_t count)
{
    while (count > 0)
        trm_tasks_queue(self->tasks, self->picked[--count], true);
}

/* Tops up the rank's tasks of the stage to their target. False: no memory, or the send queue is full. */
static bool feed(trm_dispatch *self, uint32_t number, uint32_t stage, bool *any, uint64_t *wake_ns)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    uint32_t target = target_of(self, rank, stage), count = 0;
    uint32_t has = trm_attempts_count_of(self->attempts, number, stage);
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
    if (self->any_idle && !self->idle_ns) {
        self->idle_ns = trm_turn_in(self->turn, IDLE_MS);
        trm_wake_at(wake_ns, self->idle_ns);
    }
    if (trm_ranks_any_wants(self->ranks))
        trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
    return any;
}

/* Works backwards to preserve the order, because each task goes to the front of the queue. */
void trm_dispatch_take_back(trm_dispatch *self, uint32_t rank, const char *why)
{
    uint32_t last;
    while ((last = trm_attempts_last_of_rank(self->attempts, rank)) != TRM_RUNNING_NONE &&
           trm_turn_runs(self->turn)) {
        uint32_t task = trm_attempts_at(self->attempts, last)->task;
        trm_attempts_note_abandoned(self->attempts, last, why);
        trm_attempts_remove(self->attempts, last);
        if (trm_attempts_of_task(self->attempts, task) != TRM_RUNNING_NONE)
            continue;
        trm_tasks_keep_from(self->tasks, task, trm_bisection_failed_on(self->bisection, task));
        trm_tasks_return(self->tasks, task, false, why);
    }
}
