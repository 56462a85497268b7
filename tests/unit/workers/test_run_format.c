/* workers/runs: runs whose checksums are right and whose content is not, large indexes, slices, and every
 * call failing. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/runs/run_format.h"

#include "runtime/base/crc32c.h"
#include "workers/runs/run_pack.h"
#include "workers/runs/run_store.h"
#include "workers/runs/timed_fs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "tests/support/sort_case.h"

enum { HEAD = TRM_RUN_BLOCK_HEADER_BYTES, BLOCK = TRM_RUN_BLOCK_BYTES };

static trm_pack_member writes_as = {7, 3};
static trm_run_totals totals;
static trm_compress_policy policy;

static int set_up(void **state)
{
    trm_compress_policy_init(&policy, TRM_COMPRESS_ZLIB, 1, 0);
    return sort_case_begin();
}

static int tear_down(void **state)
{
    return sort_case_end();
}

static void impossible_block_headers_are_refused(void **state)
{
    /* raw, stored, records, partition, codec, kind, bins; the first two are possible */
    static const trm_block_header headers[] = {{BLOCK, BLOCK, 1, 0, 0, 2, 0}, {9, 8, 1, 0, 1, 0, 0},
                                               {0, 0, 1, 0, 0, 0, 0},         {BLOCK + 1, 8, 1, 0, 1, 0, 0},
                                               {9, 0, 1, 0, 1, 0, 0},         {9, 8, 1, 0, 0, 0, 0},
                                               {9, 10, 1, 0, 0, 0, 0},        {9, 9, 1, 0, 1, 0, 0},
                                               {9, 8, 1, 0, 3, 0, 0},         {9, 9, 1, 0, 0, 3, 0}};
    trm_block_header header;
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        trm_block_header_store(filler, &headers[i]);
        assert_int_equal(trm_block_header_load(&header, filler), i < 2);
        filler[18 + i % 2] = 1;
        assert_false(trm_block_header_load(&header, filler));
    }
}

static void impossible_segments_are_refused(void **state)
{
    /* partition, spill, offset, stored, raw, records, largest record, largest block, blocks; the first two
     * are possible */
    static const trm_segment segments[] = {{2, 1, 932, 68, 20, 10, 20, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 49, 20, 1, 2, 20, 2, 0, 0, 0},
                                           {3, 1, 0, 68, 20, 1, 2, 10, 2, 0, 0, 0},
                                           {2, 0, 0, 68, 20, 1, 2, 10, 2, 0, 0, 0},
                                           {1, 9, 0, 68, 20, 1, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 933, 68, 20, 1, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 1001, 68, 20, 1, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 48, 20, 1, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 69, 20, 1, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 68, 21, 1, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 68, 20, 0, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 68, 20, 11, 2, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 68, 20, 1, 1, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 68, 20, 1, 21, 10, 2, 0, 0, 0},
                                           {2, 1, 0, 68, 20, 1, 2, 21, 2, 0, 0, 0},
                                           {2, 1, 0, 68, BLOCK + 1, 1, 2, BLOCK + 1, 2, 0, 0, 0},
                                           {2, 1, 0, 49, 20, 1, 2, 20, 2, 0, 0, TRM_RUN_BIN_RECORDS_MAX + 1}};
    for (size_t i = 0; i < sizeof segments / sizeof *segments; i++) {
        trm_writer page = {0};
        trm_run_page reader;
        trm_run_footer footer;
        trm_segment two[] = {{2, 0, 0, 49, 20, 1, 2, 20, 2, 0, 0, 0}, segments[i]};
        trm_run_index_encode(&page, two, (trm_run_footer){.partitions = 3, .last = 3, .segments = 2});
        OK(trm_run_footer_load(page.data + page.len - TRM_RUN_END_BYTES, &footer));
        assert_true(trm_run_page_open(&reader, &footer, 0, page.data, footer.pages_bytes, 1000));
        OK(trm_run_page_next(&reader));
        assert_int_equal(trm_run_page_next(&reader), i < 2 ? TRM_OK : TRM_ECORRUPT);
        assert_memory_equal(&reader.segment, &two[i < 2], sizeof *two);
        assert_false(trm_run_page_open(&reader, &footer, 1, page.data, footer.pages_bytes, 1000));
        trm_writer_close(&page);
    }
}

static void impossible_footers_are_refused(void **state)
{
    static const uint32_t changes[][3] = {{4, 9, TRM_OK},
                                          {20, TRM_RUN_VERSION + 1, TRM_EVERSION},
                                          {20, TRM_RUN_VERSION_SORTED - 1, TRM_EVERSION},
                                          {12, 0, TRM_ECORRUPT},
                                          {16, 0, TRM_ECORRUPT},
                                          {0, UINT32_MAX, TRM_ECORRUPT}};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        trm_writer run = {0};
        trm_run_index index;
        trm_run_index_encode(&run, NULL, (trm_run_footer){.partitions = 1, .last = 1});
        uint8_t *footer = run.data + run.len - TRM_RUN_FOOTER_BYTES;
        trm_store_u32(footer + changes[i][0], changes[i][1]);
        trm_store_u32(footer + 24, trm_crc32c(0, footer, 24));
        assert_int_equal(trm_run_index_load(&index, nth_fs(),
                                            temp_tree_file(&own_dir, "run", run.data, run.len), 0, 0, &err),
                         changes[i][2]);
        trm_writer_close(&run);
    }
}

/* Reads a segment with a buffer of exactly the size that it asks for. */
static trm_status read_segment(const trm_segment_at *at, uint64_t *records)
{
    trm_block_reader shared;
    trm_segment_reader reader;
    trm_file *file;
    size_t bytes = trm_segment_buffer_bytes(&at->segment);
    trm_status status = trm_block_reader_init(&shared, &policy, ticks_ns, &err);
    if (status != TRM_OK)
        return status;
    status = nth_open(nth_fs(), at->path, TRM_FS_READ, &file, &err);
    if (status == TRM_OK) {
        trm_store_u64(arena.base + bytes, UINT64_MAX);
        trm_segment_reader_init(&reader, at, file, &shared, arena.base, bytes);
        for (*records = 0; (status = trm_segment_next(&reader, &err)) == TRM_OK; ++*records)
            assert_true(reader.key + reader.key_len + (reader.spread ? 0 : reader.value_len) + 16 <=
                        arena.base + bytes);
        assert_true(trm_load_u64(arena.base + bytes) == UINT64_MAX);
        nth_close(file);
    }
    trm_block_reader_close(&shared);
    return status == TRM_EOF ? TRM_OK : status;
}

static void blocks_that_do_not_fit_together_are_refused(void **state)
{
    /* A block is its kind and its bytes. z: said to be compressed; p: of another partition. */
    static const struct {
        const char *blocks[3];
        int cut;
        uint64_t records;
        const char *why;
    } cases[] = {
        {{"1\1\3k", "2ab", "2c"}, 0, 1, NULL},
        {{"1\1\3k", "2ab"}, 0, 1, "cut off"},
        {{"1\1\3k", "2abcd"}, 0, 1, "large value is damaged"},
        {{"1\1\3k", "0abc"}, 0, 1, "large value is damaged"},
        {{"1\1\3kx", "2abc"}, 0, 0, "record is damaged"},
        {{"2\1\1kv"}, 0, 0, "no head"},
        {{"0\1\2kv"}, 0, 0, "record is damaged"},
        {{"0\1\1kv\1\2kv"}, 0, 1, "record is damaged"},
        {{"0\1\1kv\1"}, 0, 1, "record is damaged"},
        {{"0\1\1kv\1\1kv\1\1kv"}, 0, 2, "record is damaged"},
        {{"0\1\1kv"}, 0, 1, "records are missing"},
        {{"0\1\1kv"}, 1, 0, "invalid block header"},
        {{"0\1\1kv"}, -9, 0, "end of file"},
        {{"p\1\1kv"}, 0, 0, "invalid block header"},
        {{"0\1\12k0123456789"}, 0, 0, "invalid block header"},
        {{"z\1\1kv"}, 0, 0, "does not decompress"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t run[200];
        size_t len = 0;
        uint64_t records;
        for (size_t k = 0; k < 3 && cases[i].blocks[k]; k++) {
            const char *block = cases[i].blocks[k];
            uint32_t n = (uint32_t)strlen(block + 1);
            memcpy(run + len + HEAD, block + 1, n);
            trm_block_header_store(
                run + len, &(trm_block_header){n + (*block == 'z'), n, 1, *block == 'p', *block == 'z',
                                               *block < 'a' ? (uint8_t)(*block - '0') : 0, 0});
            len += HEAD + n;
        }
        trm_segment_at at = {.path = temp_tree_file(&own_dir, "run", run, len),
                             .segment = {.stored_bytes = (uint64_t)((int)len - cases[i].cut),
                                         .records = i ? 2 : 1,
                                         .block_bytes_max = 12}};
        assert_int_equal(read_segment(&at, &records), i ? TRM_ECORRUPT : TRM_OK);
        if (records != cases[i].records || (i && !strstr(err.text, cases[i].why)))
            fail_msg("case %zu: %s", i, err.text);
    }
}

/* One record per segment; its value is the start of `filler`. */
static trm_status write_run(trm_compress_policy *how, uint32_t spills, uint32_t partitions, size_t value_len)
{
    trm_run_writer *writer = NULL;
    trm_status status = trm_run_writer_create(&writer, nth_fs(), how, ticks_ns, &err);
    if (status == TRM_OK)
        status = trm_run_writer_open(writer, "run", writes_as.task, writes_as.attempt, partitions, &err);
    for (uint32_t i = 0; i < spills * partitions && status == TRM_OK; i++) {
        status = trm_run_writer_segment(writer, i / partitions, i % partitions, false, &err);
        if (status == TRM_OK)
            status = trm_run_writer_put(writer, &i, 4, filler, value_len, &err);
    }
    if (status == TRM_OK && (status = trm_run_writer_finish(writer, &totals, &err)) != TRM_OK)
        assert_false(exists("run") || trm_run_writer_is_open(writer));
    trm_run_writer_destroy(writer);
    return status;
}

/* The index fits behind the data in the writer's buffer, fits only alone, or does not fit. */
static void an_index_of_any_size_is_written_and_only_its_pages_are_read(void **state)
{
    static const uint32_t sizes[] = {1, 64, 65, 18000, 80000};
    for (size_t i = 0; i < 5; i++) {
        struct stat about;
        trm_segment_at at;
        uint64_t records;
        for (nth_begin(); nth_next();) {
            unlink("run");
            trm_status status = write_run(&policy, 1, sizes[i], 1);
            assert_true(status == nth_stop() && exists("run") == (status == TRM_OK) && nth.held == 0);
        }
        OK(stat("run", &about));
        assert_int_equal(totals.file_bytes, about.st_size);
        assert_true(totals.raw_bytes == 7 * sizes[i] && totals.stored_bytes == (HEAD + 7) * sizes[i]);
        for (uint32_t partition = 0; partition < sizes[i]; partition += 1 + sizes[i] / 100) {
            nth.bytes_read = nth.reads = 0;
            assert_int_equal(segments_of("run", partition, partition + 1, &at, 1), 1);
            assert_true(nth.reads <= 3 && nth.bytes_read < 2900);
        }
        OK(read_segment(&at, &records));
    }
    OK(write_run(NULL, 2, 33000, 0)); /* not even the directory is within the first read */
    for (nth_begin(); nth_next();) {
        trm_run_index index = {0};
        trm_status status = trm_run_index_load(&index, nth_fs(), "run", 32, 34, &err);
        assert_true(status == nth_stop() && index.count == (status == TRM_OK ? 4 : 0));
        trm_run_index_close(&index);
    }
}

static void a_slice_is_a_run_of_its_partitions(void **state)
{
    static const uint32_t ranges[][2] = {{0, 4}, {0, 3}, {1, 4}, {2, 3}};
    trm_file *file;
    trm_run_slice slice = {0};
    trm_segment_at all[280];
    uint64_t records;
    OK(write_run(NULL, 70, 4, 5)); /* a page has only one partition */
    OK(nth_open(nth_fs(), "run", TRM_FS_READ, &file, &err));
    for (size_t i = 0; i < 4; i++) {
        for (nth_begin(); nth_next();) {
            trm_run_slice_close(&slice);
            trm_status status = trm_run_slice_open(&slice, file, "run", ranges[i][0], ranges[i][1], &err);
            if (status == TRM_OK)
                status = trm_run_slice_read(&slice, file, 0, filler, slice.total_bytes, &err);
            assert_int_equal(status, nth_stop());
        }
        assert_true(slice.task == 7 && slice.attempt == 3 && slice.partitions == 4);
        size_t count =
            segments_of(temp_tree_file(&own_dir, "slice", filler, slice.total_bytes), 0, 4, all, 280);
        assert_int_equal(count, 70 * (ranges[i][1] - ranges[i][0]));
        while (count--)
            assert_true(all[count].segment.spill == count % 70 &&
                        read_segment(&all[count], &records) == TRM_OK);
    }
    OK(truncate("run", 100));
    assert_int_equal(trm_run_slice_read(&slice, file, 0, filler, 100, &err), TRM_ECORRUPT);
    trm_run_slice_close(&slice);
    nth_close(file);
}

static trm_status pack_two(const trm_pack_member *other, size_t budget, uint64_t most)
{
    trm_run_pack pack;
    trm_run_pack_init(&pack, 1, 3, budget);
    trm_status status =
        trm_run_pack_add(&pack, nth_fs(), "run", &(trm_pack_member){7, 3}, 1, UINT64_MAX, &err);
    if (status == TRM_OK)
        status = trm_run_pack_add(&pack, nth_fs(), "other", other, 1, most, &err);
    if (status == TRM_OK)
        status = trm_run_pack_save(&pack, nth_fs(), "pack", &err);
    trm_run_pack_close(&pack);
    return status;
}

static void a_pack_has_the_segments_of_its_members_in_order(void **state)
{
    const trm_pack_member other = {5, 1};
    const uint64_t bytes = 2 * 2 * (HEAD + 11); /* of each run in two partitions */
    trm_segment_at all[8];
    uint64_t records;
    writes_as = other;
    OK(write_run(NULL, 2, 4, 5) || rename("run", "other"));
    writes_as = (trm_pack_member){7, 3};
    OK(write_run(NULL, 2, 4, 5));
    assert_int_equal(pack_two(&other, 4096, bytes - 1), TRM_ELIMIT);
    assert_int_equal(pack_two(&other, 2 * (bytes + 4 * TRM_RUN_INDEX_ENTRY_BYTES), bytes), TRM_AGAIN);
    assert_int_equal(pack_two(&(trm_pack_member){5, 2}, 4096, bytes), TRM_ECORRUPT);
    for (nth_begin(); nth_next();) {
        unlink("pack");
        trm_status status = pack_two(&other, 4096, bytes);
        assert_true(status == nth_stop() && exists("pack") == (status == TRM_OK) && nth.held == 0);
    }
    assert_int_equal(segments_of("pack", 0, 4, all, 8), 8);
    for (unsigned i = 0; i < 8; i++) {
        assert_true(all[i].segment.partition == 1 + i / 4 && all[i].segment.spill == i % 2);
        assert_true(i % 4 < 2 ? all[i].task == 5 && all[i].attempt == 1
                              : all[i].task == 7 && all[i].attempt == 3);
        OK(read_segment(&all[i], &records));
    }
    OK(rename("pack", "other") || pack_two(&other, 4096, bytes)); /* its copy of task 7 is left out */
    assert_int_equal(segments_of("pack", 0, 4, NULL, 0), 8);
}

/* Blocks that shrink a lot, a little and not at all follow each other. */
static void compression_is_decided_and_timed_block_by_block(void **state)
{
    trm_segment_at at;
    uint64_t records, before_ns = trm_timed_fs_times()->compress_ns;
    memset(filler, 0, BLOCK + 8000);
    memset(filler + 2 * BLOCK, 0, 2000); /* too little gain */
    memset(filler + 3 * BLOCK, 0, BLOCK);
    nth.writes = 0;
    OK(write_run(&policy, 1, 1, sizeof filler));
    assert_true(policy.blocks_no_gain == 2 && policy.zlib.ratio > 2 &&
                policy.first_bytes_s == (double)totals.file_bytes * 1e6 && nth.writes == 1);
    segments_of("run", 0, 1, &at, 1);
    OK(read_segment(&at, &records));
    assert_true(policy.zlib.decompress_bytes_s == BLOCK * 1e6);
    assert_int_equal(trm_timed_fs_times()->compress_ns - before_ns, (5 + 3) * 1000);
    for (nth_begin(); nth_next();) {
        trm_status status = read_segment(&at, &records);
        assert_true(is_injected(status));
    }

    for (size_t i = 0; i < 30000; i++)
        filler[i] = (uint8_t)('a' + i * i / 977 % 7);
    OK(write_run(&policy, 1, 1, 30000));
    uint64_t fastest = totals.stored_bytes;
    trm_compress_policy_init(&policy, TRM_COMPRESS_ZLIB, 9, 0);
    OK(write_run(&policy, 1, 1, 30000));
    assert_true(totals.stored_bytes < fastest);

    trm_compress_policy_init(&policy, TRM_COMPRESS_ZSTD, 1, 0);
    OK(write_run(&policy, 1, 1, 30000));
    segments_of("run", 0, 1, &at, 1);
    OK(read_segment(&at, &records));
    assert_true(totals.stored_bytes < 10000 && policy.zstd.decompress_bytes_s > 0);
}

static void a_new_run_does_not_change_the_file_that_had_its_name(void **state)
{
    OK(write_run(NULL, 1, 3, 1));
    OK(link("run", "replica"));
    OK(write_run(NULL, 1, 2, 1));
    assert_int_equal(segments_of("replica", 0, 9, NULL, 0), 3);
}

static void names_are_whole_or_refused(void **state)
{
    char name[32];
    OK(trm_run_name("s", 1ull << 32, 2, 3, name, 24));
    assert_string_equal(name, "s/m2.e4294967296.a3.run");
    assert_int_equal(trm_run_name("s", 1ull << 32, 2, 3, name, 23), TRM_ELIMIT);
    OK(trm_reduce_list_name("s", 1, 2, 3, name, sizeof name));
    assert_string_equal(name, "s/r2.e1.a3.in");
    OK(trm_executor_scratch_name("s", 4, name, 5));
    assert_string_equal(name, "s/x4");
    assert_int_equal(trm_executor_scratch_name("s", 4, name, 4), TRM_ELIMIT);
}

static trm_status put_in_space(trm_run_writer *to)
{
    trm_run_space space;
    trm_status status = trm_run_writer_reserve(to, 4, &space, &err);
    if (status != TRM_OK)
        return status;
    trm_store_u32(space.at, 1 | 1 << 8 | 'k' << 16 | 'v' << 24);
    trm_run_writer_commit(to, &(trm_run_space){space.at + 4, space.end, 1, 4});
    return TRM_OK;
}

static trm_status cannot_remove(trm_fs *fs, const char *path, trm_err *why)
{
    return TRM_EIO;
}

static void a_writer_starts_afresh_after_any_failure(void **state)
{
    trm_fs_ops ops = *nth_fs()->ops;
    trm_fs fs = {&ops};
    trm_run_writer *writer;
    trm_segment_at at;
    uint64_t records;
    OK(trm_run_writer_create(&writer, &fs, NULL, NULL, &err));
    for (nth_begin(); nth_next();) {
        trm_status status = trm_run_writer_open(writer, "run", 0, 0, 1, &err);
        if (status == TRM_OK)
            status = trm_run_writer_put_key(writer, "k", 1, 1000000, &err);
        for (int i = 0; i < 10 && status == TRM_OK; i++)
            status = trm_run_writer_put_value(writer, filler, 100000, &err);
        if (status == TRM_OK)
            status = put_in_space(writer);
        assert_int_equal(status, nth_stop());
        if (trm_run_writer_is_open(writer))
            trm_run_writer_abort(writer);
        OK(trm_run_writer_open(writer, "run", 0, 0, 1, &err) || put_in_space(writer) ||
           trm_run_writer_finish(writer, &totals, &err));
        assert_true(segments_of("run", 0, 1, &at, 1) == 1 && totals.records == 1 &&
                    at.segment.record_bytes_max == 4);
        OK(read_segment(&at, &records));
    }
    ops.remove = cannot_remove; /* the old file must not be overwritten in place */
    assert_int_equal(trm_run_writer_open(writer, "run", 0, 0, 1, &err), TRM_EIO);
    trm_run_writer_destroy(writer);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(impossible_block_headers_are_refused),
        TEST(impossible_segments_are_refused),
        TEST(impossible_footers_are_refused),
        TEST(blocks_that_do_not_fit_together_are_refused),
        TEST(an_index_of_any_size_is_written_and_only_its_pages_are_read),
        TEST(a_slice_is_a_run_of_its_partitions),
        TEST(a_pack_has_the_segments_of_its_members_in_order),
        TEST(compression_is_decided_and_timed_block_by_block),
        TEST(a_new_run_does_not_change_the_file_that_had_its_name),
        TEST(names_are_whole_or_refused),
        TEST(a_writer_starts_afresh_after_any_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
