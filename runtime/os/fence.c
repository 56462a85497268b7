/* See fence.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/fence.h"

#include "runtime/base/clock.h"
#include "runtime/os/fs_retrying.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <libgen.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define LOOKS_MAX 2u /* a look that outlasts the lease was suspended; a second one is merely slow */

static pthread_mutex_t paths_mutex = PTHREAD_MUTEX_INITIALIZER;
static char fence_path[PATH_BYTES], guarded[2][PATH_BYTES];
static _Atomic uint64_t lease_end_ns;
static _Atomic bool is_found;

static bool lies_in(const char *path, const char *dir)
{
    size_t len = strlen(dir);
    return strncmp(path, dir, len) == 0 && (path[len] == '/' || !path[len]);
}

/* Returns false if `path` is not guarded. */
static bool fence_of(const char *path, char out[PATH_BYTES])
{
    pthread_mutex_lock(&paths_mutex);
    bool is_guarded = lies_in(path, guarded[0]) || lies_in(path, guarded[1]);
    if (is_guarded)
        memcpy(out, fence_path, PATH_BYTES);
    pthread_mutex_unlock(&paths_mutex);
    return is_guarded;
}

static trm_status look(const char *fence, trm_err *err)
{
    char dir[PATH_BYTES];
    struct stat about;
    uint64_t began_ns = trm_clock_now_ns();
    snprintf(dir, sizeof dir, "%s", fence);
    trm_status status = trm_fs_refresh(trm_fs_retrying(), dirname(dir), err);
    if (status != TRM_OK && status != TRM_ELOST)
        return status;
    int number = trm_shared_stat(fence, false, &about);
    if (!number)
        is_found = true;
    else if (number == ENOENT || number == ENOTDIR)
        lease_end_ns = began_ns + TRM_FENCE_LEASE_MS * TRM_NS_PER_MS;
    else
        return trm_err_errno(err, TRM_EIO, number, "cannot look at %s", fence);
    return TRM_OK;
}

static bool has_lease(void)
{
    return !is_found && trm_clock_now_ns() < lease_end_ns;
}

static trm_status check(const char *path, trm_err *err)
{
    char fence[PATH_BYTES];
    trm_status status = TRM_OK;
    if (has_lease() || !fence_of(path, fence))
        return TRM_OK;
    for (unsigned i = 0; i < LOOKS_MAX && status == TRM_OK && !is_found && !has_lease(); i++)
        status = look(fence, err);
    if (is_found)
        return trm_err_set(err, TRM_EFENCED, "cannot change %s: another launch has taken over", path);
    return status;
}

void trm_fence_guard(const char *fence, const char *one_dir, const char *other_dir)
{
    pthread_mutex_lock(&paths_mutex);
    snprintf(fence_path, PATH_BYTES, "%s", fence);
    snprintf(guarded[0], PATH_BYTES, "%s", one_dir);
    snprintf(guarded[1], PATH_BYTES, "%s", other_dir);
    lease_end_ns = 0;
    is_found = false;
    pthread_mutex_unlock(&paths_mutex);
    trm_fs_posix_guard(check);
}

bool trm_fence_is_found(void)
{
    return is_found;
}
