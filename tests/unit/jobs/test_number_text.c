/* jobs/model/numbers/number_text: numbers are read as by strtod and written as by printf, only faster. */
#include "jobs/trireme.h"
#include "tests/support/draw.h"
#include "tests/support/rounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void check_double(double value)
{
    char expected[TRM_NUMBER_BYTES], got[TRM_NUMBER_BYTES];
    double back;
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(expected, sizeof expected, "%.*g", digits, value);
        if (strtod(expected, NULL) == value)
            break;
    }
    size_t len = trm_write_f64(got, value);
    assert_string_equal(got, expected);
    assert_int_equal(len, strlen(expected));
    assert_true(trm_read_f64(got, len, &back));
    assert_memory_equal(&back, &value, sizeof value);
}

static void check_neighbours(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    for (uint64_t near = bits - 2; near <= bits + 2; near++) {
        memcpy(&value, &near, sizeof value);
        check_double(value);
        check_double(-value);
    }
}

static void doubles_have_the_digits_of_printf(void **state)
{
    trm_draw random = trm_draw_from(31);
    char text[64];
    for (int power = -70; power <= 70; power++) {
        snprintf(text, sizeof text, "1e%d", power / 3);
        check_neighbours(strtod(text, NULL));
        snprintf(text, sizeof text, "0x1p%d", power);
        check_neighbours(strtod(text, NULL));
    }
    for (unsigned i = 0; i < 100000; i++) {
        uint64_t digits = trm_draw_below(&random, UINT64_MAX) >> trm_draw_below(&random, 64);
        size_t len = (size_t)snprintf(text, sizeof text, "%llue%d", (unsigned long long)digits,
                                      (int)trm_draw_below(&random, 50) - 40);
        double value;
        assert_true(trm_read_f64(text, len, &value));
        assert_true(value == strtod(text, NULL));
        check_double(value);
    }
    check_double(-0.0);
    check_double(5e-324);
    check_double(INFINITY);
}

static void check_text(const char *text)
{
    char *end;
    double expected = strtod(text, &end), got;
    bool is_number = *text && !*end && isfinite(expected);
    if (trm_read_f64(text, strlen(text), &got) != is_number)
        fail_msg("%s was judged wrongly", text);
    if (is_number && (got != expected || !signbit(got) != !signbit(expected)))
        fail_msg("%s was read as %a, not as %a", text, got, expected);
}

static void long_numbers_are_rounded_as_by_strtod(void **state)
{
    trm_draw random = trm_draw_from(41);
    char text[64];
    for (unsigned i = 0; i < 100000 / trm_test_divisor(); i++) {
        size_t len = 1 + trm_draw_below(&random, 24), zeros = trm_draw_below(&random, 6);
        for (size_t at = 0; at < len; at++)
            text[at] = (char)('0' + (at < zeros ? 0 : trm_draw_below(&random, 10)));
        for (unsigned marks = 0; marks < i % 3; marks++)
            text[trm_draw_below(&random, len)] = "......-/:\xae"[trm_draw_below(&random, 10)];
        text[len] = 0;
        check_text(text);
        snprintf(text + len, sizeof text - len, "e%d", (int)trm_draw_below(&random, 680) - 350);
        check_text(text);
        uint64_t middle = 1ull << 53 | trm_draw_below(&random, 1ull << 53) | 1; /* between two doubles */
        snprintf(text, sizeof text, "%llue-3", (unsigned long long)middle * 1000 + i % 5 - 2);
        check_text(text);
    }
}

static void only_whole_texts_are_numbers(void **state)
{
    static const char *const wrong[] = {"",   "-",  "+",   ".",    "1e",  "1e+",
                                        " 1", "1 ", "1,5", "1..2", "--1", "1e999"};
    double real = 7;
    int64_t whole;
    uint64_t size;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_false(trm_read_f64(wrong[i], strlen(wrong[i]), &real));
        assert_false(trm_read_i64(wrong[i], strlen(wrong[i]), &whole));
        assert_false(trm_read_u64(wrong[i], strlen(wrong[i]), &size));
    }
    assert_true(real == 7);
    assert_true(trm_read_f64("1.25999", 4, &real) && real == 1.25);
}

static void integers_have_64_bits(void **state)
{
    char text[TRM_NUMBER_BYTES];
    int64_t whole;
    uint64_t size;
    assert_true(trm_read_i64(text, trm_write_i64(text, INT64_MIN), &whole) && whole == INT64_MIN);
    assert_string_equal(text, "-9223372036854775808");
    assert_true(trm_read_u64(text, trm_write_u64(text, UINT64_MAX), &size) && size == UINT64_MAX);
    assert_string_equal(text, "18446744073709551615");
    assert_false(trm_read_u64("18446744073709551616", 20, &size));
    assert_false(trm_read_u64("-1", 2, &size));
    assert_false(trm_read_i64("9223372036854775808", 19, &whole));
    assert_false(trm_read_i64("-9223372036854775809", 20, &whole));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(doubles_have_the_digits_of_printf),
        cmocka_unit_test(long_numbers_are_rounded_as_by_strtod),
        cmocka_unit_test(only_whole_texts_are_numbers),
        cmocka_unit_test(integers_have_64_bits),
    };
    return cmocka_run_group_tests_name("number_text", tests, NULL, NULL);
}
