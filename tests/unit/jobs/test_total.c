/* jobs/model/results/total: sums are exact, rounded once, and the same bytes whatever the order. */
#include "jobs/model/results/total.h"

#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <float.h>
#include <math.h>
#include <stdlib.h>

/* ---- A model --------------------------------------------------------------------------- */

enum { BITS = TRM_TOTAL_WORDS * 64 };

/* How often each power of two was added, less how often it was taken away. */
typedef struct model {
    int64_t bit[BITS];
} model;

static void model_add(model *self, double amount)
{
    int exponent;
    double rest = frexp(fabs(amount), &exponent); /* below 1, and at least 1/2 */
    for (int bit = exponent + 1073; rest > 0; bit--) {
        rest *= 2;
        if (rest >= 1) {
            self->bit[bit] += amount < 0 ? -1 : 1;
            rest -= 1;
        }
    }
}

static void expect_model(const model *self, const trm_exact_total *total)
{
    int64_t carry = 0;
    for (unsigned bit = 0; bit < BITS; bit++) {
        int64_t here = self->bit[bit] + carry;
        if ((uint64_t)(here & 1) != (total->word[bit / 64] >> bit % 64 & 1))
            fail_msg("bit %u is wrong", bit);
        carry = (here - (here & 1)) / 2;
    }
}

/* A double of any size, or of one near to others, so that bits meet. */
static double draw_double(trm_draw *random)
{
    for (;;) {
        uint64_t bits = trm_draw_next(random);
        double number;
        if (trm_draw_often(random, 700))
            bits = (bits & ~(0x7ffull << 52)) | (1023 + trm_draw_below(random, 80)) << 52;
        if (trm_draw_often(random, 300))
            bits &= ~0ull << trm_draw_below(random, 53); /* with few digits */
        memcpy(&number, &bits, sizeof number);
        if (isfinite(number))
            return number;
    }
}

static void sums_are_exact(void **state)
{
    trm_draw random = trm_draw_from(1);
    for (unsigned round = 0; round < 300; round++) {
        static model expected;
        trm_exact_total total = {{0}}, part = {{0}};
        memset(&expected, 0, sizeof expected);
        for (unsigned i = 0; i < 100; i++) {
            double number = draw_double(&random);
            model_add(&expected, number);
            trm_total_add(trm_draw_below(&random, 2) ? &total : &part, number);
        }
        trm_total_merge(&total, &part);
        expect_model(&expected, &total);
    }
}

/* The edges of what there is, thousands of times, and back to nothing. */
static void the_largest_and_the_smallest(void **state)
{
    static const double numbers[] = {DBL_MAX, 5e-324, DBL_MIN, 1, 0x1p52, 0x1.fffffffffffffp-1};
    trm_exact_total total = {{0}};
    static model expected;
    for (int sign = 1; sign >= -1; sign -= 2)
        for (unsigned i = 0; i < 6 * 5000; i++) {
            model_add(&expected, sign * numbers[i % 6]);
            trm_total_add(&total, sign * numbers[i % 6]);
            if (i % 1000 == 0)
                expect_model(&expected, &total);
        }
    assert_true(trm_total_is_zero(&total));
    trm_total_add(&total, -0.0);
    assert_true(trm_total_is_zero(&total));
}

/* ---- Rounding and text ----------------------------------------------------------------------- */

static void expect_rounded(const double *numbers, unsigned count, double expected)
{
    trm_exact_total total = {{0}};
    for (unsigned i = 0; i < count; i++)
        trm_total_add(&total, numbers[i]);
    double found = trm_total_round(&total);
    if (found != expected)
        fail_msg("%a, not %a", found, expected);
}

/* The processor rounds a sum of two numbers, and a product with a third one, as a total is rounded. */
static void a_total_is_rounded_once(void **state)
{
    trm_draw random = trm_draw_from(2);
    for (unsigned i = 0; i < 200000; i++) {
        double a = draw_double(&random), b = draw_double(&random), c = draw_double(&random);
        double two[] = {a, b};
        expect_rounded(two, 1, a);
        expect_rounded(two, 2, a + b);
        double product = a * b, rest = fma(a, b, -product);
        if (!isfinite(product) || fabs(product) < 1e-250)
            continue; /* the rest of it is no double */
        double three[] = {c, product, rest};
        expect_rounded(three, 3, fma(a, b, c));
    }
    static const double halves[][3] = {{0x1p53, 1, 0},
                                       {0x1p53, 1, 5e-324},
                                       {0x1.0000000000001p53, 1, 0},
                                       {0x1.0000000000001p53, 1, -5e-324}};
    static const double rounded[] = {0x1p53, 0x1.0000000000001p53, 0x1.0000000000002p53,
                                     0x1.0000000000001p53};
    for (unsigned i = 0; i < 4; i++) {
        double minus[] = {-halves[i][0], -halves[i][1], -halves[i][2]};
        expect_rounded(halves[i], 3, rounded[i]);
        expect_rounded(minus, 3, -rounded[i]);
    }
    expect_rounded((double[]){DBL_MAX, DBL_MAX, -DBL_MAX}, 3, DBL_MAX); /* on the way it was too large */
}

static void totals_as_text(void **state)
{
    static const struct {
        double numbers[3];
        const char *text;
    } cases[] = {{{0}, "0"},
                 {{3, 4}, "7"},
                 {{-3}, "-3"},
                 {{0.5, 0.5}, "1"},
                 {{0.1}, "0.1"},
                 {{-0.25}, "-0.25"},
                 {{0.1, 0.2}, "0.30000000000000004"},
                 {{0x1p53, 1}, "9007199254740993"},      /* no double is that */
                 {{-0x1p53, -1}, "-9007199254740993"},   /* … */
                 {{0x1p64, -1}, "18446744073709551615"}, /* the last one that is written out */
                 {{0x1p64}, "1.8446744073709552e+19"},
                 {{-0x1p64, 1}, "-18446744073709551615"},
                 {{1e300}, "1e+300"},
                 {{1e300, 1}, "1e+300"},
                 {{5e-324}, "4.94065645841247e-324"},
                 {{1, 5e-324}, "1"}, /* rounded */
                 {{1.0 / 3}, "0.3333333333333333"},
                 {{DBL_MAX, DBL_MAX}, "inf"}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[TRM_TOTAL_TEXT_BYTES];
        trm_exact_total total = {{0}};
        for (unsigned k = 0; k < 3; k++)
            trm_total_add(&total, cases[i].numbers[k]);
        trm_total_text(&total, text);
        assert_string_equal(text, cases[i].text);
    }
    trm_draw random = trm_draw_from(3);
    for (unsigned i = 0; i < 20000; i++) { /* what is written reads back as the total, rounded */
        char text[TRM_TOTAL_TEXT_BYTES];
        trm_exact_total total = {{0}};
        trm_total_add(&total, draw_double(&random));
        trm_total_add(&total, draw_double(&random));
        trm_total_text(&total, text);
        assert_true(strtod(text, NULL) == trm_total_round(&total));
    }
}

/* ---- Bytes --------------------------------------------------------------------------------- */

enum { COUNT = 5 }; /* totals of the job that the tests have */

static void encode(const trm_exact_total *totals, trm_writer *out)
{
    trm_writer_reset(out);
    trm_totals_encode(totals, COUNT, out);
    assert_true(trm_writer_ok(out) && out->len <= TRM_TOTALS_BYTES_MAX);
}

/* As the job has them: tasks in any order, each with some of the amounts, added up pair by pair. */
static void no_order_changes_a_bit(void **state)
{
    enum { AMOUNTS = 400, TASKS = 20 };
    static double amount[AMOUNTS];
    trm_draw random = trm_draw_from(4);
    trm_writer first, again, task;
    trm_writer_init(&first);
    trm_writer_init(&again);
    trm_writer_init(&task);
    for (unsigned i = 0; i < AMOUNTS; i++)
        amount[i] = draw_double(&random);
    for (unsigned round = 0; round < 200; round++) {
        static trm_exact_total tasks[TASKS][COUNT];
        trm_exact_total sum[COUNT] = {{{0}}};
        memset(tasks, 0, sizeof tasks);
        for (unsigned i = AMOUNTS; i; i--) { /* a shuffle (Fisher and Yates) on the way */
            unsigned which = (unsigned)trm_draw_below(&random, i);
            double taken = amount[which];
            amount[which] = amount[i - 1];
            amount[i - 1] = taken;
            /* Which total it belongs to is in its bits, so that no order changes that. */
            unsigned total = (unsigned)(fabs(frexp(taken, &(int){0})) * 1000) % (COUNT - 1);
            trm_total_add(&tasks[trm_draw_below(&random, TASKS)][total], taken);
        }
        for (unsigned i = 0; i < TASKS; i++) {
            trm_reader in;
            encode(tasks[i], &task);
            trm_reader_init(&in, task.data, task.len);
            trm_totals_decode(sum, COUNT, &in);
            assert_true(trm_reader_done(&in));
        }
        encode(sum, round ? &again : &first);
        assert_true(!round || (first.len == again.len && memcmp(first.data, again.data, first.len) == 0));
    }
    trm_writer_close(&first);
    trm_writer_close(&again);
    trm_writer_close(&task);
}

/* Whether they are taken for a list of totals; one that is must be what encode writes. */
static bool is_taken(const uint8_t *bytes, size_t len)
{
    trm_exact_total found[COUNT] = {{{0}}};
    trm_reader in, check;
    trm_reader_init(&in, bytes, len);
    trm_totals_decode(found, COUNT, &in);
    trm_reader_init(&check, bytes, len);
    trm_totals_decode(NULL, COUNT, &check);
    assert_int_equal(trm_reader_done(&in), trm_reader_done(&check));
    if (!trm_reader_done(&in))
        return false;
    trm_writer again;
    trm_writer_init(&again);
    encode(found, &again);
    if (again.len != len || memcmp(again.data, bytes, len) != 0)
        fail_msg("%zu bytes are taken, and would be written as %zu", len, again.len);
    trm_writer_close(&again);
    return true;
}

static void every_total_round_trips(void **state)
{
    trm_draw random = trm_draw_from(5);
    trm_writer out;
    trm_writer_init(&out);
    for (unsigned round = 0; round < 3000; round++) {
        trm_exact_total totals[COUNT] = {{{0}}}, back[COUNT] = {{{0}}};
        for (unsigned i = (unsigned)trm_draw_below(&random, 6); i; i--)
            trm_total_add(&totals[trm_draw_below(&random, COUNT)], draw_double(&random));
        if (round % 7 == 0) /* powers of two fill words to their last bit */
            trm_total_add(&totals[0], ldexp(round % 2 ? -1 : 1, (int)(round / 7) * 4 % 2000 - 1000));
        encode(totals, &out);
        trm_reader in;
        trm_reader_init(&in, out.data, out.len);
        trm_totals_decode(back, COUNT, &in);
        assert_true(trm_reader_done(&in));
        assert_memory_equal(totals, back, sizeof totals);
        for (size_t len = 0; len < out.len; len++)
            assert_false(is_taken(out.data, len));
        for (unsigned i = 0; i < 30; i++) { /* damaged, it is refused or another list */
            size_t at = trm_draw_below(&random, out.len);
            uint8_t kept = out.data[at];
            out.data[at] = trm_draw_often(&random, 500) ? (uint8_t)trm_draw_below(&random, 3) - 1
                                                        : (uint8_t)trm_draw_next(&random);
            is_taken(out.data, out.len);
            out.data[at] = kept;
        }
    }
    trm_writer_close(&out);
}

static void what_encode_does_not_write_is_refused(void **state)
{
    static const struct {
        const char *what;
        size_t len;
        uint8_t bytes[24];
    } bad[] = {{"more than there are", 1, {6}},
               {"a distance of 0", 12, {1, 0, 0, 1, 1}},
               {"behind the last", 12, {1, 6, 0, 1, 1}},
               {"no words", 4, {1, 1, 0, 0}},
               {"words behind the last", 12, {1, 1, 34, 1, 1}},
               {"too many words", 20, {1, 1, 33, 2, 1, [12] = 1}},
               {"a total of 0", 12, {1, 1, 0, 1}},
               {"a first word of 0", 20, {1, 1, 0, 2, [12] = 1}},
               {"a last word that says nothing", 20, {1, 1, 0, 2, 1}},
               {"one of a negative number", 20, {1, 1,    0,   2,   1,   0,   0,   0,   0,   0,
                                                 0, 0x80, 255, 255, 255, 255, 255, 255, 255, 255}}};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        if (is_taken(bad[i].bytes, bad[i].len))
            fail_msg("%s", bad[i].what);
    static const uint8_t good[][12] = {{0}, {1, 5, 33, 1, 1}};
    assert_true(is_taken(good[0], 1) && is_taken(good[1], 12));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sums_are_exact),
        cmocka_unit_test(the_largest_and_the_smallest),
        cmocka_unit_test(a_total_is_rounded_once),
        cmocka_unit_test(totals_as_text),
        cmocka_unit_test(no_order_changes_a_bit),
        cmocka_unit_test(every_total_round_trips),
        cmocka_unit_test(what_encode_does_not_write_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
