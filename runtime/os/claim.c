#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/claim.h"

#include "runtime/base/clock.h"

#include <inttypes.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

static const char *temporary(const trm_claim *self, const char *suffix, char out[PATH_BYTES])
{
    return trm_fs_path(out, "%s/" TRM_CLAIM_PREFIX "%016" PRIx64 "%s", self->dir, self->token, suffix);
}

static trm_status write_file(const trm_claim *self, const char *path, trm_err *err)
{
    return trm_fs_write_file(self->fs, path, self->bytes, self->len, self->is_unsynced ? 0 : TRM_FS_SYNCED,
                             err);
}

static trm_status write_directory(const trm_claim *self, const char *path, trm_err *err)
{
    char data[PATH_BYTES];
    trm_status status = self->fs->ops->make_dir(self->fs, path, 0, err);
    if (status == TRM_OK || status == TRM_AGAIN)
        status = write_file(self, temporary(self, TRM_CLAIM_DATA, data), err);
    return status == TRM_OK ? self->fs->ops->sync_dir(self->fs, path, err) : status;
}

trm_status trm_claim_prepare(trm_claim *self, trm_err *err)
{
    char path[PATH_BYTES];
    if (self->is_written)
        return TRM_OK;
    self->is_written = true;
    trm_status status =
        (self->by_rename ? write_directory : write_file)(self, temporary(self, "", path), err);
    if (status != TRM_OK)
        trm_claim_close(self);
    return status;
}

trm_status trm_claim_try(trm_claim *self, const char *path, trm_err *err)
{
    char from[PATH_BYTES];
    trm_status status = trm_claim_prepare(self, err);
    if (status != TRM_OK)
        return status;
    if (!self->by_rename)
        return self->fs->ops->link(self->fs, temporary(self, "", from), path, err);
    status = self->fs->ops->rename(self->fs, temporary(self, "", from), path, err);
    self->is_written = status != TRM_OK && status != TRM_ELOST;
    return status;
}

void trm_claim_close(trm_claim *self)
{
    char path[PATH_BYTES];
    const trm_fs_ops *ops = self->fs->ops;
    if (!self->is_written)
        return;
    self->is_written = false;
    if (self->by_rename) {
        /* After a rename whose reply was lost, a cached temporary name would lead into the claimed directory.
         */
        if (trm_fs_refresh(self->fs, self->dir, NULL) != TRM_OK)
            return;
        ops->remove(self->fs, temporary(self, TRM_CLAIM_DATA, path), NULL);
    }
    ops->remove(self->fs, temporary(self, "", path), NULL);
}

trm_status trm_claim_settle(trm_claim *self, const char *path, size_t max, uint8_t **out, size_t *len,
                            trm_err *err)
{
    char data[PATH_BYTES];
    const trm_fs_ops *ops = self->fs->ops;
    trm_err why = {0};
    trm_status tried = trm_claim_try(self, path, &why);
    trm_claim_close(self);
    trm_status status = ops->sync_dir(self->fs, self->dir, err);
    if (status == TRM_OK)
        status = trm_fs_refresh(self->fs, self->dir, err);
    trm_fs_path(data, "%s%s", path, self->by_rename ? TRM_CLAIM_DATA : "");
    if (status == TRM_OK)
        status = trm_fs_read_whole(self->fs, data, max, out, len, err);
    if (status == TRM_ELOST && tried != TRM_OK && tried != TRM_AGAIN)
        return trm_err_pass(err, tried, &why);
    return status;
}

trm_status trm_claim_once(trm_fs *fs, const char *dir, const char *name, const void *bytes, size_t len,
                          trm_err *err)
{
    char path[PATH_BYTES];
    if (!len || trm_fs_find(fs, trm_fs_path(path, "%s/%s", dir, name), NULL) == TRM_OK)
        return TRM_OK;
    trm_claim claim = {
        .fs = fs, .dir = dir, .token = trm_clock_entropy(), .bytes = bytes, .len = len, .is_unsynced = true};
    trm_status status = trm_claim_try(&claim, path, err);
    trm_claim_close(&claim);
    return status == TRM_AGAIN ? TRM_OK : status;
}
