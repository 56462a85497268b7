/* See speculation.h. */
#include "scheduler/master/tasks/speculation.h"

#include "runtime/base/sparse_array.h"
#include "scheduler/master/tasks/time_limit.h"

#include "runtime/base/array.h"

#include <stdlib.h>
#include <string.h>

#define FREE 8u                 /* base budget of non-winning attempts per stage */
#define SHARE 10u               /* plus one per SHARE tasks; beyond that, one at a time */
#define OF_TASK_FREE 8u         /* attempts per task before the timeout starts doubling */
#define OF_TASK_OWN_MAX 4u      /* attempts per task before its own rank is avoided */
#define SPARED_MAX 10u          /* later attempts that may fail beside one before it is taken to hang */
#define SPARED_SOUND_MAX 3u     /* the same, if their rank seems sound */
#define LOOK_MS 250u            /* interval between scans */
#define LOOK_MAX 64u            /* speculative attempts per scan */
#define OVERDUE_FACTOR 2u       /* multiple of the task's expected duration */
#define OVERDUE_MS_MIN 1000u    /* shorter tasks are not worth a second executor */
#define OVERDUE_BLIND_MS 60000u /* timeout until the stage has a duration estimate */
#define FETCH_PAUSE_MS 5000u    /* on a full link, TCP may deliver nothing for seconds */
#define STUCK_MS 500u           /* longest wait in a rank's queue while others are idle */
#define RECALLS_MAX 50u         /* a task returned this often is no longer recalled */

_Static_assert(TRM_PULSE_MS_MAX < FETCH_PAUSE_MS, "only a heartbeat shows that a rank is fetching");

struct trm_speculation {
    const trm_turn *turn;
    trm_events *events;
    trm_proposals *proposals;
    trm_ranks *ranks;
    trm_tasks *tasks;
    trm_attempts *attempts;
    trm_bisection *bisection;
    const trm_dispatch *dispatch;
    uint8_t *times;    /* by task: speculative attempts so far */
    uint32_t *useless; /* by stage: speculative attempts so far that have not won */
    uint32_t useless_count;
    uint32_t looked;
    uint64_t look_ns, made, won;
    uint32_t dropped[]; /* by rank: speculative attempts that were overdue there since its last win */
};

trm_status trm_speculation_create(trm_speculation **out, const trm_dispatch *on, trm_err *err)
{
    trm_speculation *self = calloc(1, sizeof *self + on->turn->config->ranks * sizeof *self->dropped);
    if (self) {
        *self = (trm_speculation){.turn = on->turn,
                                  .events = on->events,
                                  .proposals = on->proposals,
                                  .ranks = on->ranks,
                                  .tasks = on->tasks,
                                  .attempts = on->attempts,
                                  .bisection = on->bisection,
                                  .dispatch = on};
    }
    if (!self || !trm_speculation_grow(self)) {
        trm_speculation_destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory to look for stragglers");
    }
    *out = self;
    return TRM_OK;
}

bool trm_speculation_grow(trm_speculation *self)
{
    uint32_t tasks = trm_stages_tasks(&self->turn->job->stages);
    uint32_t stages = self->turn->job->stages.count;
    if (!trm_array_grow((void **)&self->useless, self->useless_count, stages, sizeof *self->useless))
        return false;
    self->useless_count = stages;
    return trm_sparse_array_grow((void **)&self->times, tasks, sizeof *self->times);
}

void trm_speculation_release(trm_speculation *self, uint32_t stage)
{
    const trm_stage *at = &self->turn->job->stages.at[stage];
    trm_sparse_array_clear(self->times, at->begin, at->end, sizeof *self->times);
}

void trm_speculation_destroy(trm_speculation *self)
{
    if (!self)
        return;
    trm_sparse_array_free(self->times);
    free(self->useless);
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

/* ---- Time -------------------------------------------------------------------------------------- */

/* A task that reads more runs than the others of its stage is as slow on any rank. The others count as at
 * least 1 MiB, because the time of a smaller task says little about its bytes. */
static double expected_us(const trm_speculation *self, const trm_running *at)
{
    double us = (double)trm_tasks_expected_us(self->tasks, at->task);
    double usual_mib = (double)trm_tasks_stage(self->tasks, at->stage)->run_bytes / (1 << 20);
    double share = at->run_mib / (usual_mib > 1 ? usual_mib : 1);
    return share > 1 ? us * share : us;
}

/* The timeout doubles after OF_TASK_FREE speculative attempts: the task may have hung on each rank in turn,
 * but it may also be slow everywhere, and must be able to finish. */
static bool is_overdue(const trm_speculation *self, const trm_running *at)
{
    uint32_t times = self->times[at->task], more = times > OF_TASK_FREE ? times - OF_TASK_FREE : 0;
    uint32_t ms = (trm_turn_ms(self->turn) - at->since_ms) >> (more < 31 ? more : 31);
    if (at->fetching && !at->begun && ms <= FETCH_PAUSE_MS)
        return false;
    if (!trm_tasks_stage(self->tasks, at->stage)->task_us)
        return ms > OVERDUE_BLIND_MS;
    return ms > OVERDUE_MS_MIN && ms * 1000.0 > expected_us(self, at) * OVERDUE_FACTOR;
}

static bool seems_sound(const trm_rank *rank)
{
    return rank->has_done && !rank->failures;
}

static bool share_a_host(const trm_speculation *self, uint32_t a, uint32_t b)
{
    return trm_ranks_at(self->ranks, a)->host == trm_ranks_at(self->ranks, b)->host;
}

/* Whether `other` continues although the kernel has failed in `failed`. The cause may be that attempt's host,
 * and the earlier attempt may have hours of work to lose. */
static bool is_spared(const trm_speculation *self, const trm_running *other, const trm_running *failed,
                      trm_status status)
{
    bool may_be_host = status != TRM_EREFUSED && !share_a_host(self, other->rank, failed->rank);
    unsigned most = seems_sound(trm_ranks_at(self->ranks, failed->rank)) ? SPARED_SOUND_MAX : SPARED_MAX;
    bool seems_hung = other->spared >= most || trm_ranks_at(self->ranks, other->rank)->races_lost;
    return other->attempt < failed->attempt && may_be_host && !seems_hung;
}

void trm_speculation_ended(trm_speculation *self, uint32_t number, trm_status status)
{
    trm_running winner = *trm_attempts_at(self->attempts, number);
    uint32_t first = trm_attempts_of_task(self->attempts, winner.task);
    uint32_t other = first == number ? winner.other : first;
    bool success = status == TRM_OK, may_decide = success || trm_status_blames_kernel(status);
    if (other == TRM_RUNNING_NONE || !may_decide)
        return;
    trm_running loser = *trm_attempts_at(self->attempts, other);
    if (!success && is_spared(self, &loser, &winner, status)) {
        trm_attempts_spare(self->attempts, other);
        return;
    }
    bool won = success && winner.speculative, slowly = loser.begun && is_overdue(self, &loser);
    self->won += won;
    if (won)
        self->dropped[winner.rank] = 0;
    if (won && self->useless[winner.stage]) /* an earlier master's attempts were not counted */
        self->useless[winner.stage]--;
    trm_attempts_cancel(self->attempts, other);
    if (won && slowly && winner.rank != loser.rank)
        trm_ranks_lost_race(self->ranks, loser.rank);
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
        busy += it->begun || (soon && !is_overdue(self, it));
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

static trm_suspicion_level suspicion_of(const trm_speculation *self, uint32_t task, uint32_t number)
{
    return trm_suspicion_of(self->dispatch->suspicion, trm_dispatch_failed_on(self->dispatch, task), number);
}

/* An idle rank on the host of `has_it`, or TRM_RANK_NONE. After a failure on another host, an attempt here
 * shows whether the task or that host was at fault. */
static uint32_t idle_neighbour(const trm_speculation *self, uint32_t has_it)
{
    for (uint32_t i = 0; i < self->turn->config->ranks; i++)
        if (i != has_it && share_a_host(self, i, has_it) && idle_executors(self, i))
            return i;
    return is_idle_beside_hung(self, has_it) ? has_it : TRM_RANK_NONE;
}

/* Picks the idle rank with the least suspicion and lost or dropped races, then the most idle executors.
 * Falls back to `has_it`, which already runs the task. Returns TRM_RANK_NONE if no rank is idle. */
static uint32_t idle_rank(const trm_speculation *self, uint32_t task, uint32_t has_it)
{
    uint32_t best = TRM_RANK_NONE, most = 0, least = 0;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++) {
        uint32_t idle = i == has_it ? 0 : idle_executors(self, i),
                 lost = trm_ranks_at(self->ranks, i)->races_lost + self->dropped[i] +
                        suspicion_of(self, task, i);
        if (!idle || (best != TRM_RANK_NONE && (lost > least || (lost == least && idle <= most))))
            continue;
        most = idle;
        least = lost;
        best = i;
    }
    return best == TRM_RANK_NONE && is_idle_beside_hung(self, has_it) ? has_it : best;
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
    uint32_t now_ms = trm_turn_ms(self->turn);
    for (; at != TRM_RUNNING_NONE; at = trm_attempts_at(self->attempts, at)->next) {
        const trm_running *it = trm_attempts_at(self->attempts, at);
        bool alone = it->other == TRM_RUNNING_NONE;
        if (it->stage == stage && alone && !it->begun && !it->recalled && now_ms - it->since_ms >= STUCK_MS &&
            trm_tasks_at(self->tasks, it->task)->returns < RECALLS_MAX)
            break;
    }
    return at;
}

/* Recalls tasks that wait on rank `number` while an executor is idle elsewhere. *wanted: how many more the
 * idle executors can take; UINT32_MAX if not computed yet. */
static void ask_back(trm_speculation *self, uint32_t stage, uint32_t number, uint32_t *wanted)
{
    const trm_attempts *attempts = self->attempts;
    uint32_t first = find_stuck(self, stage, trm_attempts_of_rank(attempts, number)), count = 0;
    if (first == TRM_RUNNING_NONE || !*wanted ||
        busy_executors(self, number, false) < trm_ranks_at(self->ranks, number)->executors)
        return;
    if (*wanted == UINT32_MAX)
        *wanted = wanted_by_idle(self, stage);
    uint32_t most = *wanted < TRM_ORDERS_FRAME_MAX ? *wanted : TRM_ORDERS_FRAME_MAX;
    trm_writer *frame = trm_ranks_frame(self->ranks, TRM_WIRE_RECALL);
    for (uint32_t at = first; at != TRM_RUNNING_NONE && count < most;
         at = find_stuck(self, stage, trm_attempts_at(attempts, at)->next)) {
        const trm_running *it = trm_attempts_at(attempts, at);
        bool trial = trm_bisection_has(self->bisection, it->task);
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
    trm_order order = {.task = it.task, .attempt = trm_tasks_at(self->tasks, it.task)->attempts};
    if (!trm_attempts_reserve(self->attempts, 1))
        return false;
    trm_bisection_put_order(self->bisection, order, trm_ranks_frame(self->ranks, TRM_WIRE_ORDER));
    if (trm_ranks_send_orders(self->ranks, to) != TRM_OK)
        return false;
    trm_attempts_add(self->attempts, it.task, to, trm_tasks_start_another(self->tasks, it.task));
    self->times[it.task]++;
    self->useless[it.stage]++;
    self->made++;
    trm_events_speculated(self->events, &order, to, it.rank);
    return true;
}

/* Never speculates on a task that waits for recomputed input or is no longer needed. */
static bool may_run_twice(const trm_speculation *self, const trm_running *at)
{
    const trm_table_job *job = self->turn->job;
    if (!trm_table_wants(job, at->stage) || !trm_table_has_inputs(job, at->stage))
        return false;
    bool has_age_doubled = (trm_turn_ms(self->turn) - at->since_ms) / 2 >= at->spared_age_ms;
    if (!has_age_doubled)
        return false;
    const trm_stage *stage = &self->turn->job->stages.at[at->stage];
    bool known = trm_tasks_stage(self->tasks, at->stage)->task_us;
    bool pays = known && self->useless[at->stage] < FREE + (stage->end - stage->begin) / SHARE;
    bool share = pays || !trm_attempts_doubled(self->attempts, at->stage) ||
                 (known && trm_ranks_at(self->ranks, at->rank)->excluded);
    return share && trm_time_limit_tasks(self->turn, self->tasks, at->stage) && is_overdue(self, at);
}

/* If the speculative attempt is overdue too, cancels one of the two, because a third may be faster. No rank
 * is to blame, since the task may be long everywhere. Returns whether the first attempt remains. */
static bool drop_slow(trm_speculation *self, uint32_t number)
{
    trm_running first = *trm_attempts_at(self->attempts, number);
    trm_running second = *trm_attempts_at(self->attempts, first.other);
    bool has_loaded_state = first.begun && second.begun && trm_tasks_stage(self->tasks, first.stage)->saves;
    if (has_loaded_state || !is_overdue(self, &second))
        return true;
    bool risks_last_attempt =
        trm_tasks_is_last_retry(self->tasks, first.task) &&
        suspicion_of(self, first.task, second.rank) > suspicion_of(self, first.task, first.rank);
    bool keeps_first = first.begun || !second.begun || risks_last_attempt;
    self->dropped[second.rank] += keeps_first;
    trm_attempts_cancel(self->attempts, keeps_first ? first.other : number);
    return keeps_first;
}

/* Moves a slow trial run to another rank instead of duplicating it. With a task timeout the trial gets its
 * full time, because the hang may be what bisection is looking for. The allowed time doubles with each
 * return, so that a trial that is slow everywhere can finish. */
static bool move_slow_trial(trm_speculation *self, uint32_t number)
{
    trm_running it = *trm_attempts_at(self->attempts, number);
    uint32_t ms = trm_turn_ms(self->turn) - it.since_ms, times = trm_tasks_at(self->tasks, it.task)->returns;
    if (self->turn->config->spec->task_timeout_ms || !is_overdue(self, &it) ||
        ms <= OVERDUE_MS_MIN << (times < 16 ? times : 16))
        return false;
    trm_attempts_cancel(self->attempts, number);
    uint32_t failed_on = trm_bisection_failed_on(self->bisection, it.task);
    if (failed_on != TRM_RANK_NONE && seems_sound(trm_ranks_at(self->ranks, failed_on)))
        trm_bisection_trust_host(self->bisection, it.task, it.rank); /* the other hosts may hang */
    trm_tasks_keep_from(self->tasks, it.task, it.rank);
    trm_tasks_return(self->tasks, it.task, false, "its executor is slow");
    return true;
}

/* Returns false to end the scan: no rank is idle, an order could not be sent, or LOOK_MAX is reached. */
static bool look_at_rank(trm_speculation *self, uint32_t stage, uint32_t number)
{
    uint32_t at = trm_attempts_of_rank(self->attempts, number), next;
    for (; at != TRM_RUNNING_NONE; at = next) {
        const trm_running *it = trm_attempts_at(self->attempts, at);
        next = it->next;
        if (it->stage != stage || trm_attempts_of_task(self->attempts, it->task) != at)
            continue;
        if (trm_bisection_has(self->bisection, it->task)) {
            if (move_slow_trial(self, at))
                return true; /* the list has changed */
            continue;
        }
        if (it->other != TRM_RUNNING_NONE) {
            if (!drop_slow(self, at))
                return true; /* the list has changed */
            next = trm_attempts_at(self->attempts, at)->next;
        }
        if (it->other != TRM_RUNNING_NONE || !may_run_twice(self, it))
            continue;
        if (self->looked++ >= LOOK_MAX)
            return false;
        uint32_t to = it->was_just_spared ? idle_neighbour(self, number) : TRM_RANK_NONE;
        if (to == TRM_RANK_NONE)
            to = idle_rank(self, it->task, number);
        if (to == number && !it->was_just_spared && self->times[it->task] >= OF_TASK_OWN_MAX &&
            trm_ranks_sums(self->ranks)->executors > trm_ranks_at(self->ranks, number)->executors)
            continue; /* wait for another rank to become idle */
        if (to == TRM_RANK_NONE || !run_twice(self, it, to))
            return false;
    }
    return true;
}

/* If the ranks in use make no progress, readmits those that were excluded for being slow. */
static void use_slow_again(trm_speculation *self, uint32_t stage)
{
    if (!trm_tasks_are_stalled(self->tasks, stage))
        return;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++) {
        const trm_rank *rank = trm_ranks_at(self->ranks, i);
        if (rank->excluded == TRM_RANK_BAD && rank->races_lost >= TRM_RANK_RACES_LOST_MAX &&
            rank->state == TRM_RANK_READY)
            trm_ranks_use_again(self->ranks, i, "no other rank makes progress");
    }
}

/* Whether the stage's queue stands still behind a choosy task. That may wait for the very executor that a
 * straggler holds, while others are idle. */
static bool is_held_up(const trm_speculation *self, uint32_t stage)
{
    uint32_t first = trm_tasks_first(self->tasks, stage, TRM_RANK_NONE);
    return first != TRM_TASK_NONE && trm_dispatch_is_choosy(self->dispatch, first) &&
           trm_tasks_are_stalled(self->tasks, stage);
}

/* Whether any stage of this kind has runnable tasks waiting: the maps of all sources share the same
 * executors. Tasks without inputs do not count, because they depend on the running ones. */
static bool any_waits(const trm_speculation *self, unsigned kind)
{
    const trm_stages *stages = &self->turn->job->stages;
    for (uint32_t i = trm_table_next_active(self->turn->job, 0); i < stages->count;
         i = trm_table_next_active(self->turn->job, i + 1))
        if (stages->at[i].kind == kind && trm_tasks_may_run(self->tasks, i) && !is_held_up(self, i))
            return true;
    return false;
}

/* Recalls and speculates only when no task of the same kind is waiting, but also speculates if
 * those are held up. Returns false to end the scan. */
static bool look_at_stage(trm_speculation *self, uint32_t stage)
{
    const trm_soft_stage *in = trm_tasks_stage(self->tasks, stage);
    uint32_t wanted = UINT32_MAX;
    bool go_on = true;
    if (!in->running)
        return true;
    use_slow_again(self, stage);
    if (any_waits(self, self->turn->job->stages.at[stage].kind))
        return true;
    for (uint32_t i = 0; i < self->turn->config->ranks && in->running && go_on; i++) {
        if (!in->waiting)
            ask_back(self, stage, i, &wanted);
        else if (!is_held_up(self, stage))
            break;
        go_on = trm_turn_runs(self->turn) &&
                (self->turn->config->spec->never_twice || look_at_rank(self, stage, i));
    }
    return go_on;
}

void trm_speculation_step(trm_speculation *self, uint64_t *wake_ns)
{
    uint32_t stages = self->turn->job->stages.count;
    if (self->turn->now_ns >= self->look_ns) {
        self->look_ns = trm_turn_in(self->turn, LOOK_MS);
        self->looked = 0;
        bool go_on =
            !trm_ranks_await_resync(self->ranks, wake_ns) && !trm_proposals_are_many(self->proposals);
        for (uint32_t stage = trm_attempts_next_stage(self->attempts, 0); stage < stages && go_on;
             stage = trm_attempts_next_stage(self->attempts, stage + 1))
            go_on = look_at_stage(self, stage);
        if (trm_ranks_any_wants(self->ranks)) /* a trial run was requeued, or a rank readmitted */
            trm_wake_at(wake_ns, self->turn->now_ns);
    }
    if (trm_attempts_next_stage(self->attempts, 0) < stages)
        trm_wake_at(wake_ns, self->look_ns);
}
