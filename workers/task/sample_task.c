/* Samples map output keys, from which a range-partitioned job chooses its split points. It reads records
 * at many offsets, because one offset is not representative if the input is already sorted. The keys are
 * written as a run with one partition. */
#include "workers/runs/run_store.h"
#include "workers/runs/run_writer.h"
#include "workers/task/task_context.h"

#include <limits.h>

#define SAMPLE_RECORDS_MAX 4096u
#define SAMPLE_PLACE_RECORDS (SAMPLE_RECORDS_MAX / TRM_SAMPLE_PLACES)
#define SAMPLE_BYTES_MAX (1u << 20)
#define KEYS_BYTES_MAX (64u * 1024u) /* total size of the sampled keys */
/* Longer keys are truncated; a prefix is enough for an approximate split point. */
#define SAMPLE_KEY_BYTES_MAX 512u

void trm_key_sample_reset(trm_key_sample *self)
{
    trm_writer_reset(&self->keys);
    self->stride = 1;
    self->until_next = 0;
}

/* Halves the sample and doubles the stride. Returns whether the current key falls on the new stride. */
static bool drop_every_other(trm_key_sample *self)
{
    trm_reader in;
    trm_reader_init(&in, self->keys.data, self->keys.len);
    uint8_t *to = self->keys.data;
    unsigned i = 0;
    for (; trm_reader_left(&in) && trm_reader_ok(&in); i++) {
        const uint8_t *blob = in.at;
        size_t len;
        trm_get_blob(&in, TRM_KEY_BYTES_MAX, &len);
        if (i % 2 == 0) {
            memmove(to, blob, (size_t)(in.at - blob));
            to += in.at - blob;
        }
    }
    self->keys.len = (size_t)(to - self->keys.data);
    self->stride *= 2;
    return i % 2 == 0;
}

void trm_key_sample_add(trm_key_sample *self, const void *key, size_t key_len)
{
    if (self->until_next-- > 0)
        return;
    if (key_len > SAMPLE_KEY_BYTES_MAX)
        key_len = SAMPLE_KEY_BYTES_MAX;
    bool due = true;
    while (self->keys.len + trm_varint_bytes(key_len) + key_len > KEYS_BYTES_MAX)
        due = drop_every_other(self);
    if (due)
        trm_put_blob(&self->keys, key, key_len);
    self->until_next = due ? self->stride - 1 : self->stride / 2 - 1;
}

bool trm_sample_goes_on(trm_record_reader *reader)
{
    if (reader->records_in % SAMPLE_PLACE_RECORDS == 0)
        trm_record_reader_leave_place(reader);
    return reader->records_in < SAMPLE_RECORDS_MAX && trm_record_reader_bytes_in(reader) < SAMPLE_BYTES_MAX;
}

/* ---- The run -------------------------------------------------------------------------------- */

/* Writes the keys unsorted; the split task sorts all samples together. */
static trm_status put_keys(trm_attempt *self, trm_run_writer *writer)
{
    trm_reader in;
    trm_status status = trm_run_writer_segment(writer, 0, 0, false, &self->err);
    trm_reader_init(&in, self->sample.keys.data, self->sample.keys.len);
    while (status == TRM_OK && trm_reader_left(&in)) {
        size_t len;
        const uint8_t *key = trm_get_blob(&in, TRM_KEY_BYTES_MAX, &len);
        status = trm_run_writer_put(writer, key, len, "", 0, &self->err);
    }
    return status;
}

static trm_status write_run(trm_attempt *self, trm_report *report)
{
    const trm_executor_env *env = self->env;
    char path[PATH_MAX];
    trm_run_writer *writer;
    trm_run_totals totals;
    if (!self->sample.keys.len)
        return TRM_OK;
    if (trm_run_name(env->run_store, env->epoch, self->order.task, self->order.attempt, path, sizeof path) !=
        TRM_OK)
        return trm_err_set(&self->err, TRM_ELIMIT, "the path of the run store is too long: %s",
                           env->run_store);
    trm_status status = trm_run_writer_create(&writer, env->fs, NULL, NULL, &self->err);
    if (status != TRM_OK)
        return status;
    status = trm_run_writer_open(writer, path, self->order.task, self->order.attempt, 1, &self->err);
    if (status == TRM_OK)
        status = put_keys(self, writer);
    if (status == TRM_OK)
        status = trm_run_writer_finish(writer, &totals, &self->err);
    if (status == TRM_OK)
        report->output[0] = (trm_output_file){.bytes = totals.file_bytes, .records = totals.records};
    trm_run_writer_destroy(writer);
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
    trm_key_sample_reset(&self->sample);
    self->mode = TRM_EMIT_SAMPLE;
    status = trm_attempt_map_records(self, true);
    self->mode = TRM_EMIT_ENDED;
    if (status == TRM_OK && !trm_writer_ok(&self->sample.keys))
        status = trm_err_set(&self->err, TRM_ENOMEM, "no memory for a sample of keys");
    if (status == TRM_OK)
        status = write_run(self, report);
    status = trm_attempt_end(self, status, report, err);
    memset(&report->counters, 0, sizeof report->counters);
    report->totals_len = 0;
    return status;
}
