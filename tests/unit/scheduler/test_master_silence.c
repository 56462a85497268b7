/* Ranks that fall silent or wait for a file server: their work moves early, and nothing is lost if they
 * return.
 */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/timed_master.h"

static void start(void)
{
    START("111", .tasks = 3, .partitions = 1);
    w->spec.never_twice = false;
}

static void tasks_move_long_before_the_rank_is_lost(void **state)
{
    start();
    w->dead[2] = true;
    given *first = oldest(2);
    succeed(oldest(1), 60000);
    assert_between(1900, 2400, map(first->number)->to == 1);
    assert_false(first->cancelled);
    assert_between(7000, 8000, !lives(2));
}

static void attempts_do_not_overlap_without_speculation(void **state)
{
    start();
    w->spec.never_twice = true;
    succeed(oldest(1), 60000);
    w->dead[2] = true;
    assert_between(9500, 10400, maps_ordered() == 4);
}

static void the_runs_of_a_rank_that_returns_count_again(void **state)
{
    start();
    given *first = oldest(2);
    succeed(first, 60000);
    succeed(oldest(1), 60000);
    w->dead[2] = true;
    assert_between(1900, 2400, map(first->number) != first);
    come_back(2);
    assert_true(map(first->number)->cancelled);
    assert_int_equal(job()->task[first->number].attempt, first->order.attempt);
    succeed(oldest(0), 60000);
    assert_non_null(reduce(0));
    assert_int_equal(w->outputs[first->number].rank, 2);
}

static void a_damaged_run_does_not_count_again(void **state)
{
    start();
    given *first = oldest(2);
    succeed(first, 60000);
    lose_run(first->number);
    w->dead[2] = true;
    run_ms(2400);
    come_back(2);
    assert_int_equal(job()->task[first->number].state, TRM_TASK_PENDING);
}

static void each_false_alarm_doubles_the_wait(void **state)
{
    start();
    w->dead[1] = w->dead[2] = true;
    assert_between(1900, 2400, said("is silent") == 2);
    come_back(1);
    come_back(2);
    w->dead[2] = true;
    assert_between(3900, 4400, said("is silent") == 3);
}

static void a_new_leader_counts_the_election_as_silence(void **state)
{
    start();
    fail_over("110");
    assert_int_equal(said("rank 0 on host0 was elected leader"), 1);
    assert_between(900, 1400, said("rank 2 on host2 is silent"));
    assert_true(lives(2));
}

static void the_end_does_not_wait_for_a_silent_rank(void **state)
{
    start();
    w->dead[2] = true;
    trm_master_interrupt(w->master, "stopped");
    run_ms(SOON_MS);
    leave(0);
    leave(1);
    assert_between(1900, 2400, has_ended());
}

static void hang_all(bool hangs)
{
    for (uint32_t i = 0; i < w->ranks; i++)
        peer[i].pulse.blocked = hangs;
}

static void a_job_waits_for_its_file_server_and_cancels_nothing(void **state)
{
    start();
    w->may_return = true;
    hang_all(true);
    run_ms(300000);
    assert_int_equal(said("a call hangs; waiting up to 330 s in all"), 3);
    for (uint32_t i = 0; i < 3; i++) {
        assert_false(w->given[i].cancelled);
        succeed(&w->given[i], 10);
    }
    hang_all(false);
    assert_between(0, 300, reduce(0) != NULL);
}

static void a_job_stops_when_the_file_server_stays_away(void **state)
{
    start();
    w->may_return = true;
    hang_all(true);
    run_ms(1000);
    w->may_return = false;
    assert_between(0, 300, is_over());
    assert_end(TRM_EXIT_LAUNCH, "a call hangs");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tasks_move_long_before_the_rank_is_lost),
        cmocka_unit_test(attempts_do_not_overlap_without_speculation),
        cmocka_unit_test(the_runs_of_a_rank_that_returns_count_again),
        cmocka_unit_test(a_damaged_run_does_not_count_again),
        cmocka_unit_test(each_false_alarm_doubles_the_wait),
        cmocka_unit_test(a_new_leader_counts_the_election_as_silence),
        cmocka_unit_test(the_end_does_not_wait_for_a_silent_rank),
        cmocka_unit_test(a_job_waits_for_its_file_server_and_cancels_nothing),
        cmocka_unit_test(a_job_stops_when_the_file_server_stays_away),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
