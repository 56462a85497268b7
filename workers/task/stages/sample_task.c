/* Samples map output keys, from which a range-partitioned job chooses its split points. It reads records
 * at many offsets, because one offset is not representative if the input is already sorted. The keys are
 * written as a run with one partition; each value is the key's weight and the map that it stands for, two
 * u32. */
#include "workers/task/stages/small_runs.h"

static trm_status put_keys(trm_attempt *self, trm_run_writer *writer)
{
    trm_reader in;
    const trm_key_sample *sample = &self->sample;
    uint8_t value[8];
    uint32_t first_map = sample->first - (self->number - (uint32_t)self->index);
    trm_store_u32(value, trm_sample_weight(self));
    trm_status status = TRM_OK;
    trm_reader_init(&in, sample->keys.data, sample->keys.len);
    for (uint64_t i = 0; status == TRM_OK && i < sample->count;
         i++) { /* they are in the order of the input */
        size_t len;
        const uint8_t *key = trm_get_blob(&in, TRM_KEY_BYTES_MAX, &len);
        trm_store_u32(value + 4, first_map + (uint32_t)(i * sample->splits / sample->count));
        status = trm_run_writer_put(writer, key, len, value, sizeof value, &self->err);
    }
    return status;
}

/* Discards its counters and totals, because the real map tasks process the same records. */
trm_status trm_sample_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err)
{
    trm_attempt *self;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    trm_sample_plan(self);
    self->mode = TRM_EMIT_SAMPLE;
    if (env->plan->partitions > 1) /* else there is no split point to choose */
        status = trm_attempt_map_records(self, true);
    self->mode = TRM_EMIT_ENDED;
    if (status == TRM_OK && !trm_writer_ok(&self->sample.keys))
        status = trm_err_set(&self->err, TRM_ENOMEM, "no memory for a sample of keys");
    if (status == TRM_OK && self->sample.keys.len)
        status = trm_small_run_write(self, report, put_keys);
    status = trm_attempt_end(self, status, report, err);
    memset(&report->counters, 0, sizeof report->counters);
    report->totals_len = 0;
    report->warnings_len = 0;
    return status;
}
