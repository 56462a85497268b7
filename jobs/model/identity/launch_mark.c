/* See launch_mark.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/identity/launch_mark.h"

#include "jobs/model/names.h"
#include "runtime/os/fence.h"
#include "runtime/os/shared_files.h"

#include <inttypes.h>
#include <string.h>

#define PATH_BYTES (TRM_FS_PATH_BYTES_MAX + 64)
#define MARK_PREFIX "launch-"
#define MARK_IS_SET (1ull << 63)

static const char *private_dir(const trm_spec *spec, char out[PATH_BYTES])
{
    return trm_fs_path(out, "%s/" TRM_STATE_DIR_NAME, spec->output_dir);
}

static bool has_state_elsewhere(const trm_spec *spec)
{
    char dir[PATH_BYTES];
    return strcmp(private_dir(spec, dir), spec->state_dir) != 0;
}

void trm_launch_refresh(const trm_spec *spec, trm_fs *fs)
{
    char dir[PATH_BYTES];
    if (has_state_elsewhere(spec))
        trm_shared_refresh(fs, private_dir(spec, dir));
    trm_shared_refresh(fs, trm_fs_path(dir, "%s/" TRM_LOG_NAME, spec->state_dir));
}

/* ---- Takeovers ---- */

static const char *fence_after(const trm_spec *spec, uint32_t count, char out[PATH_BYTES])
{
    return trm_fs_path(out, "%s/" TRM_STATE_DIR_NAME "/takeover-%u", spec->output_dir, count + 1);
}

trm_status trm_takeovers_count(uint32_t *out, const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    char path[PATH_BYTES];
    trm_status status = trm_fs_refresh(fs, private_dir(spec, path), err);
    for (*out = 0; status == TRM_OK && *out < TRM_TAKEOVERS_MAX; *out += status == TRM_OK)
        status = trm_fs_find(fs, fence_after(spec, *out, path), err);
    return status == TRM_ELOST ? TRM_OK : status;
}

trm_status trm_takeovers_add(const trm_spec *spec, uint32_t count, trm_fs *fs, trm_err *err)
{
    char path[PATH_BYTES];
    return trm_fs_make_dir(fs, fence_after(spec, count, path), 0, err);
}

void trm_takeovers_heed(const trm_spec *spec, uint32_t count, trm_fs *fs)
{
    char path[PATH_BYTES];
    if (fs == trm_fs_posix())
        trm_fence_guard(fence_after(spec, count, path), "", spec->output_dir, spec->state_dir);
}

/* ---- The mark ---- */

static const char *mark_path(const trm_spec *spec, uint64_t mark, char out[PATH_BYTES])
{
    return trm_fs_path(out, "%s/" TRM_LOG_NAME "/" MARK_PREFIX "%016" PRIx64, spec->state_dir, mark);
}

static bool is_mark(const char *name)
{
    return strncmp(name, MARK_PREFIX, strlen(MARK_PREFIX)) == 0;
}

trm_status trm_launch_mark_make(uint64_t *out, const trm_spec *spec, uint64_t entropy, uint32_t takeovers,
                                trm_fs *fs, trm_err *err)
{
    char path[PATH_BYTES];
    trm_fs_remove_some(fs, trm_fs_path(path, "%s/" TRM_LOG_NAME, spec->state_dir), is_mark, NULL);
    *out = MARK_IS_SET | (entropy & ~(uint64_t)TRM_TAKEOVERS_MAX) | takeovers;
    return fs->ops->make_dir(fs, mark_path(spec, *out, path), 0, err);
}

void trm_launch_mark_heed(const trm_spec *spec, uint64_t mark, trm_fs *fs)
{
    char fence[PATH_BYTES], marker[PATH_BYTES];
    if (mark && fs == trm_fs_posix())
        trm_fence_guard(fence_after(spec, mark & TRM_TAKEOVERS_MAX, fence), mark_path(spec, mark, marker),
                        spec->output_dir, spec->state_dir);
}

/* No cache has the mark's name. So if it is found, the names above it are right, and need no refresh. */
trm_status trm_launch_mark_join(const trm_spec *spec, uint64_t mark, trm_fs *fs, trm_err *err)
{
    char path[PATH_BYTES];
    if (!mark)
        return TRM_OK;
    trm_status status = trm_fs_find(fs, mark_path(spec, mark, path), err);
    if (status == TRM_OK)
        status = trm_fs_refresh(fs, spec->state_dir, err);
    if (status != TRM_OK || has_state_elsewhere(spec)) {
        trm_launch_refresh(spec, fs);
        status = trm_fs_find(fs, path, err);
    }
    if (status == TRM_OK)
        trm_launch_mark_heed(spec, mark, fs);
    return status;
}
