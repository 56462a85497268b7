#include "jobs/model/stages/stage.h"

#include "jobs/model/metadata.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(TRM_TASKS_MAX + TRM_PARTITIONS_MAX + TRM_STAGE_SAMPLES_MAX + TRM_STAGE_SCANS_MAX <
                   TRM_TASK_NUMBERS_MAX,
               "every task has one");
/* Maps of files, maps of data sets, reduces, and a sorted job's sample and split stages. */
_Static_assert(TRM_SOURCES_MAX + 2 * TRM_JOBS_MAX + 2 <= TRM_STAGES_JOBS_MAX, "most programs fit");

/* ---- The list ---------------------------------------------------------------------------------------- */

void trm_stages_close(trm_stages *self)
{
    if (self->room)
        free(self->at);
    *self = (trm_stages){0};
}

bool trm_stages_reserve(trm_stages *self, uint32_t more)
{
    if (self->count + more <= self->room || !more)
        return true;
    uint32_t room = 2 * self->count + more;
    trm_stage *grown = realloc(self->room ? self->at : NULL, room * sizeof *grown);
    if (!grown)
        return false;
    if (!self->room && self->count)
        memcpy(grown, self->at, self->count * sizeof *grown);
    self->at = grown;
    self->room = room;
    return true;
}

static uint32_t class_of(const trm_stages *self, uint32_t stage)
{
    const trm_stage *at = &self->at[stage];
    return at->kind == TRM_STAGE_MAP && trm_stages_reads_files(self, stage) ? TRM_STAGE_KINDS + at->job
                                                                            : at->kind;
}

void trm_stages_count_tasks(trm_stages *self, uint32_t first)
{
    for (uint32_t i = first; i < self->count; i++) {
        uint32_t *tasks = &self->tasks_of[class_of(self, i)];
        self->at[i].earlier = *tasks;
        *tasks += self->at[i].end - self->at[i].begin;
    }
}

bool trm_stages_extend(trm_stages *self, const trm_stages *from)
{
    uint32_t first = self->count;
    if (from->count <= first)
        return true;
    if (!trm_stages_reserve(self, from->count - first))
        return false;
    memcpy(&self->at[first], &from->at[first], (from->count - first) * sizeof *self->at);
    self->count = from->count;
    trm_stages_count_tasks(self, first);
    return true;
}

void trm_stages_truncate(trm_stages *self, uint32_t count)
{
    for (; self->count > count; self->count--)
        self->tasks_of[class_of(self, self->count - 1)] = self->at[self->count - 1].earlier;
}

/* ---- Queries ----------------------------------------------------------------------------------------- */

bool trm_stages_map_the_same(const trm_stages *self, uint32_t one, uint32_t other)
{
    const trm_stage *a = &self->at[one], *b = &self->at[other];
    if (a->kind != TRM_STAGE_MAP || b->kind != TRM_STAGE_MAP || a->job != b->job || a->source != b->source)
        return false;
    if (a->shares || b->shares || a->end - a->begin != b->end - b->begin)
        return false;
    return a->edge->stage == b->edge->stage && a->edge->partition == b->edge->partition;
}

uint32_t trm_stages_last_round(const trm_stages *self, uint32_t stage)
{
    for (uint32_t back = 1; back <= stage && back <= TRM_ROUND_STAGES_MAX; back++)
        if (trm_stages_map_the_same(self, stage - back, stage))
            return stage - back;
    return stage;
}

trm_stage_span trm_stages_shares_of(const trm_stages *self, uint32_t task)
{
    const trm_stage *whole = &self->at[trm_stages_find(self, task)];
    for (uint32_t edge = 0; edge < whole->edges; edge++) {
        const trm_stage *of = &self->at[whole->edge[edge].stage];
        uint32_t before = task - whole->begin - of->planned; /* too many if it lies before them */
        if (of->shares && before < (of->end - of->begin) / of->shares)
            return (trm_stage_span){of->begin + before * of->shares, of->shares};
    }
    return (trm_stage_span){0, 0};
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
uint32_t trm_stages_number(const trm_stages *self, uint32_t task)
{
    uint32_t stage = trm_stages_find(self, task);
    if (stage == self->count)
        return task;
    uint32_t own = class_of(self, stage), number = self->at[stage].earlier;
    uint32_t end = own == TRM_STAGE_MAP ? TRM_STAGE_CLASSES : own;
    for (uint32_t files = TRM_STAGE_KINDS; files < end; files++)
        number += self->tasks_of[files];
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
    static const char *const names[TRM_STAGE_KINDS] = {"sample", "split", "map",  "reduce",
                                                       "driver", "side",  "scan", "fold"};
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

void trm_stages_encode_range(const trm_stages *self, uint32_t first, uint32_t end, trm_writer *out)
{
    assert(first <= end && end <= self->count && self->count <= TRM_STAGES_MAX);
    trm_put_varint(out, end - first);
    for (uint32_t i = first; i < end; i++) {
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
        trm_put_u8(out, (uint8_t)(at->shares << 1 | at->is_gone));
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
    if (trm_stage_gathers(at) && (at->end - at->begin - 1 > at->planned || at->edges != 1))
        return false;
    uint64_t read = trm_stage_gathers(at) ? at->planned : at->end - at->begin;
    if (at->kind == TRM_STAGE_FOLD) {
        read = 1;
        sound &= at->edges == 1 && at->partitions == 1;
    }
    if (at->shares) {
        sound &= read % at->shares == 0 && at->call != TRM_CALL_NONE && at->edges;
        sound &= at->kind == TRM_STAGE_MAP || at->kind == TRM_STAGE_REDUCE;
        read = at->planned + read / at->shares;
        sound &= read <= at->partitions;
    }
    for (uint32_t i = 0; sound && i < at->edges; i++) {
        const trm_edge *edge = &at->edge[i];
        uint32_t partitions = edge->stage < stage ? self->at[edge->stage].partitions : 0;
        sound = edge->stage < stage && edge->data <= TRM_SOURCES_MAX &&
                (drives || (!partitions == !trm_stages_reads_runs(self, stage) &&
                            (!partitions || edge->partition + read <= partitions)));
    }
    for (uint32_t i = 0; sound && i < at->sides; i++)
        sound = at->side[i] < stage && self->at[at->side[i]].kind == TRM_STAGE_SIDE;
    if (sound && at->shares)
        return trm_stages_reads_runs(self, stage);
    return sound && (at->kind != TRM_STAGE_SIDE || (trm_stages_reads_runs(self, stage) && !at->partitions));
}

static void decode_edges(trm_stage *self, trm_reader *in)
{
    for (uint32_t i = 0; i < self->edges; i++) {
        self->edge[i].stage = (uint32_t)trm_get_varint_max(in, TRM_STAGES_MAX - 1);
        self->edge[i].data = trm_get_u8(in);
        self->edge[i].partition = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    }
}

static void decode_one(trm_stage *self, uint32_t begin, trm_reader *in)
{
    *self = (trm_stage){.kind = trm_get_u8(in), .begin = begin};
    self->job = trm_get_u8(in);
    self->source = trm_get_u8(in);
    self->edges = (uint8_t)trm_get_varint_max(in, TRM_SOURCES_MAX);
    self->call = (uint32_t)trm_get_varint_max(in, TRM_STAGES_MAX);
    decode_edges(self, in);
    self->sides = (uint8_t)trm_get_varint_max(in, TRM_SIDES_MAX);
    for (uint32_t side = 0; side < self->sides; side++)
        self->side[side] = (uint32_t)trm_get_varint_max(in, TRM_STAGES_MAX - 1);
    self->planned = (uint32_t)trm_get_varint_max(in, TRM_TASKS_MAX - 1);
    self->end = begin + (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - begin);
    self->partitions = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    self->names = trm_get_u32(in);
    uint8_t last = trm_get_u8(in);
    self->is_gone = last & 1;
    self->shares = last >> 1;
    if (self->shares == 1 || self->shares > TRM_SHARES_MAX)
        trm_reader_fail(in);
}

trm_status trm_stages_decode_range(trm_stages *self, uint32_t *at, trm_reader *in)
{
    uint32_t before = self->count, more = (uint32_t)trm_get_varint_max(in, TRM_STAGES_MAX - *at);
    uint32_t end = *at + more;
    assert(*at <= before);
    if (more > trm_reader_left(in) / TRM_STAGE_BYTES_MIN)
        trm_reader_fail(in);
    if (trm_reader_ok(in) && end > before && !trm_stages_reserve(self, end - before)) {
        trm_reader_fail(in);
        return TRM_ENOMEM;
    }
    for (uint32_t i = *at; i < end && trm_reader_ok(in); i++) {
        trm_stage found;
        decode_one(&found, i ? self->at[i - 1].end : 0, in);
        if (i < before && trm_reader_ok(in) && found.end != self->at[i].end) {
            trm_reader_fail(in);
            return TRM_EJOB;
        }
        if (i < before)
            continue;
        self->at[self->count++] = found;
        if (!is_sound(self, i))
            trm_reader_fail(in);
    }
    if (!trm_reader_ok(in)) {
        self->count = before;
        return TRM_ECORRUPT;
    }
    trm_stages_count_tasks(self, before);
    *at = end;
    return TRM_OK;
}

trm_status trm_stages_decode_more(trm_stages *self, trm_reader *in)
{
    uint32_t at = self->count;
    return trm_stages_decode_range(self, &at, in);
}

trm_status trm_stages_decode(trm_stages *self, trm_reader *in)
{
    trm_stages_close(self);
    trm_status status = trm_stages_decode_more(self, in);
    if (status != TRM_OK || self->count)
        return status;
    trm_reader_fail(in);
    return TRM_ECORRUPT;
}
