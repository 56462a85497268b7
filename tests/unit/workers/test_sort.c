/* workers/sort: any keys come out in order, each once, equal ones as they were added, and bad keys do not
 * make it slow. */
#include "workers/sort/collector.h"
#include "workers/sort/key.h"
#include "workers/sort/sort.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t seed = 1;

static uint64_t draw(void)
{
    static uint64_t random;
    if (random == 0)
        random = seed;
    uint64_t z = random += 0x9e3779b97f4a7c15ull;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return z ^ (z >> 31);
}

typedef struct key_list {
    struct listed_key {
        uint8_t *bytes;
        size_t len;
    } * list;
    size_t count, stride;
    trm_sort_entry *entries; /* two times `count` */
    uint8_t *bytes;
} key_list;

static void make(key_list *self, size_t count, size_t key_bytes_max)
{
    *self = (key_list){.count = count, .stride = key_bytes_max + 16};
    self->list = calloc(count + 1, sizeof *self->list);
    self->entries = calloc(2 * count + 1, sizeof *self->entries);
    self->bytes = malloc((count + 1) * self->stride);
    assert_non_null(self->bytes);
    for (size_t i = 0; i < (count + 1) * self->stride; i++) /* what follows a key must not count */
        self->bytes[i] = (uint8_t)(i * 7 / 3);
    for (size_t i = 0; i < count; i++)
        self->list[i].bytes = self->bytes + i * self->stride;
}

static uint8_t *bytes_of(key_list *self, size_t i)
{
    return self->list[i].bytes;
}

static void release(key_list *self)
{
    free(self->list);
    free(self->entries);
    free(self->bytes);
}

static void check_sorted_by(key_list *self, bool portable)
{
    uint8_t *seen = calloc(self->count + 1, 1);
    for (size_t i = 0; i < self->count; i++)
        self->entries[i] =
            (trm_sort_entry){{trm_sort_prefix(self->list[i].bytes, self->list[i].len)},
                             {trm_sort_key_make(i * self->stride, self->list[i].len, 2 + i % 8, i % 5)}};
    trm_sort_set_portable(portable);
    trm_sort(self->entries, self->entries + self->count, self->count, self->bytes, 0);
    for (size_t i = 0, before = 0; i < self->count; i++) {
        trm_sort_key key = self->entries[i].key;
        size_t number = key.place / self->stride;
        assert_true(number < self->count && !seen[number]);
        seen[number] = 1;
        struct listed_key x = self->list[before], y = self->list[number];
        int order = i ? trm_key_compare(x.bytes, x.len, y.bytes, y.len) : -1;
        assert_true(order < 0 || (order == 0 && before < number));
        assert_true(trm_sort_key_repeats(key) == (order == 0) && trm_sort_key_len(key) == y.len &&
                    trm_sort_key_head(key) == 2 + number % 8 && trm_sort_key_records(key) == number % 5);
        before = number;
    }
    free(seen);
}

static void check_sorted(key_list *self)
{
    check_sorted_by(self, true);
    check_sorted_by(self, false);
}

/* ---- Any keys ---------------------------------------------------------------------- */

static void draw_keys(key_list *self, unsigned kind, size_t key_bytes_max)
{
    for (size_t i = 0; i < self->count; i++) {
        uint8_t *at = bytes_of(self, i);
        size_t len = draw() % (key_bytes_max + 1);
        uint64_t spread = kind % 4 == 0 ? 256 : kind % 4 == 1 ? 2 : kind % 4 == 2 ? 26 : 3;
        for (size_t j = 0; j < len; j++)
            at[j] = (uint8_t)(j < (kind / 4) * 7 ? 0 : draw() % spread);
        self->list[i].len = len;
    }
}

static void any_keys_are_sorted(void **state)
{
    static const size_t counts[] = {0, 1, 2, 3, 16, 17, 22, 100, 1000, 30000};
    for (unsigned round = 0; round < 120; round++) {
        key_list list;
        size_t key_bytes_max = round % 3 ? 20 : 70;
        make(&list, counts[round % 10], key_bytes_max);
        draw_keys(&list, round % 13, key_bytes_max);
        check_sorted(&list);
        release(&list);
    }
}

/* Like rows of numbers: only some bytes vary, and some of those only in one key. */
static void keys_of_one_length_are_sorted(void **state)
{
    for (unsigned round = 0; round < 400; round++) {
        key_list list;
        size_t len = 7 + round % 40;
        uint64_t varying = draw() & draw() & (round % 3 ? draw() : UINT64_MAX);
        make(&list, 60 + draw() % 400, len + 1);
        for (size_t i = 0; i < list.count; i++) {
            list.list[i].len = len + 1 - (round % 5 ? 1 : draw() % 4);
            for (size_t j = 0; j <= len; j++)
                bytes_of(&list, i)[j] =
                    varying >> j & 1 ? (uint8_t)(draw() % 2 * (round % 4 ? 255 : 200)) : (uint8_t)j;
        }
        bytes_of(&list, draw() % list.count)[draw() % len] ^= (uint8_t)(round % 2);
        check_sorted(&list);
        release(&list);
    }
}

/* Of few different keys, whatever their lengths: all that matters is the order in which they were added. */
static void equal_keys_stay_as_they_were_added(void **state)
{
    for (unsigned round = 0; round < 60; round++) {
        key_list list;
        make(&list, 10 + draw() % 20000, 40);
        unsigned different = 1 + (unsigned)draw() % 5;
        for (size_t i = 0; i < list.count; i++) {
            size_t number = draw() % different;
            list.list[i].len = number * 9;
            memset(bytes_of(&list, i), round % 2 ? 0 : 'e', list.list[i].len);
        }
        check_sorted(&list);
        release(&list);
    }
}

/* ---- Bad keys: the time is bounded by the bytes of the keys --------------------------- */

/* Key i is the first 8·i bytes of one string: each level tells one key from the rest. */
static void nested_keys_are_sorted_without_a_deep_stack(void **state)
{
    key_list list;
    make(&list, 2000, 16000);
    for (size_t i = 0; i < list.count; i++) {
        list.list[i].len = (i * 977 % 2000) * 8;
        memset(bytes_of(&list, i), 'n', list.list[i].len);
    }
    check_sorted(&list);
    for (size_t i = 0; i < list.count; i++) /* … and differs from it at its end */
        if (list.list[i].len)
            bytes_of(&list, i)[list.list[i].len - 1] = (uint8_t)('a' + i % 26);
    check_sorted(&list);
    release(&list);
}

/* ---- Keys ----------------------------------------------------------------------------- */

static void partitions_are_even_and_fixed(void **state)
{
    size_t counts[7] = {0};
    char key[16];
    for (unsigned i = 0; i < 70000; i++) {
        int len = snprintf(key, sizeof key, i % 2 ? "%u" : "a longer %u", i);
        counts[trm_key_partition(key, (size_t)len, 7)]++;
    }
    for (unsigned i = 0; i < 7; i++)
        assert_in_range(counts[i], 9500, 10500);
    memset(counts, 0, sizeof counts);
    for (uint64_t i = 0; i < 70000; i++) { /* numbers, as they lie in memory */
        uint64_t big = __builtin_bswap64(i);
        counts[trm_key_partition(i % 2 ? &i : &big, 8, 7)]++;
    }
    for (unsigned i = 0; i < 7; i++)
        assert_in_range(counts[i], 9500, 10500);
    /* What a job was partitioned by does not change: a resumed job meets its old runs. */
    assert_int_equal(trm_key_partition("", 0, 1000), 209);
    assert_int_equal(trm_key_partition("trireme", 7, 1000), 118);
    assert_int_equal(trm_key_partition("a key of more than sixteen bytes", 32, 1000), 715);
}

static void prefixes_order_like_keys(void **state)
{
    uint8_t page[8192 + 16], a[20], b[20];
    uint8_t *edge = (uint8_t *)(((uintptr_t)page + 4096) / 4096 * 4096);
    for (unsigned round = 0; round < 20000; round++) {
        size_t a_len = draw() % 20, b_len = draw() % 20;
        for (size_t i = 0; i < 20; i++) {
            a[i] = (uint8_t)(draw() % 3 * 100);
            b[i] = (uint8_t)(draw() % 3 * 100);
        }
        uint8_t *at = edge - draw() % 24; /* often over a page's end */
        if (at + a_len > page + sizeof page - 16 || at < page)
            at = page;
        memcpy(at, a, a_len);
        uint64_t x = trm_sort_prefix(a, a_len), y = trm_sort_prefix(b, b_len);
        int order = trm_key_compare(a, a_len, b, b_len);
        assert_true(order <= 0 ? x <= y : x >= y);
        trm_key16 k = trm_key16_load(at, a_len);
        uint8_t padded[16] = {0};
        memcpy(padded, a, a_len < 16 ? a_len : 16);
        assert_true(k.low == trm_load_u64(padded) && k.high == trm_load_u64(padded + 8));
    }
}

int main(int argc, char **argv)
{
    const char *given = argc > 1 ? argv[1] : getenv("TRM_TEST_SEED");
    seed = given ? strtoull(given, NULL, 0) : 1;
    print_message("seed %llu: TRM_TEST_SEED=%llu tests/unit/workers/test_sort\n", (unsigned long long)seed,
                  (unsigned long long)seed);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_keys_are_sorted),
        cmocka_unit_test(keys_of_one_length_are_sorted),
        cmocka_unit_test(equal_keys_stay_as_they_were_added),
        cmocka_unit_test(nested_keys_are_sorted_without_a_deep_stack),
        cmocka_unit_test(partitions_are_even_and_fixed),
        cmocka_unit_test(prefixes_order_like_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
