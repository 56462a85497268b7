/* runtime/os/fs and fs_posix: files whole or not at all, links not followed. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/crc32c.h"
#include "runtime/os/claim.h"
#include "runtime/os/file_copy.h"
#include "runtime/os/fs.h"

#include "tests/support/broken_listing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

static char root[64];
static trm_err err;

static const char *in(const char *name)
{
    static char paths[4][512];
    static unsigned turn;
    char *path = paths[turn++ % 4];
    snprintf(path, sizeof paths[0], "%s/%s", root, name);
    return path;
}

static int set_up(void **state)
{
    strcpy(root, "/tmp/trm-test-fs-XXXXXX");
    return mkdtemp(root) ? 0 : -1;
}

static int tear_down(void **state)
{
    return trm_fs_remove_tree(trm_fs_posix(), root, &err) == TRM_OK ? 0 : -1;
}

static void whole_files_round_trip(void **state)
{
    trm_fs *fs = trm_fs_posix();
    uint8_t *bytes;
    size_t len;
    assert_int_equal(trm_fs_read_whole(fs, in("a"), 100, &bytes, &len, &err), TRM_ELOST);
    assert_non_null(strstr(err.text, in("a")));
    assert_int_equal(trm_fs_write_whole(fs, in("a"), "first", 5, 0, &err), TRM_OK);
    assert_int_equal(trm_fs_write_whole(fs, in("a"), "second!", 7, TRM_FS_SHARED, &err), TRM_OK);
    assert_int_equal(trm_fs_read_whole(fs, in("a"), 7, &bytes, &len, &err), TRM_OK);
    assert_int_equal(len, 7);
    assert_string_equal((char *)bytes, "second!");
    free(bytes);
    assert_int_equal(trm_fs_read_whole(fs, in("a"), 6, &bytes, &len, &err), TRM_ELIMIT);
    assert_int_not_equal(access(in("a.new"), F_OK), 0);
    assert_int_equal(trm_fs_write_whole(fs, in("no/a"), "x", 1, 0, &err), TRM_ELOST);
}

static void a_file_left_aside_is_replaced(void **state)
{
    trm_fs *fs = trm_fs_posix();
    assert_int_equal(trm_fs_write_whole(fs, in("a.new"), "half", 4, 0, &err), TRM_OK);
    assert_int_equal(trm_fs_write_whole(fs, in("a"), "whole", 5, 0, &err), TRM_OK);
    assert_int_not_equal(access(in("a.new"), F_OK), 0);
}

static void reads_and_writes_at_offsets(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    char out[16];
    size_t got;
    uint64_t size;
    assert_int_equal(fs->ops->open(fs, in("f"), TRM_FS_WRITE, &file, &err), TRM_ELOST);
    assert_int_equal(fs->ops->open(fs, in("f"), TRM_FS_WRITE | TRM_FS_CREATE, &file, &err), TRM_OK);
    assert_int_equal(fs->ops->allocate(file, 300000, &err), TRM_OK);
    assert_int_equal(fs->ops->write_at(file, 299998, "abcd", 4, &err), TRM_OK);
    assert_int_equal(fs->ops->size(file, &size, &err), TRM_OK);
    assert_int_equal(size, 300002);
    assert_int_equal(fs->ops->sync(file, &err), TRM_OK);
    assert_int_equal(fs->ops->read_at(file, 299997, out, sizeof out, &got, &err), TRM_OK);
    assert_int_equal(got, 5);
    assert_memory_equal(out, "\0abcd", 5);
    assert_int_equal(fs->ops->truncate(file, 3, &err), TRM_OK);
    assert_int_equal(fs->ops->read_at(file, 3, out, sizeof out, &got, &err), TRM_OK);
    assert_int_equal(got, 0);
    fs->ops->close(file);
    struct stat about;
    assert_int_equal(stat(in("f"), &about), 0);
    assert_int_equal(about.st_mode & 0777, 0600);
    int exclusive = TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_EXCLUSIVE;
    assert_int_equal(fs->ops->open(fs, in("f"), exclusive, &file, &err), TRM_AGAIN);
    assert_int_equal(fs->ops->open(fs, in("f"), TRM_FS_READ, &file, &err), TRM_OK);
    assert_int_equal(fs->ops->write_at(file, 0, "x", 1, &err), TRM_EIO);
    fs->ops->close(file);
    assert_int_equal(fs->ops->open(fs, in("f"), TRM_FS_WRITE | TRM_FS_TRUNCATE, &file, &err), TRM_OK);
    assert_int_equal(fs->ops->size(file, &size, &err), TRM_OK);
    assert_int_equal(size, 0);
    fs->ops->close(file);
}

static void room_is_reserved_only_if_there_is_much_more(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    struct statvfs about;
    uint64_t size;
    assert_int_equal(fs->ops->open(fs, in("ahead"), TRM_FS_WRITE | TRM_FS_CREATE, &file, &err), TRM_OK);
    assert_int_equal(fstatvfs(trm_fs_posix_fd(file), &about), 0);
    trm_fs_posix_reserve(file, 0, 4096);
    trm_fs_posix_reserve(file, 4096, about.f_bavail * about.f_bsize / 100);
    assert_int_equal(fs->ops->size(file, &size, &err), TRM_OK);
    assert_int_equal(size, 4096);
    fs->ops->close(file);
}

static void links_and_pipes_are_refused(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    assert_int_equal(trm_fs_write_whole(fs, in("target"), "keep", 4, 0, &err), TRM_OK);
    assert_int_equal(symlink(in("target"), in("link")), 0);
    assert_int_equal(fs->ops->open(fs, in("link"), TRM_FS_WRITE | TRM_FS_CREATE, &file, &err), TRM_EIO);
    assert_int_equal(mkfifo(in("pipe"), 0600), 0);
    assert_int_equal(fs->ops->open(fs, in("pipe"), TRM_FS_READ, &file, &err), TRM_EIO);
    assert_int_equal(fs->ops->open(fs, in("pipe"), TRM_FS_WRITE, &file, &err), TRM_EIO);
}

static void directories_are_made_and_removed(void **state)
{
    trm_fs *fs = trm_fs_posix();
    assert_int_equal(trm_fs_make_dirs(fs, in("x/y//z/"), 0, &err), TRM_OK);
    assert_int_equal(trm_fs_make_dirs(fs, in("x/y/z"), 0, &err), TRM_OK);
    assert_int_equal(trm_fs_make_dirs(fs, in("w"), TRM_FS_SHARED, &err), TRM_OK);
    assert_int_equal(fs->ops->make_dir(fs, in("x"), 0, &err), TRM_AGAIN);
    struct stat about;
    assert_int_equal(stat(in("x/y"), &about), 0);
    assert_int_equal(about.st_mode & 0777, 0700);
    assert_int_equal(trm_fs_write_whole(fs, in("x/y/f"), "1", 1, 0, &err), TRM_OK);
    assert_int_equal(trm_fs_make_dirs(fs, in("x/y/f/g"), 0, &err), TRM_EIO);
    assert_int_equal(trm_fs_make_dirs(fs, in("x/y/f"), 0, &err), TRM_EIO);
    assert_int_equal(trm_fs_make_dirs(fs, "", 0, &err), TRM_EIO);
    assert_int_equal(trm_fs_write_whole(fs, in("outside"), "1", 1, 0, &err), TRM_OK);
    assert_int_equal(symlink(root, in("x/y/up")), 0);
    assert_int_equal(fs->ops->remove(fs, in("x"), &err), TRM_EIO);
    assert_int_equal(trm_fs_remove_tree(fs, in("x"), &err), TRM_OK);
    assert_int_not_equal(access(in("x"), F_OK), 0);
    assert_int_equal(access(in("outside"), F_OK), 0);
    assert_int_equal(trm_fs_remove_tree(fs, in("x"), &err), TRM_OK);
    assert_int_equal(fs->ops->remove(fs, in("w"), &err), TRM_OK);
    assert_int_equal(fs->ops->remove(fs, in("w"), &err), TRM_ELOST);
    assert_int_equal(fs->ops->rename(fs, in("outside"), in("no/where"), &err), TRM_ELOST);
    assert_int_equal(fs->ops->sync_dir(fs, in("no"), &err), TRM_ELOST);
}

static void second_names(void **state)
{
    trm_fs *fs = trm_fs_posix();
    assert_int_equal(trm_fs_write_whole(fs, in("one"), "1", 1, 0, &err), TRM_OK);
    assert_int_equal(trm_fs_write_whole(fs, in("other"), "2", 1, 0, &err), TRM_OK);
    assert_int_equal(fs->ops->link(fs, in("one"), in("two"), &err), TRM_OK);
    assert_int_equal(fs->ops->link(fs, in("one"), in("two"), &err), TRM_OK);
    assert_int_equal(fs->ops->link(fs, in("one"), in("other"), &err), TRM_AGAIN);
    assert_int_equal(fs->ops->link(fs, in("nowhere"), in("three"), &err), TRM_ELOST);
    assert_int_equal(fs->ops->remove(fs, in("one"), &err), TRM_OK);
    assert_int_equal(access(in("two"), F_OK), 0);
}

static void trees_too_deep_are_refused(void **state)
{
    trm_fs *fs = trm_fs_posix();
    char path[512];
    int at = snprintf(path, sizeof path, "%s/deep", root);
    for (unsigned i = 0; i < TRM_FS_DEPTH_MAX; i++)
        at += snprintf(path + at, sizeof path - (size_t)at, "/d");
    assert_int_equal(trm_fs_make_dirs(fs, path, 0, &err), TRM_OK);
    assert_int_equal(trm_fs_remove_tree(fs, in("deep"), &err), TRM_ELIMIT);
    assert_int_equal(trm_fs_remove_tree(fs, in("deep/d"), &err), TRM_OK);
}

static trm_status count_name(const char *name, void *context)
{
    unsigned *seen = context;
    *seen |= strcmp(name, "a") == 0 ? 1 : strcmp(name, "b") == 0 ? 2 : 4;
    return *seen >= 8 ? TRM_EOF : TRM_OK;
}

static trm_status stop_at_once(const char *name, void *context)
{
    return TRM_EOF;
}

static void names_are_listed(void **state)
{
    trm_fs *fs = trm_fs_posix();
    unsigned seen = 0;
    assert_int_equal(trm_fs_make_dirs(fs, in("l/a"), 0, &err), TRM_OK);
    assert_int_equal(trm_fs_write_whole(fs, in("l/b"), "", 0, 0, &err), TRM_OK);
    assert_int_equal(fs->ops->list(fs, in("l"), count_name, &seen, &err), TRM_OK);
    assert_int_equal(seen, 3);
    assert_int_equal(fs->ops->list(fs, in("l"), stop_at_once, &seen, &err), TRM_EOF);
    assert_int_equal(fs->ops->list(fs, in("l/no"), stop_at_once, &seen, &err), TRM_ELOST);
}

static trm_status count_names(const char *name, void *context)
{
    ++*(unsigned *)context;
    return TRM_OK;
}

/* Names that are not there and names that could not be read are two things. */
static void a_listing_that_breaks_off_is_an_error(void **state)
{
    trm_fs *fs = trm_fs_posix();
    assert_int_equal(trm_fs_make_dirs(fs, in("l/a"), 0, &err), TRM_OK);
    assert_int_equal(trm_fs_make_dirs(fs, in("l/b"), 0, &err), TRM_OK);
    for (listing_names = 0; listing_names <= 4; listing_names++) {
        unsigned seen = 0;
        listing_errno = EIO;
        trm_status status = fs->ops->list(fs, in("l"), count_names, &seen, &err);
        listing_errno = 0;
        assert_int_equal(status, TRM_EIO);
        assert_non_null(strstr(err.text, in("l")));
        assert_true(seen <= listing_names);
    }
}

static void a_lock_excludes_another_opening(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *one, *two;
    assert_int_equal(fs->ops->open(fs, in("lock"), TRM_FS_WRITE | TRM_FS_CREATE, &one, &err), TRM_OK);
    assert_int_equal(fs->ops->open(fs, in("lock"), TRM_FS_WRITE | TRM_FS_CREATE, &two, &err), TRM_OK);
    assert_int_equal(fs->ops->lock(one, &err), TRM_OK);
    assert_int_equal(fs->ops->lock(two, &err), TRM_AGAIN);
    bool locked = false;
    assert_int_equal(fs->ops->locked(two, &locked, &err), TRM_OK);
    assert_true(locked);
    fs->ops->close(one);
    assert_int_equal(fs->ops->locked(two, &locked, &err), TRM_OK);
    assert_false(locked);
    assert_int_equal(fs->ops->lock(two, &err), TRM_OK);
    fs->ops->close(two);
}

static void a_file_that_may_not_grow_is_an_error(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    struct rlimit before, small;
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    small = before;
    small.rlim_cur = 100000;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    assert_int_equal(fs->ops->open(fs, in("huge"), TRM_FS_WRITE | TRM_FS_CREATE, &file, &err), TRM_OK);
    assert_int_equal(fs->ops->allocate(file, 1u << 20, &err), TRM_EIO);
    assert_int_equal(fs->ops->write_at(file, 100000, "x", 1, &err), TRM_EIO);
    assert_non_null(strstr(err.text, "huge"));
    assert_int_equal(trm_fs_write_whole(fs, in("whole"), "", 0, 0, &err), TRM_OK);
    static const uint8_t much[200000];
    assert_int_equal(trm_fs_write_whole(fs, in("whole"), much, sizeof much, 0, &err), TRM_EIO);
    assert_int_not_equal(access(in("whole.new"), F_OK), 0);
    fs->ops->close(file);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
}

static void what_the_system_refuses_is_said(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    assert_int_equal(trm_fs_write_whole(fs, in("f"), "1", 1, 0, &err), TRM_OK);
    assert_int_equal(fs->ops->open(fs, in("f"), TRM_FS_READ, &file, &err), TRM_OK);
    assert_int_equal(fs->ops->truncate(file, 0, &err), TRM_EIO);
    assert_non_null(strstr(err.text, in("f")));
    assert_int_equal(fs->ops->allocate(file, 10, &err), TRM_EIO);
    assert_int_equal(fs->ops->lock(file, &err), TRM_EIO);
    fs->ops->close(file);
    assert_int_equal(symlink("nowhere", in("dangling")), 0);
    assert_int_equal(fs->ops->make_dir(fs, in("dangling"), 0, &err), TRM_ELOST);
    assert_int_equal(trm_fs_remove_tree(fs, in("f/x"), &err), TRM_ELOST);
    assert_int_equal(fs->ops->remove(fs, in("f/x"), &err), TRM_ELOST);
    char path[TRM_FS_PATH_BYTES_MAX + 10];
    memset(path, 'p', sizeof path - 1);
    path[sizeof path - 1] = '\0';
    assert_int_equal(trm_fs_write_whole(fs, path, "1", 1, 0, &err), TRM_EIO);
    path[TRM_FS_PATH_BYTES_MAX - 2] = '\0';
    assert_int_equal(trm_fs_write_whole(fs, path, "1", 1, 0, &err), TRM_EIO);
}

/* A rank and its supervisor: one of them is killed in the middle, the other must remove all the same. */
static void two_remove_one_tree(void **state)
{
    trm_fs *fs = trm_fs_posix();
    for (unsigned round = 0; round < 300; round++) {
        for (unsigned i = 0; i < 8; i++) {
            char name[32];
            snprintf(name, sizeof name, "x/%u/%u", i, i);
            assert_int_equal(trm_fs_make_dirs(fs, in(name), 0, &err), TRM_OK);
        }
        int begin[2];
        assert_int_equal(pipe(begin), 0);
        pid_t other = fork();
        if (other == 0) {
            char byte;
            if (read(begin[0], &byte, 1) == 1)
                trm_fs_remove_tree(fs, in("x"), NULL);
            _exit(0);
        }
        assert_true(other > 0);
        assert_int_equal(write(begin[1], "", 1), 1);
        trm_status status = trm_fs_remove_tree(fs, in("x"), &err);
        assert_int_equal(waitpid(other, NULL, 0), other);
        close(begin[0]);
        close(begin[1]);
        if (status != TRM_OK)
            fail_msg("round %u: %s", round, err.text);
        assert_int_equal(access(in("x"), F_OK), -1);
    }
}

/* In place of the system's: it fails with this number, unless it is 0. */
static int range_errno;

int sync_file_range(int fd, off_t offset, off_t len, unsigned flags)
{
    errno = range_errno;
    return range_errno ? -1 : 0;
}

/* The kernel tells a device's error once, by whatever number the device's driver or the file system has. */
static void what_is_told_while_dropping_is_not_lost(void **state)
{
    const int numbers[] = {EIO,    ENOSPC,    EDQUOT, ENODATA, ENOLINK, EREMOTEIO, ETIMEDOUT,
                           EILSEQ, EOVERFLOW, ESTALE, EROFS,   EINVAL,  EPERM,     EOPNOTSUPP};
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    assert_int_equal(
        fs->ops->open(fs, in("part"), TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, &file, &err), TRM_OK);
    assert_int_equal(fs->ops->write_at(file, 0, "bytes", 5, &err), TRM_OK);
    for (unsigned i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        range_errno = numbers[i];
        assert_int_not_equal(fs->ops->drop(file, 0, 5, &err), TRM_OK);
        assert_non_null(strstr(err.text, in("part")));
    }
    range_errno = ENOSYS; /* there is no such call: sync tells it */
    assert_int_equal(fs->ops->drop(file, 0, 5, &err), TRM_OK);
    range_errno = 0;
    assert_int_equal(fs->ops->drop(file, 0, 5, &err), TRM_OK);
    fs->ops->close(file);
}

/* ---- Where a directory lies. ---- */

static trm_status cannot_look(trm_fs *blind, const char *a, const char *b, bool *out, trm_err *why)
{
    return trm_err_set(why, TRM_EIO, "a look that fails");
}

/* Whoever asks is about to remove what is there: not known is not "no". */
static void not_known_is_not_no(void **state)
{
    trm_fs *posix = trm_fs_posix();
    trm_fs_ops ops = *posix->ops;
    trm_fs blind = {&ops};
    ops.same = cannot_look;
    assert_true(trm_fs_lies_in(posix, "/usr/bin", "/usr/./"));
    assert_false(trm_fs_lies_in(posix, "/usr", "/usr/bin"));
    assert_false(trm_fs_lies_in(posix, "/usr", "/usr/no such directory"));
    assert_true(trm_fs_lies_in(&blind, "/usr", "/usr/bin"));
}

/* ---- Paths, copies and claims. ---- */

static void a_path_that_does_not_fit_names_nothing(void **state)
{
    char dir[TRM_FS_PATH_BYTES_MAX] = "", path[TRM_FS_PATH_BYTES_MAX], below[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_posix();
    memset(dir, '/', sizeof dir - sizeof "/a");
    memcpy(dir, root, strlen(root));
    assert_int_equal(trm_fs_write_file(fs, trm_fs_path(path, "%s/a", dir), "x", 1, 0, &err), TRM_OK);
    assert_int_equal(trm_fs_check_path(path, TRM_EOUTPUT, &err), TRM_OK);

    trm_fs_path(path, "%s/ab", dir); /* cut, it would be that file */
    assert_int_equal(trm_fs_find(fs, path, &err), TRM_EIO);
    assert_int_equal(err.number, ENAMETOOLONG);
    assert_int_equal(trm_fs_make_dirs(fs, trm_fs_path(below, "%s/c", path), 0, &err), TRM_EIO);
    assert_int_equal(trm_fs_check_path(below, TRM_EOUTPUT, &err), TRM_EOUTPUT);
    assert_non_null(strstr(err.text, root));
}

static unsigned syncs;

static trm_status count_sync(trm_file *file, trm_err *why)
{
    syncs++;
    return TRM_OK;
}

static trm_fs *counting_fs(void)
{
    static trm_fs_ops ops;
    static trm_fs fs = {&ops};
    ops = *trm_fs_posix()->ops;
    ops.sync = count_sync;
    syncs = 0;
    return &fs;
}

static void a_copy_is_whole_and_synced_on_request(void **state)
{
    static uint8_t bytes[1u << 20];
    static const size_t sizes[] = {0, 1, sizeof bytes - 1, sizeof bytes};
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i % 251);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        trm_fs *fs = counting_fs();
        assert_int_equal(trm_fs_write_file(fs, in("a"), bytes, sizes[i], 0, &err), TRM_OK);
        trm_fs_source from = {.fd = open(in("a"), O_RDONLY)}, copy = {0};
        assert_int_equal(trm_fs_copy(fs, &from, in("b"), i % 2 ? TRM_FS_SYNCED : 0, &err), TRM_OK);
        assert_int_equal(syncs, i % 2);
        assert_int_equal(fs->ops->open(fs, in("b"), TRM_FS_READ, &copy.file, &err), TRM_OK);
        assert_int_equal(trm_fs_checksum(&copy, &err), TRM_OK);
        assert_true(from.bytes == sizes[i] && copy.bytes == sizes[i]);
        assert_true(from.crc == trm_crc32c(0, bytes, sizes[i]) && copy.crc == from.crc);
        fs->ops->close(copy.file);
        close(from.fd);
    }
    assert_int_equal(trm_fs_copy(trm_fs_posix(), &(trm_fs_source){.fd = -1}, in("b"), 0, &err), TRM_EIO);
}

static void the_first_claim_wins_without_a_sync(void **state)
{
    trm_fs *fs = counting_fs();
    assert_int_equal(trm_claim_once(fs, root, "a", "", 0, &err), TRM_OK);
    assert_int_equal(trm_fs_find(fs, in("a"), &err), TRM_ELOST);
    assert_int_equal(trm_claim_once(fs, root, "a", "first", 5, &err), TRM_OK);
    assert_int_equal(trm_claim_once(fs, root, "a", "second", 6, &err), TRM_OK);
    assert_int_equal(trm_fs_check_size(fs, in("a"), 5, &err), TRM_OK);
    assert_int_equal(syncs, 0);
    assert_int_equal(unlink(in("a")), 0);
    assert_true(trm_fs_is_void(fs, root));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(not_known_is_not_no),
        TEST(whole_files_round_trip),
        TEST(a_file_left_aside_is_replaced),
        TEST(reads_and_writes_at_offsets),
        TEST(room_is_reserved_only_if_there_is_much_more),
        TEST(links_and_pipes_are_refused),
        TEST(directories_are_made_and_removed),
        TEST(two_remove_one_tree),
        TEST(second_names),
        TEST(trees_too_deep_are_refused),
        TEST(names_are_listed),
        TEST(a_listing_that_breaks_off_is_an_error),
        TEST(a_lock_excludes_another_opening),
        TEST(a_file_that_may_not_grow_is_an_error),
        TEST(what_the_system_refuses_is_said),
        TEST(what_is_told_while_dropping_is_not_lost),
        TEST(a_path_that_does_not_fit_names_nothing),
        TEST(a_copy_is_whole_and_synced_on_request),
        TEST(the_first_claim_wins_without_a_sync),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
