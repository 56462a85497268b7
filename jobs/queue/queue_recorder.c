#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_recorder.h"

#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"

#define SYNC_US 1000000u /* after a command that took this long, a sync costs next to nothing */

_Static_assert(TRM_QUEUE_RESULT_BYTES_MAX + TRM_QUEUE_FRAME_BYTES <= TRM_QUEUE_RECORD_BYTES, "a result fits");

static uint64_t file_of(trm_queue_recorder *self)
{
    if (!self->file)
        self->file = (uint64_t)self->owner << 32 | (uint32_t)trm_clock_entropy() | 1;
    return self->file;
}

static trm_status create(trm_queue_recorder *self, const char *kind, trm_file **out, trm_err *err)
{
    trm_fs *fs = self->dir->fs;
    trm_queue_path folder, path;
    if (*out)
        return TRM_OK;
    trm_queue_name(self->dir, folder, "%s/%016" PRIx64, kind, self->allocation);
    trm_queue_name(self->dir, path, "%s/%016" PRIx64 "/%016" PRIx64, kind, self->allocation, file_of(self));
    trm_status status = fs->ops->make_dir(fs, folder, 0, err);
    if (status == TRM_OK || status == TRM_AGAIN)
        status =
            trm_queue_file_open(self->dir, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_EXCLUSIVE, out, err);
    if (status == TRM_OK)
        status = fs->ops->sync_dir(fs, folder, err);
    if (status == TRM_OK)
        status = trm_fs_sync_name(fs, folder, err);
    return status == TRM_AGAIN || status == TRM_ELOST ? TRM_EIO : status;
}

static trm_status flush(trm_queue_recorder *self, trm_err *err)
{
    if (!self->pending.len)
        return TRM_OK;
    trm_status status = create(self, "output", &self->output, err);
    if (status == TRM_OK)
        status = self->dir->fs->ops->write_at(self->output, self->written, self->pending.data,
                                              self->pending.len, err);
    self->written += self->pending.len;
    trm_writer_reset(&self->pending);
    return status;
}

trm_status trm_queue_recorder_print(trm_queue_recorder *self, unsigned stream, const void *bytes, size_t len,
                                    trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t done = 0; done < len && status == TRM_OK; done += TRM_QUEUE_PIECE_BYTES) {
        size_t part = len - done < TRM_QUEUE_PIECE_BYTES ? len - done : TRM_QUEUE_PIECE_BYTES;
        uint32_t seed = (uint32_t)(file_of(self) + self->written + self->pending.len);
        uint8_t *piece = trm_writer_extend(&self->pending, TRM_QUEUE_PIECE_HEAD_BYTES + part);
        if (!piece)
            return trm_queue_no_memory(err);
        trm_store_u32(piece + 4, (uint32_t)(2 * part + stream));
        memcpy(piece + TRM_QUEUE_PIECE_HEAD_BYTES, (const uint8_t *)bytes + done, part);
        trm_store_u32(piece, trm_crc32c(seed, piece + 4, 4 + part));
        self->len[stream] += part;
        if (self->pending.len >= TRM_QUEUE_PIECE_BYTES)
            status = flush(self, err);
    }
    return status;
}

/* The offsets are not used again: after a loss of power, old pieces there would pass for the new ones. */
void trm_queue_recorder_discard(trm_queue_recorder *self)
{
    if (self->output && self->written > self->kept)
        self->dir->fs->ops->truncate(self->output, self->kept, NULL);
    self->kept = self->written;
    self->len[0] = self->len[1] = 0;
    trm_writer_reset(&self->pending);
}

trm_status trm_queue_recorder_finish(trm_queue_recorder *self, trm_queue_result *result, trm_err *err)
{
    trm_status status = flush(self, err);
    if (status != TRM_OK)
        return status;
    result->output = (trm_queue_place){self->allocation, self->file, self->kept, self->written - self->kept};
    memcpy(result->len, self->len, sizeof result->len);
    self->kept = self->written;
    self->len[0] = self->len[1] = 0;
    return TRM_OK;
}

trm_status trm_queue_recorder_note(trm_queue_recorder *self, const trm_queue_result *result, trm_err *err)
{
    static const uint8_t zeros[TRM_QUEUE_RECORD_BYTES];
    const trm_fs_ops *ops = self->dir->fs->ops;
    trm_writer *record = &self->pending;
    bool syncs = result->took_us >= SYNC_US;
    trm_queue_frame_begin(record, TRM_QUEUE_JOURNAL);
    trm_queue_result_encode(result, record);
    trm_put_bytes(record, zeros, sizeof zeros - sizeof(uint32_t) - record->len);
    trm_status status = trm_queue_frame_end(record, err);
    if (status == TRM_OK && syncs && result->output.bytes)
        status = ops->sync(self->output, err);
    if (status == TRM_OK)
        status = create(self, "journals", &self->journal, err);
    if (status == TRM_OK)
        status = ops->write_at(self->journal, self->journal_bytes, record->data, record->len, err);
    self->journal_bytes += record->len;
    trm_writer_reset(record);
    return status == TRM_OK && syncs ? ops->sync(self->journal, err) : status;
}

void trm_queue_recorder_close(trm_queue_recorder *self)
{
    trm_queue_recorder_discard(self);
    if (self->output)
        self->dir->fs->ops->close(self->output);
    if (self->journal)
        self->dir->fs->ops->close(self->journal);
    trm_writer_close(&self->pending);
    *self = (trm_queue_recorder){.dir = self->dir, .allocation = self->allocation, .owner = self->owner};
}

trm_status trm_queue_output_sync(const trm_queue_dir *dir, uint64_t allocation, uint64_t file, trm_err *err)
{
    trm_queue_path path;
    trm_file *output;
    trm_queue_name(dir, path, TRM_QUEUE_OUTPUT_NAME, allocation, file);
    trm_status status = trm_queue_file_open(dir, path, TRM_FS_WRITE, &output, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_EIO : status;
    status = dir->fs->ops->sync(output, err);
    dir->fs->ops->close(output);
    return status;
}
