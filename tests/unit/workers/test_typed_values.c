/* Typed values as text, units of time, and which task reads which piece. */
#include "config.h"

#include "tests/support/draw.h"
#include "workers/input/typed/typed_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <time.h>

#include <cmocka.h>

static const char *text_of(uint32_t type, uint32_t scale, int64_t value)
{
    static char out[TRM_VALUE_TEXT_BYTES];
    out[trm_value_text(out, &(trm_column){.type = type, .scale = scale, .i64 = &value}, 0, false)] = 0;
    return out;
}

static void times_are_those_of_the_c_library(void **state)
{
    trm_draw draw = trm_draw_from(1);
    for (int i = 0; i < 20000; i++) {
        time_t seconds = (time_t)trm_draw_below(&draw, i % 2 ? 280000000000 : 2000000000) - 30000000000;
        char expected[64];
        strftime(expected, sizeof expected, "%F %T", gmtime(&seconds));
        assert_string_equal(text_of(TRM_COLUMN_TIMESTAMP, 3, seconds * 1000), expected);
    }
}

static void extreme_values_are_exact(void **state)
{
    assert_string_equal(text_of(TRM_COLUMN_UTC, 6, -500), "1969-12-31 23:59:59.9995+00:00");
    assert_string_equal(text_of(TRM_COLUMN_TIMESTAMP, 9, INT64_MIN), "1677-09-21 00:12:43.145224192");
    assert_string_equal(text_of(TRM_COLUMN_TIMESTAMP, 0, INT64_MAX), "292277026596-12-04 15:30:07");
    assert_string_equal(text_of(TRM_COLUMN_DATE, 0, -719529), "-0001-12-31");
    assert_string_equal(text_of(TRM_COLUMN_TIME, 3, 3723050), "01:02:03.05");
    assert_string_equal(text_of(TRM_COLUMN_DECIMAL, 18, INT64_MIN), "-9.223372036854775808");
    assert_string_equal(text_of(TRM_COLUMN_DECIMAL, 3, -50), "-0.050");
    assert_string_equal(text_of(TRM_COLUMN_U64, 0, -1), "18446744073709551615");
}

static void times_convert_in_each_calendar(void **state)
{
    static const struct {
        const char *calendar, *from, *to;
        double one; /* of `from`, in `to` */
    } cases[] = {
        {NULL, "hours since 2001-1-1", "hours since 2000-01-01 00:00:0.0", 366 * 24 + 1},
        {"gregorian", "days since 1582-10-15", "day since 1582-10-04", 2},
        {"standard", "hours since 1948-01-01", "hours since 1-1-1 00:00:0.0", 17067073},
        {"proleptic_gregorian", "d since 1582-10-15", "days since 1582-10-04", 12},
        {"julian", "days since 1900-03-01", "days since 1900-02-28", 3},
        {"noleap", "days since 2001-01-01", "days since 2000-01-01", 366},
        {"all_leap", "days since 2001-03-01", "days since 2001-02-28", 3},
        {"360_day", "days since 2001-03-01", "days since 2000-02-30", 362},
        {NULL, "ms since 1992-10-8 15:15:42.499 -6:00", "seconds since 1992-10-08T21:15:00Z", 42.5},
    };
    trm_time_units from, to;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(trm_time_units_parse(&from, cases[i].from, trm_calendar_named(cases[i].calendar)));
        assert_true(trm_time_units_parse(&to, cases[i].to, from.calendar));
        double off = trm_time_convert(1, &from, &to) - cases[i].one;
        assert_true(off > -1e-7 && off < 1e-7);
    }
    assert_false(trm_time_units_parse(&to, "months since 2000-01-01", TRM_CALENDAR_STANDARD));
    assert_false(trm_time_units_parse(&to, "days since 2000-01-01 CET", TRM_CALENDAR_STANDARD));
    assert_false(trm_time_units_parse(&to, "days since 2000-01-01", trm_calendar_named("mars")));
}

static void a_piece_belongs_to_the_task_with_its_middle(void **state)
{
    for (uint64_t bytes = 1; bytes < 40; bytes++)
        for (uint64_t pieces = 0; pieces < 60; pieces++)
            for (uint64_t offset = 0, before = 0; offset <= bytes; offset++) {
                while (before < pieces && (2 * before + 1) * bytes / (2 * pieces) < offset)
                    before++;
                assert_int_equal(trm_pieces_before(offset, bytes, pieces), before);
            }
    assert_int_equal(trm_pieces_before(INT64_MAX, INT64_MAX, UINT64_MAX), UINT64_MAX);
}

static void cells_of_a_box_are_numbered_in_their_array(void **state)
{
    const trm_axis axis[] = {{.size = 9, .count = 2}, {.size = 10, .count = 3}, {.size = 100, .count = 4}};
    const trm_batch box = {.rows = 24, .axis = axis, .axes = 3, .first = 1205};
    for (size_t row = 0; row < box.rows; row++)
        assert_int_equal(trm_box_record_of(&box, 0, row),
                         1205 + row / 12 * 1000 + row / 4 % 3 * 100 + row % 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_are_those_of_the_c_library),
        cmocka_unit_test(extreme_values_are_exact),
        cmocka_unit_test(times_convert_in_each_calendar),
        cmocka_unit_test(a_piece_belongs_to_the_task_with_its_middle),
        cmocka_unit_test(cells_of_a_box_are_numbered_in_their_array),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
