/* See parameter_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/identity/parameter_files.h"

#include "jobs/model/names.h"
#include "jobs/model/identity/version_files.h"
#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NAME "parameters"
#define FILE_BYTES_MAX (2 * sizeof(trm_parameter_files))

/* ---- Paths ---- */

bool trm_string_parameters_next(const char *strings, size_t len, size_t *at, const char **name,
                                const char **path)
{
    if (*at >= len)
        return false;
    size_t path_at = *at + strlen(strings + *at) + 1;
    if (path_at >= len)
        return false;
    *name = strings + *at;
    *path = strings + path_at;
    *at = path_at + strlen(*path) + 1;
    return true;
}

bool trm_parameter_file_path(char out[TRM_FS_PATH_BYTES_MAX], const trm_parameter_file *file,
                             const char *strings, size_t len)
{
    const char *name, *path;
    for (size_t at = 0; trm_string_parameters_next(strings, len, &at, &name, &path);)
        if (strcmp(name, file->parameter) == 0)
            return (size_t)snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s%s", path, file->member) <
                   TRM_FS_PATH_BYTES_MAX;
    return false;
}

/* ---- Versions ---- */

static trm_file_difference compare_content(const trm_parameter_file *then, const trm_parameter_file *now)
{
    assert(then->stamp.bytes == now->stamp.bytes);
    if (then->stamp.sample_crc != now->stamp.sample_crc)
        return TRM_FILE_REWRITTEN;
    if (then->content_crc && now->content_crc)
        return then->content_crc == now->content_crc ? TRM_FILE_SAME : TRM_FILE_REWRITTEN;
    bool is_certain =
        now->stamp.bytes <= TRM_FILE_SAMPLE_BYTES || trm_file_stamps_agree(then->stamp, now->stamp);
    return is_certain ? TRM_FILE_SAME : TRM_FILE_SAME_SAMPLE;
}

static trm_file_difference renew_open_file(trm_parameter_file *self, int fd, const struct stat *about,
                                           uint64_t *budget_bytes)
{
    trm_parameter_file then = *self, now = *self;
    now.stamp = trm_file_stamp_of(about);
    now.stamp.sample_crc = trm_file_sample(fd, now.stamp.bytes);
    now.content_crc = 0;
    if (!now.stamp.sample_crc)
        return TRM_FILE_UNREADABLE;
    if (now.stamp.bytes > TRM_FILE_SAMPLE_BYTES && now.stamp.bytes <= *budget_bytes) {
        *budget_bytes -= now.stamp.bytes;
        now.content_crc = trm_file_sum(fd, now.stamp.bytes);
    }
    *self = now;
    if (now.stamp.bytes == then.stamp.bytes)
        return compare_content(&then, &now);
    return trm_file_is_intact(then.stamp, fd, about) ? TRM_FILE_APPENDED : TRM_FILE_REWRITTEN;
}

static trm_file_difference renew_file(trm_parameter_file *self, const char *path, uint64_t *budget_bytes)
{
    struct stat about;
    trm_file_difference difference = TRM_FILE_UNREADABLE;
    TRM_FILE_CALL("read", path);
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return difference;
    if (fstat(fd, &about) == 0 && S_ISREG(about.st_mode))
        difference = renew_open_file(self, fd, &about, budget_bytes);
    close(fd);
    return difference;
}

/* An editor's swap files and backups are not the job's. */
static trm_status add_name(const char *name, void *sum)
{
    size_t len = strlen(name);
    if (name[0] != '.' && name[len - 1] != '~')
        *(uint32_t *)sum += trm_crc32c(0, name, len);
    return TRM_OK;
}

static trm_file_difference renew_directory(trm_parameter_file *self, const char *path,
                                           const struct stat *about)
{
    char inside[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_posix();
    uint32_t then = self->content_crc, names = 0;
    trm_fs_path(inside, "%s/.", path); /* the listing would not follow a link */
    if (fs->ops->list(fs, inside, add_name, &names, NULL) != TRM_OK)
        return TRM_FILE_UNREADABLE;
    self->stamp = trm_file_stamp_of(about);
    self->content_crc = names;
    return names == then ? TRM_FILE_SAME : TRM_FILE_REWRITTEN;
}

trm_file_difference trm_parameter_file_renew(trm_parameter_file *self, const char *path,
                                             uint64_t *budget_bytes, uint64_t *changed_ns)
{
    struct stat about;
    if (trm_shared_stat(path, true, &about) != 0)
        return TRM_FILE_UNREADABLE;
    if (changed_ns)
        *changed_ns = trm_file_changed_ns(&about);
    if (!self->is_directory && S_ISREG(about.st_mode)) /* opening a pipe or a device has effects */
        return renew_file(self, path, budget_bytes);
    if (!self->is_directory || !S_ISDIR(about.st_mode))
        return TRM_FILE_UNREADABLE;
    return renew_directory(self, path, &about);
}

void trm_parameter_file_advise(const trm_parameter_file *self, const char *path)
{
    trm_warn_named("'%.400s', which -p %s names, was rewritten while the job ran: if tasks read it, they may "
                   "have read two "
                   "versions, so remove the output and start again [rewritten-file]",
                   path, self->parameter);
}

/* ---- Marks ---- */

static const char *mark_path(char out[TRM_FS_PATH_BYTES_MAX], const char *parameter, const char *state_dir)
{
    char name[sizeof "written-12345678"];
    snprintf(name, sizeof name, "written-%08x", trm_crc32c(0, parameter, strlen(parameter)));
    return trm_version_file_path(out, state_dir, name);
}

trm_status trm_parameter_mark_written(const char *parameter, trm_fs *fs, const char *state_dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = trm_fs_make_dir(fs, mark_path(path, parameter, state_dir), 0, err);
    if (status == TRM_AGAIN)
        return TRM_OK;
    return status;
}

bool trm_parameter_is_written(const char *parameter, trm_fs *fs, const char *state_dir)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    return fs->ops->check_owner(fs, mark_path(path, parameter, state_dir), NULL) == TRM_OK;
}

/* ---- The file ---- */

void trm_parameter_files_encode(const trm_parameter_files *self, trm_writer *out)
{
    assert(self->count <= TRM_PARAMETER_FILES_MAX);
    size_t begin = trm_frame_begin(out, TRM_FRAME_PARAMETER_FILES);
    for (const trm_parameter_file *file = self->at; file < self->at + self->count; file++) {
        trm_put_string(out, file->parameter);
        trm_put_string(out, file->member);
        trm_put_u64(out, file->stamp.bytes);
        trm_put_u64(out, file->stamp.mtime_ns);
        trm_put_u64(out, file->stamp.inode);
        trm_put_u32(out, file->stamp.sample_crc);
        trm_put_u32(out, file->content_crc);
        trm_put_u8(out, file->is_directory);
        trm_put_u8(out, file->has_changed);
    }
    trm_frame_end(out, begin);
}

bool trm_parameter_files_decode(trm_parameter_files *self, const uint8_t *bytes, size_t len)
{
    trm_reader in;
    uint32_t count = 0;
    trm_frame_open(&in, NULL, TRM_FRAME_PARAMETER_FILES, bytes, len, NULL);
    while (trm_reader_ok(&in) && trm_reader_left(&in) && count < TRM_PARAMETER_FILES_MAX) {
        trm_parameter_file *file = &self->at[count++];
        trm_get_string(&in, file->parameter, sizeof file->parameter);
        trm_get_string(&in, file->member, sizeof file->member);
        file->stamp.bytes = trm_get_u64(&in);
        file->stamp.mtime_ns = trm_get_u64(&in);
        file->stamp.inode = trm_get_u64(&in);
        file->stamp.sample_crc = trm_get_u32(&in);
        file->content_crc = trm_get_u32(&in);
        file->is_directory = trm_get_varint_max(&in, 1);
        file->has_changed = trm_get_varint_max(&in, 1);
    }
    self->count = trm_reader_done(&in) ? count : 0;
    return trm_reader_done(&in);
}

trm_status trm_parameter_files_save(const trm_parameter_files *self, trm_fs *fs, const char *state_dir,
                                    trm_err *err)
{
    trm_writer out = {0};
    trm_parameter_files_encode(self, &out);
    trm_status status = trm_version_file_write(fs, state_dir, NAME, &out, err);
    trm_writer_close(&out);
    return status;
}

uint64_t trm_parameter_files_saved_ns(const char *state_dir)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    struct stat about;
    if (trm_shared_stat(trm_version_file_path(path, state_dir, NAME), true, &about) != 0)
        return UINT64_MAX;
    return trm_file_stamp_of(&about).mtime_ns;
}

trm_status trm_parameter_files_load(trm_parameter_files *self, trm_fs *fs, const char *state_dir,
                                    trm_err *err)
{
    uint8_t *bytes;
    size_t len;
    self->count = 0;
    trm_status status = trm_version_file_read(&bytes, &len, fs, state_dir, NAME, FILE_BYTES_MAX, err);
    if (status != TRM_OK)
        return status;
    if (!bytes)
        return trm_err_set(err, TRM_ELOST, "the job in '%.400s' has no such files", state_dir);
    if (!trm_parameter_files_decode(self, bytes, len))
        status = trm_err_set(err, TRM_ECORRUPT,
                             "'%.400s/" TRM_VERSIONS_NAME "/" NAME "' is damaged, or of a newer Trireme",
                             state_dir);
    free(bytes);
    return status;
}
