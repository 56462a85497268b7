/* runtime/mpi/call_watchdog: which time counts against an MPI call, and that the thread sees a stuck one. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/call_watchdog.h"

#include "runtime/base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <sys/wait.h>
#include <unistd.h>

#define HANG_S 120u

static trm_call_observer observer;

static uint64_t look_ms(uint64_t call, uint64_t cpu_ms, bool sleeps)
{
    trm_call_look look = {call, cpu_ms * TRM_NS_PER_MS, sleeps};
    return trm_call_observe(&observer, &look) / TRM_NS_PER_MS;
}

static void only_computing_and_sleeping_in_one_call_count(void **state)
{
    assert_int_equal(look_ms(1, 9000, true), 0);
    assert_int_equal(look_ms(1, 9400, false), 400);
    assert_int_equal(look_ms(1, 9400, false), 400); /* suspended, swapped out or without a processor */
    assert_int_equal(look_ms(1, 9410, false), 410);
    assert_int_equal(look_ms(1, 9410, true), 410 + TRM_CALL_LOOK_MS);
    assert_int_equal(look_ms(1, 99000, false), 410 + 2 * TRM_CALL_LOOK_MS);
    assert_int_equal(look_ms(3, 99500, false), 0);
    assert_int_equal(look_ms(0, 0, true), 0);
    assert_int_equal(look_ms(0, 500, true), 0);
}

static void exit_with_peer(uint32_t peer, uint64_t timeout_ms)
{
    _exit((int)peer);
}

static pid_t get_stuck(uint32_t peer, bool spins)
{
    pid_t child = fork();
    if (child)
        return child;
    alarm(HANG_S);
    trm_call_watchdog_start(1, exit_with_peer);
    trm_call_begin(1);
    trm_call_end();
    trm_call_begin(peer);
    for (;;)
        (void)(spins ? getppid() : pause());
}

static void a_call_that_spins_or_blocks_is_found(void **state)
{
    int status;
    pid_t spins = get_stuck(7, true), blocks = get_stuck(8, false);
    assert_int_equal(waitpid(spins, &status, 0), spins);
    assert_int_equal(status, W_EXITCODE(7, 0));
    assert_int_equal(waitpid(blocks, &status, 0), blocks);
    assert_int_equal(status, W_EXITCODE(8, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_computing_and_sleeping_in_one_call_count),
        cmocka_unit_test(a_call_that_spins_or_blocks_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
