/* scheduler/master/tasks/dispatch, tasks, speculation, time_limit: which task is ordered where, and when. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/tasks/dispatch.h"
#include "tests/support/timed_master.h"

/* ---- Dispatch ----------------------------------------------------------------------------------- */

static void a_rank_gets_enough_for_a_while_and_no_more_than_its_share(void **state)
{
    static const struct {
        uint32_t tasks, took_ms, at_first, then;
    } cases[] = {{4, 100, 3, 2},   {5, 100, 5, 4},   {900, 100, 6, 6},
                 {900, 10, 6, 18}, {900, 1, 6, 153}, {41, 1, 6, 30}};
    for (EACH(c, cases)) {
        START("31", .tasks = c->tasks);
        assert_int_equal(in_hand(0), c->at_first);
        succeed(map(0), c->took_ms);
        assert_int_equal(in_hand(0), c->then);
    }
}

/* Rank 1 stands still with two of its four maps. */
static void a_rank_that_has_had_its_share_of_maps_waits_once(void **state)
{
    static const struct {
        uint32_t hosts, bytes, wait_ms, link_bytes_s;
    } cases[] = {{2, 5000000, 200, 0},
                 {2, 500000000, TRM_SHARE_WAIT_MS_MAX, 0},
                 {2, 1, 0, 0},
                 {1, 5000000, 0, 0},
                 {2, 5000000, 200, 1000000},
                 {2, 5000000, 50, 100000000},
                 {2, 2000000, 0, 3000000000}};
    for (EACH(c, cases)) {
        START("11", .tasks = 8, .partitions = 2, .hosts = c->hosts);
        peer[0].pulse.link_bytes_s = c->link_bytes_s;
        say_pulse_of(w, 0, &peer[0].pulse);
        for (unsigned done = 0; done < 4; done++) {
            send_report(oldest(0), (trm_report){.ended_ms = 100, .output[0] = {c->bytes, 1, 0, 0}});
            run_ms(1);
        }
        assert_int_equal(in_hand(0) == 0, c->wait_ms != 0);
        if (c->wait_ms)
            assert_between(c->wait_ms - SOON_MS, c->wait_ms, in_hand(0) > 0);
        for (unsigned done = 0; done < 2; done++)
            succeed(oldest(0), 100);
        assert_int_equal(maps_ordered(), 8);
    }
}

static void fewer_maps_than_executors_are_spread_over_the_hosts(void **state)
{
    static const uint32_t executors[] = {256, 256, 128, 128};
    START("0000", .tasks = 384, .partitions = 2);
    for (uint32_t rank = 0; rank < 4; rank++) {
        w->dead[rank] = false;
        say_hello(w, rank, executors[rank]);
    }
    run_ms(SOON_MS);
    for (uint32_t rank = 0; rank < 4; rank++)
        assert_int_equal(in_hand(rank), executors[rank] / 2);
}

static void short_tasks_are_ordered_in_bounded_batches(void **state)
{
    START("1", .tasks = 5000);
    send_report(map(0), (trm_report){.started_ms = 9, .ended_ms = 2}); /* the clock was set back */
    run_ms(SOON_MS);
    assert_int_equal(w->count, 1 + 512);
    for (unsigned i = 1; i <= 128; i++)
        succeed(&w->given[i], 0);
    assert_int_equal(w->count, 1 + 512 + 128);
    assert_int_equal(peer[0].got[TRM_WIRE_ORDER], 3);
    assert_int_equal(events("'first_order'"), 1);
}

static void an_order_frame_is_bounded(void **state)
{
    START("5", .tasks = 5000);
    succeed(map(0), 0);
    assert_int_equal(w->count, 10 + 2048);
}

static void a_rank_retries_its_own_failures_rather_than_idle(void **state)
{
    START("9", .tasks = 18);
    for (uint32_t task = 0; task < 18; task++)
        send_report(map(task), (trm_report){.status = TRM_AGAIN});
    assert_soon(in_hand(0) == 18);
}

static void an_idle_rank_takes_reduces_only_from_a_busy_one(void **state)
{
    START("191", .tasks = 1, .partitions = 9);
    peer[2].mute = true;
    join(2, 1);
    finish_maps();
    assert_true(in_hand(0) == 1 && in_hand(1) == 3 + 2 && !reduce(8));
    run_ms(560);
    peer[2].mute = false;
    assert_between(0, 105, w->count == 1 + 9);
    assert_int_equal(in_hand(2), 1);
}

static void a_lost_run_that_is_no_longer_needed_is_not_recomputed(void **state)
{
    START("1", .tasks = 1, .partitions = 1, .two_jobs = true);
    succeed(map(0), 100);
    succeed(reduce(0), 100);
    lose_run(0);
    assert_true(map(0)->done && progress().outputs_lost == 1);
    lose_run(1); /* now it is */
    assert_true(!map(0)->done && reduce(0)->done);
}

static void frames_wait_for_room_in_the_queue(void **state)
{
    static const uint8_t types[] = {TRM_WIRE_ORDER, TRM_WIRE_ACK, TRM_WIRE_OUTPUTS};
    for (EACH(type, types)) {
        START("1", .tasks = 9, .partitions = 1);
        peer[0].refuses = *type;
        succeed(map(0), 100);
        succeed(map(1), 100);
        assert_true(step_until_idle() <= w->now_ns + MS);
        peer[0].refuses = 0;
        run_ms(SOON_MS);
        assert_true(map(0)->forgotten && map(1)->forgotten);
        assert_true(w->count == 4 && w->given[2].number == 2 && w->given[3].number == 3);
        assert_int_equal(map(3)->order.attempt, 0);
        assert_int_equal(w->told, 2);
        assert_true(step_until_idle() > w->now_ns + 100 * MS);
    }
}

static void reduces_run_where_their_input_was_prefetched(void **state)
{
    START("111", .tasks = 1, .partitions = 12);
    finish_maps();
    for (uint32_t i = 0; i < 12; i++)
        assert_true(i % 4 < 2 ? reduce(i)->to == i / 4 : !reduce(i));
    for (unsigned i = 0; i < 3; i++)
        succeed(oldest(1), 100);
    for (unsigned i = 0; i < 5; i++) { /* only an idle executor takes from others */
        assert_int_equal(in_hand(1), 1);
        succeed(oldest(1), 100);
    }
    assert_int_equal(w->count, 1 + 12);
}

static void reduces_do_not_wait_for_an_absent_rank(void **state)
{
    START("10", .tasks = 1, .partitions = 6);
    while (oldest(0))
        succeed(oldest(0), 100);
    assert_end(TRM_EXIT_DONE, "");
}

static void the_tasks_of_a_lost_rank_come_first(void **state)
{
    START("11", .tasks = 9);
    die(1);
    for (uint32_t task = 0; task < 9; task++) {
        assert_int_equal(oldest(0)->number, task);
        succeed(oldest(0), 100);
    }
}

static void a_failed_task_is_retried_at_once_only_until_one_has_succeeded(void **state)
{
    for (unsigned any = 0; any < 2; any++) {
        START("11", .tasks = 20);
        if (any)
            succeed(map(0), 100);
        fail_with(map(2), TRM_EKERNEL);
        fail_with(map(3), TRM_EKERNEL);
        assert_true(map(2)->done && in_hand(1)); /* not on the same rank */
        succeed(map(1), 100);
        assert_int_equal(is_open(map(3), 0), !any);
    }
}

static void a_retry_goes_to_another_rank_if_one_can_take_it(void **state)
{
    static const trm_status statuses[] = {TRM_EIO, TRM_AGAIN};
    for (EACH(status, statuses))
        for (unsigned mute = 0; mute < 2; mute++) {
            START("11", .tasks = 1, .partitions = 2);
            finish_maps();
            succeed(reduce(1), 100);
            peer[1].mute = mute;
            join(1, 1);
            fail_with(reduce(0), *status);
            assert_true(is_open(reduce(0), !mute));
        }
}

/* ---- Speculation -------------------------------------------------------------------------------- */

/* All executors run what they have. */
static void speculate(void)
{
    w->spec.never_twice = false;
    for (uint32_t i = 0; i < w->ranks; i++) {
        w->runs[i] = peer[i].executors;
        say_pulse(w, i);
    }
}

static void a_task_is_overdue_at_twice_the_usual_time(void **state)
{
    static const struct {
        uint32_t took_ms[2], overdue_ms;
    } cases[] = {{{10, 10}, 1000}, {{3000, 3000}, 6000}, {{1000, 9000}, 4000}, {{0, 0}, 60000}};
    for (EACH(c, cases)) {
        START("33", .tasks = 3);
        run_ms(2000); /* queued, which does not count */
        speculate();
        for (unsigned i = 0; i < 2 && c->took_ms[i]; i++)
            succeed(map(1 + i), c->took_ms[i]);
        assert_between(c->overdue_ms - 50, c->overdue_ms + 260, map(0)->to == 1);
        assert_int_equal(progress().speculated, 1); /* without an estimate, one at a time */
        succeed(map(0), 10);
        assert_true(w->given[0].cancelled && progress().speculated_won == 1);
        assert_int_equal(events("'stage':'map','task':0,'attempt':1,'rank':1,'first_rank':0"), 1);
        assert_true(events("cancelled in favour"));
    }
}

static void a_larger_split_has_more_time(void **state)
{
    static uint64_t begins[] = {0, 5000, 5600, 5700, 5800, 5800};
    prepare(2, (shape){.tasks = 5});
    sim_two_sources(&w->submission.stages, 1);
    register_ranks("55");
    uint64_t *planned = w->submission.plan.begin;
    w->submission.plan.begin = begins;
    w->spec.never_twice = false;
    succeed(map(0), 1000);
    succeed(map(3), 1000);
    succeed(map(4), 1000);
    assert_between(1900, 2300, map(2)->to == 1);
    assert_between(3600, 4000, map(1)->to == 1);
    w->submission.plan.begin = planned;
}

static void split_sizes_say_nothing_of_tasks_that_read_runs(void **state)
{
    static uint64_t begins[] = {0, 999, 1000, 1999, 2000};
    START("22", .tasks = 2, .partitions = 2, .two_jobs = true);
    uint64_t *planned = w->submission.plan.begin;
    w->submission.plan.begin = begins;
    w->spec.never_twice = false;
    finish_maps();
    for (unsigned stage = 1; stage < 3; stage++) {
        succeed(oldest(1), 1000);
        assert_between(1900, 2300, progress().speculated == stage);
        succeed(oldest(1), 1000);
    }
    w->submission.plan.begin = planned;
}

static void an_attempt_keeps_its_age_under_a_new_master(void **state)
{
    START("11", .tasks = 1);
    speculate();
    run_ms(50000);
    peer[0].mute = true;
    fail_over("11");
    say_holds(w, 0, &map(0)->order);
    assert_between(9900, 10300, w->count == 2);
}

static void nothing_runs_twice_in_vain(void **state)
{
    enum { USEFUL, OFF, NO_TIME, LOG_FULL, NO_INPUT, NOT_SET_UP, NO_ROOM, CASES };
    for (unsigned why = 0; why < CASES; why++) {
        START("13", .tasks = 1, .partitions = 2);
        succeed(map(0), 60000);
        speculate();
        succeed(reduce(1), 1000);
        w->spec.never_twice = why == OFF;
        w->spec.deadline_ns = why == NO_TIME ? w->now_ns + 22800 * MS : 0;
        trm_log_disk_set_full(w->disk, why == LOG_FULL);
        if (why == NO_INPUT)
            lose_run(0);
        peer[1].mute = why == NOT_SET_UP;
        peer[1].refuses = why == NO_ROOM ? TRM_WIRE_ORDER : 0;
        join(1, 3);
        run_ms(2500);
        assert_int_equal(progress().speculated, why == USEFUL);
    }
}

static void a_recomputation_runs_twice_while_reduces_wait_for_it(void **state)
{
    enum { WAITING, RUNNING, DONE, CASES };
    for (unsigned reduces = 0; reduces < CASES; reduces++) {
        START("11", .tasks = 1, .partitions = 2, .two_jobs = true);
        succeed(map(0), 100);
        lose_run(0);
        w->spec.never_twice = false;
        w->runs[1] = 2;
        w->runs[0] = reduces == RUNNING;
        if (reduces == DONE) {
            succeed(reduce(0), 100);
            succeed(reduce(1), 100);
            succeed(oldest(0), 60000);
        }
        run_ms(1500);
        assert_int_equal(progress().speculated, reduces == WAITING);
    }
}

static void the_second_attempt_goes_to_the_most_promising_rank(void **state)
{
    START("2132", .tasks = 2);
    speculate();
    succeed(map(1), 100);
    run_ms(100);
    for (const char *to = "2310"; *to; to++) { /* fewest that have hung there, then most idle executors */
        given *before = map(0);
        for (unsigned i = 0; i < 60 && map(0) == before; i++)
            run_ms(100);
        assert_int_equal(map(0)->to, *to - '0');
        assert_int_equal(before->cancelled, before != w->given);
    }
    succeed(&w->given[0], 100);
    assert_true(map(0)->cancelled && !progress().speculated_won);
}

static void speculation_that_does_not_win_is_limited(void **state)
{
    for (unsigned wins = 0; wins < 2; wins++) {
        START("99399", .tasks = 21);
        speculate();
        succeed(map(20), 100);
        run_ms(1300);
        assert_int_equal(progress().speculated, 8 + 21 / 10);
        for (uint32_t task = 0; task < 3; task++)
            succeed(wins ? map(task) : &w->given[task], 100);
        run_ms(250);
        assert_int_equal(progress().speculated, wins ? 13 : 10);
        for (uint32_t task = 3; task < 10 && !wins; task++)
            succeed(&w->given[task], 100);
        run_ms(250);
        assert_int_equal(progress().speculated, wins ? 13 : 11);
    }
}

static void a_task_goes_on_if_one_of_its_two_ranks_dies(void **state)
{
    for (uint32_t rank = 0; rank < 2; rank++) {
        START("21", .tasks = 2);
        speculate();
        succeed(map(1), 100);
        run_ms(1300);
        die(rank);
        assert_int_equal(w->count, 3);
        succeed(rank ? &w->given[0] : map(0), 100);
        assert_end(TRM_EXIT_DONE, "");
    }
}

static void tasks_that_are_long_everywhere_exclude_no_rank(void **state)
{
    START("99", .tasks = 8);
    speculate();
    succeed(map(7), 100);
    run_ms(20000);
    assert_true(progress().speculated > 7);
    assert_false(said("probation"));
}

static void a_rank_that_has_lost_a_race_yields_to_an_idle_one(void **state)
{
    START("22", .tasks = 2, .partitions = 2);
    speculate();
    succeed(map(1), 100);
    run_ms(1300);
    succeed(map(0), 100);
    assert_true(is_open(reduce(0), 0)); /* but not what prefers it */
    lose_run(1);
    assert_true(is_open(map(1), 1));
    fail_with(map(1), TRM_EIO); /* but not to the one where the task failed */
    assert_true(is_open(map(1), 0));
}

static void a_rank_does_not_lose_races_against_itself(void **state)
{
    START("91", .tasks = 10);
    speculate();
    w->runs[1] = 1;
    for (uint32_t task = 4; task < 9; task++)
        succeed(map(task), 100);
    run_ms(1300);
    for (uint32_t task = 0; task < 4; task++)
        assert_true(map(task)->to == 0 && map(task)->order.attempt == 1);
    run_ms(1250);
    assert_false(said("it is slow"));
}

static void a_straggler_waits_for_an_idle_executor_however_long(void **state)
{
    START("11", .tasks = 3);
    succeed(map(0), 100);
    speculate();
    run_ms(30000);
    succeed(map(2), 100);
    assert_between(0, 250, map(1)->to == 1);
}

static void the_only_rank_speculates_on_its_idle_executors(void **state)
{
    START("4", .tasks = 4);
    speculate();
    succeed(map(3), 100);
    peer[0].mute = true;
    join(0, 4);
    run_ms(2000);
    peer[0].mute = false;
    assert_between(0, 250, progress().speculated);
    assert_int_equal(progress().speculated, 1);
    run_ms(10000);
    assert_true(map(0)->order.attempt > 1);
}

static void all_tasks_of_a_rank_that_hangs_may_run_twice(void **state)
{
    START("9000", .tasks = 18);
    for (uint32_t rank = 1; rank < 4; rank++)
        join(rank, 9);
    w->runs[0] = 18;
    w->spec.never_twice = false;
    succeed(map(17), 100);
    run_ms(5500);
    assert_int_equal(progress().speculated, 9);
    for (uint32_t task = 0; task < 4; task++)
        succeed(map(task), 100);
    assert_between(0, 250, progress().speculated == 17);
}

static void as_many_tasks_are_recalled_as_idle_executors_can_run(void **state)
{
    START("330", .tasks = 13);
    succeed(map(0), 80);
    join(2, 1);
    w->runs[0] = w->runs[1] = 3;
    run_ms(750);
    unsigned recalled = 0;
    for (uint32_t task = 0; task < 13; task++)
        recalled += map(task)->recalled;
    assert_int_equal(recalled, 1 + 250 / 80);
    run_ms(1000);
    fail_with(map(4), TRM_AGAIN);
    assert_true(is_open(map(4), 2));
}

static void a_queued_task_is_recalled_for_an_idle_executor(void **state)
{
    enum { USEFUL, NO_ROOM, NOBODY_IDLE, NOT_BUSY, CASES };
    for (unsigned why = 0; why < CASES; why++) {
        START("11", .tasks = 3);
        w->runs[0] = why != NOT_BUSY;
        peer[0].pulse.running = w->runs[0];
        peer[0].refuses = why == NO_ROOM ? TRM_WIRE_RECALL : 0;
        if (why != NOBODY_IDLE)
            succeed(map(2), 100);
        run_ms(450);
        assert_false(map(1)->recalled);
        run_ms(300);
        assert_int_equal(map(1)->recalled, why == USEFUL);
        peer[0].refuses = 0;
        run_ms(500);
        assert_int_equal(peer[0].got[TRM_WIRE_RECALL], why <= NO_ROOM);
        assert_false(map(0)->recalled);
    }
}

static void a_task_is_recalled_from_behind_an_attempt_that_only_the_heartbeat_counts(void **state)
{
    START("11", .tasks = 3);
    w->runs[0] = 0;
    succeed(map(2), 100);
    run_ms(750);
    assert_int_equal(peer[0].got[TRM_WIRE_RECALL], 1);
}

/* ---- The time limit ----------------------------------------------------------------------------- */

static void the_job_stops_twenty_seconds_before_the_limit(void **state)
{
    static char standard_output[] = "-";
    for (unsigned passed_on = 0; passed_on < 2; passed_on++) {
        START("0", .tasks = 1); /* no task is to blame */
        w->spec.has_full_time = true;
        w->spec.result = passed_on ? standard_output : NULL;
        w->spec.deadline_ns = w->now_ns + 20100 * MS;
        assert_between(99, 105, is_over());
        assert_end(TRM_EXIT_INTERRUPTED, "stopped shortly before the time limit");
        assert_int_equal(strstr(w->end.text, "resume") == NULL, passed_on);
    }
}

static void tasks_are_ordered_as_far_as_they_fit(void **state)
{
    for (unsigned fit = 0; fit < 3; fit++) {
        START("1", .tasks = 9);
        w->spec.deadline_ns = w->now_ns + (20 + 299 + 300 * fit) * TRM_NS_PER_S;
        succeed(map(0), 300000);
        succeed(map(1), 300000);
        assert_int_equal(in_hand(0), fit);
        assert_int_equal(is_over(), !fit);
        if (!fit)
            assert_end(TRM_EXIT_INTERRUPTED, "another map task takes about 5 min");
    }
}

static void a_new_master_does_not_cut_off_attempts_it_has_yet_to_hear_of(void **state)
{
    START("11", .tasks = 2);
    w->spec.deadline_ns = w->now_ns + 30 * TRM_NS_PER_S;
    peer[1].mute = true;
    fail_over("11");
    succeed(map(0), 60000);
    say_holds(w, 1, &map(1)->order);
    run_ms(1000);
    succeed(map(1), 60000);
    assert_end(TRM_EXIT_DONE, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rank_gets_enough_for_a_while_and_no_more_than_its_share),
        cmocka_unit_test(fewer_maps_than_executors_are_spread_over_the_hosts),
        cmocka_unit_test(a_rank_that_has_had_its_share_of_maps_waits_once),
        cmocka_unit_test(short_tasks_are_ordered_in_bounded_batches),
        cmocka_unit_test(an_order_frame_is_bounded),
        cmocka_unit_test(a_rank_retries_its_own_failures_rather_than_idle),
        cmocka_unit_test(an_idle_rank_takes_reduces_only_from_a_busy_one),
        cmocka_unit_test(a_lost_run_that_is_no_longer_needed_is_not_recomputed),
        cmocka_unit_test(frames_wait_for_room_in_the_queue),
        cmocka_unit_test(reduces_run_where_their_input_was_prefetched),
        cmocka_unit_test(reduces_do_not_wait_for_an_absent_rank),
        cmocka_unit_test(the_tasks_of_a_lost_rank_come_first),
        cmocka_unit_test(a_failed_task_is_retried_at_once_only_until_one_has_succeeded),
        cmocka_unit_test(a_retry_goes_to_another_rank_if_one_can_take_it),
        cmocka_unit_test(a_task_is_overdue_at_twice_the_usual_time),
        cmocka_unit_test(a_larger_split_has_more_time),
        cmocka_unit_test(split_sizes_say_nothing_of_tasks_that_read_runs),
        cmocka_unit_test(an_attempt_keeps_its_age_under_a_new_master),
        cmocka_unit_test(nothing_runs_twice_in_vain),
        cmocka_unit_test(a_recomputation_runs_twice_while_reduces_wait_for_it),
        cmocka_unit_test(the_second_attempt_goes_to_the_most_promising_rank),
        cmocka_unit_test(speculation_that_does_not_win_is_limited),
        cmocka_unit_test(a_task_goes_on_if_one_of_its_two_ranks_dies),
        cmocka_unit_test(tasks_that_are_long_everywhere_exclude_no_rank),
        cmocka_unit_test(a_rank_that_has_lost_a_race_yields_to_an_idle_one),
        cmocka_unit_test(a_rank_does_not_lose_races_against_itself),
        cmocka_unit_test(a_straggler_waits_for_an_idle_executor_however_long),
        cmocka_unit_test(the_only_rank_speculates_on_its_idle_executors),
        cmocka_unit_test(all_tasks_of_a_rank_that_hangs_may_run_twice),
        cmocka_unit_test(as_many_tasks_are_recalled_as_idle_executors_can_run),
        cmocka_unit_test(a_queued_task_is_recalled_for_an_idle_executor),
        cmocka_unit_test(a_task_is_recalled_from_behind_an_attempt_that_only_the_heartbeat_counts),
        cmocka_unit_test(the_job_stops_twenty_seconds_before_the_limit),
        cmocka_unit_test(tasks_are_ordered_as_far_as_they_fit),
        cmocka_unit_test(a_new_master_does_not_cut_off_attempts_it_has_yet_to_hear_of),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
