/* See replicas.h. */
#include "scheduler/master/data/replicas.h"

#include "runtime/base/diag.h"
#include "runtime/base/sparse_array.h"

#include <stdlib.h>

#define AHEAD_MAX 16u        /* outstanding COPY requests per rank */
#define ASKED_STEP_MAX 1024u /* COPY requests per step */
#define RANKS_LOOK_MAX 64u   /* ranks checked for capacity in a partial scan */
#define LOOK_STEP_MAX 32768u /* runs checked for lost replicas per step */
#define TRIES_MAX 3u         /* per run; after that it stays unreplicated */
#define SILENT_MS 60000u     /* timeout for a rank to answer any COPY */
#define PAUSE_MS 10000u      /* pause in requests to a rank after a failed copy */
#define LOOK_MS 20u          /* retry interval when no rank can take a copy */
#define ALONE_MS 1000u       /* retry interval when there is no second host */
#define UNHEARD_MS 20000u    /* timeout for a rank to report its replicas */

typedef enum copy_state {
    COPY_NONE = 0, /* no replica exists or is wanted */
    COPY_WANTED,
    COPY_ASKED,
    COPY_HELD,
    COPY_FAILED /* gave up after TRIES_MAX tries */
} copy_state;

typedef struct copy {
    uint32_t rank;       /* ASKED, HELD: the rank that copies or holds it */
    uint32_t next;       /* next task in the queue */
    uint32_t epoch;      /* in which the run was committed, as far as this master knows */
    uint32_t held_epoch; /* HELD: the epoch that the holder reported */
    uint8_t state : 3;   /* copy_state */
    uint8_t queued : 1;  /* in the queue, though its state may have changed */
    uint8_t failures : 4;
} copy;

typedef struct copier {          /* per-rank state */
    uint32_t asked;              /* outstanding COPY requests */
    uint64_t heard_ns, pause_ns; /* time of its last COPIED; end of its pause */
} copier;

struct trm_replicas {
    const trm_turn *turn;
    trm_events *events;
    trm_ranks *ranks;
    const trm_tasks *tasks;
    uint32_t count;
    copy *of;                    /* by task; NULL: replicas are not in use */
    copier *copier;              /* by rank */
    uint32_t first, last;        /* queue of wanted replicas */
    uint32_t turn_of;            /* the next rank to consider */
    bool has_room;               /* rank `turn_of` or one soon after may have capacity */
    uint32_t look_at, look_left; /* scan for lost replicas: next task, tasks left */
    uint64_t look_ns;            /* no scan of all ranks before this time */
    uint64_t silent_ns;          /* time of the next check for silent ranks */
    trm_replicas_sum sum;
    bool alone, said_failed; /* these warnings were already logged */
};

/* ---- Creation ---------------------------------------------------------------------------------- */

static const trm_table_task *known(const trm_replicas *self, uint32_t task)
{
    return &self->turn->job->task[task];
}

/* Skips the rest of a forgotten stage. */
static uint32_t next_task(const trm_replicas *self, uint32_t task)
{
    const trm_stages *stages = &self->turn->job->stages;
    return known(self, task)->state == TRM_TASK_FORGOTTEN ? stages->at[trm_stages_find(stages, task)].end
                                                          : task + 1;
}

/* Also true for a job resumed with --replicas 1: the previous launch may have left replicas. */
static bool are_of_use(const trm_replicas *self)
{
    bool any = self->turn->config->spec->replicas > 1;
    for (uint32_t i = 0; i < self->count && !any; i = next_task(self, i))
        any = known(self, i)->state == TRM_TASK_COMMITTED && known(self, i)->epoch != self->turn->epoch;
    return any;
}

trm_status trm_replicas_create(trm_replicas **out, const trm_turn *turn, trm_events *events, trm_ranks *ranks,
                               const trm_tasks *tasks, trm_err *err)
{
    trm_replicas *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for copies of runs");
    *self = (trm_replicas){.turn = turn,
                           .events = events,
                           .ranks = ranks,
                           .tasks = tasks,
                           .count = turn->job->parts_begin,
                           .first = TRM_TASK_NONE,
                           .last = TRM_TASK_NONE};
    if (!self->count || !are_of_use(self)) {
        *out = self;
        return TRM_OK;
    }
    trm_sparse_array_grow((void **)&self->of, self->count, sizeof *self->of);
    self->copier = calloc(turn->config->ranks, sizeof *self->copier);
    if (!self->of || !self->copier) {
        trm_replicas_destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for the copies of %u runs", turn->job->parts_begin);
    }
    for (uint32_t i = 0; i < self->count; i = next_task(self, i))
        if (known(self, i)->state != TRM_TASK_FORGOTTEN)
            self->of[i].epoch =
                known(self, i)->state == TRM_TASK_COMMITTED ? known(self, i)->epoch : (uint32_t)turn->epoch;
    *out = self;
    return TRM_OK;
}

bool trm_replicas_grow(trm_replicas *self)
{
    uint32_t count = self->turn->job->parts_begin;
    if (self->of) {
        if (!trm_sparse_array_grow((void **)&self->of, count, sizeof *self->of))
            return false;
        for (uint32_t i = self->count; i < count; i++)
            self->of[i] = (copy){.epoch = (uint32_t)self->turn->epoch};
    }
    self->count = count;
    return true;
}

bool trm_replicas_release(trm_replicas *self, uint32_t stage)
{
    const trm_stage *at = &self->turn->job->stages.at[stage];
    for (uint32_t i = at->begin; self->of && i < at->end; i++)
        if (self->of[i].queued || self->of[i].state == COPY_ASKED)
            return false;
    trm_sparse_array_clear(self->of, at->begin, at->end, sizeof *self->of);
    return true;
}

void trm_replicas_destroy(trm_replicas *self)
{
    if (!self)
        return;
    trm_sparse_array_free(self->of);
    free(self->copier);
    free(self);
}

bool trm_replicas_exist(const trm_replicas *self)
{
    return self->of != NULL;
}

const trm_replicas_sum *trm_replicas_sums(const trm_replicas *self)
{
    return &self->sum;
}

/* ---- Queries ------------------------------------------------------------------------------------- */

static bool is_live(const trm_replicas *self, uint32_t task)
{
    return trm_table_is_live(known(self, task), self->turn->epoch);
}

/* Runs that are kept only in case their readers' output is lost need no replica. */
static bool may_be_read(const trm_table_job *job, uint32_t stage)
{
    return job->use[stage] & (TRM_USE_NOW | TRM_USE_CURRENT) || trm_stage_set_has(&job->held, stage);
}

/* Samples are not replicated: they are read once, and soon. */
static bool is_kept_twice(const trm_replicas *self, uint32_t task)
{
    const trm_stages *stages = &self->turn->job->stages;
    uint32_t stage = trm_stages_find(stages, task);
    return self->turn->config->spec->replicas > 1 && stages->at[stage].partitions &&
           stages->at[stage].kind != TRM_STAGE_SAMPLE && may_be_read(self->turn->job, stage) &&
           !known(self, task)->dropped;
}

/* Whether rank `number` is on the same host as the run's current owner, so that both would be lost
 * together. */
static bool is_near(const trm_replicas *self, uint32_t task, uint32_t number)
{
    uint32_t rank = known(self, task)->rank;
    return is_live(self, task) && rank < self->turn->config->ranks &&
           trm_ranks_at(self->ranks, rank)->host == trm_ranks_at(self->ranks, number)->host;
}

static bool is_ready(const trm_replicas *self, uint32_t rank)
{
    return trm_rank_serves(trm_ranks_at(self->ranks, rank));
}

uint32_t trm_replicas_holder(const trm_replicas *self, uint32_t task)
{
    const copy *at = self->of ? &self->of[task] : NULL;
    if (!at || at->state != COPY_HELD || !is_ready(self, at->rank) || known(self, task)->dropped)
        return TRM_RANK_NONE;
    return is_live(self, task) && known(self, task)->rank == at->rank ? TRM_RANK_NONE : at->rank;
}

bool trm_replicas_is_under_way(const trm_replicas *self, uint32_t task)
{
    const copy *at = self->of ? &self->of[task] : NULL;
    return at && (at->state == COPY_ASKED || (at->state == COPY_WANTED && at->queued));
}

/* Ranks that have not resynced yet may hold replicas that an earlier master requested. */
bool trm_replicas_may_come(const trm_replicas *self)
{
    const trm_turn *turn = self->turn;
    if (!self->of || turn->config->spec->replicas < 2)
        return false;
    for (uint32_t i = 0; i < turn->config->ranks; i++) {
        const trm_rank *rank = trm_ranks_at(self->ranks, i);
        bool unheard = rank->state == TRM_RANK_READY && !rank->resynced &&
                       (!rank->resync_ns || turn->now_ns < rank->resync_ns + UNHEARD_MS * TRM_NS_PER_MS);
        if (unheard || (rank->state == TRM_RANK_ABSENT && turn->follows))
            return true;
    }
    return false;
}

uint64_t trm_replicas_missing(const trm_replicas *self)
{
    uint64_t missing = 0;
    const trm_table_job *job = self->turn->job;
    for (uint32_t stage = job->stages.count; self->of && trm_stage_set_previous(&job->active, &stage);)
        for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end && i < self->count;
             i++) {
            bool has_one = self->of[i].state == COPY_HELD && self->of[i].held_epoch == self->turn->epoch;
            missing += known(self, i)->state == TRM_TASK_COMMITTED && trm_table_has_file(known(self, i)) &&
                       !has_one && is_kept_twice(self, i);
        }
    return missing;
}

/* ---- The queue ------------------------------------------------------------------------------------ */

static void enqueue(trm_replicas *self, uint32_t task)
{
    copy *at = &self->of[task];
    if (at->queued)
        return;
    at->queued = true;
    at->next = TRM_TASK_NONE;
    *(self->last == TRM_TASK_NONE ? &self->first : &self->of[self->last].next) = task;
    self->last = task;
}

static void queue(trm_replicas *self, uint32_t task)
{
    self->of[task].state = COPY_WANTED;
    enqueue(self, task);
}

static void unqueue_first(trm_replicas *self)
{
    uint32_t task = self->first;
    self->first = self->of[task].next;
    if (self->first == TRM_TASK_NONE)
        self->last = TRM_TASK_NONE;
    self->of[task].queued = false;
}

/* Resets the replica's state and stops waiting for any outstanding request. */
static void clear(trm_replicas *self, copy *at)
{
    if (at->state == COPY_ASKED && self->copier[at->rank].asked)
        self->copier[at->rank].asked--;
    at->state = COPY_NONE;
}

void trm_replicas_forget(trm_replicas *self, uint32_t task)
{
    if (!self->of)
        return;
    clear(self, &self->of[task]);
    self->of[task].epoch = (uint32_t)self->turn->epoch;
}

void trm_replicas_want(trm_replicas *self, uint32_t task)
{
    copy *at = self->of ? &self->of[task] : NULL;
    if (!at || !trm_table_has_file(known(self, task)))
        return;
    bool has_one = at->state == COPY_HELD || at->state == COPY_ASKED;
    if (has_one && !is_near(self, task, at->rank)) {
        enqueue(self, task); /* renew it if necessary */
        return;
    }
    clear(self, at);
    at->failures = 0;
    if (is_kept_twice(self, task))
        queue(self, task);
}

/* Requests a new replica if the rank that holds it or was asked for it is gone or silent. */
static void look_at(trm_replicas *self, uint32_t task)
{
    copy *at = &self->of[task];
    if (at->state != COPY_HELD && at->state != COPY_ASKED)
        return;
    bool silent = at->state == COPY_ASKED && !self->copier[at->rank].asked;
    if (is_ready(self, at->rank) && !silent)
        return;
    at->state = COPY_NONE;
    trm_replicas_want(self, task);
}

static void look_step(trm_replicas *self, uint64_t *wake_ns)
{
    for (uint32_t i = 0; i < LOOK_STEP_MAX && self->look_left; i++, self->look_left--) {
        look_at(self, self->look_at);
        self->look_at = (self->look_at + 1) % self->count;
    }
    if (self->look_left)
        trm_wake_at(wake_ns, self->turn->now_ns);
}

void trm_replicas_rank_left(trm_replicas *self, uint32_t rank)
{
    if (!self->of)
        return;
    self->copier[rank].asked = 0;
    self->look_left = self->count;
}

/* ---- COPIED --------------------------------------------------------------------------------------- */

/* Whether the reported replica matches the run in the table. */
static bool is_of_run(const trm_replicas *self, const trm_copied *it)
{
    const trm_table_task *task = known(self, it->task);
    bool same =
        task->state == TRM_TASK_COMMITTED && task->attempt == it->attempt && !task->empty && !task->dropped;
    return same && (it->epoch == self->of[it->task].epoch ||
                    (it->epoch == self->turn->epoch && task->epoch == self->turn->epoch));
}

static void failed(trm_replicas *self, uint32_t from, const trm_copied *it)
{
    copy *at = &self->of[it->task];
    const char *why =
        it->status == TRM_ENOSPACE ? "scratch is full there" : "it cannot be fetched from its host";
    self->copier[from].pause_ns = trm_turn_in(self->turn, PAUSE_MS);
    trm_debug("rank %u cannot copy the run of task %u: %s", from, it->task, why);
    if (++at->failures < TRIES_MAX) {
        queue(self, it->task);
        return;
    }
    at->state = COPY_FAILED;
    if (!self->said_failed) {
        trm_warn("--replicas 2: a map output could not be copied to a second host: %s; the job continues",
                 why);
        trm_events_why(self->events, "copy_failed", why);
    }
    self->said_failed = true;
}

static void copied(trm_replicas *self, uint32_t from, const trm_copied *it)
{
    copy *at = &self->of[it->task];
    uint64_t epoch = self->turn->epoch;
    bool asked = at->state == COPY_ASKED && at->rank == from && it->epoch == epoch;
    if (asked)
        clear(self, at);
    bool renewed =
        at->state == COPY_HELD && at->rank == from && at->held_epoch != epoch && it->epoch == epoch;
    if (!is_of_run(self, it)) {
        if (asked)
            queue(self, it->task); /* the run has been recomputed meanwhile */
    } else if (it->status != TRM_OK) {
        if (asked || renewed)
            failed(self, from, it);
    } else if (renewed) {
        at->held_epoch = (uint32_t)epoch;
    } else if (at->state != COPY_HELD && !is_near(self, it->task, from)) {
        clear(self, at);
        at->state = COPY_HELD;
        at->rank = from;
        at->held_epoch = (uint32_t)it->epoch;
        enqueue(self, it->task);
        self->sum.made += asked;
        self->sum.bytes += asked ? it->bytes : 0;
    }
}

void trm_replicas_copied(trm_replicas *self, uint32_t from, const trm_copied *it)
{
    if (!self->of || it->task >= self->count)
        return;
    self->copier[from].heard_ns = self->turn->now_ns;
    self->turn_of = from;
    self->has_room = true; /* start the next search at this rank */
    if (is_ready(self, from))
        copied(self, from, it);
}

/* ---- COPY ------------------------------------------------------------------------------------------ */

/* Searches the next `look` ranks, round robin, for one that is on a different host from the run and has
 * capacity. Returns TRM_RANK_NONE if there is none. *may_be: a second host may exist. */
static uint32_t copier_for(trm_replicas *self, uint32_t task, uint32_t look, bool *may_be)
{
    uint32_t ranks = self->turn->config->ranks;
    *may_be = look < ranks;
    for (uint32_t i = 0; i < look; i++) {
        uint32_t number = (self->turn_of + i) % ranks;
        const trm_rank *rank = trm_ranks_at(self->ranks, number);
        const copier *at = &self->copier[number];
        bool near = is_near(self, task, number);
        if (rank->state == TRM_RANK_ABSENT || (rank->state == TRM_RANK_READY && !near))
            *may_be = true;
        if (!trm_rank_works(rank) || !rank->resynced || rank->setup_due ||
            self->turn->now_ns < at->pause_ns || at->asked >= AHEAD_MAX || near)
            continue;
        self->turn_of = (number + 1) % ranks;
        return number;
    }
    return TRM_RANK_NONE;
}

static bool send_copy(trm_replicas *self, uint32_t to, const trm_copy *what)
{
    trm_copy_encode(what, trm_ranks_frame(self->ranks, TRM_WIRE_COPY));
    return trm_ranks_send(self->ranks, to) == TRM_OK;
}

static bool ask(trm_replicas *self, uint32_t task, uint32_t to)
{
    trm_copy what = {.task = task, .attempt = known(self, task)->attempt, .rank = known(self, task)->rank};
    if (!send_copy(self, to, &what))
        return false;
    if (!self->copier[to].asked++)
        self->copier[to].heard_ns = self->turn->now_ns;
    self->of[task].state = COPY_ASKED;
    self->of[task].rank = to;
    return true;
}

/* Asks the holder to keep its replica from an earlier launch as one of this launch. */
static bool renew(trm_replicas *self, uint32_t task)
{
    const copy *at = &self->of[task];
    return send_copy(
        self, at->rank,
        &(trm_copy){
            .task = task, .attempt = known(self, task)->attempt, .rank = at->rank, .epoch = at->held_epoch});
}

/* Warns once per launch. After a failover, the new master warns only if the launch has had a second host. */
static void say_alone(trm_replicas *self)
{
    static const char why[] = "there is no second host to keep copies on";
    if (self->alone)
        return;
    self->alone = true;
    if (self->turn->follows && trm_ranks_sums(self->ranks)->hosts < 2)
        return;
    trm_warn("--replicas 2: %s; the job continues without replicas", why);
    trm_events_why(self->events, "copies_alone", why);
}

/* Reassigns the COPY requests of ranks that do not answer them. */
static void forget_silent(trm_replicas *self)
{
    self->silent_ns = trm_turn_in(self->turn, PAUSE_MS);
    for (uint32_t i = 0; i < self->turn->config->ranks; i++) {
        copier *at = &self->copier[i];
        if (!at->asked || self->turn->now_ns <= at->heard_ns + SILENT_MS * TRM_NS_PER_MS)
            continue;
        trm_debug("rank %u has not reported on the replicas requested from it", i);
        at->pause_ns = trm_turn_in(self->turn, PAUSE_MS);
        trm_replicas_rank_left(self, i);
    }
}

/* Whether the run is committed in this launch and its location is not in question. */
static bool is_settled(const trm_replicas *self, uint32_t task)
{
    return is_live(self, task) && trm_tasks_at(self->tasks, task)->state == TRM_SOFT_IDLE;
}

static bool is_older(const trm_replicas *self, const copy *at)
{
    return at->state == COPY_HELD && at->held_epoch != self->turn->epoch && is_ready(self, at->rank);
}

/* Requests or renews the replica for the head of the queue, if needed. Returns false if the task must
 * wait. */
static bool serve(trm_replicas *self, uint32_t task, uint32_t look, bool *may_be)
{
    const copy *at = &self->of[task];
    if (!is_settled(self, task))
        return true;
    if (is_older(self, at))
        return renew(self, task);
    if (at->state != COPY_WANTED || !is_kept_twice(self, task))
        return true;
    uint32_t to = copier_for(self, task, look, may_be);
    return to != TRM_RANK_NONE && ask(self, task, to);
}

/* Scanning all ranks for every replica would be too costly, so a full scan is only periodic. In between, a
 * short scan starts at the rank that reported last. */
static bool ask_step(trm_replicas *self, uint64_t *wake_ns)
{
    uint32_t ranks = self->turn->config->ranks;
    bool any = false, all = self->turn->now_ns >= self->look_ns, go_on = all || self->has_room;
    uint32_t look = all || ranks < RANKS_LOOK_MAX ? ranks : RANKS_LOOK_MAX;
    for (unsigned i = 0; go_on && self->first != TRM_TASK_NONE && i < ASKED_STEP_MAX; i++) {
        bool may_be = true;
        if (serve(self, self->first, look, &may_be)) {
            unqueue_first(self);
            any = true;
            continue;
        }
        if (!may_be)
            say_alone(self);
        if (all)
            self->look_ns = trm_turn_in(self->turn, may_be ? LOOK_MS : ALONE_MS);
        go_on = self->has_room = false;
    }
    if (self->first != TRM_TASK_NONE)
        trm_wake_at(wake_ns, self->look_ns);
    return any;
}

bool trm_replicas_step(trm_replicas *self, bool settled, uint64_t *wake_ns)
{
    if (!self->of)
        return false;
    look_step(self, wake_ns);
    if (!settled || self->look_left || self->turn->config->spec->replicas < 2)
        return false;
    if (self->turn->now_ns >= self->silent_ns)
        forget_silent(self);
    return ask_step(self, wake_ns);
}
