/* trm_visit and trm_visit_sample of trireme.h. They borrow the reader of a map task before its first record,
 * so that trm_fields and the messages about records work as in map. */
#include "workers/task/filter/text_filter.h"

#include <stdio.h>

/* Tasks of one job must agree on the sample, whichever release runs them: this never changes. */
#define SAMPLE_SPLITS_MAX 64u

typedef struct visit {
    unsigned source;
    int (*function)(trm_task *task, const trm_record *record);
    bool is_sample;
    bool one_line; /* of the task's own reading */
} visit;

/* Returns the source's number in the plan. */
static uint32_t borrow_reader(trm_attempt *self, visit *it)
{
    const trm_record_reader *reader = &self->reader;
    trm_attempt_forgo_storing(self);
    if (self->stage.kind != TRM_STAGE_MAP || self->job->sorted || !reader->plan || reader->records_in ||
        reader->pieces_before)
        trm_attempt_reject(
            self, "trm_visit works only in the setup of a source of files, as in .in = {{.setup = …}}, "
                  "in a job that is not .sorted");
    if (it->source >= self->shape->sources || self->about->data[it->source] ||
        self->job->in[it->source].input == TRM_NONE)
        trm_attempt_reject(self, "trm_visit was called for source %u, which reads no files", it->source);
    it->one_line = reader->one_line;
    trm_attempt_typed_schema(self, it->source);
    trm_attempt_prepare_filter(self, it->source);
    return trm_attempt_source_in_plan(self, it->source);
}

static void return_reader(trm_attempt *self, const visit *it)
{
    trm_attempt_begin_reading(self, self->number);
    self->reader.one_line = it->one_line;
}

static trm_status visit_record(trm_attempt *self, void *context)
{
    const visit *it = context;
    if (!trm_attempt_keeps_record(self))
        return TRM_OK;
    int result = it->function(&self->task, &self->reader.record);
    if (trm_attempt_went_well(self, result))
        return TRM_OK;
    return trm_attempt_refuse(self, "the function of trm_visit", result);
}

/* Only a refusal is certain to recur in every task. */
static trm_status sample_record(trm_attempt *self, visit *it)
{
    trm_status status = trm_attempt_guard(self, visit_record, it);
    if (status != TRM_EREFUSED)
        return status;
    self->failed = false;
    return TRM_OK;
}

/* After a failure the reader stays where it is, so that the message names that record. */
static void visit_records(trm_attempt *self, visit *it, uint64_t most)
{
    trm_record_reader *reader = &self->reader;
    trm_status status = TRM_OK;
    reader->header = reader->rules[reader->source].header;
    reader->record.source = it->source;
    reader->one_line = it->is_sample; /* the size of a block depends on earlier tasks */
    if (self->failed)
        status = TRM_EREFUSED;
    for (uint64_t read = 0; status == TRM_OK && read < most; read++) {
        status = trm_record_reader_next(reader, &self->err);
        if (status == TRM_OK)
            status = it->is_sample ? sample_record(self, it) : visit_record(self, it);
    }
    if (status != TRM_OK && status != TRM_EOF)
        trm_attempt_escape(self, status);
}

static trm_status visit_all(trm_attempt *self, void *context)
{
    visit_records(self, context, UINT64_MAX);
    return TRM_OK;
}

[[noreturn]] static void fail_visit(trm_attempt *self, trm_status status)
{
    size_t len = strlen(self->err.text);
    if (status == TRM_EREFUSED && self->env->spec->skips_max)
        snprintf(
            self->err.text + len, sizeof self->err.text - len,
            "; --skip-bad-records does not cover an input that each task reads whole: correct the record");
    trm_attempt_escape(self, status);
}

void trm_visit(trm_task *task, unsigned source, int (*function)(trm_task *task, const trm_record *record))
{
    trm_attempt *self = trm_attempt_of(task);
    visit it = {.source = source, .function = function};
    trm_record_reader_begin_side(&self->reader, self->env->plan, borrow_reader(self, &it));
    trm_status status = trm_attempt_guard(self, visit_all, &it);
    if (status != TRM_OK)
        fail_visit(self, status);
    return_reader(self, &it);
}

void trm_visit_sample(trm_task *task, unsigned source, uint64_t records_max,
                      int (*function)(trm_task *task, const trm_record *record))
{
    trm_attempt *self = trm_attempt_of(task);
    const trm_plan *plan = self->env->plan;
    visit it = {.source = source, .function = function, .is_sample = true};
    uint32_t planned = borrow_reader(self, &it), first = trm_plan_first_task(plan, planned);
    uint64_t splits = plan->source[planned].tasks_end - first, visits = splits;
    if (visits > SAMPLE_SPLITS_MAX)
        visits = SAMPLE_SPLITS_MAX;
    if (visits > records_max)
        visits = records_max;
    for (uint64_t i = 0; i < visits; i++) {
        trm_record_reader_begin(&self->reader, plan, first + (uint32_t)(i * splits / visits), NULL);
        visit_records(self, &it, records_max / visits);
    }
    return_reader(self, &it);
}
