#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/fs_retrying.h"

#include <pthread.h>
#include <unistd.h>

#define TRIES_MAX 10u
#define FULL_TRIES_MAX 3u /* a full disk tends to stay full */

/* Waits before it returns true. Otherwise passes the message on. */
static bool should_repeat(trm_status status, unsigned tries, const trm_err *why, trm_err *err)
{
    if (status == TRM_OK)
        return false;
    bool is_busy = status == TRM_EIO && tries < TRIES_MAX && trm_err_is_transient(why);
    bool is_full = status == TRM_ENOSPACE && tries < FULL_TRIES_MAX;
    if (is_busy || is_full)
        usleep(1000u << tries);
    else if (err)
        *err = *why;
    return is_busy || is_full;
}

#define RETURN_RETRIED(call, ...)                                                                            \
    for (unsigned tries = 1;; tries++) {                                                                     \
        trm_err why;                                                                                         \
        why.text[0] = 0;                                                                                     \
        trm_status status = trm_fs_posix()->ops->call(__VA_ARGS__, &why);                                    \
        if (!should_repeat(status, tries, &why, err))                                                        \
            return status;                                                                                   \
    }

static trm_status retry_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    RETURN_RETRIED(open, fs, path, flags, out);
}

static trm_status retry_read_at(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got,
                                trm_err *err)
{
    RETURN_RETRIED(read_at, file, offset, out, len, got);
}

static trm_status retry_write_at(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    RETURN_RETRIED(write_at, file, offset, bytes, len);
}

static trm_status retry_size(trm_file *file, uint64_t *out, trm_err *err)
{
    RETURN_RETRIED(size, file, out);
}

static trm_status retry_sync_dir(trm_fs *fs, const char *path, trm_err *err)
{
    RETURN_RETRIED(sync_dir, fs, path);
}

static trm_status retry_refresh(trm_fs *fs, const char *path, trm_err *err)
{
    RETURN_RETRIED(refresh, fs, path);
}

static trm_status retry_check_own(trm_fs *fs, const char *path, trm_err *err)
{
    RETURN_RETRIED(check_own, fs, path);
}

static trm_status retry_link(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    RETURN_RETRIED(link, fs, from, to);
}

static trm_status retry_make_dir(trm_fs *fs, const char *path, int flags, trm_err *err)
{
    RETURN_RETRIED(make_dir, fs, path, flags);
}

static trm_fs_ops ops;

static void fill_ops(void)
{
    ops = *trm_fs_posix()->ops;
    ops.open = retry_open;
    ops.read_at = retry_read_at;
    ops.write_at = retry_write_at;
    ops.size = retry_size;
    ops.sync_dir = retry_sync_dir;
    ops.refresh = retry_refresh;
    ops.check_own = retry_check_own;
    ops.link = retry_link;
    ops.make_dir = retry_make_dir;
}

trm_fs *trm_fs_retrying(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    static trm_fs fs = {&ops};
    pthread_once(&once, fill_ops);
    return &fs;
}
