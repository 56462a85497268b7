/* workers/sort/collector: its limits and counters, combiners, merged spills, and every call failing. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/sort/collector.h"

#include "workers/sort/pair_buffer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <limits.h>
#include <sys/mman.h>

#include "tests/support/sort_case.h"
#include "jobs/model/stages/split_points.h"

static trm_collector *collector;
static trm_collector_options options;
static trm_collector_stats stats;
static trm_compress_policy policy;

static int set_up(void **state)
{
    OK(sort_case_begin());
    collector = NULL;
    options = (trm_collector_options){.fs = nth_fs(),
                                      .arena = arena,
                                      .partitions = 1,
                                      .record_bytes_max = 1 << 20,
                                      .merge_bytes = arena.bytes,
                                      .order = {&plain, &plain},
                                      .combine_context = &joining,
                                      .scratch_dir = "scratch",
                                      .now_ns = ticks_ns,
                                      .seed = 0x9e3779b97f4a7c15u};
    return 0;
}

static int tear_down(void **state)
{
    trm_collector_destroy(collector);
    return sort_case_end();
}

static void begin_again(void)
{
    OK(trm_collector_begin(collector, "run", 7, 3, &err));
}

static void begin(void)
{
    trm_collector_destroy(collector);
    OK(trm_collector_create(&collector, &options, &err));
    begin_again();
}

static trm_status add(const char *key, size_t value_len)
{
    return trm_collector_add(collector, key, strlen(key), filler, value_len, &err);
}

static trm_status finish(void)
{
    return trm_collector_finish(collector, &stats, &err);
}

/* Spills of every kind: of pairs, of one large pair, and of a table that is full of long keys or of short
 * ones. */
static trm_status collect(void)
{
    trm_status status = trm_collector_begin(collector, "run", 7, 3, &err);
    for (size_t i = 0; status == TRM_OK && i < (options.fold[0] ? 5700 : 8); i++)
        status = options.fold[0]
                     ? trm_collector_add(collector, filler + i, i < 10 ? 60000 : 6, filler, 8, &err)
                     : add(i % 4 ? "a" : "b", i == 3  ? 270000
                                              : i > 4 ? 130000
                                                      : 300);
    if (status == TRM_OK)
        return finish();
    trm_collector_abort(collector);
    return status;
}

static void any_call_may_fail(void **state)
{
    options.pairs_first = 2;
    for (int kind = 0; kind < 3; kind++) {
        options.spills_max = 1;
        options.combine = kind == 1 ? join : NULL;
        options.fold[0] = kind == 2 ? &adding : NULL;
        options.data_sets = kind == 2 ? 2 : 0;
        options.scratch_dir = kind == 2 ? NULL : "scratch";
        begin();
        OK(collect());
        trm_collector_stats wanted = stats;
        assert_true(stats.run.spills >= 3);
        for (nth_begin(); nth_next();) {
            trm_collector_destroy(collector);
            collector = NULL;
            unlink("run");
            assert_int_equal(nth.held, 0);
            trm_status status = trm_collector_create(&collector, &options, &err);
            status = status == TRM_OK ? collect() : status;
            assert_true(is_injected(status));
            assert_true(exists("run") == (status == TRM_OK) && names_in("scratch") == 0 && nth.files == 0);
            if (collector)
                OK(collect()); /* the next attempt is not affected */
            assert_true(stats.bytes_in == wanted.bytes_in && stats.run.raw_bytes == wanted.run.raw_bytes);
        }
    }
}

/* The spill is larger than the writer's buffer, so that writes fail in the middle of it. */
static void a_write_may_fail_within_a_spill(void **state)
{
    for (int kind = 0; kind < 3; kind++) {
        options.combine = kind == 1 ? join : NULL;
        options.fold[0] = kind == 2 ? &adding : NULL;
        begin();
        for (nth_begin(); nth_next();) {
            trm_status status = trm_collector_begin(collector, "run", 7, 3, &err);
            for (size_t i = 0; i < 15 && status == TRM_OK; i++)
                status = trm_collector_add(collector, filler + i, 60000, filler, 8, &err);
            status = status == TRM_OK ? finish() : status;
            assert_true(is_injected(status));
        }
    }
}

static void an_attempt_counts_only_its_own_pairs(void **state)
{
    options.data_sets = 2;
    options.fold[1] = &adding;
    options.pairs_first = 1;
    begin();
    for (int round = 0; round < 4; round++) {
        begin_again(); /* also after an attempt that was not ended */
        for (int i = 0; i < 1 + 3 + 7; i++)
            OK(add("abc", 2));
        trm_collector_turn_to(collector, 1);
        for (int i = 0; i < 100; i++)
            OK(add(i % 10 ? "short" : "seventeen letters", 8));
        if (round == 1)
            continue;
        OK(finish());
        assert_int_equal(stats.records_in, 111);
        assert_int_equal(stats.bytes_in, 11 * 5 + 90 * 13 + 10 * 25);
        assert_true(stats.run.records == 13 && stats.run.spills == 4 && stats.sort_ns == 4000);
    }
}

static void spills_are_merged_above_the_limit(void **state)
{
    options.pairs_first = 1;
    options.spills_max = 3;
    options.combine = join;
    begin();
    for (unsigned round = 0; round < 4; round++, begin_again()) {
        trm_segment_at at;
        for (unsigned i = 0; i < 11 + round % 2; i++)
            OK(add("k", 1));
        OK(finish());
        assert_int_equal(stats.run.spills, 3 + round % 2);
        assert_int_equal(stats.run.records, round % 2 ? 1 : 3);
        assert_int_equal(segments_of("run", 0, 1, &at, 1), stats.run.records);
        assert_true(at.task == 7 && at.attempt == 3 && at.segment.spill == 0);
    }
    options.spills_max = 0;
    for (unsigned spills = TRM_COLLECTOR_SPILLS_MAX; spills <= TRM_COLLECTOR_SPILLS_MAX + 1; spills++) {
        begin();
        for (unsigned i = 0; i < spills; i++)
            OK(add("k", arena.bytes / 4));
        assert_int_equal(names_in("scratch"), spills - TRM_COLLECTOR_SPILLS_MAX);
    }
}

/* The index is in memory. */
static void a_run_with_many_segments_is_set_aside_early(void **state)
{
    options.partitions = TRM_PARTITIONS_MAX;
    begin();
    for (uint32_t i = 0; i < 60000; i++)
        OK(trm_collector_add(collector, &i, 4, "", 0, &err));
    assert_int_equal(names_in("scratch"), 1);
}

static void merged_spills_are_folded_and_leave_a_clean_table(void **state)
{
    options.order[0] = &marked;
    options.fold[0] = &adding;
    options.source = options.spills_max = 1;
    begin();
    for (int round = 0; round < 2; round++, begin_again()) {
        for (uint32_t i = 0; i < 30000; i++) {
            static uint8_t key[TRM_KEY_BYTES_MAX];
            size_t len = trm_key_encode(&marked, 1, filler + i % 15000, i % 15000 ? 6 : 20, NULL, key);
            OK(trm_collector_add(collector, key, len, filler, 8, &err));
        }
        OK(finish());
        assert_true(stats.run.records == 15000 && stats.run.spills == 3 && stats.records_in == 30000);
    }
}

static void a_combiner_gets_bounded_batches(void **state)
{
    options.combine = join;
    options.record_bytes_max = 100;
    begin();
    for (const size_t *len = (const size_t[]){20, 30, 1, 49, 51, 25, 26, 0}; *len; len++)
        OK(add("k", *len));
    OK(add("kk", 1));
    OK(finish());
    assert_true(joining.calls == 2 && joining.bytes_max == 50 && stats.run.records == 6);

    options.record_bytes_max = 1 << 20;
    for (size_t more = 0; more < 2; more++) {
        begin();
        for (int i = 0; i < 3; i++)
            OK(add("k", i == 1 ? TRM_COMBINE_VALUE_BYTES_MAX + more : 1));
        OK(finish());
        assert_int_equal(stats.run.records, more ? 3 : 1);
    }
    begin();
    for (int i = 0; i < 9; i++)
        OK(add("k", 70000));
    OK(finish());
    assert_int_equal(joining.bytes_max, 210000); /* twice this still fits in a reduce */
}

static void what_a_combiner_emits_has_the_same_limits(void **state)
{
    options.combine = join;
    for (size_t i = 0; i < 4; i++) {
        options.record_bytes_max = i < 2 ? 100 : 1 << 20;
        joining.extra = (i < 2 ? 100 : arena.bytes / 2 - TRM_KEY_BYTES_MAX - 64) + i % 2;
        begin();
        assert_int_equal(add("k", joining.extra), i % 2 ? TRM_ERECORD : TRM_OK);
        begin();
        OK(add("k", 0) || add("k", 0));
        assert_int_equal(finish(), i % 2 ? TRM_ERECORD : TRM_OK);
        assert_true(i % 2 == 0 || strstr(err.text, i < 2 ? "--record-max" : "--memory"));
    }
}

static char shared[8]; /* a kernel's static buffer, which its map and its combiner both use */

static trm_status overwrite(void *context, trm_group *group, trm_group_out *out, trm_err *why)
{
    const void *value;
    size_t len;
    while (trm_group_next(group, &value, &len, why) == TRM_OK)
        assert_memory_equal(value, "value", 5);
    memset(shared, 'X', sizeof shared);
    return trm_group_out_put(out, "key", 3, "value", 5, why);
}

static void a_combiner_cannot_change_the_pair_that_caused_the_spill(void **state)
{
    options.combine = overwrite;
    options.pairs_first = 2;
    for (int large = 0; large < 2; large++) {
        begin();
        for (int i = 0; i < 5; i++) {
            bool big = large && i == 2; /* too large to copy: this spill is not combined */
            memcpy(shared, "keyvalue", 8);
            OK(trm_collector_add(collector, shared, 3, big ? (char *)filler : shared + 3,
                                 big ? TRM_COMBINE_VALUE_BYTES_MAX + 1 : 5, &err));
        }
        OK(finish());
        assert_int_equal(stats.run.records, large ? 4 : 2);
    }
}

/* Emits the marked numbers in `context`, up to a 0. */
static trm_status emit_marks(void *context, trm_group *group, trm_group_out *out, trm_err *why)
{
    static uint8_t key[TRM_KEY_BYTES_MAX];
    trm_status status = TRM_OK;
    assert_int_equal(trm_group_out_put(out, filler, TRM_KEY_BYTES_MAX + 1, "", 0, why), TRM_ERECORD);
    for (uint64_t *mark = context; *mark && status == TRM_OK; mark++)
        status = trm_group_out_put(out, key, trm_key_encode(&marked, 0, "k", 1, mark, key), mark, 8, why);
    return status;
}

static void a_combiner_keeps_marked_values_in_order(void **state)
{
    static uint64_t marks[][4] = {{1, 1, 256}, {1, 3, 2}};
    static uint8_t key[TRM_KEY_BYTES_MAX];
    options.order[0] = &marked;
    options.combine = emit_marks;
    options.partitions = 50;
    for (int bad = 0; bad < 2; bad++) {
        options.combine_context = marks[bad];
        begin();
        for (uint64_t i = 0; i < 9; i++)
            OK(trm_collector_add(collector, key, trm_key_encode(&marked, 0, "k", 1, &i, key), &i, 8, &err));
        assert_int_equal(finish(), bad ? TRM_EREFUSED : TRM_OK);
        assert_true(stats.run.records == 3 && stats.run.segments == 1);
    }
}

static bool is_partition(void *context, uint32_t partition)
{
    return partition == *(uint32_t *)context;
}

static void partitions_behind_a_slow_link_are_compressed(void **state)
{
    static const uint8_t zeros[1000];
    trm_segment_at all[64];
    options.partitions = 3;
    options.data_sets = 2;
    options.policy = &policy;
    options.now_ns = NULL;
    options.is_remote = is_partition;
    options.is_remote_context = &(uint32_t){1};
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 1e6);
    for (options.spills_max = 1; options.spills_max < 10; options.spills_max += 8) {
        options.pairs_first = 20;
        begin();
        for (uint32_t i = 0; i < 60; i++) {
            trm_collector_turn_to(collector, i % 2);
            OK(trm_collector_add(collector, &i, 4, zeros, sizeof zeros, &err));
        }
        OK(finish());
        for (size_t i = segments_of("run", 0, 6, all, 64); i--;)
            assert_int_equal(all[i].segment.stored_bytes < all[i].segment.raw_bytes,
                             all[i].segment.partition % 3 == 1);
    }
}

static void a_path_is_never_cut(void **state)
{
    static char path[PATH_MAX + 1];
    memset(path, 'p', PATH_MAX);
    options.scratch_dir = path + 7;
    options.spills_max = 1;
    begin();
    OK(add("k", 300000));
    assert_int_equal(add("k", 300000), TRM_ELIMIT);
    assert_int_equal(trm_collector_begin(collector, path, 0, 0, &err), TRM_ELIMIT);
    assert_false(exists("run"));
}

/* With a seed equal to their first word, keys of one length have one hash. */
static void keys_with_the_same_hash_stay_apart(void **state)
{
    options.fold[0] = &adding;
    options.seed = 0;
    for (int queued = 0; queued < 2; queued++) {
        adding.op = queued ? TRM_FOLD_OP_SUM_U64 : TRM_FOLD_OP_ROW;
        begin();
        for (uint64_t i = 0; i < 24; i++)
            OK(trm_collector_add(collector, (uint64_t[]){0, i % 3, 0, i % 2}, i % 12 < 6 ? 16 : 32, filler, 8,
                                 &err));
        for (uint64_t i = 0; i < 10; i++)
            OK(trm_collector_add(collector, (uint64_t[]){i % 5, TRM_KEY_HASH_A ^ 16ull << 56}, 16, filler, 8,
                                 &err));
        OK(finish());
        assert_int_equal(stats.run.records, 3 + 6 + 5);
    }
}

static void a_key_may_end_where_memory_ends(void **state)
{
    size_t page = (size_t)getpagesize();
    trm_arena two;
    OK(trm_arena_open(&two, 2 * page, &err));
    OK(mprotect(two.base + page, page, PROT_NONE));
    for (size_t len = 1; len <= 40; len++) {
        const uint8_t *key = memcpy(two.base + page - len, filler, len);
        assert_true(trm_key_same(key, filler, len));
        assert_int_equal(trm_key_partition(key, len, 60000), trm_key_partition(filler, len, 60000));
        for (uint8_t *at = two.base + page - len; at < key + len; *at++ ^= 1) { /* every byte counts */
            *at ^= 1;
            assert_false(trm_key_same(key, filler, len) || trm_key_partition(key, len, UINT32_MAX) ==
                                                               trm_key_partition(filler, len, UINT32_MAX));
        }
    }
    trm_arena_close(&two);
}

static void an_arena_is_whole_pages_and_is_given_back(void **state)
{
    trm_arena it;
    assert_int_equal(trm_arena_open(&it, 0, &err), TRM_ENOMEM);
    assert_int_equal(trm_arena_open(&it, UINT64_MAX, &err), TRM_ENOMEM);
    assert_int_equal(trm_arena_open(&it, 1ull << 62, &err), TRM_ENOMEM);
    OK(trm_arena_open(&it, (3 << 20) - 1, &err));
    uint8_t *base = it.base;
    assert_true(it.bytes == 3 << 20 && (uintptr_t)base % (2 << 20) == 0 && base[it.bytes - 1] == 0);
    assert_int_equal(msync(base + it.bytes, 1, MS_ASYNC), -1);
    trm_arena_close(&it);
    assert_true(msync(base, 1, MS_ASYNC) == -1 && !it.base);
}

/* In a program, a reduce has only half of a map's arena. */
static void merged_spills_are_combined_within_the_limit_of_the_reduce(void **state)
{
    options.combine = join;
    options.merge_bytes = arena.bytes / 2;
    options.spills_max = options.pairs_first = 1;
    begin();
    for (int i = 0; i < 20; i++)
        OK(add("k", 20000));
    OK(finish());
    assert_int_equal(joining.bytes_max, 80000);
}

/* Most partitions are empty. The tables are so small that the longest key bypasses them. */
static void any_call_may_fail_with_many_data_sets(void **state)
{
    options.data_sets = TRM_OUTPUTS_MAX;
    options.partitions = 5;
    options.spills_max = 3;
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++) {
        options.order[i] = &plain;
        options.fold[i] = i ? &adding : NULL;
    }
    begin();
    for (nth_begin(); nth_next();) {
        trm_status status = trm_collector_begin(collector, "run", 7, 3, &err);
        for (size_t i = 0; i < 12 && status == TRM_OK; i++) {
            trm_collector_turn_to(collector, i < 8 ? 0 : TRM_OUTPUTS_MAX - 1);
            status = trm_collector_add(collector, filler + nth.round,
                                       i == 9 || i == 10 ? TRM_KEY_BYTES_MAX : 20 + i, filler, 8, &err);
        }
        status = status == TRM_OK ? finish() : status;
        assert_true(is_injected(status));
    }
    assert_true(stats.records_in == 12 && stats.run.records == 11 && stats.run.spills == 5);
    assert_int_equal(stats.bytes_in, 2 * TRM_KEY_BYTES_MAX + 247 + 12 * 8);
}

/* The writer's index grows when a segment ends, in the middle of a spill. */
static void a_segment_may_fail_to_open(void **state)
{
    options.partitions = 5;
    for (int kind = 0; kind < 3; kind++) {
        options.combine = kind == 1 ? join : NULL;
        options.fold[0] = kind == 2 ? &adding : NULL;
        for (long n = 1; n == 1 || nth.failed; n++) {
            begin();
            OK(add("of an attempt that was given up", 8));
            begin_again();
            for (int i = 0; i < 9; i++)
                OK(add(&"abcdefghi"[i], 8));
            nth_fail(n);
            trm_status status = finish();
            assert_true(is_injected(status));
        }
        assert_int_equal(stats.run.records, 9);
    }
}

static void a_split_point_belongs_to_the_partition_that_it_begins(void **state)
{
    trm_split_points points;
    trm_segment_at all[4];
    OK(trm_split_points_init(
        &points, (trm_split_points_key[]){{(const uint8_t *)"b", 1, 0}, {(const uint8_t *)"c", 1, 0}}, 3,
        &err));
    options.split_points = &points;
    options.partitions = 3;
    begin();
    OK(add("c", 1) || add("b", 1) || add("az", 1) || add("ba", 1) || add("b", 300000) || finish());
    assert_int_equal(segments_of("run", 0, 3, all, 4), 4);
    assert_true(all[1].segment.records == 2 && all[2].segment.partition == 1 &&
                all[3].segment.partition == 2);
    trm_split_points_close(&points);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(any_call_may_fail),
        TEST(a_write_may_fail_within_a_spill),
        TEST(an_attempt_counts_only_its_own_pairs),
        TEST(spills_are_merged_above_the_limit),
        TEST(a_run_with_many_segments_is_set_aside_early),
        TEST(merged_spills_are_folded_and_leave_a_clean_table),
        TEST(a_combiner_gets_bounded_batches),
        TEST(what_a_combiner_emits_has_the_same_limits),
        TEST(a_combiner_cannot_change_the_pair_that_caused_the_spill),
        TEST(a_combiner_keeps_marked_values_in_order),
        TEST(partitions_behind_a_slow_link_are_compressed),
        TEST(a_path_is_never_cut),
        TEST(keys_with_the_same_hash_stay_apart),
        TEST(a_key_may_end_where_memory_ends),
        TEST(an_arena_is_whole_pages_and_is_given_back),
        TEST(merged_spills_are_combined_within_the_limit_of_the_reduce),
        TEST(any_call_may_fail_with_many_data_sets),
        TEST(a_segment_may_fail_to_open),
        TEST(a_split_point_belongs_to_the_partition_that_it_begins),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
