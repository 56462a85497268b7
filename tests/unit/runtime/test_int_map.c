/* runtime/base/int_map and int_heap against plain arrays. */
#include "runtime/base/int_heap.h"
#include "runtime/base/int_map.h"
#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <stdlib.h>

#define KEYS 120u
#define STEPS 3000u

static void compare(const trm_int_map *map, const uint64_t *model, uint64_t stride)
{
    trm_int_pair *sorted = trm_int_map_sorted(map), *at = sorted;
    for (uint64_t i = 0; i < KEYS; i++) {
        assert_int_equal(trm_int_map_get(map, i * stride), model[i]);
        if (!model[i])
            continue;
        assert_true(at->key == i * stride && at->value == model[i]);
        at++;
    }
    assert_int_equal(at - sorted, map->count);
    free(sorted);
}

static void a_map_keeps_its_pairs(void **state)
{
    trm_draw draw = trm_draw_from(1);
    for (unsigned shift = 0; shift <= 56; shift += 8) {
        trm_int_map map = {0};
        uint64_t model[KEYS] = {0};
        for (unsigned step = 1; step < STEPS; step++) {
            uint64_t i = 1 + trm_draw_below(&draw, KEYS - 1);
            model[i] = trm_draw_often(&draw, 400) ? step : 0;
            if (model[i])
                assert_true(trm_int_map_put(&map, i << shift, step));
            else
                trm_int_map_remove(&map, i << shift);
            compare(&map, model, 1ull << shift);
        }
        trm_int_map_close(&map);
    }
}

static void a_heap_gives_its_smallest(void **state)
{
    trm_draw draw = trm_draw_from(1);
    trm_int_heap heap = {0};
    unsigned copies[KEYS] = {0};
    for (unsigned step = 0; step < STEPS || heap.count; step++) {
        uint64_t value = trm_draw_below(&draw, KEYS), smallest = 0;
        if (step < STEPS && (!heap.count || trm_draw_often(&draw, 550))) {
            assert_true(trm_int_heap_push(&heap, value << 57));
            copies[value]++;
            continue;
        }
        while (smallest < KEYS - 1 && !copies[smallest])
            smallest++;
        assert_int_equal(trm_int_heap_pop(&heap), smallest << 57);
        assert_true(copies[smallest]--);
    }
    trm_int_heap_close(&heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_map_keeps_its_pairs),
        cmocka_unit_test(a_heap_gives_its_smallest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
