/* workers/reduce_inputs: what the rank lists is what the executor reads; nothing else is. */
#include "workers/runs/reduce_inputs.h"

#include "runtime/base/crc32c.h"
#include "tests/support/fs_mem.h"
#include "workers/runs/logged_runs.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_writer.h"
#include "tests/support/nth_call.h"
#include "tests/support/own_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#define LIST "/runs/r7.in"

static const trm_stage reduces = {.kind = TRM_STAGE_REDUCE, .edges = 1};

static trm_fs *make_disk(void)
{
    trm_err err;
    trm_fs *fs = trm_fs_mem_create(1);
    assert_non_null(fs);
    assert_int_equal(fs->ops->make_dir(fs, "/runs", 0, &err), TRM_OK);
    return fs;
}

static void write_list(trm_reduce_list *list, trm_fs *fs)
{
    trm_err err;
    trm_reduce_list_begin(list, 7, 2);
    trm_reduce_list_file(list, 0, "/runs/m0.e1.a0.run", &(trm_output_at){.task = 0}, false);
    trm_reduce_list_file(list, 0, "/runs/m1.e1.a4.run", &(trm_output_at){.task = 1, .attempt = 4, .rank = 3},
                         false);
    trm_reduce_list_file(list, 0, "/runs/f5.run", &(trm_output_at){.task = 5, .attempt = 1, .rank = 9}, true);
    assert_int_equal(trm_reduce_list_write(list, fs, LIST, &err), TRM_OK);
}

static void lists_round_trip(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_err err;
    for (unsigned turn = 0; turn < 2; turn++) { /* memory is used again */
        write_list(&list, fs);
        assert_int_equal(trm_reduce_inputs_load(&inputs, fs, LIST, 7, 2, &err), TRM_OK);
        assert_int_equal(inputs.files_count, 3);
        assert_string_equal(inputs.files[0].path, "/runs/m0.e1.a0.run");
        assert_string_equal(inputs.files[2].path, "/runs/f5.run");
        assert_true(inputs.files[2].fetched && !inputs.files[1].fetched);
        assert_int_equal(inputs.files[1].output.task, 1);
        assert_int_equal(inputs.files[1].output.attempt, 4);
        assert_int_equal(inputs.files[1].output.rank, 3);
        trm_reduce_inputs_close(&inputs);
    }
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

/* A run of many partitions, so that its index has pages, each partition with as many segments as spills. */
static void make_run(trm_fs *fs, const char *path, uint32_t task, uint32_t attempt, uint32_t spills)
{
    trm_run_writer *writer;
    trm_err err;
    assert_int_equal(trm_run_writer_create(&writer, fs, NULL, NULL, &err), TRM_OK);
    assert_int_equal(trm_run_writer_open(writer, path, task, attempt, 300, &err), TRM_OK);
    for (uint32_t spill = 0; spill < spills; spill++)
        for (uint32_t partition = 0; partition < 300; partition++) {
            assert_int_equal(trm_run_writer_segment(writer, spill, partition, false, &err), TRM_OK);
            assert_int_equal(trm_run_writer_put(writer, &partition, 4, path, 1 + spill, &err), TRM_OK);
        }
    assert_int_equal(trm_run_writer_finish(writer, NULL, &err), TRM_OK);
    trm_run_writer_destroy(writer);
}

static void segments_are_found_by_the_indexes(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_writer lost = {0};
    trm_err err;
    make_run(fs, "/runs/m0.e1.a0.run", 0, 0, 3);
    make_run(fs, "/runs/m1.e1.a4.run", 1, 4, 0);
    make_run(fs, "/runs/f5.run", 5, 1, 1);
    write_list(&list, fs);
    for (uint32_t partition = 0; partition < 300; partition++) {
        assert_int_equal(trm_reduce_inputs_load(&inputs, fs, LIST, 7, 2, &err), TRM_OK);
        assert_int_equal(trm_reduce_inputs_find(&inputs, fs, &reduces, partition, &lost, &err), TRM_OK);
        assert_int_equal(inputs.count, 4);
        for (unsigned i = 0; i < 4; i++) {
            assert_int_equal(inputs.segments[i].segment.partition, partition);
            assert_int_equal(inputs.segments[i].segment.spill, i % 3);
            assert_int_equal(inputs.segments[i].task, i == 3 ? 5 : 0);
        }
        assert_int_equal(inputs.raw_bytes, 7 + 8 + 9 + 7);
        assert_int_equal(inputs.remote_bytes, TRM_RUN_BLOCK_HEADER_BYTES + 7);
        trm_reduce_inputs_close(&inputs);
    }
    assert_int_equal(lost.len, 0);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

static void a_file_with_segments_is_opened_only_once(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_logged_runs runs;
    trm_writer lost = {0};
    trm_file *file;
    trm_err err;
    make_run(fs, "/runs/m0.e1.a0.run", 0, 0, 1);
    make_run(fs, "/runs/m1.e1.a4.run", 1, 4, 0);
    make_run(fs, "/runs/f5.run", 5, 1, 1);
    write_list(&list, fs);
    trm_logged_runs_init(&runs, fs);
    runs.inputs = &inputs;
    assert_int_equal(trm_reduce_inputs_load(&inputs, fs, LIST, 7, 2, &err), TRM_OK);
    assert_int_equal(trm_reduce_inputs_keep_open(&inputs, &err), TRM_OK);
    assert_int_equal(trm_reduce_inputs_find(&inputs, &runs.fs, &reduces, 7, &lost, &err), TRM_OK);
    trm_fs_mem_fail(fs, TRM_FS_MEM_OPEN, 0, 9, TRM_EIO);
    assert_int_equal(runs.fs.ops->open(&runs.fs, inputs.files[1].path, TRM_FS_READ, &file, &err), TRM_EIO);
    assert_int_equal(runs.fs.ops->open(&runs.fs, inputs.segments[1].path, TRM_FS_READ, &file, &err), TRM_OK);
    trm_run_index index;
    assert_int_equal(trm_run_index_read(&index, file, "f5", 0, 1, &err), TRM_OK);
    assert_int_equal(index.task, 5);
    trm_run_index_close(&index);
    runs.fs.ops->close(file);
    assert_int_equal(runs.fs.ops->open(&runs.fs, inputs.segments[1].path, TRM_FS_READ, &file, &err), TRM_EIO);
    trm_reduce_inputs_close(&inputs);
    trm_logged_runs_close(&runs);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

static void expect_lost(trm_writer *lost, uint32_t task, uint32_t rank)
{
    trm_reader in;
    trm_output_at at;
    trm_reader_init(&in, lost->data, lost->len);
    trm_output_at_decode(&at, &in);
    assert_int_equal(at.task, task);
    assert_int_equal(at.rank, rank);
    size_t used = lost->len - trm_reader_left(&in);
    memmove(lost->data, lost->data + used, lost->len -= used);
}

/* All at once: the reduce would miss one after the other. */
static void all_that_are_gone_are_named(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_writer lost = {0};
    trm_err err;
    make_run(fs, "/runs/m1.e1.a4.run", 1, 4, 1);
    write_list(&list, fs);
    assert_int_equal(trm_reduce_inputs_load(&inputs, fs, LIST, 7, 2, &err), TRM_OK);
    assert_int_equal(trm_reduce_inputs_find(&inputs, fs, &reduces, 7, &lost, &err), TRM_ELOST);
    expect_lost(&lost, 0, 0);
    expect_lost(&lost, 5, 9);
    assert_int_equal(lost.len, 0);
    make_run(fs, "/runs/m0.e1.a0.run", 0, 0, 1);
    make_run(fs, "/runs/f5.run", 5, 0, 1); /* another attempt's */
    assert_int_equal(trm_reduce_inputs_find(&inputs, fs, &reduces, 7, &lost, &err), TRM_ECORRUPT);
    expect_lost(&lost, 5, 9);
    assert_int_equal(lost.len, 0);
    trm_reduce_inputs_close(&inputs);
    trm_writer_close(&lost);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

static void an_empty_partition_has_an_empty_list(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_err err;
    trm_reduce_list_begin(&list, 7, 0);
    assert_int_equal(trm_reduce_list_write(&list, fs, LIST, &err), TRM_OK);
    assert_int_equal(trm_reduce_inputs_load(&inputs, fs, LIST, 7, 0, &err), TRM_OK);
    assert_int_equal(inputs.files_count, 0);
    trm_reduce_inputs_close(&inputs);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

static void another_attempts_list_is_refused(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_err err;
    write_list(&list, fs);
    assert_int_equal(trm_reduce_inputs_load(&inputs, fs, LIST, 7, 3, &err), TRM_ECORRUPT);
    assert_int_equal(trm_reduce_inputs_load(&inputs, fs, LIST, 6, 2, &err), TRM_ECORRUPT);
    assert_int_equal(trm_reduce_inputs_load(&inputs, fs, "/runs/other", 7, 2, &err), TRM_ELOST);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

/* Every byte changed, and every length: with the checksum made right again, so that the
 * decoder itself is what refuses (or takes a list that makes sense). */
static void damaged_lists_are_refused(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_err err;
    uint8_t *bytes;
    size_t len;
    write_list(&list, fs);
    assert_int_equal(trm_fs_read_whole(fs, LIST, 1 << 20, &bytes, &len, &err), TRM_OK);
    for (size_t i = 0; i < len; i++) {
        bytes[i] ^= 0x10;
        assert_int_equal(trm_reduce_inputs_decode(&inputs, bytes, len, "x", &err), TRM_ECORRUPT);
        bytes[i] ^= 0x10;
    }
    for (size_t cut = 0; cut < len; cut++) {
        uint8_t *shorter = malloc(cut + 4);
        memcpy(shorter, bytes, cut);
        trm_store_u32(shorter + cut, trm_crc32c(0, shorter, cut));
        trm_status status = trm_reduce_inputs_decode(&inputs, shorter, cut + 4, "x", &err);
        assert_int_equal(status, cut == len - 4 ? TRM_OK : TRM_ECORRUPT);
        if (status == TRM_OK)
            trm_reduce_inputs_close(&inputs);
        free(shorter);
    }
    free(bytes);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

static void a_list_without_room_leaves_no_file(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_err err;
    trm_reduce_list_begin(&list, 7, 0);
    trm_reduce_list_file(&list, 0, "/runs/m0.e1.a0.run", &(trm_output_at){.task = 0}, false);
    assert_int_equal(trm_reduce_list_write(&list, fs, "/nowhere/list", &err), TRM_ELOST);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

/* Two edges; the second is a data set that is read as source 2, and its partitions begin at 200. */
static const trm_stage joins = {.edges = 2, .edge = {{0}, {.data = 3, .partition = 200}}};

static void any_call_may_fail(void **state)
{
    trm_reduce_inputs inputs = {0};
    trm_writer lost = {0};
    trm_err err;
    long held = nth.held;
    OK(own_dir_enter());
    make_run(nth_fs(), "run a", 8, 1, 1);
    make_run(nth_fs(), "run b", 4, 2, 3);
    for (nth_begin(); nth_next();) {
        trm_reduce_list list = {0};
        trm_reduce_list_begin(&list, 7, 2);
        trm_reduce_list_file(&list, 0, "run a", &(trm_output_at){.task = 8, .attempt = 1}, true);
        trm_reduce_list_file(&list, 1, "run b", &(trm_output_at){.task = 4, .attempt = 2}, false);
        if (nth.round > 4)
            temp_tree_file(&own_dir, "list", &own_dir, sizeof own_dir); /* a longer one is replaced */
        trm_status status = trm_reduce_list_write(&list, nth_fs(), "list", &err);
        assert_true(status == nth_stop() && exists("list") == (status == TRM_OK));
        trm_reduce_list_close(&list);
    }
    for (nth_begin(); nth_next(); lost.len = 0) {
        trm_reduce_inputs_close(&inputs);
        err.text[0] = 0;
        trm_status status = trm_reduce_inputs_load(&inputs, nth_fs(), "list", 7, 2, &err);
        if (status == TRM_OK)
            status = trm_reduce_inputs_find(&inputs, nth_fs(), &joins, 99, &lost, &err);
        bool unreadable = nth_stop() == TRM_EIO && inputs.files; /* a lack of memory loses no run */
        assert_int_equal(status, unreadable ? TRM_ELOST : nth.failed);
        assert_true((lost.len > 0) == unreadable && !err.text[0] == (status == TRM_OK));
    }
    assert_true(inputs.count == 4 && inputs.local_bytes == 3 * TRM_RUN_BLOCK_HEADER_BYTES + 7 + 8 + 9);
    assert_true(inputs.segments[0].data == 0 && inputs.segments[0].segment.partition == 99);
    assert_true(inputs.segments[3].data == 3 && inputs.segments[3].segment.partition == 299 &&
                inputs.segments[3].attempt == 2);

    assert_int_equal(trm_reduce_inputs_load(&inputs, nth_fs(), "list", 7, 3, &err), TRM_ECORRUPT);
    assert_int_equal(trm_reduce_inputs_load(&inputs, nth_fs(), "run a", 7, 2, &err), TRM_ECORRUPT);
    assert_int_equal(trm_reduce_inputs_find(&inputs, nth_fs(), &reduces, 0, &lost, &err), TRM_EPEER);
    assert_int_equal(trm_reduce_inputs_find(&inputs, nth_fs(), &joins, 100, &lost, &err), TRM_ECORRUPT);
    expect_lost(&lost, 4, 0); /* it has no partition 300 */
    make_run(nth_fs(), "run a", 9, 1, 1);
    OK(unlink("run b"));
    for (int i = 0; i < 2;
         i++) { /* another task's, then damaged: only failures of the first kind are listed */
        assert_int_equal(trm_reduce_inputs_find(&inputs, nth_fs(), &joins, 0, &lost, &err), TRM_ECORRUPT);
        expect_lost(&lost, 8, 0);
        assert_true(lost.len == 0 && strstr(err.text, "run a"));
        OK(truncate("run a", 100));
    }
    trm_reduce_inputs_close(&inputs);
    trm_writer_close(&lost);
    assert_int_equal(nth.held, held);
    OK(own_dir_leave());
}

static void the_list_of_lost_runs_fits_in_a_report(void **state)
{
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_writer lost = {0};
    trm_reader in;
    trm_err err;
    trm_reduce_list_begin(&list, 7, 2);
    for (uint32_t i = 0; i < 25000; i++)
        trm_reduce_list_file(&list, 0, "x", &(trm_output_at){.task = i}, false);
    OK(trm_reduce_list_write(&list, fs, LIST, &err) || trm_reduce_inputs_load(&inputs, fs, LIST, 7, 2, &err));
    assert_int_equal(trm_reduce_inputs_find(&inputs, fs, &reduces, 0, &lost, &err), TRM_ELOST);
    assert_in_range(lost.len, TRM_UNREADABLE_BYTES_MAX - 20, TRM_UNREADABLE_BYTES_MAX);
    for (trm_reader_init(&in, lost.data, lost.len); trm_reader_left(&in);)
        trm_output_at_decode(&(trm_output_at){0}, &in);
    assert_true(trm_reader_done(&in));
    trm_reduce_inputs_close(&inputs);
    trm_writer_close(&lost);
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

static void malformed_lists_with_good_checksums_are_refused(void **state)
{
    /* offset and value: magic, version, too few and too many files, a 0 in a path, a run twice */
    static const uint8_t changes[][2] = {{0, 0}, {4, 2}, {16, 2}, {19, 255}, {27, 0}, {46, 0}};
    trm_fs *fs = make_disk();
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_err err;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        write_list(&list, fs);
        list.out.data[changes[i][0]] = changes[i][1];
        trm_store_u32(list.out.data + list.out.len - 4, trm_crc32c(0, list.out.data, list.out.len - 4));
        assert_int_equal(trm_reduce_inputs_decode(&inputs, list.out.data, list.out.len, "x", &err),
                         i == 1 ? TRM_EVERSION : TRM_ECORRUPT);
    }
    trm_reduce_list_close(&list);
    trm_fs_mem_destroy(fs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_round_trip),
        cmocka_unit_test(segments_are_found_by_the_indexes),
        cmocka_unit_test(a_file_with_segments_is_opened_only_once),
        cmocka_unit_test(all_that_are_gone_are_named),
        cmocka_unit_test(an_empty_partition_has_an_empty_list),
        cmocka_unit_test(another_attempts_list_is_refused),
        cmocka_unit_test(damaged_lists_are_refused),
        cmocka_unit_test(a_list_without_room_leaves_no_file),
        cmocka_unit_test(any_call_may_fail),
        cmocka_unit_test(the_list_of_lost_runs_fits_in_a_report),
        cmocka_unit_test(malformed_lists_with_good_checksums_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
