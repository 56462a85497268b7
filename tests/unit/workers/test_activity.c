/* What a real pool says of an attempt: whether it is idle, has files of its own, and had advanced. */
#include "config.h"

#include "tests/support/pool_wait.h"
#include "tests/support/temp_tree.h"
#include "tests/support/whole_job.h"
#include "workers/executor/activity_watch.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define LONG_IDLE_MS (4 * TRM_ACTIVITY_TICK_MS)

/* A task does the deed of its number. */
enum { PAUSES, STOPS, EMITS_AND_PRINTS, SAVES, USES_ITS_DIR, HAS_DAEMON, READS };
enum { HOLDS_FILE = READS + 1, APPENDS, APPENDS_BESIDE_ITS_DIR, CHILD_APPENDS };
enum { NAPS = CHILD_APPENDS + 1, THREAD_NAPS, CHILD_NAPS, ORPHAN_NAPS, DEEDS };

static temp_tree tree;
static whole_job job;
static volatile struct {
    const char *state, *kept; /* for the next attempt to save */
    bool crashes;
} * shared;

/* ---- Kernels ---- */

static void put(const char *path, const char *mode, const char *text)
{
    FILE *file = fopen(path, mode);
    if (!file)
        abort();
    fputs(text, file);
    fclose(file);
}

static void *nap(void *unused)
{
    while (poll(NULL, 0, 20) == 0)
        continue;
    return NULL;
}

static void end_pause(int number) {}

static void act_in_child(unsigned deed, const char *path)
{
    if (fork() != 0) {
        wait(NULL);
        return;
    }
    if (deed == HAS_DAEMON)
        prctl(PR_SET_NAME, "orted");
    if (deed == CHILD_APPENDS)
        put(path, "a", "x");
    else if (deed == CHILD_NAPS || fork() == 0)
        nap(NULL);
    _exit(0);
}

static int act(trm_task *task, const trm_record *record)
{
    static const char value[1000];
    unsigned deed = (unsigned)task->index;
    const char *path = temp_tree_name(&tree, deed < HOLDS_FILE ? "file" : "log"); /* or they would conflict */
    pthread_t thread;
    if (deed == EMITS_AND_PRINTS) {
        puts("a line");
        for (unsigned i = 0; i < 3000; i++)
            trm_emit(task, "k", 1, value, sizeof value);
    }
    if (deed == USES_ITS_DIR || deed == APPENDS_BESIDE_ITS_DIR) {
        trm_enter_dir(task);
        put("fort.7", "w", "a result");
        creat("fort.8", 0600);
    }
    if (deed == SAVES)
        trm_save(task, value, sizeof value);
    if (deed == READS || deed == HOLDS_FILE)
        open(path, deed == READS ? O_RDONLY : O_WRONLY | O_APPEND);
    if (deed == APPENDS || deed == APPENDS_BESIDE_ITS_DIR)
        put(path, "a", "x");
    if (deed == CHILD_APPENDS || deed == CHILD_NAPS || deed == ORPHAN_NAPS || deed == HAS_DAEMON)
        act_in_child(deed, path);
    if (deed == NAPS)
        nap(NULL);
    if (deed == THREAD_NAPS)
        pthread_create(&thread, NULL, nap, NULL);
    signal(SIGUSR1, end_pause);
    if (deed == STOPS)
        kill(0, SIGSTOP);
    pause();
    return 0;
}

static int save_and_fail(trm_task *task, const trm_record *record)
{
    trm_enter_dir(task);
    trm_keep_file(task, "restart", "restart");
    put("restart", "w", shared->kept);
    if (shared->state)
        trm_save(task, shared->state, strlen(shared->state));
    if (shared->crashes)
        raise(SIGKILL);
    return 1;
}

/* ---- The pool ---- */

static void prepare(unsigned executors)
{
    temp_tree_init(&tree);
    temp_tree_text(&tree, "file", "a line\n");
    temp_tree_text(&tree, "log", "a line\n");
    whole_job_init(&job, tree.path);
    job.through_pool = true;
    job.spec.executors = executors;
    job.spec.memory_bytes = executors * (256ull << 20);
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

static void open_job(void)
{
    if (whole_job_open(&job) != TRM_OK)
        fail_msg("%s", job.err.text);
}

static void start_kernel(int (*map)(trm_task *, const trm_record *), unsigned executors, bool new_process)
{
    static trm_job kernel;
    kernel = (trm_job){WHOLE_JOB("deeds"), .in = {{.input = TRM_NONE, .map = map}},
                       .new_process = new_process, .same_process = !new_process};
    prepare(executors);
    whole_job_declare(&job, &kernel);
    job.spec.tasks = DEEDS;
    open_job();
}

static void stop(void)
{
    trm_pool_stop(job.pool, 0);
    job.pool = NULL;
    whole_job_close(&job);
    temp_tree_close(&tree);
}

static void submit(unsigned executor, unsigned task)
{
    trm_order order = {.task = task, .attempt = job.attempt++};
    assert_int_equal(trm_pool_submit(job.pool, executor, &order, 1), TRM_OK);
}

static trm_begun await_idle(unsigned executor, uint32_t least_ms, uint32_t most_ms)
{
    uint64_t end_ns = trm_clock_now_ns() + POOL_WAIT_S * TRM_NS_PER_S;
    for (trm_begun begun;; poll(NULL, 0, 5)) {
        bool runs = trm_pool_begun(job.pool, executor, trm_clock_now_ns(), &begun);
        if (runs && begun.idle_ms >= least_ms && begun.idle_ms <= most_ms)
            return begun;
        assert_true(trm_clock_now_ns() < end_ns);
    }
}

/* A busy host can keep a task from its deed for a while. */
static void expect_idle(unsigned executor, bool has_own_files)
{
    trm_begun begun = await_idle(executor, 1, UINT32_MAX);
    while (has_own_files && !begun.has_own_files && begun.idle_ms < 10 * LONG_IDLE_MS)
        begun = await_idle(executor, begun.idle_ms + 1, UINT32_MAX);
    if (begun.has_own_files != has_own_files)
        fail_msg("task %u: has_own_files is %d", begun.task, begun.has_own_files);
}

/* ---- Cases ---- */

/* qemu-user refuses this, so there the supervisor never gets the orphan. */
static bool can_adopt_orphans(void)
{
    int is_set;
    return prctl(PR_GET_CHILD_SUBREAPER, &is_set) == 0;
}

static void check_deeds(bool new_process)
{
    start_kernel(act, DEEDS, new_process);
    for (unsigned deed = 0; deed < DEEDS; deed++)
        submit(deed, deed);
    await_idle(PAUSES, LONG_IDLE_MS, UINT32_MAX);
    for (unsigned deed = 0; deed < NAPS; deed++)
        expect_idle(deed, deed >= HOLDS_FILE);
    for (unsigned deed = NAPS; deed < DEEDS; deed++)
        if (deed != ORPHAN_NAPS || can_adopt_orphans())
            assert_false(await_idle(deed, 0, 0).has_own_files);
}

static void idleness_and_files_are_told_per_attempt(void **state)
{
    trm_pool_event event;
    check_deeds(false);
    kill((pid_t)trm_pool_channel(job.pool, APPENDS)->pid, SIGUSR1);
    assert_int_equal(pool_wait(job.pool, &event), TRM_OK);
    assert_int_equal(event.kind, TRM_POOL_REPORT);
    trm_order second = {.task = PAUSES, .attempt = job.attempt++, .is_second = true};
    assert_int_equal(trm_pool_submit(job.pool, APPENDS, &second, 1), TRM_OK);
    assert_int_equal(pool_wait(job.pool, &event), TRM_OK);
    assert_true(event.status == TRM_EFENCED && event.report.would_write); /* the file may still be open */
    stop();
}

static void a_second_attempt_is_stopped_before_it_writes(void **state)
{
    struct stat about;
    trm_pool_event event;
    start_kernel(act, 1, false);
    assert_int_equal(trm_pool_submit(job.pool, 0, &(trm_order){.task = APPENDS, .is_second = true}, 1),
                     TRM_OK);
    assert_int_equal(pool_wait(job.pool, &event), TRM_OK);
    assert_true(event.kind == TRM_POOL_DIED && event.status == TRM_EFENCED && event.would_write);
    assert_int_equal(stat(temp_tree_name(&tree, "log"), &about), 0);
    assert_int_equal(about.st_size, strlen("a line\n"));
    stop();
}

static void a_new_process_is_watched_too(void **state)
{
    check_deeds(true);
    stop();
}

static void check_program(const char *script, bool has_own_files)
{
    char command[1024], kernel[] = "kernels/.libs/stream.so", name[] = "map";
    prepare(1);
    char *input = temp_tree_name(&tree, "file");
    snprintf(command, sizeof command, "cd '%s'; %s; sleep 600", tree.path, script);
    job.spec.kernel_path = kernel;
    job.spec.has_commands = true;
    job.spec.params = &(trm_param_arg){.name = name, .value = command};
    job.spec.inputs = &input;
    job.spec.params_count = job.spec.inputs_count = 1;
    open_job();
    submit(0, 0);
    expect_idle(0, has_own_files);
    stop();
}

static void programs_are_watched(void **state)
{
    check_program("cat | cat; seq 500000; echo word >&2", false);
    check_program("exec 3>>file", true);
    check_program("(echo x >>new)", true);
}

static bool advances(const char *state, const char *kept)
{
    trm_pool_event end, ready;
    shared->state = state;
    shared->kept = kept;
    submit(0, 0);
    assert_int_equal(pool_wait(job.pool, &end), TRM_OK);
    assert_int_equal(end.status, TRM_EKERNEL);
    if (!shared->crashes)
        return end.report.has_advanced;
    assert_int_equal(pool_wait(job.pool, &ready), TRM_OK);
    return end.has_advanced;
}

static void only_another_state_is_an_advance(void **state)
{
    for (unsigned mix = 0; mix < 4; mix++) {
        start_kernel(save_and_fail, 1, mix & 1);
        shared->crashes = mix & 2;
        assert_true(advances("one", "a"));
        assert_false(advances(NULL, "a"));
        assert_false(advances("one", "b"));
        assert_true(advances("two", "b"));
        assert_true(advances("", "b"));
        assert_false(advances("", "b"));
        assert_true(advances("", "c"));
        stop();
    }
}

int main(int argc, char **argv)
{
#ifdef __SANITIZE_ADDRESS__ /* a leak check keeps the watcher out */
    if (argc == 1 && setenv("ASAN_OPTIONS", "detect_leaks=0", 1) == 0)
        execl(argv[0], argv[0], "again", NULL);
#endif
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(idleness_and_files_are_told_per_attempt),
        cmocka_unit_test(a_second_attempt_is_stopped_before_it_writes),
        cmocka_unit_test(a_new_process_is_watched_too),
        cmocka_unit_test(programs_are_watched),
        cmocka_unit_test(only_another_state_is_an_advance),
    };
    return cmocka_run_group_tests_name("activity", tests, NULL, NULL);
}
