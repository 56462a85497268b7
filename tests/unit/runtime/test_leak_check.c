/* runtime/mpi/leak_check: the pause hides MPI's leaks, and must hide none of Trireme's. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/leak_check.h"
#include "runtime/os/child.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/wait.h>

#define BLOCKS 16u /* a stale pointer on the stack may keep a few alive */

typedef enum moment { BEFORE_THE_PAUSE, IN_THE_PAUSE, AFTER_THE_PAUSE } moment;

static int (*finds_leaks)(void);
static void *volatile last_block;

static void leak_if(bool is_due)
{
    for (unsigned i = 0; is_due && i < BLOCKS; i++)
        last_block = malloc(1);
}

static int leak_and_check(int fd, const void *context)
{
    const moment *when = context;
    trm_child_isolate();
    leak_if(*when == BEFORE_THE_PAUSE);
    trm_leak_check_pause();
    leak_if(*when == IN_THE_PAUSE);
    trm_leak_check_resume();
    leak_if(*when == AFTER_THE_PAUSE);
    return finds_leaks();
}

static bool is_reported(moment when)
{
    trm_child child;
    assert_true(trm_child_start(&child, leak_and_check, &when));
    int status = trm_child_end(&child, TRM_CHILD_FOREVER);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status) != 0;
}

static void only_a_leak_in_the_pause_is_forgiven(void **state)
{
    *(void **)&finds_leaks = dlsym(RTLD_DEFAULT, "__lsan_do_recoverable_leak_check");
    if (!finds_leaks)
        skip();
    assert_true(is_reported(BEFORE_THE_PAUSE));
    assert_false(is_reported(IN_THE_PAUSE));
    assert_true(is_reported(AFTER_THE_PAUSE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_leak_in_the_pause_is_forgiven)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
