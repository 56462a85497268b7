/* workers/key_order: keys as they are kept in runs sort, byte by byte, as a plain comparison of keys, marked
 * numbers and sources has it; and they come back as they were.
 *
 * TRM_TEST_SEED=N runs case N alone. */
#include "tests/support/plain_rows.h"
#include "workers/sort/key.h"
#include "workers/sort/key_order.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CASES 600u
#define KEYS 60u
#define TEXT_BYTES_MAX 24u
#define NUMBERS_MAX 6u

static uint64_t first_case = 1, cases = CASES, seed;

#define CHECK(holds)                                                                                         \
    do {                                                                                                     \
        if (!(holds))                                                                                        \
            fail_msg("case %llu: %s (TRM_TEST_SEED=%llu tests/unit/workers/test_key_order)",                 \
                     (unsigned long long)seed, #holds, (unsigned long long)seed);                            \
    } while (0)

/* ---- A case ------------------------------------------------------------------------------ */

typedef struct pair {
    uint64_t key[NUMBERS_MAX + TEXT_BYTES_MAX / 8];
    size_t key_len;
    uint64_t value[NUMBERS_MAX]; /* its marked numbers */
    uint32_t source;
    uint8_t *kept;
    size_t kept_len;
} pair;

static trm_shape shape;
static trm_key_order order;
static char rows[2][32]; /* of the keys; of the values that are marked */

static void draw_shape(trm_draw *r)
{
    trm_err err;
    shape = (trm_shape){.sources = 1 + (uint32_t)trm_draw_below(r, TRM_SOURCES_MAX), .outputs = 1};
    if (trm_draw_below(r, 3) == 0)
        shape.sources = 1;
    unsigned numbers = (unsigned)trm_draw_below(r, 4), marks = 1 + (unsigned)trm_draw_below(r, 3);
    plain_row_draw(r, rows[0], numbers, (unsigned)trm_draw_below(r, numbers + 1), trm_draw_below(r, 2));
    plain_row_draw(r, rows[1], marks + (unsigned)trm_draw_below(r, 2), marks, trm_draw_below(r, 2));
    CHECK(trm_row_parse(&shape.key, rows[0], &err) == TRM_OK);
    bool any = trm_draw_below(r, 2);
    for (uint32_t i = 0; i < shape.sources; i++)
        CHECK(trm_row_parse(&shape.value[i], any && trm_draw_below(r, 3) ? rows[1] : "s", &err) == TRM_OK);
    trm_key_order_init(&order, &shape, trm_draw_below(r, 4) > 0);
}

static size_t draw_text(trm_draw *r, uint8_t *out)
{
    static const uint8_t bytes[] = {0, 0, 0, 1, 2, 'a', 254, 255};
    size_t len = trm_draw_below(r, trm_draw_below(r, 2) ? 4 : TEXT_BYTES_MAX + 1);
    size_t first = trm_draw_below(r, 4); /* from many zeros to none */
    for (size_t i = 0; i < len; i++)
        out[i] = bytes[first + trm_draw_below(r, sizeof bytes - first)];
    return len;
}

static void draw_pair(trm_draw *r, pair *it)
{
    static uint8_t room[TRM_KEY_BYTES_MAX];
    const trm_row *key = &shape.key;
    it->source = (uint32_t)trm_draw_below(r, shape.sources);
    for (uint32_t i = 0; i < key->numbers; i++)
        it->key[i] = plain_number_draw(r, trm_row_type(key, i));
    it->key_len = key->numbers * 8 + (key->text ? draw_text(r, (uint8_t *)&it->key[key->numbers]) : 0);
    for (uint32_t i = 0; i < shape.value[it->source].marks; i++)
        it->value[i] = plain_number_draw(r, trm_row_type(&shape.value[it->source], i));
    it->kept_len = trm_key_encode(&order, it->source, it->key, it->key_len, it->value, room);
    CHECK(it->kept_len <= sizeof room);
    it->kept = malloc(it->kept_len + 1);
    assert_non_null(it->kept);
    memcpy(it->kept, room, it->kept_len);
}

/* ---- The plain comparison ------------------------------------------------------------------ */

static int compare_keys(const pair *a, const pair *b)
{
    uint32_t numbers = shape.key.numbers;
    int found = plain_compare_numbers(rows[0], numbers, a->key, b->key);
    return found ? found
                 : plain_compare_bytes(&a->key[numbers], a->key_len - numbers * 8, &b->key[numbers],
                                       b->key_len - numbers * 8);
}

static int compare(const pair *a, const pair *b)
{
    uint32_t x = shape.value[a->source].marks, y = shape.value[b->source].marks;
    int found = compare_keys(a, b);
    if (found || !order.ordered)
        return found;
    if (!x != !y)
        return x ? 1 : -1;
    found = plain_compare_numbers(rows[1], x, a->value, b->value);
    return found ? found : (a->source > b->source) - (a->source < b->source);
}

/* ---- Random keys ----------------------------------------------------------------------------- */

static int sign_of(int number)
{
    return (number > 0) - (number < 0);
}

static bool begins_with(const uint8_t *bytes, size_t len, const uint8_t *begin, size_t begin_len)
{
    return len >= begin_len && memcmp(bytes, begin, begin_len) == 0;
}

static void check_two(const pair *a, const pair *b)
{
    CHECK(sign_of(trm_key_compare(a->kept, a->kept_len, b->kept, b->kept_len)) == compare(a, b));
    size_t a_len = trm_key_group_len(&order, a->kept, a->kept_len);
    size_t b_len = trm_key_group_len(&order, b->kept, b->kept_len);
    bool same = compare_keys(a, b) == 0;
    CHECK((a_len == b_len && memcmp(a->kept, b->kept, a_len) == 0) == same);
    if (order.ordered && !same)
        CHECK(!begins_with(a->kept, a_len, b->kept, b_len));
}

/* -0 comes back as 0, and every NaN as a NaN. */
static void check_back(const pair *it)
{
    static uint8_t room[TRM_KEY_BYTES_MAX];
    pair back = *it;
    size_t len = trm_key_group_len(&order, it->kept, it->kept_len);
    CHECK(trm_key_source(&order, it->kept, it->kept_len) == (order.ordered ? it->source : 0));
    CHECK(trm_key_decode(&order, it->kept, len, room) == it->key_len);
    memcpy(back.key, room, it->key_len);
    CHECK(compare_keys(it, &back) == 0);
    for (uint32_t i = 0; i < shape.key.numbers; i++) {
        double number;
        memcpy(&number, &back.key[i], 8);
        if (trm_row_type(&shape.key, i) == 'f')
            CHECK(number != 0 || !signbit(number));
        else
            CHECK(back.key[i] == it->key[i]);
    }
}

static void run_case(uint64_t number)
{
    static pair pairs[KEYS];
    trm_draw random = trm_draw_from(number);
    seed = number;
    draw_shape(&random);
    if (order.plain)
        return;
    for (unsigned i = 0; i < KEYS; i++)
        draw_pair(&random, &pairs[i]);
    for (unsigned i = 0; i < KEYS; i++) {
        check_back(&pairs[i]);
        for (unsigned j = 0; j < KEYS; j++)
            check_two(&pairs[i], &pairs[j]);
    }
    for (unsigned i = 0; i < KEYS; i++)
        free(pairs[i].kept);
}

static void bytes_sort_as_keys_do(void **state)
{
    for (uint64_t i = 0; i < cases; i++)
        run_case(first_case + i);
}

/* ---- Which form ------------------------------------------------------------------------------- */

static void init_order(const char *key, const char *value, uint32_t sources, bool reduces)
{
    trm_err err;
    shape = (trm_shape){.sources = sources, .outputs = 1};
    assert_int_equal(trm_row_parse(&shape.key, key, &err), TRM_OK);
    for (uint32_t i = 0; i < sources; i++)
        assert_int_equal(trm_row_parse(&shape.value[i], value, &err), TRM_OK);
    trm_key_order_init(&order, &shape, reduces);
}

/* Short texts are stored as whole words. */
static void short_texts_fill_their_bytes_and_stay_in_their_room(void **state)
{
    static uint8_t key[TRM_KEY_BYTES_MAX], kept[TRM_KEY_BYTES_MAX + 16], back[TRM_KEY_BYTES_MAX + 1];
    memset(key, 'k', sizeof key);
    init_order("s", "s", 2, true);
    for (size_t len = 0; len <= 20; len++) {
        memset(kept, 255, 32);
        assert_int_equal(trm_key_encode(&order, 0, key, len, "", kept), len + 4);
        assert_memory_equal(kept, key, len);
        assert_memory_equal(kept + len, "\0\0\0", 4);
    }
    init_order("8191us", "s", 2, true);
    size_t key_len = TRM_KEY_BYTES_MAX - 7, len = trm_key_encode(&order, 0, key, key_len, "", kept);
    back[TRM_KEY_BYTES_MAX] = 255;
    assert_int_equal(trm_key_decode(&order, kept, trm_key_group_len(&order, kept, len), back), key_len);
    assert_int_equal(back[TRM_KEY_BYTES_MAX], 255);
}

static int map_nothing(trm_task *task, const trm_record *record)
{
    return 0;
}
static int reduce_nothing(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    return 0;
}

/* Keys take no more than they must: most jobs need neither copy nor tail. */
static void the_form_is_the_simplest_that_will_do(void **state)
{
    static const struct {
        const char *key, *value;
        uint32_t sources;
        bool reduces, plain, ordered;
    } forms[] = {
        {"s", "s", 1, true, true, false},   {"", "u", 1, true, true, false},
        {"u", "u", 1, true, false, false},  {"us", "s", 1, true, false, false},
        {"s", "s", 2, false, true, false},  {"s", "s", 2, true, false, true},
        {"s", "<u", 1, false, false, true}, {"", "s", 2, true, false, true},
    };
    for (unsigned i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        init_order(forms[i].key, forms[i].value, forms[i].sources, forms[i].reduces);
        assert_int_equal(order.plain, forms[i].plain);
        assert_int_equal(order.ordered, forms[i].ordered);
    }
}

/* What arrives in one order is compared by the same numbers. */
static void sources_mark_the_same_or_nothing(void **state)
{
    static const struct {
        const char *value[3];
        bool works;
    } jobs[] = {{{"<is", "s", "<iu"}, true},  {{"s", "<i", "u"}, true},    {{"<i", "<u", "s"}, false},
                {{"<i", ">i", "s"}, false},   {{"s", "<i", "<is"}, true},  {{"s", "<i", "<i<i"}, false},
                {{"<u>u", "", "<uu"}, false}, {{"<2u", "", "<u<us"}, true}};
    for (unsigned i = 0; i < sizeof jobs / sizeof jobs[0]; i++) {
        trm_err err;
        trm_job job = {.name = "marks", .reduce = reduce_nothing};
        for (unsigned source = 0; source < 3; source++)
            job.in[source] = (trm_source){.map = map_nothing, .value = jobs[i].value[source]};
        assert_int_equal(trm_shape_of(&shape, &job, NULL, &err), jobs[i].works ? TRM_OK : TRM_EJOB);
        assert_true(jobs[i].works || strstr(err.text, "mark different numbers"));
    }
}

/* One reader that wants each value, or folds them otherwise, and none may be folded before. */
static void a_data_set_is_folded_if_all_fold_it_alike(void **state)
{
    static const trm_source sum = {.from = "d", .fold = trm_sum}, most = {.from = "d", .fold = trm_max},
                            each = {.from = "d"},
                            mapped = {.from = "d", .map = map_nothing, .value = "u", .fold = trm_sum};
    static const struct {
        const trm_source *reads[3];
        bool folds, aside;
    } programs[] = {{{&sum}, true, false},
                    {{&sum, &sum, &sum}, true, false},
                    {{&sum, &most, &most}, false, false},
                    {{&each, &sum, &sum}, false, false},
                    {{&sum, &sum, &mapped}, false, false},
                    {{&sum, &each, &sum}, false, false},
                    {{&sum}, false, true}};
    for (unsigned i = 0; i < sizeof programs / sizeof programs[0]; i++) {
        trm_err err = {0};
        trm_data_sets data = {0};
        const trm_job writes = {.name = "writes",
                                .in = {{.map = map_nothing}},
                                .reduce = reduce_nothing,
                                .out = {{.to = "d", .value = "u"}}};
        assert_int_equal(trm_shape_of(&shape, &writes, &data, &err), TRM_OK);
        for (unsigned k = 0; k < 3 && programs[i].reads[k]; k++) {
            trm_job reads = {.name = "reads", .in = {*programs[i].reads[k]}, .reduce = reduce_nothing};
            assert_int_equal(trm_shape_of(&shape, &reads, &data, &err), TRM_OK);
        }
        const trm_job aside = {
            .name = "aside", .in = {{.map = map_nothing}}, .side = {"d"}, .reduce = reduce_nothing};
        if (programs[i].aside)
            assert_int_equal(trm_shape_of(&shape, &aside, &data, &err), TRM_OK);
        assert_int_equal(data.at[0].fold == trm_sum, programs[i].folds);
        assert_true(programs[i].folds || !data.at[0].fold);
    }
}

/* ---- Limits ------------------------------------------------------------------------------------- */

/* The longest text that fits beside `others` bytes fits, with zeros too, and one more does not; nothing is
 * written behind the room. */
static void check_limit(const char *key, const char *value, uint32_t sources, size_t others)
{
    static uint64_t native[TRM_KEY_BYTES_MAX / 8 + 2], marks[TRM_ROW_MARKS_MAX];
    static uint8_t out[TRM_KEY_BYTES_MAX + 64], back[TRM_KEY_BYTES_MAX];
    uint8_t *text = (uint8_t *)native;
    init_order(key, value, sources, true);
    size_t numbers = shape.key.numbers * 8, most = TRM_KEY_BYTES_MAX - others;
    for (unsigned zeros = 0; zeros < (order.ordered ? 3 : 1); zeros++) {
        memset(native, 0, numbers);
        memset(text + numbers, 'k', sizeof native - numbers);
        memset(out, 0x5a, sizeof out);
        size_t len = most - zeros;
        for (unsigned i = 0; i < zeros; i++) /* the last and the first */
            text[i ? numbers : len - 1] = 0;
        assert_int_equal(trm_key_encode(&order, sources - 1, native, len, marks, out), TRM_KEY_BYTES_MAX);
        size_t group_len = trm_key_group_len(&order, out, TRM_KEY_BYTES_MAX);
        assert_int_equal(trm_key_decode(&order, out, group_len, back), len);
        assert_memory_equal(back, native, len);
        for (size_t more = 1; more < 4; more++) { /* the last one moves along */
            text[len + more - 2] = 'k';
            text[len + more - 1] = zeros ? 0 : 'k';
            assert_true(trm_key_encode(&order, sources - 1, native, len + more, marks, out) ==
                        TRM_KEY_TOO_LONG);
        }
        assert_true(trm_key_encode(&order, sources - 1, native, TRM_KEY_BYTES_MAX + 1, marks, out) ==
                    TRM_KEY_TOO_LONG);
        memset(text + numbers, 0, len - numbers); /* all of them: twice as many */
        assert_true(!order.ordered ||
                    trm_key_encode(&order, sources - 1, native, len, marks, out) == TRM_KEY_TOO_LONG);
        for (size_t i = TRM_KEY_BYTES_MAX; i < sizeof out; i++)
            assert_int_equal(out[i], 0x5a);
    }
}

static void keys_have_a_limit(void **state)
{
    check_limit("us", "s", 1, 0);
    check_limit("s", "s", 2, 2 + 2);
    check_limit("us", "s", 8, 2 + 2);
    check_limit("s", "<u", 1, 2 + 2 + 8);
    check_limit("<f>is", "<31us", 3, 2 + 2 + 31 * 8);
}

static void integers_are_encoded_like_any_other_key(void **state)
{
    static const struct {
        const char *key, *value;
        bool is_direct;
    } kinds[] = {{"u", "<u", true},   {">iu", ">u<if", true}, {"3i", "s", true},   {"i", ">is", true},
                 {"uf", "<u", false}, {"u", "<f", false},     {"us", "<u", false}, {"6u", "<u", false}};
    static const uint64_t numbers[] = {1, UINT64_MAX - 7, 1ull << 40, 3, 1ull << 63, 9};
    static uint8_t wanted[TRM_KEY_BYTES_MAX], got[64];
    for (size_t i = 0; i < 2 * sizeof kinds / sizeof *kinds; i++) {
        uint32_t source = i % 2;
        shape = (trm_shape){.sources = source + 1};
        assert_int_equal(trm_row_parse(&shape.key, kinds[i / 2].key, NULL), TRM_OK);
        assert_int_equal(trm_row_parse(&shape.value[source], kinds[i / 2].value, NULL), TRM_OK);
        trm_key_order_init(&order, &shape, true);
        trm_integer_code code = trm_integer_code_of(&order, source);
        assert_int_equal(code.encoded_len > 0, kinds[i / 2].is_direct);
        if (!code.encoded_len)
            continue;
        trm_integers_encode(&code, (const uint8_t *)numbers, (const uint8_t *)(numbers + 3), got);
        assert_int_equal(trm_key_encode(&order, source, numbers, code.key_len, numbers + 3, wanted),
                         code.encoded_len);
        assert_memory_equal(got, wanted, code.encoded_len);
    }
}

int main(int argc, char **argv)
{
    const char *given = argc > 1 ? argv[1] : getenv("TRM_TEST_SEED");
    if (given) {
        first_case = strtoull(given, NULL, 0);
        cases = 1;
    }
    print_message("cases %llu to %llu; one alone: TRM_TEST_SEED=N tests/unit/workers/test_key_order\n",
                  (unsigned long long)first_case, (unsigned long long)(first_case + cases - 1));
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(integers_are_encoded_like_any_other_key),
        cmocka_unit_test(bytes_sort_as_keys_do),
        cmocka_unit_test(short_texts_fill_their_bytes_and_stay_in_their_room),
        cmocka_unit_test(the_form_is_the_simplest_that_will_do),
        cmocka_unit_test(sources_mark_the_same_or_nothing),
        cmocka_unit_test(a_data_set_is_folded_if_all_fold_it_alike),
        cmocka_unit_test(keys_have_a_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
