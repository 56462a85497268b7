/* Fails the n-th allocation or file operation, and counts what is held. Link with $(nth_call_ldflags).
 *
 *     for (nth_begin(); nth_next();) { status = work(nth_fs()); assert_int_equal(status, nth_stop()); }
 *
 * The last round is the one in which nothing fails. Files are real but never synced. Each open file holds
 * memory, so `nth.held` shows a leak of either. */
#ifndef TRM_TESTS_SUPPORT_NTH_CALL_H
#define TRM_TESTS_SUPPORT_NTH_CALL_H

#include "runtime/os/fs.h"

#include <malloc.h>
#include <stdatomic.h>
#include <string.h>

static struct {
    atomic_long held;           /* bytes */
    atomic_long round, left;    /* the call that takes `left` to 0 fails */
    atomic_bool full, paused;   /* all writes fail; nothing fails */
    _Atomic(trm_status) failed; /* what this round's failure returned */
    atomic_long files, files_max, reads, bytes_read, writes;
} nth;

static inline void nth_begin(void)
{
    nth.round = 0;
}

static inline void nth_fail(long n)
{
    nth.failed = TRM_OK;
    nth.left = n;
}

static inline bool nth_next(void)
{
    if (nth.round && nth.failed == TRM_OK)
        return false;
    nth_fail(++nth.round);
    return true;
}

static inline trm_status nth_stop(void)
{
    nth.left = 0;
    return nth.failed;
}

static inline bool nth_is_due(trm_status status)
{
    if (nth.paused || nth.left == 0 || --nth.left)
        return false;
    nth.failed = status;
    return true;
}

void *__real_realloc(void *old, size_t bytes), *__wrap_realloc(void *old, size_t bytes);
void *__wrap_malloc(size_t bytes), *__wrap_calloc(size_t count, size_t bytes);
char *__wrap_strdup(const char *text);
void __real_free(void *old), __wrap_free(void *old);

void *__wrap_realloc(void *old, size_t bytes)
{
    long before = (long)malloc_usable_size(old);
    void *made = nth_is_due(TRM_ENOMEM) ? NULL : __real_realloc(old, bytes);
    nth.held += made ? (long)malloc_usable_size(made) - before : 0;
    return made;
}

void *__wrap_malloc(size_t bytes)
{
    return __wrap_realloc(NULL, bytes);
}

void *__wrap_calloc(size_t count, size_t bytes)
{
    void *made = __wrap_malloc(count * bytes);
    return made ? memset(made, 0, count * bytes) : NULL;
}

char *__wrap_strdup(const char *text)
{
    char *made = __wrap_malloc(strlen(text) + 1);
    return made ? strcpy(made, text) : NULL;
}

void __wrap_free(void *old)
{
    nth.held -= (long)malloc_usable_size(old);
    __real_free(old);
}

#define NTH_OR(result) (nth_is_due(TRM_EIO) ? trm_err_set(why, TRM_EIO, "%s fails", __func__) : (result))

static inline trm_status nth_open(trm_fs *in, const char *path, int flags, trm_file **out, trm_err *why)
{
    trm_status status = NTH_OR(trm_fs_posix()->ops->open(in, path, flags, out, why));
    if (status == TRM_OK && ++nth.files > nth.files_max)
        nth.files_max++;
    return status;
}

static inline void nth_close(trm_file *file)
{
    nth.files--;
    trm_fs_posix()->ops->close(file);
}

static inline trm_status nth_read(trm_file *file, uint64_t at, void *out, size_t len, size_t *got,
                                  trm_err *why)
{
    nth.reads++;
    nth.bytes_read += (long)len;
    return NTH_OR(trm_fs_posix()->ops->read_at(file, at, out, len, got, why));
}

static inline trm_status nth_write(trm_file *file, uint64_t at, const void *bytes, size_t len, trm_err *why)
{
    nth.writes++;
    if (nth.full && !nth.paused)
        return trm_err_set(why, TRM_ENOSPACE, "the disk is full");
    return NTH_OR(trm_fs_posix()->ops->write_at(file, at, bytes, len, why));
}

static inline trm_status nth_size(trm_file *file, uint64_t *out, trm_err *why)
{
    return NTH_OR(trm_fs_posix()->ops->size(file, out, why));
}

static inline trm_status nth_rename(trm_fs *in, const char *from, const char *to, trm_err *why)
{
    return NTH_OR(trm_fs_posix()->ops->rename(in, from, to, why));
}

static inline trm_status nth_sync(trm_file *file, trm_err *why)
{
    return NTH_OR(TRM_OK);
}

static inline trm_status nth_sync_dir(trm_fs *in, const char *path, trm_err *why)
{
    return NTH_OR(TRM_OK);
}

static inline trm_fs *nth_fs(void)
{
    static trm_fs_ops ops;
    static trm_fs failing = {&ops};
    if (ops.open)
        return &failing;
    ops = *trm_fs_posix()->ops;
    ops.open = nth_open;
    ops.close = nth_close;
    ops.read_at = nth_read;
    ops.write_at = nth_write;
    ops.size = nth_size;
    ops.rename = nth_rename;
    ops.sync = nth_sync;
    ops.sync_dir = nth_sync_dir;
    return &failing;
}

#endif
