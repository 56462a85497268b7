/* launcher/mpirun: which processes the launcher signals after it has lost a launch. This program also plays
 * the ranks. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/protocol/launched.h"
#include "launcher/mpirun.h"
#include "runtime/os/child.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

/* A blocked SIGCONT continues the process all the same, and stays pending. */
static _Noreturn void be_rank(void)
{
    sigset_t set;
    int number;
    sigemptyset(&set);
    sigaddset(&set, SIGCONT);
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    if (write(STDOUT_FILENO, "r", 1) != 1)
        _exit(EXIT_FAILURE);
    sigdelset(&set, SIGCONT);
    sigwait(&set, &number);
    sigpending(&set);
    _exit(sigismember(&set, SIGCONT) ? SIGCONT : EXIT_SUCCESS);
}

static int execute_rank(int fd, const void *unused)
{
    dup2(fd, STDOUT_FILENO);
    execl("/proc/self/exe", "rank", "rank", (char *)NULL);
    return EXIT_FAILURE;
}

static void begin_launch(char digit)
{
    char token[TRM_LAUNCH_TOKEN_BYTES] = "";
    memset(token, digit, sizeof token - 1);
    assert_int_equal(setenv(TRM_LAUNCH_VARIABLE, token, 1), 0);
}

static trm_child start_rank(void)
{
    trm_child rank;
    char byte;
    uint64_t left_ms = TRM_CHILD_FOREVER;
    assert_true(trm_child_start(&rank, execute_rank, NULL));
    assert_int_equal(trm_child_read(&rank, &byte, 1, &left_ms), 1);
    return rank;
}

static void await_stop(const trm_child *rank)
{
    int status;
    assert_int_equal(waitpid(rank->pid, &status, WUNTRACED), rank->pid);
    assert_true(WIFSTOPPED(status));
}

/* Both end the rank, and return whether it had got SIGCONT. */
static bool was_signalled(trm_child *rank)
{
    kill(rank->pid, SIGUSR1);
    int status = trm_child_end(rank, TRM_CHILD_FOREVER);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status) == SIGCONT;
}

static bool was_continued(trm_child *rank)
{
    int status;
    bool continued = waitpid(rank->pid, &status, WCONTINUED | WNOHANG) == rank->pid;
    trm_child_end(rank, 0);
    return continued;
}

static void only_a_suspended_rank_of_the_last_launch_is_continued(void **state)
{
    begin_launch('1');
    trm_child other = start_rank();
    begin_launch('2');
    trm_child own = start_rank();
    kill(other.pid, SIGSTOP);
    kill(own.pid, SIGSTOP);
    await_stop(&other);
    await_stop(&own);
    trm_mpirun_wake_ranks();
    assert_true(was_continued(&own));
    assert_false(was_continued(&other));
}

static void a_rank_that_runs_gets_no_signal(void **state)
{
    begin_launch('3');
    trm_child rank = start_rank();
    trm_mpirun_wake_ranks();
    assert_false(was_signalled(&rank));
}

/* The tracer may still be attaching to the other threads. */
static void a_rank_that_a_tracer_holds_gets_no_signal(void **state)
{
    begin_launch('4');
    trm_child rank = start_rank();
    if (ptrace(PTRACE_ATTACH, rank.pid, NULL, NULL) != 0) {
        trm_child_end(&rank, 0);
        skip();
    }
    await_stop(&rank);
    trm_mpirun_wake_ranks();
    assert_int_equal(ptrace(PTRACE_DETACH, rank.pid, NULL, NULL), 0);
    assert_false(was_signalled(&rank));
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "rank") == 0)
        be_rank();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_suspended_rank_of_the_last_launch_is_continued),
        cmocka_unit_test(a_rank_that_runs_gets_no_signal),
        cmocka_unit_test(a_rank_that_a_tracer_holds_gets_no_signal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
