/* See side_writer.h. */
#include "workers/task/side/side_writer.h"

#include "runtime/base/crc32c.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct side_writer {
    trm_attempt *attempt;
    trm_merge *merge;
    const trm_key_order *order;
    uint32_t data;
    bool has_heads;
    trm_value value;
    trm_writer piece;
    uint64_t stored_bytes_read;
} side_writer;

/* ---- The value ---------------------------------------------------------------------------------- */

static trm_status write_piece(side_writer *self, bool is_last)
{
    trm_attempt *attempt = self->attempt;
    const trm_executor_env *env = attempt->env;
    trm_writer *piece = &self->piece;
    trm_side_piece_end(piece, self->has_heads, is_last);
    if (!trm_writer_ok(piece))
        return trm_err_set(&attempt->err, TRM_ENOMEM, "no memory for a data set that all tasks read");
    self->value.digest = trm_crc32c(self->value.digest, piece->data + piece->len - 4, 4);
    self->value.len += piece->len;
    if (is_last && trm_values_may_list(&env->calls->values, &attempt->values, self->value.len)) {
        self->value.bytes = piece->data;
        return TRM_OK;
    }
    trm_status status = trm_value_file_put(&attempt->value_file, env->fs, env->spec->state_dir, piece->data,
                                           piece->len, &attempt->err);
    trm_side_piece_begin(piece, self->has_heads);
    return status;
}

static_assert(TRM_LISTED_BYTES_MAX < TRM_SIDE_PIECE_BYTES, "a listed value has one piece");

/* Ends the value, whatever the `status` so far. */
static trm_status finish(side_writer *self, trm_status status)
{
    trm_attempt *attempt = self->attempt;
    if (status == TRM_OK)
        status = write_piece(self, true);
    if (!self->value.bytes)
        status = trm_value_file_end(&attempt->value_file, status, &self->value, &attempt->err);
    if (status == TRM_OK && trm_values_add(&attempt->values, &self->value) != TRM_OK)
        status = trm_err_set(&attempt->err, TRM_ENOMEM, "no memory for a data set that all tasks read");
    trm_writer_close(&self->piece);
    return status;
}

static trm_status put_group(side_writer *self, trm_group *group, size_t piece_bytes_max)
{
    trm_attempt *attempt = self->attempt;
    const void *value;
    size_t len, key_len = trm_attempt_show_key(attempt->rooms->key, self->order, group->key, group->key_len);
    trm_status status;
    while ((status = trm_group_next(group, &value, &len, &attempt->err)) == TRM_OK) {
        trm_side_piece_put(&self->piece, attempt->rooms->key, key_len, value, len);
        if (self->piece.len > piece_bytes_max)
            return trm_err_set(
                &attempt->err, TRM_EREFUSED,
                "the data set '%s' is too large for a side input: one partition has more than %lu "
                "MB; join it instead (.in)",
                attempt->env->data->at[self->data].name, TRM_SIDE_PARTITION_BYTES_MAX >> 20);
    }
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status put_partition(side_writer *self, const trm_segment_at *segments, size_t count)
{
    trm_attempt *attempt = self->attempt;
    char name[64];
    trm_group *group;
    trm_status status = TRM_OK;
    if (self->piece.len >= TRM_SIDE_PIECE_BYTES)
        status = write_piece(self, false);
    size_t piece_bytes_max = self->piece.len + TRM_SIDE_PARTITION_BYTES_MAX;
    snprintf(name, sizeof name, "s%u.a%u", attempt->order.task, attempt->order.attempt);
    if (status == TRM_OK)
        status = trm_merge_open(self->merge, name, segments, count, &attempt->err);
    while (status == TRM_OK && (status = trm_merge_next(self->merge, &group, &attempt->err)) == TRM_OK)
        status = put_group(self, group, piece_bytes_max);
    return status == TRM_EOF ? TRM_OK : status;
}

/* The segments are ordered by partition. */
static trm_status put_segments(side_writer *self, const trm_segment_at *segments, size_t count)
{
    trm_status status = TRM_OK;
    for (size_t begin = 0, end = 0; begin < count && status == TRM_OK; begin = end) {
        for (; end < count && segments[end].segment.partition == segments[begin].segment.partition; end++)
            self->stored_bytes_read += segments[end].segment.stored_bytes;
        status = put_partition(self, &segments[begin], end - begin);
        __atomic_store_n(&self->attempt->board->bytes_in, self->stored_bytes_read, __ATOMIC_RELAXED);
    }
    return status;
}

/* ---- In a side task ----------------------------------------------------------------------------- */

static trm_status put_inputs(side_writer *self, trm_reduce_inputs *inputs)
{
    trm_attempt *attempt = self->attempt;
    trm_stage_span span = trm_stage_span_of(&attempt->stage, attempt->order.task);
    uint32_t first = span.first, width = span.width;
    for (uint32_t end = first + width; first < end;) {
        if (width > end - first)
            width = end - first;
        trm_reduce_window window = {first, width, TRM_SIDE_SEGMENTS_MAX};
        trm_status status = trm_reduce_inputs_find_window(inputs, &attempt->runs.fs, &attempt->stage, window,
                                                          &attempt->lost, &attempt->err);
        if (status == TRM_ELIMIT) {
            width /= 2;
            continue;
        }
        if (status == TRM_OK)
            status = put_segments(self, inputs->segments, inputs->count);
        if (status != TRM_OK)
            return status;
        first += width;
    }
    return TRM_OK;
}

trm_status trm_side_save(trm_attempt *self, uint64_t *bytes, trm_reduce_inputs *inputs)
{
    side_writer writer = {.attempt = self,
                          .merge = self->merge,
                          .order = &self->data->order,
                          .data = self->stage.source,
                          .has_heads = trm_stage_gathers(&self->stage),
                          .value.key = trm_side_key_of_task(self->env->stages, self->order.task)};
    trm_side_piece_begin(&writer.piece, writer.has_heads);
    trm_status status = finish(&writer, put_inputs(&writer, inputs));
    *bytes = writer.value.len;
    return status;
}

/* ---- In the only reduce ------------------------------------------------------------------------- */

/* Whether a side stage waits for this version of the data set, or has saved the version before. */
static bool is_expected(const trm_attempt *self, uint32_t data)
{
    const trm_stages *stages = self->env->stages;
    uint32_t own = self->stage_number, before = own;
    trm_value saved;
    if (trm_values_find(&self->env->calls->values, trm_side_key(self->stage.begin, data), &saved))
        return false;
    for (uint32_t i = own; i-- > 0 && before == own && own - i <= TRM_ROUND_STAGES_MAX;)
        if (stages->at[i].names >> data & 1)
            before = i;
    for (uint32_t i = before; i < stages->count && i <= own + TRM_ROUND_STAGES_MAX; i++) {
        const trm_stage *at = &stages->at[i];
        if (trm_stage_gathers(at) && at->source == data && at->edge[0].stage <= own)
            return true;
    }
    return false;
}

static trm_status save_segments(trm_attempt *self, uint32_t output, const trm_segment_at *segments,
                                size_t count)
{
    uint32_t data = self->shape->writes[output];
    side_writer writer = {.attempt = self,
                          .order = &self->data[output].order,
                          .data = data,
                          .has_heads = true,
                          .value.key = trm_side_key(self->stage.begin, data)};
    trm_status status = trm_attempt_create_merge(self, &writer.merge, &self->data[output]);
    if (status != TRM_OK)
        return status;
    trm_side_piece_begin(&writer.piece, true);
    status = finish(&writer, put_segments(&writer, segments, count));
    trm_merge_destroy(writer.merge);
    return status;
}

static trm_status save_from_run(trm_attempt *self, uint32_t output)
{
    const trm_executor_env *env = self->env;
    char run[TRM_FS_PATH_BYTES_MAX];
    uint32_t first = output * env->plan->partitions, last = first + env->plan->partitions;
    trm_run_index index;
    trm_status status =
        trm_run_name(env->run_store, env->epoch, self->order.task, self->order.attempt, run, sizeof run);
    if (status == TRM_OK)
        status = trm_run_index_load(&index, &self->runs.fs, run, first, last, &self->err);
    if (status != TRM_OK)
        return status;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < index.count; i++)
        bytes += index.segments[i].raw_bytes;
    trm_segment_at *segments = calloc(index.count + 1ul, sizeof *segments);
    status = TRM_ELIMIT;
    if (segments && bytes <= TRM_SIDE_EARLY_BYTES_MAX) {
        size_t count = trm_run_index_segments(&index, run, first, last, 0, segments, index.count);
        status = save_segments(self, output, segments, count);
    }
    free(segments);
    trm_run_index_close(&index);
    return status;
}

uint32_t trm_side_save_early(trm_attempt *self, bool has_run)
{
    uint32_t saved = 0;
    if (self->stage.end - self->stage.begin != 1)
        return 0;
    trm_merge_destroy(self->merge); /* the executor's memory allows for one */
    self->merge = NULL;
    for (uint32_t i = 0; i < self->shape->outputs; i++) {
        if (!is_expected(self, self->shape->writes[i]))
            continue;
        trm_status status = has_run ? save_from_run(self, i) : save_segments(self, i, NULL, 0);
        if (status == TRM_OK)
            saved |= 1u << self->shape->writes[i];
    }

    return saved;
}
