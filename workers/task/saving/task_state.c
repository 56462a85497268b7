/* See task_state.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/saving/task_state.h"

#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC 0x534d5254u       /* "TRMS" */
#define LARGE_BYTES (1ul << 20) /* a look costs less than a useless write */
#define VERSION_WITHOUT_FILES 1u

enum { VERSION_AT = 4, JOB_AT = 8, TASK_AT = 16, WARNINGS_AT = 20, PROGRESS_AT = 24, LEN_AT = 32 };
enum { BODY_CRC_AT = 40, HEAD_CRC_AT = 44, HEAD_BYTES = 48 };

typedef struct names {
    char dir[TRM_FS_PATH_BYTES_MAX + 16], path[TRM_TASK_STATE_PATH_BYTES], aside[TRM_TASK_STATE_PATH_BYTES];
} names;

void trm_task_state_path(const trm_task_state_file *self, char out[TRM_TASK_STATE_PATH_BYTES],
                         const char *suffix)
{
    char number[16];
    snprintf(number, sizeof number, "%u", self->task);
    trm_fs_path(out, "%s/" TRM_TASK_STATES_NAME "/%s%s", self->state_dir, self->name ? self->name : number,
                suffix);
}

static void make_names(names *out, const trm_task_state_file *self)
{
    char suffix[24];
    snprintf(suffix, sizeof suffix, ".a%u.new", self->attempt);
    trm_fs_path(out->dir, "%s/" TRM_TASK_STATES_NAME, self->state_dir);
    trm_task_state_path(self, out->path, "");
    trm_task_state_path(self, out->aside, suffix);
}

static trm_status check_head(const trm_task_state_file *self, const uint8_t *head, size_t len)
{
    if (len < HEAD_BYTES || trm_load_u32(head) != MAGIC ||
        trm_load_u32(head + HEAD_CRC_AT) != trm_crc32c(0, head, HEAD_CRC_AT))
        return TRM_ECORRUPT;
    uint32_t version = trm_load_u32(head + VERSION_AT);
    if (version < VERSION_WITHOUT_FILES || version > TRM_TASK_STATE_VERSION)
        return TRM_EVERSION;
    bool is_own = trm_load_u64(head + JOB_AT) == self->job && trm_load_u32(head + TASK_AT) == self->task;
    return is_own ? TRM_OK : TRM_ECORRUPT;
}

/* Moves the list of uses out of `file`. */
static trm_status take_uses(const trm_task_state_file *self, uint8_t *file, size_t *len)
{
    trm_entry_head head;
    self->uses->head.len = 0;
    if (*len < TRM_ENTRY_HEAD_BYTES || !trm_entry_head_decode(&head, file))
        return TRM_OK;
    const uint8_t *body = file + TRM_ENTRY_HEAD_BYTES;
    if (head.len > *len - TRM_ENTRY_HEAD_BYTES || trm_crc32c(0, body, head.len) != head.crc)
        return TRM_ECORRUPT;
    trm_writer_reset(&self->uses->bytes);
    trm_put_bytes(&self->uses->bytes, body, head.len);
    if (!trm_writer_ok(&self->uses->bytes))
        return TRM_ENOMEM;
    self->uses->head = head;
    *len -= TRM_ENTRY_HEAD_BYTES + head.len;
    memmove(file, body + head.len, *len);
    return TRM_OK;
}

/* Leaves the state alone in `file`. */
static trm_status decode(trm_task_state_file *self, uint8_t *file, size_t *len)
{
    trm_status status = take_uses(self, file, len);
    if (status == TRM_OK)
        status = check_head(self, file, *len);
    if (status != TRM_OK)
        return status;
    uint64_t body = *len - HEAD_BYTES, state = trm_load_u64(file + LEN_AT);
    uint32_t warned = trm_load_u32(file + WARNINGS_AT);
    bool has_files = trm_load_u32(file + VERSION_AT) != VERSION_WITHOUT_FILES;
    if (state > body || body - state < warned || has_files != (body - state > warned) ||
        trm_load_u32(file + BODY_CRC_AT) != trm_crc32c(0, file + HEAD_BYTES, body))
        return TRM_ECORRUPT;
    if (has_files)
        trm_put_bytes(self->files, file + HEAD_BYTES + state + warned, body - state - warned);
    if (!trm_writer_ok(self->files))
        return TRM_ENOMEM;
    trm_warnings_merge(self->warnings, file + HEAD_BYTES + state, warned);
    self->progress = trm_load_u64(file + PROGRESS_AT);
    memmove(file, file + HEAD_BYTES, state);
    *len = state;
    return TRM_OK;
}

void trm_task_state_remove(const trm_task_state_file *self)
{
    char path[TRM_TASK_STATE_PATH_BYTES];
    trm_task_state_path(self, path, "");
    self->fs->ops->remove(self->fs, path, NULL);
}

trm_status trm_task_state_load(trm_task_state_file *self, uint8_t **bytes, size_t *len, trm_err *err)
{
    names of;
    uint8_t *file;
    size_t file_len;
    make_names(&of, self);
    trm_fs_refresh(self->fs, self->state_dir, NULL);
    trm_fs_refresh(self->fs, of.dir, NULL);
    trm_status status = trm_fs_read_whole(self->fs, of.path, SIZE_MAX / 2, &file, &file_len, err);
    if (status != TRM_OK)
        return status;
    status = decode(self, file, &file_len);
    if (status == TRM_OK) {
        *bytes = file;
        *len = file_len;
        return TRM_OK;
    }
    free(file);
    if (status == TRM_EVERSION)
        return trm_err_set(err, status, "%.400s is of a newer release: resume the job with that", of.path);
    if (status == TRM_ENOMEM)
        return trm_err_set(err, status, "no memory for the files of %.400s", of.path);
    trm_task_state_remove(self);
    return trm_err_set(err, status, "%.300s is damaged", of.path);
}

static bool is_overtaken(const trm_task_state_file *self, const char *path)
{
    uint8_t head[TRM_ENTRY_HEAD_BYTES];
    trm_entry_head uses;
    trm_file *file;
    size_t got = 0;
    if (self->fs->ops->open(self->fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
        return false;
    trm_status status = self->fs->ops->read_at(file, 0, head, sizeof head, &got, NULL);
    if (status == TRM_OK && got == sizeof head && trm_entry_head_decode(&uses, head))
        status = self->fs->ops->read_at(file, sizeof head + uses.len, head, HEAD_BYTES, &got, NULL);
    self->fs->ops->close(file);
    return status == TRM_OK && check_head(self, head, got) == TRM_OK &&
           trm_load_u64(head + PROGRESS_AT) > self->progress;
}

static void encode_head(const trm_task_state_file *self, const void *bytes, size_t len,
                        uint8_t head[HEAD_BYTES])
{
    trm_store_u32(head, MAGIC);
    trm_store_u32(head + VERSION_AT, self->files->len ? TRM_TASK_STATE_VERSION : VERSION_WITHOUT_FILES);
    trm_store_u64(head + JOB_AT, self->job);
    trm_store_u32(head + TASK_AT, self->task);
    trm_store_u32(head + WARNINGS_AT, self->warnings->len);
    trm_store_u64(head + PROGRESS_AT, self->progress);
    trm_store_u64(head + LEN_AT, len);
    uint32_t crc = trm_crc32c(trm_crc32c(0, bytes, len), self->warnings->bytes, self->warnings->len);
    trm_store_u32(head + BODY_CRC_AT, trm_crc32c(crc, self->files->data, self->files->len));
    trm_store_u32(head + HEAD_CRC_AT, trm_crc32c(0, head, HEAD_CRC_AT));
}

static trm_status write_file(const trm_task_state_file *self, trm_file *file, const uint8_t *bytes,
                             size_t len, trm_err *err)
{
    const trm_fs_ops *ops = self->fs->ops;
    uint8_t head[HEAD_BYTES];
    encode_head(self, bytes, len, head);
    uint64_t body = self->new_uses->len + HEAD_BYTES;
    trm_status status = ops->write_at(file, self->new_uses->len, head, sizeof head, err);
    if (status == TRM_OK && self->new_uses->len)
        status = ops->write_at(file, 0, self->new_uses->data, self->new_uses->len, err);
    for (size_t at = 0; at < len && status == TRM_OK; at += TRM_FS_UNSYNCED_BYTES_MAX) {
        bool is_last = len - at <= TRM_FS_UNSYNCED_BYTES_MAX;
        status =
            ops->write_at(file, body + at, bytes + at, is_last ? len - at : TRM_FS_UNSYNCED_BYTES_MAX, err);
        if (status == TRM_OK && !is_last)
            status = ops->sync(file, err);
    }
    if (status == TRM_OK && self->warnings->len)
        status = ops->write_at(file, body + len, self->warnings->bytes, self->warnings->len, err);
    if (status == TRM_OK && self->files->len)
        status =
            ops->write_at(file, body + len + self->warnings->len, self->files->data, self->files->len, err);
    return status == TRM_OK ? ops->sync(file, err) : status;
}

trm_status trm_task_state_create(const trm_task_state_file *self, trm_file **out, const char *path,
                                 trm_err *err)
{
    const int flags = TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE;
    trm_fs *fs = self->fs;
    names of;
    trm_status status = fs->ops->open(fs, path, flags, out, err);
    if (status != TRM_ELOST)
        return status;
    make_names(&of, self);
    status = trm_fs_make_dir(fs, of.dir, 0, err);
    return status == TRM_OK || status == TRM_AGAIN ? fs->ops->open(fs, path, flags, out, err) : status;
}

trm_status trm_task_state_save(const trm_task_state_file *self, const void *bytes, size_t len, trm_err *err)
{
    trm_fs *fs = self->fs;
    trm_file *file;
    names of;
    make_names(&of, self);
    if (len >= LARGE_BYTES && is_overtaken(self, of.path))
        return TRM_AGAIN;
    trm_status status = trm_task_state_create(self, &file, of.aside, err);
    if (status != TRM_OK)
        return status;
    status = write_file(self, file, bytes, len, err);
    fs->ops->close(file);
    bool is_wanted = status == TRM_OK && !is_overtaken(self, of.path);
    if (is_wanted)
        status = fs->ops->rename(fs, of.aside, of.path, err);
    if (is_wanted && status == TRM_OK)
        return fs->ops->sync_dir(fs, of.dir, err);
    fs->ops->remove(fs, of.aside, NULL);
    return status == TRM_OK ? TRM_AGAIN : status;
}
