/* See tasks.h. */
#include "scheduler/master/tasks/tasks.h"

#include "runtime/base/array.h"
#include "runtime/base/min_max.h"
#include "runtime/base/sparse_array.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define HANGS_MAX 7u              /* what trm_soft_task can count */
#define TASK_US_MIN 50u           /* duration assumed below the clock's resolution */
#define TASK_MS_MAX 8640000000ull /* cap on reported durations: 100 days */

#define DECODING_NS_PER_BYTE 20u /* at most, for most inputs */
#define MOVES_PER_TASK_MAX 4u    /* if a task takes longer than so many moves, balance matters more */

typedef struct stage {
    trm_soft_stage is;
    trm_stage_history history;
    trm_task_list queue[TRM_QUEUE_KINDS];
    trm_task_list *preferred; /* by rank; NULL: its tasks run as well anywhere */
    bool is_released;         /* its rows are zero, and `like` stands for each */
    trm_soft_task like;
} stage;

struct trm_tasks {
    const trm_turn *turn;
    trm_ranks *ranks;
    const trm_stages *stages;
    trm_soft_task *at;
    trm_task_link *links;
    uint32_t tasks, stages_count; /* initialised so far */
    stage *stage;
    uint64_t learnt_ns;
    bool has_saved, expects_more;
    trm_tasks_key_giver *give_key; /* may be NULL */
    const void *key_context;
};

/* ---- Creation ---------------------------------------------------------------------------------- */

static bool make_stage(trm_tasks *self, uint32_t number)
{
    stage *made = &self->stage[number];
    uint32_t ranks = self->turn->config->ranks;
    for (unsigned i = 0; i < TRM_QUEUE_KINDS; i++)
        made->queue[i] = TRM_TASK_LIST_EMPTY;
    made->like =
        (trm_soft_task){.rank = TRM_RANK_NONE, .attempts = trm_table_first_attempt(self->turn->table)};
    made->is_released = true;
    made->is.last_round = trm_stages_last_round(self->stages, number);
    if (self->turn->job->stage[number].is_forgotten || self->stages->at[number].shares)
        return true;
    bool stays = trm_stages_repeats(self->stages, number) && !trm_turn_maps_by_records(self->turn, number);
    stays |= trm_tasks_pin_ms(self, number) > 0;
    if (!trm_stages_reads_runs(self->stages, number) && !stays)
        return true;
    made->preferred = malloc(ranks * sizeof *made->preferred);
    for (uint32_t i = 0; made->preferred && i < ranks; i++)
        made->preferred[i] = TRM_TASK_LIST_EMPTY;
    return made->preferred != NULL;
}

/* Call before changing a row of the stage. */
static void need_rows(trm_tasks *self, uint32_t number)
{
    stage *in = &self->stage[number];
    for (uint32_t i = self->stages->at[number].begin; in->is_released && i < self->stages->at[number].end;
         i++)
        self->at[i] = in->like;
    in->is_released = false;
}

trm_status trm_tasks_create(trm_tasks **out, const trm_turn *turn, trm_ranks *ranks, trm_err *err)
{
    trm_tasks *self = calloc(1, sizeof *self);
    if (self) {
        self->turn = turn;
        self->ranks = ranks;
        self->stages = &turn->job->stages;
    }
    if (!self || !trm_tasks_grow(self)) {
        trm_tasks_destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for %u tasks", trm_stages_tasks(&turn->job->stages));
    }
    *out = self;
    return TRM_OK;
}

bool trm_tasks_grow(trm_tasks *self)
{
    const trm_table_job *job = self->turn->job;
    uint32_t tasks = trm_stages_tasks(self->stages), first = self->stages_count;
    if (!trm_sparse_array_grow((void **)&self->at, tasks, sizeof *self->at) ||
        !trm_sparse_array_grow((void **)&self->links, tasks, sizeof *self->links) ||
        !trm_array_grow((void **)&self->stage, self->stages_count, self->stages->count, sizeof *self->stage))
        return false;
    for (; self->stages_count < self->stages->count; self->stages_count++)
        if (!make_stage(self, self->stages_count))
            return false;
    self->tasks = tasks;
    for (uint32_t number = first; number < self->stages_count; number++) {
        if (job->stage[number].is_forgotten)
            continue;
        need_rows(self, number);
        for (uint32_t i = self->stages->at[number].begin; i < self->stages->at[number].end; i++)
            if (job->task[i].state == TRM_TASK_PENDING)
                trm_tasks_queue(self, i, false);
    }
    return true;
}

bool trm_tasks_release(trm_tasks *self, uint32_t number)
{
    const trm_stage *of = &self->stages->at[number];
    stage *in = &self->stage[number];
    for (const trm_soft_task *at = &self->at[of->begin]; at < &self->at[of->end]; at++) {
        if (at->state != TRM_SOFT_IDLE)
            return false;
        if (at->attempts > in->like.attempts)
            in->like.attempts = at->attempts;
        if (at->returns > in->like.returns)
            in->like.returns = at->returns;
    }
    trm_sparse_array_clear(self->at, of->begin, of->end, sizeof *self->at);
    trm_sparse_array_clear(self->links, of->begin, of->end, sizeof *self->links);
    free(in->preferred);
    in->preferred = NULL;
    in->is_released = true;
    return true;
}

void trm_tasks_destroy(trm_tasks *self)
{
    if (!self)
        return;
    for (uint32_t i = 0; i < self->stages_count; i++)
        free(self->stage[i].preferred);
    free(self->stage);
    trm_sparse_array_free(self->at);
    trm_sparse_array_free(self->links);
    free(self);
}

const trm_soft_task *trm_tasks_at(const trm_tasks *self, uint32_t task)
{
    return &self->at[task];
}

const trm_soft_stage *trm_tasks_stage(const trm_tasks *self, uint32_t number)
{
    static const trm_soft_stage none;
    return number < self->stages_count ? &self->stage[number].is : &none; /* growing may have failed */
}

bool trm_tasks_may_run(const trm_tasks *self, uint32_t number)
{
    const trm_table_job *job = self->turn->job;
    return trm_tasks_stage(self, number)->waiting && trm_table_wants(job, number) &&
           trm_table_has_inputs(job, number);
}

uint32_t trm_tasks_ordinary(const trm_tasks *self, uint32_t number)
{
    const stage *in = &self->stage[number];
    return in->is.waiting - in->queue[TRM_QUEUE_SUSPECT].count - in->queue[TRM_QUEUE_DEFERRED].count -
           in->queue[TRM_QUEUE_LONE].count;
}

trm_task_history *trm_tasks_history(trm_tasks *self, uint32_t task)
{
    return &self->at[task].history;
}

trm_stage_history *trm_tasks_stage_history(trm_tasks *self, uint32_t number)
{
    return &self->stage[number].history;
}

/* ---- Queues -------------------------------------------------------------------------------------- */

static uint32_t preferred_rank(const trm_tasks *self, uint32_t number, uint32_t task)
{
    const trm_stage *at = &self->stages->at[number];
    if (at->kind == TRM_STAGE_DRIVER) /* there its orders and reports cross no network */
        return self->turn->own_rank;
    return trm_ranks_home(self->ranks, task - at->begin, at->end - at->begin);
}

static trm_task_list *list_of(trm_tasks *self, uint32_t number, uint32_t task)
{
    stage *in = &self->stage[number];
    if (self->at[task].waits_for_rank)
        return &in->preferred[preferred_rank(self, number, task)];
    return &in->queue[self->at[task].queue];
}

/* Moves the task from any state to IDLE. Returns its stage. */
static uint32_t leave(trm_tasks *self, uint32_t task)
{
    uint32_t number = trm_stages_find(self->stages, task);
    trm_soft_task *at = &self->at[task];
    need_rows(self, number);
    if (at->state == TRM_SOFT_QUEUED && !at->is_parked) {
        trm_task_list_remove(list_of(self, number, task), self->links, task);
        self->stage[number].is.waiting--;
        if (at->queue >= TRM_QUEUE_DEFERRED)
            at->queue = TRM_QUEUE_SUSPECT;
    }
    self->stage[number].is.running -= at->state == TRM_SOFT_RUNNING;
    at->state = TRM_SOFT_IDLE;
    at->is_parked = false;
    return number;
}

void trm_tasks_choose_queue(trm_tasks *self, uint32_t task, trm_queue_kind queue)
{
    assert(self->at[task].state != TRM_SOFT_QUEUED);
    self->at[task].queue = (uint8_t)queue;
}

void trm_tasks_queue(trm_tasks *self, uint32_t task, bool first)
{
    uint32_t number = leave(self, task);
    trm_soft_task *at = &self->at[task];
    at->state = TRM_SOFT_QUEUED;
    at->waits_for_rank = at->recalled = 0;
    if (self->stage[number].preferred && at->rank == TRM_RANK_NONE && at->queue == TRM_QUEUE_ORDINARY) {
        const trm_rank *rank = trm_ranks_at(self->ranks, preferred_rank(self, number, task));
        at->waits_for_rank = rank->state == TRM_RANK_ABSENT || trm_rank_works(rank);
    }
    trm_task_list *list = list_of(self, number, task);
    if (first && at->queue < TRM_QUEUE_DEFERRED) /* the other queues are in the order of time */
        trm_task_list_put_first(list, self->links, task);
    else
        trm_task_list_put(list, self->links, task);
    self->stage[number].is.waiting++;
    trm_ranks_all_want(self->ranks);
}

void trm_tasks_return(trm_tasks *self, uint32_t task, bool recalled, const char *why)
{
    trm_soft_task *at = &self->at[task];
    if (at->returns == TRM_TASK_RETURNS_MAX) {
        leave(self, task);
        trm_turn_end(self->turn, TRM_ENDING_FAIL, TRM_EPEER,
                     "%s task %u was requeued %u times; the last time %s",
                     trm_stages_kind_name(self->stages, task), trm_stages_number(self->stages, task),
                     TRM_TASK_RETURNS_MAX + 1, why);
        return;
    }
    at->returns++;
    trm_tasks_queue(self, task, true);
    at->recalled = recalled;
}

bool trm_tasks_hung(trm_tasks *self, uint32_t task)
{
    trm_soft_task *at = &self->at[task];
    if (at->hangs < HANGS_MAX)
        at->hangs++;
    return at->hangs < HANGS_MAX && at->hangs < self->turn->config->spec->attempts_max;
}

void trm_tasks_need_new_executor(trm_tasks *self, uint32_t task, bool after_others)
{
    self->at[task].failed_after_others |= after_others;
    self->at[task].needs_new_executor = true;
}

bool trm_tasks_lost(trm_tasks *self, uint32_t task, uint8_t returns)
{
    need_rows(self, trm_stages_find(self->stages, task));
    if (self->at[task].returns > TRM_TASK_RETURNS_MAX - returns)
        return false;
    self->at[task].returns += returns;
    return true;
}

void trm_tasks_take(trm_tasks *self, uint32_t task)
{
    assert(self->at[task].state == TRM_SOFT_QUEUED);
    leave(self, task);
}

void trm_tasks_found(trm_tasks *self, uint32_t task)
{
    self->stage[leave(self, task)].is.running++;
    self->at[task].state = TRM_SOFT_RUNNING;
}

uint32_t trm_tasks_start(trm_tasks *self, uint32_t task)
{
    trm_tasks_found(self, task);
    return self->at[task].attempts++;
}

uint32_t trm_tasks_start_another(trm_tasks *self, uint32_t task)
{
    assert(self->at[task].state == TRM_SOFT_RUNNING);
    return self->at[task].attempts++;
}

void trm_tasks_decide(trm_tasks *self, uint32_t task, trm_soft_state state, uint32_t rank, uint32_t attempt)
{
    assert(state > TRM_SOFT_RUNNING);
    leave(self, task);
    self->at[task].state = (uint8_t)state;
    self->at[task].rank = rank;
    self->at[task].attempt = attempt;
    self->at[task].was_out_of_reach = 0;
}

void trm_tasks_out_of_reach(trm_tasks *self, uint32_t task)
{
    assert(self->at[task].state == TRM_SOFT_FAILING);
    self->at[task].was_out_of_reach = 1;
}

void trm_tasks_rest(trm_tasks *self, uint32_t task)
{
    leave(self, task);
}

void trm_tasks_keep_from(trm_tasks *self, uint32_t task, uint32_t rank)
{
    assert(self->at[task].state != TRM_SOFT_QUEUED);
    self->at[task].rank = rank;
}

uint32_t trm_tasks_place_bit(const trm_tasks *self, uint32_t rank)
{
    return 1u << trm_ranks_place(self->ranks, rank) % 32;
}

void trm_tasks_failed_on(trm_tasks *self, uint32_t task, uint32_t rank)
{
    trm_task_history *history = &self->at[task].history;
    history->failed_in |= trm_tasks_place_bit(self, rank);
    history->failed_on = (uint16_t)rank;
    history->failed_ms = trm_turn_ms(self->turn);
}

void trm_tasks_leave_rank(trm_tasks *self, uint32_t rank)
{
    for (uint32_t i = 0; i < self->stages_count; i++) {
        trm_task_list *list = self->stage[i].preferred ? &self->stage[i].preferred[rank] : NULL;
        while (list && list->count) {
            uint32_t task = list->first;
            trm_task_list_remove(list, self->links, task);
            self->at[task].waits_for_rank = 0;
            trm_task_list_put(&self->stage[i].queue[TRM_QUEUE_ORDINARY], self->links, task);
        }
    }
}

uint32_t trm_tasks_first(const trm_tasks *self, uint32_t number, uint32_t rank)
{
    const stage *in = &self->stage[number];
    if (rank == TRM_RANK_NONE)
        return in->queue[TRM_QUEUE_ORDINARY].first;
    return in->preferred ? in->preferred[rank].first : TRM_TASK_NONE;
}

uint32_t trm_tasks_first_in(const trm_tasks *self, uint32_t number, trm_queue_kind queue)
{
    return number < self->stages_count ? self->stage[number].queue[queue].first : TRM_TASK_NONE;
}

uint32_t trm_tasks_count_in(const trm_tasks *self, uint32_t number, trm_queue_kind queue)
{
    return self->stage[number].queue[queue].count;
}

uint32_t trm_tasks_next(const trm_tasks *self, uint32_t task)
{
    return self->links[task].next;
}

uint32_t trm_tasks_preferring(const trm_tasks *self, uint32_t number, uint32_t rank)
{
    return self->stage[number].preferred ? self->stage[number].preferred[rank].count : 0;
}

/* ---- For --reuse ---- */

void trm_tasks_park(trm_tasks *self, uint32_t task)
{
    trm_tasks_take(self, task);
    self->at[task].state = TRM_SOFT_QUEUED;
    self->at[task].is_parked = true;
}

void trm_tasks_expect_more(trm_tasks *self, bool more)
{
    self->expects_more = more;
}

bool trm_tasks_are_expected(const trm_tasks *self)
{
    return self->expects_more;
}

void trm_tasks_begin_replays(trm_tasks *self, uint32_t number)
{
    self->stage[number].is.replays = true;
}

void trm_tasks_give_keys(trm_tasks *self, trm_tasks_key_giver *giver, const void *context)
{
    self->give_key = giver;
    self->key_context = context;
}

void trm_tasks_add_key(const trm_tasks *self, trm_order *order)
{
    if (self->give_key)
        self->give_key(self->key_context, order);
}

/* ---- Time ---------------------------------------------------------------------------------------- */

void trm_tasks_learn(trm_tasks *self, const trm_report *report)
{
    if (report->counters.value[TRM_COUNTER_MAP_TASKS_REUSED])
        return;
    if (trm_stages_shares_of(self->stages, report->task).width) /* it was only a replay */
        return;
    uint64_t ms = report->ended_ms > report->started_ms ? report->ended_ms - report->started_ms : 0;
    uint64_t us = ms ? (ms < TASK_MS_MAX ? ms : TASK_MS_MAX) * 1000 : TASK_US_MIN;
    trm_soft_stage *in = &self->stage[trm_stages_find(self->stages, report->task)].is;
    const uint64_t *counter = report->counters.value;
    uint64_t bytes = counter[TRM_COUNTER_SHUFFLE_LOCAL_BYTES] + counter[TRM_COUNTER_SHUFFLE_REMOTE_BYTES];
    uint64_t *mean = &in->task_us;
    in->run_bytes = *mean ? (in->run_bytes * 7 + bytes) / 8 : bytes;
    in->out_bytes = *mean ? (in->out_bytes * 7 + report->output[0].bytes) / 8 : report->output[0].bytes;
    *mean = *mean ? (*mean * 7 + us) / 8 : us;
    if (*mean < TASK_US_MIN)
        *mean = TASK_US_MIN;
    self->learnt_ns = self->turn->now_ns;
}

void trm_tasks_note_saved(trm_tasks *self, uint32_t task)
{
    if (task < self->tasks)
        self->has_saved = self->stage[trm_stages_find(self->stages, task)].is.saves = true;
}

bool trm_tasks_keep_progress(const trm_tasks *self)
{
    return self->has_saved || self->turn->config->spec->is_restartable;
}

uint64_t trm_tasks_learnt_ns(const trm_tasks *self)
{
    return self->learnt_ns;
}

static bool may_cache(const trm_tasks *self, uint32_t number)
{
    const trm_metadata *metadata = &self->turn->config->submission->metadata;
    const trm_stage *at = &self->stages->at[number];
    if (!trm_stages_may_cache(self->stages, number) || trm_turn_maps_by_records(self->turn, number))
        return false;
    const trm_metadata_job *job = &metadata->job[at->job];
    uint32_t source = trm_job_file_source(job, at->source);
    return job->data[at->source] || !trm_form_makes_cases(metadata->source[source].form.form);
}

static uint64_t input_bytes_of_a_task(const trm_tasks *self, uint32_t number)
{
    const trm_plan *plan = &self->turn->config->submission->plan;
    const trm_stage *at = &self->stages->at[number];
    uint32_t tasks = at->end - at->begin;
    if (trm_stages_reads_runs(self->stages, number))
        return self->stage[self->stage[number].is.last_round].is.run_bytes;
    return plan->begin && tasks ? (plan->begin[at->planned + tasks] - plan->begin[at->planned]) / tasks : 0;
}

/* A task that moves must decode its input again. */
uint32_t trm_tasks_pin_ms(const trm_tasks *self, uint32_t number)
{
    const trm_soft_stage *in = &self->stage[number].is, *last = &self->stage[in->last_round].is;
    if (!may_cache(self, number))
        return 0;
    uint64_t move_us = input_bytes_of_a_task(self, number) / 1000 * DECODING_NS_PER_BYTE;
    if ((in->task_us ? in->task_us : last->task_us) > MOVES_PER_TASK_MAX * move_us)
        return 0;
    return (uint32_t)trm_smaller(move_us / 1000, TRM_PIN_MS_MAX);
}

uint64_t trm_tasks_expected_us(const trm_tasks *self, uint32_t task)
{
    const trm_plan *plan = &self->turn->config->submission->plan;
    uint32_t number = trm_stages_find(self->stages, task);
    const trm_stage *in = &self->stages->at[number];
    uint64_t us = self->stage[number].is.task_us;
    if (in->kind != TRM_STAGE_MAP || in->begin == in->end || !plan->begin ||
        trm_turn_maps_by_records(self->turn, number) || trm_stages_reads_runs(self->stages, number))
        return us;
    uint32_t first = in->planned, map = first + task - in->begin;
    double all = (double)(plan->begin[first + in->end - in->begin] - plan->begin[first]);
    double bytes = (double)(plan->begin[map + 1] - plan->begin[map]);
    double share = all > 0 ? bytes * (in->end - in->begin) / all : 1;
    return share > 1 ? (uint64_t)((double)us * share) : us;
}

/* ---- Describing tasks ------------------------------------------------------------------------------ */

bool trm_task_piece(const trm_turn *turn, uint32_t task, trm_piece *out)
{
    const trm_stages *stages = &turn->job->stages;
    if (trm_stages_has(stages, task, TRM_STAGE_SAMPLE))
        task = trm_stages_sampled(stages, task);
    if (!trm_stages_has(stages, task, TRM_STAGE_MAP) ||
        !trm_stages_reads_files(stages, trm_stages_find(stages, task)))
        return false;
    uint32_t number = trm_stages_planned(stages, task);
    const trm_plan *plan = &turn->config->submission->plan;
    return number < plan->tasks && trm_plan_pieces(plan, number, 0, out, 1);
}

void trm_task_name(const trm_turn *turn, uint32_t task, char out[TRM_TASK_NAME_BYTES])
{
    trm_piece piece;
    const trm_stages *stages = &turn->job->stages;
    char job[TRM_JOB_LABEL_BYTES];
    int len = snprintf(out, TRM_TASK_NAME_BYTES, "%s task %u%s", trm_stages_kind_name(stages, task),
                       trm_stages_number(stages, task),
                       trm_stages_job_label(stages, job, &turn->config->submission->metadata, task));
    if (trm_task_piece(turn, task, &piece))
        snprintf(out + len, TRM_TASK_NAME_BYTES - (size_t)len, " ('%.400s' from byte %llu)", piece.file->path,
                 (unsigned long long)piece.offset + piece.window);
}
