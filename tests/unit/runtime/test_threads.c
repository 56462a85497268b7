/* The helper threads of runtime/os/background, parallel and wal_writer: their number, their signals, their
 * end, and what happens if they cannot be created. Linked with --wrap for the calls below. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/background.h"

#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/os/parallel.h"
#include "runtime/wal/wal_writer.h"
#include "tests/support/nth_call.h"
#include "tests/support/own_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/wait.h>

static trm_err err;
static unsigned threads, threads_allowed;
static sem_t gate, entered;
static atomic_uint runs;

static bool is_blocked(int number)
{
    sigset_t mask;
    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    return sigismember(&mask, number);
}

__typeof__(pthread_create) __real_pthread_create, __wrap_pthread_create;
int __wrap_pthread_create(pthread_t *out, const pthread_attr_t *how, void *(*body)(void *), void *argument)
{
    assert_true(is_blocked(SIGTERM) && is_blocked(SIGCHLD)); /* the thread inherits this mask */
    assert_false(is_blocked(SIGSEGV) || is_blocked(SIGBUS) || is_blocked(SIGFPE) || is_blocked(SIGILL) ||
                 is_blocked(SIGABRT));
    if (threads == threads_allowed)
        return EAGAIN;
    threads++;
    return __real_pthread_create(out, how, body, argument);
}

__typeof__(eventfd) __real_eventfd, __wrap_eventfd;
int __wrap_eventfd(unsigned count, int flags)
{
    assert_int_equal(flags, EFD_CLOEXEC | EFD_NONBLOCK);
    errno = EMFILE;
    return nth_is_due(TRM_ELAUNCH) ? -1 : __real_eventfd(count, flags);
}

static atomic_uint waits, timed_waits;

__typeof__(pthread_cond_wait) __real_pthread_cond_wait, __wrap_pthread_cond_wait;
int __wrap_pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex)
{
    waits++;
    return __real_pthread_cond_wait(condition, mutex);
}

__typeof__(pthread_cond_timedwait) __real_pthread_cond_timedwait, __wrap_pthread_cond_timedwait;
int __wrap_pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                                  const struct timespec *end)
{
    timed_waits++;
    int result = __real_pthread_cond_timedwait(condition, mutex, end);
    assert(result != ETIMEDOUT ||
           trm_clock_now_ns() / TRM_NS_PER_S >= (uint64_t)end->tv_sec); /* the same clock */
    return result;
}

static bool readable(int fd, int wait_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms) == 1;
}

static int set_up(void **state)
{
    alarm(300); /* a lost wake-up is a hang */
    trm_diag_configure(TRM_DIAG_ERROR, -1);
    threads = 0;
    runs = 0;
    waits = 0;
    timed_waits = 0;
    nth.held = 0;
    threads_allowed = 1000;
    return sem_init(&gate, 0, 0) || sem_init(&entered, 0, 0) || own_dir_enter();
}

static int tear_down(void **state)
{
    assert_false(is_blocked(SIGTERM));
    assert_int_equal(nth.held, 0);
    return own_dir_leave();
}

/* ---- The pool ------------------------------------------------------------------------------------- */

static void count_run(trm_work *work)
{
    trm_blocking("test", NULL);
    runs++;
}

static void wait_at_gate(trm_work *work)
{
    sem_post(&entered);
    sem_wait(&gate);
    runs++;
}

static void wait_until_idle(trm_background *pool)
{
    while (!trm_background_is_idle(pool))
        poll(NULL, 0, 1);
}

static void a_pool_starts_the_threads_that_it_needs(void **state)
{
    trm_background *pool;
    trm_work first = {.run = wait_at_gate}, second = {.run = count_run}, many[20];
    for (nth_begin(); nth_next();) {
        trm_status status = trm_background_create(&pool, &err);
        assert_int_equal(status, nth_stop());
    }
    for (unsigned i = 1; i <= 6; i++) { /* items are reused; the first is done, or still runs */
        trm_background_submit(pool, &first);
        if (i % 2)
            trm_background_submit_after(pool, &second, &first);
        assert_false(trm_work_is_done(&first));
        sem_post(&gate);
        sem_wait(&entered);
        wait_until_idle(pool);
        if (i % 2 == 0)
            trm_background_submit_after(pool, &second, &first);
        wait_until_idle(pool);
        assert_true(runs == 2 * i && threads == 1 && readable(trm_background_fd(pool), 0));
        trm_background_woken(pool);
        assert_false(readable(trm_background_fd(pool), 0));
    }
    for (unsigned i = 0; i < 20; i++) {
        many[i] = (trm_work){.run = wait_at_gate};
        trm_background_submit(pool, &many[i]);
    }
    assert_int_equal(threads, TRM_BACKGROUND_THREADS_MAX);
    trm_background_destroy(pool, 1); /* gives up on stuck threads, which go on using the pool */
    assert_true(runs == 12 && nth.held > 0);
    for (unsigned i = 0; i < 20; i++)
        sem_post(&gate);
    trm_background_destroy(pool, 1000000);
    assert_int_equal(runs, 32);
}

static void a_pool_without_threads_works_in_the_caller(void **state)
{
    trm_background *pool;
    trm_work work = {.run = count_run}, unused = {.destroy = count_run};
    threads_allowed = 0;
    OK(trm_background_create(&pool, &err));
    trm_background_submit(pool, &work);
    assert_true(runs == 1 && trm_work_is_done(&work) && trm_background_is_idle(pool));
    trm_work_detach(&unused);
    trm_background_discard(pool, &(trm_work){.run = wait_at_gate, .destroy = count_run});
    assert_int_equal(runs, 3);
    trm_background_destroy(pool, 0);
}

static void a_forbidden_call_aborts_only_in_strict_mode(void **state)
{
    for (int strict = 0, status; strict < 2; strict++) {
        pid_t child = fork();
        if (child == 0) {
            setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
            signal(SIGABRT, SIG_DFL);
            close(STDERR_FILENO);
            strict ? setenv("TRIREME_STRICT", "1", 1) : unsetenv("TRIREME_STRICT");
            trm_blocking_forbid(true);
            trm_blocking("open", NULL);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(WTERMSIG(status), strict ? SIGABRT : 0);
    }
}

/* ---- Parallel calls ------------------------------------------------------------------------------- */

static trm_status fail_at_70(void *context, uint32_t index, trm_err *why)
{
    runs++;
    return index == 70 ? TRM_EIO : TRM_OK;
}

/* All 16 are running before the first fails; the others fail after it. */
static trm_status fail_in_turn(void *context, uint32_t index, trm_err *why)
{
    for (int i = 0; index == 0 && i < 15; i++)
        sem_wait(&entered);
    if (index)
        wait_at_gate(NULL);
    sem_post(&gate);
    return trm_err_set(why, index ? TRM_EIO : TRM_EINPUT, "%u", index);
}

static void parallel_calls_use_the_threads_that_they_get(void **state)
{
    static const unsigned helpers[][3] = {{0, 0, 0},   {1, 0, 0},   {2, 0, 1},
                                          {16, 0, 15}, {17, 0, 15}, {64, 15, 15}};
    for (unsigned i = 0; i < 12; i++) {
        threads = 0;
        runs = 0;
        OK((i % 2 ? trm_parallel_long : trm_parallel)(helpers[i / 2][0], fail_at_70, NULL, NULL));
        assert_true(runs == helpers[i / 2][0] && threads == helpers[i / 2][1 + i % 2]);
    }
    for (int i = 0; i < 10; i++, sem_wait(&gate)) {
        assert_int_equal(trm_parallel_long(16, fail_in_turn, NULL, &err), TRM_EINPUT);
        assert_string_equal(err.text, "0");
    }
    threads_allowed = threads + 3;
    OK(trm_parallel(70, fail_at_70, NULL, NULL));
    runs = 0;
    assert_int_equal(trm_parallel(1000, fail_at_70, NULL, NULL), TRM_EIO);
    assert_int_equal(runs, 71);
}

/* ---- The log's writer ----------------------------------------------------------------------------- */

static trm_wal_writer *writer;
static trm_wal_writer_news news;
static atomic_bool gated; /* the next sync waits at the gate */
static _Atomic(trm_status) sync_status;

static trm_status gated_sync(trm_file *file, trm_err *why)
{
    if (atomic_exchange(&gated, false))
        wait_at_gate(NULL);
    return trm_err_set(why, atomic_exchange(&sync_status, TRM_OK), "the sync fails");
}

static trm_wal *open_wal(void)
{
    static trm_fs_ops ops;
    static trm_fs fs = {&ops};
    trm_wal *wal;
    ops = *nth_fs()->ops;
    ops.sync = gated_sync;
    OK(trm_wal_open(&wal, &fs, "log", &(trm_wal_config){.create = true}, &err));
    news = (trm_wal_writer_news){0};
    return wal;
}

/* Its index is its mark. */
static void put(uint64_t index, size_t len)
{
    static const uint8_t bytes[256 << 10];
    trm_wal_batch_entry(trm_wal_writer_batch(writer), &(trm_wal_entry){index, 1, 0, bytes, len});
    trm_wal_writer_put(writer, index);
    trm_wal_writer_step(writer, &news);
}

static trm_status save(uint64_t index, bool install)
{
    uint8_t config[] = "members", *bytes = calloc(1, 10);
    trm_status status =
        trm_wal_writer_save(writer, &(trm_wal_snapshot){index, 1, config, 8, 0}, bytes, 10, install, &err);
    if (status != TRM_OK)
        free(bytes);
    return status;
}

#define UNTIL(condition)                                                                                     \
    while (!(condition))                                                                                     \
    assert_true(readable(trm_wal_writer_fd(writer), -1) && trm_wal_writer_step(writer, &news))

static void close_with(uint64_t snapshot_index, uint64_t last_index)
{
    trm_wal_snapshot snapshot;
    trm_wal_writer_close(writer);
    trm_wal *wal = open_wal();
    trm_wal_snapshot_get(wal, &snapshot);
    assert_int_equal(snapshot.index, snapshot_index);
    assert_true(!snapshot_index || !strcmp((const char *)snapshot.config, "members"));
    assert_int_equal(trm_wal_last_index(wal), last_index);
    trm_wal_close(wal);
}

static void a_writer_that_cannot_start_closes_its_log(void **state)
{
    for (long n = 1; n <= 3; n++) {
        trm_wal *wal = open_wal();
        threads_allowed = n < 3;
        nth_fail(n);
        assert_int_not_equal(trm_wal_writer_start(&writer, wal, &err), TRM_OK);
        nth_stop();
    }
}

static void batches_and_snapshots_are_written_in_order(void **state)
{
    OK(trm_wal_writer_start(&writer, open_wal(), &err));
    while (!waits)
        poll(NULL, 0, 1); /* an idle thread sleeps */
    put(1, 256 << 10);
    UNTIL(news.durable == 1);
    while (!exists("log/spare"))
        poll(NULL, 0, 1); /* idle time prepares the next segment */
    put(2, 1);
    UNTIL(news.durable == 2);
    OK(save(1, false));
    UNTIL(news.image_ended);
    assert_true(news.durable == 2 && news.image == TRM_OK);
    put(3, 256 << 10);
    UNTIL(news.durable == 3);
    assert_false(news.image_ended);
    put(4, 1);
    OK(save(9, true)); /* comes after entry 4 */
    UNTIL(news.image_ended);
    assert_int_equal(news.durable, 4);
    put(10, 1);
    close_with(9, 10);
}

static void a_mark_is_durable_after_its_own_sync(void **state)
{
    OK(trm_wal_writer_start(&writer, open_wal(), &err));
    gated = true;
    put(1, 1);
    sem_wait(&entered);
    put(2, 1);
    OK(save(7, true));
    assert_int_equal(save(8, false), TRM_AGAIN);
    put(8, 1);
    for (uint64_t mark = 0; mark < 3; mark++) { /* the syncs of 1, of 2, and of the snapshot */
        trm_wal_writer_step(writer, &news);
        assert_int_equal(news.durable, mark);
        gated = mark < 2;
        sem_post(&gate);
        if (mark < 2)
            sem_wait(&entered);
    }
    UNTIL(news.durable == 8);
    OK(save(8, false)); /* wakes the thread by itself */
    news.image_ended = false;
    UNTIL(news.image_ended);
    close_with(8, 8);
}

static void after_a_failure_nothing_more_is_written(void **state)
{
    OK(trm_wal_writer_start(&writer, open_wal(), &err));
    put(1, 1);
    UNTIL(news.durable == 1);
    sync_status = TRM_EIO;
    OK(save(1, false));
    UNTIL(news.image_ended);
    assert_true(news.image == TRM_EIO && news.health == TRM_OK && names_in("log") == 2);
    timed_waits = 0;
    sync_status = TRM_ENOSPACE; /* unlike a write, a sync cannot be repeated */
    put(2, 1);
    UNTIL(news.health == TRM_EIO);
    assert_true(timed_waits > 0 && news.durable == 1 && strstr(news.why, "the sync fails"));
    put(3, 1);
    OK(save(2, false));
    close_with(0, 2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_pool_starts_the_threads_that_it_needs),     TEST(a_pool_without_threads_works_in_the_caller),
        TEST(a_forbidden_call_aborts_only_in_strict_mode), TEST(parallel_calls_use_the_threads_that_they_get),
        TEST(a_writer_that_cannot_start_closes_its_log),   TEST(batches_and_snapshots_are_written_in_order),
        TEST(a_mark_is_durable_after_its_own_sync),        TEST(after_a_failure_nothing_more_is_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
