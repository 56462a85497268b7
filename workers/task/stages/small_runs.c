/* See small_runs.h. */
#include "workers/task/stages/small_runs.h"

#include "workers/runs/reduce_inputs.h"
#include "workers/runs/run_store.h"

#include <limits.h>
#include <stdlib.h>

trm_status trm_small_run_write(trm_attempt *self, trm_report *report,
                               trm_status (*put)(trm_attempt *self, trm_run_writer *writer))
{
    const trm_executor_env *env = self->env;
    char path[PATH_MAX];
    trm_run_writer *writer;
    trm_run_totals totals;
    if (trm_run_name(env->run_store, env->epoch, self->order.task, self->order.attempt, path, sizeof path) !=
        TRM_OK)
        return trm_err_set(&self->err, TRM_ELIMIT, "the path of the run store is too long: %s",
                           env->run_store);
    trm_status status = trm_run_writer_create(&writer, env->fs, NULL, NULL, &self->err);
    if (status != TRM_OK)
        return status;
    status = trm_run_writer_open(writer, path, self->order.task, self->order.attempt, 1, &self->err);
    if (status == TRM_OK)
        status = trm_run_writer_segment(writer, 0, 0, false, &self->err);
    if (status == TRM_OK)
        status = put(self, writer);
    if (status == TRM_OK)
        status = trm_run_writer_finish(writer, &totals, &self->err);
    if (status == TRM_OK)
        report->output[0] = (trm_output_file){.bytes = totals.file_bytes, .records = totals.records};
    trm_run_writer_destroy(writer);
    return status;
}

typedef struct taker {
    void (*take)(void *context, const trm_segment_reader *pair);
    void *context;
} taker;

static trm_status read_pairs(const taker *self, const trm_segment_at *at, trm_file *file,
                             trm_block_reader *blocks, trm_err *err)
{
    trm_segment_reader reader;
    size_t bytes = trm_segment_buffer_bytes(&at->segment);
    uint8_t *buffer = malloc(bytes);
    if (!buffer)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read %s", at->path);
    trm_segment_reader_init(&reader, at, file, blocks, buffer, bytes);
    trm_status status;
    while ((status = trm_segment_next(&reader, err)) == TRM_OK)
        self->take(self->context, &reader);
    free(buffer);
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status read_segment(const taker *self, trm_fs *fs, const trm_segment_at *at, trm_err *err)
{
    trm_block_reader blocks;
    trm_file *file;
    trm_status status = trm_block_reader_init(&blocks, NULL, NULL, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->open(fs, at->path, TRM_FS_READ, &file, err);
    if (status == TRM_OK) {
        status = read_pairs(self, at, file, &blocks, err);
        fs->ops->close(file);
    }
    trm_block_reader_close(&blocks);
    return status;
}

trm_status trm_small_runs_read(trm_attempt *self, trm_report *report,
                               void (*take)(void *context, const trm_segment_reader *pair), void *context)
{
    trm_reduce_inputs inputs;
    trm_status status = trm_attempt_open_inputs(self, &inputs);
    for (size_t i = 0; status == TRM_OK && i < inputs.count; i++) {
        status = read_segment(&(taker){take, context}, self->env->fs, &inputs.segments[i], &self->err);
        if (status == TRM_ELOST || status == TRM_ECORRUPT)
            trm_attempt_lose_input(self, &inputs, &inputs.segments[i]);
    }
    trm_attempt_close_inputs(self, &inputs, status, report);
    return status;
}
