/* See locations.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/data/locations.h"

#include "runtime/base/sparse_array.h"

#include <stdlib.h>
#include <string.h>

#define FRAME_MAX 4096u     /* runs in one OUTPUTS */
#define FRAME_BYTES 131072u /* it takes no further run beyond this size */
#define TELL_RANK_US 10u    /* pause for each frame sent, so large jobs batch more */
#define MANY_READERS 32u

typedef struct reader {
    uint32_t rank;
    trm_stage_span tasks;
} reader;

typedef struct stage_readers {
    bool is_everyone;
    trm_writer readers;
} stage_readers;

typedef struct rank_lists {
    size_t told;      /* entries of the common list */
    trm_writer spans; /* its own list, of trm_stage_span */
    size_t spans_told;
} rank_lists;

struct trm_locations {
    const trm_turn *turn;
    trm_ranks *ranks;
    stage_readers *of_stage;    /* a sparse array */
    trm_stage_set with_readers; /* the stages that have readers */
    trm_stage_set enrolled;     /* the unfinished stages whose preferred ranks count as readers */
    uint64_t reviewed;          /* the table's commands at the last look at both */
    trm_writer common;          /* the tasks for everyone, as u32 */
    size_t compacted;           /* their number when the last past rounds were removed */
    bool is_due;                /* some rank has not been sent everything */
    uint64_t due_ns;
    rank_lists of_rank[];
};

trm_locations *trm_locations_create(const trm_turn *turn, trm_ranks *ranks)
{
    trm_locations *self = calloc(1, sizeof *self + turn->config->ranks * sizeof *self->of_rank);
    if (!self)
        return NULL;
    self->turn = turn;
    self->ranks = ranks;
    return self;
}

static void dismiss(trm_locations *self, uint32_t stage)
{
    trm_writer_close(&self->of_stage[stage].readers);
    self->of_stage[stage].is_everyone = false;
    trm_stage_set_remove(&self->with_readers, stage);
}

void trm_locations_destroy(trm_locations *self)
{
    if (!self)
        return;
    for (uint32_t i = TRM_STAGES_MAX; trm_stage_set_previous(&self->with_readers, &i);)
        dismiss(self, i);
    for (uint32_t i = 0; i < self->turn->config->ranks; i++)
        trm_writer_close(&self->of_rank[i].spans);
    trm_sparse_array_free(self->of_stage);
    trm_writer_close(&self->common);
    free(self);
}

/* ---- The lists ---- */

static void no_memory(const trm_locations *self)
{
    trm_turn_end(self->turn, TRM_ENDING_UNABLE, TRM_ENOMEM, "no memory to track map outputs");
}

static void append(trm_locations *self, trm_writer *list, const void *item, size_t bytes)
{
    trm_put_bytes(list, item, bytes);
    if (!trm_writer_ok(list))
        no_memory(self);
    self->is_due = true;
}

static size_t common_count(const trm_locations *self)
{
    return self->common.len / sizeof(uint32_t);
}

static bool is_live(const trm_locations *self, uint32_t task)
{
    return trm_table_is_live(&self->turn->job->task[task], self->turn->epoch);
}

static void add_to_own_list(trm_locations *self, uint32_t rank, trm_stage_span tasks)
{
    append(self, &self->of_rank[rank].spans, &tasks, sizeof tasks);
}

void trm_locations_tell_one(trm_locations *self, uint32_t task, uint32_t rank)
{
    add_to_own_list(self, rank, (trm_stage_span){task, 1});
}

/* ---- Readers ---- */

static bool is_for_everyone(const trm_locations *self, uint32_t stage)
{
    return trm_stage_set_has(&self->with_readers, stage) && self->of_stage[stage].is_everyone;
}

static size_t get_readers(const trm_locations *self, uint32_t stage, const reader **out)
{
    if (!trm_stage_set_has(&self->with_readers, stage))
        return 0;
    *out = (const void *)self->of_stage[stage].readers.data;
    return self->of_stage[stage].readers.len / sizeof **out;
}

/* Returns NULL if nobody can be added. */
static stage_readers *open_readers(trm_locations *self, uint32_t stage)
{
    if (is_for_everyone(self, stage))
        return NULL;
    if (!trm_sparse_array_grow((void **)&self->of_stage, stage + 1, sizeof *self->of_stage)) {
        no_memory(self);
        return NULL;
    }
    trm_stage_set_add(&self->with_readers, stage);
    return &self->of_stage[stage];
}

static void add_everyone(trm_locations *self, uint32_t stage)
{
    const trm_stage *at = &self->turn->job->stages.at[stage];
    stage_readers *of = open_readers(self, stage);
    if (!of)
        return;
    of->is_everyone = true;
    for (uint32_t task = at->begin; task < at->end; task++)
        if (is_live(self, task))
            append(self, &self->common, &task, sizeof task);
}

static void add_reader(trm_locations *self, uint32_t stage, reader added)
{
    stage_readers *of = open_readers(self, stage);
    const reader *all = NULL;
    if (!of)
        return;
    for (size_t i = get_readers(self, stage, &all); i-- > 0;)
        if (memcmp(&all[i], &added, sizeof added) == 0)
            return;
    append(self, &of->readers, &added, sizeof added);
    if (self->turn->job->stage[stage].live)
        add_to_own_list(self, added.rank, added.tasks);
}

void trm_locations_add_reader(trm_locations *self, uint32_t task, uint32_t rank)
{
    const trm_stages *stages = &self->turn->job->stages;
    uint32_t stage = trm_stages_find(stages, task);
    const trm_stage *at = &stages->at[stage];
    for (uint32_t i = 0; i < at->edges && trm_stages_reads_runs(stages, stage); i++)
        add_reader(self, at->edge[i].stage, (reader){rank, trm_stages_sources(stages, at, task, i)});
}

/* The preferred ranks fetch runs before they get an order. */
static void enrol(trm_locations *self, uint32_t stage)
{
    const trm_stage *at = &self->turn->job->stages.at[stage];
    uint32_t tasks = at->end - at->begin;
    bool has_many =
        at->kind != TRM_STAGE_FOLD && (tasks >= MANY_READERS || tasks >= self->turn->config->ranks);
    for (uint32_t i = 0; has_many && i < at->edges; i++)
        add_everyone(self, at->edge[i].stage);
    for (uint32_t i = 0; !has_many && i < tasks; i++)
        trm_locations_add_reader(self, at->begin + i, trm_ranks_home(self->ranks, i, tasks));
    trm_stage_set_add(&self->enrolled, stage);
}

static bool will_read(const trm_table_job *job, uint32_t stage)
{
    if (!trm_stages_reads_runs(&job->stages, stage) || trm_stage_gathers(&job->stages.at[stage]))
        return false;
    return trm_stage_set_has(&job->active, stage) && job->stage[stage].committed < job->stage[stage].tasks;
}

/* Ranks forget the locations of an inactive stage, so its next readers must hear them all. */
static void review(trm_locations *self)
{
    const trm_table_job *job = self->turn->job;
    self->reviewed = self->turn->table->applied;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&self->with_readers, &i);)
        if (!trm_stage_set_has(&job->active, i))
            dismiss(self, i);
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&self->enrolled, &i);)
        if (!will_read(job, i))
            trm_stage_set_remove(&self->enrolled, i);
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);)
        if (will_read(job, i) && !trm_stage_set_has(&self->enrolled, i))
            enrol(self, i);
}

/* The rank that will remove the run, or TRM_RANK_NONE. */
static uint32_t remover_of(const trm_locations *self, uint32_t task)
{
    const trm_table_task *known = &self->turn->job->task[task];
    return trm_table_has_driver(self->turn->job) && is_live(self, task) && trm_table_has_file(known)
               ? known->rank
               : TRM_RANK_NONE;
}

void trm_locations_add(trm_locations *self, uint32_t task)
{
    uint32_t stage = trm_stages_find(&self->turn->job->stages, task), remover = remover_of(self, task);
    const reader *all = NULL;
    if (is_for_everyone(self, stage)) {
        append(self, &self->common, &task, sizeof task);
        return;
    }
    if (remover != TRM_RANK_NONE)
        trm_locations_tell_one(self, task, remover);
    for (size_t i = get_readers(self, stage, &all); i-- > 0;)
        if (all[i].rank != remover && task - all[i].tasks.first < all[i].tasks.width)
            trm_locations_tell_one(self, task, all[i].rank);
}

static void tell_stage_again(trm_locations *self, uint32_t stage, uint32_t rank)
{
    const trm_stage *at = &self->turn->job->stages.at[stage];
    const reader *all = NULL;
    for (size_t i = get_readers(self, stage, &all); i-- > 0;)
        if (all[i].rank == rank)
            add_to_own_list(self, rank, all[i].tasks);
    for (uint32_t task = at->begin; trm_table_has_driver(self->turn->job) && task < at->end; task++)
        if (remover_of(self, task) == rank)
            trm_locations_tell_one(self, task, rank);
}

static void empty_own_list(rank_lists *lists)
{
    trm_writer_reset(&lists->spans);
    lists->spans_told = 0;
}

void trm_locations_tell_again(trm_locations *self, uint32_t rank)
{
    const trm_table_job *job = self->turn->job;
    self->of_rank[rank].told = 0;
    empty_own_list(&self->of_rank[rank]);
    self->is_due = true;
    if (!job)
        return;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);)
        if (job->stages.at[i].partitions && !is_for_everyone(self, i))
            tell_stage_again(self, i, rank);
}

bool trm_locations_are_told(const trm_locations *self, uint32_t rank)
{
    return self->of_rank[rank].told == common_count(self) && !self->of_rank[rank].spans.len;
}

/* ---- Frames ---- */

typedef struct frame {
    trm_writer *out;
    trm_partition_set latest;
    uint32_t visited;
} frame;

static bool has_room(const frame *to)
{
    return to->visited < FRAME_MAX && to->out->len < FRAME_BYTES;
}

/* Skips a run that is no longer live. It is announced when it is live again. */
static void put(const trm_locations *self, uint32_t number, frame *to)
{
    const trm_table_task *task = &self->turn->job->task[number];
    /* The rank of a run without a file may come from a launch with more ranks. */
    trm_output_at output = {.task = number,
                            .attempt = task->attempt,
                            .rank = trm_table_has_file(task) ? task->rank : 0,
                            .empty = task->empty};
    to->visited++;
    if (is_live(self, number))
        trm_location_encode(&output, trm_table_partitions(self->turn->job, number), &to->latest, to->out);
}

static bool is_reachable(const trm_locations *self, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    return rank->state == TRM_RANK_READY && !rank->setup_due;
}

/* Ranks are usually at the same position in the list. Returns the frames sent. */
static uint32_t send_common(trm_locations *self)
{
    const uint32_t *tasks = (const void *)self->common.data;
    size_t begin = SIZE_MAX, end = 0;
    uint32_t sent = 0;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++) {
        rank_lists *lists = &self->of_rank[i];
        if (lists->told == common_count(self) || !is_reachable(self, i))
            continue;
        if (lists->told != begin) {
            frame to = {.out = trm_ranks_frame(self->ranks, TRM_WIRE_OUTPUTS)};
            for (end = begin = lists->told; end < common_count(self) && has_room(&to); end++)
                put(self, tasks[end], &to);
        }
        if (trm_ranks_send(self->ranks, i) != TRM_OK)
            continue;
        lists->told = end;
        sent++;
    }
    return sent;
}

static bool send_own(trm_locations *self, uint32_t rank)
{
    rank_lists *lists = &self->of_rank[rank];
    trm_stage_span *spans = (void *)lists->spans.data;
    size_t count = lists->spans.len / sizeof *spans, at = lists->spans_told;
    uint32_t done = 0; /* of spans[at] */
    frame to = {.out = trm_ranks_frame(self->ranks, TRM_WIRE_OUTPUTS)};
    while (at < count) {
        for (done = 0; done < spans[at].width && has_room(&to); done++)
            put(self, spans[at].first + done, &to);
        if (done < spans[at].width)
            break;
        at++;
    }
    if (to.out->len != TRM_WIRE_HEADER_BYTES && trm_ranks_send(self->ranks, rank) != TRM_OK)
        return false;
    lists->spans_told = at;
    if (at == count)
        empty_own_list(lists);
    else
        spans[at] = (trm_stage_span){spans[at].first + done, spans[at].width - done};
    return true;
}

/* Call when all ranks that are ready have the whole list. The others start again when they return. */
static void compact(trm_locations *self)
{
    uint32_t *tasks = (void *)self->common.data;
    self->compacted = 0;
    for (size_t i = 0; i < common_count(self); i++)
        if (is_for_everyone(self, trm_stages_find(&self->turn->job->stages, tasks[i])))
            tasks[self->compacted++] = tasks[i];
    self->common.len = self->compacted * sizeof *tasks;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++)
        self->of_rank[i].told = self->compacted;
}

static bool send_all(trm_locations *self)
{
    uint64_t sent = send_common(self);
    self->is_due = false;
    for (uint32_t i = 0; i < self->turn->config->ranks; i++) {
        if (self->of_rank[i].spans.len && is_reachable(self, i))
            sent += send_own(self, i);
        if (trm_ranks_at(self->ranks, i)->state == TRM_RANK_READY)
            self->is_due |= !trm_locations_are_told(self, i);
        else
            empty_own_list(&self->of_rank[i]);
    }
    self->due_ns = self->turn->now_ns + sent * TELL_RANK_US * 1000;
    if (!self->is_due && trm_table_has_driver(self->turn->job) && common_count(self) > 2 * self->compacted)
        compact(self);
    return sent > 0;
}

bool trm_locations_step(trm_locations *self, uint64_t *wake_ns)
{
    if (self->reviewed != self->turn->table->applied)
        review(self);
    if (!self->is_due)
        return false;
    if (self->turn->now_ns < self->due_ns) {
        trm_wake_at(wake_ns, self->due_ns);
        return false;
    }
    bool any = send_all(self);
    if (self->is_due)
        trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
    return any;
}
