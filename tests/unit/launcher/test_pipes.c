/* launcher/pipes: standard input is saved whole, the result is delivered whole or not at all, and nothing is
 * left. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/crc32c.h"
#include "scheduler/state/state_dir.h"
#include "tests/support/command_case.h"
#include "cli/args/options.h"
#include "launcher/pipes.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define BIG_BYTES ((2u << 20) + 5)

static trm_options options;
static trm_pipes pipes;
static trm_err err;
static char big[BIG_BYTES + 1];
static bool fork_fails;
static int waits_fd = -1;

__typeof__(fork) __real_fork, __wrap_fork;
__typeof__(poll) __real_poll, __wrap_poll;

pid_t __wrap_fork(void)
{
    errno = EAGAIN;
    return fork_fails ? -1 : __real_fork();
}

/* A wait for input gets the rest of it; a wait for the lock stops the remover until the test continues it. */
int __wrap_poll(struct pollfd *fds, nfds_t count, int ms)
{
    if (!count)
        return raise(SIGSTOP);
    if (waits_fd >= 0 && dprintf(waits_fd, "late") > 0)
        close(waits_fd);
    waits_fd = -1;
    return __real_poll(fds, count, ms);
}

static trm_status open_pipes(const char *line, const char *input)
{
    for (size_t i = big[0] ? BIG_BYTES : 0; i < BIG_BYTES; i++)
        big[i] = (char)('a' + i % 23);
    if (input)
        replace_fd(STDIN_FILENO, fd_with(input, strlen(input)));
    trm_options_close(&options);
    read_options(&options, line);
    return trm_pipes_open(&pipes, &options.spec, &err);
}

static void put_output(const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", options.spec.output_dir + strlen(here.path) + 1, name);
    put_file(path, text);
}

static void finish_job(const char *first, const char *second)
{
    char manifest[256];
    snprintf(manifest, sizeof manifest,
             "{\"version\":1,\"job\":\"t\",\"files\":[{\"name\":\"a\",\"bytes\":%zu,\"crc32c\":\"%08x\"},"
             "{\"name\":\"b\",\"bytes\":%zu,\"crc32c\":\"%08x\"}]}",
             strlen(first), trm_crc32c(0, first, strlen(first)), strlen(second),
             trm_crc32c(0, second, strlen(second)));
    put_output("a", first);
    put_output("b", second);
    put_output("_SUCCESS", manifest);
    put_output(".trireme/whole", "left by an earlier, longer delivery");
}

static void assert_big(const char *path, const char *tail)
{
    uint8_t *bytes;
    size_t len;
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), path, 2 * BIG_BYTES, &bytes, &len, &err), TRM_OK);
    assert_true(len >= BIG_BYTES && memcmp(bytes, big, BIG_BYTES) == 0);
    assert_string_equal((char *)bytes + BIG_BYTES, tail);
    free(bytes);
}

static void a_file_is_durable_before_its_parts_are_removed(void **state)
{
    struct stat about, first;
    sigset_t blocked;
    sigfillset(&blocked);
    sigprocmask(SIG_BLOCK, &blocked, NULL);
    umask(022);
    assert_int_equal(open_pipes("j -o file --single", NULL), TRM_OK);
    finish_job(big, "end");
    assert_true(chmod(".file.trireme/a", 0644) == 0 && stat(".file.trireme/a", &first) == 0);
    assert_int_equal(trm_pipes_deliver(&pipes, &err), TRM_OK);
    sigprocmask(SIG_BLOCK, NULL, &blocked);
    assert_false(sigismember(&blocked, SIGINT)); /* Ctrl-C ends a long copy */
    assert_string_equal(here.syncs, "rename sync rename sync_dir remove_tree ");
    assert_string_equal(names_in("."), "file");
    assert_big("file", "end");
    assert_true(stat("file", &about) == 0 && (about.st_mode & 0777) == 0644);
    assert_int_equal(about.st_ino, first.st_ino); /* the first part was not copied */
}

static void a_delivery_can_be_repeated_after_any_failure(void **state)
{
    for (unsigned call = 1; !here.fail_in; call++) {
        start_afresh();
        put_file("file", "old");
        assert_int_equal(open_pipes("j -o file --single --overwrite", NULL), TRM_OK);
        finish_job("new ", "result");
        here.fail_in = call;
        trm_status status = trm_pipes_deliver(&pipes, &err);
        assert_int_equal(status, here.fail_in ? TRM_OK : TRM_EIO);
        assert_string_equal(text_of("file"), strstr(here.syncs, "sync rename") ? "new result" : "old");
        assert_string_equal(text_of(".file.trireme/b"), status == TRM_OK ? "(missing)" : "result");
        if (status == TRM_OK)
            continue;
        assert_string_equal(text_of(".file.trireme/a"), strstr(here.syncs, "rename") ? "(missing)" : "new ");
        assert_int_equal(trm_pipes_deliver(&pipes, &err), TRM_OK);
        assert_string_equal(text_of("file"), "new result");
        assert_string_equal(names_in("."), "file");
    }
}

static void what_a_crash_has_left_is_verified(void **state)
{
    static const struct {
        const char *whole, *file;
        trm_status status;
    } cases[] = {{"one", "old", TRM_OK},          {"onet?? and more", "old", TRM_OK},
                 {"on", "old", TRM_EIO},          {"ONEtwo", "old", TRM_EIO},
                 {NULL, "onetwo", TRM_OK},        {NULL, "oneTWO", TRM_ELOST},
                 {NULL, "onetwo more", TRM_ELOST}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        start_afresh();
        put_file("file", cases[i].file);
        assert_int_equal(open_pipes("j -o file --single --overwrite", NULL), TRM_OK);
        finish_job("one", "two");
        assert_true(unlink(".file.trireme/a") == 0 && unlink(".file.trireme/.trireme/whole") == 0);
        if (cases[i].whole)
            put_output(".trireme/whole", cases[i].whole);
        assert_int_equal(trm_pipes_deliver(&pipes, &err), cases[i].status);
        assert_string_equal(text_of("file"), cases[i].status == TRM_OK ? "onetwo" : cases[i].file);
    }
}

static void damage_is_not_delivered(void **state)
{
    static const char *const names[] = {"a", "b", "_SUCCESS"};
    for (size_t i = 0; i < COUNT(names); i++) {
        assert_int_equal(open_pipes("j -o file --single", NULL), TRM_OK);
        finish_job("one", "two");
        put_output(names[i], "bad");
        assert_int_not_equal(trm_pipes_deliver(&pipes, &err), TRM_OK);
        assert_string_equal(names_in("."), ".file.trireme");
    }
}

static void only_a_file_is_replaced_and_only_on_request(void **state)
{
    assert_int_equal(open_pipes("j -o file --single", NULL), TRM_OK);
    finish_job("one", "two");
    put_file("file", "written meanwhile");
    assert_int_equal(trm_pipes_deliver(&pipes, &err), TRM_EOUTPUT);
    assert_int_equal(open_pipes("j - -o file --single", "in"), TRM_EOUTPUT);
    assert_true(!symlink("file", "link") && !symlink("loop", "loop") && !symlink("file", ".out.stdin"));
    assert_int_equal(open_pipes("j -o link --single --overwrite", NULL), TRM_EOUTPUT);
    assert_int_equal(open_pipes("j -o loop/x --single --overwrite", NULL), TRM_EOUTPUT);
    assert_int_equal(open_pipes("j - -o out", "in"), TRM_EIO);
    trm_pipes_close(&pipes);
    assert_string_equal(text_of("file"), "written meanwhile");
    assert_string_equal(names_in("."), ".file.trireme .out.stdin file link loop");
}

static void standard_output_that_takes_nothing(void **state)
{
    int ends[2], status;
    assert_int_equal(open_pipes("j -o -", NULL), TRM_OK);
    assert_string_equal(getenv("TRIREME_OUTPUT"), options.spec.output_dir);
    finish_job(big, "two");
    replace_fd(STDOUT_FILENO, open("/dev/null", O_RDONLY));
    trm_status delivered = trm_pipes_deliver(&pipes, &err);
    restore_fds();
    assert_int_equal(delivered, TRM_EIO);
    pid_t child = fork();
    if (child == 0) { /* its reader has gone */
        signal(SIGPIPE, SIG_IGN);
        if (!pipe(ends) && !close(ends[0]) && dup2(ends[1], STDOUT_FILENO) > 0 &&
            trm_pipes_deliver(&pipes, &err) == TRM_OK)
            trm_pipes_close(&pipes);
        _exit(0);
    }
    assert_true(waitpid(child, &status, 0) == child && WIFSIGNALED(status) && WTERMSIG(status) == SIGPIPE);
    trm_pipes_close(&pipes);
    assert_string_equal(names_in("."), "");
}

static uint64_t stamp_of_big(void)
{
    struct stat about;
    assert_int_equal(open_pipes("j - -o new/out", big), TRM_OK);
    assert_big("new/.out.stdin", "");
    assert_true(stat("new/.out.stdin", &about) == 0 && (about.st_mode & 0777) == 0600);
    trm_pipes_close(&pipes);
    assert_string_equal(names_in("new"), "");
    return (uint64_t)about.st_mtim.tv_sec * 1000000000 + (uint64_t)about.st_mtim.tv_nsec;
}

static void the_same_input_is_the_same_file(void **state)
{
    uint64_t stamp = stamp_of_big();
    assert_int_equal(stamp_of_big(), stamp);
    big[0]++;
    assert_int_not_equal(stamp_of_big(), stamp);
}

static void input_is_saved_whole_or_refused(void **state)
{
    int ends[2];
    struct rlimit size;
    assert_int_equal(pipe2(ends, O_NONBLOCK), 0);
    replace_fd(STDIN_FILENO, ends[0]);
    waits_fd = ends[1];
    put_file(".out.stdin", "left by a power loss");
    assert_int_equal(open_pipes("j - -o out", NULL), TRM_OK);
    assert_string_equal(text_of(".out.stdin"), "late");
    trm_pipes_close(&pipes);
    replace_fd(STDIN_FILENO, open(".", O_RDONLY));
    assert_int_equal(open_pipes("j - -o -", NULL), TRM_EINPUT);
    trm_pipes_close(&pipes);
    replace_fd(STDIN_FILENO, fd_with("too much", 8));
    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &size);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){3, size.rlim_max});
    trm_status status = open_pipes("j - -o out", NULL);
    setrlimit(RLIMIT_FSIZE, &size);
    assert_int_not_equal(status, TRM_OK);
    trm_pipes_close(&pipes);
    assert_string_equal(names_in("."), "");
}

/* The launcher dies, and its ranks go on for a moment. */
static void the_input_stays_while_ranks_may_read_it(void **state)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGCONT};
    trm_file *lock;
    int status;
    assert_int_equal(open_pipes("j - -o out", "first"), TRM_OK);
    pid_t remover = pipes.remover;
    put_output(".trireme/lock", "");
    assert_int_equal(trm_state_dir_hold(&lock, &options.spec, trm_fs_posix(), &err), TRM_OK);
    close(pipes.input_fd);
    close(pipes.remover_fd);
    assert_true(waitpid(remover, &status, WUNTRACED) == remover && WIFSTOPPED(status));
    here.real->close(lock);
    trm_status second = open_pipes("j - -o out", "second");
    trm_pipes_close(&pipes);
    const char *text = text_of(".out.stdin");
    pid_t session = getsid(remover);
    for (size_t i = 0; i < COUNT(signals); i++)
        kill(remover, signals[i]);
    assert_int_equal(waitpid(remover, NULL, 0), remover);
    assert_int_equal(session, remover);
    assert_int_equal(second, TRM_ELAUNCH);
    assert_string_equal(text, "first");
    assert_string_equal(names_in("."), "out");
}

/* The other child stands for the writer of --metrics, which exits only after the launcher has returned. */
static void without_a_remover_no_other_child_is_waited_for(void **state)
{
    pid_t other = fork();
    if (other == 0)
        _exit(0);
    fork_fails = true;
    trm_status status = open_pipes("j - -o -", "in");
    fork_fails = false;
    trm_pipes_close(&pipes);
    assert_int_equal(status, TRM_ELAUNCH);
    assert_int_equal(waitpid(other, NULL, 0), other);
    assert_string_equal(names_in("."), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(a_file_is_durable_before_its_parts_are_removed),
        command_test(a_delivery_can_be_repeated_after_any_failure),
        command_test(what_a_crash_has_left_is_verified),
        command_test(damage_is_not_delivered),
        command_test(only_a_file_is_replaced_and_only_on_request),
        command_test(standard_output_that_takes_nothing),
        command_test(the_same_input_is_the_same_file),
        command_test(input_is_saved_whole_or_refused),
        command_test(the_input_stays_while_ranks_may_read_it),
        command_test(without_a_remover_no_other_child_is_waited_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
