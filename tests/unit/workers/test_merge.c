/* workers/sort/merge: the cost of its passes, whom it blames for damage, and every call failing. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/sort/merge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <limits.h>

#include "tests/support/sort_case.h"

enum { RUNS_MAX = 40, BLOCK = TRM_RUN_BLOCK_BYTES, HALF = BLOCK / 2 };
typedef enum reading { VALUES, KEYS } reading;

static trm_merge *merge;
static trm_merge_options options;
static trm_merge_stats stats;
static trm_run_writer *writer;
static trm_segment_at runs[RUNS_MAX];
static char names[RUNS_MAX][12];
static uint32_t count;
static size_t bytes_seen, values_seen;

static int set_up(void **state)
{
    OK(sort_case_begin());
    merge = NULL;
    count = 0;
    options = (trm_merge_options){.fs = nth_fs(),
                                  .arena = arena,
                                  .scratch_dir = "scratch",
                                  .value_bytes_max = 1 << 20,
                                  .order = &plain,
                                  .combine_context = &joining};
    return trm_run_writer_create(&writer, nth_fs(), NULL, NULL, &err);
}

static int tear_down(void **state)
{
    trm_merge_destroy(merge);
    trm_run_writer_destroy(writer);
    return sort_case_end();
}

static void begin_run(void)
{
    snprintf(names[count], sizeof names[0], "%u", count);
    OK(trm_run_writer_open(writer, names[count], count, 5, 1, &err));
}

static void end_run(void)
{
    OK(trm_run_writer_finish(writer, NULL, &err));
    segments_of(names[count], 0, 1, &runs[count], 1);
    count++;
}

/* Keys and values are the start of `filler`. */
static void add_runs(unsigned more, unsigned pairs, size_t key_len, size_t value_len)
{
    for (; more--; end_run()) {
        begin_run();
        for (unsigned i = 0; i < pairs; i++)
            OK(trm_run_writer_put(writer, filler, key_len, filler, value_len, &err));
    }
}

/* As under `ulimit -n descriptors`. */
static trm_status create(rlim_t descriptors)
{
    struct rlimit before;
    trm_merge_destroy(merge);
    merge = NULL;
    OK(getrlimit(RLIMIT_NOFILE, &before) ||
       setrlimit(RLIMIT_NOFILE, &(struct rlimit){descriptors, before.rlim_max}));
    trm_status status = trm_merge_create(&merge, &options, &err);
    OK(setrlimit(RLIMIT_NOFILE, &before));
    return status;
}

typedef struct seen_pair {
    const void *key, *value;
    size_t key_len, value_len;
} seen_pair;

static void see(const seen_pair *pair)
{
    assert_true(!memcmp(pair->key, filler, pair->key_len) &&
                (options.fold[0] || !memcmp(pair->value, filler, pair->value_len)));
    bytes_seen += pair->value_len;
    values_seen++;
}

static trm_status read_all(reading how)
{
    trm_group *group;
    seen_pair pair;
    bytes_seen = values_seen = 0;
    nth.files_max = 0;
    trm_status status = trm_merge_open(merge, "r", runs, count, &err);
    assert_true(status == TRM_OK ? names_in("scratch") <= 16 : names_in("scratch") == 0 && nth.files == 0);
    while (status == TRM_OK && (status = trm_merge_next(merge, &group, &err)) == TRM_OK) {
        pair = (seen_pair){.key = group->key, .key_len = group->key_len};
        while (how == VALUES &&
               (status = trm_group_next(group, &pair.value, &pair.value_len, &err)) == TRM_OK)
            see(&pair);
        status = status == TRM_EOF ? TRM_OK : status;
    }
    assert_true(status != TRM_EOF || nth.files == 0);
    trm_merge_stats_get(merge, &stats);
    trm_merge_close(merge);
    assert_true(names_in("scratch") == 0 && nth.files == 0);
    return status == TRM_EOF ? TRM_OK : status;
}

/* Each way to read, then a combiner that reads all, one that does not, and a fold; with one pass. */
enum { KINDS = 5 };
static reading prepare(int kind)
{
    count = 0;
    options.combine[0] = kind == 2 || kind == 3 ? join : NULL;
    joining.drops = kind == 3;
    options.fold[0] = kind == 4 ? &adding : NULL;
    for (unsigned i = 0; i < 5; i++)
        if (kind == 4)
            add_runs(1, 2, HALF - i, 8);
        else
            add_runs(1, i % 2 ? 1 : 2, 9 + i, i % 2 ? BLOCK + 1 : HALF);
    return kind < 2 ? (reading)kind : VALUES;
}

static void any_call_may_fail(void **state)
{
    for (int kind = 0; kind < KINDS; kind++) {
        reading how = prepare(kind);
        for (nth_begin(); nth_next();) {
            trm_status status = create(8);
            status = status == TRM_OK ? read_all(how) : status;
            assert_true(is_injected(status));
            assert_true(!merge || !trm_merge_lost(merge) || status == TRM_ECORRUPT);
        }
        assert_true(stats.passes == 1 && stats.groups == 5u - joining.drops);
    }
}

static void flip(const char *path, uint64_t at)
{
    uint8_t byte;
    int fd = open(path, O_RDWR);
    assert_int_equal(pread(fd, &byte, 1, (off_t)at), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, (off_t)at), 1);
    close(fd);
}

static void blames(uint32_t task, trm_status wanted, reading how)
{
    assert_int_equal(read_all(how), wanted);
    assert_non_null(trm_merge_lost(merge));
    assert_int_equal(trm_merge_lost(merge)->task, task);
}

static void the_damaged_input_is_named_wherever_it_is_read(void **state)
{
    for (int kind = 0; kind < KINDS; kind++) {
        reading how = prepare(kind);
        OK(create(8));
        for (uint32_t i = 0; i < count; i++) {
            for (int end = 0; end < 2; end++) {
                flip(names[i], end ? runs[i].segment.stored_bytes - 1 : 30);
                blames(i, TRM_ECORRUPT, how);
                flip(names[i], end ? runs[i].segment.stored_bytes - 1 : 30);
            }
            runs[i].path = "gone";
            blames(i, TRM_ELOST, how);
            assert_non_null(strstr(err.text, "(attempt 5)"));
            runs[i].path = names[i];
        }
        OK(read_all(how));
        assert_null(trm_merge_lost(merge));
    }
    add_runs(1, 1, 3, 7); /* not the fold's size */
    blames(5, TRM_ECORRUPT, VALUES);
}

static void no_input_is_blamed_for_a_damaged_pass(void **state)
{
    trm_group *group;
    trm_status status;
    add_runs(5, 2, 1, HALF);
    OK(create(8));
    OK(trm_merge_open(merge, "r", runs, count, &err));
    OK(truncate("scratch/r.p0.merge", BLOCK));
    while ((status = trm_merge_next(merge, &group, &err)) == TRM_OK)
        continue;
    assert_true(status == TRM_ECORRUPT && !trm_merge_lost(merge));
    OK(read_all(VALUES)); /* without a close in between */
    assert_int_equal(values_seen, 10);
}

/* At most four are open. Of n equal runs, this many must be copied. */
static void passes_copy_as_little_as_they_can(void **state)
{
    static const unsigned copied[] = {0, 0, 0, 0, 0, 2, 3, 4, 6, 7, 8, 10, 11, 12, 14, 15, 16};
    OK(create(3));
    while (count < 16) {
        add_runs(1, 2, 1, HALF);
        OK(read_all(VALUES));
        uint64_t each = runs[0].segment.stored_bytes;
        assert_int_equal(stats.pass_stored_bytes, copied[count] * each);
        assert_int_equal(stats.stored_bytes_read, (count + copied[count]) * each);
        assert_true(stats.records_in == 2 * count && values_seen == 2 * count && stats.groups == 1 &&
                    nth.files_max <= 5);
    }
}

static void a_pass_takes_the_smallest_neighbours(void **state)
{
    for (const char *pairs = "425324"; *pairs; pairs++)
        add_runs(1, (unsigned)(*pairs - '0'), 1, HALF);
    OK(create(10));
    OK(read_all(KEYS));
    assert_int_equal(stats.pass_stored_bytes / HALF, 3 + 2);
}

static void small_segments_and_shared_files_need_no_descriptors(void **state)
{
    add_runs(RUNS_MAX, 3, 1, 10);
    OK(create(8));
    OK(read_all(VALUES));
    assert_true(stats.passes == 0 && nth.files_max == 1);
    count = 0;
    add_runs(1, 2, 1, HALF);
    for (; count < 4; count++)
        runs[count] = runs[0];
    OK(read_all(VALUES));
    assert_true(values_seen == 8 && nth.files_max == 1);
}

static void a_record_of_any_accepted_size_is_merged(void **state)
{
    OK(create(100));
    for (size_t len = BLOCK - 7; len <= BLOCK + 1; len++, count = 0) {
        add_runs(1, 2, 1, len);
        OK(read_all(VALUES));
        assert_int_equal(bytes_seen, 2 * len);
    }
    size_t most = trm_value_bytes_max(UINT64_MAX, arena.bytes);
    add_runs(12, 1, 1, 10); /* many fit at the start, and few after them */
    add_runs(7, 1, 2, BLOCK - 6);
    add_runs(2, 1, TRM_KEY_BYTES_MAX, most);
    OK(read_all(VALUES));
    assert_true(bytes_seen == 120 + 7 * (BLOCK - 6) + 2 * most && stats.groups == 3);
    count -= 2; /* the room for large values is free again */
    OK(read_all(VALUES));
    assert_int_equal(stats.passes, 0);
}

static void a_combiner_in_a_pass_has_bounds(void **state)
{
    add_runs(7, 7, 1, 20000);
    options.combine[0] = join;
    for (uint64_t limit = 39999; limit < 1000000; limit = limit * 3 + 3) {
        options.value_bytes_max = limit;
        OK(create(8));
        OK(read_all(VALUES));
        assert_true(bytes_seen == 49 * 20000 && joining.bytes_max == limit / 2 / 20000 * 20000);
    }
    joining.extra = 200000;
    assert_int_equal(read_all(VALUES), TRM_ERECORD);
    options.value_bytes_max = 1 << 20;
    joining.extra = 250000;
    OK(create(8));
    assert_true(read_all(VALUES) == TRM_ERECORD && strstr(err.text, "--memory"));
    joining.status = TRM_EKERNEL;
    assert_int_equal(read_all(VALUES), TRM_EKERNEL);
    joining.drops = true; /* the pass leaves no run */
    OK(read_all(VALUES));
    assert_int_equal(values_seen, 3 * 7);
}

/* Source 0 is combined, by a combiner that reads one value; source 1 is a data set, which is folded. */
static void a_combiner_skips_only_the_values_of_its_source(void **state)
{
    static uint8_t key[TRM_KEY_BYTES_MAX];
    trm_shape shape = {.sources = 2, .key = {.text = true}};
    trm_key_order order;
    trm_run_totals totals;
    trm_key_order_init(&order, &shape, true);
    for (; count < 3; end_run()) {
        begin_run();
        for (size_t i = 0; i < 6; i++)
            OK(trm_run_writer_put(writer, key, trm_key_encode(&order, 0, "abc", 1 + i / 2, NULL, key), filler,
                                  8, &err));
    }
    runs[0].data = runs[2].data = 2;
    options.order = &order;
    options.combine[0] = join;
    options.fold[1] = &adding;
    joining.drops = true;
    OK(create(8));
    begin_run();
    OK(trm_merge_open(merge, "r", runs, count, &err) || trm_merge_write(merge, writer, &err));
    trm_merge_close(merge);
    OK(trm_run_writer_finish(writer, &totals, &err));
    assert_true(totals.records == 3 && joining.calls == 3);
}

static void passes_follow_the_compression_policy(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_ZLIB, 1, 0);
    options.policy = &policy;
    options.now_ns = ticks_ns;
    add_runs(5, 140, 1, 1000);
    OK(create(8));
    OK(read_all(VALUES));
    assert_true(stats.pass_stored_bytes < 20000 && policy.zlib.compress_bytes_s > 0 &&
                policy.zlib.decompress_bytes_s > 0);
}

static void a_merge_cleans_up_when_it_is_destroyed_or_its_path_is_too_long(void **state)
{
    static char path[PATH_MAX - 5];
    add_runs(5, 2, 1, HALF);
    OK(create(8) || trm_merge_open(merge, "r", runs, count, &err));
    options.scratch_dir = memset(path, 'p', sizeof path - 1);
    OK(create(8));
    assert_true(read_all(KEYS) != TRM_OK && strstr(err.text, "the path of a scratch file"));
}

static void folded_keys_differ_in_any_byte_or_in_length(void **state)
{
    static const size_t lengths[] = {1, 2, 8, 9, 9, 17, 17};
    static const char keys[][18] = {
        "a", "a", "a", "a", "a\0\0\0\0\0\0\0b", "bbbbbbbbbbbbbbbba", "bbbbbbbbbbbbbbbbb"};
    trm_group *group;
    const void *value;
    size_t len;
    for (; count < 3; end_run()) {
        begin_run();
        for (size_t i = 0; i < 7; i++)
            OK(trm_run_writer_put(writer, keys[i], lengths[i], &(uint64_t){i << count}, 8, &err));
    }
    options.fold[0] = &adding;
    OK(create(8) || trm_merge_open(merge, "r", runs, count, &err));
    for (size_t i = 0; i < 7; i++) {
        OK(trm_merge_next(merge, &group, &err) || trm_group_next(group, &value, &len, &err));
        assert_true(group->key_len == lengths[i] && trm_load_u64(value) == 7 * i);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(any_call_may_fail),
        TEST(the_damaged_input_is_named_wherever_it_is_read),
        TEST(no_input_is_blamed_for_a_damaged_pass),
        TEST(passes_copy_as_little_as_they_can),
        TEST(a_pass_takes_the_smallest_neighbours),
        TEST(small_segments_and_shared_files_need_no_descriptors),
        TEST(a_record_of_any_accepted_size_is_merged),
        TEST(a_combiner_in_a_pass_has_bounds),
        TEST(a_combiner_skips_only_the_values_of_its_source),
        TEST(passes_follow_the_compression_policy),
        TEST(a_merge_cleans_up_when_it_is_destroyed_or_its_path_is_too_long),
        TEST(folded_keys_differ_in_any_byte_or_in_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
