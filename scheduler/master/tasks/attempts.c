/* See attempts.h. */
#include "scheduler/master/tasks/attempts.h"

#include <assert.h>
#include "runtime/base/array.h"
#include "runtime/base/sparse_array.h"

#include <stdlib.h>
#include <string.h>

typedef struct ended {
    uint32_t task, attempt;
} ended;

/* The attempts of one rank. */
typedef struct held {
    uint32_t first, last, count;
    ended *ended; /* to be acknowledged */
    uint32_t ended_count, ended_room;
    bool listed; /* the rank is in `telling` */
} held;

typedef struct stage_sum {
    uint32_t count, begun; /* attempts; those that have begun */
    uint32_t doubled;      /* tasks with two attempts */
} stage_sum;

struct trm_attempts {
    const trm_turn *turn;
    trm_ranks *ranks;
    trm_events *events;
    const trm_stages *stages;
    trm_running *at; /* free ones are linked by `next` */
    uint32_t room, used, free;
    uint32_t *of_task;     /* each task's first attempt */
    uint32_t stages_count; /* that the arrays have room for */
    held *of_rank;
    uint32_t *of_stage; /* attempts per stage and rank */
    stage_sum *stage;
    trm_stage_set busy; /* stages with attempts */
    uint32_t *telling;  /* ranks with ACKs to be sent */
    uint32_t telling_count;
    trm_attempts_added *added; /* may be NULL */
    void *context;
};

trm_status trm_attempts_create(trm_attempts **out, const trm_turn *turn, trm_ranks *ranks, trm_events *events,
                               trm_err *err)
{
    uint32_t count = turn->config->ranks;
    trm_attempts *self = calloc(1, sizeof *self);
    if (self) {
        *self = (trm_attempts){.turn = turn,
                               .ranks = ranks,
                               .events = events,
                               .stages = &turn->job->stages,
                               .free = TRM_RUNNING_NONE};
        self->of_rank = calloc(count, sizeof *self->of_rank);
        self->telling = malloc(count * sizeof *self->telling);
    }
    if (!self || !self->of_rank || !self->telling || !trm_attempts_grow(self)) {
        trm_attempts_destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for the attempts of %u tasks",
                           trm_stages_tasks(&turn->job->stages));
    }

    *out = self;
    return TRM_OK;
}

bool trm_attempts_grow(trm_attempts *self)
{
    size_t ranks = self->turn->config->ranks, stages = self->stages->count;
    if (!trm_sparse_array_grow((void **)&self->of_task, trm_stages_tasks(self->stages),
                               sizeof *self->of_task) ||
        !trm_sparse_array_grow((void **)&self->of_stage, stages, ranks * sizeof *self->of_stage) ||
        !trm_array_grow((void **)&self->stage, self->stages_count, stages, sizeof *self->stage))
        return false;
    self->stages_count = self->stages->count;
    return true;
}

void trm_attempts_watch(trm_attempts *self, trm_attempts_added *added, void *context)
{
    self->added = added;
    self->context = context;
}

void trm_attempts_release(trm_attempts *self, uint32_t stage)
{
    assert(!self->stage[stage].count);
    trm_sparse_array_clear(self->of_task, self->stages->at[stage].begin, self->stages->at[stage].end,
                           sizeof *self->of_task);
    trm_sparse_array_clear(self->of_stage, stage, stage + 1,
                           self->turn->config->ranks * sizeof *self->of_stage);
}

void trm_attempts_destroy(trm_attempts *self)
{
    if (!self)
        return;
    for (uint32_t i = 0; self->of_rank && i < self->turn->config->ranks; i++)
        free(self->of_rank[i].ended);
    free(self->at);
    trm_sparse_array_free(self->of_task);
    free(self->of_rank);
    trm_sparse_array_free(self->of_stage);
    free(self->stage);
    free(self->telling);
    free(self);
}

/* ---- Queries ----------------------------------------------------------------------------------- */

const trm_running *trm_attempts_at(const trm_attempts *self, uint32_t number)
{
    return &self->at[number];
}

uint32_t trm_attempts_of_rank(const trm_attempts *self, uint32_t rank)
{
    return self->of_rank[rank].first;
}

uint32_t trm_attempts_last_of_rank(const trm_attempts *self, uint32_t rank)
{
    return self->of_rank[rank].last;
}

uint32_t trm_attempts_of_task(const trm_attempts *self, uint32_t task)
{
    return self->of_task[task];
}

uint32_t trm_attempts_find(const trm_attempts *self, uint32_t task, uint32_t rank, uint32_t attempt)
{
    uint32_t at = self->of_task[task];
    while (at != TRM_RUNNING_NONE && (self->at[at].rank != rank || self->at[at].attempt != attempt))
        at = self->at[at].other;
    return at;
}

uint32_t trm_attempts_count(const trm_attempts *self, uint32_t rank)
{
    return self->of_rank[rank].count;
}

static uint32_t *count_of(const trm_attempts *self, uint32_t rank, uint32_t stage)
{
    return &self->of_stage[(size_t)stage * self->turn->config->ranks + rank];
}

uint32_t trm_attempts_count_of(const trm_attempts *self, uint32_t rank, uint32_t stage)
{
    return stage < self->stages_count ? *count_of(self, rank, stage) : 0; /* growing may have failed */
}

uint32_t trm_attempts_next_stage(const trm_attempts *self, uint32_t stage)
{
    return trm_stage_set_next(&self->busy, stage, self->stages->count);
}

uint32_t trm_attempts_doubled(const trm_attempts *self, uint32_t stage)
{
    return self->stage[stage].doubled;
}

bool trm_attempts_go_on(const trm_attempts *self, uint32_t stage)
{
    return trm_stage_set_has(&self->busy, stage) &&
           (self->stage[stage].begun || trm_table_has_inputs(self->turn->job, stage));
}

/* ---- Adding and removing -------------------------------------------------------------------------- */

static bool grow(trm_attempts *self)
{
    uint32_t room = self->room ? self->room * 2 : 256;
    trm_running *grown = realloc(self->at, room * sizeof *grown);
    if (!grown)
        return false;
    for (uint32_t i = room; i-- > self->room && i != TRM_RUNNING_NONE;) {
        grown[i].next = self->free;
        self->free = i;
    }
    self->at = grown;
    self->room = room;
    return true;
}

bool trm_attempts_reserve(trm_attempts *self, uint32_t count)
{
    while (self->room - self->used <= count)
        if (!grow(self))
            return false;
    return true;
}

/* Links two attempts of a task, and returns the earlier. A new master hears of them in any order. */
static uint32_t pair(trm_attempts *self, uint32_t known, uint32_t added)
{
    bool is_in_order = self->at[known].attempt <= self->at[added].attempt;
    uint32_t first = is_in_order ? known : added, second = is_in_order ? added : known;
    self->at[known].had_company = self->at[added].had_company = true;
    self->at[first].other = second;
    self->at[second].speculative = true;
    return first;
}

bool trm_attempts_add(trm_attempts *self, uint32_t task, uint32_t rank, uint32_t attempt)
{
    uint32_t first = self->of_task[task];
    if ((first != TRM_RUNNING_NONE && self->at[first].other != TRM_RUNNING_NONE) ||
        !trm_attempts_reserve(self, 1))
        return false;
    uint32_t number = self->free;
    held *of = &self->of_rank[rank];
    self->free = self->at[number].next;
    self->used++;
    self->at[number] = (trm_running){.task = task,
                                     .attempt = attempt,
                                     .rank = rank,
                                     .since_ms = trm_turn_ms(self->turn),
                                     .ordered_ms = trm_turn_ms(self->turn),
                                     .next = TRM_RUNNING_NONE,
                                     .previous = of->last,
                                     .other = TRM_RUNNING_NONE,
                                     .stage = trm_stages_find(self->stages, task)};
    *(of->last == TRM_RUNNING_NONE ? &of->first : &self->at[of->last].next) = number;
    of->last = number;
    of->count++;
    ++*count_of(self, rank, self->at[number].stage);
    self->stage[self->at[number].stage].count++;
    trm_stage_set_add(&self->busy, self->at[number].stage);
    self->stage[self->at[number].stage].doubled += first != TRM_RUNNING_NONE;
    self->of_task[task] = first == TRM_RUNNING_NONE ? number : pair(self, first, number);
    if (self->added)
        self->added(self->context, task, rank);
    return true;
}

void trm_attempts_remove(trm_attempts *self, uint32_t number)
{
    trm_running *at = &self->at[number];
    held *of = &self->of_rank[at->rank];
    *(at->previous == TRM_RUNNING_NONE ? &of->first : &self->at[at->previous].next) = at->next;
    *(at->next == TRM_RUNNING_NONE ? &of->last : &self->at[at->next].previous) = at->previous;
    of->count--;
    --*count_of(self, at->rank, at->stage);
    if (!--self->stage[at->stage].count)
        trm_stage_set_remove(&self->busy, at->stage);
    self->stage[at->stage].begun -= at->begun;
    uint32_t *first = &self->of_task[at->task];
    self->stage[at->stage].doubled -= self->at[*first].other != TRM_RUNNING_NONE;
    *(*first == number ? first : &self->at[*first].other) = at->other;
    at->next = self->free;
    self->free = number;
    self->used--;
}

void trm_attempts_note_abandoned(const trm_attempts *self, uint32_t number, const char *why)
{
    const trm_running *at = &self->at[number];
    if (!at->begun)
        return;
    uint64_t now_ms = self->turn->wall_ms, seen_ms = now_ms - (trm_turn_ms(self->turn) - at->seen_ms);
    bool still_runs = trm_ranks_at(self->ranks, at->rank)->state == TRM_RANK_READY;
    trm_report report = {.task = at->task,
                         .attempt = at->attempt,
                         .executor = at->executor,
                         .started_ms = seen_ms - at->ran_ms,
                         .ended_ms = still_runs ? now_ms : seen_ms};
    trm_events_abandoned(self->events, at->rank, &report, why);
}

void trm_attempts_note_all_abandoned(const trm_attempts *self, const char *why)
{
    for (uint32_t i = 0; i < self->turn->config->ranks; i++)
        for (uint32_t at = self->of_rank[i].first; at != TRM_RUNNING_NONE; at = self->at[at].next)
            trm_attempts_note_abandoned(self, at, why);
}

void trm_attempts_end(const trm_attempts *self, uint32_t rank, uint32_t task, uint32_t attempt)
{
    trm_order_encode(&(trm_order){.task = task, .attempt = attempt},
                     trm_ranks_frame(self->ranks, TRM_WIRE_CANCEL));
    trm_ranks_send(self->ranks, rank);
}

void trm_attempts_cancel(trm_attempts *self, uint32_t number)
{
    trm_running it = self->at[number];
    trm_attempts_note_abandoned(self, number, "it was cancelled in favour of another attempt");
    trm_attempts_remove(self, number);
    if (trm_ranks_at(self->ranks, it.rank)->state == TRM_RANK_READY)
        trm_attempts_end(self, it.rank, it.task, it.attempt);
}

void trm_attempts_cancel_all(trm_attempts *self, uint32_t task)
{
    while (self->of_task[task] != TRM_RUNNING_NONE)
        trm_attempts_cancel(self, self->of_task[task]);
}

void trm_attempts_recalled(trm_attempts *self, uint32_t number)
{
    self->at[number].recalled = true;
}

void trm_attempts_postponed(trm_attempts *self, uint32_t number)
{
    self->at[number].postponed++;
}

void trm_attempts_begun(trm_attempts *self, uint32_t from, const trm_begun *said)
{
    if (said->task >= trm_stages_tasks(self->stages))
        return;
    uint32_t number = trm_attempts_find(self, said->task, from, said->attempt);
    if (number == TRM_RUNNING_NONE)
        return;
    self->at[number].executor = said->executor;
    self->at[number].seen_ms = trm_turn_ms(self->turn);
    self->at[number].ran_ms = said->ms;
    self->at[number].idle_ms = said->idle_ms;
    self->at[number].has_own_files |= said->has_own_files;
    self->at[number].run_mib =
        said->run_bytes >> 20 < UINT32_MAX ? (uint32_t)(said->run_bytes >> 20) : UINT32_MAX;
    if (self->at[number].begun)
        return;
    self->at[number].begun = true;
    self->stage[self->at[number].stage].begun++;
    self->at[number].since_ms = trm_turn_ms(self->turn) - said->ms;
}

void trm_attempts_fetching(trm_attempts *self, uint32_t rank)
{
    for (uint32_t at = self->of_rank[rank].first; at != TRM_RUNNING_NONE; at = self->at[at].next)
        if (!self->at[at].begun && trm_stages_reads_runs(self->stages, self->at[at].stage)) {
            self->at[at].since_ms = trm_turn_ms(self->turn);
            self->at[at].fetching = true;
        }
}

void trm_attempts_forgive(trm_attempts *self)
{
    for (uint32_t i = 0; i < self->turn->config->ranks; i++)
        for (uint32_t at = self->of_rank[i].first; at != TRM_RUNNING_NONE; at = self->at[at].next)
            self->at[at].since_ms = trm_turn_ms(self->turn);
}

/* ---- Acknowledgements ------------------------------------------------------------------------------- */

void trm_attempts_acknowledge(trm_attempts *self, uint32_t rank, uint32_t task, uint32_t attempt)
{
    if (rank >= self->turn->config->ranks || trm_ranks_at(self->ranks, rank)->state != TRM_RANK_READY)
        return; /* if the rank comes back, it will ask again */
    held *of = &self->of_rank[rank];
    if (!TRM_RESERVE(of->ended, of->ended_room, of->ended_count + 1)) {
        trm_ranks_set_up(self->ranks, rank); /* the rank will report again */
        return;
    }
    of->ended[of->ended_count++] = (ended){task, attempt};
    if (!of->listed)
        self->telling[self->telling_count++] = rank;
    of->listed = true;
}

/* Sends as many ACKs as the rank's queue accepts. Returns whether all were sent. */
static bool tell(trm_attempts *self, uint32_t rank)
{
    held *of = &self->of_rank[rank];
    uint32_t at = 0;
    while (at < of->ended_count) {
        uint32_t left = of->ended_count - at,
                 count = left < TRM_RESYNC_FRAME_MAX ? left : TRM_RESYNC_FRAME_MAX;
        trm_writer *frame = trm_ranks_frame(self->ranks, TRM_WIRE_ACK);
        for (uint32_t i = 0; i < count; i++)
            trm_order_encode(
                &(trm_order){.task = of->ended[at + i].task, .attempt = of->ended[at + i].attempt}, frame);
        if (trm_ranks_send(self->ranks, rank) != TRM_OK)
            break;
        at += count;
    }
    of->ended_count -= at;
    if (at)
        memmove(of->ended, of->ended + at, of->ended_count * sizeof *of->ended);
    return of->ended_count == 0;
}

bool trm_attempts_step(trm_attempts *self, uint64_t *wake_ns)
{
    uint32_t due = self->telling_count, left = 0;
    for (uint32_t i = 0; i < due; i++) {
        uint32_t rank = self->telling[i];
        held *of = &self->of_rank[rank];
        if (trm_ranks_at(self->ranks, rank)->state != TRM_RANK_READY)
            of->ended_count = 0;
        of->listed = of->ended_count && !tell(self, rank);
        if (of->listed)
            self->telling[left++] = rank;
    }
    self->telling_count = left;
    if (left)
        trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
    return left < due;
}
