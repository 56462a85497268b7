/* See fence.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/fence.h"

#include "runtime/base/clock.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/fs_retrying.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <libgen.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define LEASE_NS (TRM_FENCE_LEASE_MS * TRM_NS_PER_MS)
#define LOOKS_MAX 2u /* a look that outlasts the lease was suspended; a second one is merely slow */

typedef struct paths {
    char fence[PATH_BYTES], marker[PATH_BYTES], one_dir[PATH_BYTES], other_dir[PATH_BYTES];
} paths;

static pthread_mutex_t paths_mutex = PTHREAD_MUTEX_INITIALIZER;
static paths guarded;
static _Atomic uint64_t lease_end_ns;
static _Atomic bool is_found;

static bool lies_in(const char *path, const char *dir)
{
    size_t len = strlen(dir);
    return strncmp(path, dir, len) == 0 && (path[len] == '/' || !path[len]);
}

/* Returns false if `path` is not guarded. */
static bool guard_of(const char *path, paths *out)
{
    pthread_mutex_lock(&paths_mutex);
    bool is_guarded = lies_in(path, guarded.one_dir) || lies_in(path, guarded.other_dir);
    if (is_guarded)
        *out = guarded;
    pthread_mutex_unlock(&paths_mutex);
    return is_guarded;
}

/* TRM_ELOST: it does not exist. */
static trm_status find(const char *path, trm_err *err)
{
    struct stat about;
    int number = trm_shared_stat(path, false, &about);
    if (number == ENOENT || number == ENOTDIR)
        return TRM_ELOST;
    return number ? trm_err_errno(err, TRM_EIO, number, "cannot look at %s", path) : TRM_OK;
}

/* TRM_EFENCED: it exists. */
static trm_status forbid(const char *path, trm_err *err)
{
    trm_status status = find(path, err);
    if (status == TRM_OK)
        return TRM_EFENCED;
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status look_for_fence(const paths *at, trm_err *err)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%s", at->fence);
    trm_status status = trm_fs_refresh(trm_fs_retrying(), dirname(dir), err);
    if (status == TRM_OK)
        return forbid(at->fence, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

static bool has_lease(void)
{
    return !is_found && trm_clock_now_ns() < lease_end_ns;
}

static trm_status renew_lease(const paths *at, trm_err *err)
{
    for (unsigned i = 0; i < LOOKS_MAX && !has_lease(); i++) {
        uint64_t began_ns = trm_clock_now_ns();
        trm_status status = look_for_fence(at, err);
        if (status != TRM_OK)
            return status;
        lease_end_ns = began_ns + LEASE_NS;
    }
    return TRM_OK;
}

/* The cache may answer, because the change will follow the same cached names. If the whole directory is
 * missing, as without its mount, the change fails by itself. */
static trm_status look_for_marker(const paths *at, trm_err *err)
{
    TRM_FILE_CALL("look at", at->marker);
    if (!at->marker[0] || access(at->marker, F_OK) == 0)
        return TRM_OK;
    trm_shared_refresh(trm_fs_retrying(), at->marker);
    trm_status status = find(at->marker, err);
    if (status != TRM_ELOST)
        return status;
    return forbid(at->other_dir, err);
}

static trm_status check(const char *path, bool is_open, trm_err *err)
{
    paths at;
    if ((is_open && has_lease()) || !guard_of(path, &at))
        return TRM_OK;
    trm_status status = is_found ? TRM_EFENCED : renew_lease(&at, err);
    if (status == TRM_OK && !is_open)
        status = look_for_marker(&at, err);
    if (status != TRM_EFENCED)
        return status;
    is_found = true;
    return trm_err_set(err, status, "cannot change %s: another launch has taken over", path);
}

void trm_fence_guard(const char *fence, const char *marker, const char *one_dir, const char *other_dir)
{
    pthread_mutex_lock(&paths_mutex);
    snprintf(guarded.fence, PATH_BYTES, "%s", fence);
    snprintf(guarded.marker, PATH_BYTES, "%s", marker);
    snprintf(guarded.one_dir, PATH_BYTES, "%s", one_dir);
    snprintf(guarded.other_dir, PATH_BYTES, "%s", other_dir);
    lease_end_ns = 0;
    is_found = false;
    pthread_mutex_unlock(&paths_mutex);
    trm_fs_posix_guard(check);
}

bool trm_fence_is_found(void)
{
    return is_found;
}
