/* Pairs that pass through bins come out of the merge as a stable sort would leave them, whatever the keys.
 * Each value names its pair, and a sum that is weighted by the keys shows that each came out under its own.
 */
#include "config.h"

#include "jobs/model/stages/split_points.h"
#include "tests/support/fs_mem.h"
#include "workers/sort/collector.h"
#include "workers/sort/merge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define MAPS 4u
#define MAP_PAIRS 40000u
#define PARTITIONS 2u
#define SEGMENTS_MAX 512u
#define KEY_BYTES 200u
#define LARGE_BYTES 140000u
#define MAP_BYTES (4u << 20)
#define OK(call) assert_int_equal((call), TRM_OK)

typedef enum key_kind {
    WORDS,
    REPEATED,
    DIGITS,
    SHARED,
    WIDE,
    LONG,
    HOT,
    BY_MAP,
    DRIFTING,
    ASCENDING
} key_kind;

typedef struct job {
    key_kind keys;
    bool sums; /* in the merge alone */
    bool is_cut, has_large_values, sorts_one_map, is_portable, lacks_memory;
    trm_compress_mode compress;
} job;

static trm_err err;
static trm_fs *fs;
static trm_arena arena;
static trm_shape shape;
static trm_key_order order;
static trm_fold sum;
static trm_split_points cuts;
static trm_collector_paths paths;
static uint64_t weighted_sum, announced_bytes, unannounced_reads;
static const char *const runs[MAPS] = {"0", "1", "2", "3"};

static uint64_t mixed(uint64_t number)
{
    return trm_key_mix(trm_key_mix(number + 1, TRM_KEY_HASH_A), TRM_KEY_HASH_B);
}

static size_t put_word(char *key, uint64_t word)
{
    trm_store_u64(key, __builtin_bswap64(word));
    return 8;
}

static size_t key_of(key_kind kind, uint64_t pair, char *key)
{
    static const char *const odd[] = {"",   "http", "a", "zzz", "http://example.org/", "http://example.orh/1",
                                      "5:", "5 "};
    unsigned drawn = (unsigned)mixed(pair);
    bool is_odd = pair % MAP_PAIRS > MAP_PAIRS / 4 && drawn % 101 == 0; /* unlike all of the first sample */
    if (is_odd && (kind == DIGITS || kind == SHARED))
        return (size_t)snprintf(key, KEY_BYTES, "%s", odd[drawn % 8]);
    switch (kind) {
    case WORDS:
        return put_word(key, is_odd ? -(uint64_t)(drawn & 1) : mixed(drawn % 900000) >> 2);
    case REPEATED:
        return put_word(key, mixed(drawn % 3000));
    case DIGITS:
        return (size_t)snprintf(key, KEY_BYTES, "%u", drawn % 50000);
    case SHARED:
        return (size_t)snprintf(key, KEY_BYTES, "http://example.org/%x", drawn % 70000);
    case WIDE:
        return (size_t)snprintf(key, KEY_BYTES, "id%u,,,,,,,,%u", drawn % 3, drawn % 9973);
    case LONG:
        return (size_t)snprintf(key, KEY_BYTES, "%-*u", 120 + (int)(drawn % 16), drawn % 9973);
    case HOT:
        return put_word(key, drawn % 3 ? drawn % 60000 : 30000);
    case BY_MAP:
        return put_word(key, (pair / MAP_PAIRS ^ 1) * 20000 + drawn % 21000);
    case DRIFTING:
        return put_word(key, pair + drawn % 500);
    case ASCENDING:
        break;
    }
    return put_word(key, pair / 2);
}

static size_t value_len_of(const job *it, uint64_t pair)
{
    if (!it->has_large_values)
        return 8;
    if (pair % 30011 == 30000)
        return LARGE_BYTES;
    return 8 + mixed(pair) % (pair % 100 ? 30 : 3000);
}

static void run_map(const job *it, uint32_t map)
{
    static uint8_t value[LARGE_BYTES];
    char key[KEY_BYTES];
    trm_compress_policy policy;
    trm_collector *collector;
    trm_collector_stats stats;
    trm_compress_policy_init(&policy, it->compress, 1, 0);
    trm_collector_options options = {.fs = fs,
                                     .arena = {arena.base, MAP_BYTES},
                                     .partitions = PARTITIONS,
                                     .record_bytes_max = LARGE_BYTES,
                                     .order = {&order},
                                     .split_points = it->is_cut ? &cuts : NULL,
                                     .policy = &policy,
                                     .leaves_bins = !it->sorts_one_map || map != 1};
    if (it->has_large_values)
        options.arena = arena;
    OK(trm_collector_create(&collector, &options, &err));
    OK(trm_collector_begin(collector, runs[map], map, 0, &err));
    for (uint64_t pair = (uint64_t)map * MAP_PAIRS; pair < (map + 1ull) * MAP_PAIRS; pair++) {
        size_t len = key_of(it->keys, pair, key), value_len = value_len_of(it, pair);
        value[value_len - 1] = (uint8_t)pair;
        trm_store_u64(value, pair);
        weighted_sum += pair * trm_key_hash_seeded(key, len, 1);
        OK(trm_collector_add(collector, key, len, value, value_len, &err));
    }
    OK(trm_collector_finish(collector, &stats, &err));
    assert_int_equal(stats.records_in, MAP_PAIRS);
    assert_true(options.leaves_bins || !stats.paths.bins_unsorted);
    paths.bins_sorted += stats.paths.bins_sorted;
    paths.bins_unsorted += stats.paths.bins_unsorted;
    trm_collector_destroy(collector);
}

static void check_values(const job *it, trm_group *group)
{
    const void *value;
    size_t len, count = 0;
    trm_status status;
    for (uint64_t least = 0; (status = trm_group_next(group, &value, &len, &err)) == TRM_OK; count++) {
        uint64_t pair = trm_load_u64(value);
        assert_true(pair >= least && len == value_len_of(it, pair));
        assert_true(len == 8 || ((const uint8_t *)value)[len - 1] == (uint8_t)pair);
        weighted_sum -= pair * trm_key_hash_seeded(group->key, group->key_len, 1);
        least = pair + 1;
    }
    assert_int_equal(status, TRM_EOF);
    assert_true(count == 1 || (count && !it->sums));
}

/* The ranges that the merge has announced, by the order of the calls. */
static struct range {
    trm_file *file;
    uint64_t begin, end;
} announced[SEGMENTS_MAX];
static size_t announced_count;
static const trm_fs_ops *plain_ops;

static void note_read_ahead(trm_file *file, uint64_t offset, uint64_t len)
{
    announced_bytes += len;
    announced[announced_count++ % SEGMENTS_MAX] = (struct range){file, offset, offset + len};
}

static trm_status note_read(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got, trm_err *why)
{
    bool known = len < TRM_RUN_BLOCK_BYTES / 2;
    for (const struct range *it = announced; it < announced + SEGMENTS_MAX; it++)
        known |= it->file == file && it->begin < offset + len && offset + len <= it->end;
    unannounced_reads += !known;
    return plain_ops->read_at(file, offset, out, len, got, why);
}

static void run_reduce(const job *it, uint32_t partition)
{
    static trm_segment_at segments[SEGMENTS_MAX];
    size_t count = 0, last_len = SIZE_MAX;
    char last[KEY_BYTES];
    for (uint32_t map = 0; map < MAPS; map++) {
        trm_run_index index;
        OK(trm_run_index_load(&index, fs, runs[map], partition, partition + 1, &err));
        count += trm_run_index_segments(&index, runs[map], partition, partition + 1, 0, segments + count,
                                        SEGMENTS_MAX - count);
        trm_run_index_close(&index);
    }
    trm_merge_options options = {.fs = fs,
                                 .arena = arena,
                                 .scratch_dir = "scratch",
                                 .order = &order,
                                 .fold = {it->sums ? &sum : NULL}};
    if (it->lacks_memory)
        options.arena.bytes = TRM_MERGE_ARENA_BYTES_MIN;
    trm_merge *merge;
    trm_group *group;
    trm_status status;
    OK(trm_merge_create(&merge, &options, &err));
    OK(trm_merge_open(merge, "r", segments, count, &err));
    while ((status = trm_merge_next(merge, &group, &err)) == TRM_OK) {
        assert_true(last_len == SIZE_MAX || trm_key_compare(last, last_len, group->key, group->key_len) < 0);
        last_len = group->key_len;
        memcpy(last, group->key, last_len);
        assert_int_equal(partition, it->is_cut ? trm_split_points_find(&cuts, last, last_len)
                                               : trm_key_partition(last, last_len, PARTITIONS));
        check_values(it, group);
    }
    assert_int_equal(status, TRM_EOF);
    trm_merge_destroy(merge);
}

/* Returns the share of the bins that the maps left unsorted, in percent; -1 if they used none. */
static int run_job(job it)
{
    static trm_fs_ops watched;
    char key[KEY_BYTES];
    trm_split_points_key cut = {(uint8_t *)key, key_of(it.keys, 7, key), 0};
    fs = trm_fs_mem_create(1);
    plain_ops = fs->ops;
    watched = *plain_ops;
    watched.read_ahead = note_read_ahead;
    watched.read_at = note_read;
    fs->ops = &watched;
    paths = (trm_collector_paths){0};
    weighted_sum = announced_bytes = unannounced_reads = 0;
    memset(announced, 0, sizeof announced);
    OK(fs->ops->make_dir(fs, "scratch", 0, &err));
    OK(trm_split_points_init(&cuts, &cut, PARTITIONS, &err));
    trm_sort_set_portable(it.is_portable);
    for (uint32_t map = 0; map < MAPS; map++)
        run_map(&it, map);
    for (uint32_t partition = 0; partition < PARTITIONS; partition++)
        run_reduce(&it, partition);
    assert_int_equal(weighted_sum, 0);
    trm_split_points_close(&cuts);
    fs->ops = plain_ops;
    trm_fs_mem_destroy(fs);
    uint32_t bins = paths.bins_sorted + paths.bins_unsorted;
    return bins ? (int)(100 * paths.bins_unsorted / bins) : -1;
}

static void maps_leave_the_sorting_of_any_keys_to_the_merge(void **state)
{
    for (key_kind keys = WORDS; keys <= BY_MAP; keys++)
        assert_in_range(
            run_job((job){.keys = keys, .compress = keys == DIGITS ? TRM_COMPRESS_ZLIB : TRM_COMPRESS_AUTO}),
            90, 100);
}

static void bins_that_hold_a_split_point_are_sorted(void **state)
{
    assert_in_range(run_job((job){.keys = DIGITS, .is_cut = true}), 80, 99);
    assert_in_range(run_job((job){.keys = HOT, .is_cut = true}), 80, 99);
}

static void the_bins_are_the_same_on_every_processor(void **state)
{
    for (key_kind keys = WORDS; keys <= DIGITS; keys += 2) {
        run_job((job){.keys = keys});
        uint64_t bytes = announced_bytes;
        run_job((job){.keys = keys, .is_portable = true});
        assert_int_equal(announced_bytes, bytes);
    }
}

static void ordered_and_drifting_keys_are_sorted_by_the_map(void **state)
{
    assert_int_equal(run_job((job){.keys = ASCENDING}), -1);
    run_job((job){.keys = DRIFTING});
    assert_true(paths.bins_sorted >= MAPS);
}

static void bins_merge_with_sorted_segments_and_large_values(void **state)
{
    assert_in_range(run_job((job){.keys = REPEATED, .sorts_one_map = true}), 50, 99);
    assert_in_range(run_job((job){.keys = DIGITS, .has_large_values = true}), 50, 99);
    assert_in_range(run_job((job){.keys = SHARED, .has_large_values = true, .lacks_memory = true}), 50, 99);
}

static void each_key_gets_one_sum(void **state)
{
    for (key_kind keys = REPEATED; keys <= HOT; keys++)
        assert_in_range(run_job((job){.keys = keys, .sums = true, .lacks_memory = keys == HOT}), 50, 100);
}

static void a_merge_announces_its_reads(void **state)
{
    run_job((job){.keys = SHARED, .compress = TRM_COMPRESS_NONE});
    assert_int_equal(unannounced_reads, 0);
    assert_in_range(announced_bytes, 32 * MAPS * MAP_PAIRS, 34 * MAPS * MAP_PAIRS);
}

/* Sums `pairs` that are spread evenly over `keys`. */
static trm_collector_stats fold_in_map(uint64_t keys, uint64_t pairs)
{
    trm_collector *collector;
    trm_collector_stats stats;
    trm_collector_options options = {.partitions = PARTITIONS,
                                     .record_bytes_max = 8,
                                     .order = {&order},
                                     .fold = {&sum},
                                     .leaves_bins = true};
    job it = {.sums = true};
    options.fs = fs = trm_fs_mem_create(1);
    weighted_sum = 0;
    OK(trm_arena_open(&options.arena, 128u << 20, &err));
    OK(trm_collector_create(&collector, &options, &err));
    for (uint32_t map = 0; map < MAPS; map++) {
        OK(trm_collector_begin(collector, runs[map], map, 0, &err));
        for (uint64_t pair = 0; pair < (map + 1 == MAPS ? pairs : 1); pair++) {
            uint64_t key = mixed(mixed(pair) % keys);
            weighted_sum += pair * trm_key_hash_seeded(&key, 8, 1);
            OK(trm_collector_add(collector, &key, 8, &pair, 8, &err));
        }
        OK(trm_collector_finish(collector, &stats, &err));
    }
    for (uint32_t partition = 0; partition < PARTITIONS; partition++)
        run_reduce(&it, partition);
    assert_int_equal(weighted_sum, 0);
    trm_collector_destroy(collector);
    trm_arena_close(&options.arena);
    trm_fs_mem_destroy(fs);
    return stats;
}

static void a_fold_estimates_its_keys_before_it_gives_up_its_table(void **state)
{
    assert_int_equal(fold_in_map(600000, 200000).paths.spills_bypassing, 0);
    trm_collector_paths many = fold_in_map(3000000, 200000).paths;
    assert_int_equal(many.spills_bypassing, 1);
    assert_in_range(many.bins_sorted, 1, many.bins_unsorted / 10);
}

static int set_up(void **state)
{
    shape.sources = 1;
    OK(trm_row_parse(&shape.key, "s", &err));
    OK(trm_row_parse(&shape.value[0], "u", &err));
    trm_key_order_init(&order, &shape, true);
    trm_fold_init(&sum, trm_sum, &shape.value[0]);
    return trm_arena_open(&arena, 12u << 20, &err) != TRM_OK;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(maps_leave_the_sorting_of_any_keys_to_the_merge),
        cmocka_unit_test(bins_that_hold_a_split_point_are_sorted),
        cmocka_unit_test(the_bins_are_the_same_on_every_processor),
        cmocka_unit_test(ordered_and_drifting_keys_are_sorted_by_the_map),
        cmocka_unit_test(bins_merge_with_sorted_segments_and_large_values),
        cmocka_unit_test(each_key_gets_one_sum),
        cmocka_unit_test(a_merge_announces_its_reads),
        cmocka_unit_test(a_fold_estimates_its_keys_before_it_gives_up_its_table),
    };
    return cmocka_run_group_tests(tests, set_up, NULL);
}
