/* See job_uses.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/job_uses.h"

#include "jobs/model/identity/version_files.h"
#include "jobs/reuse/created_names.h"
#include "jobs/reuse/reuse_dir.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define PREFIX "uses."
#define FAILED_PREFIX "failed."

static trm_status open_file(trm_job_uses *self, const char *dir, trm_err *err)
{
    char path[PATH_BYTES];
    trm_status status = trm_fs_make_dir(self->fs, dir, 0, err);
    if (status != TRM_OK && status != TRM_AGAIN)
        return status;
    trm_fs_path(path, "%s/%s%016" PRIx64, dir, self->of_failures ? FAILED_PREFIX : PREFIX, self->id);
    return self->fs->ops->open(self->fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_APPEND, &self->file,
                               err);
}

trm_status trm_job_uses_append(trm_job_uses *self, const trm_writer *entries, bool syncs, trm_err *err)
{
    char dir[PATH_BYTES];
    const trm_fs_ops *ops = self->fs->ops;
    if (!trm_writer_ok(entries))
        return trm_err_set(err, TRM_ENOMEM, "no memory to list the files that tasks have read");
    trm_version_file_path(dir, self->state_dir, "");
    dir[strlen(dir) - 1] = 0;
    trm_status status = self->file ? TRM_OK : open_file(self, dir, err);
    if (status == TRM_OK)
        status = ops->write_at(self->file, 0, entries->data, entries->len, err);
    if (status != TRM_OK || !syncs)
        return status;
    status = ops->sync(self->file, err);
    if (status == TRM_OK && !self->is_name_synced)
        status = ops->sync_dir(self->fs, dir, err);
    self->is_name_synced = status == TRM_OK;
    return status;
}

void trm_job_uses_close(trm_job_uses *self)
{
    if (self->file)
        self->fs->ops->close(self->file);
    self->file = NULL;
}

/* ---- Reading ---- */

typedef struct loading {
    trm_use_check *check;
    trm_fs *fs;
    const char *state_dir, *prefix;
    trm_err *err;
} loading;

static void take_entry(void *check, const trm_entry_head *head, uint64_t offset, const uint8_t *body)
{
    if (body)
        trm_use_check_add(check, head, body, true);
}

static trm_status load_file(const char *name, void *context)
{
    const loading *it = context;
    char path[PATH_BYTES];
    trm_file *file;
    if (strncmp(name, it->prefix, strlen(it->prefix)) != 0)
        return TRM_OK;
    trm_version_file_path(path, it->state_dir, name);
    trm_status status = it->fs->ops->open(it->fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &file, it->err);
    if (status != TRM_OK)
        return status;
    status = trm_entries_scan(&(trm_entry_cursor){0}, file, take_entry, it->check, it->err);
    it->fs->ops->close(file);
    return status;
}

static trm_status load(trm_use_check *check, trm_fs *fs, const char *state_dir, const char *prefix,
                       trm_err *err)
{
    char dir[PATH_BYTES];
    trm_fs_refresh(fs, state_dir, NULL);
    trm_status status = trm_reuse_list(&(trm_reuse_dir){.fs = fs}, trm_version_file_path(dir, state_dir, ""),
                                       load_file, &(loading){check, fs, state_dir, prefix, err}, err);
    if (check->lacks_memory)
        return trm_err_set(err, TRM_ENOMEM, "no memory to compare the files that tasks have read");
    return status;
}

trm_status trm_job_uses_load(trm_use_check *check, trm_fs *fs, const char *state_dir, trm_err *err)
{
    return load(check, fs, state_dir, PREFIX, err);
}

trm_status trm_job_uses_load_failed(trm_use_check *check, trm_fs *fs, const char *state_dir, trm_err *err)
{
    return load(check, fs, state_dir, FAILED_PREFIX, err);
}

/* ---- The world ---- */

trm_status trm_use_world_open(trm_use_world *self, const trm_spec *spec, trm_fs *fs, const char *run_store,
                              trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t len = 0;
    char *dir = malloc(PATH_BYTES);
    *self = (trm_use_world){.launch_dir = dir, .exempt = spec->unwatched.names, .spec = spec};
    self->created = calloc(1, sizeof *self->created);
    if (!dir || !self->created)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the working directory");
    self->created->spec = spec;
    if (!getcwd(dir, PATH_BYTES))
        return trm_err_errno(err, TRM_EIO, errno, "cannot find the working directory");
    trm_status status = TRM_ELOST;
    if (run_store[0])
        status = trm_fs_read_whole(fs, trm_fs_path(path, "%s/" TRM_USE_VARIABLES_NAME, run_store),
                                   TRM_USES_BYTES_MAX, &bytes, &len, err);
    if (status == TRM_OK)
        trm_put_bytes(&self->variables, bytes, len + 1);
    if (status == TRM_ELOST)
        trm_use_variables_describe(&self->variables);
    free(bytes);
    if (!trm_writer_ok(&self->variables))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the variables");
    return status == TRM_ELOST ? TRM_OK : status;
}

void trm_use_world_close(trm_use_world *self)
{
    free((char *)(uintptr_t)self->launch_dir);
    trm_writer_close(&self->variables);
    if (self->created)
        trm_created_names_close(self->created);
    free(self->created);
    *self = (trm_use_world){0};
}
