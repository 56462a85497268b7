/* scheduler/master: a host on which tasks always fail must not make the job fail. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/timed_master.h"

/* ---- Retries -------------------------------------------------------------------------------------- */

/* Fails the tasks of the even ranks until those have none left. */
static void fail_on_even_ranks(void)
{
    while (oldest(0) || oldest(2))
        fail_with(oldest(0) ? oldest(0) : oldest(2), TRM_EIO);
}

static void fail_times(uint32_t rank, unsigned times)
{
    while (times--)
        fail_with(oldest(rank), TRM_EKERNEL);
}

/* Two failures each on ranks 0 and 2. */
static void fail_in_turn(void)
{
    for (unsigned i = 0; i < 4; i++)
        fail_with(oldest(i % 2 * 2), TRM_EIO);
}

static void finish_on(uint32_t rank)
{
    while (oldest(rank))
        succeed(oldest(rank), 100);
    assert_end(TRM_EXIT_DONE, "");
}

static void the_last_attempt_waits_for_a_busy_rank_elsewhere(void **state)
{
    for (uint32_t hosts = 1; hosts <= 2; hosts++) {
        START(hosts == 1 ? "11" : "1111", .tasks = 2 * hosts, .hosts = hosts);
        fail_on_even_ranks();
        assert_int_equal(said("failed 4 times"), 0);
        assert_int_equal(progress().attempts_failed, hosts + 1);
        while (oldest(1) || oldest(3))
            succeed(oldest(1) ? oldest(1) : oldest(3), 100);
        assert_end(TRM_EXIT_DONE, "");
    }
}

static void ranks_of_one_bad_host_do_not_clear_each_other(void **state)
{
    START("9191", .tasks = 20, .hosts = 2);
    w->runs[1] = 1; /* the other host is busy, and does well */
    run_ms(2 * TRM_PULSE_MS);
    peer[1].refuses = peer[3].refuses = TRM_WIRE_ORDER;
    uint32_t tasks[9], count = 0;
    for (given *at = w->given; at < w->given + w->count; at++)
        if (is_open(at, 0))
            tasks[count++] = at->number;
    while (oldest(2))
        succeed(oldest(2), 100);
    for (uint32_t i = 0; i < count; i++) {
        fail_with(map(tasks[i]), TRM_EIO);
        assert_int_equal(map(tasks[i])->to % 2, 0);
        fail_with(map(tasks[i]), TRM_EIO);
    }
    assert_true(said("tasks keep failing there"));
}

static void the_last_attempt_runs_in_the_same_place_if_no_other_is_left(void **state)
{
    START("11", .tasks = 2);
    fail_on_even_ranks();
    die(1);
    finish_on(0);
}

static void the_last_attempt_waits_for_a_long_task(void **state)
{
    START("11", .tasks = 2);
    fail_on_even_ranks();
    run_ms(600000);
    assert_null(oldest(0));
    finish_on(1);
}

static void a_hung_task_is_rescued_while_a_last_attempt_waits_for_its_rank(void **state)
{
    START("11", .tasks = 2);
    w->spec.never_twice = false;
    w->runs[1] = 1;
    fail_on_even_ranks();
    assert_between(59000, 61000, map(1)->to == 0);
    succeed(map(1), 100);
    finish_on(0); /* rank 1 hangs */
}

static void the_last_attempt_goes_to_an_idle_host_after_slow_failures(void **state)
{
    START("1111", .tasks = 1, .hosts = 2);
    peer[1].refuses = peer[3].refuses = TRM_WIRE_ORDER; /* the bad host always comes first */
    for (uint32_t failures = 0; failures < 3; failures++) {
        assert_int_equal(map(0)->to % 2, 0);
        run_ms(4000);
        fail_with(map(0), TRM_EIO);
    }
    peer[1].refuses = peer[3].refuses = 0;
    run_ms(1000);
    assert_int_equal(map(0)->to % 2, 1);
    succeed(map(0), 100);
    assert_end(TRM_EXIT_DONE, "");
}

static void the_last_attempt_avoids_every_bad_host(void **state)
{
    START("111", .tasks = 3);
    fail_in_turn();
    assert_true(!oldest(0) && !oldest(2));
    finish_on(1);
}

static void a_success_clears_a_host(void **state)
{
    START("111", .tasks = 3);
    fail_times(2, 1);
    fail_times(0, 2);
    assert_null(oldest(0));
    succeed(map(2), 100);
    assert_int_equal(map(0)->to, 2);
}

static void a_new_master_knows_where_a_task_has_failed(void **state)
{
    for (uint32_t bad = 0; bad < 2; bad++) {
        START("11", .tasks = 1, .partitions = 2);
        finish_maps();
        uint32_t number = oldest(bad)->number; /* it prefers that rank */
        fail_times(bad, 2);
        fail_over("11");
        assert_int_equal(reduce(number)->to, !bad);
        assert_false(reduce(number)->done);
    }
}

static void a_new_master_knows_every_bad_host(void **state)
{
    START("111", .tasks = 3);
    fail_in_turn();
    succeed(map(1), 100);
    fail_over("111");
    assert_true(!oldest(0) && !oldest(2));
    finish_on(1);
}

static void a_retry_prefers_an_idle_host_without_failures(void **state)
{
    START("111111", .tasks = 1, .hosts = 3);
    for (uint32_t host = 0; host < 3; host++) {
        assert_int_equal(map(0)->to % 3, host);
        fail_with(map(0), TRM_EKERNEL);
    }
}

static void two_ranks_do_not_leave_their_retries_to_each_other(void **state)
{
    START("11", .tasks = 2);
    const trm_status statuses[] = {TRM_EKERNEL, TRM_AGAIN};
    for (EACH(status, statuses)) {
        peer[0].refuses = peer[1].refuses = TRM_WIRE_ORDER; /* so that both tasks wait together */
        fail_with(map(0), *status);
        fail_with(map(1), *status);
        peer[0].refuses = peer[1].refuses = 0;
        run_ms(1000);
        assert_true(oldest(0) && oldest(1));
    }
}

static void a_retry_leaves_the_rank_that_has_returned_it(void **state)
{
    START("11", .tasks = 2);
    succeed(map(0), 100);
    fail_with(map(1), TRM_EKERNEL);
    fail_with(oldest(0), TRM_AGAIN);
    assert_true(is_open(map(1), 1));
}

static void one_failure_does_not_rule_out_a_host(void **state)
{
    START("111", .tasks = 3);
    fail_with(map(0), TRM_EKERNEL);
    assert_true(is_open(map(0), 0));
}

static void a_failure_does_not_hide_where_a_lost_run_is(void **state)
{
    START("11", .tasks = 2, .partitions = 1);
    succeed(map(1), 100);
    succeed(map(0), 100);
    die(1);
    fail_with(map(1), TRM_EKERNEL);
    assert_int_equal(job()->task[1].failures, 1);
    assert_int_equal(job()->task[1].rank, 1);
}

/* ---- Bad records ---------------------------------------------------------------------------------- */

static void a_bad_host_cannot_confirm_a_bad_record(void **state)
{
    START("111", .tasks = 2, .hosts = 2);
    w->spec.skips_max = 1;
    send_report(map(0), (trm_report){.status = TRM_EKERNEL, .record = 1});
    run_ms(30000);
    assert_true(!oldest(0) && !oldest(2));
    succeed(map(1), 100);
    assert_true(map(0)->order.probe && map(0)->to == 1);
    succeed(map(0), 100);
    assert_false(map(0)->order.probe || map(0)->order.skips_count);
}

static void a_hung_task_is_rescued_while_a_trial_waits_for_its_rank(void **state)
{
    START("11", .tasks = 2);
    w->spec.skips_max = 1;
    w->spec.never_twice = false;
    w->runs[1] = 1;
    send_report(map(0), (trm_report){.status = TRM_EKERNEL, .record = 1});
    assert_between(59000, 61000, map(1)->to == 0);
}

/* ---- Speculative attempts ------------------------------------------------------------------------- */

/* Map 0 takes long on rank 0, and all other ranks are idle. Returns its attempt. */
static given *begin_straggler(const char *executors, uint32_t hosts)
{
    START(executors, .tasks = 2, .hosts = hosts);
    w->spec.never_twice = false;
    w->runs[0] = 1;
    succeed(map(1), 100);
    return map(0);
}

static given *next_attempt(void)
{
    unsigned before = w->count;
    for (unsigned waits = 0; w->count == before; waits++) {
        assert_true(waits < 20000);
        run_ms(100);
    }
    return &w->given[before];
}

/* The same on two hosts, of which the idle one has only failed. */
static given *begin_beside_bad_host(void)
{
    START("11", .tasks = 2);
    fail_with(map(1), TRM_EKERNEL);
    succeed(map(0), 100);
    fail_with(map(1), TRM_EKERNEL);
    w->spec.never_twice = false;
    w->runs[0] = 1;
    return map(1);
}

static void failing_copies_do_not_harm_a_long_task(void **state)
{
    given *first = begin_beside_bad_host();
    w->spec.attempts_max = 1;
    for (uint64_t end_ns = w->now_ns + 100000 * MS; w->now_ns < end_ns;)
        fail_with(next_attempt(), TRM_EKERNEL);
    assert_in_range(progress().speculated, 7, 8);
    assert_false(first->cancelled);
    succeed(first, 100000);
    assert_end(TRM_EXIT_DONE, "");
}

static void a_task_that_hangs_while_its_copies_fail_ends(void **state)
{
    for (int is_sound = 0; is_sound < 2; is_sound++) {
        const given *first = is_sound ? begin_straggler("11", 2) : begin_beside_bad_host();
        w->spec.attempts_max = 1;
        uint64_t began_ns = w->now_ns;
        while (!first->cancelled)
            fail_with(next_attempt(), TRM_EKERNEL);
        assert_in_range((w->now_ns - began_ns) / MS, 340000, 341000);
        assert_end(TRM_EXIT_FAILED, "it broke");
    }
}

static void the_next_copy_avoids_the_bad_host(void **state)
{
    begin_straggler("1212", 2);
    assert_int_equal(next_attempt()->to % 2, 1);
    fail_with(map(0), TRM_EKERNEL);
    assert_int_equal(next_attempt()->to, 2);
}

static void a_new_master_keeps_the_earlier_of_two_slow_attempts(void **state)
{
    const given *first = begin_straggler("11", 2), *copy = next_attempt();
    w->runs[1] = 1;
    peer[0].mute = peer[1].mute = true;
    fail_over("11");
    say_holds(w, 1, &copy->order);
    say_holds(w, 0, &first->order);
    peer[0].mute = peer[1].mute = false;
    run_ms(65000);
    assert_true(copy->cancelled);
    assert_false(first->cancelled);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_attempt_waits_for_a_busy_rank_elsewhere),
        cmocka_unit_test(ranks_of_one_bad_host_do_not_clear_each_other),
        cmocka_unit_test(the_last_attempt_runs_in_the_same_place_if_no_other_is_left),
        cmocka_unit_test(the_last_attempt_waits_for_a_long_task),
        cmocka_unit_test(a_hung_task_is_rescued_while_a_last_attempt_waits_for_its_rank),
        cmocka_unit_test(the_last_attempt_goes_to_an_idle_host_after_slow_failures),
        cmocka_unit_test(the_last_attempt_avoids_every_bad_host),
        cmocka_unit_test(a_success_clears_a_host),
        cmocka_unit_test(a_new_master_knows_where_a_task_has_failed),
        cmocka_unit_test(a_new_master_knows_every_bad_host),
        cmocka_unit_test(a_retry_prefers_an_idle_host_without_failures),
        cmocka_unit_test(two_ranks_do_not_leave_their_retries_to_each_other),
        cmocka_unit_test(a_retry_leaves_the_rank_that_has_returned_it),
        cmocka_unit_test(one_failure_does_not_rule_out_a_host),
        cmocka_unit_test(a_failure_does_not_hide_where_a_lost_run_is),
        cmocka_unit_test(a_bad_host_cannot_confirm_a_bad_record),
        cmocka_unit_test(a_hung_task_is_rescued_while_a_trial_waits_for_its_rank),
        cmocka_unit_test(failing_copies_do_not_harm_a_long_task),
        cmocka_unit_test(a_task_that_hangs_while_its_copies_fail_ends),
        cmocka_unit_test(the_next_copy_avoids_the_bad_host),
        cmocka_unit_test(a_new_master_keeps_the_earlier_of_two_slow_attempts),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
