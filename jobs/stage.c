#include "jobs/stage.h"

#include "jobs/plan.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

_Static_assert(TRM_TASKS_MAX + TRM_PARTITIONS_MAX + TRM_STAGE_SAMPLES_MAX < TRM_TASK_NUMBERS_MAX,
               "every task has one");
/* Maps of files, maps of data sets, reduces, and a sorted job's sample and split stages. */
_Static_assert(TRM_SOURCES_MAX + 2 * TRM_JOBS_MAX + 2 <= TRM_STAGES_JOBS_MAX, "most programs fit");

/* ---- Building stages from a plan -------------------------------------------------------------------- */

typedef struct layout {
    trm_stages *stages;
    const trm_plan *plan;
    const trm_metadata *metadata;
} layout;

static trm_stage *add(const layout *self, const trm_stages_job *of, trm_stage_kind kind, uint32_t tasks,
                      uint32_t partitions)
{
    uint32_t begin = trm_stages_tasks(self->stages);
    trm_stage *added = &self->stages->at[self->stages->count++];
    *added = (trm_stage){.kind = (uint8_t)kind,
                         .job = of->job,
                         .call = of->call,
                         .begin = begin,
                         .end = begin + tasks,
                         .partitions = partitions,
                         .sides = self->metadata->job[of->job].sides};
    memcpy(added->side, of->side, sizeof added->side);
    return added;
}

static void read_stage(trm_stage *self, uint32_t stage)
{
    self->edge[self->edges++] = (trm_edge){.stage = (uint16_t)stage};
}

/* Adds a sorted job's sample and split stages, and returns whether it did. A single reduce needs none.
 * Sampling a task without input means running all of it, so this samples only one such task per partition (by
 * default, per executor). */
static bool add_split_points(const layout *self, const trm_stages_job *job)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    const trm_plan *plan = self->plan;
    uint32_t samples = TRM_STAGE_SAMPLES_MAX;
    if (!of->sorted || of->one_group || plan->partitions < 2)
        return false;
    uint32_t maps =
        plan->source[of->files + of->sources_count - 1].tasks_end - trm_plan_first_task(plan, of->files);
    if (trm_plan_is_without_input(plan) && plan->partitions < samples)
        samples = plan->partitions;
    uint32_t sample = self->stages->count;
    add(self, job, TRM_STAGE_SAMPLE, maps < samples ? maps : samples, 1);
    read_stage(add(self, job, TRM_STAGE_SPLIT, 1, 0), sample);
    return true;
}

static uint32_t reduces(const layout *self, uint32_t job)
{
    const trm_metadata_job *of = &self->metadata->job[job];
    return of->map_only ? 0 : of->one_group && !of->reduces_data ? 1 : self->plan->partitions;
}

/* Returns the first map stage added. */
static uint32_t add_maps(const layout *self, const trm_stages_job *job)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    uint32_t files = of->files;
    bool has_split_points = add_split_points(self, job);
    uint32_t first = self->stages->count;
    for (uint32_t i = 0; i < of->sources_count; i++) {
        if (!of->maps[i])
            continue;
        uint32_t tasks = self->plan->partitions, planned = 0;
        if (!of->data[i]) {
            planned = trm_plan_first_task(self->plan, files);
            tasks = self->plan->source[files++].tasks_end - planned;
        }
        trm_stage *added = add(self, job, TRM_STAGE_MAP, tasks, reduces(self, job->job));
        added->source = (uint8_t)i;
        added->planned = planned;
        if (of->data[i])
            added->edge[added->edges++] = job->data[of->data[i] - 1];
        else if (has_split_points)
            read_stage(added, first - 1);
    }
    return first;
}

static void leave_data(const layout *self, trm_stages_job *job, uint32_t reduce)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    for (uint32_t i = 0; i < of->data_sets; i++)
        job->data[of->writes[i]] =
            (trm_edge){.stage = (uint16_t)reduce, .partition = i * self->plan->partitions};
}

/* The new stage reads the job's map stages, from `maps` on, and the data sets that have no map. */
static void add_reduce(const layout *self, trm_stages_job *job, uint32_t maps)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    uint32_t reduce = self->stages->count;
    trm_stage *added =
        add(self, job, TRM_STAGE_REDUCE, reduces(self, job->job), of->data_sets * self->plan->partitions);
    for (uint32_t i = 0; i < of->sources_count; i++) {
        if (of->maps[i]) {
            read_stage(added, maps++);
        } else {
            trm_edge *edge = &added->edge[added->edges++];
            *edge = job->data[of->data[i] - 1];
            edge->data = (uint8_t)(i + 1);
        }
    }
    for (uint32_t i = 0; i < of->data_sets; i++)
        added->names |= 1u << of->writes[i];
    leave_data(self, job, reduce);
}

uint32_t trm_stages_add_side(trm_stages *self, const trm_plan *plan, uint32_t data, const trm_edge *from)
{
    uint32_t begin = trm_stages_tasks(self), number = self->count;
    for (uint32_t i = 0; i < self->count; i++)
        if (self->at[i].kind == TRM_STAGE_SIDE && self->at[i].edge[0].stage == from->stage &&
            self->at[i].edge[0].partition == from->partition)
            return i;
    if (number == TRM_STAGES_MAX || begin > TRM_TASK_NUMBERS_MAX - plan->partitions)
        return TRM_STAGES_MAX;
    self->at[self->count++] = (trm_stage){.kind = TRM_STAGE_SIDE,
                                          .source = (uint8_t)data,
                                          .edges = 1,
                                          .edge = {*from},
                                          .begin = begin,
                                          .end = begin + plan->partitions};
    return number;
}

static void add_sides(const layout *self, trm_stages_job *job)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    for (uint32_t i = 0; i < of->sides; i++)
        job->side[i] =
            (uint16_t)trm_stages_add_side(self->stages, self->plan, of->side[i], &job->data[of->side[i]]);
}

static uint32_t count_stages(const trm_metadata_job *of)
{
    uint32_t stages = (of->sorted ? 2 : 0) + !of->map_only + of->sides;
    for (uint32_t i = 0; i < of->sources_count; i++)
        stages += of->maps[i];
    return stages;
}

static uint64_t count_tasks(const layout *self, const trm_metadata_job *of)
{
    return (uint64_t)self->plan->tasks + TRM_STAGE_SAMPLES_MAX +
           (uint64_t)self->plan->partitions * (of->sources_count + of->sides + 1u);
}

bool trm_stages_add(trm_stages *self, const trm_plan *plan, const trm_metadata *metadata,
                    trm_stages_job *jobs, uint32_t count)
{
    const layout made = {.stages = self, .plan = plan, .metadata = metadata};
    uint32_t maps[TRM_JOBS_MAX], stages = self->count;
    uint64_t tasks = trm_stages_tasks(self);
    assert(count <= TRM_JOBS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        stages += count_stages(&metadata->job[jobs[i].job]);
        tasks += count_tasks(&made, &metadata->job[jobs[i].job]);
    }
    if (stages > TRM_STAGES_MAX || tasks > TRM_TASK_NUMBERS_MAX)
        return false;
    for (uint32_t i = 0; i < count; i++)
        add_sides(&made, &jobs[i]);
    for (uint32_t i = 0; i < count; i++)
        if (!metadata->job[jobs[i].job].map_only)
            maps[i] = add_maps(&made, &jobs[i]);
    for (uint32_t i = 0; i < count; i++) {
        if (metadata->job[jobs[i].job].map_only)
            add_maps(&made, &jobs[i]);
        else
            add_reduce(&made, &jobs[i], maps[i]);
    }
    return true;
}

/* A call's last stage writes the job's output. Returns `count` if the call has no stages. */
uint32_t trm_stages_of_call(const trm_stages *self, uint32_t call)
{
    uint32_t stage = self->count;
    while (stage && self->at[stage - 1].call != call)
        stage--;
    return stage ? stage - 1 : self->count;
}

void trm_stages_find_data(const trm_stages *self, const trm_plan *plan, const trm_metadata *metadata,
                          trm_stages_job *job)
{
    leave_data(&(layout){.plan = plan, .metadata = metadata}, job, trm_stages_of_call(self, job->call));
}

bool trm_stages_add_driver(trm_stages *self, uint32_t after)
{
    if (self->count == TRM_STAGES_MAX)
        return false;
    uint32_t begin = trm_stages_tasks(self), count = self->count++;
    self->at[count] = (trm_stage){.kind = TRM_STAGE_DRIVER, .begin = begin, .end = begin + 1};
    if (after < count)
        read_stage(&self->at[count], after);
    return true;
}

void trm_stages_of_plan(trm_stages *self, const trm_plan *plan, const trm_metadata *metadata)
{
    trm_stages_job next = {.job = 0}, last[TRM_JOBS_MAX];
    uint32_t count = 0;
    self->count = 0;
    if (metadata->has_driver) {
        trm_stages_add_driver(self, 0);
        return;
    }
    for (uint32_t job = 0; job < metadata->jobs_count; job++) {
        next.job = (uint8_t)job;
        if (metadata->job[job].data_sets)
            trm_stages_add(self, plan, metadata, &next, 1);
        else
            last[count++] = next;
    }
    trm_stages_add(self, plan, metadata, last, count); /* metadata_add and plan_build guarantee room */
}

/* ---- Queries ----------------------------------------------------------------------------------------- */

static bool reads_files(const trm_stages *self, uint32_t stage)
{
    return self->at[stage].kind == TRM_STAGE_MAP && !trm_stages_reads_runs(self, stage);
}

uint32_t trm_stages_parts(const trm_stages *self)
{
    uint32_t first = self->count;
    while (first && trm_stage_leaves_parts(&self->at[first - 1]))
        first--;
    return first;
}

uint32_t trm_stages_parts_of(const trm_stages *self, uint32_t job, uint32_t *tasks)
{
    uint32_t begin = trm_stages_tasks(self);
    *tasks = 0;
    for (uint32_t i = self->count; i-- > trm_stages_parts(self);) {
        if (self->at[i].job != job)
            continue;
        begin = self->at[i].begin;
        *tasks += self->at[i].end - begin;
    }
    return begin;
}

uint32_t trm_stages_begin(const trm_stages *self, trm_stage_kind kind)
{
    uint32_t stage = 0;
    while (stage < self->count && self->at[stage].kind != kind)
        stage++;
    return stage < self->count ? self->at[stage].begin : trm_stages_tasks(self);
}

/* Stages that read files come first, in job order as in the plan. That may differ from stage order, because
 * stages that write parts come last. */
static bool is_before(const trm_stages *self, uint32_t stage, uint32_t other)
{
    bool files = reads_files(self, stage), others_files = reads_files(self, other);
    if (files && others_files && self->at[stage].job != self->at[other].job)
        return self->at[stage].job < self->at[other].job;
    return files == others_files ? stage < other : files;
}

uint32_t trm_stages_number(const trm_stages *self, uint32_t task)
{
    uint32_t stage = trm_stages_find(self, task), number = 0;
    if (stage == self->count)
        return task;
    for (uint32_t i = 0; i < self->count; i++)
        if (self->at[i].kind == self->at[stage].kind && is_before(self, i, stage))
            number += self->at[i].end - self->at[i].begin;
    return number + task - self->at[stage].begin;
}

uint32_t trm_stages_planned(const trm_stages *self, uint32_t task)
{
    const trm_stage *of = &self->at[trm_stages_find(self, task)];
    return of->planned + task - of->begin;
}

/* Samples are evenly spaced over the job's map tasks. */
uint32_t trm_stages_sampled(const trm_stages *self, uint32_t sample)
{
    uint32_t stage = trm_stages_find(self, sample), first = UINT32_MAX, maps = 0;
    const trm_stage *of = &self->at[stage];
    for (uint32_t i = stage + 1; i < self->count; i++) {
        if (self->at[i].kind != TRM_STAGE_MAP || self->at[i].job != of->job)
            continue;
        first = first == UINT32_MAX ? self->at[i].begin : first;
        maps += self->at[i].end - self->at[i].begin;
    }
    return first + (uint32_t)((uint64_t)(sample - of->begin) * maps / (of->end - of->begin));
}

const char *trm_stage_kind_name(unsigned kind)
{
    static const char *const names[TRM_STAGE_KINDS] = {"sample", "split", "map", "reduce", "driver", "side"};
    return kind < TRM_STAGE_KINDS ? names[kind] : "unknown";
}

const char *trm_stages_kind_name(const trm_stages *self, uint32_t task)
{
    uint32_t stage = trm_stages_find(self, task);
    return trm_stage_kind_name(stage < self->count ? self->at[stage].kind : TRM_STAGE_KINDS);
}

const char *trm_job_label(char out[TRM_JOB_LABEL_BYTES], const char *job, uint32_t call)
{
    out[0] = 0;
    if (job && call != TRM_CALL_NONE)
        snprintf(out, TRM_JOB_LABEL_BYTES, " of job '%.64s' (run %u)", job, call);
    else if (job)
        snprintf(out, TRM_JOB_LABEL_BYTES, " of job '%.64s'", job);
    return out;
}

const char *trm_stages_job_label(const trm_stages *self, char out[TRM_JOB_LABEL_BYTES],
                                 const trm_metadata *metadata, uint32_t task)
{
    uint32_t stage = trm_stages_find(self, task);
    if (metadata->jobs_count < 2 || stage == self->count || !trm_stage_kind_has_job(self->at[stage].kind))
        return trm_job_label(out, NULL, TRM_CALL_NONE);
    return trm_job_label(out, metadata->job[self->at[stage].job].name, self->at[stage].call);
}

void trm_stages_encode_from(const trm_stages *self, uint32_t first, trm_writer *out)
{
    assert(self->count <= TRM_STAGES_MAX && first <= self->count);
    trm_put_varint(out, self->count - first);
    for (uint32_t i = first; i < self->count; i++) {
        const trm_stage *at = &self->at[i];
        trm_put_u8(out, at->kind);
        trm_put_u8(out, at->job);
        trm_put_u8(out, at->source);
        trm_put_u8(out, at->edges);
        trm_put_varint(out, at->call);
        for (uint32_t edge = 0; edge < at->edges; edge++) {
            trm_put_varint(out, at->edge[edge].stage);
            trm_put_u8(out, at->edge[edge].data);
            trm_put_varint(out, at->edge[edge].partition);
        }
        trm_put_u8(out, at->sides);
        for (uint32_t side = 0; side < at->sides; side++)
            trm_put_varint(out, at->side[side]);
        trm_put_varint(out, at->planned);
        trm_put_varint(out, at->end - at->begin);
        trm_put_varint(out, at->partitions);
        trm_put_u32(out, at->names);
        trm_put_u8(out, at->is_gone);
    }
}

/* Validates a decoded stage, including that everything it reads exists. */
static bool is_sound(const trm_stages *self, uint32_t stage)
{
    const trm_stage *at = &self->at[stage];
    bool drives = at->kind == TRM_STAGE_DRIVER;
    bool sound = at->kind < TRM_STAGE_KINDS && at->job < TRM_JOBS_MAX &&
                 at->source < (at->kind == TRM_STAGE_SIDE ? TRM_DATA_SETS_MAX : TRM_SOURCES_MAX) &&
                 at->end <= TRM_TASK_NUMBERS_MAX && at->planned < TRM_TASKS_MAX &&
                 (!drives || (!at->call && !at->partitions && at->end - at->begin == 1 && at->edges <= 1));
    for (uint32_t i = 0; sound && i < at->edges; i++) {
        const trm_edge *edge = &at->edge[i];
        uint32_t partitions = edge->stage < stage ? self->at[edge->stage].partitions : 0;
        sound =
            edge->stage < stage && edge->data <= TRM_SOURCES_MAX &&
            (drives || (!partitions == !trm_stages_reads_runs(self, stage) &&
                        (!partitions || (uint64_t)edge->partition + (at->end - at->begin) <= partitions)));
    }
    for (uint32_t i = 0; sound && i < at->sides; i++)
        sound = at->side[i] < stage && self->at[at->side[i]].kind == TRM_STAGE_SIDE;
    return sound && (at->kind != TRM_STAGE_SIDE || (trm_stages_reads_runs(self, stage) && !at->partitions));
}

static void decode_edges(trm_stage *self, trm_reader *in)
{
    for (uint32_t i = 0; i < self->edges; i++) {
        self->edge[i].stage = (uint16_t)trm_get_varint_max(in, TRM_STAGES_MAX - 1);
        self->edge[i].data = trm_get_u8(in);
        self->edge[i].partition = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    }
}

void trm_stages_decode_more(trm_stages *self, trm_reader *in)
{
    uint32_t before = self->count, begin = trm_stages_tasks(self);
    uint32_t more = (uint32_t)trm_get_varint_max(in, TRM_STAGES_MAX - before);
    for (uint32_t i = 0; i < more && trm_reader_ok(in); i++) {
        trm_stage *at = &self->at[self->count];
        *at = (trm_stage){.kind = trm_get_u8(in)};
        at->job = trm_get_u8(in);
        at->source = trm_get_u8(in);
        at->edges = (uint8_t)trm_get_varint_max(in, TRM_SOURCES_MAX);
        at->call = (uint16_t)trm_get_varint_max(in, UINT16_MAX);
        decode_edges(at, in);
        at->sides = (uint8_t)trm_get_varint_max(in, TRM_SIDES_MAX);
        for (uint32_t side = 0; side < at->sides; side++)
            at->side[side] = (uint16_t)trm_get_varint_max(in, TRM_STAGES_MAX - 1);
        at->planned = (uint32_t)trm_get_varint_max(in, TRM_TASKS_MAX - 1);
        at->begin = begin;
        at->end = begin + (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - begin);
        at->partitions = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
        at->names = trm_get_u32(in);
        uint8_t gone = trm_get_u8(in);
        at->is_gone = gone;
        if (gone > 1)
            trm_reader_fail(in);
        begin = at->end;
        self->count++;
        if (!is_sound(self, self->count - 1))
            trm_reader_fail(in);
    }
    if (!trm_reader_ok(in))
        self->count = before;
}

void trm_stages_decode(trm_stages *self, trm_reader *in)
{
    *self = (trm_stages){0};
    trm_stages_decode_more(self, in);
    if (!self->count)
        trm_reader_fail(in);
}
