/* The scan stage: where tasks begin in BGZF and among records of several lines (workers/input/scan.h). */
#include "config.h"

#include "jobs/model/names.h"
#include "jobs/plan/starts.h"
#include "tests/support/pack.h"
#include "tests/support/scanned.h"
#include "tests/support/task_tree.h"
#include "tests/support/whole_job.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <zlib.h>

#define RECORDS 60u
#define RECORD_BYTES 12u /* three lines */
#define LARGE_BYTES (8u << 20)

static trm_plan plan;
static trm_err err;
static char text[RECORDS * RECORD_BYTES + 1];
static uint8_t packed[2 * LARGE_BYTES];
static struct {
    uint64_t bytes;
    long until_failure; /* reads that still succeed; negative: all */
} disk;

ssize_t __real_pread(int fd, void *out, size_t bytes, off_t offset);
ssize_t __wrap_pread(int fd, void *out, size_t bytes, off_t offset);
ssize_t __wrap_pread(int fd, void *out, size_t bytes, off_t offset)
{
    if (disk.until_failure >= 0 && disk.until_failure-- == 0) {
        errno = EBADF; /* is not retried */
        return -1;
    }
    ssize_t got = __real_pread(fd, out, bytes, offset);
    __atomic_fetch_add(&disk.bytes, got > 0 ? (uint64_t)got : 0, __ATOMIC_RELAXED);
    return got;
}

static int open_tree(void **state)
{
    temp_tree_init(&tree);
    disk.until_failure = -1;
    for (size_t i = 0; i < RECORDS; i++)
        snprintf(text + i * RECORD_BYTES, RECORD_BYTES + 1, "@%03zu\nACGT\n+\n", i);
    return 0;
}

static int close_tree(void **state)
{
    trm_plan_close(&plan);
    temp_tree_close(&tree);
    return 0;
}

/* Plans the bytes as a file that is named twice. `lines` 0: ordinary lines. */
static void plan_bytes(const void *bytes, size_t len, uint32_t lines, uint64_t split_bytes)
{
    char *path = temp_tree_file(&tree, "f", bytes, len), *inputs[] = {path, path};
    trm_metadata metadata = {.name = "t", .sources_count = 1, .outputs_count = 1};
    trm_spec spec = {.inputs = inputs, .inputs_count = 2, .split_bytes = split_bytes};
    metadata.source[0].form = (trm_record_form){lines ? TRM_FORM_LINES : TRM_FORM_LINE, lines, ""};
    trm_plan_close(&plan);
    disk.bytes = 0;
    assert_int_equal(trm_plan_build(&plan, &spec, &metadata, 1, 64u << 20, &err), TRM_OK);
}

/* Writes BGZF blocks that store `each` bytes without compressing them, and an empty one. */
static size_t store_blocks(uint8_t *out, const uint8_t *bytes, size_t len, size_t each)
{
    uint8_t *to = out;
    for (size_t at = 0, held = 1; held; at += held) {
        held = len - at < each ? len - at : each;
        memcpy(to, "\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0", 17);
        trm_store_u32(to + 16, (uint32_t)(held + 30) | 1u << 16);
        trm_store_u32(to + 19, (uint32_t)held | (uint32_t)~held << 16);
        memcpy(to + 23, bytes + at, held);
        trm_store_u32(to + 23 + held, (uint32_t)crc32(0, bytes + at, (uInt)held));
        trm_store_u32(to + 27 + held, (uint32_t)held);
        to += held + 31;
    }
    return (size_t)(to - out);
}

/* Reads all tasks, and checks that their records are those of `bytes`, twice. Returns the tasks with any. */
static uint32_t assert_records(const void *bytes, size_t len)
{
    trm_record_reader reader;
    uint32_t busy = 0;
    size_t at = 0;
    trm_record_reader_init(&reader, 1u << 20, 1u << 20, 8u << 20);
    reader.find_starts = scanned_find;
    for (uint32_t task = 0; task < plan.tasks; task++) {
        trm_status status;
        trm_record_reader_begin(&reader, &plan, task, NULL);
        for (; (status = trm_record_reader_next(&reader, &err)) == TRM_OK; at += reader.record.len + 1) {
            assert_int_equal(reader.record.offset, at % len);
            assert_memory_equal(reader.record.data, (const char *)bytes + at % len, reader.record.len);
        }
        assert_int_equal(status, TRM_EOF);
        busy += reader.records_in > 0;
    }
    trm_record_reader_close(&reader);
    assert_int_equal(at, 2 * len);
    return busy;
}

static void the_planner_reads_a_hundredth_at_most(void **state)
{
    static uint8_t lines[LARGE_BYTES];
    for (size_t i = 0; i < sizeof lines; i++)
        lines[i] = i % 64 == 63 ? '\n' : 'A';
    size_t len = store_blocks(packed, lines, sizeof lines, 20000);
    for (unsigned i = 0; i < 3; i++) {
        plan_bytes(i ? packed : lines, i ? len : sizeof lines, i == 1 ? 0 : 4, 1500000);
        assert_in_range(disk.bytes, 1, plan.bytes / 100);
        assert_int_equal(scan_plan(&plan, &err), TRM_OK);
        assert_int_equal(scanned_again_bytes, 0);
        assert_int_equal(assert_records(lines, sizeof lines), 12);
    }
}

static void only_what_depends_on_earlier_bytes_is_scanned(void **state)
{
    plan_bytes(text, strlen(text), 1, 100);
    assert_true(plan.tasks > 2 && !plan.scan_end);
    assert_records(text, strlen(text));
    plan_bytes(text, strlen(text), 3, strlen(text));
    assert_true(plan.tasks == 2 && !plan.scan_end);
}

/* Earlier plans have no scan: their tasks begin at a record. */
static void a_plan_of_version_4_is_read_as_it_is(void **state)
{
    trm_writer out = {0};
    plan_bytes(text, strlen(text), 3, (uint64_t)7 * RECORD_BYTES);
    plan.scan_first = plan.scan_end = 0;
    trm_plan_encode(&plan, &out);
    trm_plan_close(&plan);
    assert_int_equal(out.data[4], 4);
    assert_int_equal(trm_plan_decode(&plan, out.data, out.len, &err), TRM_OK);
    assert_int_equal(plan.scan_end, 0);
    assert_int_equal(assert_records(text, strlen(text)), plan.tasks);
    trm_writer_close(&out);
}

/* The blocks hold another BGZF file as it is, so most guesses find one of its headers. */
static void a_false_header_costs_only_time(void **state)
{
    static uint8_t inner[16384];
    size_t len = trm_test_pack(TRM_BGZF, text, 240, inner, sizeof inner), newlines = 0, each = 300;
    for (size_t i = 0; i < len; i++)
        newlines += inner[i] == '\n';
    do
        inner[len++] = '\n';
    while (++newlines % 3);
    size_t outer = store_blocks(packed, inner, len, each);
    for (uint64_t split = 97; split < outer; split += 59) {
        plan_bytes(packed, outer, split % 2 ? 3 : 0, split);
        assert_int_equal(scan_plan(&plan, &err), TRM_OK);
        assert_true(split > each || scanned_again_bytes > 0);
        for (uint32_t task = 1; task < plan.tasks; task++) {
            uint64_t at = scanned_starts[task].begin % outer;
            assert_true(at % (each + 31) == 0 || at == outer - 31);
        }
        assert_true(assert_records(inner, len) > 1);
    }
}

static void the_sum_scans_what_is_missing(void **state)
{
    static trm_task_start starts[100];
    static const trm_scanned none[100];
    trm_input_stream stream = {0};
    const trm_scanner scanner = {.plan = &plan, .stream = &stream, .bytes_read = &(uint64_t){0}};
    plan_bytes(packed, trm_test_pack(TRM_BGZF, text, strlen(text), packed, sizeof packed), 3, 200);
    assert_int_equal(scan_plan(&plan, &err), TRM_OK);
    assert_int_equal(trm_scan_sum(&scanner, starts + plan.scan_first, none, &err), TRM_OK);
    for (uint32_t task = plan.scan_first; task < plan.scan_end; task++) {
        assert_int_equal(starts[task].begin, scanned_starts[task].begin);
        assert_int_equal(starts[task].lines, scanned_starts[task].lines);
    }
    trm_input_stream_destroy(&stream);
}

/* An ordinary gzip member, or a header that is not quite BGZF's, ends the chain: one task reads the rest. */
static void a_broken_chain_loses_nothing(void **state)
{
    size_t third = strlen(text) / 3, len = 0;
    for (size_t i = 0; i < 3; i++)
        len += trm_test_pack(i == 1 ? TRM_GZIP : TRM_BGZF, text + i * third, third, packed + len, 10000);
    for (uint32_t lines = 0; lines <= 3; lines += 3) {
        plan_bytes(packed, len, lines, 400);
        assert_int_equal(scan_plan(&plan, &err), TRM_OK);
        assert_in_range(assert_records(text, strlen(text)), 6, plan.tasks - 6);
    }
    len = store_blocks(packed, (const uint8_t *)text, 24, 12);
    for (unsigned i = 0; i < 16; i++) {
        packed[43 + i] ^= 1;
        plan_bytes(packed, len, 0, 43);
        packed[43 + i] ^= 1;
        assert_int_equal(scan_plan(&plan, &err), TRM_OK);
        assert_int_equal(scanned_starts[1].begin, i < 4 || i >= 10 ? len : 43);
    }
}

static void damage_ends_a_count_of_lines(void **state)
{
    size_t len = store_blocks(packed, (const uint8_t *)text, strlen(text), 50);
    packed[5 * 81 + 30] ^= 1;
    plan_bytes(packed, len, 3, 200);
    assert_int_equal(scan_plan(&plan, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "/f' is corrupt at byte"));
}

/* Two attempts must never save different starts. */
static void a_failed_read_moves_no_start(void **state)
{
    static trm_task_start good[100];
    size_t len = store_blocks(packed, (const uint8_t *)text, strlen(text), 50);
    for (unsigned i = 0; i < 3; i++) {
        plan_bytes(i ? packed : (const void *)text, i ? len : strlen(text), i == 1 ? 0 : 3, 500);
        assert_int_equal(scan_plan(&plan, &err), TRM_OK);
        memcpy(good, scanned_starts, sizeof good);
        for (long call = 0; disk.until_failure < 0; call++) {
            disk.until_failure = call;
            if (scan_plan(&plan, &err) != TRM_OK) {
                assert_non_null(strstr(err.text, "/f' cannot be read"));
                continue;
            }
            for (uint32_t task = 0; task < plan.tasks; task++)
                assert_true(good[task].begin == scanned_starts[task].begin &&
                            good[task].unpacked == scanned_starts[task].unpacked &&
                            good[task].lines == scanned_starts[task].lines);
        }
        disk.until_failure = -1;
    }
}

static void saved_starts_are_checked(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_task_start two[2];
    uint8_t *bytes;
    size_t len;
    plan_bytes(packed, store_blocks(packed, (const uint8_t *)text, strlen(text), 50), 3, 900);
    assert_true(plan.tasks == 3 && scan_plan(&plan, &err) == TRM_OK);
    assert_int_equal(trm_starts_load(two, &plan, 1, fs, tree.path, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "is missing or damaged"));
    assert_int_equal(trm_starts_save(scanned_starts + 1, &plan, fs, tree.path, &err), TRM_OK);
    for (uint32_t task = 0; task < 3; task++) {
        assert_int_equal(trm_starts_load(two, &plan, task, fs, tree.path, &err), TRM_OK);
        assert_true(two[0].unpacked == scanned_starts[task].unpacked &&
                    two[0].lines == scanned_starts[task].lines &&
                    two[1].begin == scanned_starts[task + 1].begin);
    }
    plan.crc++;
    assert_int_equal(trm_starts_load(two, &plan, 1, fs, tree.path, &err), TRM_EINPUT);
    plan.crc--;
    assert_int_equal(trm_fs_read_whole(fs, temp_tree_name(&tree, TRM_STARTS_NAME), 100, &bytes, &len, &err),
                     TRM_OK);
    for (size_t i = 0; i < 2 * len; i++) { /* a byte is another, or the file ends there */
        bytes[i / 2] ^= 1;
        temp_tree_file(&tree, TRM_STARTS_NAME, bytes, i % 2 ? len : i / 2);
        bytes[i / 2] ^= 1;
        assert_int_equal(trm_starts_load(two, &plan, 1, fs, tree.path, &err), TRM_EINPUT);
    }
    free(bytes);
}

/* ---- Whole jobs ---- */

static int map_read(trm_task *task, const trm_record *record)
{
    trm_emit_u64(task, record->data, 4, record->len == RECORD_BYTES - 1 ? record->offset : 1);
    return 0;
}

#define READS .map = map_read, .lines = 3, .value = "u"
static const trm_job copies = {WHOLE_JOB("copies"), .in = {{READS}}};
static const trm_job sorts = {WHOLE_JOB("sorts"), .in = {{READS}}, .sorted = true};
static const trm_job keeps = {WHOLE_JOB("keeps"), .in = {{READS, .fold = trm_sum}}, .out = {{.to = "reads"}},
                              .totals = {"unused"}};

static const trm_job sorts_too = {WHOLE_JOB("sorts"), .in = {{READS}}, .side = {"reads"}, .sorted = true};

static int drive(trm_driver *driver)
{
    for (unsigned round = 0; round < 2; round++) {
        trm_run(driver, &keeps);
        trm_total(driver, &keeps, 0);
    }
    trm_run(driver, &sorts_too);
    return 0;
}

static void assert_job(const trm_job *kernel, bool driven, char *input)
{
    static int (*const driver)(trm_driver *) = drive;
    char want[RECORDS * 16], got[sizeof want] = "";
    whole_job job;
    whole_job_init(&job, tree.path);
    whole_job_declare(&job, kernel);
    if (driven) {
        trm_declare(TRM_ABI, TRM_DECLARE_JOB, "keeps", NULL, &keeps);
        trm_declare(TRM_ABI, TRM_DECLARE_DRIVER, "drive", NULL, &driver);
    }
    job.spec.inputs = &input;
    job.spec.inputs_count = 1;
    job.spec.split_bytes = 170;
    if (whole_job_run(&job) != TRM_OK)
        fail_msg("%s", job.err.text);
    assert_true(job.plan.tasks > 3);
    assert_int_equal(job.stages.tasks_of[TRM_STAGE_SCAN], job.plan.tasks); /* once: each start, and the sum */
    for (uint32_t i = 0; i < job.stages.count; i++) {                      /* whatever reads files waits */
        const trm_stage *at = &job.stages.at[i];
        unsigned awaited = at->edges ? job.stages.at[at->edge[0].stage].kind : TRM_STAGE_KINDS;
        assert_true((at->kind != TRM_STAGE_MAP && at->kind != TRM_STAGE_SAMPLE) ||
                    awaited == TRM_STAGE_SPLIT ||
                    (awaited == TRM_STAGE_SCAN && !trm_stages_reads_runs(&job.stages, i)));
    }
    for (size_t i = 0, at = 0; i < RECORDS; i++)
        at += (size_t)snprintf(want + at, sizeof want - at, "@%03zu\t%zu\n", i, i * RECORD_BYTES);
    for (uint32_t part = 0; part < (kernel->sorted ? job.plan.partitions : job.plan.tasks); part++) {
        size_t len = 0, at = strlen(got);
        uint8_t *bytes = whole_job_part(&job, part, &len);
        snprintf(got + at, sizeof got - at, "%.*s", (int)len, bytes ? (char *)bytes : "");
        free(bytes);
    }
    assert_string_equal(got, want);
    whole_job_close(&job);
}

static void jobs_get_each_record_once_with_its_offset(void **state)
{
    for (unsigned i = 0; i < 3; i++) {
        size_t len = i == 1 ? store_blocks(packed, (const uint8_t *)text, strlen(text), 50) : 0;
        for (size_t at = 0; i == 2 && at < strlen(text); at += 10)
            len += trm_test_pack(TRM_ZSTD, text + at, 10, packed + len, 1000);
        char *input = len ? temp_tree_file(&tree, "f", packed, len) : temp_tree_text(&tree, "f", text);
        assert_job(&copies, false, input);
        assert_job(i == 1 ? &sorts_too : &sorts, i == 1, input);
    }
}

#define SCAN_TEST(test) cmocka_unit_test_setup_teardown(test, open_tree, close_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCAN_TEST(the_planner_reads_a_hundredth_at_most),
        SCAN_TEST(only_what_depends_on_earlier_bytes_is_scanned),
        SCAN_TEST(a_plan_of_version_4_is_read_as_it_is),
        SCAN_TEST(a_false_header_costs_only_time),
        SCAN_TEST(the_sum_scans_what_is_missing),
        SCAN_TEST(a_broken_chain_loses_nothing),
        SCAN_TEST(damage_ends_a_count_of_lines),
        SCAN_TEST(a_failed_read_moves_no_start),
        SCAN_TEST(saved_starts_are_checked),
        SCAN_TEST(jobs_get_each_record_once_with_its_offset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
