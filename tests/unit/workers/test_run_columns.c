/* workers/runs/run_columns: records of any width come back, by vector and portable code alike. */
#include "workers/runs/run_columns.h"

#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void any_columns_are_packed_and_come_back(void **state)
{
    trm_draw random = trm_draw_from(1);
    for (unsigned round = 0; round < 2000; round++) {
        size_t width = 1 + round % 64, records = 2 + trm_draw_below(&random, 40), len = width * records;
        uint64_t varying = round % 9 == 0 ? 0 : round % 9 == 1 ? UINT64_MAX : trm_draw_next(&random);
        varying &= UINT64_MAX >> (64 - width);
        size_t wanted = 8 + width + records * (size_t)__builtin_popcountll(varying);
        uint8_t *raw = calloc(1, len + TRM_COLUMNS_SLACK), *back = malloc(len + TRM_COLUMNS_SLACK);
        uint8_t *packed = malloc(wanted + TRM_COLUMNS_SLACK);
        for (size_t i = 0; i < len; i++)
            raw[i] = i < width || varying >> i % width & 1 ? (uint8_t)trm_draw_next(&random) : raw[i - width];
        for (size_t i = 0; i < width; i++)
            raw[len - width + i] = varying >> i & 1 ? raw[i] + 1 : raw[i];
        trm_columns_set_portable(trm_draw_below(&random, 2));
        assert_int_equal(trm_columns_pack(raw, len, records, packed, wanted - 1), 0);
        assert_int_equal(trm_columns_pack(raw, len, records, packed, wanted), wanted);
        trm_columns_set_portable(trm_draw_below(&random, 2));
        assert_true(trm_columns_unpack(packed, wanted, records, back, len));
        assert_memory_equal(back, raw, len);
        assert_false(trm_columns_unpack(packed, wanted - 1, records, back, len));
        assert_false(trm_columns_unpack(packed, wanted, records, back, len - 1));
        packed[7] ^= 0x80;
        assert_false(trm_columns_unpack(packed, wanted, records, back, len));
        free(raw);
        free(back);
        free(packed);
    }
}

static void records_need_one_small_width(void **state)
{
    static uint8_t raw[1000], out[1000];
    assert_int_equal(trm_columns_pack(raw, 640, 10, out, 900), 8 + 64);
    assert_int_equal(trm_columns_pack(raw, 650, 10, out, 900), 0);
    assert_int_equal(trm_columns_pack(raw, 101, 10, out, 900), 0);
    assert_int_equal(trm_columns_pack(raw, 100, 0, out, 900), 0);
    assert_false(trm_columns_unpack(raw, 20, 0, out, 100));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_columns_are_packed_and_come_back),
        cmocka_unit_test(records_need_one_small_width),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
