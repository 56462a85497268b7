/* workers/worker, played by hand: joining a master, the way of each order to its report, and shutdown. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/crc32c.h"
#include "tests/support/hand_worker.h"

#include "jobs/model/exit_code.h"
#include "runtime/host/machine.h"

#include <poll.h>

static uint64_t dropped(void)
{
    pass_ms(TRM_PULSE_MS);
    return w.pulse.dropped;
}

/* From now on an executor holds three orders. */
static void learn_that_tasks_are_short(void)
{
    tell(TRM_WIRE_ORDER, "99.0");
    finish(0, TRM_OK, .ended_ms = 10);
    tell(TRM_WIRE_ACK, "99.0");
    taken(SUBMITTED);
    taken(TRM_WIRE_REPORT);
}

/* ---- Masters -------------------------------------------------------------------------------------- */

static void hello_describes_the_rank_and_is_repeated_until_setup(void **state)
{
    uint64_t boot, processes;
    elect(FAR);
    assert_int_equal(trm_worker_epoch(w.worker), EPOCH);
    ready(0, .status = TRM_EIO);
    pass_ms(5000);
    assert_int_equal(w.frames[TRM_WIRE_HELLO] + w.frames[TRM_WIRE_PULSE], 0);
    w.room[FAR] = 0;
    ready(1);
    w.room[FAR] = -1;
    settle();
    expect(TRM_WIRE_HELLO, "OK");
    trm_machine_identity(&boot, &processes);
    assert_true(w.hello.pid == (uint64_t)getpid() && w.hello.boot == boot && w.hello.processes == processes);
    assert_true(w.hello.executors == EXECUTORS && w.hello.executor_memory_bytes == 4711);
    assert_string_equal(w.hello.run_store, w.store);
    assert_string_equal(w.hello.metadata.name, "by_hand");
    assert_string_equal(w.text, "two cores");
    pass_ms(HELLO_AGAIN_MS - 1);
    expect(TRM_WIRE_HELLO, "");
    assert_int_equal(w.wake_ns, w.now_ns + TRM_NS_PER_MS);
    pass_ms(1);
    expect(TRM_WIRE_HELLO, "OK");
    say_setup();
    pass_ms(5000);
    expect(TRM_WIRE_HELLO, "");
}

static void a_kernel_that_no_executor_loads_is_reported(void **state)
{
    ready(0, .status = TRM_EJOB);
    ready(1, .status = TRM_EJOB, .err = {.text = "no such kernel"});
    expect(TRM_WIRE_HELLO, "EJOB");
    assert_string_equal(w.hello.text, "no such kernel");
    die(0, .status = TRM_EPEER); /* the first reason stands */
    elect(FAR);
    expect(TRM_WIRE_HELLO, "EJOB");
}

static void stale_and_foreign_frames_are_dropped_and_counted(void **state)
{
    static const struct {
        uint32_t from;
        trm_wire_type type;
        uint64_t epoch, term;
        bool too_long;
    } cases[] = {
        {FAR, TRM_WIRE_ORDER, EPOCH, 3, false},     {0, TRM_WIRE_ORDER, EPOCH - 1, 3, false},
        {0, TRM_WIRE_ORDER, EPOCH + 1, 3, false},   {0, TRM_WIRE_ORDER, EPOCH, 2, false},
        {0, TRM_WIRE_ORDER, EPOCH, 4, false},       {0, TRM_WIRE_ORDER, EPOCH, 3, true},
        {FAR, TRM_WIRE_END, EPOCH, 3, false},       {0, TRM_WIRE_END, EPOCH - 1, 3, false},
        {0, TRM_WIRE_END, EPOCH, 2, false},         {0, TRM_WIRE_END, EPOCH, 3, true},
        {0, TRM_WIRE_SETUP, EPOCH + 1, 3, false},   {0, TRM_WIRE_SETUP, EPOCH, 3, true},
        {FAR, TRM_WIRE_FETCH, EPOCH - 1, 3, false}, {FAR, TRM_WIRE_FETCH, EPOCH, 3, true},
        {FAR, TRM_WIRE_BLOCK, EPOCH - 1, 3, false}, {FAR, TRM_WIRE_BLOCK, EPOCH, 3, true},
        {NEAR, TRM_WIRE_BLOCK, EPOCH, 3, false},    {0, TRM_WIRE_RECOVER, EPOCH, 3, true},
        {0, TRM_WIRE_COPY, EPOCH, 3, true},         {0, TRM_WIRE_OUTPUTS, EPOCH, 3, true},
        {0, TRM_WIRE_ACK, EPOCH, 3, false},         {0, TRM_WIRE_REPORT, EPOCH, 3, false},
    };
    say_outputs(FAR);
    for (unsigned i = 0; i < COUNT(cases); i++) {
        if (cases[i].type == TRM_WIRE_END)
            trm_end_encode(&(trm_end){0}, &w.frame);
        else if (cases[i].type == TRM_WIRE_SETUP)
            trm_setup_encode(&w.setup, &w.frame);
        else if (cases[i].type == TRM_WIRE_FETCH)
            trm_fetch_encode(&(trm_fetch){.last = 1, .bytes = 1}, &w.frame);
        else if (cases[i].type == TRM_WIRE_BLOCK)
            trm_block_encode(&(trm_block){.attempt = 7, .first = 4, .last = 6, .status = TRM_ELOST},
                             &w.frame);
        else if (cases[i].type == TRM_WIRE_RECOVER)
            trm_store_encode(&(trm_store){4, "/nowhere"}, &w.frame);
        else if (cases[i].type == TRM_WIRE_COPY)
            trm_copy_encode(&(trm_copy){.rank = FAR}, &w.frame);
        else if (cases[i].type == TRM_WIRE_OUTPUTS)
            trm_output_at_encode(&(trm_output_at){.rank = FAR}, &w.frame);
        else
            put_attempts("7.0");
        if (cases[i].too_long)
            trm_put_u8(&w.frame, 0);
        deliver(cases[i].from, cases[i].type, cases[i].epoch, cases[i].term);
        assert_int_equal(dropped(), i + 1);
    }
    tell(TRM_WIRE_ORDER, "124.0"); /* no such task */
    assert_int_equal(dropped(), COUNT(cases) + 1);
    trm_worker_set_master(w.worker, FAR, EPOCH - 1, 9);
    settle();
    for (unsigned log = 0; log < LOGS; log++)
        assert_int_equal(w.items[log], log == TRM_WIRE_FETCH);
}

static void peers_are_not_heard_before_setup(void **state)
{
    elect(0);
    trm_block_encode(&(trm_block){.last = 1, .status = TRM_ELOST}, &w.frame);
    deliver(FAR, TRM_WIRE_BLOCK, EPOCH, w.term);
    join();
    assert_int_equal(dropped(), 1);
}

static void the_setup_of_another_job_is_refused(void **state)
{
    static trm_setup good;
    trm_stage good_stages[3];
    good = w.setup;
    memcpy(good_stages, w.setup.stages.at, sizeof good_stages);
    for (unsigned how = 0; how < 3; how++) {
        w.setup.plan_crc += how == 0;
        w.setup.stages.at[2].end -= how == 1;
        w.setup.stages.count -= how == 2;
        w.setup.stages.at[1].end += how == 2 ? PARTITIONS : 0;
        say_setup();
        tell(TRM_WIRE_ORDER, "7.0");
        expect(TRM_WIRE_RESYNC, "");
        expect(SUBMITTED, "");
        w.setup = good;
        memcpy(w.setup.stages.at, good_stages, sizeof good_stages);
        say_setup();
        expect(TRM_WIRE_RESYNC, "end");
    }
    expect(POOL, ""); /* nothing new for the executors */
    w.setup.split_points_crc = 9;
    say_setup();
    expect(POOL, "setup");
}

/* The pool takes no orders without its setup. */
static void a_setup_that_does_not_reach_the_pool_is_requested_again(void **state)
{
    ready(0);
    for (unsigned i = 0; i < 3; i++, w.setup.split_points_crc++) {
        taken(TRM_WIRE_HELLO);
        w.pool.setup_status = TRM_ENOMEM;
        w.allocation_fails = i == 2;
        say_setup();
        pass_ms(HELLO_AGAIN_MS);
        expect(TRM_WIRE_RESYNC, "");
        expect(TRM_WIRE_HELLO, "OK");
        w.pool.setup_status = TRM_OK;
        say_setup();
        expect(TRM_WIRE_RESYNC, "end");
        assert_true(w.pool.set_up);
    }
}

static void a_long_resync_continues_where_the_transport_was_full(void **state)
{
    enum { HELD = 2 * TRM_RESYNC_FRAME_MAX };
    for (uint32_t i = 0; i < HELD; i++) { /* with their skips they would not fit in a frame */
        trm_order order = {.task = 7, .attempt = i, .skips_count = TRM_ORDER_SKIPS_MAX};
        for (uint32_t skip = 0; skip < TRM_ORDER_SKIPS_MAX; skip++)
            order.skip[skip] = (1u << 31) + skip;
        trm_order_encode(&order, &w.frame);
    }
    say(TRM_WIRE_ORDER);
    for (unsigned i = 0; i < 2; i++) { /* the first master dies halfway */
        elect(FAR);
        expect(TRM_WIRE_HELLO, "OK");
        finish(i, TRM_OK);
        w.room[FAR] = 1;
        say_setup();
        assert_int_equal(taken(TRM_WIRE_RESYNC), TRM_RESYNC_FRAME_MAX);
        w.room[FAR] = -1;
    }
    w.refused_type = TRM_WIRE_RESYNC;
    settle();
    expect(TRM_WIRE_REPORT, "");
    w.refused_type = 0;
    settle();
    assert_int_equal(taken(TRM_WIRE_RESYNC), TRM_RESYNC_FRAME_MAX + 1);
    expect(TRM_WIRE_REPORT, "7.0:OK 7.1:OK");
}

static void expect_to_leave_after(unsigned ms)
{
    trm_end end;
    w.master_is_silent = true;
    pass_ms(ms - 1);
    assert_false(trm_worker_ended(w.worker, &end));
    assert_int_equal(w.wake_ns, w.now_ns + TRM_NS_PER_MS);
    pass_ms(1);
    assert_true(trm_worker_ended(w.worker, &end));
    assert_true(end.exit_code == TRM_EXIT_LAUNCH && end.keep_runs && strstr(end.text, "has been silent"));
}

static void the_first_master_has_time_to_prepare(void **state)
{
    ready(0);
    expect_to_leave_after(MASTER_BEGIN_MS);
}

static void silence_counts_from_a_heartbeat_an_election_or_a_suspension(void **state)
{
    for (unsigned how = 0; how < 3; how++) {
        joined(state);
        w.master_is_silent = how != 0;
        pass_ms(MASTER_SILENT_MS - 1);
        if (how == 1)
            elect(FAR);
        w.now_ns += how == 2 ? (PAUSE_MS + 1) * TRM_NS_PER_MS : 0;
        settle();
        expect_to_leave_after(MASTER_SILENT_MS);
        destroyed(state);
    }
}

static void a_pulse_counts_orders_wherever_they_wait(void **state)
{
    learn_that_tasks_are_short();
    say_outputs(FAR);
    answer_all();
    w.disk_hangs = true;
    tell_many(TRM_WIRE_ORDER, 7, 11);
    tell_many(TRM_WIRE_ORDER, 104, LISTS_MAX + 3);
    assert_int_equal(w.wake_ns, w.now_ns + TRM_PULSE_MS * TRM_NS_PER_MS);
    expect(TRM_WIRE_PULSE, "7.0 7.3"); /* tells the fetched bytes before the job can end */
    pass_ms(TRM_PULSE_MS - 1);
    expect(TRM_WIRE_PULSE, "");
    pass_ms(1);
    expect(TRM_WIRE_PULSE, "7.0 7.3");
    static const trm_pulse wanted = {2, 9 + LISTS_MAX + 3, 900, 30, 7, 0, 0, 0, false};
    assert_memory_equal(&w.pulse, &wanted, sizeof wanted);
    w.disk_hangs = false;
    while (w.pool.queued[0] || w.pool.queued[1])
        finish(!w.pool.queued[0], TRM_OK);
    assert_int_equal(taken(TRM_WIRE_REPORT), 11 + LISTS_MAX + 3);
    expect_files("f0.e5.a7.p4-6.run");
}

static void thousands_of_ranks_send_fewer_pulses(void **state)
{
    tell(TRM_WIRE_ORDER, "7.0");
    w.transport.ranks = 60000;
    pass_ms(TRM_PULSE_MS);
    assert_true(taken(TRM_WIRE_PULSE));
    for (unsigned ms = 100; ms <= 6000; ms += 100) {
        pass_ms(100);
        assert_int_equal(taken(TRM_WIRE_PULSE) != 0, ms % 3000 == 0);
    }
    w.transport.ranks = RANKS;
}

static void a_pulse_names_a_hung_call_of_the_rank_or_an_executor(void **state)
{
    static trm_file_calls calls = {.what = {"sync /log"}};
    calls.since_ns[0] = w.now_ns;
    trm_file_calls_record(&calls);
    pass_ms(TRM_FILE_CALL_NOTICE_MS - TRM_PULSE_MS);
    assert_false(w.pulse.blocked);
    pass_ms(3 * TRM_PULSE_MS);
    assert_true(w.pulse.blocked && w.blocked.task == UINT32_MAX && strstr(w.blocked.text, "'sync /log'"));
    pass_ms(TRM_IO_TIMEOUT_MS_DEFAULT - TRM_FILE_CALL_NOTICE_MS - 3 * TRM_PULSE_MS);
    assert_true(w.blocked.may_return);
    pass_ms(3 * TRM_PULSE_MS);
    assert_false(w.blocked.may_return);
    trm_file_calls_record(NULL);
    pass_ms(TRM_PULSE_MS);
    assert_false(w.pulse.blocked);
    w.pool.blocked = (trm_blocked){7, false, "read /in"};
    pass_ms(TRM_PULSE_MS);
    assert_true(w.pulse.blocked && w.blocked.task == 7 && strcmp(w.blocked.text, "read /in") == 0);
}

static void a_rank_whose_report_waits_for_the_mark_is_not_idle(void **state)
{
    tell(TRM_WIRE_ORDER, "7.0");
    w.disk_hangs = true;
    finish(0, TRM_OK, .output = {{.bytes = 1}});
    pass_ms(TRM_PULSE_MS);
    assert_true(w.pulse.running == 0 && w.pulse.queued == 1);
    w.disk_hangs = false;
    pass_ms(1);
    pass_ms(TRM_PULSE_MS);
    assert_int_equal(w.pulse.queued, 0);
}

static void the_loop_is_woken_once_by_finished_file_work(void **state)
{
    int fds[2];
    prepare();
    trm_background_destroy(w.background, 0);
    assert_int_equal(trm_background_create(&w.background, NULL), TRM_OK);
    assert_int_equal(create(), TRM_OK);
    assert_int_equal(trm_worker_fds(w.worker, fds, 1), 1);
    assert_int_equal(trm_worker_fds(w.worker, fds, 2), 2);
    assert_true(fds[0] == 77 && fds[1] == trm_background_fd(w.background));
    assert_int_equal(write(fds[1], &(uint64_t){1}, 8), 8);
    step();
    assert_int_equal(poll(&(struct pollfd){.fd = fds[1], .events = POLLIN}, 1, 0), 0);
    destroyed(state);
}

/* ---- Orders --------------------------------------------------------------------------------------- */

static void executors_hold_a_bounded_amount_of_work(void **state)
{
    static const struct {
        trm_report first;
        unsigned second_ms, orders, each;
        bool never_twice;
    } cases[] = {
        {.first = {.started_ms = 500, .ended_ms = 510}, .orders = 20, .each = 3},
        {.first = {.ended_ms = 21}, .orders = 20, .each = 1},
        {.first = {.ended_ms = UINT32_MAX / 1000 + 1}, .orders = 20, .each = 1},
        {.first = {.ended_ms = 1}, .second_ms = 9, .orders = 50, .each = 11},
        {.orders = 600, .each = TRM_POOL_QUEUE_MAX},
        {.first = {.started_ms = 9}, .orders = 10, .each = 5},
        {.first = {.status = TRM_EKERNEL}, .orders = 20, .each = 1},
        {.first = {.probe = true}, .orders = 20, .each = 1},
        {.never_twice = true, .orders = 20, .each = 1},
    };
    for (unsigned i = 0; i < COUNT(cases); i++) {
        joined(state);
        w.spec.never_twice = cases[i].never_twice;
        tell_many(TRM_WIRE_ORDER, 8, cases[i].second_ms ? 2 : 1);
        happen((trm_pool_event){.kind = TRM_POOL_REPORT, .report = cases[i].first});
        if (cases[i].second_ms)
            finish(1, TRM_OK, .ended_ms = cases[i].second_ms);
        tell_many(TRM_WIRE_ORDER, 7, cases[i].orders);
        assert_int_equal(w.pool.queued[0], cases[i].each);
        assert_int_equal(w.pool.queued[1], cases[i].each);
        for (uint32_t at = 0; at < 2 * cases[i].each; at++)
            assert_int_equal(w.pool.queue[at / cases[i].each][at % cases[i].each].attempt, at);
        destroyed(state);
    }
}

static void only_waiting_orders_are_recalled_and_any_is_cancelled(void **state)
{
    tell(TRM_WIRE_ORDER, "7.0 7.0 7.1 7.2 7.3 8.2 7.4 104.0 109.0");
    for (trm_wire_type type = TRM_WIRE_CANCEL; type <= TRM_WIRE_RECALL; type++) {
        put_attempts("8.2");
        trm_put_u8(&w.frame, 0); /* damaged */
        say(type);
    }
    tell(TRM_WIRE_RECALL, "7.0 7.2 104.0 9.9");
    expect(TRM_WIRE_REPORT, "7.2:AGAIN 104.0:AGAIN");
    tell(TRM_WIRE_CANCEL, "7.0 7.1 7.2 7.3 109.0 9.9");
    expect(TRM_WIRE_REPORT, "7.3:EFENCED 109.0:EFENCED");
    expect(POOL, "cancel 7.0 cancel 7.1");
    temp_tree_text(&w.tree, "own/m7.e5.a0.run", "half");
    die(0, .status = TRM_EKERNEL, .running = true, .cancelled = true);
    finish(1, TRM_OK); /* too late */
    ready(0);
    expect(TRM_WIRE_REPORT, "7.0:EFENCED 7.1:OK");
    expect(SUBMITTED, "7.0 7.1 8.2 7.4");
    expect_files("");
}

static void a_death_costs_only_the_running_attempt(void **state)
{
    learn_that_tasks_are_short();
    trm_order_encode(&(trm_order){.task = 6, .probe = true}, &w.frame);
    tell(TRM_WIRE_ORDER, "7.1 7.2 8.0 8.1 8.2 9.0");
    taken(SUBMITTED);
    die(0, .status = TRM_ETIMEOUT, .running = true, .record = 17, .err = {.text = "slow"},
        .last_words = "hm");
    expect(TRM_WIRE_REPORT, "6.0:ETIMEOUT");
    assert_true(w.report.probe && w.report.record == 17);
    assert_string_equal(w.text, "slow\nit had printed:\nhm");
    ready(0);
    expect(SUBMITTED, "7.1 7.2 9.0");
    tell(TRM_WIRE_CANCEL, "8.1");
    die(1, .status = TRM_EKERNEL); /* between two tasks */
    ready(1);
    expect(TRM_WIRE_REPORT, "8.1:EFENCED");
    expect(SUBMITTED, "8.0 8.2");
    expect(TRM_WIRE_HELLO, "");
}

static void begin_parts_of_109_3(void)
{
    temp_tree_dir(&w.tree, ".trireme");
    temp_tree_dir(&w.tree, ".trireme/attempts");
    temp_tree_text(&w.tree, ".trireme/attempts/part-00009.o0.e5.a3", "");
    temp_tree_text(&w.tree, ".trireme/attempts/part-00009.o1.e5.a3", "");
    temp_tree_text(&w.tree, ".trireme/attempts/part-00009.o0.e5.a4", "");
}

static void the_parts_of_a_killed_reduce_are_removed(void **state)
{
    for (unsigned job_ends = 0; job_ends < 2; job_ends++) {
        joined(state);
        say_outputs(OWN);
        tell(TRM_WIRE_ORDER, "7.0 109.3");
        begin_parts_of_109_3();
        if (job_ends)
            trm_worker_leave(w.worker, &(trm_end){.keep_runs = true});
        die(1, .status = TRM_EKERNEL, .running = true, .record = 17, .err = {.text = "crash"});
        assert_true(job_ends || (w.report.record == 0 && !strcmp(w.text, "crash")));
        assert_string_equal(files_in(".trireme/attempts"), "part-00009.o0.e5.a4");
        destroyed(state);
    }
}

/* Each way to end, at each point of the way. */
static void finish_with_part(void)
{
    temp_tree_dir(&w.tree, ".trireme");
    temp_tree_dir(&w.tree, ".trireme/attempts");
    temp_tree_text(&w.tree, ".trireme/attempts/part-00009.o0.e5.a3", "x");
    finish(0, TRM_OK, .output = {{.bytes = 1, .crc = trm_crc32c(0, "x", 1)}});
}

static unsigned syncs_left;

static trm_status sync_some_files(trm_file *file, trm_err *err)
{
    return syncs_left-- ? TRM_OK : trm_err_set(err, TRM_ENOSPACE, "full");
}

static trm_status sync_some_directories(trm_fs *fs, const char *path, trm_err *err)
{
    return sync_some_files(NULL, err);
}

static void a_part_is_reported_only_if_file_and_directory_are_synced(void **state)
{
    for (unsigned good = 0; good < 3; good++) {
        joined(state);
        w.ops.sync = sync_some_files;
        w.ops.sync_dir = sync_some_directories;
        say_outputs(FAR);
        answer_all();
        tell(TRM_WIRE_ORDER, "109.3");
        answer_all();
        syncs_left = good;
        finish_with_part();
        settle();
        expect(TRM_WIRE_REPORT, good < 2 ? "109.3:ENOSPACE" : "109.3:OK");
        assert_string_equal(files_in(".trireme/attempts"), good < 2 ? "" : "part-00009.o0.e5.a3");
        destroyed(state);
    }
}

static const char *on_disk;

static bool evict(trm_file *file)
{
    return w.ops.write_at(file, 0, on_disk, 1, NULL) == TRM_OK;
}

static void a_part_that_has_left_the_cache_is_read_back(void **state)
{
    static const char *const cases[][2] = {{"x", "109.3:OK"}, {"", "109.3:EIO"}};
    for (unsigned i = 0; i < 2; i++) {
        joined(state);
        w.ops.is_evicted = evict;
        on_disk = cases[i][0];
        say_outputs(FAR);
        answer_all();
        tell(TRM_WIRE_ORDER, "109.3");
        answer_all();
        finish_with_part();
        settle();
        expect(TRM_WIRE_REPORT, cases[i][1]);
        destroyed(state);
    }
}

static void a_reduce_is_reported_once_and_leaves_no_file(void **state)
{
    enum { FETCHES, IS_LISTED, WAITS, RUNS };
    for (unsigned point = FETCHES; point <= RUNS; point++)
        for (unsigned how = 0; how < 4; how++) {
            static const char *const reports[] = {"109.3:EFENCED", "109.3:EPEER", "109.3:OK", "109.3:ELIMIT"};
            joined(state);
            say_outputs(FAR);
            answer_all();
            die(0, .status = TRM_EKERNEL);
            die(1, .status = TRM_EKERNEL);
            tell(TRM_WIRE_ORDER, "109.3");
            w.disk_hangs = point == IS_LISTED;
            answer(TRM_OK, "a slice", 7, point == FETCHES ? 3 : 7);
            trm_background_turn(w.background, w.now_ns, &w.wake_ns);
            settle();
            if (point == RUNS)
                ready(0);
            if (how == 0)
                tell(TRM_WIRE_CANCEL, "109.3");
            for (unsigned i = 0; how == 1 && i < EXECUTORS; i++)
                die(i, .status = TRM_EPEER);
            w.disk_hangs = false;
            answer_all();
            if (point != RUNS && how > 1)
                ready(0);
            if (how == 2)
                finish_with_part();
            else if (w.pool.queued[0])
                die(0, .status = TRM_ELIMIT, .running = true);
            settle();
            expect(TRM_WIRE_REPORT, reports[how]);
            expect_files("f0.e5.a7.p4-6.run");
            assert_null(strstr(w.log[POOL], "keep"));
            destroyed(state);
        }
}

/* Executors may have failed in another way just before. */
static void a_rank_without_a_supervisor_returns_all_orders(void **state)
{
    for (unsigned how = 0; how < 4; how++) {
        joined(state);
        if (how == 1)
            ready(0, .status = TRM_EIO);
        tell(TRM_WIRE_ORDER, "7.0 7.1 7.2 104.0");
        die(0, .status = how >= 2 ? TRM_EKERNEL : TRM_EPEER);
        w.pool.is_gone = true;
        die(1, .status = how == 3 ? TRM_EKERNEL : TRM_EPEER);
        expect(TRM_WIRE_HELLO, "ELAUNCH");
        assert_int_equal(taken(TRM_WIRE_REPORT), 4);
        tell(TRM_WIRE_ORDER, "8.0");
        expect(TRM_WIRE_REPORT, "8.0:EPEER");
        destroyed(state);
    }
}

static void orders_beyond_the_bounds_are_returned(void **state)
{
    tell_many(TRM_WIRE_ORDER, 7, ORDERS_MAX + 1);
    expect(TRM_WIRE_REPORT, "7.65536:EPEER");
    w.room[0] = 0; /* the refusals exceed the bound of unsent reports */
    die(0, .status = TRM_EPEER);
    die(1, .status = TRM_EPEER);
    w.room[0] = -1;
    settle();
    assert_int_equal(taken(TRM_WIRE_REPORT), ORDERS_MAX);
}

static void a_run_is_reported_only_after_scratch_is_marked(void **state)
{
    tell_many(TRM_WIRE_ORDER, 7, 8);
    finish(0, TRM_OK);
    finish(1, TRM_EIO, .output = {{.bytes = 1}});
    expect(POOL, "");
    taken(TRM_WIRE_REPORT);
    w.disk_hangs = true;
    finish(0, TRM_OK, .output = {{.bytes = 1}});
    expect(TRM_WIRE_REPORT, "");
    w.disk_hangs = false;
    finish(0, TRM_OK, .output = {{.bytes = 1}});
    assert_int_equal(taken(TRM_WIRE_REPORT), 2);
    expect(POOL, "keep");
}

static unsigned report_until_the_pool_must_wait(void)
{
    static const uint8_t asked[TRM_ASKED_BYTES_MAX];
    unsigned count = 0;
    for (; w.pool.events_at == w.pool.events_end; count++)
        finish(0, TRM_OK, .ended_ms = 99, .asked = asked, .asked_len = sizeof asked);
    return count - 1;
}

static void unsent_and_unacknowledged_reports_are_bounded(void **state)
{
    tell_many(TRM_WIRE_ORDER, 7, 1100);
    w.room[0] = 0;
    assert_int_equal(report_until_the_pool_must_wait(), REPORTS_BYTES_MAX / TRM_ASKED_BYTES_MAX);
    w.room[0] = -1;
    settle();
    assert_in_range(w.frames[TRM_WIRE_REPORT], 5, 7);
    report_until_the_pool_must_wait();
    assert_in_range(taken(TRM_WIRE_REPORT), 1020, KEPT_BYTES_MAX / TRM_ASKED_BYTES_MAX);
    tell(TRM_WIRE_ACK, "7.0");
    assert_int_equal(taken(TRM_WIRE_REPORT), 1);
}

/* ---- Shutdown ------------------------------------------------------------------------------------- */

static void stores_are_kept_only_if_the_job_can_be_resumed(void **state)
{
    static char to_stdout[] = "-";
    static const struct {
        bool keep_runs, passed_on, kept;
        uint32_t exit_code;
    } cases[] = {{false, false, false, 0},
                 {true, false, true, 1},
                 {true, true, false, 1},
                 {true, true, true, TRM_EXIT_LAUNCH}};
    for (unsigned i = 0; i < COUNT(cases); i++) {
        trm_end end = {cases[i].exit_code, cases[i].keep_runs, "why", false};
        joined(state);
        w.spec.result = cases[i].passed_on ? to_stdout : NULL;
        say_recover("older", 3);
        say_recover("old", 4);
        elect(FAR); /* END needs no SETUP */
        trm_end_encode(&end, &w.frame);
        deliver(FAR, TRM_WIRE_END, EPOCH, w.term + 1);
        trm_worker_leave(w.worker, &(trm_end){.exit_code = 99});
        trm_worker_set_master(w.worker, 0, EPOCH, 99);
        step();
        say_setup();
        expect(POOL, cases[i].kept ? "keep stop" : "keep release stop");
        expect(ABANDONED, cases[i].kept ? "" : "near old older");
        expect(TRM_WIRE_BYE, "end");
        assert_true(trm_worker_ended(w.worker, &end) && end.exit_code == cases[i].exit_code);
        assert_true(end.received);
        destroyed(state);
    }
}

static void shutdown_outlasts_a_hung_disk_and_a_full_transport(void **state)
{
    trm_end end = {0};
    w.disk_hangs = true;
    say_recover("old", 4);
    w.room[0] = 0;
    trm_worker_leave(w.worker, &end);
    settle();
    pass_ms(2000 + 10000 + 2000 - 1); /* for file work, for the pool, for BYE */
    assert_false(trm_worker_ended(w.worker, &end));
    assert_int_equal(w.wake_ns, w.now_ns + TRM_NS_PER_MS);
    pass_ms(1);
    assert_true(trm_worker_ended(w.worker, &end));
}

static void pending_removals_are_done_at_shutdown(void **state)
{
    tell(TRM_WIRE_ORDER, "7.0 7.1");
    temp_tree_text(&w.tree, "own/m7.e5.a0.run", "half");
    temp_tree_text(&w.tree, "own/m7.e5.a1.run", "half");
    w.disk_hangs = true;
    for (unsigned i = 0; i < EXECUTORS; i++)
        die(i, .status = TRM_EKERNEL, .running = true);
    trm_worker_leave(w.worker, &(trm_end){.keep_runs = true});
    w.disk_hangs = false;
    settle();
    expect_files("");
}

/* ---- Rare cases ----------------------------------------------------------------------------------- */

static void a_rank_without_a_pool_says_why_and_keeps_no_runs(void **state)
{
    char host[TRM_HOST_NAME_BYTES];
    assert_int_equal(gethostname(host, sizeof host), 0);
    for (unsigned named = 0; named < 2; named++) {
        prepare();
        setenv("TRIREME_HOST", named ? "alias" : "", 1);
        assert_int_equal(trm_worker_create(&w.worker, &w.spec, &w.fs, w.background, &w.transport, NULL,
                                           TRM_EIO, "no scratch", NULL),
                         TRM_OK);
        settle();
        expect(TRM_WIRE_HELLO, "EIO");
        assert_string_equal(w.hello.text, "no scratch");
        assert_string_equal(w.hello.host, named ? "alias" : host);
        say_setup();
        say_recover("old", 4);
        trm_copy_encode(&(trm_copy){.rank = FAR}, &w.frame);
        say(TRM_WIRE_COPY);
        assert_int_equal(dropped(), 2);
        trm_worker_leave(w.worker, &(trm_end){0});
        settle();
        expect(ABANDONED, "near");
        expect(POOL, "");
        trm_pool_stop(&w.pool, 0);
        destroyed(state);
    }
}

static void every_setup_of_a_driver_reaches_the_executors(void **state)
{
    w.setup.stages.count = 1;
    w.setup.stages.at[0] = (trm_stage){.kind = TRM_STAGE_DRIVER, .end = 1};
    join();
    w.setup.calls = (trm_calls){.count = 1, .at = &(trm_call){0}};
    say_setup();
    expect(POOL, "setup");
}

static void an_order_returns_to_a_queue_of_any_length(void **state)
{
    for (uint32_t waiting = 63; waiting < 66; waiting++)
        for (unsigned no_memory = 0; no_memory <= (waiting == 64); no_memory++) {
            joined(state);
            tell(TRM_WIRE_ORDER, "8.0 8.1");
            tell_many(TRM_WIRE_ORDER, 7, waiting);
            w.allocation_fails = no_memory;
            die(0, .status = TRM_EKERNEL);
            expect(TRM_WIRE_REPORT, no_memory ? "8.0:EPEER" : "");
            while (w.pool.queued[1])
                finish(1, TRM_OK);
            assert_int_equal(taken(TRM_WIRE_REPORT), waiting + 2 - no_memory);
            destroyed(state);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(created, hello_describes_the_rank_and_is_repeated_until_setup),
        TEST(created, a_kernel_that_no_executor_loads_is_reported),
        TEST(joined, stale_and_foreign_frames_are_dropped_and_counted),
        TEST(created, peers_are_not_heard_before_setup),
        TEST(joined, the_setup_of_another_job_is_refused),
        TEST(created, a_setup_that_does_not_reach_the_pool_is_requested_again),
        TEST(joined, a_long_resync_continues_where_the_transport_was_full),
        TEST(created, the_first_master_has_time_to_prepare),
        cmocka_unit_test(silence_counts_from_a_heartbeat_an_election_or_a_suspension),
        TEST(joined, thousands_of_ranks_send_fewer_pulses),
        TEST(joined, a_pulse_counts_orders_wherever_they_wait),
        TEST(joined, a_pulse_names_a_hung_call_of_the_rank_or_an_executor),
        TEST(joined, a_rank_whose_report_waits_for_the_mark_is_not_idle),
        cmocka_unit_test(the_loop_is_woken_once_by_finished_file_work),
        cmocka_unit_test(executors_hold_a_bounded_amount_of_work),
        TEST(joined, only_waiting_orders_are_recalled_and_any_is_cancelled),
        TEST(joined, a_death_costs_only_the_running_attempt),
        cmocka_unit_test(the_parts_of_a_killed_reduce_are_removed),
        cmocka_unit_test(a_reduce_is_reported_once_and_leaves_no_file),
        cmocka_unit_test(a_part_is_reported_only_if_file_and_directory_are_synced),
        cmocka_unit_test(a_part_that_has_left_the_cache_is_read_back),
        cmocka_unit_test(a_rank_without_a_supervisor_returns_all_orders),
        TEST(joined, orders_beyond_the_bounds_are_returned),
        TEST(joined, a_run_is_reported_only_after_scratch_is_marked),
        TEST(joined, unsent_and_unacknowledged_reports_are_bounded),
        cmocka_unit_test(stores_are_kept_only_if_the_job_can_be_resumed),
        TEST(joined, shutdown_outlasts_a_hung_disk_and_a_full_transport),
        TEST(joined, pending_removals_are_done_at_shutdown),
        cmocka_unit_test(a_rank_without_a_pool_says_why_and_keeps_no_runs),
        TEST(created, every_setup_of_a_driver_reaches_the_executors),
        cmocka_unit_test(an_order_returns_to_a_queue_of_any_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
