#include "tests/support/fs_client.h"

#include "tests/support/fs_mem_internal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

typedef struct trm_client_file {
    trm_file base;
    trm_file *under; /* NULL: the name was missing */
    unsigned users;
    char path[];
} client_file;

static trm_status begin(const trm_fs_client *self, trm_fs_call call, const char *path, trm_err *err)
{
    trm_status status = self->before(self->context, call, path);
    return status == TRM_OK ? TRM_OK : trm_err_errno(err, status, EIO, "%s", path);
}

/* ---- The cache ---- */

static void release(client_file *file)
{
    if (--file->users)
        return;
    if (file->under)
        file->under->fs->ops->close(file->under);
    free(file);
}

/* Forgets `path`, the names in it, and what was missing further below. NULL: everything. */
static void forget(trm_fs_client *self, const char *path)
{
    for (unsigned i = 0; i < TRM_FS_CLIENT_NAMES; i++) {
        client_file *file = self->cached[i];
        if (!file || (path && strncmp(file->path, path, strlen(path)) != 0))
            continue;
        if (path && file->under && strcmp(file->path, path) != 0 && !mem_lies_in(file->path, path))
            continue;
        self->cached[i] = NULL;
        release(file);
    }
}

static client_file **slot_of(trm_fs_client *self, const char *path)
{
    client_file **slot = NULL;
    for (unsigned i = 0; i < TRM_FS_CLIENT_NAMES; i++) {
        if (!self->cached[i])
            slot = &self->cached[i];
        else if (strcmp(self->cached[i]->path, path) == 0)
            return &self->cached[i];
    }
    return slot;
}

static bool is_stale(const trm_fs_client *self, const client_file *file)
{
    if (!self->has_stale_handles || !file->under)
        return false;
    const name *found = mem_names_find(&((const mem_fs *)self->server)->live, file->path);
    return !found || found->node != ((const mem_file *)file->under)->node;
}

/* ---- Files ---- */

static trm_status client_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    trm_fs_client *self = (trm_fs_client *)fs;
    trm_status status = begin(self, flags & TRM_FS_CREATE ? TRM_CALL_WRITE : TRM_CALL_LOOK, path, err);
    if (status != TRM_OK)
        return status;
    client_file **slot = self->caches && flags == TRM_FS_READ ? slot_of(self, path) : NULL;
    if (flags != TRM_FS_READ || (slot && *slot && is_stale(self, *slot)))
        forget(self, path);
    client_file *file = slot ? *slot : NULL;
    if (!file) {
        file = mem_must(calloc(1, sizeof *file + strlen(path) + 1));
        file->base.fs = fs;
        memcpy(file->path, path, strlen(path) + 1);
        status = self->server->ops->open(self->server, path, flags, &file->under, err);
        file->users = slot != NULL;
    } else if (!file->under) {
        status = trm_err_set(err, TRM_ELOST, "%s was missing", path);
    }
    if (slot)
        *slot = file;
    file->users++;
    if (status == TRM_OK)
        *out = &file->base;
    else
        release(file);
    return status;
}

static void client_close(trm_file *base)
{
    begin((trm_fs_client *)base->fs, TRM_CALL_CLOSE, ((client_file *)base)->path, NULL);
    release((client_file *)base);
}

static trm_status begin_on(trm_file *base, trm_fs_call call, trm_err *err)
{
    const client_file *file = (client_file *)base;
    trm_status status = begin((trm_fs_client *)base->fs, call, file->path, err);
    if (status == TRM_OK && call == TRM_CALL_LOOK && is_stale((trm_fs_client *)base->fs, file))
        return trm_err_errno(err, TRM_EIO, ESTALE, "%s", file->path);
    return status;
}

static trm_status client_read_at(trm_file *base, uint64_t offset, void *out, size_t len, size_t *got,
                                 trm_err *err)
{
    trm_file *under = ((client_file *)base)->under;
    trm_status status = begin_on(base, TRM_CALL_LOOK, err);
    return status == TRM_OK ? under->fs->ops->read_at(under, offset, out, len, got, err) : status;
}

static trm_status client_write_at(trm_file *base, uint64_t offset, const void *bytes, size_t len,
                                  trm_err *err)
{
    trm_file *under = ((client_file *)base)->under;
    trm_status status = begin_on(base, TRM_CALL_WRITE, err);
    return status == TRM_OK ? under->fs->ops->write_at(under, offset, bytes, len, err) : status;
}

static trm_status client_size(trm_file *base, uint64_t *out, trm_err *err)
{
    trm_file *under = ((client_file *)base)->under;
    trm_status status = begin_on(base, TRM_CALL_LOOK, err);
    return status == TRM_OK ? under->fs->ops->size(under, out, err) : status;
}

static trm_status client_truncate(trm_file *base, uint64_t len, trm_err *err)
{
    trm_file *under = ((client_file *)base)->under;
    trm_status status = begin_on(base, TRM_CALL_REMOVE, err);
    return status == TRM_OK ? under->fs->ops->truncate(under, len, err) : status;
}

/* A simulated disk has no holes, but zeros read the same. */
static trm_status client_punch(trm_file *base, uint64_t offset, uint64_t len, trm_err *err)
{
    void *zeros = mem_must(calloc(1, len));
    trm_status status = client_write_at(base, offset, zeros, len, err);
    free(zeros);
    return status;
}

static trm_status client_sync(trm_file *base, trm_err *err)
{
    trm_file *under = ((client_file *)base)->under;
    trm_status status = begin_on(base, TRM_CALL_SYNC, err);
    return status == TRM_OK && !((trm_fs_client *)base->fs)->skips_syncs ? under->fs->ops->sync(under, err)
                                                                         : status;
}

/* ---- Names ---- */

static trm_status give_name(trm_fs_client *self, trm_fs_call call, const char *from, const char *to,
                            trm_err *err)
{
    const trm_fs_ops *ops = self->server->ops;
    trm_status status = begin(self, call, to, err);
    if (status == TRM_OK)
        status = (call == TRM_CALL_LINK ? ops->link : ops->rename)(self->server, from, to, err);
    if (status != TRM_OK)
        return status;
    status = self->reply ? self->reply(self->context, call) : TRM_OK;
    if (status != TRM_OK)
        return trm_err_set(err, status, "%s: the reply was lost", to);
    forget(self, to);
    return TRM_OK;
}

static trm_status client_link(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    return give_name((trm_fs_client *)fs, TRM_CALL_LINK, from, to, err);
}

static trm_status client_rename(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    return give_name((trm_fs_client *)fs, TRM_CALL_RENAME, from, to, err);
}

static trm_status client_sync_dir(trm_fs *fs, const char *path, trm_err *err)
{
    trm_fs_client *self = (trm_fs_client *)fs;
    trm_status status = begin(self, TRM_CALL_SYNC, path, err);
    return status == TRM_OK && !self->skips_syncs ? self->server->ops->sync_dir(self->server, path, err)
                                                  : status;
}

static trm_status client_remove(trm_fs *fs, const char *path, trm_err *err)
{
    trm_fs_client *self = (trm_fs_client *)fs;
    trm_status status = begin(self, TRM_CALL_REMOVE, path, err);
    forget(self, path);
    return status == TRM_OK ? self->server->ops->remove(self->server, path, err) : status;
}

static trm_status client_remove_tree(trm_fs *fs, const char *path, trm_err *err)
{
    trm_fs_client *self = (trm_fs_client *)fs;
    trm_status status = begin(self, TRM_CALL_REMOVE, path, err);
    forget(self, path);
    return status == TRM_OK ? trm_fs_remove_tree(self->server, path, err) : status;
}

static trm_status client_make_dir(trm_fs *fs, const char *path, int flags, trm_err *err)
{
    trm_fs_client *self = (trm_fs_client *)fs;
    trm_status status = begin(self, TRM_CALL_WRITE, path, err);
    return status == TRM_OK ? self->server->ops->make_dir(self->server, path, flags, err) : status;
}

static trm_status client_check_own(trm_fs *fs, const char *path, trm_err *err)
{
    trm_fs_client *self = (trm_fs_client *)fs;
    trm_status status = begin(self, TRM_CALL_LOOK, path, err);
    return status == TRM_OK ? self->server->ops->check_own(self->server, path, err) : status;
}

static trm_status client_list(trm_fs *fs, const char *path, trm_fs_list_cb each, void *context, trm_err *err)
{
    trm_fs_client *self = (trm_fs_client *)fs;
    trm_status status = begin(self, TRM_CALL_LOOK, path, err);
    return status == TRM_OK ? self->server->ops->list(self->server, path, each, context, err) : status;
}

static trm_status client_refresh(trm_fs *fs, const char *path, trm_err *err)
{
    trm_status status = client_check_own(fs, path, err);
    if (status == TRM_OK)
        forget((trm_fs_client *)fs, path);
    return status;
}

trm_fs *trm_fs_client_init(trm_fs_client *self)
{
    static const trm_fs_ops ops = {.open = client_open,
                                   .close = client_close,
                                   .read_at = client_read_at,
                                   .write_at = client_write_at,
                                   .size = client_size,
                                   .truncate = client_truncate,
                                   .sync = client_sync,
                                   .sync_dir = client_sync_dir,
                                   .rename = client_rename,
                                   .link = client_link,
                                   .remove = client_remove,
                                   .remove_tree = client_remove_tree,
                                   .punch = client_punch,
                                   .make_dir = client_make_dir,
                                   .check_own = client_check_own,
                                   .check_owner = client_check_own,
                                   .list = client_list,
                                   .refresh = client_refresh};
    self->fs.ops = &ops;
    return &self->fs;
}

void trm_fs_client_close(trm_fs_client *self)
{
    forget(self, NULL);
}
