/* jobs/queue: files that are newer, damaged or missing. */
#include "jobs/queue/queue.h"
#include "jobs/queue/queue_submit.h"
#include "runtime/base/crc32c.h"
#include "tests/support/fs_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <stdlib.h>

#define SPAN 4u
#define ENTRIES 7u

static const uint8_t one_command[] = {1, 1, 0, 0};
static trm_fs *fs;
static trm_queue_dir dir;
static trm_queue_entry entry = {.request.terms.list = 1};
static trm_err err;

static trm_status submit(void)
{
    uint64_t id;
    trm_status status = trm_queue_submit_check(&dir, entry.request.after, &err);
    return status == TRM_OK ? trm_queue_submit(&dir, &entry.request, 1, &id, &err) : status;
}

static void create(void)
{
    fs = trm_fs_mem_create(1);
    trm_reader_init(&entry.request.groups, one_command, sizeof one_command);
    assert_int_equal(trm_queue_dir_create(&dir, fs, "q", SPAN, &err), TRM_OK);
    for (unsigned i = 0; i < ENTRIES; i++)
        assert_int_equal(submit(), TRM_OK);
}

static trm_status load(bool replays)
{
    trm_queue queue = {0};
    trm_status status = trm_queue_dir_open(&dir, fs, "q", &err);
    if (status == TRM_OK)
        status = replays ? trm_queue_replay(&queue, &dir, NULL, &err) : trm_queue_open(&queue, &dir, &err);
    assert_true(status != TRM_OK || queue.table.submissions.count == ENTRIES);
    trm_queue_close(&queue);
    return status;
}

/* Flips a bit, and returns false past the end of the file. */
static bool flip(const char *path, size_t at, bool repairs_checksum)
{
    uint8_t *bytes;
    size_t len;
    assert_int_equal(trm_fs_read_whole(fs, path, 1u << 20, &bytes, &len, &err), TRM_OK);
    bytes[at] ^= 2;
    if (repairs_checksum)
        trm_store_u32(bytes + len - 4, trm_crc32c(0, bytes, len - 4));
    assert_int_equal(trm_fs_write_whole(fs, path, bytes, len, 0, &err), TRM_OK);
    free(bytes);
    return at < len;
}

static void a_newer_version_is_refused(void **state)
{
    static const char *const paths[] = {"q/format/data", "q/log/5", "q/log/7"};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        create();
        flip(paths[i], 4, true);
        assert_int_equal(load(false), TRM_EVERSION);
        assert_non_null(strstr(err.text, paths[i]));
        trm_fs_mem_destroy(fs);
    }
}

static void any_damage_is_named(void **state)
{
    static const char *const paths[] = {"q/format/data", "q/log/1", "q/log/5", "q/log/7"};
    create();
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        for (size_t at = 0; flip(paths[i], at, false); flip(paths[i], at++, false)) {
            assert_int_equal(load(true), TRM_EINPUT);
            assert_non_null(strstr(err.text, paths[i]));
        }
    trm_fs_mem_destroy(fs);
}

static void a_damaged_snapshot_is_ignored(void **state)
{
    create();
    for (size_t at = 0; flip("q/snapshot", at, false); flip("q/snapshot", at++, false)) {
        assert_int_equal(load(false), TRM_OK);
        assert_int_equal(trm_queue_submit_check(&dir, entry.request.after, &err), TRM_OK);
    }
    trm_fs_mem_destroy(fs);
}

static void a_hole_is_not_the_end_and_is_not_filled(void **state)
{
    static const char *const paths[] = {"q/log/1", "q/log/5", "q/log/6"};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        create();
        assert_int_equal(fs->ops->remove(fs, paths[i], &err), TRM_OK);
        submit();
        assert_int_equal(load(true), TRM_EINPUT);
        assert_non_null(strstr(err.text, paths[i]));
        trm_fs_mem_destroy(fs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_newer_version_is_refused),
        cmocka_unit_test(any_damage_is_named),
        cmocka_unit_test(a_damaged_snapshot_is_ignored),
        cmocka_unit_test(a_hole_is_not_the_end_and_is_not_filled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
