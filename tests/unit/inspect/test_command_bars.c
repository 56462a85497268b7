#include "inspect/commands/command_bars.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COMMANDS 300000u
#define LANES 4u

/* Every other command fails, which would give each a bar of its own. */
static void many_commands_make_few_bars_and_all_count(void **state)
{
    trm_command_bars all = {.total = COMMANDS};
    uint64_t commands = 0, failed = 0, free_ms[LANES] = {0};
    for (uint32_t i = 0; i < COMMANDS; i++) {
        trm_queue_result result = {.began_ms = i, .took_us = LANES * 1000ull, .status = i / LANES % 2};
        assert_true(trm_command_bars_add(&all, 7, &result));
    }
    assert_in_range(all.bars.count, 20000, 80000 + LANES);
    TRM_FOR_EACH (bar, &all.bars) {
        assert_true(bar->lane < LANES && bar->from_ms >= free_ms[bar->lane]);
        free_ms[bar->lane % LANES] = bar->to_ms;
        commands += bar->commands;
        failed += bar->failed;
    }
    assert_int_equal(commands, COMMANDS);
    assert_int_equal(failed, COMMANDS / 2);
    trm_command_bars_close(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(many_commands_make_few_bars_and_all_count)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
