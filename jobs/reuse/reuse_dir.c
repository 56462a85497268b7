/* See reuse_dir.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/reuse_dir.h"

#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/file_copy.h"
#include "runtime/os/shared_files.h"

#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define MARKER_NAME "trireme-store"
#define SMALL_FILE_BYTES_MAX (64u << 20)

/* ---- Names ---- */

const char *trm_reuse_path(char out[PATH_BYTES], const trm_reuse_dir *self, const char *format, ...)
{
    char name[PATH_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(name, sizeof name, format, args);
    va_end(args);
    return trm_fs_path(out, "%s/%s", self->path, name);
}

const char *trm_reuse_kept_path(char out[PATH_BYTES], const trm_reuse_dir *self, uint64_t version,
                                trm_hash key, const trm_kept_file *file)
{
    uint32_t name_crc = trm_crc32c(0, file->name, strlen(file->name));
    return trm_reuse_path(out, self, TRM_VERSION_DIR "/files/%02x/%016" PRIx64 "%016" PRIx64 "-%08x%08x",
                          version, (unsigned)(key.high >> 56), key.high, key.low, name_crc, file->crc);
}

void trm_reuse_state_name(char out[TRM_STATE_KEY_BYTES], trm_hash key, uint64_t place)
{
    snprintf(out, TRM_STATE_KEY_BYTES, "%016" PRIx64 "%016" PRIx64 ".%016" PRIx64, key.high, key.low, place);
}

bool trm_reuse_read_id(const char *text, uint64_t *out)
{
    char digits[17] = "";
    if (strspn(text, "0123456789abcdef") < 16)
        return false;
    memcpy(digits, text, 16);
    *out = strtoull(digits, NULL, 16);
    return true;
}

trm_status trm_reuse_list(const trm_reuse_dir *self, const char *path, trm_fs_list_cb each, void *context,
                          trm_err *err)
{
    char inside[PATH_BYTES];
    trm_fs_refresh(self->fs, path, NULL); /* by its name: NFS believes its cache for "." */
    trm_fs_path(inside, "%s/.", path);    /* the listing would not follow a link */
    trm_status status = self->fs->ops->list(self->fs, inside, each, context, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* ---- Small files ---- */

trm_status trm_reuse_file_write(trm_fs *fs, const char *path, trm_writer *content, trm_err *err)
{
    trm_frame_end(content, 0);
    trm_status status = trm_fs_save(fs, path, content, TRM_FS_SHARED | TRM_FS_CONCURRENT, err);
    trm_writer_close(content);
    return status;
}

trm_status trm_reuse_file_read(trm_fs *fs, const char *path, trm_frame_format format, uint8_t **bytes,
                               trm_reader *body, trm_err *err)
{
    size_t len = 0;
    *bytes = NULL;
    trm_status status = trm_fs_read_whole(fs, path, SMALL_FILE_BYTES_MAX, bytes, &len, err);
    if (status != TRM_OK)
        return status;
    status = trm_frame_open(body, NULL, format, *bytes, len, NULL);
    if (status == TRM_EVERSION)
        return trm_err_set(
            err, TRM_EVERSION,
            "a newer Trireme has written '%s': use that release, or give --reuse another directory", path);
    return status == TRM_OK ? TRM_OK : trm_err_set(err, TRM_ECORRUPT, "'%s' is damaged", path);
}

/* ---- The marker ---- */

static trm_status read_marker(trm_reuse_dir *self, trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes;
    trm_reader body;
    trm_status status = trm_reuse_file_read(self->fs, trm_reuse_path(path, self, MARKER_NAME),
                                            TRM_FRAME_REUSE_MARKER, &bytes, &body, err);
    if (status == TRM_OK)
        self->id = trm_get_u64(&body);
    free(bytes);
    return status;
}

static trm_status write_marker(trm_reuse_dir *self, trm_err *err)
{
    char path[PATH_BYTES];
    trm_writer content = {0};
    trm_status status = trm_fs_make_dirs(self->fs, self->path, TRM_FS_SHARED, err);
    if (status != TRM_OK)
        return status;
    trm_frame_begin(&content, TRM_FRAME_REUSE_MARKER);
    trm_put_u64(&content, trm_clock_entropy() | 1);
    status = trm_reuse_file_write(self->fs, trm_reuse_path(path, self, MARKER_NAME), &content, err);
    return status == TRM_OK ? read_marker(self, err) : status;
}

static trm_status note_other(const char *name, void *has_other)
{
    *(bool *)has_other |= strncmp(name, MARKER_NAME, strlen(MARKER_NAME)) != 0;
    return TRM_OK;
}

/* The marker is read last: a launch that is making the store writes it first. */
static trm_status find_marker(trm_reuse_dir *self, trm_err *err)
{
    bool has_other = false;
    trm_shared_refresh(self->fs, self->path);
    trm_status status = trm_reuse_list(self, self->path, note_other, &has_other, err);
    if (status == TRM_OK)
        status = read_marker(self, err);
    if (status != TRM_ELOST || !has_other)
        return status;
    return trm_err_set(err, TRM_EOUTPUT,
                       "'%s' holds other files, and no marker of a store: give --reuse a new or empty "
                       "directory. If it is a store whose marker was purged, run `touch '%s/" MARKER_NAME
                       "'`",
                       self->path, self->path);
}

trm_status trm_reuse_dir_open(trm_reuse_dir *self, bool creates, trm_err *err)
{
    trm_status status = find_marker(self, err);
    if (creates && (status == TRM_ELOST || status == TRM_ECORRUPT))
        status = write_marker(self, err);
    else if (status == TRM_ELOST)
        return trm_err_set(err, status, "'%s' holds no results yet: check the directory of -o or --reuse",
                           self->path);
    else if (status == TRM_ECORRUPT)
        return TRM_OK;
    if (status != TRM_ELOST && (status != TRM_EIO || trm_err_is_transient(err)))
        return status;
    trm_err_wrap(err, "the directory of --reuse cannot be used");
    return TRM_EOUTPUT;
}

/* ---- Kept files and states ---- */

trm_status trm_reuse_copy_file(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    char aside[PATH_BYTES];
    trm_fs_source source = {0};
    trm_status status = fs->ops->open(fs, from, TRM_FS_READ, &source.file, err);
    if (status != TRM_OK)
        return status;
    trm_fs_path(aside, "%s.%016" PRIx64 ".new", to, trm_clock_entropy());
    status = trm_fs_copy(fs, &source, aside, TRM_FS_SHARED | TRM_FS_SYNCED, err);
    fs->ops->close(source.file);
    struct stat about;
    if (status == TRM_OK && trm_shared_stat(from, true, &about) == 0)
        trm_file_give_attributes(aside, &about); /* some file systems have none */
    if (status == TRM_OK)
        status = fs->ops->rename(fs, aside, to, err);
    if (status != TRM_OK)
        fs->ops->remove(fs, aside, NULL);
    return status;
}

static trm_status make_parents(trm_fs *fs, const char *path, trm_err *err)
{
    char copy[PATH_BYTES];
    snprintf(copy, sizeof copy, "%s", path);
    return trm_fs_make_dirs(fs, dirname(copy), TRM_FS_SHARED, err);
}

trm_status trm_reuse_share_file(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    trm_status status = fs->ops->link(fs, from, to, err);
    if (status == TRM_OK)
        return status;
    status = status == TRM_AGAIN ? fs->ops->remove(fs, to, err) : make_parents(fs, to, err);
    if (status != TRM_OK && status != TRM_ELOST)
        return status;
    return fs->ops->link(fs, from, to, err) == TRM_OK ? TRM_OK : trm_reuse_copy_file(fs, from, to, err);
}

/* ---- Files that the job writes ---- */

static const char *mark_path(char out[PATH_BYTES], const trm_reuse_dir *self, const char *name, size_t len)
{
    return trm_reuse_path(out, self, "written/%08x", trm_crc32c(0, name, len));
}

static bool has_mark(const trm_reuse_dir *self, const char *name, size_t len)
{
    char path[PATH_BYTES];
    trm_shared_refresh(self->fs, mark_path(path, self, name, len));
    return trm_fs_find(self->fs, path, NULL) == TRM_OK;
}

bool trm_reuse_is_written(const trm_reuse_dir *self, const char *name)
{
    for (const char *slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/'))
        if (has_mark(self, name, (size_t)(slash - name)))
            return true;
    return has_mark(self, name, strlen(name));
}

const char *trm_reuse_after_check(const trm_spec *spec, const trm_metadata *all, uint32_t job)
{
    static thread_local char text[TRM_JOB_NAME_BYTES + 64];
    if (all->jobs_count == 1)
        return trm_reuse_start_again(spec);
    snprintf(text, sizeof text, "run this command once with --adopt --redo " TRM_REDO_JOB_PREFIX "%s",
             all->job[job].name);
    return text;
}
