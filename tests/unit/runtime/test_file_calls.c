/* runtime/os/file_calls, runtime/os/watchdog: which calls are recorded, and when one counts as hung. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/spec.h"
#include "runtime/os/file_calls.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/os/fs.h"
#include "tests/support/temp_tree.h"
#include "runtime/os/watchdog.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define TIMEOUT_MS 10000u
#define HANG_S 120u /* a child that lives this long was not ended */

static trm_file_calls table;
static trm_file_observer observer;
static char text[TRM_FILE_CALL_TEXT_BYTES];
static uint64_t now_ms; /* 0: the real clock */

__typeof__(trm_clock_now_ns) __real_trm_clock_now_ns, __wrap_trm_clock_now_ns;
uint64_t __wrap_trm_clock_now_ns(void)
{
    return now_ms ? now_ms * TRM_NS_PER_MS : __real_trm_clock_now_ns();
}

static int set_up(void **state)
{
    now_ms = 1000;
    memset(&table, 0, sizeof table);
    trm_file_calls_record(&table);
    observer = (trm_file_observer){.timeout_ms = TIMEOUT_MS};
    trm_file_observer_tick(&observer, trm_clock_now_ns());
    return 0;
}

static bool hangs_after(uint64_t ms)
{
    for (; ms; ms--) {
        now_ms++;
        trm_file_observer_tick(&observer, trm_clock_now_ns());
    }
    return trm_file_observer_find(&observer, &table, 0, text);
}

static void assert_hangs_at_the_timeout(void)
{
    assert_false(hangs_after(TIMEOUT_MS - 1));
    assert_true(hangs_after(1));
}

static void a_call_is_recorded_until_its_block_ends(void **state)
{
    for (unsigned i = 0; i < TRM_FILE_CALLS_MAX + 1; i++) {
        assert_false(hangs_after(TIMEOUT_MS));
        {
            TRM_FILE_CALL("read", "/a\nb");
            assert_hangs_at_the_timeout();
            errno = ESTALE;
        }
        assert_int_equal(errno, ESTALE);
    }
    assert_string_equal(text, "the file system has not answered 'read /a?b' for 10 s");
}

static void progress_restarts_the_time(void **state)
{
    TRM_FILE_CALL("list", "/outer");
    assert_hangs_at_the_timeout();
    trm_file_call_progress();
    assert_hangs_at_the_timeout();
    for (bool once = true; once; once = false) {
        __attribute__((cleanup(trm_file_call_end), unused)) bool inner =
            trm_file_call_begin("open", "/inner");
        assert_hangs_at_the_timeout();
    }
    assert_hangs_at_the_timeout();
    assert_non_null(strstr(text, "'list /outer'"));
}

static void a_suspension_does_not_count(void **state)
{
    TRM_FILE_CALL("read", "/a");
    now_ms += TRM_FILE_CALL_PAUSE_MS;
    assert_false(hangs_after(1));
    assert_hangs_at_the_timeout();
}

static void calls_of_a_killed_process_are_ignored(void **state)
{
    uint64_t began_ns = trm_clock_now_ns();
    TRM_FILE_CALL("read", "/a");
    assert_hangs_at_the_timeout();
    assert_true(trm_file_observer_find(&observer, &table, began_ns, text));
    assert_false(trm_file_observer_find(&observer, &table, began_ns + 1, text));
    assert_false(trm_file_observer_find(&observer, NULL, 0, text));
}

static void a_full_or_overwritten_table_does_no_harm(void **state)
{
    static char path[2 * TRM_FILE_CALL_BYTES];
    memset(path, 'p', sizeof path - 1);
    memset(&table, 'x', sizeof table);
    {
        TRM_FILE_CALL("read", path);
        assert_false(hangs_after(TIMEOUT_MS));
    }
    table.since_ns[TRM_FILE_CALLS_MAX - 1] = 1;
    assert_true(hangs_after(0) && strstr(text, "xx' for 10 s"));
    table.since_ns[TRM_FILE_CALLS_MAX - 1] = 0;
    TRM_FILE_CALL("read", path);
    assert_hangs_at_the_timeout();
    assert_int_equal(strlen(table.what[TRM_FILE_CALLS_MAX - 1]), TRM_FILE_CALL_BYTES - 1);
}

static trm_status take_long(const char *name, void *context)
{
    assert_hangs_at_the_timeout();
    return TRM_OK;
}

static void each_entry_of_a_directory_is_progress(void **state)
{
    assert_int_equal(trm_fs_posix()->ops->list(trm_fs_posix(), "/", take_long, NULL, NULL), TRM_OK);
    assert_non_null(strstr(text, "'list /'"));
    assert_false(hangs_after(TIMEOUT_MS));
}

__typeof__(unlinkat) __real_unlinkat, __wrap_unlinkat;
int __wrap_unlinkat(int dir, const char *name, int flags)
{
    assert_false(hangs_after(TIMEOUT_MS / 3));
    return __real_unlinkat(dir, name, flags);
}

static void each_removed_entry_is_progress(void **state)
{
    temp_tree tree;
    temp_tree_init(&tree);
    for (char name[] = "a"; name[0] < 'f'; name[0]++)
        temp_tree_text(&tree, name, "");
    assert_int_equal(trm_fs_remove_tree(trm_fs_posix(), tree.path, NULL), TRM_OK);
    assert_true(now_ms > 2 * TIMEOUT_MS);
}

/* ---- The watchdog ---------------------------------------------------------------------------------- */

/* `number`: a signal that is pending; 0: none; -1: an interrupt that was taken. */
static _Noreturn void hang(uint64_t timeout_ms, int number, int error_fd)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    now_ms = 0;
    trm_watchdog_start(timeout_ms, 0, TRM_EXIT_INTERRUPTED, error_fd, TRM_IO_TIMEOUT_HINT);
    trm_watchdog_stop();
    trm_watchdog_start(timeout_ms, 77, TRM_EXIT_INTERRUPTED, error_fd, TRM_IO_TIMEOUT_HINT);
    if (number < 0)
        trm_watchdog_interrupt();
    else
        kill(getpid(), number);
    TRM_FILE_CALL("stat", "/a");
    sleep(HANG_S);
    _exit(1);
}

static void the_watchdog_ends_a_process_whose_call_hangs(void **state)
{
    struct {
        int number, code;
        const char *says;
    } cases[] = {
        {0, 77, "error: the file system has not answered 'stat /a' for 0.1 s (--io-timeout"},
        {SIGCHLD, 77, "error: the file system"},
        {-1, TRM_EXIT_INTERRUPTED, "error: interrupted: the file system has not answered 'stat /a' for 3 s;"},
        {SIGINT, TRM_EXIT_INTERRUPTED, "interrupted"},
        {SIGTERM, TRM_EXIT_INTERRUPTED, "interrupted"},
        {SIGHUP, TRM_EXIT_INTERRUPTED, "interrupted"},
        {SIGUSR1, TRM_EXIT_INTERRUPTED, "interrupted"}};
    enum { COUNT = sizeof cases / sizeof cases[0] };
    pid_t pids[COUNT];
    int ends[COUNT][2];
    for (size_t i = 0; i < COUNT; i++) {
        assert_int_equal(pipe(ends[i]), 0);
        if ((pids[i] = fork()) == 0)
            hang(cases[i].code == 77 ? 100 : 2000 * HANG_S, cases[i].number, ends[i][1]);
        close(ends[i][1]);
    }
    for (size_t i = 0; i < COUNT; i++) {
        char said[512] = "";
        int status;
        assert_int_equal(waitpid(pids[i], &status, 0), pids[i]);
        assert_true(WIFEXITED(status));
        assert_int_equal(WEXITSTATUS(status), cases[i].code);
        assert_true(read(ends[i][0], said, sizeof said - 1) > 0 && strstr(said, cases[i].says));
        close(ends[i][0]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_call_is_recorded_until_its_block_ends, set_up),
        cmocka_unit_test_setup(progress_restarts_the_time, set_up),
        cmocka_unit_test_setup(a_suspension_does_not_count, set_up),
        cmocka_unit_test_setup(calls_of_a_killed_process_are_ignored, set_up),
        cmocka_unit_test_setup(a_full_or_overwritten_table_does_no_harm, set_up),
        cmocka_unit_test_setup(each_entry_of_a_directory_is_progress, set_up),
        cmocka_unit_test_setup(each_removed_entry_is_progress, set_up),
        cmocka_unit_test_setup(the_watchdog_ends_a_process_whose_call_hangs, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
