/* See side_writer.h. */
#include "workers/task/side/side_writer.h"

#include "runtime/base/clock.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct side_writer {
    trm_attempt *attempt;
    trm_merge *merge;
    const trm_key_order *order;
    uint32_t data;
    bool has_heads;
    trm_file *file;
    trm_writer piece;
    uint64_t bytes, stored_bytes_read;
} side_writer;

/* ---- The file ----------------------------------------------------------------------------------- */

static trm_status create(side_writer *self, const char *path)
{
    trm_fs *fs = self->attempt->env->fs;
    trm_status status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_EXCLUSIVE, &self->file,
                                      &self->attempt->err);
    if (status == TRM_OK)
        trm_side_piece_begin(&self->piece, self->has_heads);
    return status;
}

static trm_status write_piece(side_writer *self, bool is_last)
{
    const trm_fs_ops *ops = self->file->fs->ops;
    trm_err *err = &self->attempt->err;
    trm_side_piece_end(&self->piece, self->has_heads, is_last);
    if (!trm_writer_ok(&self->piece))
        return trm_err_set(err, TRM_ENOMEM, "no memory for a data set that all tasks read");
    trm_status status = ops->write_at(self->file, self->bytes, self->piece.data, self->piece.len, err);
    if (!is_last && ops->write_back)
        ops->write_back(self->file, self->bytes, self->piece.len);
    self->bytes += self->piece.len;
    trm_side_piece_begin(&self->piece, self->has_heads);
    return status;
}

/* Closes the file, whatever the `status` so far. */
static trm_status finish(side_writer *self, trm_status status)
{
    const trm_fs_ops *ops = self->file->fs->ops;
    if (status == TRM_OK)
        status = write_piece(self, true);
    if (status == TRM_OK)
        status = ops->sync(self->file, &self->attempt->err);
    ops->close(self->file);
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
        trm_status status = trm_reduce_inputs_find_window(inputs, attempt->env->fs, &attempt->stage, window,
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
    char path[TRM_FS_PATH_BYTES_MAX], draft[TRM_FS_PATH_BYTES_MAX + 32];
    trm_fs *fs = self->env->fs;
    side_writer writer = {.attempt = self,
                          .merge = self->merge,
                          .order = &self->data->order,
                          .data = self->stage.source,
                          .has_heads = trm_stage_gathers(&self->stage)};
    trm_status status = trm_side_path_of_task(self->env, path, self->order.task, &self->err);
    if (status != TRM_OK)
        return status;
    snprintf(draft, sizeof draft, "%s.%llu.new", path, (unsigned long long)trm_clock_entropy());
    status = create(&writer, draft);
    if (status != TRM_OK)
        return status;
    status = finish(&writer, put_inputs(&writer, inputs));
    if (status == TRM_OK)
        status = fs->ops->rename(fs, draft, path, &self->err);
    if (status != TRM_OK) {
        fs->ops->remove(fs, draft, NULL);
        return status;
    }
    *bytes = writer.bytes;
    return trm_fs_sync_name(fs, path, &self->err);
}

/* ---- In the only reduce ------------------------------------------------------------------------- */

/* Whether a side stage waits for this version of the data set, or has saved the version before. */
static bool is_expected(const trm_attempt *self, uint32_t data)
{
    const trm_stages *stages = self->env->stages;
    uint32_t own = self->stage_number, before = own;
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

/* Leaves its file even after a failure: by then the name may belong to a side task's. */
static trm_status save_segments(trm_attempt *self, uint32_t output, const trm_segment_at *segments,
                                size_t count)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    side_writer writer = {.attempt = self,
                          .order = &self->data[output].order,
                          .data = self->shape->writes[output],
                          .has_heads = true};
    trm_status status = trm_side_path(self->env, path, &self->stage, writer.data, &self->err);
    if (status == TRM_OK)
        status = trm_attempt_create_merge(self, &writer.merge, &self->data[output]);
    if (status == TRM_OK)
        status = create(&writer, path);
    if (status == TRM_OK)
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
        status = trm_run_index_load(&index, env->fs, run, first, last, &self->err);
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
    trm_fs *fs = self->env->fs;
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
    if (saved && fs->ops->sync_dir(fs, self->env->spec->state_dir, NULL) != TRM_OK)
        return 0;
    return saved;
}
