/* workers/sort/pair_buffer: when it gives up its table or takes more memory, and that only the pairs decide.
 */
#include "config.h"

#include "workers/sort/pair_buffer.h"

#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ARENA_BYTES (256u << 20)

static trm_arena arena;
static trm_fold fold;
static trm_pair_buffer buffer;

static void begin(const char *row_text, size_t bytes, uint64_t seed, bool at_once)
{
    trm_row row;
    assert_int_equal(trm_row_parse(&row, row_text, NULL), TRM_OK);
    trm_fold_init(&fold, trm_sum, &row);
    trm_pair_buffer_init(
        &buffer,
        &(trm_pair_buffer_options){
            .arena = {arena.base, bytes}, .fold = &fold, .seed = seed, .partitions = 1, .at_once = at_once});
    trm_pair_buffer_begin(&buffer, (trm_pair_trace){0});
}

/* False: the buffer is full; a pair that it has queued stays there. */
static bool add(const void *key, size_t len, const void *value)
{
    if (!buffer.looks_up)
        return trm_pair_buffer_append(&buffer, key, len, value, fold.bytes);
    return trm_pair_buffer_queue(&buffer, key, len, value) || trm_pair_buffer_settle(&buffer);
}

/* Adds each key from `first` on `times` times, and returns how many keys fit. */
static uint64_t add_keys(uint64_t first, uint64_t keys, unsigned times)
{
    for (uint64_t key = first; key < first + keys; key++)
        for (unsigned i = 0; i < times; i++)
            if (!add(&key, sizeof key, &key))
                return key - first;
    assert_true(trm_pair_buffer_settle(&buffer));
    return keys;
}

static void a_table_that_finds_nothing_is_bypassed_until_the_spill(void **state)
{
    begin("u", ARENA_BYTES, 1, false);
    add_keys(0, 60000, 1);
    assert_true(buffer.looks_up);
    add_keys(60000, 10000, 1);
    assert_false(buffer.looks_up);
    add_keys(0, 100, 1);
    assert_int_equal(buffer.count, 70100);
    trm_pair_buffer_spilled(&buffer, 70000);
    add_keys(0, 100, 3);
    assert_int_equal(buffer.count, 100);
}

static void a_spill_that_folds_much_spares_the_table_its_trial(void **state)
{
    begin("u", ARENA_BYTES, 1, false);
    add_keys(0, 70000, 1);
    add_keys(0, 70000, 1);
    trm_pair_buffer_spilled(&buffer, 70000);
    add_keys(0, 70000, 1);
    add_keys(0, 70000, 1);
    assert_int_equal(buffer.count, 70000);
    trm_pair_buffer_begin(&buffer, (trm_pair_trace){0});
    add_keys(0, 70000, 1);
    assert_false(buffer.looks_up);
}

static void more_memory_is_taken_only_if_it_pays(void **state)
{
    begin("u", ARENA_BYTES, 1, false);
    uint64_t first = add_keys(0, UINT32_MAX, 1);
    assert_true(first * (16 + TRM_PAIR_OVERHEAD) <= ARENA_BYTES / 8);
    for (int spills = 1; spills <= 4; spills++) {
        trm_pair_buffer_spilled(&buffer, buffer.count);
        assert_int_equal(add_keys(0, first * 3 / 2, 1), spills < 4 ? first : first * 3 / 2);
    }
    trm_pair_buffer_begin(&buffer, (trm_pair_trace){0});
    assert_int_equal(add_keys(0, first + 1000, 3), first + 1000);
}

/* Checks that the sort entries fit, and returns a digest of the records. */
static uint64_t spill(size_t bytes, uint64_t digest)
{
    assert_true((uint8_t *)(trm_pair_buffer_entries(&buffer) + 2 * buffer.count) <= arena.base + bytes);
    digest = trm_key_hash_seeded(buffer.records, (size_t)(buffer.at - buffer.records), digest);
    trm_pair_buffer_spilled(&buffer, buffer.count);
    return digest;
}

static uint64_t sum_doubles(uint64_t seed, size_t bytes)
{
    trm_draw random = {seed};
    uint64_t digest = 1, key[40] = {0};
    for (int i = 0; i < 40000; i++) {
        key[0] = trm_draw_below(&random, i % 10000 < 5000 ? 900 : 1 << 20);
        double value[2] = {1.0 / (i + 1), i / 3.0};
        size_t len = 3 + key[0] % 7 * seed * seed;
        while (!buffer.looks_up && !trm_pair_buffer_append(&buffer, key, len, value, fold.bytes))
            digest = spill(bytes, digest);
        if (buffer.looks_up && !trm_pair_buffer_queue(&buffer, key, len, value))
            while (!trm_pair_buffer_settle(&buffer))
                digest = spill(bytes, digest);
    }
    while (!trm_pair_buffer_settle(&buffer))
        digest = spill(bytes, digest);
    assert_true(buffer.spills > 1);
    return spill(bytes, digest);
}

/* Which of a key's values are summed before a spill decides on the last bits. */
static void sums_depend_on_no_seed_queue_or_earlier_task(void **state)
{
    for (uint64_t seed = 1; seed <= 7; seed++) {
        size_t bytes = (64 << 10) * seed;
        const char *row = seed % 2 ? "2f" : "f";
        begin(row, bytes, 0x9e3779b97f4a7c15u, false);
        uint64_t first = sum_doubles(seed, bytes);
        begin(row, bytes, 0xd1342543de82ef95u, true);
        assert_int_equal(sum_doubles(seed, bytes), first);
        trm_pair_buffer_begin(&buffer, (trm_pair_trace){0});
        assert_int_equal(sum_doubles(seed, bytes), first);
    }
}

/* These keys make a factor 0 under the seed of partitions, which stored jobs depend on. */
static void no_keys_collide_under_every_seed(void **state)
{
    for (size_t len = 16; len <= 32; len += 16) {
        uint64_t second = len == 16 ? TRM_KEY_HASH_A ^ 16ull << 56 : TRM_KEY_HASH_A;
        const uint64_t a[4] = {1, second}, b[4] = {2, second};
        assert_int_equal(trm_key_hash_seeded(a, len, TRM_KEY_HASH_SEED),
                         trm_key_hash_seeded(b, len, TRM_KEY_HASH_SEED));
        assert_int_not_equal(trm_key_hash_seeded(a, len, 7), trm_key_hash_seeded(b, len, 7));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_table_that_finds_nothing_is_bypassed_until_the_spill),
        cmocka_unit_test(a_spill_that_folds_much_spares_the_table_its_trial),
        cmocka_unit_test(more_memory_is_taken_only_if_it_pays),
        cmocka_unit_test(sums_depend_on_no_seed_queue_or_earlier_task),
        cmocka_unit_test(no_keys_collide_under_every_seed),
    };
    if (trm_arena_open(&arena, ARENA_BYTES, NULL) != TRM_OK)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    trm_arena_close(&arena);
    return failed;
}
