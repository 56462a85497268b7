/* Finds the segments of a task's partition in the runs that its rank has listed (reduce_inputs.h), and
 * reports unreadable runs to the rank. */
#include "workers/runs/reduce_inputs.h"
#include "workers/runs/run_store.h"
#include "workers/runs/shared_lists.h"
#include "workers/task/task_context.h"

#include <limits.h>
#include <stdio.h>

trm_status trm_attempt_list_inputs(trm_attempt *self, trm_reduce_inputs *out)
{
    const trm_executor_env *env = self->env;
    const trm_order *order = &self->order;
    char path[PATH_MAX];
    *out = (trm_reduce_inputs){0};
    self->runs.inputs = out;
    trm_writer_reset(&self->lost);
    if (order->lacks_inputs)
        return TRM_OK;
    size_t len;
    const uint8_t *shared = trm_shared_lists_find(env->lists, order, &len);
    if (shared)
        return trm_reduce_inputs_decode(out, shared, len, "shared memory", &self->err);
    if (trm_reduce_list_name(env->run_store, env->epoch, order->task, order->attempt, path, sizeof path) !=
        TRM_OK)
        return trm_err_set(&self->err, TRM_ELIMIT, "the path of the run store is too long: %s",
                           env->run_store);
    return trm_reduce_inputs_load(out, env->fs, path, order->task, order->attempt, &self->err);
}

trm_status trm_attempt_open_inputs(trm_attempt *self, trm_reduce_inputs *out)
{
    trm_status status = trm_attempt_list_inputs(self, out);
    if (status == TRM_OK)
        status = trm_reduce_inputs_keep_open(out, &self->err);
    if (status != TRM_OK)
        return status;
    return trm_reduce_inputs_find(out, &self->runs.fs, &self->stage,
                                  trm_stage_span_of(&self->stage, self->order.task).first, &self->lost,
                                  &self->err);
}

void trm_attempt_count_inputs(trm_attempt *self, const trm_reduce_inputs *inputs)
{
    uint64_t *value = self->counters.value;
    value[TRM_COUNTER_SHUFFLE_LOCAL_BYTES] = inputs->local_bytes;
    value[TRM_COUNTER_SHUFFLE_REMOTE_BYTES] = inputs->remote_bytes;
    value[TRM_COUNTER_SHUFFLE_RAW_BYTES] = inputs->raw_bytes;
    __atomic_store_n(&self->board->run_bytes, inputs->local_bytes + inputs->remote_bytes, __ATOMIC_RELAXED);
}

trm_status trm_attempt_open_merge(trm_attempt *self, const trm_reduce_inputs *inputs)
{
    char name[64];
    trm_attempt_count_inputs(self, inputs);
    snprintf(name, sizeof name, "r%u.a%u", self->order.task, self->order.attempt);
    trm_status status = trm_attempt_need_merge(self);
    self->merging = status == TRM_OK;
    return status == TRM_OK ? trm_merge_open(self->merge, name, inputs->segments, inputs->count, &self->err)
                            : status;
}

void trm_attempt_show_progress(trm_attempt *self)
{
    trm_merge_stats stats;
    trm_merge_stats_get(self->merge, &stats);
    __atomic_store_n(&self->board->bytes_in, stats.stored_bytes_read, __ATOMIC_RELAXED);
}

void trm_attempt_lose_input(trm_attempt *self, const trm_reduce_inputs *inputs, const trm_segment_at *segment)
{
    for (uint32_t i = 0; i < inputs->files_count; i++)
        if (inputs->files[i].path == segment->path)
            trm_output_at_encode(&inputs->files[i].output, &self->lost);
}

void trm_attempt_close_inputs(trm_attempt *self, trm_reduce_inputs *inputs, trm_status status,
                              trm_report *report)
{
    if (self->merging) {
        const trm_segment_at *lost = trm_merge_lost(self->merge);
        if (lost)
            trm_attempt_lose_input(self, inputs, lost);
        trm_merge_close(self->merge); /* before freeing the paths that it borrows */
    }
    self->merging = false;
    trm_reduce_inputs_close(inputs);
    self->runs.inputs = NULL;
    if ((status != TRM_ELOST && status != TRM_ECORRUPT) || !trm_writer_ok(&self->lost))
        return;
    report->unreadable = self->lost.data;
    report->unreadable_len = (uint32_t)self->lost.len;
}
