/* scheduler/master/tasks/retry_policy: its rules one by one, in virtual time. master_sim tries them together.
 */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/stages/save_interval.h"
#include "scheduler/master/tasks/retry_policy.h"
#include "tests/support/timed_master.h"

/* The user's code, with a task for each record. */
static void make_costly(void)
{
    w->spec.has_commands = true;
    w->submission.metadata.job[0].by_records = w->metadata.job[0].by_records = true;
}

#define START_COSTLY(executors, ...)                                                                         \
    (prepare(strlen(executors), (shape){__VA_ARGS__}), make_costly(), register_ranks(executors))

static void die_at(given *of, uint32_t record)
{
    send_report(of, (trm_report){.status = TRM_EKERNEL, .record = record + 1, .text = "it broke"});
    run_ms(SOON_MS);
}

/* Fails every record that the rank gets in that time. Returns how many. */
static unsigned fail_for(uint32_t rank, uint64_t ms)
{
    unsigned count = 0;
    for (uint64_t end_ns = w->now_ns + ms * MS; w->now_ns < end_ns && !is_over(); run_ms(SOON_MS)) {
        given *at = oldest(rank);
        if (at && (at->order.probe || at->order.skips_count)) {
            succeed(at, 1);
        } else if (at) {
            die_at(at, 0);
            count++;
        }
    }
    return count;
}

/* ---- What counts ---- */

static void a_late_result_wins_against_its_repeat(void **state)
{
    START("11", .tasks = 1, .partitions = 1);
    given *first = map(0);
    fall_silent(0);
    come_back(0);
    succeed(first, 100);
    assert_true(map(0)->cancelled && reduce(0));
}

static void a_late_result_wins_against_a_failure_on_its_way_to_the_log(void **state)
{
    START("11", .tasks = 1);
    w->spec.attempts_max = 1;
    given *first = map(0);
    fall_silent(0);
    send_report(map(0), (trm_report){.status = TRM_EKERNEL});
    succeed(first, 100);
    assert_end(TRM_EXIT_DONE, "");
}

static void the_trial_of_an_only_record_gives_its_result(void **state)
{
    START_COSTLY("11", .tasks = 1);
    w->spec.skips_max = 1;
    die_at(map(0), 0);
    assert_true(!map(0)->order.probe && map(0)->order.needs_new_executor && said("run again: it broke"));
    succeed(map(0), 100);
    assert_end(TRM_EXIT_DONE, "");
    assert_int_equal(progress().attempts_failed, 1);
}

static void a_failure_after_saved_progress_does_not_count(void **state)
{
    static const struct {
        uint32_t attempts_max, status, runs;
    } cases[] = {{2, TRM_ETIMEOUT, 92}, {1, TRM_ETIMEOUT, 1}, {2, TRM_EREFUSED, 1}};
    for (EACH(c, cases)) {
        START("1", .tasks = 1);
        w->spec.attempts_max = c->attempts_max;
        for (; oldest(0); run_ms(SOON_MS))
            send_report(map(0), (trm_report){.status = c->status, .has_advanced = true});
        assert_end(TRM_EXIT_FAILED, "");
        assert_int_equal(w->count, c->runs);
    }
}

static void bad_records_do_not_stop_a_job_whose_other_tasks_run(void **state)
{
    START_COSTLY("8", .tasks = 8);
    for (uint32_t i = 0; i < 5; i++)
        fail_with(map(i), TRM_EREFUSED);
    assert_false(is_over());
}

/* ---- Probation ---- */

static void a_failing_host_gets_ever_fewer_tasks_until_one_succeeds(void **state)
{
    START_COSTLY("111", .tasks = 90, .hosts = 2);
    assert_int_equal(fail_for(0, 30000), 7);
    assert_int_equal(fail_for(0, 600000), 10);
    assert_int_equal(said("host0 is on probation"), 1);
    assert_int_equal(events("'rank_excluded'"), 2);
    assert_int_equal(written(TRM_STATUS_NAME, "'excluded'"), 2);
    succeed(oldest(2), 100);
    assert_true(in_hand(0) && in_hand(2) && said("host0 is in use again"));
    assert_int_equal(events("'rank_back'"), 2);
}

static void a_host_whose_tasks_all_died_once_fills_up_without_a_success(void **state)
{
    START_COSTLY("91", .tasks = 90);
    for (uint32_t i = 0; i < 9; i++)
        send_report(map(i), (trm_report){.status = TRM_EKERNEL});
    assert_between(299000, 301000, in_hand(0) == 9);
}

static void a_new_master_keeps_a_host_on_probation(void **state)
{
    START_COSTLY("11", .tasks = 90);
    fail_for(0, 30000);
    fail_over("11");
    assert_int_equal(fail_for(0, 50000), 0);
    die(1);
    assert_true(in_hand(0));
}

static void the_reduces_of_a_host_on_probation_run_elsewhere(void **state)
{
    START("11", .tasks = 1, .partitions = 30);
    finish_maps();
    fail_for(1, 30000);
    while (oldest(0))
        succeed(oldest(0), 100);
    assert_end(TRM_EXIT_DONE, "");
}

static void races_that_overlap_count_once(void **state)
{
    START("99", .tasks = 9, .partitions = 18);
    w->spec.never_twice = false;
    w->runs[0] = 9;
    succeed(map(8), 5000);
    for (unsigned stage = 0; stage < 2; stage++) {
        assert_false(said("on probation"));
        assert_int_equal(in_hand(0), 8 + stage);
        while (oldest(1))
            succeed(oldest(1), 5000);
        run_ms(10500);
        for (unsigned i = 0; i < 8; i++)
            succeed(oldest(1), 5000);
    }
    assert_true(said("it is slow"));
}

static void after_an_outage_every_host_gets_work_again(void **state)
{
    for (unsigned is_bad = 0; is_bad < 2; is_bad++) {
        START_COSTLY("11", .tasks = 9);
        w->spec.skips_max = 9;
        for (unsigned i = 0; i < 200; i++)
            fail_for(i % 2, 50);
        run_ms(1000);
        assert_true(!in_hand(0) && !in_hand(1));
        while (!oldest(0))
            run_ms(SOON_MS);
        given *other = oldest(1);
        succeed(oldest(0), 100);
        if (other)
            die_at(other, 0);
        uint64_t failed = progress().attempts_failed;
        run_ms(70000);
        assert_true(in_hand(0) && in_hand(1));
        if (is_bad)
            assert_in_range(fail_for(1, 3600000), 6, 8); /* each task once */
        assert_int_equal(progress().attempts_failed, failed);
        assert_int_equal(job()->skips_count, 0);
    }
}

/* ---- Verdicts ---- */

static void an_outage_costs_no_record_and_no_task(void **state)
{
    for (uint32_t i = 1; i < 4; i++) { /* 0 would be a lone crash */
        START_COSTLY("2", .tasks = i % 2 ? 200 : 1);
        w->spec.skips_max = i / 2 * 100;
        fail_for(0, TRM_OUTAGE_MS - 1000);
        assert_int_equal(said("in case the cause is an outage"), 1);
        run_ms(2000);
        finish_maps();
        assert_end(TRM_EXIT_DONE, "");
        assert_int_equal(job()->skips_count, 0);
    }
}

static void a_lone_crash_ends_the_job_within_seconds(void **state)
{
    START_COSTLY("2", .tasks = 1);
    assert_int_equal(fail_for(0, 4000), w->spec.attempts_max);
    assert_end(TRM_EXIT_FAILED, "it broke");
}

/* There is one licence, which the oldest attempt holds. */
static void cases_that_fail_only_in_company_are_not_bad(void **state)
{
    for (uint32_t skips_max = 0; skips_max < 200; skips_max += 100) {
        START_COSTLY("3", .tasks = 12);
        w->spec.skips_max = skips_max;
        for (unsigned turns = 0; turns < 5000 && !is_over(); turns++) {
            given *holder = oldest(0);
            for (uint32_t ms = 0; holder && ms < 40000; ms += 500, run_ms(500))
                for (given *at = w->given + w->count; at-- > holder + 1;)
                    if (!at->done && !at->cancelled)
                        die_at(at, 0);
            if (holder)
                succeed(holder, 100);
            run_ms(SOON_MS);
        }
        assert_end(TRM_EXIT_DONE, "");
        assert_int_equal(job()->skips_count, 0);
    }
}

static void a_long_outage_that_would_reach_the_limit_skips_nothing(void **state)
{
    START_COSTLY("2", .tasks = 200);
    w->spec.skips_max = 50;
    fail_for(0, TRM_OUTAGE_MS + 5000);
    assert_end(TRM_EXIT_FAILED, "hardly the input");
    assert_int_equal(job()->skips_count, 0);
}

static void a_new_process_is_not_advised_if_new_executors_fail_too(void **state)
{
    for (unsigned fails_too = 0; fails_too < 2; fails_too++) {
        START_COSTLY("11", .tasks = 2);
        if (fails_too)
            die_at(map(1), 0);
        send_report(map(0), (trm_report){.status = TRM_EKERNEL, .ran_after_others = true});
        run_ms(SOON_MS);
        succeed(map(0), 100);
        assert_int_equal(said(".new_process"), !fails_too);
    }
}

static void only_a_task_that_was_ordered_later_is_a_control(void **state)
{
    START_COSTLY("2", .tasks = 9);
    w->spec.attempts_max = 2;
    die_at(map(0), 0);
    succeed(map(1), 100);
    assert_true(map(0)->done);
    send_report(map(3), (trm_report){.ended_ms = 100, .counters.value[TRM_COUNTER_MAP_RECORDS_SKIPPED] = 1});
    run_ms(SOON_MS);
    assert_true(map(0)->done);
    succeed(map(4), 100);
    assert_false(map(0)->done);
}

static void an_outage_that_spares_some_records_costs_no_other(void **state)
{
    START_COSTLY("4", .tasks = 200);
    w->spec.skips_max = 100;
    for (unsigned i = 0; i < 500; i++, run_ms(SOON_MS)) {
        given *at = oldest(0);
        if (at && (at->order.probe || at->number % 10 == 9))
            succeed(at, 100);
        else if (at)
            die_at(at, 0);
    }
    assert_true(job()->stage[0].committed > 2 && !job()->skips_count);
}

static void a_single_refusal_is_believed_at_once(void **state)
{
    START_COSTLY("1", .tasks = 1);
    w->spec.skips_max = 1;
    for (unsigned i = 0; i < 2; i++, run_ms(SOON_MS))
        send_report(map(0), (trm_report){.status = TRM_EREFUSED, .record = 1});
    succeed(map(0), 1);
    assert_int_equal(job()->skips_count, 1);
}

static void an_old_success_does_not_outweigh_a_host_that_computes(void **state)
{
    START_COSTLY("32", .tasks = 5);
    w->runs[0] = 3;
    map(2)->shows_life = true;
    fail_with(map(0), TRM_EREFUSED);
    fail_with(map(1), TRM_EREFUSED);
    succeed(map(3), 100);
    run_ms(2000);
    peer[0].refuses = TRM_WIRE_ORDER;
    assert_int_equal(fail_for(1, 1000), 2);
    peer[0].refuses = 0;
    assert_between(TRM_OUTAGE_MS - 2000, TRM_OUTAGE_MS, is_open(map(4), 0));
}

static void a_kernel_that_never_works_waits_once(void **state)
{
    START_COSTLY("2", .tasks = 900);
    fail_for(0, TRM_OUTAGE_MS + 5000);
    assert_end(TRM_EXIT_FAILED, "failed 4 times");
}

static void a_job_that_is_cut_by_bytes_waits_only_as_long_as_it_has_run(void **state)
{
    START("1", .tasks = 1);
    w->spec.has_commands = true;
    w->spec.attempts_max = 2;
    run_ms(3000);
    die_at(map(0), 0);
    assert_between(2900, 3200, oldest(0));
}

static void start_with_many_records(void)
{
    START_COSTLY("1", .tasks = 1);
    w->spec.skips_max = 9;
    w->submission.plan.source[0].form.form = TRM_FORM_LINES;
}

typedef enum control_fate { UNTRIED, DIES, IS_MISSING, IS_SILENT, EMITS } control_fate;

static void try_control(uint32_t record, control_fate fate)
{
    if (fate == UNTRIED)
        return;
    assert_true(map(0)->order.first == record && map(0)->order.end == record + 1);
    if (fate == DIES) {
        die_at(map(0), record);
        return;
    }
    trm_report report = {0};
    report.counters.value[TRM_COUNTER_MAP_RECORDS_IN] = record + (fate != IS_MISSING);
    report.counters.value[TRM_COUNTER_MAP_RECORDS_OUT] = fate == EMITS;
    send_report(map(0), report);
    run_ms(SOON_MS);
}

static void a_neighbour_that_does_work_is_a_control(void **state)
{
    static const struct {
        bool by_records;
        uint32_t bad;
        control_fate next, previous;
        bool waits;
    } cases[] = {{true, 5, EMITS, UNTRIED, false},      {true, 5, IS_SILENT, IS_SILENT, true},
                 {true, 5, IS_MISSING, EMITS, false},   {true, 0, IS_MISSING, UNTRIED, true},
                 {false, 0, IS_SILENT, UNTRIED, false}, {false, 1, IS_MISSING, IS_SILENT, false},
                 {false, 5, DIES, EMITS, false},        {false, 5, DIES, IS_SILENT, true},
                 {false, 1, DIES, UNTRIED, true}};
    for (EACH(c, cases)) {
        start_with_many_records();
        w->submission.metadata.job[0].by_records = c->by_records;
        die_at(map(0), c->bad);
        die_at(map(0), c->bad);
        try_control(c->bad + 1, c->next);
        try_control(c->bad - 1, c->previous);
        if (!map(0)->done && !map(0)->order.end) /* the trial without records */
            succeed(map(0), 1);
        assert_int_equal(map(0)->done, c->waits);
        assert_int_equal(job()->skips_count, 0);
        if (!c->waits)
            die_at(map(0), c->bad);
        assert_int_equal(job()->skips_count, !c->waits);
    }
}

static void bad_records_at_the_start_of_a_task_wait_once(void **state)
{
    start_with_many_records();
    uint64_t began_ns = w->now_ns;
    for (; job()->skips_count < 5; run_ms(SOON_MS)) {
        given *at = oldest(0);
        if (at && at->order.probe && !at->order.end)
            succeed(at, 1);
        else if (at)
            die_at(at, at->order.probe ? at->order.first : at->order.skips_count);
    }
    assert_in_range((w->now_ns - began_ns) / MS, TRM_OUTAGE_MS, TRM_OUTAGE_MS + 3000);
}

/* ---- Second attempts ---- */

/* Map 0 takes long on rank 0, and all other ranks are idle. Returns its attempt. */
static given *begin_straggler(const char *executors, uint32_t hosts)
{
    START(executors, .tasks = 2, .hosts = hosts);
    w->spec.never_twice = false;
    for (uint32_t i = 0; i < w->ranks; i++)
        w->runs[i] = 1;
    succeed(map(1), 100);
    return map(0);
}

static void a_task_that_works_runs_alone_if_it_has_files_or_is_cut_by_records(void **state)
{
    for (unsigned i = 0; i < 3; i++) {
        given *first = begin_straggler("11", 2);
        first->shows_life = true;
        first->has_own_files = i == 1;
        if (i == 2)
            make_costly();
        run_ms(600000);
        assert_int_equal(progress().speculated > 0, i == 0);
        assert_false(first->cancelled);
        assert_int_equal(said("far longer than the others"), 1);
    }
}

static void a_hung_record_moves_to_another_host(void **state)
{
    given *first = begin_straggler("1111", 2);
    make_costly();
    assert_between(4900, 5700, map(0)->to == 1);
    first->shows_life = true;
    assert_between(0, 500, map(0)->cancelled);
}

static void a_hung_task_with_files_is_ended_before_it_runs_elsewhere(void **state)
{
    given *first = begin_straggler("11", 2);
    first->has_own_files = true;
    assert_between(329000, 331000, first->cancelled);
    assert_between(8000, 10000, map(0) != first);
    assert_int_equal(map(0)->to, 1);
}

static void a_late_result_does_not_count_if_its_repeat_shares_its_files(void **state)
{
    given *first = begin_straggler("11", 2);
    first->has_own_files = true;
    run_ms(500);
    fall_silent(0);
    come_back(0);
    say_holds(w, 0, &first->order);
    succeed(first, 100);
    assert_true(first->cancelled && is_open(map(0), 1) && !is_over());
}

static void no_attempt_goes_on_whose_files_another_may_have_truncated(void **state)
{
    for (unsigned both_write = 0; both_write < 2; both_write++) {
        given *first = begin_straggler("11", 2);
        run_ms(1500);
        given *second = map(0);
        second->has_own_files = true;
        first->has_own_files = both_write;
        assert_between(0, 500, first->cancelled);
        assert_int_equal(second->cancelled, both_write);
        run_ms(both_write * 10000);
        assert_int_equal(in_hand(0) + in_hand(1), 1);
    }
}

static void stop_for_writing(given *second)
{
    assert_true(second->order.is_second);
    send_report(second, (trm_report){.status = TRM_EFENCED, .would_write = true});
    run_ms(SOON_MS);
    assert_int_equal(job()->task[0].failures, 0);
}

static void a_task_whose_second_attempt_would_write_gets_no_other(void **state)
{
    given *first = begin_straggler("11", 2);
    run_ms(1500);
    stop_for_writing(map(0));
    assert_false(first->order.is_second);
    assert_between(325000, 331000, first->cancelled);
    assert_int_equal(progress().speculated, 1);
}

static void a_second_attempt_that_is_left_alone_makes_way_for_one_that_may_write(void **state)
{
    given *first = begin_straggler("11", 2);
    w->spec.attempts_max = 1;
    run_ms(1500);
    given *second = map(0);
    fail_with(first, TRM_EKERNEL);
    stop_for_writing(second);
    assert_true(map(0) != second && !map(0)->order.is_second);
    succeed(map(0), 100);
    assert_true(job()->task[0].counted);
}

static void a_task_that_writes_does_not_stay_behind_a_hung_one(void **state)
{
    START("11", .tasks = 2, .hosts = 2);
    w->spec.never_twice = false;
    succeed(map(1), 100);
    given *first = map(0);
    assert_between(0, 5000, map(0) != first);
    stop_for_writing(map(0));
    assert_true(first->cancelled && !map(0)->order.is_second);
}

static void a_new_master_waits_for_a_silent_rank_only_if_tasks_may_have_files(void **state)
{
    enum { NO_FILES, FILES, NEVER_TWICE, CASES };
    for (unsigned how = 0; how < CASES; how++) {
        START("11", .tasks = 1);
        w->spec.has_commands = true;
        w->spec.never_twice = how == NEVER_TWICE;
        w->runs[0] = 1;
        map(0)->has_own_files = how == FILES;
        run_ms(1000);
        fail_over("01");
        run_ms(5000);
        assert_int_equal(in_hand(1), how == NO_FILES);
    }
}

static void that_wait_does_not_delay_the_stop_at_the_time_limit(void **state)
{
    START_COSTLY("11", .tasks = 1);
    w->spec.deadline_ns = w->now_ns + (TRM_LAUNCH_END_MS + 3000) * MS;
    fail_over("01");
    assert_between(0, 3500, peer[1].got[TRM_WIRE_END]);
}

static void a_new_master_leaves_costly_tasks_to_a_rank_that_may_be_paused(void **state)
{
    START_COSTLY("11", .tasks = 1);
    assert_int_equal(map(0)->to, 0);
    w->spec.never_twice = false;
    fail_over("01");
    assert_between(9000, 10500, in_hand(1));
}

static void a_silent_rank_keeps_a_task_with_files_until_it_is_lost(void **state)
{
    given *first = begin_straggler("11", 2);
    first->has_own_files = true;
    run_ms(500);
    w->dead[0] = true;
    assert_between(9500, 10500, map(0) != first);
}

static void no_failure_counts_that_another_attempt_may_have_caused(void **state)
{
    given *first = begin_straggler("11", 2);
    w->spec.attempts_max = 1;
    run_ms(1500);
    fail_with(map(0), TRM_EREFUSED);
    assert_false(first->cancelled);
    fail_with(first, TRM_EREFUSED);
    map(0)->shows_life = true;
    run_ms(60000);
    assert_true(!is_over() && progress().speculated == 1);
    fail_with(map(0), TRM_EKERNEL);
    assert_end(TRM_EXIT_FAILED, "failed 1 time");
}

static void a_trial_that_hangs_gets_a_warning_and_then_leaves_its_host(void **state)
{
    given *first = begin_straggler("11", 2);
    w->spec.skips_max = 1;
    die_at(first, 0);
    assert_between(29000, 31000, said("map task 0 has shown no sign of life on rank 1 (host1) for 30 s"));
    assert_between(308000, 310000, is_open(map(0), 0));
    die_at(map(0), 0);
    assert_true(is_open(map(0), 0));
    assert_between(659000, 661000, said("starts again") == 2);
    assert_int_equal(progress().attempts_failed, 0);
}

static void a_task_that_has_never_failed_may_wait_for_ever(void **state)
{
    const given *first = begin_straggler("1", 1);
    run_ms(1000000);
    assert_false(first->cancelled);
    assert_int_equal(said("no sign of life"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_result_wins_against_its_repeat),
        cmocka_unit_test(a_late_result_wins_against_a_failure_on_its_way_to_the_log),
        cmocka_unit_test(the_trial_of_an_only_record_gives_its_result),
        cmocka_unit_test(a_failure_after_saved_progress_does_not_count),
        cmocka_unit_test(bad_records_do_not_stop_a_job_whose_other_tasks_run),
        cmocka_unit_test(a_failing_host_gets_ever_fewer_tasks_until_one_succeeds),
        cmocka_unit_test(a_host_whose_tasks_all_died_once_fills_up_without_a_success),
        cmocka_unit_test(a_new_master_keeps_a_host_on_probation),
        cmocka_unit_test(the_reduces_of_a_host_on_probation_run_elsewhere),
        cmocka_unit_test(races_that_overlap_count_once),
        cmocka_unit_test(after_an_outage_every_host_gets_work_again),
        cmocka_unit_test(an_outage_costs_no_record_and_no_task),
        cmocka_unit_test(a_lone_crash_ends_the_job_within_seconds),
        cmocka_unit_test(cases_that_fail_only_in_company_are_not_bad),
        cmocka_unit_test(a_long_outage_that_would_reach_the_limit_skips_nothing),
        cmocka_unit_test(a_new_process_is_not_advised_if_new_executors_fail_too),
        cmocka_unit_test(only_a_task_that_was_ordered_later_is_a_control),
        cmocka_unit_test(an_outage_that_spares_some_records_costs_no_other),
        cmocka_unit_test(a_single_refusal_is_believed_at_once),
        cmocka_unit_test(an_old_success_does_not_outweigh_a_host_that_computes),
        cmocka_unit_test(a_kernel_that_never_works_waits_once),
        cmocka_unit_test(a_job_that_is_cut_by_bytes_waits_only_as_long_as_it_has_run),
        cmocka_unit_test(a_neighbour_that_does_work_is_a_control),
        cmocka_unit_test(bad_records_at_the_start_of_a_task_wait_once),
        cmocka_unit_test(a_task_that_works_runs_alone_if_it_has_files_or_is_cut_by_records),
        cmocka_unit_test(a_hung_record_moves_to_another_host),
        cmocka_unit_test(a_hung_task_with_files_is_ended_before_it_runs_elsewhere),
        cmocka_unit_test(a_late_result_does_not_count_if_its_repeat_shares_its_files),
        cmocka_unit_test(no_attempt_goes_on_whose_files_another_may_have_truncated),
        cmocka_unit_test(a_task_whose_second_attempt_would_write_gets_no_other),
        cmocka_unit_test(a_second_attempt_that_is_left_alone_makes_way_for_one_that_may_write),
        cmocka_unit_test(a_task_that_writes_does_not_stay_behind_a_hung_one),
        cmocka_unit_test(a_new_master_waits_for_a_silent_rank_only_if_tasks_may_have_files),
        cmocka_unit_test(that_wait_does_not_delay_the_stop_at_the_time_limit),
        cmocka_unit_test(a_new_master_leaves_costly_tasks_to_a_rank_that_may_be_paused),
        cmocka_unit_test(a_silent_rank_keeps_a_task_with_files_until_it_is_lost),
        cmocka_unit_test(no_failure_counts_that_another_attempt_may_have_caused),
        cmocka_unit_test(a_trial_that_hangs_gets_a_warning_and_then_leaves_its_host),
        cmocka_unit_test(a_task_that_has_never_failed_may_wait_for_ever),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
