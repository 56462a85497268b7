/* See sim_driver.h. */
#include "tests/support/sim_driver.h"

#include "jobs/model/stages/calls.h"
#include "jobs/plan/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct driver {
    const trm_metadata *metadata;
    const trm_calls *known;
    trm_plan plan;
    trm_stages stages; /* with those that are new */
    trm_calls calls;   /* the new ones */
    trm_stages_job job;
    uint32_t made, last[TRM_JOBS_MAX]; /* calls; 1 + the last one of each job */
    trm_draw draw;
} driver;

static void must(bool holds, const char *what, uint32_t call)
{
    if (holds)
        return;
    fprintf(stderr, "the driver's call %u: %s\n", call, what);
    abort();
}

void sim_driven(trm_metadata *self, trm_draw *draw)
{
    uint32_t end = self->jobs_count - 1, data = 0;
    self->has_driver = true;
    self->params_hash = trm_draw_next(draw);
    for (uint32_t i = 0; i <= end; i++) {
        trm_metadata_job *job = &self->job[i];
        job->totals = i ? job[-1].totals + job[-1].totals_count : 0;
        job->totals_count = (i == 0) + (i + 1 == end);
        uint32_t written = data;
        data += job->data_sets;
        if (written && i < end && trm_draw_below(draw, 2)) /* it may read, too, what it writes */
            job->writes[job->data_sets++] = (uint8_t)trm_draw_below(draw, written);
    }
}

/* What all of its tasks add. */
static void add_call(const trm_stages *stages, uint32_t call, trm_exact_total totals[SIM_TOTALS])
{
    for (uint32_t i = 0; i < stages->count; i++)
        for (uint32_t task = stages->at[i].begin; stages->at[i].call == call && task < stages->at[i].end;
             task++)
            sim_task_totals(stages, task, totals);
}

void sim_driven_totals(const trm_table_job *job, trm_exact_total totals[SIM_TOTALS])
{
    for (uint32_t call = 0; call < job->calls.count; call++) {
        const trm_call *at = &job->calls.at[call];
        trm_exact_total added[SIM_TOTALS] = {{{0}}};
        bool whole = true;
        for (uint32_t i = 0; i < job->stages.count; i++)
            for (uint32_t task = job->stages.at[i].begin;
                 job->stages.at[i].call == call + 1 && task < job->stages.at[i].end; task++)
                whole &= job->task[task].counted || job->stage[i].is_forgotten;
        must(whole == at->is_done, whole ? "it has no answer" : "it has an answer too early", call);
        add_call(&job->stages, call + 1, added);
        for (uint32_t i = at->totals; whole && i < at->totals + at->totals_count; i++)
            totals[i] = added[i];
    }
}

static void run(driver *self, uint32_t job)
{
    const trm_metadata_job *of = &self->metadata->job[job];
    trm_call call = {.job = (uint8_t)job,
                     .totals = of->totals,
                     .totals_count = of->totals_count,
                     .params_count = (uint8_t)trm_draw_below(&self->draw, 3)};
    for (uint32_t i = 0; i < call.params_count; i++) {
        call.param[i] = (uint8_t)(3 * i + trm_draw_below(&self->draw, 3));
        call.value[i] = trm_draw_next(&self->draw);
    }
    self->job.job = (uint8_t)job;
    self->job.call = (uint16_t)(self->made + 1);
    if (self->made < self->known->count) {
        must(trm_call_same(&self->known->at[self->made], &call), "it was another one before", self->made);
        trm_stages_find_data(&self->stages, 0, &self->plan, self->metadata, &self->job);
    } else {
        must(trm_calls_add(&self->calls, &call) == TRM_OK &&
                 trm_stages_add(&self->stages, &self->plan, self->metadata, &self->job, 1),
             "there is no room for it", self->made);
    }
    self->last[job] = ++self->made;
}

/* Whether there is an answer; then what follows depends on it. */
static bool look(driver *self, uint32_t job)
{
    uint32_t call = self->last[job] - 1;
    if (call >= self->known->count || !self->known->at[call].is_done)
        return false;
    const trm_call *at = &self->known->at[call];
    trm_exact_total expected[SIM_TOTALS] = {{{0}}};
    add_call(&self->stages, call + 1, expected);
    for (uint32_t i = 0; i < at->totals_count; i++) {
        double total = self->known->total[at->answer + i];
        uint64_t bits;
        must(total == trm_total_round(&expected[at->totals + i]), "its total is wrong", call);
        memcpy(&bits, &total, sizeof bits);
        self->draw.state ^= bits;
    }
    return true;
}

/* Each of its jobs in their order, then any; 0: it has returned, else the call that it waits for. */
static uint32_t drive(driver *self)
{
    uint32_t end = self->metadata->jobs_count - 1;
    uint32_t runs = end + (uint32_t)trm_draw_below(&self->draw, trm_draw_below(&self->draw, 4) ? 6 : 40);
    for (uint32_t i = 0; i < runs; i++) {
        run(self, i < end ? i : (uint32_t)trm_draw_below(&self->draw, end));
        uint32_t looked = trm_draw_below(&self->draw, 2) ? 0 : end - 1;
        if (self->last[looked] && trm_draw_often(&self->draw, 400) && !look(self, looked))
            return self->last[looked];
    }
    run(self, end);
    return 0;
}

void sim_drive(const trm_spec *spec, const trm_metadata *metadata, const trm_stages *stages,
               const trm_calls *calls, trm_writer *out)
{
    trm_err err = {0};
    driver *self = calloc(1, sizeof *self);
    if (!self || trm_plan_build(&self->plan, spec, metadata, 4, 64u << 20, &err) != TRM_OK)
        abort();
    self->metadata = metadata;
    self->known = calls;
    if (!trm_stages_extend(&self->stages, stages))
        abort();
    self->draw = trm_draw_from(metadata->params_hash);
    const trm_stage *own = &stages->at[stages->count - 1]; /* what the attempt before has waited for */
    uint32_t before = own->edges ? stages->at[own->edge[0].stage].call : TRM_CALL_NONE;
    must(own->kind == TRM_STAGE_DRIVER && (!before || calls->at[before - 1].is_done),
         "the driver is run before it is told the answer", before);
    uint32_t awaited = drive(self);
    must(!awaited || trm_stages_add_driver(&self->stages, trm_stages_of_call(&self->stages, awaited)),
         "nothing can wait for it", awaited);
    trm_writer_reset(out);
    trm_asked_encode(&self->calls, &self->stages, stages->count, out);
    trm_calls_close(&self->calls);
    trm_stages_close(&self->stages);
    trm_plan_close(&self->plan);
    free(self);
}
