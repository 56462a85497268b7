/* A run in the checkpoint comes back as it was, or not at all. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/checkpoint/saved_run.h"

#include "tests/support/one_failure.h"
#include "workers/runs/run_writer.h"

#define RUN "/old/m7.e1.a3.run"
#define SAVED_DIR "/state/trireme.checkpoint/2"
#define SAVED SAVED_DIR "/7.a3"

static trm_fs *fs;
static bool is_cancelled;

static trm_status transfer(bool restores, uint32_t attempt)
{
    trm_run_places places = {fs, "/state", restores ? "/new" : "/old", 1 + restores, 0, &is_cancelled, NULL};
    return trm_saved_run_transfer(&places, &(trm_transfer){2, 7, attempt, restores, {0}}, &(trm_err){0});
}

static void make_run(uint32_t records)
{
    trm_run_writer *writer;
    trm_err err;
    fs = may_fail(trm_fs_mem_create(records));
    assert_int_equal(trm_fs_make_dir(fs, "/state", 0, &err), TRM_OK);
    assert_int_equal(trm_fs_make_dir(fs, "/old", 0, &err), TRM_OK);
    assert_int_equal(trm_fs_make_dir(fs, "/new", 0, &err), TRM_OK);
    assert_int_equal(trm_run_writer_create(&writer, fs, NULL, NULL, &err), TRM_OK);
    assert_int_equal(trm_run_writer_open(writer, RUN, 7, 3, 1, &err), TRM_OK);
    assert_int_equal(trm_run_writer_segment(writer, 0, 0, false, &err), TRM_OK);
    for (uint32_t i = 0; i < records; i++)
        assert_int_equal(trm_run_writer_put(writer, "key", 3, (uint32_t[64]){i}, 256, &err), TRM_OK);
    assert_int_equal(trm_run_writer_finish(writer, NULL, &err), TRM_OK);
    trm_run_writer_destroy(writer);
}

static uint8_t *read_file(const char *path, size_t *len)
{
    uint8_t *bytes;
    assert_int_equal(trm_fs_read_whole(fs, path, SIZE_MAX / 2, &bytes, len, &(trm_err){0}), TRM_OK);
    return bytes;
}

static void a_saved_run_survives_a_loss_of_power(void **state)
{
    static const uint32_t records[] = {1, 2, 3, 4, 5, 6, 10000};
    for (size_t i = 0, len, again_len; i < sizeof records / sizeof records[0]; i++) {
        make_run(records[i]);
        uint8_t *run = read_file(RUN, &len);
        assert_int_equal(transfer(false, 3), TRM_OK);
        trm_fs_mem_crash(fs);
        assert_int_equal(transfer(true, 3), TRM_OK);
        uint8_t *again = read_file("/new/m7.e2.a3.run", &again_len);
        assert_int_equal(again_len, len);
        assert_memory_equal(again, run, len);
        free(again);
        free(run);
        trm_fs_mem_destroy(fs);
    }
}

static void assert_refused(const uint8_t *bytes, size_t len)
{
    assert_int_equal(trm_fs_write_whole(fs, SAVED, bytes, len, 0, &(trm_err){0}), TRM_OK);
    trm_status status = transfer(true, 3);
    assert_true(status == TRM_ECORRUPT || status == TRM_EVERSION);
    assert_string_equal(tree_of(fs, "/new"), "()");
}

static void every_damage_is_noticed(void **state)
{
    size_t len;
    make_run(1);
    assert_int_equal(transfer(false, 3), TRM_OK);
    uint8_t *saved = read_file(SAVED, &len);
    assert_int_equal(fs->ops->rename(fs, SAVED, SAVED_DIR "/7.a4", &(trm_err){0}), TRM_OK);
    assert_int_equal(transfer(true, 4), TRM_ECORRUPT);
    assert_int_equal(transfer(true, 3), TRM_ELOST);
    for (size_t i = 0; i < len; i++) {
        assert_refused(saved, i);
        saved[i] ^= 4;
        assert_refused(saved, len);
        saved[i] ^= 4;
    }
    free(saved);
    trm_fs_mem_destroy(fs);
}

static void a_failure_leaves_no_partial_file(void **state)
{
    make_run(1);
    for (unsigned restores = 0; restores < 2; restores++) {
        bool failed = true;
        for (long call = 0; failed; call++) {
            fail_call(call);
            trm_status status = transfer(restores, 3);
            failed = has_failed();
            assert_int_equal(status != TRM_OK, failed);
            assert_null(strstr(tree_of(fs, restores ? "/new" : "/state"), ".new"));
        }
    }
    trm_fs_mem_destroy(fs);
}

static void a_cancelled_or_broken_run_is_not_saved(void **state)
{
    make_run(1);
    is_cancelled = true;
    assert_int_equal(transfer(false, 3), TRM_EFENCED);
    is_cancelled = false;
    put_text(fs, RUN, "half a run");
    assert_int_equal(transfer(false, 3), TRM_ECORRUPT);
    assert_string_equal(tree_of(fs, SAVED_DIR), "()");
    trm_fs_mem_destroy(fs);
}

static void a_host_without_the_mount_does_not_blame_the_checkpoint(void **state)
{
    make_run(1);
    assert_int_equal(transfer(true, 3), TRM_EIO); /* an empty mount point */
    assert_int_equal(trm_fs_remove_tree(fs, "/state", NULL), TRM_OK);
    assert_int_equal(transfer(true, 3), TRM_EIO);
    trm_fs_mem_destroy(fs);
}

static void assert_damage_is_not_saved(uint32_t records, size_t stride)
{
    size_t len;
    make_run(records);
    uint8_t *run = read_file(RUN, &len);
    for (size_t i = 0; i < len; i += stride) {
        run[i] ^= 4;
        assert_int_equal(trm_fs_write_whole(fs, RUN, run, len, 0, &(trm_err){0}), TRM_OK);
        assert_int_equal(transfer(false, 3), TRM_ECORRUPT);
        run[i] ^= 4;
    }
    free(run);
    trm_fs_mem_destroy(fs);
}

static void damage_within_a_run_is_not_saved(void **state)
{
    assert_damage_is_not_saved(1, 1);
    assert_damage_is_not_saved(10000, 1u << 19);
}

static const struct fault {
    const char *call;
    int number;
    trm_status status;
} * fault;

static int inject(const char *call, const char *path)
{
    return strncmp(call, fault->call, strlen(fault->call)) == 0 ? fault->number : 0;
}

static void only_a_fault_of_the_run_blames_the_run(void **state)
{
    static const struct fault faults[] = {{"read", EIO, TRM_ECORRUPT},
                                          {"open", EACCES, TRM_ECORRUPT},
                                          {"open", EMFILE, TRM_EIO},
                                          {"write", EIO, TRM_EIO},
                                          {"rename", ENOENT, TRM_EIO}};
    make_run(1);
    for (fault = faults; fault < faults + sizeof faults / sizeof faults[0]; fault++) {
        failure.hook = inject;
        trm_status status = transfer(false, 3);
        failure.hook = NULL;
        assert_int_equal(status, fault->status);
    }
    trm_fs_mem_destroy(fs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITHOUT_LEAKS(a_saved_run_survives_a_loss_of_power),
        WITHOUT_LEAKS(every_damage_is_noticed),
        WITHOUT_LEAKS(a_failure_leaves_no_partial_file),
        WITHOUT_LEAKS(a_cancelled_or_broken_run_is_not_saved),
        WITHOUT_LEAKS(a_host_without_the_mount_does_not_blame_the_checkpoint),
        WITHOUT_LEAKS(damage_within_a_run_is_not_saved),
        WITHOUT_LEAKS(only_a_fault_of_the_run_blames_the_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
