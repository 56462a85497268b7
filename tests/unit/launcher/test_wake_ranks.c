/* launcher/mpirun: which processes the launcher signals after it has lost a launch. This program also plays
 * the ranks. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/protocol/launched.h"
#include "launcher/mpirun.h"
#include "runtime/os/child.h"
#include "runtime/os/process_stat.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static trm_child rank;
static bool is_woken;

int __real_kill(pid_t pid, int number);
int __wrap_kill(pid_t pid, int number);
int __wrap_kill(pid_t pid, int number)
{
    is_woken |= pid == rank.pid && number == SIGCONT;
    return __real_kill(pid, number);
}

/* Each role has the name of the state that it reaches. The rank says 'y', or 'n' if the system forbids it. */
static _Noreturn void be_rank(char role)
{
    bool works = true;
    if (role == 'D')
        syscall(SYS_clone, CLONE_VFORK | SIGCHLD, 0, 0, 0, 0); /* the parent waits until the child ends */
    if (role == 't' && fork() != 0)
        pause();
    if (role == 't')
        works = ptrace(PTRACE_ATTACH, getppid(), NULL, NULL) == 0;
    if (write(STDOUT_FILENO, works ? "y" : "n", 1) != 1)
        _exit(EXIT_FAILURE);
    for (;;)
        if (role != 'R')
            pause();
}

static int execute_rank(int fd, const void *role)
{
    setpgid(0, 0);
    dup2(fd, STDOUT_FILENO);
    execl("/proc/self/exe", "rank", "--role", (const char *)role, (char *)NULL);
    return EXIT_FAILURE;
}

static void begin_launch(char digit)
{
    char token[TRM_LAUNCH_TOKEN_BYTES] = "";
    memset(token, digit, sizeof token - 1);
    assert_int_equal(setenv(TRM_LAUNCH_VARIABLE, token, 1), 0);
}

static void await_state(char state)
{
    while (trm_process_state(rank.pid) != state) {
        assert_false(trm_child_wait(&rank, 0));
        sched_yield();
    }
}

static void start_rank(const char *role)
{
    char works;
    uint64_t left_ms = TRM_CHILD_FOREVER;
    begin_launch('1');
    assert_true(trm_child_start(&rank, execute_rank, role));
    assert_int_equal(trm_child_read(&rank, &works, 1, &left_ms), 1);
    if (works != 'y')
        skip();
    await_state(role[0]);
}

static bool launcher_wakes_rank(void)
{
    is_woken = false;
    trm_mpirun_wake_ranks();
    return is_woken;
}

static int end_rank(void **state)
{
    trm_child_end(&rank, 0);
    return 0;
}

static void a_suspended_rank_is_woken_by_its_own_launcher(void **state)
{
    start_rank("S");
    kill(rank.pid, SIGSTOP);
    await_state('T');
    begin_launch('2');
    assert_false(launcher_wakes_rank());
    begin_launch('1');
    assert_true(launcher_wakes_rank());
}

static void a_rank_under_strace_is_woken(void **state)
{
    start_rank("S");
    if (ptrace(PTRACE_ATTACH, rank.pid, NULL, NULL) != 0)
        skip();
    assert_int_equal(waitpid(rank.pid, NULL, 0), rank.pid);
    assert_true(launcher_wakes_rank());
}

static void a_rank_that_cannot_stop_yet_is_woken(void **state)
{
    start_rank("D");
    assert_true(launcher_wakes_rank());
}

static void a_rank_that_runs_gets_no_signal(void **state)
{
    start_rank("R");
    assert_false(launcher_wakes_rank());
}

static void a_rank_that_sleeps_gets_no_signal(void **state)
{
    start_rank("S");
    assert_false(launcher_wakes_rank());
}

/* The check may still be attaching to the other threads. */
static void a_rank_in_its_leak_check_gets_no_signal(void **state)
{
    start_rank("t");
    assert_false(launcher_wakes_rank());
}

int main(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "--role") == 0)
        be_rank(argv[2][0]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_suspended_rank_is_woken_by_its_own_launcher, end_rank),
        cmocka_unit_test_teardown(a_rank_under_strace_is_woken, end_rank),
        cmocka_unit_test_teardown(a_rank_that_cannot_stop_yet_is_woken, end_rank),
        cmocka_unit_test_teardown(a_rank_that_runs_gets_no_signal, end_rank),
        cmocka_unit_test_teardown(a_rank_that_sleeps_gets_no_signal, end_rank),
        cmocka_unit_test_teardown(a_rank_in_its_leak_check_gets_no_signal, end_rank),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
