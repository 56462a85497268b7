/* See parameter_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/identity/parameter_files.h"

#include "jobs/model/names.h"
#include "jobs/model/identity/version_files.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NAME "parameters"
#define FILE_BYTES_MAX (2 * sizeof(trm_parameter_files))

static bool renew_file(trm_parameter_file *self, const char *path, const struct stat *about, bool is_whole)
{
    const trm_parameter_file then = *self;
    TRM_FILE_CALL("read", path);
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return false;
    self->stamp = trm_file_stamp_of(about);
    self->stamp.sample_crc = trm_file_sample(fd, self->stamp.bytes);
    self->content_crc =
        is_whole && self->stamp.bytes > TRM_FILE_SAMPLE_BYTES ? trm_file_sum(fd, self->stamp.bytes) : 0;
    close(fd);
    return self->stamp.bytes == then.stamp.bytes && self->stamp.sample_crc == then.stamp.sample_crc &&
           self->content_crc == then.content_crc;
}

/* An editor's swap files and backups are not the job's. */
static trm_status add_name(const char *name, void *sum)
{
    size_t len = strlen(name);
    if (name[0] != '.' && name[len - 1] != '~')
        *(uint32_t *)sum += trm_crc32c(0, name, len);
    return TRM_OK;
}

bool trm_parameter_file_renew(trm_parameter_file *self, const char *path, bool is_whole)
{
    char inside[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_posix();
    uint32_t then = self->content_crc;
    struct stat about;
    if (trm_shared_stat(path, true, &about) != 0)
        return false;
    if (!self->is_directory) /* opening a pipe or a device has effects */
        return S_ISREG(about.st_mode) && renew_file(self, path, &about, is_whole);
    self->content_crc = 0;
    trm_fs_path(inside, "%s/.", path); /* the listing would not follow a link */
    return fs->ops->list(fs, inside, add_name, &self->content_crc, NULL) == TRM_OK &&
           self->content_crc == then;
}

bool trm_parameter_is_written(const char *parameter, trm_fs *fs, const char *state_dir)
{
    char name[sizeof "written-12345678"], path[TRM_FS_PATH_BYTES_MAX];
    snprintf(name, sizeof name, "written-%08x", trm_crc32c(0, parameter, strlen(parameter)));
    return fs->ops->check_owner(fs, trm_version_file_path(path, state_dir, name), NULL) == TRM_OK;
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
