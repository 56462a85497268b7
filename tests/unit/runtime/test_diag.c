/* runtime/base/diag and clock: the form of a message, and the units of time. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/diag.h"

#include "runtime/base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static char said[5000];

static void keep(void *context, const char *line, size_t len)
{
    snprintf(context, sizeof said, "%.*s", (int)len, line);
    errno = EPIPE;
}

static void a_message_is_one_safe_line(void **state)
{
    trm_diag_redirect(keep, said);
    trm_diag_configure(TRM_DIAG_WARN, 0);
    errno = ENOSPC;
    trm_warn("\033[2J\r\037\177 \302\200\302\237 \302\240é\t\n.\302\233");
    trm_info("not shown");
    assert_int_equal(errno, ENOSPC);
    assert_string_equal(said, "trireme[0]: warning: ?[2J??? ???? \302\240é\t\n.??\n");
    trm_diag_configure(TRM_DIAG_ERROR, -1);
    for (int width = 4070; width < 4090; width++) {
        trm_error("%*s", width, "");
        assert_int_equal(strlen(said), width + 17 < 4095 ? width + 17 : 4095);
        assert_true(!strncmp(said, "trireme: error: ", 16) && said[strlen(said) - 1] == '\n');
    }
}

static uint64_t read_ns(clockid_t clock)
{
    struct timespec at;
    clock_gettime(clock, &at);
    return (uint64_t)at.tv_sec * 1000000000 + (uint64_t)at.tv_nsec;
}

static void timers_use_the_monotonic_clock(void **state)
{
    uint64_t before = read_ns(CLOCK_MONOTONIC), now = trm_clock_now_ns();
    assert_in_range(now, before, read_ns(CLOCK_MONOTONIC));
    assert_true(trm_clock_entropy() != trm_clock_entropy());
}

static void processor_time_includes_children(void **state)
{
    uint64_t before = trm_clock_cpu_ns();
    pid_t child = fork();
    while (child == 0)
        if (read_ns(CLOCK_PROCESS_CPUTIME_ID) > 40 * TRM_NS_PER_MS)
            _exit(0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_true(trm_clock_cpu_ns() - before >= 30 * TRM_NS_PER_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_is_one_safe_line),
        cmocka_unit_test(timers_use_the_monotonic_clock),
        cmocka_unit_test(processor_time_includes_children),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
