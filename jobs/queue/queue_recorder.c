#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_recorder.h"

#include "jobs/queue/queue_output.h"
#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/human.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>

#define SYNC_US 1000000u /* after a command that took this long, a sync costs next to nothing */
#define PENDING_BYTES_MAX (62u * TRM_QUEUE_PIECE_BYTES) /* with one more piece, under 4 MiB */

/* How far bytes must have come. */
typedef enum reach { THIS_HOST, ALL_HOSTS, DISK } reach;

static_assert(TRM_QUEUE_RESULT_BYTES_MAX + TRM_FRAME_BYTES <= TRM_QUEUE_RECORD_BYTES, "a result fits");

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
    if (status != TRM_OK && *out) { /* a retry must sync the name too */
        fs->ops->close(*out);
        *out = NULL;
        fs->ops->remove(fs, path, NULL);
    }
    return status == TRM_AGAIN || status == TRM_ELOST ? TRM_EIO : status;
}

static trm_status pass_on(const trm_queue_recorder *self, trm_file *file, reach to, trm_err *err)
{
    const trm_fs_ops *ops = self->dir->fs->ops;
    if (to == DISK)
        return ops->sync(file, err);
    if (to == ALL_HOSTS && ops->flush)
        return ops->flush(file, err);
    return TRM_OK;
}

static trm_queue_remedy ask_remedy(const trm_queue_recorder *self, uint64_t own_bytes)
{
    return self->on_full ? self->on_full(self->context, own_bytes, self->saved) : TRM_FULL_GIVE_UP;
}

/* ---- Output ---- */

static uint64_t end_of(const trm_queue_recorder *self)
{
    return self->confirmed + self->pending.len;
}

static void add_piece(trm_queue_recorder *self, unsigned stream, const void *bytes, size_t len)
{
    assert(len > 0 && len <= TRM_QUEUE_PIECE_BYTES);
    uint32_t seed = (uint32_t)(file_of(self) + end_of(self));
    uint8_t *piece = trm_writer_extend(&self->pending, TRM_QUEUE_PIECE_HEAD_BYTES + len);
    if (!piece)
        return;
    trm_store_u32(piece + 4, (uint32_t)(2 * len + stream));
    memcpy(piece + TRM_QUEUE_PIECE_HEAD_BYTES, bytes, len);
    trm_store_u32(piece, trm_crc32c(seed, piece + 4, 4 + len));
    if (stream == TRM_QUEUE_PIECE_USES)
        self->uses_bytes += (uint32_t)(TRM_QUEUE_PIECE_HEAD_BYTES + len);
    else
        self->len[stream] += len;
}

/* Tries once. */
static trm_status write_pending(trm_queue_recorder *self, reach to, trm_err *err)
{
    uint64_t from = self->written, end = end_of(self);
    assert(self->kept <= self->confirmed && self->confirmed <= from && from <= end);
    if (self->is_full) {
        from = self->confirmed;
        to = DISK; /* only a sync clears the file's error */
    }
    trm_status status = create(self, "output", &self->output, err);
    if (status == TRM_OK && from < end)
        status = self->dir->fs->ops->write_at(self->output, from,
                                              self->pending.data + (from - self->confirmed), end - from, err);
    if (status == TRM_OK) {
        self->written = end;
        status = pass_on(self, self->output, to, err);
    }
    self->saved += status == TRM_OK && self->is_full && !self->has_overflowed;
    self->is_full = status == TRM_ENOSPACE;
    self->was_full |= self->is_full;
    if (status == TRM_OK && to != THIS_HOST) {
        self->confirmed = end;
        trm_writer_reset(&self->pending);
    }
    return status;
}

static void replace_output_by_reason(trm_queue_recorder *self)
{
    char size[TRM_HUMAN_BYTES], text[256];
    trm_human_bytes((double)(self->len[0] + self->len[1]), size);
    snprintf(text, sizeof text,
             "trireme: the command's output of %s filled the disk or quota, and was dropped: print less, or "
             "redirect it to a file elsewhere\n",
             size);
    trm_queue_recorder_discard(self);
    add_piece(self, 1, text, strlen(text));
    self->has_overflowed = true;
}

static trm_status write_or_wait(trm_queue_recorder *self, reach to, trm_err *err)
{
    for (;;) { /* the handler bounds it */
        trm_status status = write_pending(self, to, err);
        if (status != TRM_ENOSPACE)
            return status;
        trm_queue_remedy remedy = ask_remedy(self, self->written - self->kept);
        if (remedy == TRM_FULL_GIVE_UP)
            return status;
        if (remedy == TRM_FULL_FAIL_COMMAND)
            replace_output_by_reason(self);
    }
}

trm_status trm_queue_recorder_share(trm_queue_recorder *self, bool to_all_hosts, trm_err *err)
{
    trm_status status = TRM_OK;
    if (to_all_hosts && self->pending.len)
        return write_or_wait(self, ALL_HOSTS, err);
    if (self->written < end_of(self) && !self->is_full)
        status = write_pending(self, THIS_HOST, err);
    return status == TRM_ENOSPACE ? TRM_OK : status;
}

trm_status trm_queue_recorder_print(trm_queue_recorder *self, unsigned stream, const void *bytes, size_t len,
                                    trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t done = 0; done < len && status == TRM_OK && !self->has_overflowed;
         done += TRM_QUEUE_PIECE_BYTES) {
        size_t part = len - done < TRM_QUEUE_PIECE_BYTES ? len - done : TRM_QUEUE_PIECE_BYTES;
        add_piece(self, stream, (const uint8_t *)bytes + done, part);
        if (!trm_writer_ok(&self->pending))
            return trm_queue_no_memory(err);
        if (self->pending.len >= PENDING_BYTES_MAX)
            status = write_or_wait(self, ALL_HOSTS, err);
        else if (end_of(self) - self->written >= TRM_QUEUE_PIECE_BYTES)
            status = trm_queue_recorder_share(self, false, err);
    }
    return status;
}

trm_status trm_queue_recorder_put_uses(trm_queue_recorder *self, const trm_writer *list, trm_err *err)
{
    return trm_queue_recorder_print(self, TRM_QUEUE_PIECE_USES, list->data, list->len, err);
}

/* The offsets are not used again: after a loss of power, old pieces there would pass for the new ones. */
static void begin_next(trm_queue_recorder *self)
{
    if (self->was_full)
        self->written = end_of(self);
    if (self->is_announced)
        self->written += TRM_QUEUE_PIECE_HEAD_BYTES;
    self->kept = self->confirmed = self->written;
    self->len[0] = self->len[1] = self->uses_bytes = 0;
    self->is_announced = self->has_overflowed = self->was_full = false;
    trm_writer_reset(&self->pending);
}

void trm_queue_recorder_discard(trm_queue_recorder *self)
{
    if (self->output && end_of(self) > self->kept)
        self->dir->fs->ops->truncate(self->output, self->kept, NULL);
    begin_next(self);
}

/* A late error may have concerned bytes that were no longer in memory. */
static trm_status read_back(const trm_queue_recorder *self, const trm_queue_result *result, trm_err *err)
{
    trm_queue_output output = {.dir = self->dir};
    trm_status status = trm_queue_output_read(&output, result, "", NULL, NULL, err);
    trm_queue_output_close(&output);
    if (status == TRM_EINPUT)
        return trm_err_set(err, TRM_ENOSPACE, "the full disk of '%.600s' has lost output", self->dir->path);
    return status;
}

static reach reach_for(const trm_queue_result *result)
{
    return result->took_us >= SYNC_US ? DISK : THIS_HOST;
}

trm_status trm_queue_recorder_finish(trm_queue_recorder *self, trm_queue_result *result, trm_err *err)
{
    trm_status status = TRM_OK;
    if (end_of(self) > self->kept)
        status = write_or_wait(self, reach_for(result), err);
    result->output = (trm_queue_place){self->allocation, self->file, self->kept, self->written - self->kept};
    result->uses_bytes = self->uses_bytes;
    memcpy(result->len, self->len, sizeof result->len);
    if (status == TRM_OK && self->was_full)
        status = read_back(self, result, err);
    if (status != TRM_OK)
        return status;
    if (self->has_overflowed) {
        result->status = 0;
        result->signal = SIGKILL;
    }
    begin_next(self);
    return TRM_OK;
}

/* ---- The journal ---- */

static trm_status write_record(trm_queue_recorder *self, const trm_queue_result *result, reach to,
                               trm_err *err)
{
    static const uint8_t zeros[TRM_QUEUE_RECORD_BYTES];
    trm_writer *record = &self->record;
    trm_queue_frame_begin(record, TRM_FRAME_QUEUE_JOURNAL);
    trm_queue_frame_raise(record);
    trm_queue_result_encode(result, record);
    trm_put_bytes(record, zeros, sizeof zeros - sizeof(uint32_t) - record->len);
    trm_status status = trm_queue_frame_end(record, err);
    if (status == TRM_OK)
        status = create(self, "journals", &self->journal, err);
    if (status == TRM_OK)
        status =
            self->dir->fs->ops->write_at(self->journal, self->journal_bytes, record->data, record->len, err);
    if (status == TRM_OK)
        status = pass_on(self, self->journal, to, err);
    if (status == TRM_OK)
        self->journal_bytes += record->len;
    return status;
}

bool trm_queue_recorder_announce(trm_queue_recorder *self, const trm_queue_result *so_far)
{
    trm_queue_result began = *so_far;
    uint64_t bytes = self->confirmed - self->kept;
    began.cause = TRM_CAUSE_RUNNING;
    began.status = began.signal = began.stamps_len = 0;
    began.output = (trm_queue_place){self->allocation, file_of(self), self->kept, bytes ? bytes : 1};
    memcpy(began.len, self->len, sizeof began.len);
    self->is_announced = true;
    return write_record(self, &began, ALL_HOSTS, NULL) == TRM_OK;
}

trm_status trm_queue_recorder_note(trm_queue_recorder *self, const trm_queue_result *result, trm_err *err)
{
    trm_status status = write_record(self, result, reach_for(result), err);
    while (status == TRM_ENOSPACE && ask_remedy(self, 0) == TRM_FULL_RETRY)
        status = write_record(self, result, DISK, err);
    self->saved += status == TRM_OK && trm_queue_succeeded(result);
    return status;
}

void trm_queue_recorder_close(trm_queue_recorder *self)
{
    trm_queue_recorder_discard(self);
    if (self->output)
        self->dir->fs->ops->close(self->output);
    if (self->journal)
        self->dir->fs->ops->close(self->journal);
    trm_writer_close(&self->pending);
    trm_writer_close(&self->record);
    *self = (trm_queue_recorder){.dir = self->dir,
                                 .allocation = self->allocation,
                                 .owner = self->owner,
                                 .on_full = self->on_full,
                                 .context = self->context,
                                 .saved = self->saved};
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
