/* See retry_policy.h. */
#include "scheduler/master/tasks/retry_policy.h"

#include "runtime/base/min_max.h"
#include "scheduler/master/tasks/lone_runs.h"

#include <assert.h>
#include <stdlib.h>

#define PROBATION_FAILURES 2u
#define PAUSE_MS_MIN 60u
#define PAUSE_FACTOR 4u
#define PAUSE_MS_LONG 10000u /* from here on, the place counts as excluded */
#define PAUSE_MS_MAX 60000u
#define PAUSE_RACES_MAX 64u /* after a lost race, a pause may be so many times the time that it wasted */
#define EXPIRY_PAUSES 5u    /* of the longest kind, without a failure: a success may be hours away */
#define OUTAGE_PAUSES 100u  /* that fit into the patience */
#define BURST_FAILURES 4u   /* so many, close together, may be an outage that spares some tasks */
#define FAILED_FREE 3u      /* failed tasks may outnumber finished and running ones by this */
#define FULL_LOOK_MS 1000u  /* while too many tasks wait to run alone */
#define RENEWALS_MAX 90u    /* of TRM_TASK_RETURNS_MAX, for attempts that have saved progress */

#define OVERDUE_FACTOR 2u       /* multiple of the task's expected duration */
#define OVERDUE_MS_MIN 1000u    /* shorter tasks are not worth a second executor */
#define OVERDUE_BLIND_MS 60000u /* until the stage has a duration estimate */
#define OBSERVED_MS 750u        /* an earlier heartbeat may not know of the attempt's files yet */
#define LIFELESS_MS 5000u
#define HUNG_MS 30000u       /* without life, for a warning */
#define SLOW_DOUBLINGS 4u    /* of the time until it is overdue, for a warning in spite of life */
#define FETCH_PAUSE_MS 5000u /* on a full link, TCP may deliver nothing for seconds */
#define WASTED_FREE 8u       /* second attempts of a stage that may lose */
#define WASTED_SHARE 10u     /* plus one for so many tasks; beyond that, one at a time */

static_assert(TRM_PULSE_MS_MAX < FETCH_PAUSE_MS, "only a heartbeat shows that a rank is fetching");

typedef enum health {
    SOUND,
    UNTRIED,
    FAILED_ONCE,
    FAILED_FIRST, /* once, and nothing has worked there */
    ON_PROBATION,
    EXCLUDED,
    NEVER_WORKED,
    HANGING
} health;

typedef struct place { /* since its last success */
    uint32_t failures, hung_copies;
    uint64_t pause_ms, paused_ns;
    uint64_t first_failed_ns, failed_ns;
    bool has_succeeded, hangs, has_warned;
    bool has_lasted; /* since the last failure, a long attempt was seen at work */
} place;

/* Of the places in use. Thousands of ranks may ask for it in one turn. */
typedef struct survey {
    uint64_t at_ns; /* 0: out of date */
    health best;
    bool is_outage;      /* all are on probation, or seem to hang */
    uint64_t failing_ns; /* since when all have only failed */
} survey;

struct trm_policy {
    const trm_turn *turn;
    trm_ranks *ranks;
    trm_tasks *tasks;
    const trm_attempts *attempts;
    survey survey;
    trm_lone_runs lone;
    bool has_named_slow;
    uint32_t burst;       /* failures, each within TRM_OUTAGE_MS of the one before */
    uint64_t burst_ns;    /* the latest */
    uint32_t better_rank; /* what the last search found, which usually ends the next one at once */
    place *places;        /* as trm_ranks_place numbers them */
};

static uint32_t since(const trm_policy *self, uint32_t then_ms)
{
    return trm_turn_ms(self->turn) - then_ms;
}

static uint32_t idle_ms(const trm_policy *self, const trm_running *at)
{
    return at->begun ? at->idle_ms : since(self, at->since_ms);
}

static bool shows_life(const trm_policy *self, const trm_running *at)
{
    return idle_ms(self, at) < LIFELESS_MS;
}

/* ---- Places ---- */

/* A rank that hangs is a place of its own, so that the successes of its neighbours do not clear it. */
static place *place_of(const trm_policy *self, uint32_t rank)
{
    if (self->places[rank].hangs)
        return &self->places[rank];
    return &self->places[trm_ranks_place(self->ranks, rank)];
}

static health health_of(const place *at)
{
    assert(!at->pause_ms || at->failures >= PROBATION_FAILURES);
    bool has_worked = at->has_succeeded || at->has_lasted;
    if (at->hangs)
        return HANGING;
    if (!at->failures)
        return has_worked ? SOUND : UNTRIED;
    if (at->failures < PROBATION_FAILURES)
        return has_worked ? FAILED_ONCE : FAILED_FIRST;
    if (!has_worked)
        return NEVER_WORKED;
    return at->pause_ms < PAUSE_MS_LONG ? ON_PROBATION : EXCLUDED;
}

/* A silent rank is back or lost within seconds, and may be the only sound one. */
static bool is_in_use(const trm_policy *self, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    return trm_rank_works(rank) || rank->state == TRM_RANK_SILENT;
}

static void survey_rank(const trm_policy *self, survey *all, uint32_t rank)
{
    const place *at = place_of(self, rank);
    all->is_outage &= at->failures >= PROBATION_FAILURES || at->hangs || at->has_warned;
    all->failing_ns = trm_larger(all->failing_ns, at->first_failed_ns ? at->first_failed_ns : all->at_ns);
    all->best = (health)trm_smaller(all->best, health_of(at));
}

static const survey *survey_of(trm_policy *self)
{
    if (self->survey.at_ns == self->turn->now_ns)
        return &self->survey;
    self->survey = (survey){.at_ns = self->turn->now_ns, .best = HANGING, .is_outage = true};
    for (uint32_t i = 0; i < self->turn->config->ranks; i++)
        if (is_in_use(self, i))
            survey_rank(self, &self->survey, i);
    return &self->survey;
}

static void note_change(trm_policy *self)
{
    self->survey.at_ns = 0;
    trm_ranks_all_want(self->ranks);
}

void trm_policy_succeeded(trm_policy *self, const trm_running *attempt)
{
    trm_lone_runs_succeeded(&self->lone, attempt);
    self->places[attempt->rank].hangs = false;
    self->places[attempt->rank].hung_copies = 0;
    place *at = place_of(self, attempt->rank);
    trm_stage_history *stage = trm_tasks_stage_history(self->tasks, attempt->stage);
    uint64_t age_ns =
        trm_smaller((since(self, attempt->ordered_ms) + 1ull) * TRM_NS_PER_MS, self->turn->now_ns);
    if (attempt->attempt >= trm_table_first_attempt(self->turn->table)) /* else that age is unknown */
        stage->control_ns = trm_larger(stage->control_ns, self->turn->now_ns - age_ns);
    bool ends_outage = at->failures >= PROBATION_FAILURES && survey_of(self)->is_outage;
    for (uint32_t i = 0; ends_outage && i < self->turn->config->ranks; i++)
        if (!place_of(self, i)->hangs)
            place_of(self, i)->paused_ns = 0;
    trm_ranks_show_probation(self->ranks, attempt->rank, NULL);
    if (at->failures)
        note_change(self);
    *at = (place){.has_succeeded = true};
}

static void back_off(trm_policy *self, uint32_t rank, uint64_t wasted_ms, const char *why)
{
    place *at = place_of(self, rank);
    assert(at->failures > 0);
    at->failed_ns = at->paused_ns = self->turn->now_ns;
    if (at->failures < PROBATION_FAILURES)
        return;
    at->pause_ms = trm_larger(at->pause_ms * PAUSE_FACTOR, wasted_ms);
    at->pause_ms = trm_smaller(at->pause_ms, trm_larger(PAUSE_MS_MAX, wasted_ms * PAUSE_RACES_MAX));
    if (why && at->pause_ms >= PAUSE_MS_LONG && !survey_of(self)->is_outage)
        trm_ranks_show_probation(self->ranks, rank, why);
}

void trm_policy_failed(trm_policy *self, uint32_t rank, bool backs_off)
{
    self->places[rank].hangs = false;
    place *at = place_of(self, rank);
    if (!at->failures++)
        at->first_failed_ns = self->turn->now_ns;
    at->hangs = at->has_lasted = false;
    note_change(self);
    if (!backs_off)
        return;
    back_off(self, rank, PAUSE_MS_MIN, "tasks keep failing there");
    if (self->turn->now_ns - self->burst_ns > TRM_OUTAGE_MS * TRM_NS_PER_MS)
        self->burst = 0;
    self->burst += self->burst < BURST_FAILURES;
    self->burst_ns = self->turn->now_ns;
}

bool trm_policy_has_burst(const trm_policy *self)
{
    return self->burst == BURST_FAILURES;
}

/* One slow start delays all attempts of a place, so races that overlap count once. */
void trm_policy_overtaken(trm_policy *self, const trm_running *attempt)
{
    place *at = place_of(self, attempt->rank);
    uint64_t age_ms = since(self, attempt->since_ms);
    if (!attempt->begun || !trm_policy_is_overdue(self, attempt))
        return;
    note_change(self);
    if (!at->failed_ns || self->turn->now_ns - at->failed_ns >= age_ms * TRM_NS_PER_MS) {
        at->failures++;
        back_off(self, attempt->rank, age_ms, "it is slow: other ranks finished its tasks first");
    }
    if (shows_life(self, attempt))
        return;
    at->hangs = true;
    self->places[attempt->rank] = *at;
}

void trm_policy_wasted(trm_policy *self, uint32_t rank, bool has_hung)
{
    place_of(self, rank)->hung_copies += has_hung;
    self->places[rank].hung_copies += has_hung;
    if (place_of(self, rank)->pause_ms)
        back_off(self, rank, PAUSE_MS_MIN, NULL);
}

void trm_policy_ordered(trm_policy *self, uint32_t rank)
{
    place_of(self, rank)->paused_ns = self->turn->now_ns;
}

void trm_policy_assigned(trm_policy *self, uint32_t task, uint32_t rank, bool tests_place)
{
    trm_tasks_history(self->tasks, task)->tests_place = tests_place;
    if (tests_place || trm_tasks_at(self->tasks, task)->queue == TRM_QUEUE_ORDINARY)
        trm_policy_ordered(self, rank);
}

uint64_t trm_policy_ready_ns(trm_policy *self, uint32_t rank)
{
    const place *at = place_of(self, rank);
    uint64_t pause_ms = at->pause_ms, quiet_ms = (self->turn->now_ns - at->failed_ns) / TRM_NS_PER_MS;
    if (self->lone.is_full)
        return trm_turn_in(self->turn, FULL_LOOK_MS);
    if (!pause_ms || quiet_ms >= EXPIRY_PAUSES * trm_larger(pause_ms, PAUSE_MS_MAX))
        return 0;
    const survey *all = survey_of(self);
    if (all->is_outage && (!at->hangs || all->best == HANGING))
        pause_ms = trm_smaller(pause_ms, trm_policy_patience_ms(self) / OUTAGE_PAUSES);
    if (!pause_ms)
        return 0;
    return at->paused_ns ? at->paused_ns + pause_ms * TRM_NS_PER_MS : self->turn->now_ns;
}

/* Of places that are as healthy, those where the task has failed are worse, and the last is the worst. */
unsigned trm_policy_risk(const trm_policy *self, uint32_t task, uint32_t rank)
{
    enum { NEW, EARLIER, LAST, STEPS };
    const trm_task_history *history = trm_tasks_history(self->tasks, task);
    const place *at = place_of(self, rank);
    if (!history->failed_in)
        return at->hangs;
    bool is_trusted = at->has_succeeded && at->failures < PROBATION_FAILURES;
    if (place_of(self, history->failed_on) == at)
        return STEPS * (unsigned)trm_larger(health_of(at), is_trusted ? FAILED_ONCE : EXCLUDED) + LAST;
    return STEPS * health_of(at) +
           (history->failed_in & trm_tasks_place_bit(self->tasks, rank) ? EARLIER : NEW);
}

unsigned trm_policy_risk_beside(const trm_policy *self, const trm_running *first, uint32_t rank)
{
    const place *at = place_of(self, rank);
    uint32_t failed_in = trm_tasks_history(self->tasks, first->task)->failed_in;
    unsigned misses = at->hung_copies + self->places[rank].hung_copies + at->hangs;
    misses += at == place_of(self, first->rank);
    misses += failed_in & trm_tasks_place_bit(self->tasks, rank) ? 2 : 0;
    return misses * (HANGING + 1) + health_of(at);
}

bool trm_policy_admits(trm_policy *self, uint32_t task, uint32_t rank)
{
    uint32_t ranks = self->turn->config->ranks, risk = trm_policy_risk(self, task, rank);
    assert(trm_tasks_history(self->tasks, task)->failed_in);
    for (uint32_t i = 0; i < ranks && risk; i++) {
        uint32_t other = (self->better_rank + i) % ranks;
        if (is_in_use(self, other) && trm_policy_risk(self, task, other) < risk) {
            self->better_rank = other;
            return false;
        }
    }
    return true;
}

bool trm_policy_may_test(trm_policy *self, uint32_t task, uint32_t rank)
{
    const place *at = place_of(self, rank);
    if (!at->failures || at->hangs || trm_tasks_history(self->tasks, task)->has_tested_place)
        return false;
    uint32_t stage = trm_stages_find(&self->turn->job->stages, task);
    bool do_several_wait =
        trm_tasks_next(self->tasks, trm_tasks_first_in(self->tasks, stage, TRM_QUEUE_SUSPECT)) !=
        TRM_TASK_NONE;
    if (!do_several_wait || trm_tasks_ordinary(self->tasks, stage))
        return false;
    return trm_policy_ready_ns(self, rank) <= self->turn->now_ns;
}

bool trm_policy_blames_place(trm_policy *self, const trm_running *attempt, const trm_report *report)
{
    trm_task_history *history = trm_tasks_history(self->tasks, report->task);
    if (!history->tests_place || report->has_advanced)
        return false;
    history->has_tested_place = true;
    trm_policy_failed(self, attempt->rank, true);
    return true;
}

/* ---- Retries ---- */

bool trm_policy_is_spoilt(const trm_policy *self, uint32_t task, uint32_t attempt)
{
    const trm_soft_task *soft = trm_tasks_at(self->tasks, task);
    uint32_t number = trm_attempts_of_task(self->attempts, task);
    if (number != TRM_RUNNING_NONE && trm_attempts_at(self->attempts, number)->has_own_files)
        return trm_attempts_at(self->attempts, number)->attempt > attempt;
    bool has_later =
        soft->attempts > attempt + 1 && soft->attempts > trm_table_first_attempt(self->turn->table);
    return soft->history.has_lost_writer && has_later;
}

bool trm_policy_counts(trm_policy *self, const trm_running *attempt, const trm_report *report)
{
    const trm_spec *spec = self->turn->config->spec;
    trm_task_history *history = trm_tasks_history(self->tasks, report->task);
    uint64_t wake_ns = UINT64_MAX;
    assert(report->status != TRM_OK);
    bool may_have_company = !spec->never_twice && trm_ranks_await_resync(self->ranks, &wake_ns);
    if (may_have_company || history->has_stray || attempt->had_company) {
        history->failed_in_company = true;
        return false;
    }
    bool may_retry = spec->attempts_max > 1 && report->status != TRM_EREFUSED;
    bool may_return = may_retry && trm_tasks_at(self->tasks, report->task)->returns < RENEWALS_MAX;
    if (report->has_advanced)
        return !may_return;
    trm_lone_runs_failed(&self->lone, attempt);
    if (spec->skips_max) /* the search for a bad record asks for the lone run */
        return true;
    history->was_crowded &=
        may_return && self->turn->job->task[report->task].failures + 1u >= spec->attempts_max;
    return !trm_lone_runs_are_needed(&self->lone, report->task);
}

bool trm_policy_needs_lone_run(const trm_policy *self, uint32_t task)
{
    return trm_lone_runs_are_needed(&self->lone, task);
}

bool trm_policy_is_hopeless(trm_policy *self)
{
    uint64_t failing_ms = (self->turn->now_ns - survey_of(self)->failing_ns) / TRM_NS_PER_MS;
    return trm_turn_runs_user_code(self->turn) && failing_ms + 1 >= trm_policy_patience_ms(self);
}

void trm_policy_plan_retry(trm_policy *self, uint32_t task)
{
    const trm_task_history *history = trm_tasks_history(self->tasks, task);
    uint32_t failures = self->turn->job->task[task].failures;
    bool is_last = failures + 1 >= self->turn->config->spec->attempts_max;
    trm_queue_kind queue = TRM_QUEUE_ORDINARY;
    if (history->has_stray || failures == 2 || (failures == 1 && is_last))
        queue = TRM_QUEUE_DEFERRED;
    else if (failures && is_last && !trm_policy_is_hopeless(self))
        queue = TRM_QUEUE_DEFERRED;
    else if (failures > 2 || history->restarts)
        queue = TRM_QUEUE_SUSPECT;
    if (!history->has_stray && !self->turn->config->spec->skips_max &&
        trm_lone_runs_are_needed(&self->lone, task))
        queue = TRM_QUEUE_LONE;
    trm_tasks_choose_queue(self->tasks, task, queue);
}

/* A short job is cheaper to run again than to wait for, so the wait at most doubles its time. But a skipped
 * record stays skipped, and a job that is cut by records is not short. */
uint32_t trm_policy_patience_ms(const trm_policy *self)
{
    const trm_turn *turn = self->turn;
    if (!trm_turn_runs_user_code(turn))
        return 0;
    if (turn->config->spec->skips_max || trm_metadata_cuts_by_records(&turn->config->submission->metadata))
        return TRM_OUTAGE_MS;
    return (uint32_t)trm_smaller(TRM_OUTAGE_MS,
                                 (turn->wall_ms - trm_smaller(turn->wall_ms, turn->table->epoch_ms)) / 2);
}

bool trm_policy_gives_up(const trm_policy *self, uint32_t stage, uint32_t failed_tasks)
{
    uint32_t running = trm_tasks_stage(self->tasks, stage)->running;
    return failed_tasks > self->turn->job->stage[stage].committed + running + FAILED_FREE;
}

/* A stray attempt is waited for until its rank is back or lost. */
static uint64_t deferred_until_ns(const trm_policy *self, uint32_t stage, const trm_task_history *history)
{
    uint64_t failed_ns = self->turn->now_ns - since(self, history->failed_ms) * TRM_NS_PER_MS;
    if (history->has_stray && trm_ranks_sums(self->ranks)->waiting)
        return UINT64_MAX;
    if (history->has_stray)
        return failed_ns + trm_silence_lost_ms(self->turn->config) * TRM_NS_PER_MS;
    bool trusts_controls = !history->was_deferred || !trm_policy_has_burst(self);
    if (trusts_controls && trm_tasks_stage_history(self->tasks, stage)->control_ns > failed_ns)
        return 0;
    bool is_lone_crash = !self->turn->config->spec->skips_max && !trm_policy_has_burst(self) &&
                         trm_turn_maps_by_records(self->turn, stage) &&
                         !trm_tasks_ordinary(self->tasks, stage);
    uint32_t patience_ms = trm_policy_patience_ms(self);
    return failed_ns +
           (is_lone_crash ? trm_smaller(patience_ms, TRM_LONE_CRASH_MS) : patience_ms) * TRM_NS_PER_MS;
}

static void release_deferred(trm_policy *self, uint32_t stage, uint64_t *wake_ns)
{
    for (uint32_t task;
         (task = trm_tasks_first_in(self->tasks, stage, TRM_QUEUE_DEFERRED)) != TRM_TASK_NONE;) {
        trm_task_history *history = trm_tasks_history(self->tasks, task);
        uint64_t until_ns = deferred_until_ns(self, stage, history);
        if (until_ns > self->turn->now_ns) {
            trm_wake_at(wake_ns, until_ns);
            return;
        }
        history->has_stray = false;
        history->was_deferred = true;
        trm_tasks_queue(self->tasks, task, false);
        assert(trm_tasks_at(self->tasks, task)->queue == TRM_QUEUE_SUSPECT);
    }
}

void trm_policy_step(trm_policy *self, uint64_t *wake_ns)
{
    const trm_table_job *job = self->turn->job;
    self->survey.at_ns = 0;
    self->lone.is_full = false;
    for (uint32_t i = trm_table_next_active(job, 0); i < job->stages.count;
         i = trm_table_next_active(job, i + 1)) {
        release_deferred(self, i, wake_ns);
        if (trm_tasks_first_in(self->tasks, i, TRM_QUEUE_LONE) != TRM_TASK_NONE)
            trm_lone_runs_step(&self->lone, i, trm_policy_is_hopeless(self));
    }
}

/* ---- Running attempts ---- */

/* A task that reads more runs than the others of its stage is as slow on any rank. The others count as at
 * least 1 MiB, because the time of a smaller task says little about its bytes. */
static bool is_overdue(const trm_policy *self, const trm_running *at, unsigned doublings)
{
    const trm_soft_stage *stage = trm_tasks_stage(self->tasks, at->stage);
    uint32_t ms = since(self, at->since_ms) >> trm_smaller(doublings, 31);
    ms -= (uint32_t)trm_smaller(ms, trm_tasks_pin_ms(self->tasks, at->stage));
    if (at->fetching && !at->begun && ms <= FETCH_PAUSE_MS)
        return false;
    if (!stage->task_us)
        return ms > OVERDUE_BLIND_MS;
    uint64_t usual_bytes = trm_larger(stage->run_bytes, 1u << 20);
    double share = (double)trm_larger((uint64_t)at->run_mib << 20, usual_bytes) / (double)usual_bytes;
    double expected_us = share * (double)trm_tasks_expected_us(self->tasks, at->task);
    return ms > OVERDUE_MS_MIN && ms * 1000.0 > expected_us * OVERDUE_FACTOR;
}

bool trm_policy_is_overdue(const trm_policy *self, const trm_running *attempt)
{
    return is_overdue(self, attempt, 0);
}

static bool writes_files(const trm_policy *self, const trm_running *at)
{
    return at->has_own_files || (at->begun && trm_tasks_history(self->tasks, at->task)->writes_files);
}

static bool must_run_alone(const trm_policy *self, const trm_running *at)
{
    if (writes_files(self, at) || (at->begun && at->ran_ms < OBSERVED_MS))
        return true;
    bool is_fragile = trm_tasks_history(self->tasks, at->task)->failed_in_company;
    return shows_life(self, at) && (is_fragile || trm_turn_maps_by_records(self->turn, at->stage));
}

static bool is_within_budget(const trm_policy *self, const trm_running *at)
{
    if (!trm_attempts_doubled(self->attempts, at->stage))
        return true;
    if (!trm_tasks_stage(self->tasks, at->stage)->task_us)
        return false;
    uint32_t budget = WASTED_FREE + self->turn->job->stage[at->stage].tasks / WASTED_SHARE;
    return place_of(self, at->rank)->hangs ||
           trm_tasks_stage_history(self->tasks, at->stage)->wasted < budget;
}

/* A task may rightly wait for hours, as for another machine. So only one that a second attempt cannot rescue
 * is restarted. That is no failure, and the time doubles. */
static bool must_restart(const trm_policy *self, const trm_running *at)
{
    const trm_spec *spec = self->turn->config->spec;
    const trm_task_history *history = trm_tasks_history(self->tasks, at->task);
    if (spec->task_timeout_ms || idle_ms(self, at) >> history->restarts < trm_spec_io_timeout_ms(spec))
        return false;
    bool has_failed = history->failed_in || history->failed_in_company;
    return has_failed || (writes_files(self, at) && !spec->never_twice);
}

/* The later attempt has files only if it is the repeat of one that was given up and has come back. It may
 * have truncated those of the first. */
static trm_remedy judge_pair(const trm_policy *self, const trm_running *first, const trm_running *second)
{
    assert(first->task == second->task && second->speculative);
    if (second->has_own_files)
        return first->has_own_files ? TRM_REMEDY_REDO : TRM_REMEDY_CANCEL_FIRST;
    if (first->ran_ms >= OBSERVED_MS && must_run_alone(self, first))
        return TRM_REMEDY_CANCEL_SECOND;
    if (must_restart(self, second))
        return TRM_REMEDY_CANCEL_SECOND;
    unsigned earlier = (unsigned)trm_larger(trm_tasks_history(self->tasks, first->task)->copies, 1) - 1;
    if (!is_overdue(self, second, earlier))
        return TRM_REMEDY_NONE;
    if (second->begun && !first->begun)
        return TRM_REMEDY_CANCEL_FIRST;
    return shows_life(self, second) ? TRM_REMEDY_NONE : TRM_REMEDY_CANCEL_SECOND;
}

trm_remedy trm_policy_judge(const trm_policy *self, const trm_running *first)
{
    const trm_spec *spec = self->turn->config->spec;
    const trm_table_job *job = self->turn->job;
    const trm_task_history *history = trm_tasks_history(self->tasks, first->task);
    if (first->other != TRM_RUNNING_NONE && spec->never_twice)
        return TRM_REMEDY_NONE;
    if (first->other != TRM_RUNNING_NONE)
        return judge_pair(self, first, trm_attempts_at(self->attempts, first->other));
    if (!is_overdue(self, first, 0) || !trm_table_wants(job, first->stage) ||
        !trm_table_has_inputs(job, first->stage))
        return TRM_REMEDY_NONE;
    if (must_restart(self, first))
        return TRM_REMEDY_RESTART;
    if (spec->never_twice || must_run_alone(self, first) || !is_overdue(self, first, history->copies))
        return TRM_REMEDY_NONE;
    return is_within_budget(self, first) ? TRM_REMEDY_SECOND_ATTEMPT : TRM_REMEDY_NONE;
}

/* The first success may be hours away, so an attempt that has computed for a while speaks for its place too.
 */
trm_concern trm_policy_observe(trm_policy *self, const trm_running *attempt)
{
    place *at = place_of(self, attempt->rank);
    at->has_lasted |= attempt->ran_ms >= TRM_OUTAGE_MS && shows_life(self, attempt);
    if (attempt->idle_ms >= HUNG_MS && !at->has_warned && is_overdue(self, attempt, 0)) {
        at->has_warned = true;
        return TRM_CONCERN_LIFELESS;
    }
    if (self->has_named_slow || !shows_life(self, attempt) ||
        !trm_tasks_stage(self->tasks, attempt->stage)->task_us)
        return TRM_CONCERN_NONE;
    self->has_named_slow = attempt->ran_ms >= OVERDUE_BLIND_MS && is_overdue(self, attempt, SLOW_DOUBLINGS);
    return self->has_named_slow ? TRM_CONCERN_SLOW : TRM_CONCERN_NONE;
}

/* ---- A new master ---- */

static void restore_places(trm_policy *self)
{
    const trm_table *table = self->turn->table;
    for (const trm_member *at = table->members; at < table->members + table->members_count; at++) {
        if (at->epoch != self->turn->epoch || at->rank >= self->turn->config->ranks)
            continue;
        place_of(self, at->rank)->has_succeeded |= at->has_committed;
        for (unsigned i = 0; i < at->failures; i++) {
            place_of(self, at->rank)->failures++;
            back_off(self, at->rank, PAUSE_MS_MIN, NULL);
        }
    }
}

static void restore_tasks(trm_policy *self, const trm_stage *stage)
{
    for (uint32_t task = stage->begin; task < stage->end; task++) {
        const trm_table_task *known = &self->turn->job->task[task];
        if (!known->failures || known->state != TRM_TASK_PENDING || known->rank >= self->turn->config->ranks)
            continue;
        trm_tasks_take(self->tasks, task);
        trm_tasks_failed_on(self->tasks, task, known->rank);
        trm_policy_plan_retry(self, task);
        trm_tasks_queue(self->tasks, task, false);
    }
}

trm_status trm_policy_create(trm_policy **out, const trm_turn *turn, trm_ranks *ranks, trm_tasks *tasks,
                             const trm_attempts *attempts, trm_err *err)
{
    trm_policy *self = calloc(1, sizeof *self + TRM_PLACES_PER_RANK * sizeof(place) * turn->config->ranks);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to track where tasks fail");
    *self = (trm_policy){.turn = turn,
                         .ranks = ranks,
                         .tasks = tasks,
                         .attempts = attempts,
                         .lone = {.turn = turn, .ranks = ranks, .tasks = tasks},
                         .places = (place *)(self + 1)};
    restore_places(self);
    for (uint32_t i = 0; i < turn->job->stages.count; i++)
        if (turn->job->stage[i].failures && !turn->job->stage[i].is_forgotten)
            restore_tasks(self, &turn->job->stages.at[i]);
    *out = self;
    return TRM_OK;
}

void trm_policy_destroy(trm_policy *self)
{
    free(self);
}
