/* See shared_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/shared_files.h"

#include "runtime/base/crc32c.h"
#include "runtime/os/background.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/fs_retrying.h"
#include "runtime/base/own_calls.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define TRIES_MAX 4u
#define WITH_LINKS (1ull << 62) /* in a key: the targets of the links are fresh too */
#define LEASE_POLL_US 10000u
#define LEASE_POLLS_MAX 6000u /* a minute; Linux breaks a lease after 45 s by default */

static bool may_try_again(int number, unsigned *tries)
{
    bool passes = number == EINTR || number == ESTALE || number == EIO || number == ETIMEDOUT;
    if (!passes || ++*tries >= TRIES_MAX)
        return false;
    usleep(1000u << 2 * *tries);
    return true;
}

static struct timespec time_of(struct statx_timestamp time)
{
    return (struct timespec){.tv_sec = time.tv_sec, .tv_nsec = time.tv_nsec};
}

/* Old kernels and the filters of some containers refuse statx. */
static int stat_with(int at, const char *path, int flags, struct stat *about)
{
    struct statx got;
    if (statx(at, path, flags, STATX_BASIC_STATS, &got) != 0) {
        bool is_refused = errno == ENOSYS || errno == EPERM || errno == EINVAL;
        return is_refused ? fstatat(at, path, about, flags & ~AT_STATX_SYNC_TYPE) : -1;
    }
    *about = (struct stat){.st_dev = makedev(got.stx_dev_major, got.stx_dev_minor),
                           .st_ino = got.stx_ino,
                           .st_mode = got.stx_mode,
                           .st_nlink = got.stx_nlink,
                           .st_uid = got.stx_uid,
                           .st_gid = got.stx_gid,
                           .st_size = (off_t)got.stx_size,
                           .st_blocks = (blkcnt_t)got.stx_blocks,
                           .st_mtim = time_of(got.stx_mtime),
                           .st_ctim = time_of(got.stx_ctime)};
    return 0;
}

static int stat_with_retries(const char *path, bool follow, struct stat *about)
{
    unsigned tries = 0;
    int flags = AT_STATX_FORCE_SYNC | (follow ? 0 : AT_SYMLINK_NOFOLLOW);
    while (stat_with(trm_own_at(path), path, flags, about) != 0)
        if (!may_try_again(errno, &tries))
            return errno;
    return 0;
}

int trm_shared_stat(const char *path, bool follow, struct stat *about)
{
    TRM_FILE_CALL("stat", path);
    return stat_with_retries(path, follow, about);
}

int trm_shared_stat_unrecorded(const char *path, bool follow, struct stat *about)
{
    trm_blocking("stat", path);
    return stat_with_retries(path, follow, about);
}

int trm_shared_stat_cached(int fd, struct stat *about)
{
    return stat_with(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, about) == 0 ? 0 : errno;
}

/* A file server that exports the file may hold a lease on it. The failed open has asked for it back. */
static bool waits_for_lease(int number, unsigned *polls)
{
    if (number != EWOULDBLOCK || ++*polls > LEASE_POLLS_MAX)
        return false;
    trm_file_call_progress();
    usleep(LEASE_POLL_US);
    return true;
}

/* O_NONBLOCK keeps a pipe in the file's place from blocking the call. Reads must not have it: Lustre fails
 * them under a group lock. */
int trm_shared_open(const char *path, int more_flags)
{
    unsigned tries = 0, polls = 0;
    int fd;
    TRM_FILE_CALL("open", path);
    do
        fd = openat(trm_own_at(path), path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | more_flags);
    while (fd < 0 && (waits_for_lease(errno, &polls) || may_try_again(errno, &tries)));
    if (fd >= 0)
        fcntl(fd, F_SETFL, 0);
    return fd;
}

ssize_t trm_shared_read(int fd, void *out, size_t bytes, uint64_t offset)
{
    unsigned tries = 0;
    size_t done = 0;
    trm_blocking("read", NULL); /* a long scan of one file is progress */
    trm_file_call_progress();
    while (done < bytes) { /* callers take a short read for the end of the file */
        ssize_t got = pread(fd, (char *)out + done, bytes - done, (off_t)(offset + done));
        if (got == 0)
            break;
        if (got > 0)
            done += (size_t)got;
        else if (!may_try_again(errno, &tries))
            return -1;
    }
    return (ssize_t)done;
}

/* ---- Names ---- */

static uint64_t key_of(const char *path, size_t len)
{
    return (uint64_t)(len + 1) << 32 | trm_crc32c(0, path, len);
}

typedef struct walk {
    trm_fs *fs;
    trm_int_map *done;
    bool lacks_memory;
} walk;

static pthread_mutex_t done_mutex = PTHREAD_MUTEX_INITIALIZER;

static bool is_done(const walk *self, uint64_t key)
{
    pthread_mutex_lock(&done_mutex);
    bool is_there = trm_int_map_get(self->done, key);
    pthread_mutex_unlock(&done_mutex);
    return is_there;
}

static void note_done(walk *self, uint64_t key)
{
    pthread_mutex_lock(&done_mutex);
    self->lacks_memory |= !trm_int_map_put(self->done, key, 1);
    pthread_mutex_unlock(&done_mutex);
}

/* Of the first `len` bytes of `path`. Returns false if that is no directory. */
static bool refresh_once(walk *self, const char *path, size_t len)
{
    char dir[PATH_MAX] = ".";
    uint64_t key = key_of(path, len);
    if (is_done(self, key))
        return true;
    if (len)
        snprintf(dir, sizeof dir, "%.*s", (int)len, path);
    if (trm_fs_refresh(self->fs, dir, NULL) == TRM_ELOST)
        return false;
    note_done(self, key);
    return true;
}

static void refresh_down(walk *self, const char *path)
{
    size_t len = strlen(path);
    if (path[0] != '/')
        refresh_once(self, path, 0);
    for (size_t end = 1; end <= len; end++)
        if ((end == len || path[end] == '/') && !refresh_once(self, path, end))
            return;
}

static void refresh_with_links(walk *self, const char *path)
{
    char real[PATH_MAX];
    refresh_down(self, path);
    TRM_FILE_CALL("look at", path);
    if (realpath(path, real) && strcmp(real, path) != 0)
        refresh_down(self, real);
}

void trm_shared_refresh(trm_fs *fs, const char *path)
{
    trm_int_map done = {0};
    if (fs == trm_fs_posix() || fs == trm_fs_retrying())
        refresh_with_links(&(walk){.fs = trm_fs_retrying(), .done = &done}, path);
    else if (fs->ops->refresh)
        refresh_down(&(walk){.fs = fs, .done = &done}, path);
    trm_int_map_close(&done);
}

bool trm_shared_refresh_above(trm_int_map *done, const char *path)
{
    char dir[PATH_MAX];
    walk above = {.fs = trm_fs_retrying(), .done = done};
    const char *slash = strrchr(path, '/');
    size_t len = slash ? (size_t)(slash - path) : 0;
    uint64_t key = key_of(path, len) | WITH_LINKS;
    if (is_done(&above, key))
        return true;
    snprintf(dir, sizeof dir, "%.*s", (int)len, path);
    refresh_with_links(&above, dir);
    note_done(&above, key);
    return !above.lacks_memory;
}
