/* runtime/base/sparse_array. */
#include "config.h"

#include "runtime/base/sparse_array.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

static void small_stretches_give_their_pages_back_and_spare_their_neighbours(void **state)
{
    const size_t page = (size_t)getpagesize(), step = 1000, end = 400 * step;
    uint8_t *items = NULL, is_resident = 1;
    for (size_t at = 0; at < end; at += step) {
        assert_true(trm_sparse_array_grow((void **)&items, at + step, 1));
        assert_int_equal(items[at + step - 1], 0);
        memset(items + at, 1, step);
        if (at > step)
            trm_sparse_array_clear(items, at - step, at, 1);
    }
    uint8_t *middle = items + end / 2;
    assert_int_equal(mincore(middle - (uintptr_t)middle % page, page, &is_resident), 0);
    assert_false(is_resident & 1);
    for (size_t at = 0; at < end; at++)
        assert_int_equal(items[at], at < step || at >= end - step);
    trm_sparse_array_free(items);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_stretches_give_their_pages_back_and_spare_their_neighbours),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
