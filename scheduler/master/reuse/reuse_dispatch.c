/* See reuse_dispatch.h. */
#include "scheduler/master/reuse/reuse_dispatch.h"

#include "runtime/base/diag.h"
#include "runtime/base/siphash.h"
#include "scheduler/master/reuse/reuse_check.h"
#include "scheduler/master/reuse/task_claims.h"
#include "scheduler/master/tasks/time_limit.h"

#include <stdlib.h>
#include <string.h>

#define ROUND_MS_MIN 1000u /* between rounds that nothing asks for, and as much again at random */
#define ROUND_MS_MAX 5000u
#define ROUND_SHARE 10u     /* within those bounds, such rounds take a tenth of the time */
#define RESERVE_US 4000000u /* of claimed work that waits, for each executor */
#define RESERVE_MAX 65536u

static_assert(2 * ROUND_MS_MAX < TRM_LAUNCH_SILENT_MS / 2, "a live launch does not seem dead");

typedef enum phase { LOOKING = 0, COMPUTING, REPLAYING, HELPED } phase;

/* A copy, because a round changes its own while orders are given. */
typedef struct location {
    uint64_t file, offset; /* file 0: the task has no result */
} location;

typedef struct step {
    uint32_t stage, stages_end;
    uint32_t first_map, count;
    location *at;
    trm_reuse_round *round; /* it has the keys */
    bool has_run;           /* the round has been submitted */
} step;

struct trm_reuse_dispatch {
    const trm_dispatch *on;
    const trm_spec *spec;
    trm_job_warnings *warnings;
    step step[TRM_STAGES_JOBS_MAX], *now; /* `now` is the last that has begun; NULL: none has */
    uint32_t parked_stages;               /* the stored ones among so many have been parked */
    uint32_t sources_left;                /* stored ones, after `now` */
    uint64_t earlier_failures;            /* before this master */
    bool is_in_round, is_superseded;
    /* Of `now`. */
    phase phase;
    uint32_t settled; /* all tasks before it are stored or committed */
    bool has_free;
    uint64_t round_ns, due_ns; /* when the last round began, and the next must */
    uint64_t idle_ns;          /* since when only others have had tasks; 0: it is not so */
    trm_task_claims claims;
    trm_reuse_check check[TRM_SOURCES_MAX]; /* for its stages */
};

static bool is_committed(const trm_reuse_dispatch *self, uint32_t task)
{
    const trm_table_job *job = self->on->turn->job;
    task += self->now->first_map;
    return job->task[task].state != TRM_TASK_PENDING ||
           job->stage[trm_stages_find(&job->stages, task)].is_forgotten;
}

static bool is_stored(const trm_reuse_dispatch *self, uint32_t stage)
{
    const trm_stage *at = &self->on->turn->job->stages.at[stage];
    return at->kind == TRM_STAGE_MAP &&
           self->on->turn->config->submission->metadata.job[at->job].stored >> at->source & 1;
}

static uint64_t count_failures(const trm_reuse_dispatch *self)
{
    const trm_table_job *job = self->on->turn->job;
    uint64_t failures = 0;
    for (uint32_t i = 0; i < job->stages.count; i++)
        failures += job->stage[i].failures;
    return failures;
}

/* ---- Orders ---- */

static trm_reuse_way way_of(const trm_reuse_dispatch *self, const step *of, const trm_order *order)
{
    const location *at = &of->at[order->task - of->first_map];
    if (!at->file)
        return self->spec->reuse.is_partial ? TRM_REUSE_OMIT : TRM_REUSE_COMPUTE;
    if (self->spec->reuse.helps && of == self->now &&
        !self->sources_left) /* it has lost a run, which nobody reads */
        return TRM_REUSE_OMIT;
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++)
        if (trm_reuse_check_is(&self->check[i], order))
            return TRM_REUSE_CHECK;
    return TRM_REUSE_REPLAY;
}

static void add_key(const void *context, trm_order *order)
{
    const trm_reuse_dispatch *self = context;
    for (const step *of = self->step; self->now && of <= self->now; of++) {
        uint32_t task = order->task - of->first_map;
        if (task >= of->count || (of == self->now && self->phase == LOOKING)) /* no task is assigned then */
            continue;
        order->has_key = true;
        order->keyed = (trm_keyed_order){of->round->keys[task], of->at[task].file, of->at[task].offset,
                                         way_of(self, of, order)};
    }
}

/* ---- Steps ---- */

/* A driver adds stages. */
static void park_new_stages(trm_reuse_dispatch *self)
{
    const trm_stages *stages = &self->on->turn->job->stages;
    for (; self->parked_stages < stages->count; self->parked_stages++) {
        const trm_stage *at = &stages->at[self->parked_stages];
        for (uint32_t task = at->begin; task < at->end && is_stored(self, self->parked_stages); task++)
            if (trm_tasks_at(self->on->tasks, task)->state == TRM_SOFT_QUEUED)
                trm_tasks_park(self->on->tasks, task);
    }
}

static bool continues_step(const trm_reuse_dispatch *self, uint32_t stage)
{
    const trm_stages *stages = &self->on->turn->job->stages;
    if (stage == stages->count || !is_stored(self, stage) ||
        stages->at[stage].job != stages->at[stage - 1].job)
        return false;
    return trm_stages_reads_files(stages, stage) && trm_stages_reads_files(stages, stage - 1);
}

/* Begins the next step if its stages exist. Returns false without memory. */
static bool begin_step(trm_reuse_dispatch *self)
{
    const trm_turn *turn = self->on->turn;
    const trm_stages *stages = &turn->job->stages;
    uint32_t first = self->now ? self->now->stages_end : 0;
    while (first < stages->count && !is_stored(self, first))
        first++;
    if (first == stages->count)
        return true;
    step made = {.stage = first, .stages_end = first + 1, .first_map = stages->at[first].begin};
    while (continues_step(self, made.stages_end))
        made.stages_end++;
    made.count = stages->at[made.stages_end - 1].end - made.first_map;
    made.at = calloc(made.count, sizeof *made.at);
    made.round = made.at ? trm_reuse_round_create(self->spec, turn->config->fs) : NULL;
    if (!made.round) {
        free(made.at);
        return false;
    }
    made.round->count = made.count;
    if (trm_stages_reads_files(stages, first))
        made.round->first = stages->at[first].planned;
    else
        made.round->step = trm_case_step(stages->at[first].job, stages->at[first].source);
    assert(self->sources_left >= made.stages_end - first);
    self->sources_left -= made.stages_end - first;
    self->now = self->now ? self->now + 1 : self->step;
    *self->now = made;
    self->phase = LOOKING;
    self->settled = 0;
    self->due_ns = self->idle_ns = 0;
    assert(made.stages_end - first <= TRM_SOURCES_MAX);
    memset(self->check, 0, sizeof self->check);
    trm_task_claims_close(&self->claims);
    self->claims = (trm_task_claims){.turn = turn, .tasks = self->on->tasks, .first_map = made.first_map};
    return true;
}

/* ---- Life cycle ---- */

trm_status trm_reuse_dispatch_create(trm_reuse_dispatch **out, const trm_dispatch *on,
                                     trm_job_warnings *warnings, trm_err *err)
{
    const trm_master_config *config = on->turn->config;
    const trm_metadata *all = &config->submission->metadata;
    trm_reuse_dispatch *self = malloc(sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for --reuse");
    *self = (trm_reuse_dispatch){.on = on, .spec = config->spec, .warnings = warnings, .phase = REPLAYING};
    for (uint32_t i = 0; i < all->jobs_count; i++)
        self->sources_left += (uint32_t)__builtin_popcount(all->job[i].stored);
    if (!begin_step(self)) {
        trm_reuse_dispatch_destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory to reuse %u tasks", config->submission->plan.tasks);
    }
    park_new_stages(self);
    self->earlier_failures = count_failures(self);
    trm_tasks_give_keys(on->tasks, add_key, self);
    *out = self;
    return TRM_OK;
}

void trm_reuse_dispatch_destroy(trm_reuse_dispatch *self)
{
    if (!self)
        return;
    for (step *of = self->step; self->now && of <= self->now; of++) {
        if (of->has_run)
            trm_work_detach(&of->round->work);
        else
            of->round->work.destroy(&of->round->work);
        free(of->at);
    }
    trm_task_claims_close(&self->claims);
    free(self);
}

/* ---- Phases ---- */

static void begin_replaying(trm_reuse_dispatch *self)
{
    const step *now = self->now;
    self->phase = REPLAYING;
    for (uint32_t stage = now->stage; stage < now->stages_end; stage++)
        trm_tasks_begin_replays(self->on->tasks, stage);
    for (uint32_t task = now->first_map; task < now->first_map + now->count; task++)
        if (trm_tasks_at(self->on->tasks, task)->is_parked)
            trm_tasks_queue(self->on->tasks, task, false);
}

static void warn_of_unfinished(const trm_reuse_dispatch *self)
{
    static trm_warnings list;
    uint32_t found = self->now->round->stored.found;
    list.len = 0;
    if (found < self->now->count)
        trm_warnings_addf(&list, "this result covers only the %u of %u map tasks that are done [note]", found,
                          self->now->count);
    trm_job_warnings_take(self->warnings, list.bytes, list.len);
}

/* The coordinator has spoken of the cases of files. */
static void note_outdated(const trm_reuse_dispatch *self)
{
    const trm_turn *turn = self->on->turn;
    const trm_reuse_round *round = self->now->round;
    self->on->cases->version = round->claims.version;
    if (turn->follows)
        return;
    for (uint32_t task = 0; task < round->count; task++) {
        const trm_reuse_task *at = &round->stored.at[task];
        bool had_result = at->stale_list || trm_reuse_task_is_void(&round->stored, task, 1);
        if (!at->file && had_result && !is_committed(self, task))
            trm_case_journal_outdated(self->on->cases, trm_task_key_id(&round->keys[task]));
    }
    if (round->step != TRM_NO_STEP && round->stored.found)
        trm_info("reusing %u of %u map tasks of job '%s'", round->stored.found, round->count,
                 turn->config->submission->metadata.job[turn->job->stages.at[self->now->stage].job].name);
}

static void end_looking(trm_reuse_dispatch *self)
{
    if (self->spec->reuse.is_partial) {
        warn_of_unfinished(self);
        begin_replaying(self);
        return;
    }
    self->phase = COMPUTING;
    note_outdated(self);
    const step *now = self->now;
    for (uint32_t task = 0; task < now->count; task++) {
        if (is_committed(self, task))
            continue;
        if (!trm_tasks_at(self->on->tasks, now->first_map + task)->is_parked)
            trm_task_claims_hold(&self->claims, task);
    }
    if (self->spec->reuse.helps)
        return;
    for (uint32_t stage = now->stage; stage < now->stages_end; stage++)
        trm_reuse_check_begin(&self->check[stage - now->stage], self->on, &now->round->stored, now->first_map,
                              &self->on->turn->job->stages.at[stage]);
}

static bool end_checks(trm_reuse_dispatch *self)
{
    bool are_over = true;
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++)
        are_over &= trm_reuse_check_end(&self->check[i], self->on);
    return are_over;
}

/* Of the step's stages. */
typedef struct load {
    uint64_t waiting, running, task_us;
    uint64_t retries; /* those of `running` that wait, and occupy no executor */
    bool is_late;     /* a further task would not end before the time limit */
} load;

static load load_of(const trm_reuse_dispatch *self)
{
    load all = {0};
    for (uint32_t i = self->now->stage; i < self->now->stages_end; i++) {
        const trm_soft_stage *in = trm_tasks_stage(self->on->tasks, i);
        all.waiting += trm_tasks_ordinary(self->on->tasks, i);
        all.running += in->running + in->waiting - trm_tasks_ordinary(self->on->tasks, i);
        all.retries += in->waiting - trm_tasks_ordinary(self->on->tasks, i);
        all.task_us = in->task_us > all.task_us ? in->task_us : all.task_us;
        all.is_late |= !trm_time_limit_tasks(self->on->turn, self->on->tasks, i);
    }
    return all;
}

static void wait_for_others(trm_reuse_dispatch *self, uint64_t *wake_ns)
{
    const trm_turn *turn = self->on->turn;
    if (!self->idle_ns)
        self->idle_ns = turn->now_ns;
    uint64_t until_ns = self->idle_ns + TRM_REUSE_IDLE_MS * TRM_NS_PER_MS;
    trm_wake_at(wake_ns, until_ns);
    if (turn->now_ns >= until_ns)
        trm_turn_end(turn, TRM_ENDING_INTERRUPT, TRM_OK,
                     "other launches are computing the remaining tasks; if none of them publishes this "
                     "output, run the same command again");
}

static void give_way(const trm_reuse_dispatch *self)
{
    trm_turn_end(self->on->turn, TRM_ENDING_INTERRUPT, TRM_OK,
                 "a later launch has other records, options or another version for this output, so this one "
                 "publishes nothing");
}

static bool compute_step(trm_reuse_dispatch *self, uint64_t *wake_ns)
{
    load now = load_of(self);
    while (self->settled < self->now->count &&
           (self->now->at[self->settled].file || is_committed(self, self->settled)))
        self->settled++;
    if (self->settled < self->now->count) {
        if (self->has_free || self->claims.wished || now.waiting || now.running)
            self->idle_ns = 0;
        else
            wait_for_others(self, wake_ns);
        return false;
    }
    if (self->is_superseded)
        give_way(self);
    else if (self->spec->reuse.helps && !self->sources_left)
        self->phase = HELPED;
    else if (end_checks(self))
        begin_replaying(self);
    return self->phase != COMPUTING;
}

/* ---- Rounds ---- */

/* Costly tasks are claimed only for idle executors, so that a late launch finds work. Near the time limit,
 * one waiting task makes the launch stop (time_limit.h). */
static uint32_t count_wanted(const trm_reuse_dispatch *self)
{
    load now = load_of(self);
    uint64_t executors = trm_ranks_sums(self->on->ranks)->executors, busy = now.waiting + now.running;
    if (self->phase != COMPUTING || !self->has_free)
        return 0;
    if (now.is_late)
        return !busy;
    uint64_t reserve = now.task_us ? executors * RESERVE_US / now.task_us : 0;
    reserve = reserve < RESERVE_MAX ? reserve : RESERVE_MAX;
    uint64_t occupied = now.running - now.retries, idle = occupied < executors ? executors - occupied : 0;
    return now.waiting < idle + (reserve + 1) / 2 ? (uint32_t)(idle + reserve - now.waiting) : 0;
}

static void begin_round(trm_reuse_dispatch *self, uint32_t wanted)
{
    const trm_turn *turn = self->on->turn;
    self->now->round->drops_results = self->phase == REPLAYING;
    if (self->now->round->drops_results)
        trm_task_claims_close(&self->claims);
    if (self->phase != LOOKING && !trm_task_claims_wish(&self->claims, self->now->round, wanted)) {
        trm_turn_end(turn, TRM_ENDING_UNABLE, TRM_ENOMEM, "no memory to claim tasks");
        return;
    }
    self->is_in_round = self->now->has_run = true;
    self->round_ns = turn->now_ns | 1;
    trm_background_submit(turn->config->background, &self->now->round->work);
}

static void take_news(trm_reuse_dispatch *self)
{
    trm_reuse_round *round = self->now->round;
    for (size_t i = 0; i < round->news.count; i++) {
        uint32_t task = round->news.at[i];
        self->now->at[task] =
            (location){trm_reuse_tasks_file(&round->stored, task), round->stored.at[task].offset};
    }
    TRM_VEC_CLOSE(&round->news);
}

static void plan_round(trm_reuse_dispatch *self)
{
    const trm_turn *turn = self->on->turn;
    uint64_t ms = ((turn->now_ns | 1) - self->round_ns) / TRM_NS_PER_MS * ROUND_SHARE;
    ms = ms < ROUND_MS_MIN ? ROUND_MS_MIN : ms < ROUND_MS_MAX ? ms : ROUND_MS_MAX;
    uint64_t random = trm_hash_number((trm_hash){.high = turn->config->seed}, turn->now_ns).low;
    self->due_ns = self->spec->reuse.is_partial ? UINT64_MAX : trm_turn_in(turn, ms + random % ms);
}

/* An edit of the input makes tasks fail, and their retries would keep the output from the later launch. */
static void heed_wanted_job(trm_reuse_dispatch *self)
{
    const trm_reuse_round *round = self->now->round;
    self->is_superseded =
        round->wanted.launch > self->spec->reuse.launch && round->wanted.job != round->claims.job;
    if (!self->is_superseded || self->spec->reuse.is_partial)
        return;
    bool has_failed = count_failures(self) > self->earlier_failures;
    if (self->phase != COMPUTING || has_failed || round->wanted.version != round->claims.version)
        give_way(self);
}

static void end_round(trm_reuse_dispatch *self)
{
    const trm_reuse_round *round = self->now->round;
    self->is_in_round = false;
    if (round->status == TRM_EUSAGE) {
        trm_turn_end(self->on->turn, TRM_ENDING_FAIL, TRM_EUSAGE, "%s", round->err.text);
        return;
    }
    if (round->status != TRM_OK) {
        trm_turn_end(self->on->turn, TRM_ENDING_UNABLE, round->status == TRM_ENOMEM ? TRM_ENOMEM : TRM_EIO,
                     "%s", round->err.text);
        return;
    }
    if (!round->keys) {
        trm_turn_end(self->on->turn, TRM_ENDING_DEPOSED, TRM_EFENCED, "a later launch owns the job");
        return;
    }
    take_news(self);
    if (self->phase == LOOKING)
        end_looking(self);
    self->has_free = self->phase == COMPUTING && trm_task_claims_settle(&self->claims, round);
    trm_tasks_expect_more(self->on->tasks, self->has_free);
    plan_round(self);
    heed_wanted_job(self);
}

static bool await_round(trm_reuse_dispatch *self, uint64_t *wake_ns)
{
    uint64_t until_ns = self->round_ns + trm_spec_io_timeout_ms(self->spec) * TRM_NS_PER_MS;
    if (trm_work_is_done(&self->now->round->work)) {
        end_round(self);
        return true;
    }
    trm_wake_at(wake_ns, until_ns);
    if (self->on->turn->now_ns >= until_ns)
        trm_turn_end(self->on->turn, TRM_ENDING_UNABLE, TRM_EIO,
                     "the file system of '%.400s' does not answer" TRM_IO_TIMEOUT_HINT,
                     self->spec->reuse.dir);
    return false;
}

bool trm_reuse_dispatch_step(trm_reuse_dispatch *self, uint64_t *wake_ns)
{
    const trm_turn *turn = self->on->turn;
    park_new_stages(self);
    if (self->phase == REPLAYING && self->sources_left && !self->is_in_round && !begin_step(self))
        trm_turn_end(turn, TRM_ENDING_UNABLE, TRM_ENOMEM, "no memory to reuse the cases of a data set");
    if (!self->now)
        return false;
    if (self->phase == LOOKING && trm_ranks_await_resync(self->on->ranks, wake_ns))
        return false;
    bool any = self->is_in_round && await_round(self, wake_ns);
    if (self->phase == COMPUTING && trm_turn_runs(turn))
        any |= compute_step(self, wake_ns);
    if (self->is_in_round || !trm_turn_runs(turn))
        return any;
    uint32_t wanted = count_wanted(self);
    if (!wanted && turn->now_ns < self->due_ns) {
        trm_wake_at(wake_ns, self->due_ns);
        return any;
    }
    begin_round(self, wanted);
    return true;
}

/* ---- Queries ---- */

bool trm_reuse_dispatch_is_looking(const trm_reuse_dispatch *self)
{
    return self && self->phase == LOOKING;
}

bool trm_reuse_dispatch_has_helped(const trm_reuse_dispatch *self)
{
    return self->phase == HELPED;
}

/* Stored tasks have read no bytes, so those tell nothing. */
void trm_reuse_dispatch_progress(const trm_reuse_dispatch *self, trm_progress *out)
{
    const step *now = self->now;
    uint32_t stored = 0;
    if (!now || (self->phase == REPLAYING && self->on->turn->life == TRM_LIFE_RUN))
        return;
    for (uint32_t task = 0; task < now->count; task++)
        stored += now->at[task].file && !is_committed(self, task);
    trm_stage_progress *maps = &out->of[TRM_STAGE_MAP];
    maps->done = maps->done + stored < maps->total ? maps->done + stored : maps->total;
    for (trm_working *at = out->working; at < out->working + out->working_count; at++) {
        at->reads_input = false;
        if (at->kind == TRM_STAGE_MAP && at->job == self->on->turn->job->stages.at[now->stage].job)
            at->is.done += stored;
    }
}
