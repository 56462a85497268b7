/* jobs/model/row: what a row may say, and that the bytes of an encoded number sort as the numbers do. */
#include "jobs/model/row.h"

#include "runtime/base/bytes.h"
#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static trm_row row_of(const char *text)
{
    trm_row row;
    trm_err err;
    if (trm_row_parse(&row, text, &err) != TRM_OK)
        fail_msg("%s", err.text);
    return row;
}

/* ---- Descriptions ---------------------------------------------------------------------- */

static void rows_say_what_bytes_are(void **state)
{
    static const struct {
        const char *text;
        uint32_t numbers, marks;
        bool bytes;
        const char *types;
    } cases[] = {{"", 0, 0, false, ""},
                 {"s", 0, 0, true, ""},
                 {"u", 1, 0, false, "u"},
                 {"fu", 2, 0, false, "fu"},
                 {"3f", 3, 0, false, "fff"},
                 {"2u2i", 4, 0, false, "uuii"},
                 {"us", 1, 0, true, "u"},
                 {"<is", 1, 1, true, "i"},
                 {">f<2u3i", 6, 3, false, "fuuiii"},
                 {"<31us", 31, 31, true, "uuuu"},
                 {"16777216f", 1u << 24, 0, false, "ffff"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_row row = row_of(cases[i].text);
        assert_int_equal(row.numbers, cases[i].numbers);
        assert_int_equal(row.marks, cases[i].marks);
        assert_int_equal(row.text, cases[i].bytes);
        for (uint32_t at = 0; cases[i].types[at]; at++)
            assert_int_equal(trm_row_type(&row, at), cases[i].types[at]);
        size_t len = (size_t)cases[i].numbers * 8;
        assert_true(trm_row_fits(&row, len));
        assert_int_equal(trm_row_fits(&row, len + 1), cases[i].bytes);
        assert_false(len && trm_row_fits(&row, len - 1));
    }
}

#define UNKNOWN "must consist of u, i, f (numbers, each with an optional count in front) and s (bytes; last)"

static void others_are_refused(void **state)
{
    static const struct {
        const char *text, *why;
    } cases[] = {{"x", UNKNOWN},
                 {"U", UNKNOWN},
                 {"u ", UNKNOWN},
                 {"u,i", UNKNOWN},
                 {"-1u", UNKNOWN},
                 {"<", UNKNOWN},
                 {"7", UNKNOWN},
                 {"<>u", UNKNOWN},
                 {"3s", UNKNOWN},
                 {"<s", UNKNOWN},
                 {"su", "has a field after 's', which must be last"},
                 {"ss", "has a field after 's', which must be last"},
                 {"0u", "has a count that is out of range"},
                 {"16777217u", "has a count that is out of range"},
                 {"99999999999999999999999999u", "has a count that is out of range"},
                 {"u<u", "marks a number after an unmarked one"},
                 {"<2uu>f", "marks a number after an unmarked one"},
                 {"uiuiuiuiuiuiuiuiu", "is too long"},
                 {"16777216uu", "is too long"},
                 {"<32u", "marks too many numbers"},
                 {"<31u<u", "marks too many numbers"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char sentence[200];
        trm_row row = {.numbers = 77};
        trm_err err = {0};
        snprintf(sentence, sizeof sentence, "the row \"%s\" %s", cases[i].text, cases[i].why);
        assert_int_equal(trm_row_parse(&row, cases[i].text, &err), TRM_EJOB);
        assert_string_equal(err.text, sentence);
        assert_int_equal(row.numbers, 77);
    }
}

/* A number of a row, as the model has it. */
typedef struct column {
    char type, mark; /* mark 0: none */
} column;

/* The same columns in two ways of writing them: counts or repetition. */
static void write_columns(const column *columns, unsigned count, bool text, trm_draw *random, char *out)
{
    for (unsigned i = 0; i < count;) {
        unsigned same = 1, take;
        while (i + same < count && columns[i + same].type == columns[i].type &&
               columns[i + same].mark == columns[i].mark)
            same++;
        take = 1 + (unsigned)(trm_draw_below(random, same));
        if (columns[i].mark)
            *out++ = columns[i].mark;
        if (take > 1 || trm_draw_below(random, 2))
            out += sprintf(out, "%u", take);
        *out++ = columns[i].type;
        i += take;
    }
    strcpy(out, text ? "s" : "");
}

static void one_row_in_different_words(void **state)
{
    trm_draw random = trm_draw_from(5);
    for (unsigned round = 0; round < 20000; round++) {
        column columns[8];
        char words[2][64];
        unsigned count = (unsigned)(trm_draw_below(&random, 8)),
                 marked = (unsigned)(trm_draw_below(&random, count + 1));
        for (unsigned i = 0; i < count; i++)
            columns[i] = (column){"uif"[trm_draw_below(&random, 3)],
                                  i < marked ? "<>"[trm_draw_below(&random, 2)] : 0};
        bool text = trm_draw_below(&random, 2);
        write_columns(columns, count, text, &random, words[0]);
        write_columns(columns, count, text, &random, words[1]);
        trm_row a = row_of(words[0]), b = row_of(words[1]);
        if (!trm_row_same(&a, &b) || a.numbers != count || a.marks != marked || a.text != text)
            fail_msg("'%s' is not '%s'", words[0], words[1]);
        uint32_t at = 0;
        for (const trm_row_piece *piece = a.piece; at < count; piece++)
            for (uint32_t i = 0; i < piece->count; i++, at++) {
                assert_int_equal(piece->type, columns[at].type);
                assert_int_equal(piece->descending, columns[at].mark == '>');
            }
        if (!count)
            continue;
        column *other = &columns[trm_draw_below(&random, count)];
        other->type = other->type == 'u' ? 'f' : 'u';
        write_columns(columns, count, text, &random, words[1]);
        b = row_of(words[1]);
        assert_false(trm_row_same(&a, &b));
    }
    static const char *const pairs[][2] = {{"", "s"},      {"u", "<u"}, {"<u", ">u"},
                                           {"<uu", "<2u"}, {"u", "us"}, {"2u", "3u"}};
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        trm_row a = row_of(pairs[i][0]), b = row_of(pairs[i][1]);
        assert_false(trm_row_same(&a, &b) || trm_row_same(&b, &a));
    }
}

/* Whatever is behind the marked numbers. */
static void marks_that_are_the_same(void **state)
{
    static const char *const same[][2] = {
        {"", "us"}, {"<us", "<uf"}, {"<u>f", "<u>fs"}, {"<uu", "<u"}, {"<2u", "<u<us"}};
    static const char *const others[][2] = {
        {"<u", "u"}, {"<u", ">u"}, {"<u", "<i"}, {"<2u", "<u"}, {"<u<f", "<u>f"}};
    for (size_t i = 0; i < 5; i++) {
        trm_row a = row_of(same[i][0]), b = row_of(same[i][1]);
        assert_true(trm_row_same_marks(&a, &b) && trm_row_same_marks(&b, &a));
        a = row_of(others[i][0]);
        b = row_of(others[i][1]);
        assert_false(trm_row_same_marks(&a, &b) || trm_row_same_marks(&b, &a));
    }
}

/* ---- The order of numbers ---------------------------------------------------------------- */

static uint64_t bits_of(double number)
{
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    return bits;
}

/* < 0, 0, > 0, as trireme.h has it. */
static int compare_numbers(char type, uint64_t a, uint64_t b)
{
    double x, y;
    memcpy(&x, &a, 8);
    memcpy(&y, &b, 8);
    if (type == 'u')
        return (a > b) - (a < b);
    if (type == 'i')
        return ((int64_t)a > (int64_t)b) - ((int64_t)a < (int64_t)b);
    if (isnan(x) || isnan(y))
        return !!isnan(x) - !!isnan(y);
    return (x > y) - (x < y);
}

static void expect_order(char type, uint64_t a, uint64_t b)
{
    int wanted = compare_numbers(type, a, b);
    for (int descending = 0; descending < 2; descending++) {
        uint8_t bytes[2][8];
        trm_store_u64(bytes[0], trm_number_encode(type, descending, a));
        trm_store_u64(bytes[1], trm_number_encode(type, descending, b));
        int found = memcmp(bytes[0], bytes[1], 8);
        found = (found > 0) - (found < 0);
        if (found != (descending ? -wanted : wanted))
            fail_msg("%c%c: %016llx and %016llx compare as %d, not %d", descending ? '>' : '<', type,
                     (unsigned long long)a, (unsigned long long)b, found, descending ? -wanted : wanted);
        uint64_t back = trm_number_decode(type, descending, trm_load_u64(bytes[0]));
        if (compare_numbers(type, a, back) != 0)
            fail_msg("%c: %016llx comes back as %016llx", type, (unsigned long long)a,
                     (unsigned long long)back);
    }
}

static void encoded_numbers_sort_by_value(void **state)
{
    const uint64_t edges[] = {0,
                              1,
                              2,
                              0x7fffffffffffffffu,
                              0x8000000000000000u, /* the smallest of i; -0 */
                              0x8000000000000001u,
                              UINT64_MAX,
                              bits_of(1),
                              bits_of(-1),
                              bits_of(1.5),
                              bits_of(5e-324),
                              bits_of(-5e-324),
                              bits_of(2.2250738585072014e-308),
                              bits_of(1.7976931348623157e308),
                              bits_of(-1.7976931348623157e308),
                              bits_of(INFINITY),
                              bits_of(-INFINITY),
                              bits_of(NAN),
                              bits_of(-NAN),
                              0x7ff0000000000001u, /* more that are no numbers */
                              0xffffffffffffffffu};
    enum { EDGES = sizeof edges / sizeof edges[0] };
    trm_draw random = trm_draw_from(1);
    for (unsigned t = 0; t < 3; t++) {
        for (unsigned i = 0; i < EDGES * EDGES; i++)
            expect_order("uif"[t], edges[i / EDGES], edges[i % EDGES]);
        for (unsigned i = 0; i < 100000; i++) {
            uint64_t a = trm_draw_next(&random), near = a + trm_draw_below(&random, 3) - 1;
            expect_order("uif"[t], a, i % 2 ? near : trm_draw_next(&random));
        }
    }
}

/* What is equal is one key: it has one encoding, and comes back as one number. */
static void equal_numbers_are_one(void **state)
{
    for (int descending = 0; descending < 2; descending++) {
        assert_true(trm_number_encode('f', descending, bits_of(-0.0)) ==
                    trm_number_encode('f', descending, 0));
        uint64_t zero = trm_number_encode('f', descending, bits_of(-0.0));
        assert_true(trm_number_decode('f', descending, zero) == 0);
        uint64_t nan = trm_number_encode('f', descending, 0xfff0000000000123u);
        assert_true(nan == trm_number_encode('f', descending, bits_of(NAN)));
        assert_true(trm_number_decode('f', descending, nan) == 0x7ff8000000000000u);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_say_what_bytes_are),       cmocka_unit_test(others_are_refused),
        cmocka_unit_test(one_row_in_different_words),    cmocka_unit_test(marks_that_are_the_same),
        cmocka_unit_test(encoded_numbers_sort_by_value), cmocka_unit_test(equal_numbers_are_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
