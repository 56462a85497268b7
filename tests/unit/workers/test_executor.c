/* workers/executor: the size of a pool, the process that user code finds, what is measured and printed, and
 * failures of the pool itself. A test's kernel is a function that runs in a real executor. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/pool_under_test.h"

#include "workers/runs/timed_fs.h"

#define MIB (1ull << 20)
#define MS TRM_NS_PER_MS
#define COUNT(array) (sizeof(array) / sizeof *(array))

/* ---- The machine, as the test wants it -------------------------------------------------------------- */

#define WRAP(type, name, ...)                                                                                \
    type __real_##name(__VA_ARGS__), __wrap_##name(__VA_ARGS__);                                             \
    type __wrap_##name(__VA_ARGS__)

static struct {
    unsigned call_fails; /* the n-th, up to the fork of the supervisor; 0: none */
    bool supervisor_cannot_fork;
    unsigned sends_fail;        /* a bit for each, from now on */
    uint64_t leap_ns, ahead_ns; /* added to the clock at each reading; in all */
    uint32_t quota, cores;
    uint64_t memory_bytes, tmpfs_bytes, wall_ms, cpu_ns, queued_ns;
    trm_fs_times fs;
} machine;

static bool strikes(void)
{
    bool fails = machine.call_fails && !--machine.call_fails;
    errno = fails ? EMFILE : errno;
    return fails;
}

WRAP(pid_t, fork, void)
{
    if (strikes()) {
        machine.call_fails = machine.supervisor_cannot_fork;
        return -1;
    }
    pid_t pid = __real_fork();
    machine.call_fails = pid == 0 && machine.supervisor_cannot_fork ? 2 : 0; /* its calloc comes first */
    return pid;
}

WRAP(int, socketpair, int domain, int type, int protocol, int *ends)
{
    return strikes() ? -1 : __real_socketpair(domain, type, protocol, ends);
}

WRAP(int, eventfd, unsigned count, int flags)
{
    return strikes() ? -1 : __real_eventfd(count, flags);
}

WRAP(ssize_t, send, int fd, const void *bytes, size_t len, int flags)
{
    bool fails = machine.sends_fail & 1;
    machine.sends_fail >>= 1;
    errno = EAGAIN;
    return fails ? -1 : __real_send(fd, bytes, len, flags);
}

WRAP(uint64_t, trm_clock_now_ns, void)
{
    return __real_trm_clock_now_ns() + (machine.ahead_ns += machine.leap_ns);
}

typedef void *pointer;

WRAP(pointer, calloc, size_t count, size_t bytes)
{
    return strikes() ? NULL : __real_calloc(count, bytes);
}

WRAP(void, trm_topology_limit, trm_topology *self, uint32_t processors)
{
    machine.cores = processors;
}

#define READS(type, name, parameter, value)                                                                  \
    WRAP(type, name, parameter)                                                                              \
    {                                                                                                        \
        return value;                                                                                        \
    }

READS(unsigned, trm_topology_cores, const trm_topology *self, machine.cores)
READS(uint32_t, trm_machine_quota, void, machine.quota)
READS(uint64_t, trm_machine_memory_bytes, void, machine.memory_bytes)
WRAP(bool, trm_fs_posix_is_memory, const char *path, uint64_t *free_bytes)
{
    *free_bytes = machine.tmpfs_bytes;
    return machine.tmpfs_bytes;
}

READS(uint64_t, trm_clock_wall_ms, void, machine.wall_ms)
READS(uint64_t, trm_clock_cpu_ns, void, machine.cpu_ns)
READS(uint64_t, trm_clock_queued_ns, void, machine.queued_ns)
READS(pointer, trm_timed_fs_times, void, &machine.fs)

/* ---- Kernels ---------------------------------------------------------------------------------------- */

static fixture it;
static trm_status (*kernel)(uint32_t task, trm_report *report);
static trm_pool_setup_msg setup_seen;
static bool is_refused;
static unsigned setups_fail, loads_crash; /* how many; a bit per generation */

/* In a kernel. */
#define CHECK(holds) ((holds) ? (void)0 : (fprintf(stderr, "not so: %s\n", #holds), _exit(1)))

static trm_status open_kernel(const trm_executor_place *place, void **job, trm_metadata *metadata,
                              trm_err *err)
{
    bool loads = !(loads_crash >> place->board->generation & 1);
    CHECK(loads);
    return is_refused ? TRM_EJOB : open_fine(place, job, metadata, err);
}

static trm_status keep_setup(void *job, trm_pool_setup_msg *setup, trm_err *err)
{
    setup_seen = *setup;
    return setups_fail && setups_fail-- ? trm_err_set(err, TRM_EIO, "stale file handle") : TRM_OK;
}

static trm_status run_kernel(void *job, const trm_order *order, trm_report *report, trm_err *err)
{
    return kernel ? kernel(order->task, report) : TRM_OK;
}

static const trm_executor_ops ops = {.open = open_kernel, .setup = keep_setup, .run = run_kernel};

static void begin(trm_status (*with)(uint32_t task, trm_report *report), unsigned executors)
{
    kernel = with;
    init(&it, executors);
    start_with(&it, &ops);
    assert_int_equal(poll(&(struct pollfd){.fd = it.pool->wake_fd, .events = POLLIN}, 1, POOL_WAIT_S * 1000),
                     1);
    while (executors--)
        assert_int_equal(next(&it)->kind, TRM_POOL_READY);
    assert_int_equal(trm_pool_submit(it.pool, 0, &(trm_order){0}, 1), TRM_AGAIN);
    set_up_all(&it, 1);
}

/* Waits for a report, and returns its text. */
static const char *reported(trm_status status)
{
    static char text[TRM_TEXT_BYTES_MAX + 1];
    assert_string_equal(next(&it)->last_words, "");
    assert_int_equal(it.event.kind, TRM_POOL_REPORT);
    assert_int_equal(it.event.status, status);
    text_of(&it, text, sizeof text);
    return text;
}

static const char *run_task(unsigned task, trm_status status)
{
    submit(&it, 0, task);
    return reported(status);
}

#define UNTIL(holds)                                                                                         \
    for (unsigned looks = 0; !(holds); looks++, poll(NULL, 0, 1))                                            \
    assert_true(looks < POOL_WAIT_S * 1000)

static trm_channel *channel(unsigned executor)
{
    return &it.pool->channels.channel[executor];
}

/* ---- Starting --------------------------------------------------------------------------------------- */

static void cores_and_memory_are_divided_among_ranks_and_executors(void **state)
{
    static const struct {
        const char *rank; /* of two on the host */
        unsigned quota, host_mib, cores, executors, memory_mib, command_mib;
        trm_status status;
        unsigned count, each_mib, tmpfs_mib, scratch_mib;
    } cases[] = {
        {"0", 5, 960, .count = 2, .each_mib = 168},
        {"1", 5, 960, .count = 3, .each_mib = 112},
        {"0", 1, 960, .count = 1, .each_mib = 336},
        {"0", 14, 960, .cores = 3, .count = 2, .each_mib = 168},
        {"0", 4, 960, .cores = 3, .count = 1, .each_mib = 336},
        {"0", 2000, 40, .count = 3, .each_mib = 4},
        {"0", 64, 960, .command_mib = 128, .count = 3, .each_mib = 128},
        {"0", 64, 960, .command_mib = 500, .count = 1, .each_mib = 500},
        {"0", 2, 960, .executors = 7, .memory_mib = 32, .count = 7, .each_mib = 4},
        {"0", 2, 960, .executors = 7, .memory_mib = 31, .status = TRM_EUSAGE},
        {"0", 2, 9600, .executors = TRM_EXECUTORS_MAX + 1, .status = TRM_EUSAGE},
        {"0", 1, 960, .count = 1, .each_mib = 168, .tmpfs_mib = 9000, .scratch_mib = 480},
        {"0", 1, 960, .count = 1, .each_mib = 280, .tmpfs_mib = 160},
        {"0", 1, 960, .memory_mib = 64, .count = 1, .each_mib = 56, .tmpfs_mib = 9000, .scratch_mib = 640},
        {"0", 1, 960, .memory_mib = 800, .count = 1, .each_mib = 700, .tmpfs_mib = 9000, .scratch_mib = 480},
        {"0", 2, 10, .status = TRM_ELAUNCH},
    };
    setenv("OMPI_COMM_WORLD_LOCAL_SIZE", "2", 1);
    for (unsigned i = 0; i < COUNT(cases); i++) {
        setenv("OMPI_COMM_WORLD_LOCAL_RANK", cases[i].rank, 1);
        machine.quota = cases[i].quota;
        machine.memory_bytes = cases[i].host_mib * MIB;
        machine.tmpfs_bytes = (uint64_t)cases[i].tmpfs_mib * MIB;
        init(&it, cases[i].executors);
        it.spec.executor_cores = cases[i].cores;
        it.spec.memory_bytes = cases[i].memory_mib * MIB;
        it.spec.command_bytes = cases[i].command_mib * MIB;
        assert_int_equal(trm_pool_start_with(&it.pool, &it.spec, 0, &ops, NULL), cases[i].status);
        assert_int_equal(it.pool ? trm_pool_executors(it.pool) : 0, cases[i].count);
        assert_int_equal(it.pool ? trm_pool_executor_memory_bytes(it.pool) / MIB : 0, cases[i].each_mib);
        assert_int_equal(it.pool ? it.pool->scratch_bytes / MIB : 0, cases[i].scratch_mib);
        trm_pool_stop(it.pool, 0);
        temp_tree_close(&it.tree);
    }
    unsetenv("OMPI_COMM_WORLD_LOCAL_SIZE");
}

static void a_failed_start_leaves_nothing(void **state)
{
    unsigned descriptors = entries("/proc/self/fd"), n = 0;
    trm_err err;
    init(&it, 2);
    do {
        assert_int_equal(entries("/proc/self/fd"), descriptors);
        assert_int_equal(entries(it.tree.path), 0);
        machine.call_fails = ++n;
        if (trm_pool_start_with(&it.pool, &it.spec, 0, &ops, &err) == TRM_OK) /* it needs no run pool */
            trm_pool_stop(it.pool, 0);
    } while (!strstr(err.text, "cannot fork the supervisor"));
    assert_int_equal(entries("/proc/self/fd"), descriptors);
    assert_int_equal(entries(it.tree.path), 0);
    start_with(&it, &ops);
    /* Two executors, the supervisor, wakes, the lock, and perhaps the table of the run pool. */
    assert_int_equal(entries("/proc/self/fd"), descriptors + 5 + (trm_pool_runs(it.pool) != NULL));
    stop(&it);
    assert_int_equal(entries("/proc/self/fd"), descriptors);
}

static void a_failing_fork_is_not_blamed_on_the_kernel(void **state)
{
    init(&it, 1);
    machine.supervisor_cannot_fork = true;
    start_with(&it, &ops);
    machine.supervisor_cannot_fork = false;
    expect_died(&it, 0, TRM_ELAUNCH);
    expect_died(&it, 0, TRM_ELAUNCH);
    assert_true(next(&it)->kind == TRM_POOL_READY && it.event.status == TRM_ELAUNCH);
    assert_says(it.event.err.text, "cannot fork executor 0");
    kill(it.pool->supervisor_pid, SIGKILL); /* the executor is not reported again */
    assert_int_equal(pool_wait(it.pool, &it.event), TRM_EPEER);
    assert_int_equal(trm_pool_fds(it.pool, (int[4]){0}, 4),
                     1); /* a closed socket would keep the loop awake */
    stop(&it);
}

static void only_consecutive_deaths_while_loading_count(void **state)
{
    char path[64];
    loads_crash = 0x6c; /* generations 2, 3, 5 and 6 */
    begin(NULL, 1);
    loads_crash = 0;
    for (unsigned round = 0; round < 2; round++) {
        kill(executor_pid(&it, 0), SIGKILL);
        for (unsigned i = 0; i < 3; i++)
            assert_string_equal(expect_died(&it, 0, TRM_EKERNEL)->last_words, i ? "not so: loads" : "");
        expect_ready(&it, 0);
    }
    snprintf(path, sizeof path, "/proc/%d/fd", (int)it.pool->supervisor_pid);
    UNTIL(entries(path) == 7 + 3); /* its own; the executor's socket, pipe and file */
    stop(&it);
}

static const char *const of_the_rank[] = {"PMIX_RANK",
                                          "PMI_FD",
                                          "PMI2_X",
                                          "PRTE_X",
                                          "HYDI_X",
                                          "MPI_LOCALRANKID",
                                          "OMPI_X",
                                          "TRIREME_LAUNCH",
                                          "TRIREME_TERMINAL",
                                          "TRIREME_KEEP",
                                          "TRIREME_OUTPUT",
                                          "OMPI_MCA_orte_x",
                                          "OMPI_MCA_ess",
                                          "OMPI_MCA_pmix",
                                          "OMPI_MCA_rmaps_base_mapping_policy",
                                          "OMPI_MCA_initial_wdir",
                                          "OMPI_MCA_hwloc_base_binding_policy"};
static const char *const of_the_user[] = {"PMIX_MCA_x",   "PRTE_MCA_x",   "OMPI_MCA_btl",
                                          "OMPI_ALLOW_X", "PRTE_ALLOW_X", "TRIREME_KEEPS"};

static trm_status look_around(uint32_t task, trm_report *report)
{
    struct rlimit limit;
    sigset_t blocked;
    char score[8] = "";
    for (unsigned i = 0; i < COUNT(of_the_rank); i++)
        CHECK(!getenv(of_the_rank[i]));
    for (unsigned i = 0; i < COUNT(of_the_user); i++)
        CHECK(getenv(of_the_user[i]));
    CHECK(!sigprocmask(SIG_BLOCK, NULL, &blocked) && !sigismember(&blocked, SIGCHLD));
    CHECK(signal(SIGPIPE, SIG_DFL) == SIG_DFL && signal(SIGHUP, SIG_DFL) == SIG_DFL);
    CHECK(getpgrp() == getpid() && getsid(0) == getppid());
    for (int fd = 0; fd < 5; fd++)
        CHECK(fcntl(fd, F_GETFD) == (fd > 2 ? FD_CLOEXEC : 0));
    CHECK(read(STDIN_FILENO, score, 1) == 0);
    CHECK(!getrlimit(RLIMIT_CORE, &limit) && !limit.rlim_max);
    CHECK(!getrlimit(RLIMIT_NOFILE, &limit) && limit.rlim_cur > 64);
#ifndef TRM_SANITIZED
    CHECK(!getrlimit(RLIMIT_DATA, &limit) && limit.rlim_cur > 56 * MIB + TRM_EXECUTOR_SLACK_BYTES);
#endif
    CHECK(read(open("/proc/self/oom_score_adj", O_RDWR), score, 7) < 0 || atoi(score) >= 500);
    unsigned shared = 0; /* bytes of the pool's channels that it could overwrite */
    FILE *maps = fopen("/proc/self/maps", "r");
    char line[1024];
    for (uintptr_t from, to; fgets(line, sizeof line, maps);)
        if (sscanf(line, "%" SCNxPTR "-%" SCNxPTR, &from, &to) == 2 && strstr(line, " rw-s ") &&
            !strstr(line, ".profraw") && !strstr(line, "trireme-pool-"))
            shared += (unsigned)(to - from);
    CHECK(shared < 2 * sizeof(trm_channel));
    return TRM_OK;
}

static void user_code_inherits_nothing_of_the_rank(void **state)
{
    struct rlimit files;
    for (unsigned i = 0; i < COUNT(of_the_rank); i++)
        setenv(of_the_rank[i], "ob1", 1);
    for (unsigned i = 0; i < COUNT(of_the_user); i++)
        setenv(of_the_user[i], "tcp", 1);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){64, files.rlim_max}), 0);
    begin(look_around, 3);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    submit(&it, 1, 0);
    reported(TRM_OK);
    stop(&it);
}

static trm_status print_setup(uint32_t task, trm_report *report)
{
    const trm_pool_setup_msg *s = &setup_seen;
    printf("%u %u %" PRIu64 ", %u hosts, %u ranks, %u near: %u-%u %u-%u", s->plan_crc, s->split_points_crc,
           s->epoch, s->hosts, s->ranks, s->near_count, s->near[0].first, s->near[0].end, s->near[1].first,
           s->near[1].end);
    return TRM_OK;
}

static void every_executor_learns_which_ranks_are_near(void **state)
{
    static trm_peer peers[600];
    trm_setup setup = {.plan_crc = 11,
                       .split_points_crc = 12,
                       .stages = {.count = 1, .at = (trm_stage[]){{.kind = TRM_STAGE_MAP, .end = 9}}},
                       .ranks = 900,
                       .hosts = 3,
                       .peers_count = COUNT(peers),
                       .peers = peers};
    for (uint32_t i = 0; i < COUNT(peers); i++)
        peers[i] = i % 2 || i == 2 ? (trm_peer){.rank = 100 + i, .run_store = "/near"}
                                   : (trm_peer){.rank = 100 + i, .run_store = ""};
    begin(print_setup, 2);
    for (unsigned i = 0; i < 4; i++) {
        if (i == 2)
            assert_int_equal(trm_pool_setup(it.pool, &setup, 13), TRM_OK);
        submit(&it, i % 2, 0);
        assert_says(reported(TRM_OK), i < 2 ? "1 0 1, 0 hosts, 0 ranks"
                                            : "11 12 13, 3 hosts, 900 ranks, 256 near: 101-104 105-106");
    }
    stop(&it);
}

static void a_plan_that_could_not_be_read_is_read_again(void **state)
{
    setups_fail = 1;
    begin(NULL, 1);
    setups_fail = 0;
    run_task(0, TRM_EIO);
    run_task(0, TRM_OK);
    stop(&it);
}

/* ---- Reports ---------------------------------------------------------------------------------------- */

static trm_status take_time(uint32_t ms, trm_report *report)
{
    machine.wall_ms += ms;
    machine.cpu_ns += 300 * MS;
    machine.queued_ns = ms == 1 ? 0 : machine.queued_ns + 100 * MS;
    machine.fs.read_ns += 20 * MS;
    machine.fs.write_ns += 60 * MS;
    machine.fs.sync_ns += 120 * MS;
    machine.fs.compress_ns += 40 * MS;
    report->effort.sort_ms = 8;
    return TRM_OK;
}

static void an_attempt_is_charged_its_own_time(void **state)
{
    static const uint32_t cases[][8] = {
        {900, 300, 100, 20, 60, 120, 6, 30}, /* elapsed, then the fields of trm_effort */
        {500, 300, 100, 10, 30, 60, 6, 30},
        {399, 300, 100, 0, 0, 0, 6, 30},
        {1, 300, 0, 0, 0, 0, 8, 40}, /* the time in the run queue cannot be read */
    };
    begin(take_time, 1);
    for (unsigned i = 0; i < COUNT(cases); i++) {
        run_task(cases[i][0], TRM_OK);
        assert_int_equal(it.event.report.ended_ms - it.event.report.started_ms, cases[i][0]);
        assert_memory_equal(&it.event.report.effort, &cases[i][1], 7 * sizeof(uint32_t));
    }
    stop(&it);
}

enum { SILENT, PRINTS, FAILS, DRIVES, CRASHES };

/* The executor waits only briefly for the supervisor to read its output; this waits as long as it takes. */
static void print(const char *text)
{
    uint64_t end = own_channel->words_end + strlen(text);
    fputs(text, stderr);
    while (__atomic_load_n(&own_channel->words_end, __ATOMIC_SEQ_CST) < end ||
           __atomic_load_n(&own_channel->words_busy, __ATOMIC_SEQ_CST))
        usleep(20);
}

static trm_status chat(uint32_t task, trm_report *report)
{
    if (task == PRINTS)
        print("hello");
    else
        fputs(task == FAILS ? "oops" : task == DRIVES ? "replayed" : "", stdout); /* stays in the buffer */
    if (task == CRASHES) {
        puts("last line");
        raise(SIGKILL);
    }
    report->text = task == DRIVES ? "new" : NULL;
    report->text_len = task == DRIVES ? 3 : 0;
    return task == FAILS ? TRM_EKERNEL : TRM_OK;
}

static void printed_text_belongs_to_its_attempt(void **state)
{
    static const struct {
        trm_order order;
        const char *text;
    } cases[] = {
        {{.task = SILENT}, ""},
        {{.task = FAILS}, "\nit had printed:\noops"},
        {{.task = SILENT}, ""},
        {{.task = DRIVES}, "new"},
        {{.task = PRINTS, .probe = true}, ""},
        {{.task = SILENT}, ""},
        {{.task = SILENT}, ""},
        {{.task = PRINTS}, "(this task, or one of 2 that ran before it here)\nhello"},
        {{.task = SILENT}, ""},
        {{.task = PRINTS}, "hello"},
    };
    trm_order orders[COUNT(cases) + 1] = {[COUNT(cases)] = {.task = CRASHES}};
    begin(chat, 1);
    for (unsigned i = 0; i < COUNT(cases); i++)
        orders[i] = cases[i].order;
    assert_int_equal(trm_pool_submit(it.pool, 0, orders, COUNT(orders)), TRM_OK);
    for (unsigned i = 0; i < COUNT(cases); i++)
        assert_string_equal(reported(orders[i].task == FAILS ? TRM_EKERNEL : TRM_OK), cases[i].text);
    assert_string_equal(expect_died(&it, 0, TRM_EKERNEL)->last_words, "last line");
    stop(&it);
}

/* Past the pipe, for speed. */
static trm_status chat_quickly(uint32_t task, trm_report *report)
{
    trm_channel_words_add(own_channel, "x", task != SILENT);
    return task == FAILS ? TRM_EKERNEL : TRM_OK;
}

static void the_text_of_successful_attempts_is_bounded(void **state)
{
    trm_order orders[TRM_POOL_QUEUE_MAX];
    for (unsigned i = 0; i < COUNT(orders); i++)
        orders[i] = order_of(PRINTS);
    begin(chat_quickly, 1);
    run_task(SILENT, TRM_OK); /* does not count */
    for (unsigned left = TRM_EXECUTOR_PRINTED_BYTES_MAX / TRM_EXECUTOR_PRINTED_TASK_BYTES; left--;) {
        if (!trm_pool_queued(it.pool, 0))
            assert_int_equal(trm_pool_submit(it.pool, 0, orders, COUNT(orders)), TRM_OK);
        assert_says(reported(TRM_OK), left ? "x" : "x\n(too much output");
    }
    assert_string_equal(run_task(PRINTS, TRM_OK), "");
    assert_string_equal(run_task(FAILS, TRM_EKERNEL), "\nit had printed:\nx");
    stop(&it);
}

/* Task 1 ends; the others show their number as progress, and stay. */
static trm_status make_progress(uint32_t task, trm_report *report)
{
    CHECK(!own_board->bytes_in && !own_board->records_in && !own_board->record && !own_board->place[0] &&
          !errno);
    own_board->bytes_in = 100 * task;
    own_board->records_in = 10 * task;
    own_board->place[0] = 'x';
    errno = ENOMEM;
    __atomic_store_n(&own_board->record, task, __ATOMIC_RELEASE);
    while (task != 1)
        pause();
    return TRM_OK;
}

static void progress_is_of_the_running_attempts(void **state)
{
    uint64_t bytes = 1, records = 1;
    uint32_t running = 1;
    trm_begun begun;
    begin(make_progress, 3);
    run_task(1, TRM_OK);
    for (unsigned i = 0; i < 3; i++) {
        submit(&it, i, 3 - i);
        UNTIL(channel(i)->board.record == 3 - i);
    }
    UNTIL(!channel(2)->board.began_ns); /* its report has not been read */
    trm_pool_progress(it.pool, &bytes, &records, &running);
    assert_true(bytes == 500 && records == 50 && running == 2);
    assert_false(trm_pool_begun(it.pool, 2, 0, &begun));
    assert_true(trm_pool_begun(it.pool, 0, 0, &begun) && begun.ms == 0);
    assert_true(trm_pool_begun(it.pool, 0, UINT64_MAX, &begun) && begun.ms == UINT32_MAX);
    reported(TRM_OK);
    assert_false(trm_pool_cancel(it.pool, &(trm_order){0})); /* an empty queue holds no order */
    kill(executor_pid(&it, 1), SIGKILL);
    assert_int_equal(expect_died(&it, 1, TRM_EKERNEL)->record, 2);
    stop(&it);
}

/* While the executor goes on working, and when it falls idle. */
static void the_rank_is_woken_for_reports(void **state)
{
    trm_order orders[TRM_EXECUTOR_WAKE_ORDERS + 1];
    for (unsigned i = 0; i < COUNT(orders); i++)
        orders[i] = order_of(i < TRM_EXECUTOR_WAKE_ORDERS ? 1 : 2);
    begin(make_progress, 1);
    struct pollfd wake = {.fd = it.pool->wake_fd, .events = POLLIN};
    for (unsigned i = 0; i < 3; i++) {
        UNTIL(trm_pool_next(it.pool, &it.event) == TRM_AGAIN && !poll(&wake, 1, 0));
        assert_int_equal(trm_pool_submit(it.pool, 0, orders, i < 2 ? 1 : COUNT(orders)), TRM_OK);
        assert_int_equal(poll(&wake, 1, POOL_WAIT_S * 1000), 1);
        reported(TRM_OK);
    }
    stop(&it);
}

/* ---- Deaths ----------------------------------------------------------------------------------------- */

static void a_report_must_match_its_order_in_every_way(void **state)
{
    trm_writer out = {0};
    begin(make_progress, 1);
    for (unsigned wrong = 0; wrong < 6; wrong++) {
        uint64_t generation = channel(0)->board.generation;
        trm_report report = {.task = 2 + (wrong == 0), .attempt = 2 + (wrong == 1), .probe = wrong == 2};
        submit(&it, 0, 2);
        UNTIL(channel(0)->board.record == 2);
        channel(0)->board.began_ns = 0; /* the order is blamed nevertheless */
        trm_writer_reset(&out);
        if (wrong == 5)
            trm_pool_ready_encode(&(trm_pool_ready){.generation = generation, .status = TRM_EJOB}, &out);
        else
            trm_pool_report_encode(generation - (wrong == 3), &report, &out);
        trm_put_bytes(&out, "x", wrong == 4);
        assert_int_equal(trm_channel_put(channel(0), out.data, out.len), TRM_OK);
        trm_writer_reset(&out); /* nothing is believed after that */
        trm_pool_report_encode(generation, &(trm_report){.task = 2, .attempt = 2}, &out);
        assert_int_equal(trm_channel_put(channel(0), out.data, out.len), TRM_OK);
        kill(it.pool->supervisor_pid, SIGSTOP);
        waitpid(it.pool->supervisor_pid, NULL, WUNTRACED);
        trm_status event = trm_pool_next(it.pool, &it.event),
                   more = trm_pool_submit(it.pool, 0, &(trm_order){0}, 1);
        kill(it.pool->supervisor_pid, SIGCONT);
        assert_true(event == TRM_AGAIN && more == TRM_AGAIN);
        assert_true(expect_died(&it, 0, TRM_EKERNEL)->running);
        expect_ready(&it, 0);
    }
    trm_writer_close(&out);
    stop(&it);
}

/* It had published its report, but the board still showed the order. */
static void a_death_just_after_a_report_is_not_blamed_on_the_next_order(void **state)
{
    begin(NULL, 1);
    run_task(5, TRM_OK);
    pid_t pid = executor_pid(&it, 0);
    kill(pid, SIGKILL);
    expect_gone(pid);
    channel(0)->board = (trm_board){.task = 5, .attempt = 2, .began_ns = 1, .record = 9};
    assert_int_equal(trm_pool_submit(it.pool, 0, &(trm_order){.task = 5, .attempt = 3}, 1), TRM_OK);
    expect_died(&it, 0, TRM_EKERNEL);
    assert_true(!it.event.running && it.event.lost_count == 1 && !it.event.record);
    expect_ready(&it, 0);
    run_task(6, TRM_OK); /* the replacement does not run the old order */
    stop(&it);
}

static trm_status crash(uint32_t task, trm_report *report)
{
    if (task == 0)
        return (trm_status)recurse(1);
    if (task == SIGKILL && fork() == 0) { /* a child's lack of memory is not the executor's */
        errno = ENOMEM;
        abort();
    }
    wait(NULL);
    errno = task == SIGABRT ? ENOMEM : 0;
    return (trm_status)raise((int)task);
}

static void every_kind_of_crash_has_a_stack_and_its_own_diagnosis(void **state)
{
    static const unsigned signals[] = {0, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGKILL};
    begin(crash, 1);
    for (unsigned i = 0; i < COUNT(signals); i++) {
        submit(&it, 0, signals[i]);
        expect_died(&it, 0,
                    signals[i] == SIGABRT && trm_executor_data_limit_bytes(1) ? TRM_ELIMIT : TRM_EKERNEL);
        assert_says(it.event.last_words, "stack, innermost first:");
        expect_ready(&it, 0);
    }
    stop(&it);
}

/* Executor 0 never has an order, and 1 has finished one: both are idle for longer than 2 runs. */
static void idle_time_is_not_limited(void **state)
{
    kernel = make_progress;
    init(&it, 3);
    it.spec.task_timeout_ms = 1000;
    start_with(&it, &ops);
    for (unsigned ready = 0; ready < 3;)
        ready += next(&it)->kind == TRM_POOL_READY;
    set_up_all(&it, 1);
    submit(&it, 1, 1);
    reported(TRM_OK);
    submit(&it, 2, 2);
    expect_died(&it, 2, TRM_ETIMEOUT);
    expect_ready(&it, 2);
    stop(&it);
}

static void save_and_exit(int number)
{
    _exit(mkdir("saved", 0700));
}

static trm_status handle_sigterm(uint32_t task, trm_report *report)
{
    CHECK(chdir(it.tree.path) == 0);
    signal(SIGTERM, save_and_exit);
    return TRM_OK;
}

static void only_the_rank_stops_the_pool_and_kernels_get_their_grace(void **state)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE, SIGALRM, SIGUSR1};
    signal(SIGCHLD, SIG_IGN); /* as a launcher may leave it */
    begin(handle_sigterm, 1);
    signal(SIGCHLD, SIG_DFL);
    for (unsigned i = 0; i < COUNT(signals); i++)
        kill(it.pool->supervisor_pid, signals[i]);
    kill(executor_pid(&it, 0), SIGKILL);
    expect_died(&it, 0, TRM_EKERNEL);
    expect_ready(&it, 0);
    run_task(0, TRM_OK);
    trm_pool_stop(it.pool, POOL_WAIT_S * 1000);
    assert_int_equal(rmdir(temp_tree_name(&it.tree, "saved")), 0);
    temp_tree_close(&it.tree);
}

static void the_ranks_file_is_removed_only_if_the_rank_dies(void **state)
{
    for (unsigned dies = 0; dies < 2; dies++) {
        begin(NULL, 1);
        pid_t supervisor = it.pool->supervisor_pid;
        trm_pool_leaves(it.pool, temp_tree_text(&it.tree, "segment", ""));
        if (dies)
            trm_pool_free(it.pool);
        else
            trm_pool_stop(it.pool, 0);
        waitpid(supervisor, NULL, 0);
        assert_int_equal(entries(it.tree.path), !dies);
        temp_tree_close(&it.tree);
    }
}

static void the_ranks_file_is_removed_if_the_rank_dies_after_its_pool(void **state)
{
    temp_tree tree;
    int status;
    temp_tree_init(&tree);
    const char *segment = temp_tree_text(&tree, "segment", "");
    pid_t parent = fork();
    if (parent == 0) {
        prctl(PR_SET_CHILD_SUBREAPER, 1);
        if (fork() == 0) {
            begin(NULL, 1);
            trm_pool_leaves(it.pool, segment);
            stop(&it);
            _exit(0);
        }
        while (wait(NULL) > 0)
            continue;
        _exit(0);
    }
    assert_int_equal(waitpid(parent, &status, 0), parent);
    assert_int_equal(entries(tree.path), 0);
    temp_tree_close(&tree);
}

static void stopping_sweeps_the_scratch_of_dead_ranks(void **state)
{
    trm_scratch other;
    begin(NULL, 1);
    assert_int_equal(trm_scratch_create(&other, it.tree.path, NULL), TRM_OK);
    trm_scratch_close(&other);
    stop(&it);
}

/* ---- Congestion ------------------------------------------------------------------------------------- */

static void a_full_socket_loses_no_message(void **state)
{
    machine.sends_fail = 5; /* here a SETUP, then ORDERS; in the supervisor, DIED */
    begin(NULL, 1);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(trm_pool_submit(it.pool, 0, &(trm_order){0}, 1), TRM_AGAIN);
    run_task(5, TRM_OK);
    kill(executor_pid(&it, 0), SIGKILL);
    expect_died(&it, 0, TRM_EKERNEL);
    stop(&it);
}

static void a_busy_executor_does_not_starve_another(void **state)
{
    static const trm_order orders[TRM_POOL_QUEUE_MAX];
    begin(NULL, 2);
    run_task(0, TRM_OK);
    submit(&it, 1, 0);
    assert_int_equal(trm_pool_submit(it.pool, 0, orders, COUNT(orders)), TRM_OK);
    UNTIL(channel(0)->board.orders_done > COUNT(orders) && channel(1)->board.orders_done);
    for (unsigned i = 1; next(&it)->executor == 0; i++)
        assert_true(i < COUNT(orders));
    stop(&it);
}

static trm_status print_unread(uint32_t task, trm_report *report)
{
    fputs("unread", stderr);
    return chat_quickly(task, report);
}

static void a_stuck_supervisor_blocks_neither_tasks_nor_shutdown(void **state)
{
    begin(print_unread, 1);
    pid_t executor = executor_pid(&it, 0), supervisor = it.pool->supervisor_pid;
    kill(supervisor, SIGSTOP);
    waitpid(supervisor, NULL, WUNTRACED);
    submit(&it, 0, PRINTS);
    bool gave_up = pool_wait(it.pool, &it.event) == TRM_OK && it.event.report.text_len > 1;
    machine.leap_ns = TRM_NS_PER_S;
    trm_pool_stop(it.pool, 0);
    machine.leap_ns = 0;
    assert_true(gave_up && is_gone(supervisor));
    expect_gone(executor);
    assert_int_equal(entries(it.tree.path), 0);
    temp_tree_close(&it.tree);
}

static void ignore(int number) {}

static trm_status set_a_timer(uint32_t task, trm_report *report)
{
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, NULL);
    ualarm(500, 500);
    return TRM_OK;
}

static void a_kernels_timer_does_not_end_an_idle_executor(void **state)
{
    begin(set_a_timer, 1);
    for (unsigned i = 0; i < 20; i++) {
        run_task(0, TRM_OK);
        poll(NULL, 0, 2); /* only makes it likely that the timer fires meanwhile */
    }
    stop(&it);
}

/* The worker counts each executor that fails once. */
static void an_executor_that_refused_the_kernel_is_not_replaced(void **state)
{
    init(&it, 1);
    is_refused = true;
    start_with(&it, &ops);
    is_refused = false;
    assert_int_equal(next(&it)->status, TRM_EJOB);
    kill(executor_pid(&it, 0), SIGKILL);
    expect_died(&it, 0, TRM_EKERNEL);
    kill(it.pool->supervisor_pid, SIGKILL);
    assert_int_equal(pool_wait(it.pool, &it.event), TRM_EPEER);
    stop(&it);
}

static void a_cancellation_that_comes_after_the_death_spares_the_replacement(void **state)
{
    trm_order orders[] = {order_of(2), order_of(3), order_of(4), order_of(5)};
    begin(make_progress, 1);
    assert_int_equal(trm_pool_submit(it.pool, 0, orders, COUNT(orders)), TRM_OK);
    UNTIL(channel(0)->board.record == 2);
    kill(executor_pid(&it, 0), SIGKILL);
    UNTIL(!executor_pid(&it, 0));
    channel(0)->board.task = 4; /* as if two reports had been overwritten */
    assert_true(trm_pool_cancel(it.pool, orders));
    const trm_order *lost = expect_died(&it, 0, TRM_EKERNEL)->lost;
    assert_true(lost[0].task == 4 && lost[1].task == 2 && lost[2].task == 3 && lost[3].task == 5);
    expect_ready(&it, 0);
    run_task(1, TRM_OK);
    stop(&it);
}

int main(void)
{
    trm_diag_configure(TRM_DIAG_ERROR, -1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cores_and_memory_are_divided_among_ranks_and_executors),
        cmocka_unit_test(a_failed_start_leaves_nothing),
        cmocka_unit_test(a_failing_fork_is_not_blamed_on_the_kernel),
        cmocka_unit_test(only_consecutive_deaths_while_loading_count),
        cmocka_unit_test(user_code_inherits_nothing_of_the_rank),
        cmocka_unit_test(every_executor_learns_which_ranks_are_near),
        cmocka_unit_test(a_plan_that_could_not_be_read_is_read_again),
        cmocka_unit_test(an_attempt_is_charged_its_own_time),
        cmocka_unit_test(printed_text_belongs_to_its_attempt),
        cmocka_unit_test(the_text_of_successful_attempts_is_bounded),
        cmocka_unit_test(progress_is_of_the_running_attempts),
        cmocka_unit_test(the_rank_is_woken_for_reports),
        cmocka_unit_test(a_report_must_match_its_order_in_every_way),
        cmocka_unit_test(a_death_just_after_a_report_is_not_blamed_on_the_next_order),
        cmocka_unit_test(every_kind_of_crash_has_a_stack_and_its_own_diagnosis),
        cmocka_unit_test(idle_time_is_not_limited),
        cmocka_unit_test(only_the_rank_stops_the_pool_and_kernels_get_their_grace),
        cmocka_unit_test(the_ranks_file_is_removed_only_if_the_rank_dies),
        cmocka_unit_test(the_ranks_file_is_removed_if_the_rank_dies_after_its_pool),
        cmocka_unit_test(stopping_sweeps_the_scratch_of_dead_ranks),
        cmocka_unit_test(a_full_socket_loses_no_message),
        cmocka_unit_test(a_busy_executor_does_not_starve_another),
        cmocka_unit_test(a_stuck_supervisor_blocks_neither_tasks_nor_shutdown),
        cmocka_unit_test(a_kernels_timer_does_not_end_an_idle_executor),
        cmocka_unit_test(an_executor_that_refused_the_kernel_is_not_replaced),
        cmocka_unit_test(a_cancellation_that_comes_after_the_death_spares_the_replacement),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
