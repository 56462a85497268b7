#include "config.h" /* system extensions, before any header of the system */

#include "launcher/single_file.h"

#include "launcher/typed/array_assembly.h"
#include "launcher/typed/table_tail.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/parallel.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#define WRITE_BACK_BYTES (4u << 20)

typedef struct assembly {
    const trm_result_parts *parts;
    trm_file *file;
    uint32_t in_place; /* so many leading parts are in the file already */
} assembly;

trm_status trm_single_file_check(const trm_spec *spec, trm_err *err)
{
    struct stat about;
    TRM_FILE_CALL("lstat", spec->result);
    if (trm_shared_stat(spec->result, false, &about))
        return errno == ENOENT || errno == ENOTDIR
                   ? TRM_OK
                   : trm_err_errno(err, TRM_EOUTPUT, errno, "the output '%s' cannot be accessed",
                                   spec->result);
    if (!S_ISREG(about.st_mode))
        return trm_err_set(err, TRM_EOUTPUT,
                           "the output '%s' exists and is not a regular file: choose another name",
                           spec->result);
    if (!spec->overwrite)
        return trm_err_set(err, TRM_EOUTPUT, "the output '%s' already exists: use --overwrite to replace it",
                           spec->result);
    return TRM_OK;
}

/* A private file stays private when it is replaced. */
static trm_status keep_mode(const char *old, const char *path, trm_err *err)
{
    struct stat about;
    TRM_FILE_CALL("stat", old);
    if (trm_shared_stat(old, true, &about) == 0 ? chmod(path, about.st_mode & ACCESSPERMS) == 0
                                                : errno == ENOENT)
        return TRM_OK;
    if (errno == EPERM || errno == ENOTSUP || errno == ENOSYS) /* a file system without permissions */
        return TRM_OK;
    return trm_err_errno(err, TRM_EOUTPUT, errno, "cannot keep the permissions of '%s'", old);
}

static trm_status put(void *context, uint64_t offset, const char *bytes, size_t len, trm_err *err)
{
    trm_file *file = context;
    trm_status status = file->fs->ops->write_at(file, offset, bytes, len, err);
    uint64_t begin = offset - offset % WRITE_BACK_BYTES;
    if (offset + len >= begin + WRITE_BACK_BYTES) /* so that little is left for the sync */
        file->fs->ops->write_back(file, begin, WRITE_BACK_BYTES);
    return status;
}

static trm_status place_part(void *context, uint32_t index, trm_err *err)
{
    const assembly *self = context;
    if (index < self->in_place)
        return trm_result_parts_verify(self->parts, index, self->file, err);
    return trm_result_parts_read(self->parts, index, put, self->file, err);
}

/* Step 1. Returns TRM_ELOST if there is neither the first part nor `path`. */
static trm_status open_whole(assembly *self, const char *path, trm_err *err)
{
    char first[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_posix();
    if (!self->parts->count)
        return fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_SHARED, &self->file, err);
    trm_status status = trm_result_parts_path(self->parts, 0, first, err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, first, path, err);
    if (status != TRM_OK && status != TRM_ELOST)
        return status;
    self->in_place = 1;
    return fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_WRITE, &self->file, err);
}

static trm_status copy_parts(assembly *self, const trm_spec *spec, trm_err *err)
{
    trm_status status = trm_fs_posix()->ops->truncate(self->file, self->parts->bytes, err);
    if (status == TRM_OK)
        status = trm_parallel_long(self->parts->count, place_part, self, err);
    if (status == TRM_OK)
        status = trm_table_tail_write(spec, self->parts, self->file, put, self->file, err);
    return status;
}

/* Steps 2 and 3. Closes the file. */
static trm_status complete(assembly *self, const trm_spec *spec, const char *path, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    trm_status status = trm_spec_writes_arrays(spec) ? TRM_OK : copy_parts(self, spec, err);
    if (status == TRM_OK)
        status = fs->ops->sync(self->file, err);
    fs->ops->close(self->file);
    if (status == TRM_OK)
        status = trm_single_file_check(spec, err);
    if (status == TRM_OK)
        status = keep_mode(spec->result, path, err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, path, spec->result, err);
    return status;
}

static bool is_delivered(const trm_spec *spec, const trm_result_parts *parts)
{
    trm_fs *fs = trm_fs_posix();
    assembly found = {.parts = parts, .in_place = parts->count};
    trm_err ignored;
    uint64_t bytes;
    if (fs->ops->open(fs, spec->result, TRM_FS_READ, &found.file, &ignored) != TRM_OK)
        return false;
    bool is_same = fs->ops->size(found.file, &bytes, &ignored) == TRM_OK &&
                   (bytes == parts->bytes || spec->written) &&
                   trm_parallel_long(parts->count, place_part, &found, &ignored) == TRM_OK;
    fs->ops->close(found.file);
    return is_same;
}

trm_status trm_single_file_make(const trm_spec *spec, const trm_result_parts *parts, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    assembly self = {.parts = parts};
    if (trm_fs_check_path(trm_fs_path(path, "%s/whole", spec->state_dir), TRM_EOUTPUT, err) != TRM_OK)
        return TRM_EOUTPUT;
    trm_status status;
    if (trm_spec_writes_arrays(spec))
        status = trm_array_file_assemble(&self.file, path, spec->written, parts, err);
    else
        status = open_whole(&self, path, err);
    if (status ==
        TRM_EREFUSED) /* there is nothing to resume, and it would be in the way of the corrected job */
        trm_fs_remove_tree(trm_fs_posix(), spec->output_dir, NULL);
    if (status == TRM_OK)
        status = complete(&self, spec, path, err);
    else if (status == TRM_ELOST && is_delivered(spec, parts))
        status = TRM_OK;
    if (status == TRM_ELOST)
        return trm_err_set(
            err, status,
            "a part of the result is missing from '%s': remove that directory, and run the job again",
            spec->output_dir);
    if (status == TRM_OK)
        status = trm_fs_sync_name(trm_fs_posix(), spec->result, err);
    if (status == TRM_OK)
        status = trm_fs_remove_tree(trm_fs_posix(), spec->output_dir, err);
    return status;
}
