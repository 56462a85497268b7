/* Helpers built on the file system's function table, shared by all backends. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/fs.h"

#include "runtime/base/clock.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LISTINGS_MAX 100u /* passes over a directory in trm_fs_remove_some */
#define PROBE_TRIES 100u  /* to remove the directory that trm_fs_is_void has made */
#define STALE_TRIES_MAX 3u
#define PROBE_PAUSE_US 20000u
#define SHOWN_BYTES 200u /* of a path that is too long */
#define REFUSED_BYTES (NAME_MAX + 2u)

/* The refused name is a slash, more number signs than a name may have, and the beginning of the path. */
const char *trm_fs_path(char out[static TRM_FS_PATH_BYTES_MAX], const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int len = vsnprintf(out, TRM_FS_PATH_BYTES_MAX, format, values);
    va_end(values);
    if (len >= 0 && len < (int)TRM_FS_PATH_BYTES_MAX)
        return out;
    memmove(out + REFUSED_BYTES, out, SHOWN_BYTES);
    out[REFUSED_BYTES + SHOWN_BYTES] = '\0';
    out[0] = '/';
    memset(out + 1, '#', REFUSED_BYTES - 1);
    return out;
}

trm_status trm_fs_check_path(const char *path, trm_status status, trm_err *err)
{
    if (path[0] != '/' || strspn(path + 1, "#") <= NAME_MAX)
        return TRM_OK;
    return trm_err_set(err, status, "the path is too long: %.200s…", path + REFUSED_BYTES);
}

/* The directory that `path` lies in: "a/b/" and "a/b" → "a", "a" → ".", "/a" → "/". */
static trm_status parent_of(const char *path, char out[TRM_FS_PATH_BYTES_MAX], trm_err *err)
{
    size_t len = strlen(path);
    if (len >= TRM_FS_PATH_BYTES_MAX)
        return trm_err_set(err, TRM_EIO, "path of %zu bytes is too long: %.80s…", len, path);
    while (len > 1 && path[len - 1] == '/')
        len--;
    while (len > 0 && path[len - 1] != '/')
        len--;
    while (len > 1 && path[len - 1] == '/')
        len--;
    if (len == 0) {
        strcpy(out, ".");
        return TRM_OK;
    }
    memcpy(out, path, len);
    out[len] = '\0';
    return TRM_OK;
}

trm_status trm_fs_write_file(trm_fs *fs, const char *path, const void *bytes, size_t len, int flags,
                             trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | flags, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->write_at(file, 0, bytes, len, err);
    if (status == TRM_OK && (flags & TRM_FS_SYNCED))
        status = fs->ops->sync(file, err);
    fs->ops->close(file);
    return status;
}

trm_status trm_fs_replace_unsynced(trm_fs *fs, const char *path, const trm_writer *content, int flags,
                                   trm_err *err)
{
    char aside[TRM_FS_PATH_BYTES_MAX];
    if (!trm_writer_ok(content))
        return trm_err_set(err, TRM_ENOMEM, "no memory to write '%s'", path);
    trm_fs_path(aside, "%s.new", path);
    trm_status status =
        trm_fs_write_file(fs, aside, content->data, content->len, flags | TRM_FS_TRUNCATE, err);
    return status == TRM_OK ? fs->ops->rename(fs, aside, path, err) : status;
}

trm_status trm_fs_write_whole(trm_fs *fs, const char *path, const void *bytes, size_t len, int flags,
                              trm_err *err)
{
    char parent[TRM_FS_PATH_BYTES_MAX], aside[TRM_FS_PATH_BYTES_MAX];
    trm_status status = parent_of(path, parent, err);
    if (status != TRM_OK)
        return status;
    char writer[24] = "";
    if (flags & TRM_FS_CONCURRENT)
        snprintf(writer, sizeof writer, ".%llu", (unsigned long long)trm_clock_entropy());
    status = fs->ops->remove(fs, trm_fs_path(aside, "%s%s.new", path, writer), err);
    if (status == TRM_OK || status == TRM_ELOST)
        status = trm_fs_write_file(fs, aside, bytes, len,
                                   TRM_FS_EXCLUSIVE | TRM_FS_SYNCED | (flags & TRM_FS_SHARED), err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, aside, path, err);
    if (status != TRM_OK) {
        fs->ops->remove(fs, aside, NULL);
        return status;
    }
    return fs->ops->sync_dir(fs, parent, err);
}

trm_status trm_fs_save(trm_fs *fs, const char *path, const trm_writer *content, int flags, trm_err *err)
{
    if (!trm_writer_ok(content))
        return trm_err_set(err, TRM_ENOMEM, "no memory to write '%s'", path);
    return trm_fs_write_whole(fs, path, content->data, content->len, flags, err);
}

static trm_status read_once(trm_fs *fs, const char *path, size_t max, uint8_t **out, size_t *len,
                            trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    uint8_t *bytes = NULL;
    uint64_t size;
    size_t got = 0;
    status = fs->ops->size(file, &size, err);
    if (status != TRM_OK)
        goto close_file;
    if (size > max) {
        status = trm_err_set(err, TRM_ELIMIT, "%s has %llu bytes, more than the %zu that are allowed", path,
                             (unsigned long long)size, max);
        goto close_file;
    }
    bytes = malloc((size_t)size + 1);
    if (!bytes) {
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the %llu bytes of %s", (unsigned long long)size,
                             path);
        goto close_file;
    }
    status = fs->ops->read_at(file, 0, bytes, (size_t)size, &got, err);
    if (status != TRM_OK)
        goto free_bytes;
    bytes[got] = 0;
    *out = bytes;
    *len = got;
    goto close_file;
free_bytes:
    free(bytes);
close_file:
    fs->ops->close(file);
    return status;
}

trm_status trm_fs_read_whole(trm_fs *fs, const char *path, size_t max, uint8_t **out, size_t *len,
                             trm_err *err)
{
    trm_err why = {0};
    trm_status status = read_once(fs, path, max, out, len, &why);
    for (unsigned i = 0; i < STALE_TRIES_MAX && status == TRM_EIO && why.number == ESTALE; i++)
        status = read_once(fs, path, max, out, len, &why);
    if (status != TRM_OK && err)
        *err = why;
    return status;
}

trm_status trm_fs_refresh(trm_fs *fs, const char *dir, trm_err *err)
{
    return fs->ops->refresh ? fs->ops->refresh(fs, dir, err) : TRM_OK;
}

trm_status trm_fs_find(trm_fs *fs, const char *path, trm_err *err)
{
    bool is_same;
    return fs->ops->same(fs, path, path, &is_same, err);
}

static trm_status stop_listing(const char *name, void *context)
{
    return TRM_EOF;
}

trm_status trm_fs_is_dir(trm_fs *fs, const char *path, bool *out, trm_err *err)
{
    trm_status status = fs->ops->list(fs, path, stop_listing, NULL, err);
    *out = status == TRM_OK || status == TRM_EOF;
    return *out || status == TRM_ELOST ? TRM_OK : status;
}

trm_status trm_fs_sync_name(trm_fs *fs, const char *path, trm_err *err)
{
    char parent[TRM_FS_PATH_BYTES_MAX];
    trm_status status = parent_of(path, parent, err);
    return status == TRM_OK ? fs->ops->sync_dir(fs, parent, err) : status;
}

trm_status trm_fs_make_dir(trm_fs *fs, const char *path, int flags, trm_err *err)
{
    trm_status status = fs->ops->make_dir(fs, path, flags, err);
    return status == TRM_OK ? trm_fs_sync_name(fs, path, err) : status;
}

trm_status trm_fs_make_own_dir(trm_fs *fs, const char *path, trm_err *err)
{
    trm_err why = {0};
    trm_status status = fs->ops->make_dir(fs, path, 0, err);
    if (status == TRM_OK) {
        status = trm_fs_sync_name(fs, path, err);
        if (status != TRM_OK) /* the next call would take it for durable */
            fs->ops->remove(fs, path, NULL);
        return status;
    }
    trm_status own = fs->ops->check_own(fs, path, &why);
    if (own == TRM_ELOST) /* creation failed, and the path does not exist */
        return status;
    if (own != TRM_OK && err)
        *err = why;
    return own == TRM_OK ? TRM_AGAIN : own;
}

bool trm_fs_lies_in(trm_fs *fs, const char *path, const char *dir)
{
    char at[TRM_FS_PATH_BYTES_MAX], above[TRM_FS_PATH_BYTES_MAX];
    bool found = false, top = false;
    trm_fs_path(at, "%s/.", path); /* a link's target, not the link */
    while (!top) {
        trm_status status = fs->ops->same(fs, at, dir, &found, NULL);
        if (status != TRM_OK || found)
            return status != TRM_ELOST;
        if (fs->ops->same(fs, at, trm_fs_path(above, "%s/..", at), &top, NULL) != TRM_OK)
            return true;
        strcpy(at, above);
    }
    return false;
}

trm_status trm_fs_make_dirs(trm_fs *fs, const char *path, int flags, trm_err *err)
{
    trm_status status = trm_fs_make_dir(fs, path, flags, err);
    if (status == TRM_AGAIN)
        return TRM_OK;
    char part[TRM_FS_PATH_BYTES_MAX];
    size_t len = strlen(path);
    if (len == 0 || len >= sizeof part)
        return trm_err_set(err, TRM_EIO, "not a path for a directory: \"%.80s\"", path);
    if (status != TRM_ELOST)
        return status;
    for (size_t at = 1; at <= len; at++) {
        if ((path[at] != '/' && path[at] != '\0') || path[at - 1] == '/')
            continue;
        memcpy(part, path, at);
        part[at] = '\0';
        status = trm_fs_make_dir(fs, part, flags, err);
        if (status != TRM_OK && status != TRM_AGAIN)
            return status;
    }
    return TRM_OK;
}

static trm_status note_entry(const char *name, void *any)
{
    *(bool *)any = true;
    return TRM_OK;
}

static bool seems_void(trm_fs *fs, const char *path)
{
    bool any = false;
    trm_status status = fs->ops->list(fs, path, note_entry, &any, NULL);
    return status == TRM_ELOST || (status == TRM_OK && !any);
}

/* Another process may have its own probe inside this one for a moment. */
static void remove_probe(trm_fs *fs, const char *path)
{
    for (unsigned i = 0; i < PROBE_TRIES && fs->ops->remove(fs, path, NULL) == TRM_EIO; i++)
        usleep(PROBE_PAUSE_US);
}

bool trm_fs_is_void(trm_fs *fs, const char *path)
{
    char part[TRM_FS_PATH_BYTES_MAX];
    size_t len = strlen(path);
    if (len >= sizeof part || !seems_void(fs, path))
        return false;
    for (size_t at = 1; at <= len; at++) {
        if (path[at] != '/' && path[at] != '\0')
            continue;
        memcpy(part, path, at);
        part[at] = '\0';
        if (fs->ops->check_owner(fs, part, NULL) == TRM_ELOST &&
            fs->ops->make_dir(fs, part, 0, NULL) == TRM_OK) {
            remove_probe(fs, part);
            return true;
        }
    }
    return seems_void(fs, path);
}

trm_status trm_fs_check_size(trm_fs *fs, const char *path, uint64_t bytes, trm_err *err)
{
    trm_file *file;
    uint64_t found;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->size(file, &found, err);
    fs->ops->close(file);
    if (status == TRM_OK && found != bytes)
        status =
            trm_err_set(err, TRM_EOUTPUT, "%s has %llu bytes and should have %llu: somebody has changed it",
                        path, (unsigned long long)found, (unsigned long long)bytes);
    return status;
}

trm_status trm_fs_remove_tree(trm_fs *fs, const char *path, trm_err *err)
{
    return fs->ops->remove_tree(fs, path, err);
}

typedef struct removing {
    trm_fs *fs;
    const char *dir;
    bool (*takes)(const char *name);
    bool any;
    trm_status failed;
    trm_err *err;
} removing;

static trm_status remove_one(const char *name, void *context)
{
    removing *self = context;
    char path[TRM_FS_PATH_BYTES_MAX];
    if (!self->takes(name))
        return TRM_OK;
    trm_status status = trm_fs_remove_tree(self->fs, trm_fs_path(path, "%s/%s", self->dir, name), self->err);
    self->any |= status == TRM_OK;
    self->failed = status == TRM_OK ? self->failed : status;
    return TRM_OK;
}

trm_status trm_fs_remove_some(trm_fs *fs, const char *dir, bool (*takes)(const char *name), trm_err *err)
{
    removing self = {.fs = fs, .dir = dir, .takes = takes, .any = true, .err = err};
    trm_status status = TRM_OK;
    for (unsigned i = 0; i < LISTINGS_MAX && self.any && status == TRM_OK; i++) {
        self.any = false;
        self.failed = TRM_OK;
        status = fs->ops->list(fs, dir, remove_one, &self, err);
    }
    return status == TRM_OK ? self.failed : status;
}
