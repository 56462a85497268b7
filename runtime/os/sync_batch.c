/* See sync_batch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/sync_batch.h"

#include "runtime/os/parallel.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

typedef struct trm_unsynced_path {
    bool is_dir, is_optional;
    char path[TRM_FS_PATH_BYTES_MAX];
} unsynced;

static trm_fs *real_of(trm_fs *fs)
{
    return ((trm_sync_batch *)fs)->real;
}

static unsynced *find(const trm_sync_batch *self, const char *path)
{
    TRM_FOR_EACH (one, &self->paths)
        if (strcmp(one->path, path) == 0)
            return one;
    return NULL;
}

static void note(trm_sync_batch *self, const char *path, bool is_dir, bool is_optional)
{
    unsynced added = {.is_dir = is_dir, .is_optional = is_optional};
    snprintf(added.path, sizeof added.path, "%s", path);
    unsynced *known = find(self, path);
    if (known)
        known->is_optional &= is_optional;
    else
        TRM_PUSH(&self->paths, added);
}

static trm_status open_noted(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    trm_status status = real_of(fs)->ops->open(real_of(fs), path, flags, out, err);
    if (status == TRM_OK && flags & TRM_FS_WRITE)
        note((trm_sync_batch *)fs, path, false, false);
    return status;
}

static trm_status sync_later(trm_file *file, trm_err *err)
{
    return file->fs->ops->flush ? file->fs->ops->flush(file, err) : TRM_OK;
}

static trm_status sync_dir_later(trm_fs *fs, const char *path, trm_err *err)
{
    note((trm_sync_batch *)fs, path, true, !err);
    return TRM_OK;
}

static trm_status rename_noted(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    trm_sync_batch *self = (trm_sync_batch *)fs;
    if (strcmp(to, self->seal) == 0) {
        snprintf(self->seal_draft, sizeof self->seal_draft, "%s", from);
        return TRM_OK;
    }
    trm_status status = self->real->ops->rename(self->real, from, to, err);
    unsynced *known = find(self, from);
    if (status == TRM_OK && known)
        snprintf(known->path, sizeof known->path, "%s", to);
    return status;
}

static trm_status pass_link(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    return real_of(fs)->ops->link(real_of(fs), from, to, err);
}

static trm_status pass_remove(trm_fs *fs, const char *path, trm_err *err)
{
    return real_of(fs)->ops->remove(real_of(fs), path, err);
}

static trm_status pass_make_dir(trm_fs *fs, const char *path, int flags, trm_err *err)
{
    return real_of(fs)->ops->make_dir(real_of(fs), path, flags, err);
}

static trm_status pass_check_own(trm_fs *fs, const char *path, trm_err *err)
{
    return real_of(fs)->ops->check_own(real_of(fs), path, err);
}

static trm_status pass_check_owner(trm_fs *fs, const char *path, trm_err *err)
{
    return real_of(fs)->ops->check_owner(real_of(fs), path, err);
}

static trm_status pass_same(trm_fs *fs, const char *a, const char *b, bool *out, trm_err *err)
{
    return real_of(fs)->ops->same(real_of(fs), a, b, out, err);
}

static trm_status pass_list(trm_fs *fs, const char *path, trm_fs_list_cb each, void *context, trm_err *err)
{
    return real_of(fs)->ops->list(real_of(fs), path, each, context, err);
}

static trm_status pass_remove_tree(trm_fs *fs, const char *path, trm_err *err)
{
    return real_of(fs)->ops->remove_tree(real_of(fs), path, err);
}

static trm_status pass_refresh(trm_fs *fs, const char *path, trm_err *err)
{
    return real_of(fs)->ops->refresh(real_of(fs), path, err);
}

trm_fs *trm_sync_batch_begin(trm_sync_batch *self, trm_fs *real, const char *seal)
{
    *self = (trm_sync_batch){.fs = {&self->ops}, .ops = *real->ops, .real = real};
    snprintf(self->seal, sizeof self->seal, "%s", seal);
    self->ops.open = open_noted;
    self->ops.sync = sync_later;
    self->ops.sync_dir = sync_dir_later;
    self->ops.rename = rename_noted;
    self->ops.link = pass_link;
    self->ops.remove = pass_remove;
    self->ops.make_dir = pass_make_dir;
    self->ops.check_own = pass_check_own;
    self->ops.check_owner = pass_check_owner;
    self->ops.same = pass_same;
    self->ops.list = pass_list;
    self->ops.remove_tree = pass_remove_tree;
    self->ops.refresh = real->ops->refresh ? pass_refresh : NULL;
    return &self->fs;
}

static trm_status sync_file(trm_fs *fs, const char *path, trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_WRITE, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->sync(file, err);
    fs->ops->close(file);
    return status;
}

/* What has been removed needs no sync. */
static trm_status sync_one(void *context, uint32_t index, trm_err *err)
{
    const trm_sync_batch *self = context;
    const unsynced *one = &self->paths.at[index];
    trm_status status = (one->is_dir ? self->real->ops->sync_dir : sync_file)(self->real, one->path, err);
    return status == TRM_ELOST || one->is_optional ? TRM_OK : status;
}

static trm_status sync_all(trm_sync_batch *self, trm_err *err)
{
    uint32_t count = (uint32_t)self->paths.count;
    if (self->paths.failed)
        return trm_err_set(err, TRM_ENOMEM, "no memory to list the files that need a sync");
    if (self->real == trm_fs_posix()) /* no other is made for threads */
        return trm_parallel_long(count, sync_one, self, err);
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < count && status == TRM_OK; i++)
        status = sync_one(self, i, err);
    return status;
}

trm_status trm_sync_batch_end(trm_sync_batch *self, trm_err *err)
{
    assert(self->real && self->seal_draft[0]);
    if (self->failure == TRM_OK)
        self->failure = sync_all(self, &self->why);
    if (self->failure == TRM_OK)
        self->failure = self->real->ops->rename(self->real, self->seal_draft, self->seal, &self->why);
    if (self->failure == TRM_OK)
        self->failure = trm_fs_sync_name(self->real, self->seal, &self->why);
    if (self->failure != TRM_OK)
        return trm_err_pass(err, self->failure, &self->why);
    trm_sync_batch_close(self);
    return TRM_OK;
}

void trm_sync_batch_close(trm_sync_batch *self)
{
    TRM_VEC_CLOSE(&self->paths);
    self->real = NULL;
}
