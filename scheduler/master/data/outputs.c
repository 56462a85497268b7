/* See outputs.h. */
#include "scheduler/master/data/outputs.h"

#include "runtime/base/array.h"
#include "runtime/base/diag.h"

#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/base/sparse_array.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REFS_MAX 4096u           /* runs per LOST or MOVE command */
#define LOOK_STEP_MAX 32768u     /* tasks checked per step for runs of lost ranks */
#define UNREADABLE_MAX 10u       /* times that an unreadable run is replaced before the job fails */
#define RECOVER_SILENT_MS 60000u /* timeout for a silent rank that is taking over stores */
#define STORE_BUCKETS 4096u      /* a power of 2; a resume may have one store per earlier rank */

struct trm_left_store {
    struct trm_left_store *next, *previous;
    struct trm_left_store *next_hashed; /* in its bucket */
    uint64_t epoch;                     /* epoch of the store's owner */
    uint32_t rank;                      /* rank of the store's owner */
    uint32_t adopter;                   /* TRM_RANK_NONE: nobody yet */
    bool sent;
    bool late;           /* a run was added after RECOVER; its reply may have been missed */
    bool gone;           /* the remaining runs are lost: use replicas or recompute */
    trm_task_list tasks; /* tasks in state TRM_SOFT_RECOVERED */
    char host[TRM_HOST_NAME_BYTES];
    char path[TRM_STORE_PATH_BYTES];
};

/* UNSAVED is a loss that a checkpoint has found and announced. */
typedef enum cause { LOST, UNSAVED, ADOPTED, REPLICA, RESTORED } cause;
static const char *const event_of[] = {"lost", "lost", "adopted", "copies_used", NULL};

typedef struct change { /* to be proposed */
    uint32_t task;
    uint32_t rank; /* the run's new owner; TRM_RANK_NONE: the run is lost */
    cause cause;
} change;

struct trm_outputs {
    const trm_turn *turn;
    trm_events *events;
    trm_proposals *proposals;
    trm_ranks *ranks;
    trm_tasks *tasks;
    trm_replicas *replicas;
    trm_locations *locations;

    trm_left_store *stores;
    trm_left_store *bucket[STORE_BUCKETS]; /* by epoch and path */
    /* time of the last RECOVER or RECOVERED; per rank, because a rank takes over one store at a time, and a
     * large one is slow */
    uint64_t *heard_ns;
    trm_task_link *links;        /* for the stores' task lists; NULL until needed */
    uint32_t look_at, look_left; /* scan for unreachable runs: next task, tasks left */
    change *changes;
    uint32_t changes_count, changes_room;
    uint64_t replicas_used;
    trm_restores restores;
    bool has_lost, repeat_said, change_said;
};

static const trm_table_task *known(const trm_outputs *self, uint32_t task)
{
    return &self->turn->job->task[task];
}

/* Whether the task's output is a run. */
static bool has_run(const trm_outputs *self, uint32_t task)
{
    const trm_stages *stages = &self->turn->job->stages;
    uint32_t stage = trm_stages_find(stages, task);
    return stage < stages->count && stages->at[stage].partitions;
}

static bool is_of_use(const trm_outputs *self, uint32_t task)
{
    const trm_table_job *job = self->turn->job;
    return trm_table_may_want(job, trm_stages_find(&job->stages, task));
}

static bool is_wanted(const trm_outputs *self, uint32_t task)
{
    const trm_table_job *job = self->turn->job;
    return trm_table_wants(job, trm_stages_find(&job->stages, task));
}

static bool is_live(const trm_outputs *self, uint32_t task)
{
    return trm_table_is_live(known(self, task), self->turn->epoch);
}

static bool is_idle(const trm_outputs *self, uint32_t task)
{
    return trm_tasks_at(self->tasks, task)->state == TRM_SOFT_IDLE;
}

static void no_memory(const trm_outputs *self)
{
    trm_turn_end(self->turn, TRM_ENDING_UNABLE, TRM_ENOMEM, "no memory to track map outputs");
}

trm_locations *trm_outputs_locations(const trm_outputs *self)
{
    return self->locations;
}

/* ---- Changes ---------------------------------------------------------------------------------------- */

static void propose(trm_outputs *self, uint32_t task, uint32_t rank, cause why)
{
    if (!TRM_RESERVE(self->changes, self->changes_room, self->changes_count + 1)) {
        no_memory(self);
        return;
    }
    self->changes[self->changes_count++] = (change){task, rank, why};
    trm_tasks_decide(self->tasks, task, rank == TRM_RANK_NONE ? TRM_SOFT_FAILING : TRM_SOFT_PREPARED, rank,
                     known(self, task)->attempt);
}

static void lose(trm_outputs *self, uint32_t task)
{
    if (!trm_tasks_lost(self->tasks, task, 1)) {
        trm_turn_end(self->turn, TRM_ENDING_FAIL, TRM_EIO, "the output of %s task %u was lost %u times",
                     trm_stages_kind_name(&self->turn->job->stages, task),
                     trm_stages_number(&self->turn->job->stages, task), TRM_TASK_RETURNS_MAX + 1);
        return;
    }
    propose(self, task, TRM_RANK_NONE, LOST);
    if (is_live(self, task) && trm_turn_runs(self->turn))
        trm_tasks_out_of_reach(self->tasks, task);
}

static void give_up_reading(const trm_outputs *self, uint32_t task, uint32_t reader, uint32_t owner)
{
    char name[TRM_TASK_NAME_BYTES];
    const char *store = trm_ranks_at(self->ranks, owner)->run_store;
    trm_task_name(self->turn, task, name);
    trm_turn_end(self->turn, TRM_ENDING_FAIL, TRM_EIO,
                 "the output of %s stays unreadable although it was made again; the last time, rank %u on %s "
                 "could not read it "
                 "from %s on %s: check that disk, or choose another --scratch",
                 name, reader, trm_ranks_host(self->ranks, reader), store ? store : "scratch",
                 trm_ranks_host(self->ranks, owner));
}

/* Replaces the run with its replica on `rank`. */
static void move(trm_outputs *self, uint32_t task, uint32_t rank)
{
    self->replicas_used++;
    propose(self, task, rank, REPLICA);
}

static void restore(trm_outputs *self, uint32_t task)
{
    trm_replicas_forget(self->replicas, task);
    trm_tasks_decide(self->tasks, task, TRM_SOFT_RESTORING, TRM_RANK_NONE, known(self, task)->attempt);
    trm_restores_add(&self->restores, task);
}

bool trm_outputs_restored(trm_outputs *self, uint32_t from, const trm_transferred *answer)
{
    trm_restore_outcome outcome = trm_restores_answered(&self->restores, from, answer);
    if (outcome == TRM_RESTORE_DONE)
        propose(self, answer->of.task, from, RESTORED);
    if (outcome == TRM_RESTORE_UNREADABLE)
        propose(self, answer->of.task, TRM_RANK_NONE, LOST);
    return outcome != TRM_RESTORE_UNKNOWN;
}

static bool repeats_tasks(const trm_table_job *job)
{
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);)
        if (trm_table_wants(job, i) && job->stage[i].committed < job->stage[i].counted)
            return true;
    return false;
}

/* A resumed launch has announced its finished tasks, so it must also say if they run again. */
static void say_repeat(trm_outputs *self)
{
    if (self->turn->epoch == 1 || !self->has_lost || self->repeat_said || !repeats_tasks(self->turn->job))
        return;
    if (trm_metadata_stores_tasks(&self->turn->config->submission->metadata)) /* they come from the store */
        return;
    self->repeat_said = true;
    bool has_rounds = trm_table_has_driver(self->turn->job);
    trm_warn("repeating finished %s: their output in scratch is gone, on a host that cannot be reached, or "
             "of another release",
             has_rounds ? "tasks, and the earlier rounds that lead to them" : "tasks");
}

bool trm_outputs_were_missing(const trm_outputs *self)
{
    return self->repeat_said || self->restores.has_announced;
}

/* Proposes one command for consecutive changes with the same new owner. Returns the index after them. */
static uint32_t propose_some(trm_outputs *self, uint32_t at)
{
    const change *first = &self->changes[at];
    bool lost = first->rank == TRM_RANK_NONE;
    trm_writer *out = trm_proposals_begin(self->proposals, lost ? TRM_COMMAND_LOST : TRM_COMMAND_MOVE);
    uint32_t end = at, previous = 0;
    trm_put_varint(out, self->turn->epoch);
    if (!lost)
        trm_put_varint(out, first->rank);
    for (; end < self->changes_count && end - at < REFS_MAX; end++) {
        const change *next = &self->changes[end];
        if (next->rank != first->rank || next->cause != first->cause)
            break;
        const trm_table_task *task = known(self, next->task);
        trm_output_ref_encode(
            &(trm_output_ref){.epoch = task->epoch, .task = next->task, .attempt = task->attempt}, &previous,
            out);
    }
    self->has_lost |= first->cause == LOST;
    if (event_of[first->cause])
        trm_events_count(self->events, event_of[first->cause], end - at);
    trm_proposals_end(self->proposals);
    return end;
}

static bool changes_step(trm_outputs *self)
{
    bool any = self->changes_count;
    for (uint32_t at = 0; at < self->changes_count;)
        at = propose_some(self, at);
    self->changes_count = 0;
    return any;
}

/* Schedules one scan of all tasks for runs left by lost ranks and earlier launches. The scan is spread over
 * several steps. */
static void look_again(trm_outputs *self)
{
    self->look_left = self->turn->job->parts_begin;
}

void trm_outputs_lost(trm_outputs *self, const trm_output_ref *ref)
{
    if (ref->task >= self->turn->job->parts_begin ||
        trm_tasks_at(self->tasks, ref->task)->state != TRM_SOFT_FAILING)
        return;
    trm_tasks_rest(self->tasks, ref->task);
    const trm_table_task *was = known(self, ref->task);
    look_again(self); /* its inputs may be needed again; after FORGET, the table may have refused */
    if (was->state != TRM_TASK_PENDING)
        return;
    /* A working rank that has lost a run may have a bad disk, and lose the next one too. */
    bool suspect = !was->dropped && was->epoch == self->turn->epoch &&
                   was->rank < self->turn->config->ranks &&
                   trm_rank_works(trm_ranks_at(self->ranks, was->rank));
    trm_tasks_keep_from(self->tasks, ref->task, suspect ? was->rank : TRM_RANK_NONE);
    trm_tasks_queue(self->tasks, ref->task, true);
}

/* ---- Reports of unreadable runs ---------------------------------------------------------------------- */

static void replace(trm_outputs *self, uint32_t task, uint32_t from, cause why)
{
    uint32_t holder = trm_replicas_holder(self->replicas, task);
    if (holder == TRM_RANK_NONE && trm_replicas_may_come(self->replicas))
        return; /* the rank will complain again */
    /* The checkpoint may have a copy of the damage, so it is tried only once. */
    bool is_first = trm_tasks_at(self->tasks, task)->returns < TRM_TASK_RETURNS_MAX / UNREADABLE_MAX;
    if (!trm_tasks_lost(self->tasks, task, TRM_TASK_RETURNS_MAX / UNREADABLE_MAX))
        give_up_reading(self, task, from, known(self, task)->rank);
    else if (holder != TRM_RANK_NONE)
        move(self, task, holder);
    else if (is_first && known(self, task)->saved)
        restore(self, task);
    else
        propose(self, task, TRM_RANK_NONE, why);
}

void trm_outputs_complaint(trm_outputs *self, uint32_t from, const trm_output_at *at)
{
    uint32_t task = at->task, ranks = self->turn->config->ranks;
    if (!has_run(self, task) || !is_live(self, task) || !is_idle(self, task) || known(self, task)->empty)
        return; /* already known and being handled */
    if (known(self, task)->is_logged) {
        if (known(self, task)->attempt != at->attempt)
            trm_locations_tell_one(self->locations, task, from);
        else if (trm_tasks_lost(self->tasks, task, TRM_TASK_RETURNS_MAX / UNREADABLE_MAX))
            propose(self, task, TRM_RANK_NONE, LOST);
        else
            give_up_reading(self, task, from, from);
        return;
    }
    uint32_t has_it = known(self, task)->rank;
    const trm_rank *rank = has_it < ranks ? trm_ranks_at(self->ranks, has_it) : NULL;
    if (rank && (rank->state == TRM_RANK_ABSENT || trm_rank_has_left(rank)))
        return; /* the owner may still come; else its store is taken over */
    if (known(self, task)->attempt != at->attempt || has_it != at->rank) {
        trm_locations_tell_one(self->locations, task, from); /* the run has moved */
        return;
    }
    if (!is_of_use(self, task))
        return;
    trm_debug("rank %u cannot read the output of task %u on rank %u", from, task, at->rank);
    replace(self, task, from, LOST);
}

bool trm_outputs_unreadable(trm_outputs *self, uint32_t from, const trm_transfer *run)
{
    const trm_table_task *at = known(self, run->task);
    uint8_t use = self->turn->job->use[trm_stages_find(&self->turn->job->stages, run->task)];
    if (!(use & (TRM_USE_NOW | TRM_USE_CURRENT)))
        return false;
    if (!is_live(self, run->task) || !is_idle(self, run->task))
        return false;
    if (at->attempt != run->attempt || at->rank != from)
        return false;
    replace(self, run->task, from, UNSAVED);
    return !is_idle(self, run->task);
}

/* ---- Stores that are to be taken over -------------------------------------------------------------- */

static trm_left_store **bucket_of(trm_outputs *self, uint64_t epoch, const char *path)
{
    return &self->bucket[trm_crc32c((uint32_t)epoch, path, strlen(path)) & (STORE_BUCKETS - 1)];
}

static trm_left_store *store_of(trm_outputs *self, uint64_t epoch, uint32_t rank, const char *host,
                                const char *path)
{
    trm_left_store **bucket = bucket_of(self, epoch, path);
    for (trm_left_store *at = *bucket; at; at = at->next_hashed)
        if (at->epoch == epoch && at->rank == rank)
            return at;
    trm_left_store *made = calloc(1, sizeof *made);
    if (!made)
        return NULL;
    *made = (trm_left_store){
        .next = self->stores, .next_hashed = *bucket, .epoch = epoch, .rank = rank, .adopter = TRM_RANK_NONE};
    made->tasks = TRM_TASK_LIST_EMPTY;
    snprintf(made->host, sizeof made->host, "%s", host);
    snprintf(made->path, sizeof made->path, "%s", path);
    if (made->next)
        made->next->previous = made;
    self->stores = *bucket = made;
    return made;
}

static void store_free(trm_outputs *self, trm_left_store *gone)
{
    trm_left_store **at = bucket_of(self, gone->epoch, gone->path);
    while (*at != gone)
        at = &(*at)->next_hashed;
    *at = gone->next_hashed;
    *(gone->previous ? &gone->previous->next : &self->stores) = gone->next;
    if (gone->next)
        gone->next->previous = gone->previous;
    free(gone);
}

/* Adds the task's run to those to take over from `store`. False: no memory. */
static bool store_put(trm_outputs *self, trm_left_store *store, uint32_t task)
{
    if (!store ||
        !trm_sparse_array_grow((void **)&self->links, self->turn->job->parts_begin, sizeof *self->links))
        return false;
    trm_task_list_put(&store->tasks, self->links, task);
    trm_tasks_decide(self->tasks, task, TRM_SOFT_RECOVERED, store->rank, known(self, task)->attempt);
    return true;
}

static uint32_t store_take(trm_outputs *self, trm_left_store *store, uint32_t task)
{
    trm_task_list_remove(&store->tasks, self->links, task);
    trm_tasks_rest(self->tasks, task);
    return task;
}

/* Whether the store's owner is back and serves its runs again. */
static bool is_back(const trm_outputs *self, const trm_left_store *store)
{
    return store->epoch == self->turn->epoch && trm_rank_serves(trm_ranks_at(self->ranks, store->rank));
}

/* Gives up on the store's remaining runs: uses replicas or the checkpoint, and recomputes the rest. */
static void give_up(trm_outputs *self, trm_left_store *store)
{
    while (store->tasks.count && is_back(self, store))
        store_take(self, store, store->tasks.first);
    if (store->tasks.count)
        trm_debug("%u runs of rank %u, launch %llu, on %s are gone", store->tasks.count, store->rank,
                  (unsigned long long)store->epoch, store->host);
    while (store->tasks.count && trm_turn_runs(self->turn)) {
        uint32_t task = store_take(self, store, store->tasks.first);
        uint32_t holder = trm_replicas_holder(self->replicas, task);
        if (!is_of_use(self, task))
            continue;
        if (holder != TRM_RANK_NONE)
            move(self, task, holder);
        else if (!known(self, task)->saved)
            lose(self, task);
        else if (is_wanted(self, task))
            restore(self, task);
    }
}

/* Whether unknown replicas may still be reported, by ranks or from stores that are being taken over. */
static bool replicas_may_come(const trm_outputs *self)
{
    for (const trm_left_store *at = self->stores; at && trm_replicas_exist(self->replicas); at = at->next)
        if (!at->gone)
            return true;
    return trm_replicas_may_come(self->replicas);
}

/* Treats the runs that were not found in the store as lost. False: postponed, because a replica may still be
 * reported. */
static bool store_gone(trm_outputs *self, trm_left_store *store)
{
    store->gone = true;
    if (store->tasks.count && replicas_may_come(self))
        return false;
    give_up(self, store);
    return true;
}

/* ---- Outputs that derive from a replaced run --------------------------------------------------------- */

static void say_change(trm_outputs *self, uint32_t repeat)
{
    char name[TRM_TASK_NAME_BYTES];
    if (self->change_said)
        return;
    self->change_said = true;
    trm_task_name(self->turn, repeat, name);
    trm_info("%s may have emitted other pairs when it was repeated, so the tasks that have read it run again",
             name);
}

static void leave_store(trm_outputs *self, uint32_t task)
{
    trm_left_store *store = self->stores;
    while (store->epoch != known(self, task)->epoch || store->rank != known(self, task)->rank)
        store = store->next;
    store_take(self, store, task);
}

/* A task whose run is being moved, restored or declared lost is queued when the table refuses that. */
void trm_outputs_withdrawn(trm_outputs *self, uint32_t task, uint32_t repeat)
{
    say_change(self, repeat);
    look_again(self); /* its other inputs are needed again */
    if (trm_tasks_at(self->tasks, task)->state == TRM_SOFT_RECOVERED)
        leave_store(self, task);
    if (!is_idle(self, task))
        return;
    trm_tasks_rest(self->tasks, task); /* brings back the soft state of a past round */
    trm_tasks_keep_from(self->tasks, task, TRM_RANK_NONE);
    trm_tasks_return(self->tasks, task, false, "a task that it reads was repeated and emitted other pairs");
}

/* ---- Creation and destruction ------------------------------------------------------------------------ */

trm_status trm_outputs_create(trm_outputs **out, const trm_turn *turn, trm_events *events,
                              trm_proposals *proposals, trm_ranks *ranks, trm_err *err)
{
    trm_outputs *self = calloc(1, sizeof *self);
    bool made = self != NULL;
    if (made) {
        *self = (trm_outputs){.turn = turn, .events = events, .proposals = proposals, .ranks = ranks};
        trm_restores_init(&self->restores, turn, events, ranks);
        self->locations = trm_locations_create(turn, ranks);
        self->heard_ns = calloc(turn->config->ranks, sizeof *self->heard_ns);
        made = self->locations && self->heard_ns;
    }
    for (uint32_t i = 0; made && i < turn->table->members_count; i++) {
        const trm_member *member = &turn->table->members[i];
        if (member->epoch < turn->epoch && member->run_store[0] == '/')
            made = store_of(self, member->epoch, member->rank, member->host, member->run_store) != NULL;
    }
    if (!made) {
        trm_outputs_destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for the stores of earlier launches");
    }
    *out = self;
    return TRM_OK;
}

void trm_outputs_destroy(trm_outputs *self)
{
    if (!self)
        return;
    while (self->stores) {
        trm_left_store *next = self->stores->next;
        free(self->stores);
        self->stores = next;
    }
    trm_restores_close(&self->restores);
    trm_locations_destroy(self->locations);
    free(self->heard_ns);
    trm_sparse_array_free(self->links);
    free(self->changes);
    free(self);
}

trm_status trm_outputs_begin(trm_outputs *self, trm_tasks *tasks, trm_replicas *replicas, trm_err *err)
{
    self->tasks = tasks;
    self->replicas = replicas;
    const trm_table_job *job = self->turn->job;
    for (uint32_t stage = trm_table_next_active(job, 0); stage < job->stages.count;
         stage = trm_table_next_active(job, stage + 1)) {
        const trm_stage *at = &job->stages.at[stage];
        for (uint32_t i = at->begin; at->partitions && i < at->end; i++) {
            if (!is_live(self, i))
                continue;
            trm_locations_add(self->locations, i);
            trm_replicas_want(replicas, i);
        }
    }
    look_again(self); /* for runs of ranks already lost, and of earlier launches */
    return TRM_OK;
}

void trm_outputs_grow(trm_outputs *self)
{
    look_again(self); /* a driver may ask for runs that were long unneeded */
}

/* ---- Ranks that are gone ---------------------------------------------------------------------------- */

void trm_outputs_rank_left(trm_outputs *self, uint32_t rank)
{
    look_again(self);
}

static bool take_over(trm_outputs *self, uint32_t task, uint32_t rank)
{
    const trm_rank *at = trm_ranks_at(self->ranks, rank);
    trm_left_store *store = store_of(self, self->turn->epoch, rank, at->host_name, at->run_store);
    if (store && store->gone)
        store->sent = store->gone = false;
    if (store)
        store->late = store->sent;
    return store_put(self, store, task);
}

/* An earlier launch kept the run in case a data set is lost, which the checkpoint now covers. */
static bool is_spare(const trm_outputs *self, uint32_t task)
{
    const trm_table_job *job = self->turn->job;
    bool is_current = job->use[trm_stages_find(&job->stages, task)] & TRM_USE_CURRENT;
    return !is_live(self, task) && !is_current && trm_table_has_checkpoint(job);
}

/* Schedules the takeover of a run that is still needed but whose rank or launch is gone. False: no memory. */
static bool look_at(trm_outputs *self, uint32_t task)
{
    const trm_table_task *at = known(self, task);
    if (!has_run(self, task) || at->state != TRM_TASK_COMMITTED || !trm_table_has_file(at) ||
        !is_idle(self, task) || !is_of_use(self, task))
        return true;
    if ((at->dropped || at->saved || is_spare(self, task)) && !is_wanted(self, task))
        return true; /* nothing is lost by waiting for a reader */
    if (at->dropped) {
        if (at->saved)
            restore(self, task);
        else
            propose(self, task, TRM_RANK_NONE, LOST);
        return true;
    }
    if (is_live(self, task))
        return at->rank >= self->turn->config->ranks ||
               !trm_rank_has_left(trm_ranks_at(self->ranks, at->rank)) || take_over(self, task, at->rank);
    const trm_member *member = trm_table_member(self->turn->table, at->epoch, at->rank);
    bool known_where = member && member->run_store[0];
    trm_left_store *store =
        store_of(self, at->epoch, at->rank, known_where ? member->host : "an unknown host",
                 known_where ? member->run_store : "");
    if (store && !known_where)
        store->gone = true; /* a long-unneeded, forgotten store; replicas may exist */
    return store_put(self, store, task);
}

/* Moves the scan past the tasks of stages that are not active. */
static void skip_unused(trm_outputs *self)
{
    const trm_table_job *job = self->turn->job;
    uint32_t stage = trm_table_next_active(job, trm_stages_find(&job->stages, self->look_at));
    uint32_t next = stage < job->stages.count ? job->stages.at[stage].begin : job->parts_begin;
    next = next < job->parts_begin ? next : job->parts_begin;
    if (next <= self->look_at + 1)
        return;
    uint32_t skipped = next - self->look_at - 1; /* look_step passes the last one */
    skipped = skipped < self->look_left ? skipped : self->look_left - 1;
    self->look_at += skipped;
    self->look_left -= skipped;
}

static bool look_step(trm_outputs *self, uint64_t *wake_ns)
{
    bool any = self->look_left;
    for (uint32_t i = 0; i < LOOK_STEP_MAX && self->look_left; i++, self->look_left--) {
        skip_unused(self);
        if (!look_at(self, self->look_at)) {
            no_memory(self);
            return true;
        }
        self->look_at = (self->look_at + 1) % self->turn->job->parts_begin;
    }
    if (self->look_left)
        trm_wake_at(wake_ns, self->turn->now_ns);
    return any;
}

/* The rank may have left since it reported the run. */
void trm_outputs_committed(trm_outputs *self, uint32_t task, uint32_t rank)
{
    trm_locations_add(self->locations, task);
    trm_replicas_want(self->replicas, task);
    if (trm_rank_has_left(trm_ranks_at(self->ranks, rank)) && trm_table_has_file(known(self, task)) &&
        trm_turn_runs(self->turn) && !take_over(self, task, rank))
        no_memory(self);
}

void trm_outputs_adopted(trm_outputs *self, uint32_t rank, const trm_output_ref *ref, bool accepted)
{
    if (ref->task >= self->turn->job->parts_begin ||
        trm_tasks_at(self->tasks, ref->task)->state != TRM_SOFT_PREPARED)
        return;
    trm_tasks_rest(self->tasks, ref->task);
    if (known(self, ref->task)->state == TRM_TASK_PENDING) /* the table has refused FOUND */
        trm_tasks_queue(self->tasks, ref->task, true);
    if (accepted)
        trm_outputs_committed(self, ref->task, rank);
    const trm_table_stage *stage =
        &self->turn->job->stage[trm_stages_find(&self->turn->job->stages, ref->task)];
    if (stage->live == stage->tasks)
        trm_ranks_all_want(self->ranks); /* for the next stage */
}

/* ---- Choosing the rank that takes over a store ------------------------------------------------------ */

/* Picks a rank on another host for a store of an earlier launch, because scratch may be shared. A rank that
 * cannot see the store says so at once. Spreads the stores over the ranks. */
static uint32_t adopter_elsewhere(const trm_outputs *self, const trm_left_store *store)
{
    uint32_t ranks = self->turn->config->ranks;
    const uint32_t candidates[] = {store->rank % ranks, self->turn->own_rank};
    for (unsigned i = 0; i < 2 && store->epoch < self->turn->epoch; i++)
        if (candidates[i] < ranks && trm_rank_answers(trm_ranks_at(self->ranks, candidates[i])))
            return candidates[i];
    return TRM_RANK_NONE;
}

/* Prefers the lowest responding rank on the store's host, which is often the leader. TRM_RANK_NONE: no rank
 * can take over. *may_come: a suitable rank may still register. */
static uint32_t adopter_for(trm_outputs *self, const trm_left_store *store, bool *may_come)
{
    uint32_t first = TRM_RANK_NONE, at = trm_ranks_on_host(self->ranks, store->host);
    bool own = store->epoch == self->turn->epoch;
    for (; at != TRM_RANK_NONE; at = trm_ranks_at(self->ranks, at)->next_on_host)
        if (trm_rank_answers(trm_ranks_at(self->ranks, at)) && !(own && store->rank == at) && at < first)
            first = at;
    *may_come = trm_ranks_sums(self->ranks)->absent > 0;
    return first == TRM_RANK_NONE && !*may_come ? adopter_elsewhere(self, store) : first;
}

static void send_recover(trm_outputs *self, trm_left_store *store)
{
    trm_store what = {.epoch = store->epoch};
    memcpy(what.path, store->path, sizeof what.path);
    trm_store_encode(&what, trm_ranks_frame(self->ranks, TRM_WIRE_RECOVER));
    if (trm_ranks_send(self->ranks, store->adopter) != TRM_OK)
        return;
    store->sent = true;
    store->late = false;
    self->heard_ns[store->adopter] = self->turn->now_ns;
}

/* Chooses an adopter if needed, and returns whether the store has one. *done: there is none, and none will
 * come. */
static bool find_adopter(trm_outputs *self, trm_left_store *store, bool *done)
{
    bool may_come;
    if (store->adopter != TRM_RANK_NONE && !trm_rank_answers(trm_ranks_at(self->ranks, store->adopter))) {
        store->adopter = TRM_RANK_NONE;
        store->sent = false;
    }
    if (store->adopter == TRM_RANK_NONE) {
        store->adopter = adopter_for(self, store, &may_come);
        *done = store->adopter == TRM_RANK_NONE && !may_come;
    }
    return store->adopter != TRM_RANK_NONE;
}

/* Returns whether the store is finished. *unheard caches replicas_may_come for one step, because there may be
 * as many stores as ranks; UINT8_MAX: not computed yet. */
static bool store_step(trm_outputs *self, trm_left_store *store, uint8_t *unheard)
{
    bool done = false;
    if ((store->gone || !store->sent) && is_back(self, store)) {
        give_up(self, store);
        return true;
    }
    if (store->gone) {
        if (*unheard == UINT8_MAX)
            *unheard = replicas_may_come(self);
        if (store->tasks.count && *unheard)
            return false;
        give_up(self, store);
        return true;
    }
    if (!find_adopter(self, store, &done))
        return done && store_gone(self, store);
    if (!store->sent && !self->look_left && !trm_ranks_at(self->ranks, store->adopter)->setup_due)
        send_recover(self, store);
    return store->sent &&
           self->turn->now_ns > self->heard_ns[store->adopter] + RECOVER_SILENT_MS * TRM_NS_PER_MS &&
           store_gone(self, store);
}

/* Matches the adopter too, because stores on different hosts may have the same path. */
trm_left_store *trm_outputs_store(trm_outputs *self, uint32_t from, const trm_store *what)
{
    trm_left_store *at = *bucket_of(self, what->epoch, what->path);
    while (at && (at->epoch != what->epoch || at->adopter != from || strcmp(at->path, what->path) != 0))
        at = at->next_hashed;
    if (at)
        self->heard_ns[from] = self->turn->now_ns;
    return at;
}

/* A run that was never committed, or is not of use any more, is left where it is. */
void trm_outputs_found(trm_outputs *self, trm_left_store *store, uint32_t from, const trm_output_at *at)
{
    if (at->task >= self->turn->job->parts_begin)
        return;
    const trm_table_task *task = known(self, at->task);
    if (trm_tasks_at(self->tasks, at->task)->state != TRM_SOFT_RECOVERED || task->epoch != store->epoch ||
        task->rank != store->rank || task->attempt != at->attempt)
        return;
    propose(self, store_take(self, store, at->task), from, ADOPTED);
}

void trm_outputs_store_done(trm_outputs *self, trm_left_store *store)
{
    if (store->late && store->tasks.count)
        store->sent = false; /* send RECOVER again */
    else if (store->sent && store_gone(self, store))
        store_free(self, store);
}

bool trm_outputs_are_settled(const trm_outputs *self)
{
    return !self->stores && !self->look_left;
}

uint64_t trm_outputs_replicas_used(const trm_outputs *self)
{
    return self->replicas_used;
}

bool trm_outputs_step(trm_outputs *self, uint64_t *wake_ns)
{
    uint8_t unheard = UINT8_MAX;
    bool any = look_step(self, wake_ns);
    if (any)
        say_repeat(self);
    for (trm_left_store *at = self->stores, *next; at && trm_turn_runs(self->turn); at = next) {
        next = at->next;
        if (store_step(self, at, &unheard))
            store_free(self, at);
    }
    trm_restores_step(&self->restores, wake_ns);
    any |= changes_step(self);
    return trm_locations_step(self->locations, wake_ns) || any;
}
