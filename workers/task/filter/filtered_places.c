/* See filtered_places.h. A second attempt reads the source just as the tasks do. */
#include "workers/task/filter/filtered_places.h"

#include "workers/task/filter/text_filter.h"

#include <stdlib.h>

#define BYTES_PER_WRITE (1u << 20) /* each write shows those who wait that the maker lives */

typedef struct counting {
    trm_attempt attempt;
    trm_file *out;
    bool is_typed;
    uint64_t sum; /* of the earlier tasks */
} counting;

static trm_status judge(trm_attempt *attempt, void *context)
{
    trm_attempt_keeps_record(attempt);
    return TRM_OK;
}

/* A bad record has a place: its own task reports or skips it. */
static trm_status read_on(counting *self)
{
    trm_attempt *attempt = &self->attempt;
    if (self->is_typed)
        return trm_record_reader_next_batch(&attempt->reader, &attempt->err);
    trm_status status = trm_record_reader_next(&attempt->reader, &attempt->err);
    if (status == TRM_OK)
        status = trm_attempt_guard(attempt, judge, NULL);
    return status == TRM_EREFUSED ? TRM_OK : status;
}

static trm_status write_sum(counting *self, uint32_t index)
{
    return self->out->fs->ops->write_at(self->out, index * sizeof self->sum, &self->sum, sizeof self->sum,
                                        &self->attempt.err);
}

static trm_status count_task(counting *self, uint32_t index)
{
    const trm_record_reader *reader = &self->attempt.reader;
    trm_status status = TRM_OK;
    for (uint64_t shown = 0; status == TRM_OK;) {
        status = read_on(self);
        if (status != TRM_OK || trm_record_reader_bytes_in(reader) < shown + BYTES_PER_WRITE)
            continue;
        shown = trm_record_reader_bytes_in(reader);
        status = write_sum(self, index);
    }
    self->sum += reader->records_in;
    return status == TRM_EOF ? write_sum(self, index) : status;
}

static trm_status count_all(trm_attempt *attempt, void *context)
{
    counting *self = context;
    const trm_plan *plan = attempt->env->plan;
    trm_record_reader *reader = &attempt->reader;
    uint32_t source = trm_attempt_source_in_plan(attempt, attempt->task.source);
    uint32_t first = trm_plan_first_task(plan, source);
    trm_status status = TRM_OK;
    self->is_typed = trm_attempt_typed_schema(attempt, attempt->task.source);
    trm_attempt_prepare_filter(attempt, attempt->task.source);
    for (uint32_t task = first; task + 1 < plan->source[source].tasks_end && status == TRM_OK; task++) {
        trm_record_reader_begin(reader, plan, task, NULL);
        reader->header = reader->rules[source].header;
        reader->record.source = attempt->task.source;
        status = count_task(self, task - first);
    }
    return status;
}

trm_status trm_write_filtered_places(trm_file *out, void *context, trm_err *err)
{
    const trm_record_reader *like = context;
    const trm_attempt *user = trm_attempt_of(like->user);
    counting *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to count the rows of the input");
    trm_attempt *attempt = &self->attempt;
    self->out = out;
    attempt->task.source = user->task.source;
    attempt->job = user->job;
    attempt->shape = user->shape;
    attempt->about = user->about;
    trm_attempt_read_beside(attempt, user);
    trm_status status = trm_attempt_guard(attempt, count_all, self);
    if (status != TRM_OK)
        *err = attempt->err;
    trm_attempt_close_tables(attempt);
    trm_record_reader_close(&attempt->reader);
    free(self);
    return status;
}
