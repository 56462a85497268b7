/* scheduler/: a job that grows with its driver's requests, and a master that runs out of memory. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/nth_call.h"
#define IN_MASTER(runs) (nth.paused = !(runs))
#include "tests/support/timed_master.h"

/* ---- A driver ----------------------------------------------------------------------------------- */

static void prepare_driver(size_t ranks, uint32_t hosts)
{
    prepare(ranks, (shape){.tasks = 3, .partitions = 2, .hosts = hosts, .replicas = 2});
    trm_stages_truncate(&w->submission.stages, 0);
    trm_stages_add_driver(&w->submission.stages, 0);
}

/* Asks for the stages that the job does not have yet. */
static void request(given *of, uint32_t calls, const trm_stages *stages, size_t missing_bytes)
{
    trm_writer bytes = {0};
    trm_asked_encode(&(trm_calls){.count = calls, .at = (trm_call[3]){{0}}}, stages, job()->stages.count,
                     &bytes);
    send_report(of, (trm_report){.asked = bytes.data,
                                 .asked_len = (uint32_t)(bytes.len - missing_bytes),
                                 .text = "one\ntwo"});
    trm_writer_close(&bytes);
    run_ms(SOON_MS);
}

/* The driver's first attempt runs three maps and waits for them. Its second one reduces their output. */
static void drive(given *of, size_t missing_bytes)
{
    static trm_stage all[16] = {
        [1] = {.kind = TRM_STAGE_MAP, .call = 1, .begin = 1, .end = 4, .partitions = 2, .names = 1},
        [2] = {.kind = TRM_STAGE_DRIVER, .begin = 4, .end = 5, .edges = 1, .edge[0].stage = 1},
        [3] = {.kind = TRM_STAGE_REDUCE, .call = 2, .begin = 5, .end = 7, .edges = 1, .edge[0].stage = 1}};
    static trm_stages stages = {.at = all};
    stages.count = of->number ? 4 : 3;
    request(of, 1, &stages, missing_bytes);
}

static void ranks_hear_of_new_stages_and_results_before_they_need_them(void **state)
{
    prepare_driver(2, 2);
    register_ranks("11");
    drive(oldest(0), 0);
    assert_string_equal(messages, "trireme: one\ntrireme: two\n");
    assert_true(maps_ordered() == 3 && peer[1].got[TRM_WIRE_UPDATE] == 1);
    finish_maps();
    assert_int_equal(peer[0].got[TRM_WIRE_UPDATE], 2); /* only the driver needs the result */
    assert_int_equal(peer[1].got[TRM_WIRE_UPDATE], 1);
    drive(order_of(w, TRM_STAGE_DRIVER, 1), 0);
    succeed(reduce(0), 100);
    succeed(reduce(1), 100);
    assert_int_equal(peer[1].got[TRM_WIRE_SETUP], 1);
    assert_end(TRM_EXIT_DONE, "");
}

static void an_invalid_request_fails_its_attempt(void **state)
{
    prepare_driver(1, 1);
    register_ranks("1");
    drive(oldest(0), 1);
    assert_true(said("the driver's request is invalid, which indicates memory corruption\n"));
    drive(oldest(0), 0);
    drive(map(1), 0); /* only a driver may ask */
    assert_int_equal(progress().attempts_failed, 2);
    assert_int_equal(said("two"), 1);
}

static void running_tasks_are_not_disturbed_by_a_request(void **state)
{
    static trm_stage all[16] = {
        [1] = {.kind = TRM_STAGE_MAP, .call = 1, .begin = 1, .end = 4, .partitions = 2, .names = 1},
        [2] = {.kind = TRM_STAGE_DRIVER, .begin = 4, .end = 5},
        [3] = {.kind = TRM_STAGE_DRIVER, .begin = 5, .end = 6, .edges = 1, .edge[0].stage = 1}};
    static trm_stages stages = {.at = all};
    prepare_driver(1, 1);
    register_ranks("4");
    for (uint32_t i = 0; i < 2; i++) {
        stages.count = 3 + i;
        request(order_of(w, TRM_STAGE_DRIVER, i), !i, &stages, 0);
    }
    finish_maps();
    assert_true(maps_ordered() == 3 && !progress().dropped);
    succeed(order_of(w, TRM_STAGE_DRIVER, 2), 100); /* it returns without a request */
    assert_end(TRM_EXIT_DONE, "");
}

#define READS(number) .edges = 1, .edge[0].stage = number

/* Three rounds replace a data set. The first one is dropped, and made again only when it has a reader. */
static void dropped_runs_that_are_needed_are_made_again(void **state)
{
    static trm_stage all[16] = {
        [1] = {.kind = TRM_STAGE_MAP, .call = 1, .begin = 1, .end = 2, .partitions = 1, .names = 1},
        [2] = {.kind = TRM_STAGE_REDUCE,
               .call = 2,
               .begin = 2,
               .end = 3,
               .partitions = 1,
               .names = 1,
               READS(1)},
        [3] = {.kind = TRM_STAGE_REDUCE,
               .call = 3,
               .begin = 3,
               .end = 4,
               .partitions = 1,
               .names = 1,
               READS(2)},
        [4] = {.kind = TRM_STAGE_DRIVER, .begin = 4, .end = 5, READS(3)},
        [5] = {.kind = TRM_STAGE_REDUCE, .call = 4, .begin = 5, .end = 6, READS(1)}};
    static trm_stages stages = {.at = all};
    enum { LOST, REQUESTED, FORGOTTEN, CASES };
    for (unsigned how = 0; how < CASES; how++) {
        prepare_driver(2, 1);
        register_ranks("11");
        stages.count = 5;
        request(oldest(0), 3, &stages, 0);
        succeed(oldest(0), 100);
        succeed(reduce(0), 100);
        succeed(reduce(1), 100);
        die(0);
        assert_int_equal(w->adopting_count, 0);
        for (unsigned i = 0; i < 2 && how == FORGOTTEN; i++) {
            relaunch("01");
            while (w->adopting_count)
                say_recovered(w, &w->adopting[--w->adopting_count], w->outputs, 4);
            run_ms(SOON_MS);
        }
        stages.count = 6;
        how == LOST ? say_lost(w, 1, &w->outputs[2]) : request(oldest(1), 1, &stages, 0);
        run_ms(SOON_MS);
        assert_int_equal(w->adopting_count, 0);
        assert_int_equal(is_open(map(0), 1), how != LOST);
    }
}

static void takeovers_and_searches_grow_with_the_job(void **state)
{
    static trm_stage all[16] = {
        [3] = {.kind = TRM_STAGE_MAP, .call = 2, .begin = 5, .end = 1005, .partitions = 2, .names = 2},
        [4] = {.kind = TRM_STAGE_DRIVER, .begin = 1005, .end = 1006, READS(3)}};
    static trm_stages stages = {.at = all, .count = 5};
    prepare_driver(3, 3);
    w->submission.identity.tasks = 1000;
    w->spec.skips_max = 1;
    register_ranks("111");
    drive(oldest(0), 0);
    for (uint32_t round = 0; round < 2; round++) {
        given last = {.to = 2 - round, .order.task = round ? 1004 : 3};
        send_report(&last, (trm_report){.status = TRM_EKERNEL, .record = 1});
        send_report(&(given){.order = last.order}, (trm_report){.status = TRM_EIO}); /* ignored in a search */
        succeed(&last, 100);
        assert_true(last.order.task == w->asked[w->asked_count - 1].at.task &&
                    progress().attempts_failed == round + 1);
        say_copied(w, &w->asked[w->asked_count - 1], 1, TRM_OK);
        die(last.to);
        assert_true(progress().copies_used > round);
        if (!round) {
            finish_maps();
            request(order_of(w, TRM_STAGE_DRIVER, 1), 1, &stages, 0);
        }
    }
}

/* ---- Memory ------------------------------------------------------------------------------------- */

static const trm_replog_ops *log_ops;

/* The simulated log and file system must not run out of memory. */
static trm_status propose(trm_replog *log, const void *command, size_t len, uint64_t *index, trm_err *err)
{
    IN_MASTER(false);
    trm_status status = log_ops->propose(log, command, len, index, err);
    IN_MASTER(true);
    return status;
}

static bool step_log(trm_replog *log, uint64_t now_ns, uint64_t *wake_ns)
{
    IN_MASTER(false);
    bool any = log_ops->step(log, now_ns, wake_ns);
    IN_MASTER(true);
    return any;
}

static uint64_t at_once(void *context)
{
    return 0;
}

static bool has_inputs(void)
{
    for (uint32_t task = 1; task < 4; task++)
        if (w->outputs[task].task != task || !lives(w->outputs[task].rank))
            return false;
    return true;
}

/* Map 0 has a bad record, map 1 fails once, and the last of three ranks dies when the reduces begin. */
static void work(given *at)
{
    bool reads_record = at->order.probe ? at->order.end : !at->order.skips_count;
    if (at->kind == TRM_STAGE_DRIVER)
        drive(at, 0);
    else if (at == map(0) && reads_record)
        send_report(at, (trm_report){.status = TRM_EKERNEL, .record = 1});
    else if (at == map(1) && !at->order.attempt)
        fail_with(at, TRM_EIO);
    else if (at->kind == TRM_STAGE_REDUCE && lives(2))
        die(2), become_unfit(1, TRM_ELAUNCH);
    else if (at->kind == TRM_STAGE_MAP || has_inputs())
        succeed(at, 100);
}

static void run_job(uint32_t ranks, unsigned fails_in)
{
    static trm_replog_ops ops;
    prepare_driver(ranks, 2);
    w->spec.skips_max = 1;
    assert_int_equal(trm_background_create_stepped(&w->background, at_once, NULL, NULL), TRM_OK);
    follow(w);
    ops = *(log_ops = w->log->ops);
    ops.propose = propose;
    ops.step = step_log;
    w->log->ops = &ops;
    IN_MASTER(false);
    nth.left = fails_in;
    register_ranks("111");
    for (unsigned turn = 0; turn < 50 && !is_over(); turn++, run_ms(SOON_MS)) {
        for (uint32_t rank = 0; rank < ranks; rank++)
            if (!peer[rank].got[TRM_WIRE_SETUP])
                join(rank, 1);
            else if (oldest(rank))
                work(oldest(rank));
        while (w->adopting_count)
            say_recovered(w, &w->adopting[--w->adopting_count], w->outputs, 4);
    }
    run_ms(TRM_PULSE_MS);
}

static void a_job_finishes_or_stops_resumably_whichever_allocation_fails(void **state)
{
    tear_down(NULL);
    for (uint32_t ranks = 1; ranks < 4; ranks += 2) {
        nth.left = 0;
        for (unsigned n = 1; !nth.left; n++) {
            long held = nth.held;
            run_job(ranks, n);
            bool stops =
                w->end.exit_code == TRM_EXIT_LAUNCH && w->keeps_runs && strstr(w->end.text, "memory");
            if ((w->end.exit_code && (!stops || nth.left)) || said("corruption") ||
                said("different kernel") || w->replica.table.refused)
                fail_msg("%u ranks, allocation %u: status %d\n%s", ranks, n, (int)w->end.exit_code, messages);
            tear_down(NULL);
            assert_int_equal(nth.held, held);
        }
    }
    nth.left = 0;
}

static void a_master_that_cannot_be_created_leaves_nothing(void **state)
{
    START("11", .tasks = 2, .partitions = 1);
    finish_maps();
    trm_master_destroy(w->master);
    w->master = NULL;
    trm_master_config config = {
        .spec = &w->spec, .submission = &w->submission, .fs = w->fs, .replica = &w->replica, .ranks = 2};
    IN_MASTER(true);
    for (unsigned n = 1; !w->master; n++) {
        trm_err err;
        long held = nth.held;
        nth.left = n;
        trm_status status = trm_master_create(&w->master, &config, &err);
        assert_int_equal(status, w->master ? TRM_OK : TRM_ENOMEM);
        assert_true(w->master ? n > 14 : nth.held == held && strstr(err.text, "no memory"));
    }
    nth.left = 0;
}

static void a_master_frees_what_is_undecided(void **state)
{
    tear_down(NULL);
    long held = nth.held;
    START("3", .tasks = 3);
    w->spec.skips_max = 1;
    send_report(map(0), (trm_report){.text = "printed"});
    send_report(map(1), (trm_report){.status = TRM_EIO});
    send_report(map(2), (trm_report){.status = TRM_EKERNEL, .record = 1});
    tear_down(NULL);
    assert_int_equal(nth.held, held);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ranks_hear_of_new_stages_and_results_before_they_need_them),
        cmocka_unit_test(an_invalid_request_fails_its_attempt),
        cmocka_unit_test(running_tasks_are_not_disturbed_by_a_request),
        cmocka_unit_test(dropped_runs_that_are_needed_are_made_again),
        cmocka_unit_test(takeovers_and_searches_grow_with_the_job),
        cmocka_unit_test(a_job_finishes_or_stops_resumably_whichever_allocation_fails),
        cmocka_unit_test(a_master_that_cannot_be_created_leaves_nothing),
        cmocka_unit_test(a_master_frees_what_is_undecided),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
