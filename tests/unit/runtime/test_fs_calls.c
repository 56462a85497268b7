/* runtime/os/fs, fs_posix and workers/runs/scratch when system calls fail, are interrupted or do only a part.
 * Linked with --wrap for those calls. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/fs.h"

#include "runtime/os/background.h"
#include "runtime/base/diag.h"
#include "runtime/os/file_calls.h"
#include "tests/support/fs_mem.h"
#include "tests/support/own_dir.h"
#include "workers/runs/scratch.h"
#include "workers/runs/timed_fs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

enum { EXT4 = 0xef53, TMPFS = 0x01021994 };

static trm_err err;
static trm_fs *fs;
static trm_file *handle; /* of "f" */
static struct {
    const char *call; /* fails once with `number`, after `skip` successes; "": any call; NULL: none, or it has
                         failed */
    int number, skip;
    bool bytewise;       /* reads and writes move one byte */
    uid_t other_user;    /* added to this process's user ID */
    const char *foreign; /* this path has another owner and device */
    fsblkcnt_t available, used;
    long type; /* of the file system; 0: none that is known */
    uint64_t now_ns;
} sys;

static void refuse(const char *call, int number, int skip)
{
    sys.call = call;
    sys.number = number;
    sys.skip = skip;
}

static bool fails(const char *call)
{
    if (!sys.call || (sys.call[0] && strcmp(sys.call, call)) || sys.skip--)
        return false;
    sys.call = NULL;
    errno = sys.number;
    return true;
}

/* Without a directory, the call stands for the plain one (runtime/base/own_calls.h). */
static bool fails_as(const char *call, const char *plain, int dir)
{
    bool is_plain = dir < 0 && sys.call && strcmp(sys.call, plain) == 0;
    return fails(is_plain ? plain : call);
}

static int as_seen(int result, const char *path, struct stat *about)
{
    if (result == 0 && sys.foreign && !strcmp(path, sys.foreign)) {
        about->st_uid += 7;
        about->st_dev++;
    }
    return result;
}

/* No kernel's child may inherit a descriptor: it would keep a lock alive. */
static int private(int flags)
{
    assert_true(flags & O_CLOEXEC);
    return flags;
}

/* clang-format off */
#define REPLACE(type, name, parameters, result) \
    type __real_##name parameters; type __wrap_##name parameters; \
    type __wrap_##name parameters { return result; }
#define WRAP(type, name, parameters, ...) \
    REPLACE(type, name, parameters, fails(#name) ? -1 : __real_##name(__VA_ARGS__))
WRAP(ssize_t, pread, (int fd, void *to, size_t n, off_t at), fd, to, sys.bytewise ? 1 : n, at)
WRAP(ssize_t, pwrite, (int fd, const void *from, size_t n, off_t at), fd, from, sys.bytewise ? 1 : n, at)
WRAP(ssize_t, read, (int fd, void *to, size_t n), fd, to, n)
WRAP(ssize_t, write, (int fd, const void *from, size_t n), fd, from, sys.bytewise ? 3 : n)
WRAP(int, open, (const char *path, int flags, mode_t mode), path, handle ? private(flags) : flags, mode)
REPLACE(int, openat, (int fd, const char *path, int flags, mode_t mode),
        fails_as("openat", "open", fd) ? -1 : __real_openat(fd, path, private(flags), mode))
WRAP(int, fstat, (int fd, struct stat *about), fd, about)
WRAP(int, ftruncate, (int fd, off_t len), fd, len)
WRAP(int, fallocate, (int fd, int mode, off_t at, off_t len), fd, mode, at, len)
WRAP(int, fcntl, (int fd, int what, void *lock), fd, what, lock)
WRAP(int, flock, (int fd, int how), (__real_fcntl(fd, F_GETFL, NULL) & O_ACCMODE) ? fd : -1, how) /* as NFS */
REPLACE(int, renameat, (int at, const char *from, int to_at, const char *to),
        fails("rename") ? -1 : __real_renameat(at, from, to_at, to))
WRAP(int, link, (const char *from, const char *to), from, to)
WRAP(int, unlink, (const char *path), path)
REPLACE(int, unlinkat, (int fd, const char *path, int flags),
        fails_as("unlinkat", "unlink", fd) ? -1 : __real_unlinkat(fd, path, flags))
WRAP(int, mkdir, (const char *path, mode_t mode), path, mode)
REPLACE(int, mkdirat, (int at, const char *path, mode_t mode), fails("mkdir") ? -1 : __real_mkdirat(at, path, mode))
REPLACE(int, fsync, (int fd), -fails("fsync"))
REPLACE(int, fdatasync, (int fd), -fails("fdatasync"))
REPLACE(int, sync_file_range, (int fd, off_t at, off_t len, unsigned how), -fails("sync_file_range"))
REPLACE(DIR *, fdopendir, (int fd), fails("fdopendir") ? NULL : __real_fdopendir(fd))
REPLACE(int, lstat, (const char *path, struct stat *about),
        fails("lstat") ? -1 : as_seen(__real_lstat(path, about), path, about))
REPLACE(int, statvfs, (const char *path, struct statvfs *out),
        (*out = (struct statvfs){.f_blocks = 1600, .f_bfree = 800, .f_bavail = sys.available}, -fails("statvfs")))
REPLACE(int, statfs, (const char *path, struct statfs *out),
        (*out = (struct statfs){.f_type = sys.type, .f_bsize = 10, .f_blocks = 1600, .f_bfree = 1600 - sys.used,
                                .f_bavail = 1600 - sys.used}, 0))
REPLACE(uid_t, geteuid, (void), __real_geteuid() + sys.other_user)
REPLACE(uint64_t, trm_clock_now_ns, (void), ++sys.now_ns)
/* clang-format on */

static int set_up(void **state)
{
    trm_diag_configure(TRM_DIAG_ERROR, -1);
    fs = trm_fs_posix();
    umask(002);
    return own_dir_enter() || fs->ops->open(fs, "f", TRM_FS_WRITE | TRM_FS_CREATE, &handle, &err);
}

static int tear_down(void **state)
{
    memset(&sys, 0, sizeof sys);
    fs->ops->close(handle);
    handle = NULL;
    return own_dir_leave();
}

static unsigned mode_of(const char *path)
{
    struct stat about;
    OK(stat(path, &about));
    return about.st_mode & 0777;
}

static bool holds(const char *path, const char *text)
{
    uint8_t *bytes;
    size_t len;
    OK(trm_fs_read_whole(fs, path, 100, &bytes, &len, &err));
    bool same = len == strlen(text) && !strcmp((char *)bytes, text);
    free(bytes);
    return same;
}

static trm_status any_name(const char *name, void *context)
{
    return TRM_OK;
}

/* The operation makes the call, and returns `status` if that fails with `number`. */
#define WHEN(name, number, status, ...)                                                                      \
    do {                                                                                                     \
        refuse(#name, number, 0);                                                                            \
        err.text[0] = 0;                                                                                     \
        assert_int_equal(fs->ops->__VA_ARGS__, status);                                                      \
        assert_null(sys.call);                                                                               \
        assert_true(status <= TRM_AGAIN || strstr(err.text, strerror(number)));                              \
    } while (0)

static void each_error_has_its_status(void **state)
{
    trm_file *other;
    char byte;
    size_t got;
    uint64_t size;
    bool yes;
    temp_tree_dir(&own_dir, "d");
    for (int timed = 0; timed < 2; timed++, fs = trm_timed_fs()) {
        WHEN(open, EMFILE, TRM_EIO, open(fs, "f", TRM_FS_READ, &other, &err));
        WHEN(fstat, ESTALE, TRM_EIO, open(fs, "f", TRM_FS_READ, &other, &err));
        WHEN(pread, EIO, TRM_EIO, read_at(handle, 0, &byte, 1, &got, &err));
        WHEN(pwrite, EDQUOT, TRM_ENOSPACE, write_at(handle, 0, "x", 1, &err));
        WHEN(fdatasync, EINTR, TRM_EIO, sync(handle, &err));
        WHEN(fdatasync, EINVAL, TRM_EIO, sync(handle, &err));
        WHEN(fdatasync, ENOSPC, TRM_ENOSPACE, sync(handle, &err));
        WHEN(fsync, EIO, TRM_EIO, sync_dir(fs, "d", &err));
        WHEN(fsync, EINVAL, TRM_OK, sync_dir(fs, "d", &err));
        WHEN(sync_file_range, EIO, TRM_EIO, drop(handle, 0, 1, &err));
    }
    WHEN(fstat, EIO, TRM_EIO, size(handle, &size, &err));
    WHEN(ftruncate, EINTR, TRM_OK, truncate(handle, 0, &err));
    WHEN(pwrite, ENOSPC, TRM_ENOSPACE, allocate(handle, 1, &err));
    WHEN(pwrite, ENOSPC, TRM_ENOSPACE, allocate(handle, 600000, &err));
    WHEN(rename, EXDEV, TRM_EIO, rename(fs, "f", "g", &err));
    WHEN(link, EPERM, TRM_EIO, link(fs, "f", "g", &err));
    WHEN(lstat, EIO, TRM_AGAIN, link(fs, "f", "d", &err));
    WHEN(lstat, EIO, TRM_EIO, same(fs, "f", "f", &yes, &err));
    WHEN(lstat, EIO, TRM_EIO, check_own(fs, "d", &err));
    WHEN(mkdir, EACCES, TRM_EIO, make_dir(fs, "e", 0, &err));
    WHEN(fdopendir, ENOMEM, TRM_ENOMEM, list(fs, "d", any_name, NULL, &err));
    WHEN(fcntl, EACCES, TRM_AGAIN, lock(handle, &err));
    WHEN(fcntl, EIO, TRM_EIO, lock(handle, &err));
    WHEN(fcntl, EIO, TRM_EIO, locked(handle, &yes, &err));
    for (const int *no_locks = (const int[]){ENOSYS, EOPNOTSUPP, ENOLCK, 0}; *no_locks; no_locks++) {
        yes = true;
        WHEN(fcntl, *no_locks, TRM_OK, lock(handle, &err));
        WHEN(fcntl, *no_locks, TRM_OK, locked(handle, &yes, &err));
        assert_false(yes);
    }
    WHEN(openat, ENOENT, TRM_OK, remove_tree(fs, "d", &err));
    WHEN(unlink, EPERM, TRM_OK, remove(fs, "d", &err)); /* POSIX's answer for a directory */
    temp_tree_dir(&own_dir, "d");
    WHEN(unlinkat, EPERM, TRM_OK, remove_tree(fs, "d", &err));
    assert_false(exists("d"));
}

/* Such as an immutable file, or another user's in a sticky directory. */
static void a_file_that_may_not_be_removed_is_not_called_missing(void **state)
{
    WHEN(unlinkat, EPERM, TRM_EIO, remove_tree(fs, "f", &err));
    WHEN(unlink, EPERM, TRM_EIO, remove(fs, "f", &err));
}

static void short_and_interrupted_transfers_are_completed(void **state)
{
    char text[9] = "";
    size_t got;
    uint64_t size;
    sys.bytewise = true;
    refuse("pwrite", EINTR, 2);
    OK(fs->ops->write_at(handle, 3, "abcdef", 6, &err));
    refuse("pread", EINTR, 2);
    OK(fs->ops->read_at(handle, 4, text, 8, &got, &err));
    assert_int_equal(got, 5);
    assert_string_equal(text, "bcdef");
    sys.bytewise = false;
    OK(fs->ops->allocate(handle, 300001, &err));
    OK(fs->ops->size(handle, &size, &err));
    OK(fs->ops->read_at(handle, 4, text, 1, &got, &err));
    assert_true(size == 300001 && text[0] == 0);
}

#define ADDS_ONE(count, ...)                                                                                 \
    do {                                                                                                     \
        uint64_t before = count;                                                                             \
        fs->ops->__VA_ARGS__;                                                                                \
        assert_int_equal(count, before + 1);                                                                 \
    } while (0)
/* It is announced, and recorded while it lasts. */
#define BLOCKS(...)                                                                                          \
    do {                                                                                                     \
        static trm_file_calls calls;                                                                         \
        trm_file_calls_record(&calls);                                                                       \
        ADDS_ONE(trm_blocking_calls(), __VA_ARGS__);                                                         \
        trm_file_calls_record(NULL);                                                                         \
        assert_true(calls.what[0][0] && !calls.since_ns[0]);                                                 \
    } while (0)

static void operations_are_announced_and_timed(void **state)
{
    trm_file *other;
    char byte;
    size_t got;
    bool yes;
    BLOCKS(open(fs, "no", TRM_FS_READ, &other, &err));
    BLOCKS(read_at(handle, 0, &byte, 1, &got, &err));
    BLOCKS(write_at(handle, 0, "x", 1, &err));
    BLOCKS(truncate(handle, 0, &err));
    BLOCKS(sync(handle, &err));
    BLOCKS(sync_dir(fs, ".", &err));
    BLOCKS(rename(fs, "no", "g", &err));
    BLOCKS(link(fs, "f", "g", &err));
    BLOCKS(same(fs, "f", "g", &yes, &err));
    BLOCKS(remove(fs, "g", &err));
    BLOCKS(make_dir(fs, "d", 0, &err));
    BLOCKS(check_own(fs, "d", &err));
    BLOCKS(list(fs, "d", any_name, NULL, &err));
    BLOCKS(remove_tree(fs, "d", &err));
    BLOCKS(lock(handle, &err));
    BLOCKS(locked(handle, &yes, &err));
    BLOCKS(size(handle, &(uint64_t){0}, &err));
    BLOCKS(allocate(handle, 0, &err));
    BLOCKS(write_back(handle, 0, 1));
    BLOCKS(drop(handle, 0, 1, &err));
    BLOCKS(open(fs, "f", TRM_FS_READ, &other, &err));
    BLOCKS(close(other));

    const trm_fs_times *times = trm_timed_fs_times();
    fs = trm_timed_fs();
    ADDS_ONE(times->read_ns, open(fs, "no", TRM_FS_READ, &other, &err));
    ADDS_ONE(times->read_ns, read_at(handle, 0, &byte, 1, &got, &err));
    ADDS_ONE(times->write_ns, open(fs, "no", TRM_FS_WRITE, &other, &err));
    ADDS_ONE(times->write_ns, write_at(handle, 0, "x", 1, &err));
    refuse("sync_file_range", EIO, 0);
    ADDS_ONE(times->write_ns, write_back(handle, 0, 1));
    assert_null(sys.call);
    ADDS_ONE(times->write_ns, drop(handle, 0, 1, &err));
    ADDS_ONE(times->sync_ns, sync(handle, &err));
    ADDS_ONE(times->sync_ns, sync_dir(fs, ".", &err));
}

/* After refuse("", …): checks that the failure was passed on. False if `status` needed no more calls. */
static bool passed_on(trm_status status)
{
    bool failed = !sys.call;
    sys.call = NULL;
    assert_int_equal(status, failed ? TRM_EIO : TRM_OK);
    return failed;
}

#define FAIL_EACH_CALL(operation) for (int n = 0; refuse("", EIO, n), passed_on(operation); n++)

static bool begins_with_a(const char *name)
{
    return name[0] == 'a';
}

static void no_failure_is_swallowed(void **state)
{
    uint8_t *bytes;
    size_t len;
    temp_tree_text(&own_dir, "f", "old");
    FAIL_EACH_CALL(trm_fs_write_whole(fs, "f", "newer", 5, 0, &err))
    {
        assert_true(names_in(".") == 1 && (holds("f", "old") || holds("f", "newer")));
    }
    FAIL_EACH_CALL(trm_fs_read_whole(fs, "f", 5, &bytes, &len, &err)) {}
    free(bytes);
    FAIL_EACH_CALL(trm_fs_make_dirs(fs, "a/b/c", 0, &err))
    {
        OK(trm_fs_remove_tree(fs, "a", &err));
    }
    FAIL_EACH_CALL(trm_fs_remove_tree(fs, "a", &err))
    {
        OK(trm_fs_make_dirs(fs, "a/b/c", 0, &err));
    }
    temp_tree_dir(&own_dir, "a");
    FAIL_EACH_CALL(trm_fs_remove_some(fs, ".", begins_with_a, &err))
    {
        OK(trm_fs_make_dirs(fs, "a", 0, &err));
    }
    FAIL_EACH_CALL(trm_fs_make_own_dir(fs, "a", &err))
    {
        assert_false(exists("a"));
    }
}

static void removal_goes_on_after_a_failure_and_tries_again(void **state)
{
    OK(trm_fs_make_dirs(fs, "a1/x", 0, &err));
    temp_tree_text(&own_dir, "a2", "");
    refuse("unlinkat", EIO, 0);
    OK(trm_fs_remove_some(fs, ".", begins_with_a, &err));
    assert_true(names_in(".") == 1 && exists("f"));
}

static void what_the_helpers_make_survives_a_power_loss(void **state)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        trm_fs *disk = trm_fs_mem_create(seed);
        uint8_t *bytes;
        size_t len;
        OK(trm_fs_make_dirs(disk, "/a/b/c", 0, &err));
        OK(trm_fs_make_own_dir(disk, "/a/b/c/d", &err));
        OK(trm_fs_write_whole(disk, "/a/b/c/d/f", "text", 4, seed % 2 ? TRM_FS_CONCURRENT : 0, &err));
        trm_fs_mem_crash(disk);
        OK(trm_fs_read_whole(disk, "/a/b/c/d/f", 4, &bytes, &len, &err));
        assert_string_equal((char *)bytes, "text");
        free(bytes);
        trm_fs_mem_destroy(disk);
    }
    static const char *const parents[][2] = {
        {"a", " .:"}, {"a/", " .:"}, {"/a", " /:"}, {"a/b//c//", " a/b:"}};
    for (unsigned i = 0; i < 4; i++) {
        refuse("open", EIO, 0);
        assert_int_equal(trm_fs_sync_name(fs, parents[i][0], &err), TRM_EIO);
        assert_non_null(strstr(err.text, parents[i][1]));
    }
}

static void only_shared_files_follow_the_umask(void **state)
{
    OK(trm_fs_make_dirs(fs, "a/b", TRM_FS_SHARED, &err));
    OK(trm_fs_make_own_dir(fs, "own", &err));
    assert_true(mode_of("a") == 0775 && mode_of("a/b") == 0775 && mode_of("own") == 0700);
    OK(trm_fs_write_whole(fs, "g", "", 0, 0, &err));
    assert_int_equal(mode_of("g"), 0600);
    temp_tree_text(&own_dir, "g.new", "another writer's");
    OK(trm_fs_write_whole(fs, "g", "", 0, TRM_FS_SHARED | TRM_FS_CONCURRENT, &err));
    assert_true(mode_of("g") == 0664 && holds("g.new", "another writer's"));
}

static void not_own(const char *path, const char *why)
{
    assert_int_equal(trm_fs_make_own_dir(fs, path, &err), TRM_EIO);
    assert_non_null(strstr(err.text, why));
}

static void a_directory_that_others_control_is_not_own(void **state)
{
    temp_tree_dir(&own_dir, "d");
    OK(symlink("d", "link"));
    not_own("link", "symbolic link");
    not_own("f", "not a directory");
    assert_int_not_equal(fs->ops->list(fs, "link", any_name, NULL, &err), TRM_OK);
    sys.other_user = 1; /* a server that maps this user to another */
    assert_int_equal(trm_fs_make_own_dir(fs, "d", &err), TRM_AGAIN);
    sys.foreign = "d";
    not_own("d", "another user");
    assert_int_equal(fs->ops->check_owner(fs, "d", &err), TRM_EIO);
    assert_int_equal(fs->ops->check_owner(fs, sys.foreign = "/proc/self", &err),
                     TRM_EIO); /* no probe is possible */
    assert_int_equal(names_in("."), 3);
    OK(chmod("d", 0720));
    not_own("d", "chmod go-rwx");
    OK(chmod("d", 0702));
    not_own("d", "chmod go-rwx");
}

static void places_are_compared_by_identity(void **state)
{
    bool same;
    char far[TRM_FS_PATH_BYTES_MAX] = ".";
    OK(trm_fs_make_dirs(fs, "a/b/c", 0, &err));
    OK(symlink("a/b", "link"));
    assert_true(trm_fs_lies_in(fs, "link", "a/b") && trm_fs_lies_in(fs, "link/c", "a") &&
                trm_fs_lies_in(fs, "a", "/"));
    assert_false(trm_fs_lies_in(fs, "link", "a/b/c") || trm_fs_lies_in(fs, "a/no", "a"));
    for (int n = 0; n < 8; n++) {
        refuse("lstat", EIO, n);
        assert_true(trm_fs_lies_in(fs, "a", "a/b"));
    }
    for (size_t len = sizeof far - 6; len < sizeof far - 1; len++) {
        memset(far + 1, '/', len);
        assert_true(trm_fs_lies_in(fs, far, "a"));
    }
    OK(fs->ops->same(fs, "link", "a/b", &same, &err));
    assert_false(same);
    OK(fs->ops->same(fs, "a", sys.foreign = "./a", &same, &err));
    assert_false(same);
    refuse("unlinkat", EISDIR, 0); /* a directory is swapped for a link between two calls */
    assert_int_not_equal(trm_fs_remove_tree(fs, "link", &err), TRM_OK);
    assert_true(exists("a/b/c"));
}

static void a_cached_lookup_does_not_make_a_directory_missing(void **state)
{
    trm_fs *real = trm_fs_posix();
    OK(mkdir("there", 0700));
    assert_true(trm_fs_is_void(real, "there/a/b"));
    assert_true(trm_fs_is_void(real, "there"));
    OK(mkdir("there/log", 0700));
    refuse("open", ENOENT, 0);
    assert_false(trm_fs_is_void(real, "there"));
}

/* ---- Scratch ---------------------------------------------------------------------------------- */

static trm_scratch scratch;

static void leave_scratch(const char *kept_for)
{
    OK(trm_scratch_create(&scratch, own_dir.path, &err));
    if (kept_for)
        OK(trm_scratch_keep(&scratch, kept_for, &err));
    trm_scratch_close(&scratch);
}

static bool is_swept(void)
{
    trm_scratch_sweep(&scratch);
    return !exists(scratch.runs);
}

static void scratch_that_cannot_be_made_leaves_nothing(void **state)
{
    static const char *const calls[] = {"open", "write", "mkdir", "mkdir"};
    for (int i = 0; i < 4; i++) {
        refuse(calls[i], ENOSPC, i == 3);
        assert_int_equal(trm_scratch_create(&scratch, own_dir.path, &err), TRM_ENOSPACE);
        assert_int_equal(names_in("."), 1);
    }
}

static void scratch_without_a_lock_is_never_taken_for_abandoned(void **state)
{
    refuse("flock", ENOLCK, 0);
    leave_scratch(NULL);
    trm_scratch_abandon(scratch.runs);
    assert_false(is_swept());
}

static void scratch_in_use_or_kept_survives_any_failure_of_a_sweep(void **state)
{
    OK(trm_fs_make_dirs(fs, ".trireme/old", 0, &err));
    temp_tree_text(&own_dir, "_SUCCESS", "");
    temp_tree_text(&own_dir, ".trireme/elsewhere", "");
    OK(trm_scratch_create(&scratch, own_dir.path, &err));
    for (int kept = 0; kept < 2; kept++) {
        for (int n = 0; !sys.call; n++) {
            refuse("", EIO, n);
            assert_false(is_swept());
        }
        sys.call = NULL;
        OK(trm_scratch_keep(&scratch, own_dir.path, &err));
        trm_scratch_close(&scratch);
    }
    struct stat about; /* another job, within the same second */
    OK(stat(".trireme/elsewhere", &about));
    about.st_mtim.tv_nsec = (about.st_mtim.tv_nsec + 500000000) % 1000000000;
    OK(utimensat(AT_FDCWD, ".trireme/elsewhere", (struct timespec[]){about.st_mtim, about.st_mtim}, 0));
    assert_true(is_swept());
}

static void the_keep_mark_is_set_replaced_and_removed(void **state)
{
    temp_tree_dir(&own_dir, ".trireme");
    leave_scratch(temp_tree_name(&own_dir, "a job that is gone"));
    assert_false(trm_scratch_is_kept(&scratch));
    OK(trm_scratch_keep(&scratch, own_dir.path, &err));
    temp_tree_text(&own_dir, ".trireme/identity", "written later");
    assert_true(trm_scratch_is_kept(&scratch));
    sys.bytewise = true; /* half a path would name a job that is gone */
    OK(trm_scratch_keep(&scratch, own_dir.path, &err));
    sys.bytewise = false;
    assert_true(trm_scratch_is_kept(&scratch));
    refuse("open", ENOSPC, 0);
    assert_int_equal(trm_scratch_keep(&scratch, "", &err), TRM_ENOSPACE);
    FAIL_EACH_CALL(trm_scratch_keep_not(&scratch, &err)) {}
    OK(trm_scratch_keep_not(&scratch, &err));
    assert_true(is_swept());
    assert_false(trm_scratch_is_kept(&scratch));
}

static void only_this_users_unused_scratch_is_removed(void **state)
{
    static const char *const others[] = {"trireme-1234567", "trireme-12345", "Trireme-123456"};
    leave_scratch("");
    sys.other_user = 1;
    trm_scratch_abandon(scratch.runs);
    assert_true(trm_scratch_is_kept(&scratch));
    OK(trm_scratch_keep_not(&scratch, &err));
    assert_false(is_swept());
    sys.other_user = 0;
    trm_scratch_abandon(temp_tree_name(&own_dir, "%s/else", strrchr(scratch.path, '/') + 1));
    trm_scratch_abandon(scratch.runs + strlen(own_dir.path) + 1);
    trm_scratch_abandon("/");
    for (unsigned i = 0; i < 3; i++) {
        OK(rename(scratch.path, others[i]));
        OK(symlink(others[i], scratch.path));
        trm_scratch_abandon(temp_tree_name(&own_dir, "%s/runs", others[i]));
        trm_scratch_abandon(scratch.runs);
        assert_false(is_swept());
        OK(unlink(scratch.path));
        OK(rename(others[i], scratch.path));
    }
    assert_true(is_swept());
    leave_scratch("");
    trm_scratch_abandon(scratch.runs);
    assert_int_equal(names_in("."), 1);

    OK(trm_scratch_create(&scratch, own_dir.path, &err));
    OK(trm_scratch_keep(&scratch, "", &err));
    trm_scratch_abandon(scratch.runs);
    assert_false(is_swept());
    trm_scratch_close(&scratch);
    assert_true(is_swept());
}

/* Changes one byte of the boot id, or of the host name after it. */
static void change_owner(off_t at)
{
    int fd =
        open(temp_tree_name(&own_dir, "%s/owner", strrchr(scratch.path, '/') + 1), O_WRONLY | O_CLOEXEC, 0);
    assert_int_equal(pwrite(fd, "!", 1, at), 1);
    close(fd);
}

static void scratch_of_an_earlier_boot_is_removed_from_a_local_disk(void **state)
{
    leave_scratch(NULL);
    change_owner(0);
    assert_false(is_swept());
    sys.type = EXT4;
    assert_true(is_swept());
    leave_scratch(NULL);
    change_owner(0);
    change_owner(37);
    assert_false(is_swept()); /* this host may export the disk to that one */
}

static void scratch_in_memory_is_bounded(void **state)
{
    static const char bytes[16];
    uint64_t room = 0;
    trm_file *file;
    assert_false(trm_fs_posix_is_memory(".", &room));
    sys.type = TMPFS;
    sys.used = 100;
    sys.available = 1000;
    assert_true(trm_fs_posix_is_memory(".", &room) && room == 15000);
    OK(mkdir("d", 0700));
    OK(fs->ops->open(fs, "d/f", TRM_FS_WRITE | TRM_FS_CREATE, &file, &err));
    trm_fs_posix_bound("d", 1600);
    sys.used += 150;
    assert_false(trm_scratch_is_tight("d"));
    sys.used += 9;
    assert_true(trm_scratch_is_tight("d"));
    OK(fs->ops->write_at(file, 0, bytes, 10, &err));
    assert_int_equal(fs->ops->write_at(file, 0, bytes, 11, &err), TRM_ENOSPACE);
    assert_non_null(strstr(err.text, "scratch is in memory"));
    OK(fs->ops->write_at(handle, 0, bytes, 11, &err)); /* elsewhere */
    trm_fs_posix_bound(NULL, 0);
    OK(fs->ops->write_at(file, 0, bytes, 11, &err));
    fs->ops->close(file);
}

static void a_busy_file_is_renamed_when_it_is_free(void **state)
{
    refuse("rename", EBUSY, 0);
    OK(fs->ops->rename(fs, "f", "g", &err));
    assert_true(!sys.call && exists("g"));
}

static void one_sweep_removes_many(void **state)
{
    trm_scratch all[5];
    for (unsigned i = 0; i < 5; i++)
        OK(trm_scratch_create(&all[i], own_dir.path, &err));
    for (unsigned i = 0; i < 5; i++)
        trm_scratch_close(&all[i]);
    trm_scratch_sweep(&all[0]);
    assert_int_equal(names_in("."), 1);
}

static void scratch_is_tight_below_a_sixteenth(void **state)
{
    sys.available = 100;
    assert_false(trm_scratch_is_tight("."));
    sys.available = 99;
    assert_true(trm_scratch_is_tight("."));
    refuse("statvfs", ENOSYS, 0);
    assert_false(trm_scratch_is_tight("."));
}

static void a_sweep_is_bounded(void **state)
{
    leave_scratch(NULL);
    for (unsigned i = 0; i < TRM_SCRATCH_SWEEP_MAX; i++) {
        OK(mkdir(temp_tree_name(&own_dir, "trireme-%06u", i), 0700));
        OK(link(temp_tree_name(&own_dir, "%s/owner", strrchr(scratch.path, '/') + 1),
                temp_tree_name(&own_dir, "trireme-%06u/owner", i)));
    }
    trm_scratch_sweep(&scratch);
    assert_int_equal(names_in("."), 2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_error_has_its_status),
        TEST(a_file_that_may_not_be_removed_is_not_called_missing),
        TEST(short_and_interrupted_transfers_are_completed),
        TEST(operations_are_announced_and_timed),
        TEST(no_failure_is_swallowed),
        TEST(removal_goes_on_after_a_failure_and_tries_again),
        TEST(what_the_helpers_make_survives_a_power_loss),
        TEST(only_shared_files_follow_the_umask),
        TEST(a_directory_that_others_control_is_not_own),
        TEST(places_are_compared_by_identity),
        TEST(scratch_that_cannot_be_made_leaves_nothing),
        TEST(scratch_without_a_lock_is_never_taken_for_abandoned),
        TEST(scratch_in_use_or_kept_survives_any_failure_of_a_sweep),
        TEST(the_keep_mark_is_set_replaced_and_removed),
        TEST(only_this_users_unused_scratch_is_removed),
        TEST(scratch_of_an_earlier_boot_is_removed_from_a_local_disk),
        TEST(scratch_in_memory_is_bounded),
        TEST(a_busy_file_is_renamed_when_it_is_free),
        TEST(one_sweep_removes_many),
        TEST(a_cached_lookup_does_not_make_a_directory_missing),
        TEST(scratch_is_tight_below_a_sixteenth),
        TEST(a_sweep_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
