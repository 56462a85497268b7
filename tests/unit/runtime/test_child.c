/* runtime/os/child: probes end within their limit, and followers see their parent's end. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/child.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static int answer(int fd, const void *context)
{
    return write(fd, "ab", 2) == 2 ? 7 : 1;
}

static void a_probe_returns_its_output_and_status(void **state)
{
    trm_child child;
    char text[4] = "";
    uint64_t left_ms = TRM_CHILD_FOREVER;
    assert_true(trm_child_start(&child, answer, NULL));
    assert_int_equal(trm_child_read(&child, text, 3, &left_ms), 2);
    assert_string_equal(text, "ab");
    assert_int_equal(trm_child_read(&child, text, 3, &left_ms), 0);
    int status = trm_child_end(&child, TRM_CHILD_FOREVER);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 7);
}

static int hang_with_a_child(int fd, const void *context)
{
    if (!trm_child_isolate() || (fork() == 0 && write(fd, "", 1) != 1))
        return 1;
    return pause();
}

static void a_hung_probe_is_killed_with_its_children(void **state)
{
    trm_child child;
    char byte;
    uint64_t left_ms = TRM_CHILD_FOREVER;
    assert_true(trm_child_start(&child, hang_with_a_child, NULL));
    assert_int_equal(trm_child_read(&child, &byte, 1, &left_ms), 1);
    left_ms = 2;
    assert_int_equal(trm_child_read(&child, &byte, 1, &left_ms), -1);
    trm_child copy = {.pid = child.pid, .fd = dup(child.fd)};
    assert_int_equal(trm_child_end(&child, 2), -1);
    left_ms = 60000;
    assert_int_equal(trm_child_read(&copy, &byte, 1, &left_ms), 0);
    close(copy.fd);
}

static int follow(int fd, const void *context)
{
    raise(SIGTERM);
    trm_child_await_parent(fd, 0);
    return getsid(0) == getpid() ? 0 : 1;
}

static void a_follower_ignores_signals_and_waits_for_its_parent(void **state)
{
    trm_child child;
    assert_true(trm_child_start_follower(&child, follow, NULL));
    assert_false(trm_child_wait(&child, 20));
    close(child.fd);
    assert_int_equal(trm_child_reap(child.pid), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_probe_returns_its_output_and_status),
        cmocka_unit_test(a_hung_probe_is_killed_with_its_children),
        cmocka_unit_test(a_follower_ignores_signals_and_waits_for_its_parent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
