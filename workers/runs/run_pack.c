/* See run_pack.h. */
#include "workers/runs/run_pack.h"

#include "workers/runs/run_format.h"
#include "workers/runs/run_reader.h"

#include <assert.h>
#include <stdlib.h>

#define FIXED_BYTES (TRM_RUN_END_BYTES + 8u) /* with the one page that even an empty index has */
#define WRITE_BYTES (256ul * 1024)

void trm_run_pack_init(trm_run_pack *self, uint32_t first, uint32_t last, size_t budget)
{
    assert(first < last && budget <= INT32_MAX);
    *self =
        (trm_run_pack){.first = first, .last = last, .left = budget > FIXED_BYTES ? budget - FIXED_BYTES : 0};
}

void trm_run_pack_close(trm_run_pack *self)
{
    trm_writer_close(&self->data);
    trm_writer_close(&self->segments);
}

/* ---- Adding sources ------------------------------------------------------------------------------- */

static int by_task(const void *a, const void *b)
{
    const trm_pack_member *x = a, *y = b;
    return (x->task > y->task) - (x->task < y->task);
}

/* Drops the segments of other attempts: a pack outlives outputs that were computed again. Returns the bytes
 * of the rest. */
static uint64_t keep_members(trm_run_index *index, const trm_pack_member *members, uint32_t count)
{
    uint32_t kept = 0;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < index->count; i++) {
        const trm_segment *s = &index->segments[i];
        const trm_pack_member *member =
            bsearch(&(trm_pack_member){.task = s->task}, members, count, sizeof *members, by_task);
        if (!member || member->attempt != s->attempt)
            continue;
        bytes += s->stored_bytes;
        index->segments[kept++] = *s;
    }
    index->count = kept;
    return bytes;
}

/* Reads the segments' blocks to the end of `data`, adjacent ones at once, and makes their offsets say so. */
static trm_status read_blocks(trm_writer *data, trm_file *file, const char *path, trm_run_index *index,
                              trm_err *err)
{
    for (uint32_t i = 0; i < index->count;) {
        uint64_t offset = index->segments[i].offset;
        size_t len = 0, got = 0;
        for (; i < index->count && index->segments[i].offset == offset + len; i++) {
            index->segments[i].offset = data->len + len;
            len += (size_t)index->segments[i].stored_bytes;
        }
        uint8_t *to = trm_writer_extend(data, len);
        if (!to)
            return trm_err_set(err, TRM_ENOMEM, "no memory to pack '%s'", path);
        trm_status status = file->fs->ops->read_at(file, offset, to, len, &got, err);
        if (status != TRM_OK)
            return status;
        if (got < len)
            return trm_err_set(err, TRM_ECORRUPT, "'%s' has been cut short", path);
    }
    return TRM_OK;
}

static bool has_members(const trm_run_pack *self, const trm_run_index *index, const trm_pack_member *members,
                        uint32_t count)
{
    return index->first <= self->first && self->last <= index->last &&
           (index->task == TRM_RUN_PACK ||
            (count == 1 && index->task == members->task && index->attempt == members->attempt));
}

static void cut_back(trm_writer *writer, size_t len)
{
    writer->len = len;
    writer->failed = false;
}

static trm_status take(trm_run_pack *self, trm_file *file, const char *path, trm_run_index *index,
                       uint64_t bytes, trm_err *err)
{
    uint64_t cost = bytes + (uint64_t)index->count * TRM_RUN_INDEX_ENTRY_BYTES;
    size_t data_len = self->data.len, segments_len = self->segments.len;
    if (cost > self->left)
        return trm_err_set(err, TRM_AGAIN, "the pack is full");
    trm_status status = read_blocks(&self->data, file, path, index, err);
    if (status == TRM_OK && index->count)
        trm_put_bytes(&self->segments, index->segments, index->count * sizeof *index->segments);
    if (status == TRM_OK && !trm_writer_ok(&self->segments))
        status = trm_err_set(err, TRM_ENOMEM, "no memory to pack '%s'", path);
    if (status != TRM_OK) {
        cut_back(&self->data, data_len);
        cut_back(&self->segments, segments_len);
        return status;
    }
    self->left -= (size_t)cost;
    self->partitions = index->partitions;
    return TRM_OK;
}

trm_status trm_run_pack_add(trm_run_pack *self, trm_fs *fs, const char *path, const trm_pack_member *members,
                            uint32_t count, uint64_t most, trm_err *err)
{
    trm_file *file;
    trm_run_index index = {0};
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = trm_run_index_read(&index, file, path, self->first, self->last, err);
    if (status == TRM_OK && !has_members(self, &index, members, count))
        status = trm_err_set(err, TRM_ECORRUPT, "%s: not the run of task %u, attempt %u", path, members->task,
                             members->attempt);
    if (status == TRM_OK) {
        uint64_t bytes = keep_members(&index, members, count);
        status = bytes > most ? trm_err_set(err, TRM_ELIMIT, "'%s' is too large to pack", path)
                              : take(self, file, path, &index, bytes, err);
    }
    trm_run_index_close(&index);
    fs->ops->close(file);
    return status;
}

/* ---- Writing ---------------------------------------------------------------------------------------- */

static int in_index_order(const void *a, const void *b)
{
    const trm_segment *x = a, *y = b;
    if (x->partition != y->partition)
        return x->partition < y->partition ? -1 : 1;
    if (x->task != y->task)
        return x->task < y->task ? -1 : 1;
    return (x->spill > y->spill) - (x->spill < y->spill);
}

trm_status trm_run_pack_finish(trm_run_pack *self, trm_run_pack_put put, void *context, trm_err *err)
{
    trm_segment *segments = (trm_segment *)(void *)self->segments.data;
    uint32_t count = (uint32_t)(self->segments.len / sizeof *segments);
    uint64_t offset = 0;
    assert(self->partitions);
    if (count)
        qsort(segments, count, sizeof *segments, in_index_order);
    for (uint32_t i = 0; i < count; i++) {
        trm_status status = put(context, self->data.data + segments[i].offset, segments[i].stored_bytes, err);
        if (status != TRM_OK)
            return status;
        segments[i].offset = offset;
        offset += segments[i].stored_bytes;
    }
    trm_writer *index = &self->data;
    trm_writer_reset(index);
    trm_run_index_encode(index, segments,
                         (trm_run_footer){.task = TRM_RUN_PACK,
                                          .partitions = self->partitions,
                                          .first = self->first,
                                          .last = self->last,
                                          .segments = count});
    return trm_writer_ok(index) ? put(context, index->data, index->len, err)
                                : trm_err_set(err, TRM_ENOMEM, "no memory for the index of a pack");
}

typedef struct saving {
    trm_file *file;
    uint64_t offset;
    trm_writer buffer;
} saving;

static trm_status flush(saving *self, trm_err *err)
{
    if (!trm_writer_ok(&self->buffer))
        return trm_err_set(err, TRM_ENOMEM, "no memory to write a pack");
    trm_status status =
        self->file->fs->ops->write_at(self->file, self->offset, self->buffer.data, self->buffer.len, err);
    self->offset += self->buffer.len;
    trm_writer_reset(&self->buffer);
    return status;
}

static trm_status put_in_file(void *context, const void *bytes, size_t len, trm_err *err)
{
    saving *self = context;
    trm_status status = self->buffer.len >= WRITE_BYTES ? flush(self, err) : TRM_OK;
    trm_put_bytes(&self->buffer, bytes, len);
    return status;
}

trm_status trm_run_pack_save(trm_run_pack *self, trm_fs *fs, const char *path, trm_err *err)
{
    saving to = {0};
    trm_status status =
        fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, &to.file, err);
    if (status != TRM_OK)
        return status;
    status = trm_run_pack_finish(self, put_in_file, &to, err);
    if (status == TRM_OK)
        status = flush(&to, err);
    fs->ops->close(to.file);
    trm_writer_close(&to.buffer);
    if (status != TRM_OK)
        fs->ops->remove(fs, path, NULL);
    return status;
}
