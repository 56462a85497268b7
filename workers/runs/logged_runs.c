/* See logged_runs.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/runs/logged_runs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct handle {
    trm_file base;
    trm_file *spilled;    /* of the own run, once it has grown too large */
    const uint8_t *bytes; /* for reading */
    size_t len;
} handle;

static const trm_fs_ops ops;

static bool is_own(const trm_logged_runs *self, const char *path)
{
    return self->bytes_max && strcmp(path, self->path) == 0;
}

static trm_status open_real(trm_logged_runs *self, const char *path, int flags, trm_file **out, trm_err *err)
{
    bool is_volatile = flags & TRM_FS_TRUNCATE && self->may_be_volatile && strcmp(path, self->path) == 0;
    self->is_volatile |= is_volatile;
    flags |= is_volatile ? TRM_FS_VOLATILE : 0;
    return self->real->ops->open(self->real, path, flags, out, err);
}

static const trm_reduce_input *find_input(const trm_logged_runs *self, const char *path)
{
    static const char prefix[] = TRM_LOGGED_RUN_PATH;
    if (!self->inputs || strncmp(path, prefix, sizeof prefix - 1) != 0)
        return NULL;
    unsigned long index = strtoul(path + sizeof prefix - 1, NULL, 10);
    return index < self->inputs->files_count && self->inputs->files[index].run ? &self->inputs->files[index]
                                                                               : NULL;
}

static trm_status open_run(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    trm_logged_runs *self = (trm_logged_runs *)fs;
    trm_file *kept = self->inputs ? trm_reduce_inputs_take_file(self->inputs, path) : NULL;
    if (kept) {
        *out = kept;
        return TRM_OK;
    }
    const trm_reduce_input *input = find_input(self, path);
    if (!input && !is_own(self, path))
        return open_real(self, path, flags, out, err);
    handle *made = malloc(sizeof *made);
    if (!made)
        return trm_err_set(err, TRM_ENOMEM, "no memory to open a run");
    if (flags & TRM_FS_TRUNCATE)
        trm_writer_reset(&self->own);
    *made = (handle){.base = {.fs = fs},
                     .bytes = input ? input->run : self->own.data,
                     .len = input ? input->run_len : self->own.len};
    *out = &made->base;
    return TRM_OK;
}

/* Returns NULL for a run in memory. */
static trm_file *real_file(trm_file *file)
{
    return file->fs->ops == &ops ? ((handle *)file)->spilled : file;
}

static void close_run(trm_file *file)
{
    trm_file *real = real_file(file);
    if (real != file)
        free(file);
    if (real)
        real->fs->ops->close(real);
}

static trm_status read_run(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got, trm_err *err)
{
    trm_file *real = real_file(file);
    if (real)
        return real->fs->ops->read_at(real, offset, out, len, got, err);
    const handle *from = (handle *)file;
    size_t left = offset < from->len ? from->len - offset : 0;
    *got = len < left ? len : left;
    if (*got)
        memcpy(out, from->bytes + offset, *got);
    return TRM_OK;
}

static trm_status get_size(trm_file *file, uint64_t *out, trm_err *err)
{
    trm_file *real = real_file(file);
    if (real)
        return real->fs->ops->size(real, out, err);
    *out = ((handle *)file)->len;
    return TRM_OK;
}

/* Moves the own run to its file. The caller closes *out if it is set, also after a failure. */
static trm_status spill(trm_logged_runs *self, trm_file **out, trm_err *err)
{
    self->bytes_max = 0;
    self->real->ops->remove(self->real, self->path, NULL); /* another store may have a link to it */
    trm_status status = open_real(self, self->path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, out, err);
    if (status != TRM_OK || !self->own.len)
        return status;
    return self->real->ops->write_at(*out, 0, self->own.data, self->own.len, err);
}

static trm_status write_run(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    if (!real_file(file)) {
        trm_logged_runs *self = (trm_logged_runs *)file->fs;
        if (offset == self->own.len && offset + len <= self->bytes_max) {
            trm_put_bytes(&self->own, bytes, len);
            return trm_writer_ok(&self->own) ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for a run");
        }
        trm_status status = spill(self, &((handle *)file)->spilled, err);
        if (status != TRM_OK)
            return status;
    }
    return real_file(file)->fs->ops->write_at(real_file(file), offset, bytes, len, err);
}

static trm_status rename_run(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    trm_logged_runs *self = (trm_logged_runs *)fs;
    trm_file *file = NULL;
    trm_status status = is_own(self, from) ? spill(self, &file, err) : TRM_OK;
    if (file)
        close_run(file);
    return status == TRM_OK ? self->real->ops->rename(self->real, from, to, err) : status;
}

static trm_status remove_run(trm_fs *fs, const char *path, trm_err *err)
{
    trm_logged_runs *self = (trm_logged_runs *)fs;
    if (!is_own(self, path))
        return self->real->ops->remove(self->real, path, err);
    trm_writer_reset(&self->own);
    return TRM_OK;
}

static const trm_fs_ops ops = {.open = open_run,
                               .close = close_run,
                               .read_at = read_run,
                               .write_at = write_run,
                               .size = get_size,
                               .rename = rename_run,
                               .remove = remove_run};

void trm_logged_runs_init(trm_logged_runs *self, trm_fs *real)
{
    *self = (trm_logged_runs){.fs = {&ops}, .real = real};
}

void trm_logged_runs_close(trm_logged_runs *self)
{
    trm_writer_close(&self->own);
}

void trm_logged_runs_expect(trm_logged_runs *self, const char *path, size_t bytes_max)
{
    snprintf(self->path, sizeof self->path, "%s", path);
    self->bytes_max = bytes_max;
    trm_writer_reset(&self->own);
}

void trm_logged_runs_take(const trm_logged_runs *self, trm_partition_set *out)
{
    if (self->bytes_max && self->own.len)
        *out = (trm_partition_set){.bytes = self->own.data, .len = (uint32_t)self->own.len, .is_run = true};
}
