/* See sim_tasks.h. */
#include "tests/support/sim_tasks.h"

#include "tests/support/one_job.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define SIM_JOBS_MAX 4u
#define SIM_DATA_MAX 2u /* data sets that a job leaves */

trm_metadata sim_metadata(const char *name, uint32_t outputs)
{
    trm_metadata out = {.sources_count = 1,
                        .source = {{.form = {.form = TRM_FORM_NONE}}},
                        .outputs_count = outputs,
                        .output = {"", "second", "third"},
                        .totals_count = SIM_TOTALS,
                        .totals = {"attempts", "weight"}};
    snprintf(out.name, sizeof out.name, "%s", name);
    if (outputs == 2)
        strcpy(out.output[0], "first");
    return *one_job(&out);
}

/* A data set that nobody has read yet, or any of `count`. */
static uint8_t draw_data(const trm_metadata *self, trm_draw *draw, uint32_t count, bool last)
{
    bool read[SIM_JOBS_MAX * SIM_DATA_MAX] = {false};
    for (uint32_t i = 0; i < self->jobs_count; i++)
        for (uint32_t source = 0; source < self->job[i].sources_count; source++)
            if (self->job[i].data[source])
                read[self->job[i].data[source] - 1] = true;
    for (uint32_t i = 0; i < count; i++)
        if (!read[i] && last)
            return (uint8_t)(i + 1);
    return last ? 0 : (uint8_t)(1 + trm_draw_below(draw, count));
}

void sim_program(trm_metadata *self, trm_draw *draw)
{
    trm_metadata_job last = self->job[0];
    uint32_t jobs = 2 + (uint32_t)trm_draw_below(draw, SIM_JOBS_MAX - 1), data = 0;
    last.files = (uint8_t)self->sources_count;
    self->job[0].outputs_count = self->job[0].totals_count = 0;
    for (uint32_t i = 0; i < jobs; i++) {
        trm_metadata_job *job = &self->job[i];
        bool ends = i + 1 == jobs;
        self->jobs_count = i + 1;
        if (i) {
            *job = (trm_metadata_job){.files = last.files};
            memcpy(job->name, last.name, sizeof job->name);
            for (uint32_t source = 0; source < TRM_SOURCES_MAX; source++) {
                job->data[source] = draw_data(self, draw, data, ends);
                if (!job->data[source] || (!ends && source && trm_draw_below(draw, 2)))
                    break;
                job->maps[source] = trm_draw_below(draw, 2);
                job->reduces_data |= !job->maps[source];
                job->sources_count++;
            }
        }
        job->data_sets = ends ? 0 : 1 + (uint8_t)trm_draw_below(draw, SIM_DATA_MAX);
        for (uint32_t set = 0; set < job->data_sets; set++)
            job->writes[set] = (uint8_t)data++;
    }
    trm_metadata_job *end = &self->job[jobs - 1];
    end->outputs_count = last.outputs_count;
    end->totals_count = last.totals_count;
}

void sim_two_sources(trm_stages *stages, uint32_t first)
{
    uint32_t maps = 0;
    while (stages->at[maps].kind != TRM_STAGE_MAP)
        maps++;
    memmove(&stages->at[maps + 1], &stages->at[maps], (stages->count - maps) * sizeof stages->at[0]);
    stages->count++;
    for (uint32_t i = maps + 2; i < stages->count; i++)
        for (uint32_t edge = 0; edge < stages->at[i].edges; edge++)
            stages->at[i].edge[edge].stage += stages->at[i].edge[edge].stage > maps;
    stages->at[maps].end = stages->at[maps + 1].begin = stages->at[maps].begin + first;
    stages->at[maps + 1].planned = first;
    trm_stage *reads = &stages->at[maps + 2];
    if (maps + 2 < stages->count)
        reads->edge[reads->edges++].stage = (uint8_t)(maps + 1);
}

static bool counts(const trm_stages *stages, uint32_t task)
{
    return trm_stages_has(stages, task, TRM_STAGE_MAP) || trm_stages_has(stages, task, TRM_STAGE_REDUCE);
}

void sim_task_counters(const trm_stages *stages, uint32_t task, trm_counters *out)
{
    bool map = trm_stages_has(stages, task, TRM_STAGE_MAP);
    memset(out, 0, sizeof *out);
    if (counts(stages, task))
        out->value[map ? TRM_COUNTER_MAP_RECORDS_IN : TRM_COUNTER_REDUCE_RECORDS_IN] = task + 1;
}

void sim_task_totals(const trm_stages *stages, uint32_t task, trm_exact_total totals[SIM_TOTALS])
{
    if (!counts(stages, task))
        return;
    /* Two runs of one job have different totals. */
    trm_total_add(&totals[0], 1 + stages->at[trm_stages_find(stages, task)].call);
    if (task % 3)
        trm_total_add(&totals[1], ldexp(task % 2 ? -1.1 : 1.3, (int)(task * 37 % 160) - 80));
}

uint64_t sim_part_bytes(uint32_t part, uint32_t output)
{
    static const uint32_t every[SIM_OUTPUTS_MAX] = {7, 3, 2};
    return part % every[output] == every[output] / 2 ? 0 : 10 + (part + 31 * output) % 90;
}

bool sim_map_is_empty(const sim_habits *habits, uint32_t task)
{
    return (task * 2654435761u >> 8) % 1000 < habits->empty_permille;
}

typedef struct bad_records {
    uint32_t killer, spoiler, victim;
} bad_records;

static bad_records bad_records_of(const sim_habits *habits, uint32_t task)
{
    trm_draw draw = trm_draw_from(task + 1);
    bad_records out = {SIM_NO_RECORD, SIM_NO_RECORD, SIM_NO_RECORD};
    if (!trm_draw_often(&draw, habits->bad_permille))
        return out;
    uint64_t kind = trm_draw_below(&draw, 4);
    if (kind != 0)
        out.killer = (uint32_t)trm_draw_below(&draw, SIM_RECORDS);
    if (kind != 1)
        out.spoiler = (uint32_t)trm_draw_below(&draw, SIM_RECORDS - 1);
    if (out.spoiler == out.killer)
        out.spoiler = SIM_NO_RECORD;
    if (out.spoiler != SIM_NO_RECORD)
        out.victim = out.spoiler + 1 + (uint32_t)trm_draw_below(&draw, SIM_RECORDS - out.spoiler - 1);
    if (out.victim == out.killer) /* which of both it is cannot be said */
        out.spoiler = out.victim = SIM_NO_RECORD;
    return out;
}

unsigned sim_bad_records(const sim_habits *habits, uint32_t task, uint32_t out[2])
{
    bad_records bad = bad_records_of(habits, task);
    unsigned count = 0;
    uint32_t first = bad.killer < bad.spoiler ? bad.killer : bad.spoiler;
    uint32_t second = bad.killer < bad.spoiler ? bad.spoiler : bad.killer;
    if (first != SIM_NO_RECORD)
        out[count++] = first;
    if (second != SIM_NO_RECORD)
        out[count++] = second;
    return count;
}

uint32_t sim_map_dies_at(const sim_habits *habits, uint32_t map, const trm_order *order)
{
    bad_records bad = bad_records_of(habits, map);
    uint32_t begin = order->probe ? order->first : 0, end = SIM_RECORDS;
    bool spoilt = false;
    if (order->probe && order->end < end)
        end = order->end;
    for (uint32_t i = begin; i < end; i++) {
        bool skipped = false;
        for (unsigned j = 0; j < order->skips_count; j++)
            skipped |= order->skip[j] == i;
        if (skipped)
            continue;
        if (i == bad.killer || (spoilt && i == bad.victim))
            return i;
        spoilt |= i == bad.spoiler;
    }
    return SIM_NO_RECORD;
}
