/* See failed_dirs.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/files/failed_dirs.h"

#include "jobs/reuse/reuse_dir.h"
#include "runtime/os/shared_files.h"
#include "workers/runs/run_store.h"
#include "workers/task/files/task_dirs.h"

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define DEPTH_MAX 8u

typedef struct copying {
    const char *from, *to;
    unsigned depth, *files;
    uint64_t *bytes;
} copying;

static trm_status copy_entry(const char *name, void *context)
{
    const copying *self = context;
    trm_fs *fs = trm_fs_posix();
    char from[PATH_BYTES], to[PATH_BYTES];
    struct stat about;
    trm_fs_path(to, "%s/%s", self->to, name);
    if (trm_shared_stat(trm_fs_path(from, "%s/%s", self->from, name), false, &about) != 0)
        return TRM_OK;
    bool is_dir = S_ISDIR(about.st_mode) && self->depth < DEPTH_MAX;
    bool fits = S_ISREG(about.st_mode) && *self->bytes + (uint64_t)about.st_size <= TRM_FAILED_DIR_BYTES_MAX;
    if (!is_dir && !fits)
        return TRM_OK;
    if (++*self->files > TRM_FAILED_DIR_FILES_MAX)
        return TRM_EOF;
    trm_status status = trm_fs_make_dirs(fs, self->to, TRM_FS_SHARED, nullptr);
    if (status != TRM_OK)
        return status;
    if (is_dir)
        return fs->ops->list(fs, from, copy_entry,
                             &(copying){from, to, self->depth + 1, self->files, self->bytes}, nullptr);
    *self->bytes += (uint64_t)about.st_size;
    trm_reuse_copy_file(fs, from, to, &(trm_err){});
    return TRM_OK;
}

static trm_status count_entry(const char *name, void *count)
{
    return ++*(unsigned *)count < TRM_FAILED_DIRS_MAX ? TRM_OK : TRM_EOF;
}

void trm_failed_dir_keep(const trm_spec *spec, const char *run_store, uint32_t executor, uint64_t case_id)
{
    const trm_reuse_dir store = {.fs = trm_fs_posix(), .path = spec->reuse.dir};
    char all[PATH_BYTES], from[PATH_BYTES], to[PATH_BYTES];
    unsigned others = 0, files = 0;
    uint64_t bytes = 0;
    if (!store.path || trm_task_dirs_name(run_store, executor, all, sizeof all) != TRM_OK)
        return;
    trm_fs_path(from, "%s/" TRM_LAST_DIR_NAME "/.", all);
    trm_fs_remove_tree(store.fs, trm_reuse_path(to, &store, TRM_FAILED_PATH, case_id), nullptr);
    if (trm_reuse_list(&store, trm_reuse_path(all, &store, TRM_FAILED_NAME), count_entry, &others, nullptr) ==
        TRM_OK)
        store.fs->ops->list(store.fs, from, copy_entry, &(copying){from, to, 0, &files, &bytes}, nullptr);
}
