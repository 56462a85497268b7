/* jobs/model/stages/stage_set, beside a plain list. */
#include "config.h"

#include "jobs/model/stages/stage_set.h"
#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const uint32_t edges[] = {0, 1, 63, 64, 127, 4095, 4096, 4097, 8191, 70000, TRM_STAGES_MAX - 1};
enum { EDGES = sizeof edges / sizeof *edges };

static void assert_members(const trm_stage_set *set, unsigned bits)
{
    uint32_t up = 0, down = TRM_STAGES_MAX;
    for (unsigned i = 0; i < EDGES; i++) {
        assert_int_equal(trm_stage_set_has(set, edges[i]), bits >> i & 1);
        if (bits >> (EDGES - 1 - i) & 1) {
            assert_true(trm_stage_set_previous(set, &down));
            assert_int_equal(down, edges[EDGES - 1 - i]);
        }
        if (bits >> i & 1) {
            assert_int_equal(trm_stage_set_next(set, up, TRM_STAGES_MAX), edges[i]);
            up = edges[i] + 1;
        }
    }
    assert_false(trm_stage_set_previous(set, &down));
    assert_int_equal(trm_stage_set_next(set, up, TRM_STAGES_MAX), TRM_STAGES_MAX);
}

static void members_are_found_across_words_whatever_the_memory_held(void **state)
{
    static trm_stage_set set, copy;
    trm_draw draw = trm_draw_from(1);
    unsigned bits = 0;
    memset(&set, 0xff, sizeof set);
    trm_stage_set_clear(&set);
    for (unsigned step = 0; step < 3000; step++) {
        unsigned i = (unsigned)trm_draw_below(&draw, EDGES), before = bits;
        bits ^= 1u << i;
        (bits > before ? trm_stage_set_add : trm_stage_set_remove)(&set, edges[i]);
        assert_members(&set, bits);
        assert_false(trm_stage_set_equals(&set, &copy));
        trm_stage_set_unite(&copy, &set);
        assert_members(&copy, bits | before);
        trm_stage_set_copy(&copy, &set);
        assert_true(trm_stage_set_equals(&set, &copy));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_are_found_across_words_whatever_the_memory_held),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
