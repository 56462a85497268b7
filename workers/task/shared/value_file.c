/* See value_file.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/shared/value_file.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BLOCK_BYTES 4096u /* a value begins a block, so that a torn write cannot damage the one before */

const char *trm_value_file_path(char out[TRM_FS_PATH_BYTES_MAX], const char *state_dir, uint64_t number)
{
    snprintf(out, TRM_FS_PATH_BYTES_MAX, "%.4060s/" TRM_VALUES_NAME "%" PRIu64, state_dir, number);
    return strrchr(out, '/') + 1;
}

static trm_status begin(trm_value_file *self, trm_fs *fs, const char *state_dir, trm_err *err)
{
    int flags = TRM_FS_WRITE;
    if (!self->end) {
        self->number = trm_clock_entropy() << 3 | 4;
        trm_value_file_path(self->path, state_dir, self->number);
        flags |= TRM_FS_CREATE | TRM_FS_EXCLUSIVE;
    }
    self->begin = self->end = (self->end + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    return fs->ops->open(fs, self->path, flags, &self->open, err);
}

trm_status trm_value_file_put(trm_value_file *self, trm_fs *fs, const char *state_dir, const void *bytes,
                              size_t len, trm_err *err)
{
    trm_status status = self->open ? TRM_OK : begin(self, fs, state_dir, err);
    if (status == TRM_OK)
        status = fs->ops->write_at(self->open, self->end, bytes, len, err);
    if (status == TRM_OK && fs->ops->write_back)
        fs->ops->write_back(self->open, self->end, len);
    self->end += len;
    return status;
}

static trm_status close_file(trm_value_file *self, trm_status status, trm_err *err)
{
    trm_fs *fs = self->open->fs;
    if (status == TRM_OK)
        status = fs->ops->sync(self->open, err);
    if (status == TRM_OK && !self->begin)
        status = trm_fs_sync_name(fs, self->path, err);
    if (status != TRM_OK)
        fs->ops->truncate(self->open, self->begin, NULL);
    fs->ops->close(self->open);
    self->open = NULL;
    if (status != TRM_OK && !self->begin)
        fs->ops->remove(fs, self->path, NULL);
    return status;
}

trm_status trm_value_file_end(trm_value_file *self, trm_status status, trm_value *out, trm_err *err)
{
    assert(self->open || status != TRM_OK);
    if (self->open)
        status = close_file(self, status, err);
    out->form = TRM_VALUE_APPENDED;
    out->file = self->number;
    out->offset = self->begin;
    out->len = self->end - self->begin;
    if (status != TRM_OK) /* after a failed sync, the next one would prove nothing */
        self->begin = self->end = 0;
    return status;
}
