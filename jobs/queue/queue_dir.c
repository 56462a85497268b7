#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_dir.h"

#include "runtime/base/clock.h"
#include "runtime/os/claim.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define FIELDS_VERSION 2u

static const char *const folders[] = {"log",    "lists",    "environments", "once",
                                      "output", "journals", "ended",        "launches"};
#define FOLDERS (sizeof folders / sizeof folders[0])

/* ---- Frames ---- */

void trm_queue_frame_begin(trm_writer *out, trm_frame_format format)
{
    trm_writer_reset(out);
    trm_frame_begin_version(out, format, 1);
}

void trm_queue_frame_raise(trm_writer *out)
{
    if (trm_writer_ok(out))
        trm_store_u32(out->data + sizeof(uint32_t), FIELDS_VERSION);
}

trm_status trm_queue_frame_end(trm_writer *out, trm_err *err)
{
    trm_frame_end(out, 0);
    return trm_writer_ok(out) && out->len <= TRM_QUEUE_FILE_BYTES_MAX ? TRM_OK : trm_queue_no_memory(err);
}

trm_status trm_queue_frame_open(const uint8_t *bytes, size_t len, trm_frame_format format, const char *path,
                                trm_reader *body, trm_err *err)
{
    trm_status status = trm_frame_open(body, NULL, format, bytes, len, NULL);
    if (status == TRM_EVERSION)
        return trm_err_set(err, status, "a newer Trireme wrote '%.700s': use that release", path);
    return status == TRM_OK ? TRM_OK : trm_queue_damaged(path, err);
}

/* ---- Files ---- */

const char *trm_queue_name(const trm_queue_dir *self, trm_queue_path out, const char *format, ...)
{
    char name[TRM_FS_PATH_BYTES_MAX];
    va_list values;
    va_start(values, format);
    vsnprintf(name, sizeof name, format, values);
    va_end(values);
    return trm_fs_path(out, "%s/%s", self->path, name);
}

trm_status trm_queue_refresh(const trm_queue_dir *self, const char *path, trm_err *err)
{
    return trm_fs_refresh(self->fs, path, err);
}

trm_status trm_queue_file_open(const trm_queue_dir *self, const char *path, int flags, trm_file **out,
                               trm_err *err)
{
    trm_queue_path above;
    trm_status status = self->fs->ops->open(self->fs, path, flags, out, err);
    if (status != TRM_ELOST)
        return status;
    for (const char *slash = path + strlen(self->path); slash; slash = strchr(slash + 1, '/')) {
        snprintf(above, sizeof above, "%.*s", (int)(slash - path), path);
        status = trm_queue_refresh(self, above, err);
        if (status != TRM_OK)
            return status;
    }
    return self->fs->ops->open(self->fs, path, flags, out, err);
}

trm_status trm_queue_file_read(trm_file *file, const char *path, uint64_t offset, uint64_t len,
                               trm_writer *out, trm_err *err)
{
    size_t got = 0;
    if (!len || len > TRM_QUEUE_FILE_BYTES_MAX || offset > INT64_MAX / 2)
        return trm_queue_damaged(path, err);
    uint8_t *bytes = trm_writer_extend(out, len);
    if (!bytes)
        return trm_queue_no_memory(err);
    trm_status status = file->fs->ops->read_at(file, offset, bytes, len, &got, err);
    return status == TRM_OK && got < len ? trm_queue_damaged(path, err) : status;
}

trm_status trm_queue_file_load(const trm_queue_dir *self, const char *path, trm_frame_format format,
                               trm_writer *bytes, trm_reader *body, trm_err *err)
{
    trm_file *file;
    uint64_t len = 0;
    trm_status status = trm_queue_file_open(self, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    trm_writer_reset(bytes);
    status = self->fs->ops->size(file, &len, err);
    if (status == TRM_OK)
        status = trm_queue_file_read(file, path, 0, len, bytes, err);
    self->fs->ops->close(file);
    return status == TRM_OK ? trm_queue_frame_open(bytes->data, bytes->len, format, path, body, err) : status;
}

bool trm_queue_is_stale(trm_status status, const trm_err *err)
{
    return status == TRM_EIO && err && err->number == ESTALE;
}

/* ---- The directory ---- */

static trm_status read_format(trm_queue_dir *self, trm_err *err)
{
    trm_queue_path path;
    trm_writer bytes = {0};
    trm_reader in;
    trm_status status = trm_queue_file_load(self, trm_queue_name(self, path, "format" TRM_CLAIM_DATA),
                                            TRM_FRAME_QUEUE_FORMAT, &bytes, &in, err);
    if (status == TRM_OK) {
        self->span = (uint32_t)trm_get_varint_max(&in, TRM_QUEUE_SPAN_MAX);
        self->by_rename = trm_get_varint_max(&in, 1);
        if (!trm_reader_done(&in) || !self->span)
            status = trm_queue_damaged(path, err);
    }
    trm_writer_close(&bytes);
    return status;
}

static trm_status set_path(trm_queue_dir *self, trm_fs *fs, const char *path, trm_err *err)
{
    self->fs = fs;
    if ((size_t)snprintf(self->path, sizeof self->path, "%s", path) >= sizeof self->path)
        return trm_err_set(err, TRM_EUSAGE, "the path '%.80s…' is too long", path);
    return TRM_OK;
}

trm_status trm_queue_dir_open_to_read(trm_queue_dir *self, trm_fs *fs, const char *path, trm_err *err)
{
    trm_status status = set_path(self, fs, path, err);
    return status == TRM_OK ? read_format(self, err) : status;
}

trm_status trm_queue_dir_open(trm_queue_dir *self, trm_fs *fs, const char *path, trm_err *err)
{
    trm_err why = {0};
    trm_status status = set_path(self, fs, path, &why);
    if (status == TRM_OK)
        status = fs->ops->check_own(fs, path, &why);
    if (status == TRM_EIO && !trm_err_is_transient(&why))
        return trm_err_set(err, TRM_EOUTPUT, "%s: a queue needs a directory that only you may write to",
                           why.text);
    if (status != TRM_OK)
        return trm_err_pass(err, status, &why);
    return read_format(self, err);
}

static trm_status make_folder(trm_fs *fs, const char *path, trm_err *err)
{
    trm_status status = fs->ops->make_dir(fs, path, 0, err);
    return status == TRM_AGAIN ? TRM_OK : status;
}

/* Renaming works everywhere, so any failure may choose it. */
static bool has_links(const trm_queue_dir *self)
{
    trm_queue_path path;
    trm_claim claim = {.fs = self->fs, .dir = self->path, .token = trm_clock_entropy(), .bytes = ""};
    trm_queue_name(self, path, TRM_CLAIM_PREFIX "link-%016" PRIx64, claim.token);
    bool has = trm_claim_try(&claim, path, NULL) == TRM_OK;
    self->fs->ops->remove(self->fs, path, NULL);
    trm_claim_close(&claim);
    return has;
}

static trm_status write_format(const trm_queue_dir *self, uint32_t span, trm_err *err)
{
    trm_queue_path path;
    trm_writer out = {0};
    uint8_t *winner = NULL;
    size_t len;
    trm_queue_frame_begin(&out, TRM_FRAME_QUEUE_FORMAT);
    trm_put_varint(&out, span);
    trm_put_varint(&out, !has_links(self));
    trm_status status = trm_queue_frame_end(&out, err);
    trm_claim claim = {.fs = self->fs,
                       .dir = self->path,
                       .by_rename = true,
                       .token = trm_clock_entropy(),
                       .bytes = out.data,
                       .len = out.len};
    if (status == TRM_OK)
        status = trm_claim_settle(&claim, trm_queue_name(self, path, "format"), TRM_QUEUE_FILE_BYTES_MAX,
                                  &winner, &len, err);
    free(winner);
    trm_writer_close(&out);
    return status;
}

/* Whoever needs a folder reports a failure. A new log would give out the old IDs again. */
static trm_status restore_folders(const trm_queue_dir *self, trm_err *err)
{
    trm_queue_path path;
    bool has_made = false;
    for (size_t i = 0; i < FOLDERS; i++)
        if (strcmp(folders[i], "log") != 0)
            has_made |= self->fs->ops->make_dir(self->fs, trm_queue_name(self, path, "%s", folders[i]), 0,
                                                NULL) == TRM_OK;
    return has_made ? self->fs->ops->sync_dir(self->fs, self->path, err) : TRM_OK;
}

trm_status trm_queue_dir_create(trm_queue_dir *self, trm_fs *fs, const char *path, uint32_t span,
                                trm_err *err)
{
    trm_queue_path folder;
    assert(span && span <= TRM_QUEUE_SPAN_MAX);
    trm_status status = trm_queue_dir_open(self, fs, path, err);
    if (status == TRM_OK)
        return restore_folders(self, err);
    if (status != TRM_ELOST)
        return status;
    status = make_folder(fs, path, err);
    if (status == TRM_OK)
        status = fs->ops->check_own(fs, path, err);
    for (size_t i = 0; i < FOLDERS && status == TRM_OK; i++)
        status = make_folder(fs, trm_queue_name(self, folder, "%s", folders[i]), err);
    if (status == TRM_OK)
        status = trm_fs_sync_name(fs, path, err);
    if (status == TRM_OK)
        status = fs->ops->sync_dir(fs, path, err);
    if (status == TRM_OK)
        status = write_format(self, span, err);
    return status == TRM_OK ? read_format(self, err) : status;
}

static trm_status stop_at_foreign(const char *name, void *context)
{
    static const char *const prefixes[] = {"format", "snapshot", TRM_CLAIM_PREFIX, ".nfs"};
    for (size_t i = 0; i < FOLDERS; i++)
        if (strcmp(name, folders[i]) == 0)
            return TRM_OK;
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return TRM_OK;
    return TRM_AGAIN;
}

bool trm_queue_dir_is_foreign(trm_fs *fs, const char *path)
{
    return fs->ops->list(fs, path, stop_at_foreign, NULL, NULL) == TRM_AGAIN;
}
