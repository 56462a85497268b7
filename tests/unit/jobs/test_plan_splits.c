/* Where tasks begin (jobs/plan, blocks, record_begins), and saved plans and split points that have a good
 * checksum but make no sense. Most mistakes in the former cost only parallelism, so no result shows them. */
#include "config.h"

#include "jobs/plan/blocks.h"
#include "jobs/plan/record_begins.h"
#include "jobs/model/stages/split_points.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "tests/support/pack.h"
#include "tests/support/one_failure.h"
#include "tests/support/temp_tree.h"

#include <fcntl.h>

#define MIB (1ull << 20)

static temp_tree tree;
static trm_metadata metadata;
static trm_plan plan;
static trm_err err;
static uint64_t memory_bytes;
static char path[1024];
static uint8_t bytes[3 * MIB];

static int make_tree(void **state)
{
    temp_tree_init(&tree);
    strcpy(path, temp_tree_text(&tree, "f", ""));
    metadata = (trm_metadata){.name = "t", .sources_count = 1, .outputs_count = 1};
    memory_bytes = 1024 * MIB;
    return reset_failure(state);
}

static int remove_tree(void **state)
{
    trm_plan_close(&plan);
    temp_tree_close(&tree);
    return check_leaks(state);
}

/* Plans the file, named `times` times, for two executors. */
static trm_status build(unsigned times, uint64_t split_bytes)
{
    static char *inputs[2000];
    for (unsigned i = 0; i < times; i++)
        inputs[i] = path;
    trm_plan_close(&plan);
    return trm_plan_build(&plan,
                          &(trm_spec){.inputs = inputs, .inputs_count = times, .split_bytes = split_bytes},
                          &metadata, 2, memory_bytes, &err);
}

static uint32_t tasks_of(unsigned times, uint64_t split_bytes)
{
    assert_int_equal(build(times, split_bytes), TRM_OK);
    return plan.tasks;
}

static void the_number_of_tasks(void **state)
{
    static const struct {
        char kind; /* it folds, sorts, or only maps */
        trm_form form;
        uint64_t bytes, files, memory_mib, split_bytes, tasks;
    } cases[] = {
        {'m', TRM_FORM_LINE, 8100 * MIB, 1, 16, 0, 32}, /* the largest split, whatever the memory */
        {'f', TRM_FORM_LINE, 8100 * MIB, 1, 16, 0, 10}, /* … which is larger with a fold */
        {'s', TRM_FORM_LINE, 8100 * MIB, 1, 4096, 0, 32},
        {'s', TRM_FORM_LINE, 319 * MIB, 1, 16, 0, 40}, /* half the memory */
        {'s', TRM_FORM_LINE, 30 * MIB, 1, 1, 0, 31},   /* the smallest split */
        {'f', TRM_FORM_LINE, 12 * MIB, 1, 16, 0, 8},   /* halves would be below it */
        {'f', TRM_FORM_LINE, 3 * MIB, 1, 16, 0, 4},
        {'s', TRM_FORM_BYTES, 100000 * 175, 1, 16, 0, 16},
        {'s', TRM_FORM_LINE, 1, 620, 16, 0, 10}, /* opening a file has a cost */
        {'s', TRM_FORM_FILE, 1, 620, 16, 0, 10},
        {'s', TRM_FORM_LINE, 1, 2000, 16, 100, 20}, /* … but not with --split-size */
        {'s', TRM_FORM_LINE, 0, 1, 16, 0, 1},
        {'s', TRM_FORM_LINE, 64 * MIB, 1, 64, 0, 16},
        {'s', TRM_FORM_FILE, 5, 12, 16, 15, 4},
        {'s', TRM_FORM_FILE, 5, 12, 16, 14, 6},
        {'s', TRM_FORM_BYTES, 300000, 2, 16, 1, 6},
        {'s', TRM_FORM_BYTES, 300000, 2, 16, 250000, 3},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        metadata.folds = cases[i].kind == 'f';
        metadata.map_only = cases[i].kind == 'm';
        metadata.one_group = i % 2;
        metadata.source[0].form =
            (trm_record_form){cases[i].form, cases[i].form == TRM_FORM_BYTES ? 100000 : 0, ""};
        memory_bytes = cases[i].memory_mib * MIB;
        assert_int_equal(truncate(path, (off_t)cases[i].bytes), 0);
        if (tasks_of((unsigned)cases[i].files, cases[i].split_bytes) != cases[i].tasks)
            fail_msg("case %u has %u tasks", i, plan.tasks);
        uint32_t partitions = cases[i].bytes > 8000 * MIB ? 8 : 2;
        if (metadata.one_group)
            partitions = 1;
        assert_int_equal(plan.partitions, metadata.map_only ? 0 : partitions);
        for (uint32_t file = 0; file < plan.files_count; file++)
            assert_string_equal(plan.files[file].path, path);
    }
}

static void which_records_are_split(void **state)
{
    static const struct {
        trm_record_form form;
        bool plain, in_blocks;
    } cases[] = {{{TRM_FORM_LINE, 0, ""}, true, true},     {{TRM_FORM_BLOCK, 0, ""}, true, true},
                 {{TRM_FORM_BEGIN, 0, "aa"}, true, true},  {{TRM_FORM_END, 0, "aab"}, true, true},
                 {{TRM_FORM_END, 0, "aba"}, false, false}, {{TRM_FORM_END, 0, "abab"}, false, false},
                 {{TRM_FORM_BYTES, 7, ""}, true, false},   {{TRM_FORM_FILE, 0, ""}, false, false},
                 {{TRM_FORM_LINES, 2, ""}, true, true}};
    static const char text[] = "11\n22\n33\n44\n55\n66\n77\n";
    size_t len = trm_test_pack(TRM_BGZF, text, 21, bytes, sizeof bytes);
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        metadata.source[0].form = cases[i].form;
        temp_tree_text(&tree, "f", text);
        assert_int_equal(tasks_of(1, 7) > 1, cases[i].plain);
        temp_tree_file(&tree, "f", bytes, len);
        assert_int_equal(tasks_of(1, 30) > 1, cases[i].in_blocks);
    }
    metadata.source[0].form = (trm_record_form){TRM_FORM_BYTES, (uint32_t)len + 1, ""};
    assert_int_equal(tasks_of(1, 30), 1); /* the compressed size says nothing of the records */
    metadata.source[0].form = (trm_record_form){TRM_FORM_LINES, 2, ""};
    /* The scan does not decompress more than four files per executor to count their lines. */
    assert_true(tasks_of(8, 30) > 8);
    assert_int_equal(tasks_of(9, 30), 9);
    metadata.source[0].form.size = 1;
    assert_true(tasks_of(9, 30) > 9);
}

/* The file is `count` times a block that holds `held` bytes. Each is found, from its start or from before it.
 */
static void assert_blocks(size_t len, uint32_t count, uint64_t held)
{
    uint64_t at[64], unpacked[64];
    for (uint32_t i = 0; i < count; i++) {
        memmove(bytes + i * len, bytes, len);
        at[i] = 1000 + (i + 1) * len - (i % 2 ? 0 : len - 1);
    }
    trm_plan_file file = {
        .path = temp_tree_file(&tree, "f", bytes, len * count), .bytes = len * count, .begin = 1000};
    trm_blocks_find(&file, at, unpacked, count);
    for (uint32_t i = 1; i <= count; i++) {
        assert_int_equal(at[i - 1], 1000 + i * len);
        assert_int_equal(unpacked[i - 1], i == count ? 0 : held == TRM_UNPACKED_UNKNOWN ? held : i * held);
    }
}

static void blocks_of_full_size(void **state)
{
    const size_t len = 40 * 65535;
    memset(bytes, 0, len);
    for (size_t at = 0; at < len; at += 65535) { /* a header lies across the end of the first MiB */
        memcpy(bytes + at, "\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0\xfe\xff", 18);
        trm_store_u32(bytes + at + 65531, at == len - 2 * 65535 ? 65537 : 65536);
    }
    trm_plan_file file = {.path = temp_tree_file(&tree, "f", bytes, len), .bytes = len};
    int fd = open(file.path, O_RDONLY);
    for (uint64_t block = 1; block < 40; block++) {
        trm_blocks_span span = {.from = block % 2};
        assert_int_equal(trm_blocks_follow(&span, &file, fd, block * 65535 - block % 3, span.from, &err),
                         TRM_OK);
        assert_int_equal(span.from, block % 2 * 65535);
        assert_int_equal(span.to, block < 38 ? block * 65535 : len); /* one block claims to hold too much */
        assert_true(block >= 38 || span.held == (block - block % 2) * 65536);
    }
    close(fd);
}

/* RFC 8878, 3.1.1: each combination of the fields of a header, with each kind of block. */
static void every_header_of_zstd(void **state)
{
    for (unsigned i = 0; i < 192; i++) {
        unsigned size = i & 3, single = i >> 2 & 1, sum = i >> 3 & 1, dictionary = i >> 4 & 3,
                 skipped = i / 64 * 4;
        unsigned content = size ? 1u << size : single;
        uint8_t *frame = bytes + (skipped ? 8 + skipped : 0),
                *at = frame + 5 + !single + (1u << dictionary) / 2;
        memset(bytes, 0xff, 10000);
        trm_store_u32(frame, 0xfd2fb528);
        frame[4] = (uint8_t)(size << 6 | single << 5 | sum << 2 | dictionary);
        trm_store_u64(at, 0x0102030405);
        trm_store_u32(at += content, 9000 << 3);     /* raw */
        trm_store_u32(at += 3 + 9000, 500 << 3 | 2); /* one byte, repeated */
        trm_store_u32(at += 3 + 1, 40 << 3 | 5);     /* compressed, and the last */
        at += 3 + 40 + 4 * sum;
        if (skipped) { /* one of four bytes holds the length of the frame */
            trm_store_u32(bytes, 0x184d2a50 + i % 16);
            trm_store_u32(bytes + 4, skipped);
            trm_store_u32(bytes + 8, skipped == 4 ? (uint32_t)(at - frame) : 1);
        }
        static const uint64_t held[] = {TRM_UNPACKED_UNKNOWN, 5,
                                        0x0405 + 256, [4] = 0x02030405, [8] = 0x0102030405};
        assert_blocks((size_t)(at - bytes), 4, held[content]);
    }
}

/* Only the second of five frames omits its size. */
static void frames_of_mixed_kinds_and_damaged_ones(void **state)
{
    for (unsigned i = 0; i < 5; i++)
        memcpy(bytes + 10 * i, i == 1 ? "\x28\xb5\x2f\xfd\0\0\x09\0\0x" : "\x28\xb5\x2f\xfd\x20\1\x09\0\0x",
               10);
    for (uint64_t len = 41; len <= 50; len++) { /* the last is cut short, or has no magic number */
        uint64_t at[] = {10, 20, 30, 40}, unpacked[4];
        bytes[40] ^= len == 50;
        trm_blocks_find(&(trm_plan_file){.path = temp_tree_file(&tree, "f", bytes, len), .bytes = len}, at,
                        unpacked, 4);
        assert_true(unpacked[0] == 1 && unpacked[1] == TRM_UNPACKED_UNKNOWN &&
                    unpacked[2] == TRM_UNPACKED_UNKNOWN);
        assert_true(at[2] == 30 && (at[3] == len || len == 49));
    }
    bytes[40] ^= 1;
    temp_tree_file(&tree, "f", bytes, 50);
    for (uint32_t task = 0; task < tasks_of(2, 10); task++)
        assert_true(plan.tasks == 10 &&
                    plan.unpacked[task] == (task % 5 < 2 ? task % 5 : TRM_UNPACKED_UNKNOWN));
}

static void a_plan_has_limits(void **state)
{
    trm_plan full = {.files_count = TRM_PLAN_FILES_MAX};
    assert_int_equal(trm_plan_add_file(&full, &(trm_plan_file){.path = path}, &err), TRM_EINPUT);
    assert_int_equal(tasks_of(2, 0), 1);
    plan.files[0].bytes = plan.files[1].bytes = 1ull << 62;
    assert_int_equal(trm_plan_lay_files(&plan, &err), TRM_EINPUT);
}

static void no_task_begins_in_a_long_quoted_field(void **state)
{
    metadata.source[0].form.form = TRM_FORM_CSV;
    for (unsigned quotes = 0; quotes < 2; quotes++) { /* a quote now and then shows that it may be one */
        size_t len = quotes ? 2 * TRM_CSV_QUIET_BYTES : TRM_CSV_QUIET_BYTES - 10;
        memset(bytes, '\n', len + 1000);
        for (size_t at = 1000; quotes && at < len; at += 100000)
            memcpy(bytes + at, "x\"\"", 3);
        bytes[0] = '"';
        memcpy(bytes + len, "x\"", 2);
        temp_tree_file(&tree, "f", bytes, len + 1000);
        assert_int_equal(tasks_of(1, 200000), 2);
        assert_int_equal(plan.begin[1], len + 3);
    }
}

static void a_task_begins_after_a_long_row_without_quotes(void **state)
{
    metadata.source[0].form.form = TRM_FORM_CSV;
    memset(bytes, 'x', sizeof bytes);
    bytes[sizeof bytes - 10] = '\n';
    temp_tree_file(&tree, "f", bytes, sizeof bytes);
    assert_true(tasks_of(1, 1600000) == 2 && plan.begin[1] == sizeof bytes - 9);
}

/* ---- Saved ---- */

static void seal(trm_writer *out)
{
    trm_store_u32(out->data + out->len - 4, trm_crc32c(0, out->data, out->len - 4));
}

static void a_plan_that_no_reader_can_follow_is_refused(void **state)
{
    temp_tree_text(&tree, "f", "123456");
    for (unsigned i = 0; i < 14; i++) {
        trm_writer out = {0};
        trm_plan back = {0};
        assert_int_equal(tasks_of(2, 4), 3);
        static const trm_record_form forms[14] = {
            [1] = {TRM_FORM_FILE, 0, ""}, {TRM_FORM_BYTES, 3, ""}, {TRM_FORM_NONE, 0, ""}};
        plan.source[0].form = forms[i];
        plan.tasks = i == 3 ? 0 : 3;
        plan.files[0].whole = i == 4;
        plan.files[1].path[0] = i == 5 ? 'x' : '/';
        plan.begin[2] = i == 6 ? 4 : 8;
        plan.begin[3] = i == 7 ? 11 : i == 8 ? 13 : 12;
        plan.partitions = TRM_PARTITIONS_MAX + (i == 9);
        plan.sides_count = i == 10; /* with a task */
        plan.source[1] = (trm_plan_source){.files_end = 2, .tasks_end = 3};
        plan.source[0].tasks_end -= i == 10;
        trm_plan_encode(&plan, &out);
        if (i == 11)
            trm_put_u8(&out, 0);
        out.data[0] ^= i == 12;
        out.data[4] ^= (uint8_t)(8 * (i == 13));
        seal(&out);
        if (trm_plan_decode(&back, out.data, out.len, &err) != (i == 13 ? TRM_EVERSION
                                                                : i     ? TRM_ECORRUPT
                                                                        : TRM_OK))
            fail_msg("case %u", i);
        trm_plan_close(&back);
        trm_writer_close(&out);
    }
}

static void split_points_that_make_no_sense_are_refused(void **state)
{
    static const struct {
        unsigned at, byte;
        trm_status status;
    } cases[] = {{21, 'b', TRM_OK},     {21, 'c', TRM_ECORRUPT}, {25, 'a', TRM_ECORRUPT},
                 {0, 0, TRM_ECORRUPT},  {4, 4, TRM_EVERSION},    {8, 0, TRM_ECORRUPT},
                 {8, 3, TRM_ECORRUPT},  {8, 5, TRM_ECORRUPT},    {12, 0, TRM_ECORRUPT},
                 {12, 4, TRM_ECORRUPT}, {19, 1, TRM_ECORRUPT}};
    const trm_split_points_key keys[] = {
        {(const uint8_t *)"a", 1, 0}, {(const uint8_t *)"b", 1, 0}, {(const uint8_t *)"c", 1, 0}};
    trm_split_points points;
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_writer out = {0};
        assert_int_equal(trm_split_points_init(&points, keys, 4, &err), TRM_OK);
        trm_split_points_encode(&points, &out);
        trm_split_points_close(&points);
        out.data[cases[i].at] = (uint8_t)cases[i].byte;
        seal(&out);
        assert_int_equal(trm_split_points_decode(&points, out.data, out.len, &err), cases[i].status);
        trm_split_points_close(&points);
        trm_writer_close(&out);
    }
    assert_true(trm_split_points_compare("a", 1, "a", 2) < 0 &&
                trm_split_points_compare("\x80", 1, "ab", 2) > 0);
}

static void the_largest_split_points_are_saved_or_the_failure_is_reported(void **state)
{
    static trm_split_points_key keys[TRM_PARTITIONS_MAX];
    trm_split_points points = {0};
    assert_int_equal(trm_split_points_init(&points, keys, TRM_PARTITIONS_MAX + 1, &err), TRM_EINPUT);
    keys[TRM_PARTITIONS_MAX - 2] = (trm_split_points_key){bytes, TRM_KEY_BYTES_MAX + 1, 0};
    assert_int_equal(trm_split_points_init(&points, keys, TRM_PARTITIONS_MAX, &err), TRM_EINPUT);
    keys[TRM_PARTITIONS_MAX - 2].len--;
    for (long call = 0; call == 0 || has_failed(); call++) {
        trm_fs *fs = may_fail(trm_fs_mem_create(1));
        uint32_t crc = 0;
        fail_call(call);
        trm_status status = trm_split_points_init(&points, keys, TRM_PARTITIONS_MAX, &err);
        if (status == TRM_OK)
            status = trm_split_points_save(&points, fs, "", &crc, &err);
        trm_split_points_close(&points);
        if (status == TRM_OK)
            status = trm_split_points_load(&points, fs, "", crc, &err);
        if (has_failed() || status != TRM_OK)
            assert_reported(status, &err);
        trm_split_points_close(&points);
        trm_fs_mem_destroy(fs);
    }
}

static void a_plan_is_saved_or_the_failure_is_reported(void **state)
{
    temp_tree_file(&tree, "f", memset(bytes, 'x', 100), 100);
    for (long call = 0; call == 0 || has_failed(); call++) {
        trm_fs *fs = may_fail(trm_fs_mem_create(1));
        uint32_t crc = 0;
        fail_call(call);
        trm_status status = build(2, 1);
        if (status == TRM_OK)
            status = trm_plan_save(&plan, fs, "", &crc, &err);
        trm_plan_close(&plan);
        if (status == TRM_OK)
            status = trm_plan_load(&plan, fs, "", crc, &err);
        if (has_failed() || status != TRM_OK)
            assert_reported(status, &err);
        trm_fs_mem_destroy(fs);
    }
}

#define IN_TREE(test) cmocka_unit_test_setup_teardown(test, make_tree, remove_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(the_number_of_tasks),
        IN_TREE(which_records_are_split),
        IN_TREE(blocks_of_full_size),
        IN_TREE(every_header_of_zstd),
        IN_TREE(no_task_begins_in_a_long_quoted_field),
        IN_TREE(a_plan_that_no_reader_can_follow_is_refused),
        IN_TREE(split_points_that_make_no_sense_are_refused),
        IN_TREE(the_largest_split_points_are_saved_or_the_failure_is_reported),
        IN_TREE(a_plan_is_saved_or_the_failure_is_reported),
        IN_TREE(frames_of_mixed_kinds_and_damaged_ones),
        IN_TREE(a_plan_has_limits),
        IN_TREE(a_task_begins_after_a_long_row_without_quotes),
    };
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
