/* rank/roll_call: three ranks in virtual time, of which rank 0 leads. */
#include "config.h" /* system extensions, before any header of the system */

#include "rank/roll_call.h"
#include "runtime/base/clock.h"
#include "tests/support/transport_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define RANKS 3u
#define NEVER UINT32_MAX

typedef struct part {
    uint32_t present_ms, closed_ms;
    trm_roll_verdict verdict;
    uint32_t verdict_ms; /* or one later, for the message's way */
} part;

static void play(part first, part second, part third)
{
    const part parts[RANKS] = {first, second, third};
    trm_transport_net *net = trm_transport_net_create(&(trm_transport_net_options){.ranks = RANKS});
    trm_roll_call calls[RANKS];
    for (uint32_t i = 0; i < RANKS; i++)
        assert_int_equal(trm_roll_call_init(&calls[i], trm_transport_net_rank(net, i), NULL), TRM_OK);
    for (uint32_t ms = 0; ms <= TRM_ROLL_VERDICT_MS; ms++) {
        for (uint32_t i = 0; i < RANKS; i++) {
            if (ms == parts[i].present_ms)
                trm_roll_call_present(&calls[i], 0, ms * TRM_NS_PER_MS);
            if (ms == parts[i].closed_ms)
                trm_roll_call_closed(&calls[i], ms * TRM_NS_PER_MS);
            if (ms < parts[i].closed_ms || calls[i].verdict != TRM_ROLL_OPEN)
                continue;
            if (trm_roll_call_step(&calls[i], ms * TRM_NS_PER_MS) != TRM_ROLL_OPEN)
                assert_in_range(ms, parts[i].verdict_ms, parts[i].verdict_ms + 1);
        }
    }
    for (uint32_t i = 0; i < RANKS; i++) {
        assert_int_equal(calls[i].verdict, parts[i].verdict);
        trm_roll_call_close(&calls[i]);
    }
    trm_transport_net_destroy(net);
}

static const part dead = {NEVER, NEVER, TRM_ROLL_OPEN, 0};

static void all_finalize_if_all_are_present(void **state)
{
    const part quick = {0, 0, TRM_ROLL_FINALIZE, 50};
    play(quick, quick, (part){50, 9000, TRM_ROLL_FINALIZE, 9000});
}

static void the_living_close_before_they_are_dismissed(void **state)
{
    const uint32_t at_ms = 3000 + TRM_ROLL_QUIET_MS;
    play((part){0, 0, TRM_ROLL_DISMISS, at_ms}, (part){0, 3000, TRM_ROLL_DISMISS, at_ms}, dead);
}

static void a_late_rank_is_dismissed_too(void **state)
{
    const part quick = {0, 0, TRM_ROLL_DISMISS, TRM_ROLL_QUIET_MS};
    play(quick, quick, (part){900, 900, TRM_ROLL_DISMISS, 900});
}

static void nobody_waits_for_ever(void **state)
{
    const part waits = {0, 0, TRM_ROLL_TIMEOUT, TRM_ROLL_VERDICT_MS};
    play(dead, waits, waits);
    play((part){0, 0, TRM_ROLL_TIMEOUT, TRM_ROLL_CLOSING_MS}, (part){0, NEVER, TRM_ROLL_OPEN, 0}, dead);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_finalize_if_all_are_present),
        cmocka_unit_test(the_living_close_before_they_are_dismissed),
        cmocka_unit_test(a_late_rank_is_dismissed_too),
        cmocka_unit_test(nobody_waits_for_ever),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
