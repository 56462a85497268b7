/* See shuffle.h. */
#include "workers/shuffle/shuffle_self.h"

#include "jobs/model/stages/placement.h"
#include "runtime/base/array.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/sparse_array.h"
#include "workers/runs/run_store.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- Creation and destruction --------------------------------------------------------------- */

static trm_status take_peers(trm_shuffle *self, const trm_setup *setup)
{
    for (uint32_t i = 0; i < setup->peers_count; i++) {
        const trm_peer *peer = &setup->peers[i];
        /* A rank keeps its store for the whole launch. */
        if (peer->rank >= self->ranks || self->store[peer->rank] || peer->run_store[0] != '/')
            continue;
        self->store[peer->rank] = strdup(peer->run_store);
        if (!self->store[peer->rank])
            return TRM_ENOMEM;
    }
    return TRM_OK;
}

static range *range_make(uint32_t stage, trm_stage_span tasks, uint32_t first, uint32_t last)
{
    range *made = calloc(1, sizeof *made);
    if (!made)
        return NULL;
    *made = (range){
        .stage = stage, .first = first, .last = last, .begin = tasks.first, .end = tasks.first + tasks.width};
    made->inputs = calloc(made->end - made->begin + 1, sizeof *made->inputs);
    if (made->inputs)
        return made;
    free(made);
    return NULL;
}

/* Finds the range with exactly these partitions of the task's run. */
static range *range_of(trm_shuffle *self, uint32_t task, uint32_t first, uint32_t last)
{
    range *found = self->ranges;
    while (found && (!reads(found, task) || found->first != first || found->last != last))
        found = found->next;
    return found;
}

static void range_add(trm_shuffle *self, range *made)
{
    range **last = &self->ranges;
    while (*last)
        last = &(*last)->next;
    *last = made;
}

/* Creates long-lived ranges for the input of tasks that prefer this rank. No outputs are known yet for tasks
 * from `new` on. Several stages may read the same data set. */
static bool make_preferred(trm_shuffle *self, uint32_t new)
{
    for (; self->preferred < self->stages.count; self->preferred++) {
        uint32_t i = self->preferred;
        const trm_stage *at = &self->stages.at[i];
        uint32_t first = trm_partition_home_begin(self->position, at->end - at->begin, self->ranks);
        uint32_t end =
            trm_partition_home_begin(self->position + 1 + self->lenders, at->end - at->begin, self->ranks);
        /* Not all tasks of a side stage will run, a group's runs are mostly here, and shares run anywhere. */
        if (trm_stage_gathers(at) || at->kind == TRM_STAGE_FOLD || at->shares)
            continue;
        for (uint32_t edge = 0; edge < at->edges && first < end && trm_stages_reads_runs(&self->stages, i);
             edge++) {
            uint32_t stage = at->edge[edge].stage, before = at->edge[edge].partition;
            if (self->stages.at[stage].is_gone ||
                range_of(self, self->stages.at[stage].begin, before + first, before + end))
                continue;
            range *made = range_make(stage, trm_stages_sources(&self->stages, at, at->begin, edge),
                                     before + first, before + end);
            if (!made)
                return false;
            made->users = 1;
            made->stays = true;
            made->at = made->begin < new ? made->begin : made->end;
            range_add(self, made);
        }
    }
    return true;
}

static bool make_known(trm_shuffle *self)
{
    uint32_t tasks = self->tasks;
    for (uint32_t i = self->preferred; i < self->stages.count; i++)
        tasks =
            self->stages.at[i].partitions && self->stages.at[i].end > tasks ? self->stages.at[i].end : tasks;
    if (!trm_sparse_array_grow((void **)&self->known, tasks, sizeof *self->known))
        return false;
    self->tasks = tasks;
    return true;
}

static void take_seat(trm_shuffle *self, const trm_setup *setup)
{
    self->position = self->rank;
    for (uint32_t i = 0; i < setup->peers_count; i++) {
        if (setup->peers[i].rank != self->rank)
            continue;
        self->position = self->rank + setup->peers[i].seat_shift;
        self->lenders = setup->peers[i].lenders;
    }
}

static bool make_stores(trm_shuffle *self)
{
    self->store = calloc(self->ranks, sizeof *self->store);
    return self->store != NULL;
}

trm_status trm_shuffle_create(trm_shuffle **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                              const char *run_store, const trm_setup *setup, trm_err *err)
{
    trm_shuffle *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the shuffle");
    const trm_transport *transport = sender->transport;
    *self = (trm_shuffle){.fs = fs,
                          .background = background,
                          .sender = sender,
                          .run_store = run_store,
                          .rank = transport->rank,
                          .ranks = transport->ranks};
    take_seat(self, setup);
    trm_status status = trm_stages_extend(&self->stages, &setup->stages) && make_stores(self) &&
                                make_known(self) && make_preferred(self, 0)
                            ? take_peers(self, setup)
                            : TRM_ENOMEM;
    if (status == TRM_OK)
        status = trm_fetcher_create(&self->fetcher, fs, background, sender, run_store, self->ranks, 'f', err);
    if (status != TRM_OK) {
        uint32_t tasks = self->tasks;
        trm_shuffle_destroy(self);
        return trm_err_set(err, status, "no memory for the shuffle of %u tasks", tasks);
    }
    *out = self;
    return TRM_OK;
}

void trm_shuffle_use_pool(trm_shuffle *self, trm_run_pool *pool)
{
    trm_fetcher_use_pool(self->fetcher, pool);
}

static void range_free(range *gone)
{
    trm_writer_close(&gone->loose);
    free(gone->inputs);
    free(gone);
}

void trm_shuffle_destroy(trm_shuffle *self)
{
    if (!self)
        return;
    shuffle_packs_close(self);
    while (self->ranges) {
        range *next = self->ranges->next;
        range_free(self->ranges);
        self->ranges = next;
    }
    trm_fetcher_destroy(self->fetcher);
    for (uint32_t i = 0; self->store && i < self->ranks; i++)
        free(self->store[i]);
    free(self->store);
    trm_sparse_array_free(self->known);
    trm_partition_sets_close(&self->partitions);
    trm_stages_close(&self->stages);
    free(self->later);
    free(self->lost);
    free(self);
}

/* ---- LOST reports and retries -------------------------------------------------------------------- */

/* If memory runs out, the report or retry is dropped; the master sees no progress and eventually reassigns
 * the task. */
static void look_again(trm_shuffle *self, const range *of, uint32_t task, uint64_t after_ms)
{
    if (!TRM_RESERVE(self->later, self->later_room, self->later_count + 1))
        return;
    self->later[self->later_count++] = (again){.first = of->first,
                                               .last = of->last,
                                               .task = task,
                                               .due_ns = self->now_ns + after_ms * TRM_NS_PER_MS};
}

static void tell_lost(trm_shuffle *self, uint32_t task)
{
    const known *at = &self->known[task];
    if (self->lost_at == self->lost_count)
        self->lost_at = self->lost_count = 0;
    for (uint32_t i = self->lost_at; i < self->lost_count; i++)
        if (self->lost[i].task == task && self->lost[i].attempt == at->attempt &&
            self->lost[i].rank == at->rank)
            return;
    if (TRM_RESERVE(self->lost, self->lost_room, self->lost_count + 1))
        self->lost[self->lost_count++] =
            (trm_output_at){.task = task, .attempt = at->attempt, .rank = at->rank};
}

bool trm_shuffle_lost(trm_shuffle *self, trm_output_at *out)
{
    if (self->lost_at == self->lost_count)
        return false;
    *out = self->lost[self->lost_at++];
    return true;
}

/* ---- Input state transitions ------------------------------------------------------------------------ */

/* Discards the range's input from this attempt of the task. */
static void clear(trm_shuffle *self, range *of, uint32_t task, uint32_t attempt)
{
    input *in = input_of(of, task);
    if (in->state == READY)
        of->ready--;
    shuffle_drop_file(self, of, task, attempt);
    in->fetched = 0;
    in->is_void = false;
    in->state = UNKNOWN;
}

static void miss(trm_shuffle *self, range *of, uint32_t task)
{
    input_of(of, task)->state = MISSING;
    look_again(self, of, task, TRM_SHUFFLE_LOST_MS);
}

static void lose(trm_shuffle *self, range *of, uint32_t task, const char *why)
{
    const known *at = &self->known[task];
    trm_debug("the run of task %u, attempt %u, on rank %u is lost: %s", task, at->attempt, at->rank, why);
    clear(self, of, task, at->attempt);
    self->known[task].is_lost = true;
    tell_lost(self, task);
    miss(self, of, task);
}

static void add_ready(range *of, uint32_t task, bool fetched)
{
    input_of(of, task)->fetched = fetched;
    input_of(of, task)->state = READY;
    of->ready++;
}

static bool has_pairs(const trm_shuffle *self, const range *of, uint32_t task, uint32_t first, uint32_t last)
{
    return trm_partition_set_meets(trm_partition_sets_get(&self->partitions, of->stage, task), first, last);
}

/* Makes an UNKNOWN or MISSING input ready, or starts fetching it, if its location is known. */
static void place(trm_shuffle *self, range *of, uint32_t task)
{
    const known *at = &self->known[task];
    input *in = input_of(of, task);
    in->state = UNKNOWN;
    if (!at->is_located)
        return;
    if (at->rank == EMPTY || !has_pairs(self, of, task, of->first, of->last)) {
        in->is_void = true;
        add_ready(of, task, false);
    } else if (at->is_lost) { /* else each new reduce would fail on it at once */
        miss(self, of, task);
    } else if (at->is_logged) {
        add_ready(of, task, false);
    } else if (is_near(self, at->rank) && !at->fetch_only) {
        add_ready(of, task, false);
        shuffle_packs_offer(self, of, task);
    } else {
        trm_slice_id id = slice_of(self, of, task, at->attempt);
        if ((at->alone ? trm_fetcher_want : trm_fetcher_want_packed)(self->fetcher, &id, at->rank) == TRM_OK)
            in->state = WANTED;
        else
            look_again(self, of, task, TRM_SHUFFLE_AGAIN_MS);
    }
}

/* Handles a local failure: retries later, and fails the reduces after TRM_SHUFFLE_TRIES. */
static void failed_here(trm_shuffle *self, range *of, uint32_t task, trm_status status, const trm_err *why)
{
    input *in = input_of(of, task);
    clear(self, of, task, self->known[task].attempt);
    if (++in->tries >= TRM_SHUFFLE_TRIES && of->failure == TRM_OK) {
        of->failure = trm_err_pass(&of->why, status, why);
        in->tries = 0;
    }
    look_again(self, of, task, TRM_SHUFFLE_AGAIN_MS);
}

/* Any member's run may be the cause, or only the copy. */
static void unpack(trm_shuffle *self, const range *reader, uint32_t slot)
{
    trm_writer tasks = self->packs[slot - 1].tasks;
    self->packs[slot - 1].tasks = (trm_writer){0};
    for (size_t at = 0; at < tasks.len; at += 4) {
        uint32_t task = trm_load_u32(tasks.data + at);
        range *of = range_of(self, task, reader->first, reader->last);
        if (!of || input_of(of, task)->pack != slot)
            continue;
        self->known[task].alone = true;
        clear(self, of, task, self->known[task].attempt);
        place(self, of, task);
    }
    trm_writer_close(&tasks);
}

/* A reduce could not read the file of an input. */
static void failed_to_read(trm_shuffle *self, range *of, uint32_t task, bool damaged)
{
    const input *in = input_of(of, task);
    known *at = &self->known[task];
    if (in->pack) {
        unpack(self, of, in->pack);
    } else if (in->fetched && !at->was_bad) { /* the copy may be bad, and the run good */
        at->was_bad = true;
        clear(self, of, task, at->attempt);
        place(self, of, task);
    } else if (!in->fetched && !damaged && !at->is_logged &&
               at->rank != self->rank) { /* only its rank can read it */
        at->fetch_only = true;
        clear(self, of, task, at->attempt);
        place(self, of, task);
    } else {
        lose(self, of, task, "a reduce could not read it");
    }
}

/* ---- Steps ------------------------------------------------------------------------------------------ */

static const trm_stage *stage_of(const trm_shuffle *self, uint32_t task)
{
    return &self->stages.at[trm_stages_find(&self->stages, task)];
}

static uint32_t partition_of(const trm_shuffle *self, uint32_t task, uint32_t edge)
{
    const trm_stage *at = stage_of(self, task);
    return at->edge[edge].partition + trm_stage_span_of(at, task).first;
}

static trm_stage_span sources_of(const trm_shuffle *self, uint32_t task, uint32_t edge)
{
    return trm_stages_sources(&self->stages, stage_of(self, task), task, edge);
}

/* Finds the range that holds a task's input on this edge. */
static range *range_with(const trm_shuffle *self, uint32_t task, uint32_t edge)
{
    range *found = self->ranges;
    uint32_t stage = stage_of(self, task)->edge[edge].stage, partition = partition_of(self, task, edge);
    uint32_t end = partition + trm_stage_span_of(stage_of(self, task), task).width;
    uint32_t begin = sources_of(self, task, edge).first;
    while (found &&
           (found->stage != stage || found->begin != begin || partition < found->first || end > found->last))
        found = found->next;
    return found;
}

static bool take_fetched(trm_shuffle *self)
{
    bool any = false;
    trm_slice_id id;
    trm_status status;
    trm_err err;
    while (trm_fetcher_next(self->fetcher, &id, &status, &err)) {
        range *of = range_of(self, id.task, id.first, id.last);
        any = true;
        if (!of || input_of(of, id.task)->state != WANTED)
            continue;
        uint32_t number = trm_fetcher_pack(self->fetcher);
        if (number && !shuffle_packs_arrived(self, of, id.task, number)) {
            failed_here(self, of, id.task, TRM_ENOMEM,
                        &(trm_err){.text = "no memory to keep track of a pack"});
        } else if (status == TRM_OK) {
            add_ready(of, id.task, true);
            shuffle_packs_offer(self, of, id.task);
        } else if (status == TRM_ELOST || status == TRM_ECORRUPT) {
            lose(self, of, id.task, err.text);
        } else {
            trm_debug("the run of task %u cannot be fetched: %s", id.task, err.text);
            failed_here(self, of, id.task, status, &err);
        }
    }
    return any;
}

static bool look_at_due(trm_shuffle *self, uint64_t *wake_ns)
{
    bool any = false;
    for (uint32_t i = 0; i < self->later_count;) {
        again due = self->later[i];
        if (self->now_ns < due.due_ns) {
            *wake_ns = due.due_ns < *wake_ns ? due.due_ns : *wake_ns;
            i++;
            continue;
        }
        self->later[i] = self->later[--self->later_count];
        range *of = range_of(self, due.task, due.first, due.last);
        if (!of || input_of(of, due.task)->state > MISSING)
            continue; /* now WANTED or READY, or its range is gone */
        if (!of->users) {
            look_again(self, of, due.task, TRM_SHUFFLE_AGAIN_MS); /* the range may be wanted again */
            continue;
        }
        self->known[due.task].is_lost = false;
        place(self, of, due.task);
        any = true;
    }
    return any;
}

static void range_step(trm_shuffle *self, range *of, uint32_t *left)
{
    for (; of->users && of->at < of->end && *left; of->at++, --*left)
        if (input_of(of, of->at)->state == UNKNOWN)
            place(self, of, of->at);
    for (; !of->users && of->at > of->begin && *left; --*left) {
        of->at--;
        clear(self, of, of->at, self->known[of->at].attempt);
    }
}

/* Places the inputs of new ranges, and clears ranges that have no users. */
static bool ranges_step(trm_shuffle *self)
{
    uint32_t left = TRM_SHUFFLE_STEP_MAPS;
    for (range **at = &self->ranges; *at && left;) {
        range *of = *at;
        range_step(self, of, &left);
        if (of->users || of->at > of->begin || of->packing) {
            at = &of->next;
            continue;
        }
        *at = of->next;
        self->ranges_count--;
        range_free(of);
    }
    return left < TRM_SHUFFLE_STEP_MAPS;
}

bool trm_shuffle_step(trm_shuffle *self, uint64_t now_ns, uint64_t *wake_ns)
{
    self->now_ns = now_ns;
    bool any = self->later_count && look_at_due(self, wake_ns);
    any |= trm_fetcher_step(self->fetcher, now_ns, wake_ns);
    any |= take_fetched(self);
    any |= ranges_step(self);
    return shuffle_packs_step(self) || any;
}

bool trm_shuffle_block(trm_shuffle *self, uint32_t from, const trm_block *block, uint64_t now_ns)
{
    return trm_fetcher_take(self->fetcher, from, block, now_ns);
}

/* ---- Messages from the master ------------------------------------------------------------------------ */

trm_status trm_shuffle_set_up(trm_shuffle *self, const trm_setup *setup)
{
    uint32_t new = self->tasks;
    if (!trm_stages_extend(&self->stages, &setup->stages) ||
        (self->preferred < self->stages.count && (!make_known(self) || !make_preferred(self, new))))
        return TRM_ENOMEM;
    return take_peers(self, setup);
}

void trm_shuffle_forget(trm_shuffle *self, uint32_t stage, void (*remove)(void *context, const char *path),
                        void *context)
{
    if (stage >= self->preferred)
        return; /* the SETUP that brought it ran out of memory */
    trm_stage *at = &self->stages.at[stage];
    char run[TRM_FETCH_PATH_BYTES];
    at->is_gone = true;
    trm_partition_sets_forget(&self->partitions, stage);
    for (range *of = self->ranges; of; of = of->next) {
        if (of->stage != stage || !of->stays)
            continue;
        of->stays = false;
        self->ranges_count++; /* now counts as an ordinary range */
        if (!--of->users)
            of->at = of->end;
    }
    for (uint32_t task = at->begin; task < at->end; task++) {
        const known *it = &self->known[task];
        if (!it->is_located)
            continue;
        if (it->rank == self->rank && !it->is_logged &&
            trm_run_name(self->run_store, self->sender->epoch, task, it->attempt, run, sizeof run) == TRM_OK)
            remove(context, run);
        for (range *of = self->ranges; of; of = of->next)
            if (reads(of, task))
                clear(self, of, task, it->attempt);
    }
    /* A reader must wait until they are announced again. */
    trm_sparse_array_clear(self->known, at->begin, at->end, sizeof *self->known);
}

/* Whether an input stays valid when the same attempt's output moves to `rank`. */
static bool stays(const trm_shuffle *self, const input *in, uint32_t rank)
{
    return in->state == READY && (in->is_void || in->fetched || in->pack || is_near(self, rank));
}

void trm_shuffle_output(trm_shuffle *self, const trm_output_at *at, trm_partition_set partitions)
{
    if (at->task >= self->tasks || at->rank >= self->ranks)
        return;
    known old = self->known[at->task],
          new = {.is_located = true, .attempt = at->attempt, .rank = at->empty ? EMPTY : at->rank};
    if (old.is_located && old.attempt == new.attempt &&old.rank == new.rank)
        return;
    bool moved = old.is_located && old.attempt == new.attempt &&new.rank != EMPTY &&old.rank != EMPTY;
    for (range *of = self->ranges; of; of = of->next) {
        if (!reads(of, at->task))
            continue;
        input *in = input_of(of, at->task);
        if (moved && stays(self, in, new.rank))
            continue;
        clear(self, of, at->task, old.attempt);
        in->tries = 0;
    }
    self->known[at->task] = new;
    bool is_kept = trm_partition_sets_put(&self->partitions, &self->stages,
                                          trm_stages_find(&self->stages, at->task), at->task, partitions);
    self->known[at->task].is_logged = is_kept && partitions.is_run && !at->empty;
    for (range *of = self->ranges; of; of = of->next)
        if (reads(of, at->task) && of->users && input_of(of, at->task)->state == UNKNOWN)
            place(self, of, at->task);
}

/* ---- Inputs of reduce tasks -------------------------------------------------------------------------- */

static bool want(trm_shuffle *self, uint32_t task, uint32_t edge)
{
    range *of = range_with(self, task, edge);
    if (!of) {
        uint32_t partition = partition_of(self, task, edge);
        uint32_t end = partition + trm_stage_span_of(stage_of(self, task), task).width;
        if (self->ranges_count == RANGES_MAX ||
            !(of = range_make(stage_of(self, task)->edge[edge].stage, sources_of(self, task, edge), partition,
                              end)))
            return false;
        range_add(self, of);
        self->ranges_count++;
    }
    if (!of->users++)
        of->at = of->begin;
    of->failure = TRM_OK; /* allow another try */
    return true;
}

static void leave(trm_shuffle *self, uint32_t task, uint32_t edges)
{
    while (edges-- > 0) {
        range *of = range_with(self, task, edges);
        assert(of && of->users > 0);
        if (!--of->users)
            of->at = of->end;
    }
    ranges_step(self);
}

trm_status trm_shuffle_want(trm_shuffle *self, uint32_t task)
{
    uint32_t edges = stage_of(self, task)->edges;
    for (uint32_t edge = 0; edge < edges; edge++)
        if (!want(self, task, edge)) {
            leave(self, task, edge);
            return TRM_ENOMEM;
        }
    ranges_step(self);
    return TRM_OK;
}

void trm_shuffle_done(trm_shuffle *self, uint32_t task)
{
    leave(self, task, stage_of(self, task)->edges);
}

trm_status trm_shuffle_state(trm_shuffle *self, uint32_t task, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint32_t edge = 0; edge < stage_of(self, task)->edges; edge++) {
        const range *of = range_with(self, task, edge);
        assert(of);
        if (of->failure != TRM_OK) {
            *err = of->why;
            return of->failure;
        }
        status = is_complete(of) && shuffle_packs_settled(self, of) ? status : TRM_AGAIN;
    }
    return status;
}

static void list_input(trm_shuffle *self, const range *of, uint32_t edge, uint32_t task, trm_reduce_list *out)
{
    char path[TRM_FETCH_PATH_BYTES];
    const input *in = input_of(of, task);
    const known *it = &self->known[task];
    if (it->is_logged) {
        trm_reduce_list_run(out, edge, trm_partition_sets_get(&self->partitions, of->stage, task),
                            &(trm_output_at){.task = task, .attempt = it->attempt, .rank = it->rank});
        return;
    }
    pack *holder = in->pack ? &self->packs[in->pack - 1] : NULL;
    if (holder && holder->listed_in == self->batches) {
        trm_reduce_list_again(out, holder->listed_as, task, in->fetched);
        return;
    }
    shuffle_input_path(self, of, task, path);
    uint32_t file = trm_reduce_list_file(
        out, edge, path,
        &(trm_output_at){.task = task, .attempt = it->attempt, .rank = it->rank, .empty = holder != NULL},
        in->fetched);
    if (holder) {
        holder->listed_in = self->batches;
        holder->listed_as = file;
    }
}

bool trm_shuffle_list(trm_shuffle *self, uint32_t task, uint32_t *at, trm_reduce_list *out)
{
    uint32_t left = TRM_SHUFFLE_STEP_MAPS, before = 0; /* `before`: inputs on earlier edges */
    uint32_t width = trm_stage_span_of(stage_of(self, task), task).width;
    for (uint32_t edge = 0; edge < stage_of(self, task)->edges; edge++) {
        range *of = range_with(self, task, edge);
        uint32_t count = of->end - of->begin, first = partition_of(self, task, edge);
        bool is_input = !trm_stages_edge_has_shares(&self->stages, stage_of(self, task), edge);
        assert(of->ready == count);
        of->sealed = true;
        self->batches++;
        for (; *at < before + count && left; ++*at, left--) {
            uint32_t from = of->begin + *at - before;
            /* Even without pairs for this task: a repeat may have some. */
            if (is_input && self->known[from].rank != EMPTY)
                out->read_attempts = trm_versions_add(out->read_attempts, from, self->known[from].attempt);
            if (!input_of(of, from)->is_void && has_pairs(self, of, from, first, first + width))
                list_input(self, of, edge, from, out);
        }
        before += count;
        if (*at < before)
            return false;
    }
    return true;
}

static void unreadable(trm_shuffle *self, range *of, const trm_output_at *at, trm_status status)
{
    if (!of || !reads(of, at->task) || self->known[at->task].attempt != at->attempt ||
        self->known[at->task].rank != at->rank || input_of(of, at->task)->state != READY ||
        input_of(of, at->task)->is_void || at->empty != (input_of(of, at->task)->pack != 0))
        return; /* already handled, or moved since it was listed */
    failed_to_read(self, of, at->task, status == TRM_ECORRUPT);
}

void trm_shuffle_unreadable(trm_shuffle *self, uint32_t task, const trm_output_at *at, trm_status status,
                            uint64_t now_ns)
{
    self->now_ns = now_ns;
    for (uint32_t edge = 0; edge < stage_of(self, task)->edges; edge++)
        unreadable(self, range_with(self, task, edge), at, status);
}

uint64_t trm_shuffle_fetched_bytes(const trm_shuffle *self)
{
    return trm_fetcher_bytes(self->fetcher);
}

const trm_link *trm_shuffle_link(const trm_shuffle *self)
{
    return trm_fetcher_link(self->fetcher);
}

void trm_shuffle_stores(const trm_shuffle *self, trm_writer *out)
{
    for (uint32_t i = 0; i < self->ranks; i++)
        if (self->store[i] && i != self->rank)
            trm_put_bytes(out, self->store[i], strlen(self->store[i]) + 1);
}
