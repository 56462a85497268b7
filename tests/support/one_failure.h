/* Makes the n-th allocation or file call fail, and counts memory and files that are left at the end of a
 * test. For one source of a program that is linked with $(one_failure_ldflags). */
#ifndef TRM_TESTS_SUPPORT_ONE_FAILURE_H
#define TRM_TESTS_SUPPORT_ONE_FAILURE_H

#include "runtime/base/bytes.h"
#include "tests/support/fs_mem.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct {
    long left;        /* calls before the one that fails; negative: none does */
    const char *call; /* that has failed: "memory", "open" …; NULL: none */
    int number;       /* its errno, for a file call */
    bool spares_memory;
    unsigned inside; /* calls of the simulated disk, whose memory never fails */
    long blocks, files;
    const trm_fs_ops *disk;
    /* Called before each file call; an errno makes the call fail. `path` is "" for an open file. */
    int (*hook)(const char *call, const char *path);
} failure = {.left = -1, .number = EIO};

static inline void fail_call(long n)
{
    failure.left = n;
    failure.call = NULL;
}

/* Ends fail_call. Returns whether the call was reached. */
static inline bool has_failed(void)
{
    failure.left = -1;
    return failure.call != NULL;
}

static inline bool failed_in(const char *call)
{
    return failure.call && strcmp(failure.call, call) == 0;
}

static inline bool fails_now(const char *call)
{
    if (failure.inside || __atomic_fetch_sub(&failure.left, 1, __ATOMIC_RELAXED) != 0)
        return false;
    failure.call = call;
    errno = failed_in("memory") ? ENOMEM : failure.number;
    return true;
}

#define assert_says(text, words)                                                                             \
    do {                                                                                                     \
        if (!strstr(text, words))                                                                            \
            fail_msg("'%s' does not say '%s'", text, words);                                                 \
    } while (0)

/* The status and the message are those of the call that has failed. */
static inline void assert_reported(trm_status status, const trm_err *err)
{
    bool memory = failed_in("memory");
    if (status != (memory ? TRM_ENOMEM : TRM_EIO) ||
        !strstr(err->text, memory ? "memory" : strerror(failure.number)))
        fail_msg("a failure of %s gives %s: %s", failure.call ? failure.call : "nothing",
                 trm_status_name(status), err->text);
}

/* ---- Memory ---- */

#define WRAP(type, name, parameters)                                                                         \
    type __real_##name parameters;                                                                           \
    type __wrap_##name parameters;                                                                           \
    type __wrap_##name parameters
#define WRAP_ALLOCATION(name, parameters, arguments, is_new)                                                 \
    WRAP(void *, name, parameters)                                                                           \
    {                                                                                                        \
        if (!failure.spares_memory && fails_now("memory"))                                                   \
            return NULL;                                                                                     \
        __atomic_add_fetch(&failure.blocks, is_new, __ATOMIC_RELAXED);                                       \
        return __real_##name arguments;                                                                      \
    }
WRAP_ALLOCATION(malloc, (size_t bytes), (bytes), 1)
WRAP_ALLOCATION(calloc, (size_t count, size_t bytes), (count, bytes), 1)
WRAP_ALLOCATION(realloc, (void *old, size_t bytes), (old, bytes), !old)
WRAP_ALLOCATION(strdup, (const char *text), (text), 1)

WRAP(void, free, (void *block))
{
    __atomic_sub_fetch(&failure.blocks, block != NULL, __ATOMIC_RELAXED);
    __real_free(block);
}

/* ---- Files ---- */

#define FAILING_CALL(name, path, parameters, arguments)                                                      \
    static inline trm_status failing_##name parameters                                                       \
    {                                                                                                        \
        int number = fails_now(#name) ? failure.number : failure.hook ? failure.hook(#name, path) : 0;       \
        if (number)                                                                                          \
            return trm_err_errno(err, TRM_EIO, number, #name " %s", path);                                   \
        unsigned hides = strcmp(#name, "list") != 0; /* its callback is under test */                        \
        failure.inside += hides;                                                                             \
        trm_status status = failure.disk->name arguments;                                                    \
        failure.inside -= hides;                                                                             \
        failure.files += status == TRM_OK && strcmp(#name, "open") == 0;                                     \
        return status;                                                                                       \
    }
#define FAILING_PATH_CALL(name)                                                                              \
    FAILING_CALL(name, at, (trm_fs * fs, const char *at, trm_err *err), (fs, at, err))
FAILING_PATH_CALL(sync_dir)
FAILING_PATH_CALL(remove)
FAILING_PATH_CALL(remove_tree)
FAILING_PATH_CALL(check_own)
FAILING_PATH_CALL(check_owner)
FAILING_CALL(open, at, (trm_fs * fs, const char *at, int flags, trm_file **out, trm_err *err),
             (fs, at, flags, out, err))
FAILING_CALL(make_dir, at, (trm_fs * fs, const char *at, int flags, trm_err *err), (fs, at, flags, err))
FAILING_CALL(rename, at, (trm_fs * fs, const char *at, const char *to, trm_err *err), (fs, at, to, err))
FAILING_CALL(same, a, (trm_fs * fs, const char *a, const char *b, bool *out, trm_err *err),
             (fs, a, b, out, err))
FAILING_CALL(list, at, (trm_fs * fs, const char *at, trm_fs_list_cb each, void *context, trm_err *err),
             (fs, at, each, context, err))
FAILING_CALL(read_at, "", (trm_file * file, uint64_t at, void *out, size_t len, size_t *got, trm_err *err),
             (file, at, out, len, got, err))
FAILING_CALL(write_at, "", (trm_file * file, uint64_t at, const void *bytes, size_t len, trm_err *err),
             (file, at, bytes, len, err))
FAILING_CALL(size, "", (trm_file * file, uint64_t *out, trm_err *err), (file, out, err))
FAILING_CALL(truncate, "", (trm_file * file, uint64_t len, trm_err *err), (file, len, err))
FAILING_CALL(allocate, "", (trm_file * file, uint64_t len, trm_err *err), (file, len, err))
FAILING_CALL(sync, "", (trm_file * file, trm_err *err), (file, err))
FAILING_CALL(lock, "", (trm_file * file, trm_err *err), (file, err))

static inline void counted_close(trm_file *file)
{
    failure.files--;
    failure.disk->close(file);
}

/* Makes the calls of `fs`, a file system in memory, subject to fail_call and the hook. Returns it. */
static inline trm_fs *may_fail(trm_fs *fs)
{
    static trm_fs_ops ops;
    failure.disk = fs->ops;
    ops = (trm_fs_ops){.open = failing_open,
                       .close = counted_close,
                       .read_at = failing_read_at,
                       .write_at = failing_write_at,
                       .size = failing_size,
                       .truncate = failing_truncate,
                       .allocate = failing_allocate,
                       .sync = failing_sync,
                       .sync_dir = failing_sync_dir,
                       .rename = failing_rename,
                       .link = fs->ops->link,
                       .remove = failing_remove,
                       .make_dir = failing_make_dir,
                       .check_own = failing_check_own,
                       .check_owner = failing_check_owner,
                       .same = failing_same,
                       .list = failing_list,
                       .remove_tree = failing_remove_tree,
                       .lock = failing_lock,
                       .locked = fs->ops->locked};
    fs->ops = &ops;
    return fs;
}

static inline bool path_exists(trm_fs *fs, const char *path)
{
    return failure.disk->check_owner(fs, path, NULL) == TRM_OK;
}

/* Writes a file durably, with the directories above it. */
static inline void put_text(trm_fs *fs, const char *path, const char *text)
{
    char dir[256];
    snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(path, '/') - path), path);
    assert_int_equal(trm_fs_make_dirs(fs, dir, 0, NULL), TRM_OK);
    assert_int_equal(trm_fs_write_whole(fs, path, text, strlen(text), 0, NULL), TRM_OK);
}

/* The start of a file, until the next call; "" if it is missing. */
static inline const char *text_of(trm_fs *fs, const char *path)
{
    static char text[16384];
    trm_file *file;
    size_t got = 0;
    failure.inside++;
    if (failure.disk->open(fs, path, TRM_FS_READ, &file, NULL) == TRM_OK) {
        failure.disk->read_at(file, 0, text, sizeof text - 1, &got, NULL);
        failure.disk->close(file);
    }
    failure.inside--;
    text[got] = 0;
    return text;
}

typedef struct name_list {
    char name[32][64];
    unsigned count;
} name_list;

static inline trm_status insert_name(const char *name, void *context)
{
    name_list *self = context;
    unsigned at = self->count++;
    assert_true(at < 32 && strlen(name) < 64);
    for (; at && strcmp(self->name[at - 1], name) > 0; at--)
        memmove(self->name[at], self->name[at - 1], 64);
    strcpy(self->name[at], name);
    return TRM_OK;
}

#define TREE_BYTES 2048u

static inline void append_tree(trm_fs *fs, const char *dir, char *out)
{
    name_list all = {.count = 0};
    if (failure.disk->list(fs, dir, insert_name, &all, NULL) != TRM_OK)
        return;
    strcat(out, "(");
    for (unsigned i = 0; i < all.count; i++) {
        char path[512];
        assert_true(snprintf(path, sizeof path, "%s/%s", dir, all.name[i]) < 512 &&
                    strlen(out) < TREE_BYTES - 100);
        strcat(strcat(out, i ? " " : ""), all.name[i]);
        append_tree(fs, path, out);
    }
    strcat(out, ")");
}

/* All names below `dir`, sorted, until the next call: "(directory(file) file)". */
static inline const char *tree_of(trm_fs *fs, const char *dir)
{
    static char text[TREE_BYTES];
    text[0] = 0;
    append_tree(fs, dir, text);
    return text;
}

static inline int reset_failure(void **state)
{
    failure = (__typeof__(failure)){.left = -1, .number = EIO};
    return 0;
}

static inline int check_leaks(void **state)
{
    if (failure.blocks || failure.files)
        print_error("%ld blocks of memory and %ld open files are left\n", failure.blocks, failure.files);
    return failure.blocks || failure.files;
}

#define WITHOUT_LEAKS(test) cmocka_unit_test_setup_teardown(test, reset_failure, check_leaks)

#endif
