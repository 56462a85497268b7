/* scheduler/queue: what runs when. All times are virtual. */
#include "tests/support/dealer_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static const trm_rig_submission stream = {.count = 100000, .cores = 1, .least_ms = 1000, .most_ms = 3000};
static const trm_rig_submission large = {.count = 1, .cores = 8, .least_ms = 1000, .most_ms = 1000};
static const trm_dealer_rig small_cluster = {
    .allocations = 1, .hosts = 2, .cores = 8, .idle_ms = 1000, .until_ms = 30000};

static void a_host_drains_for_a_large_command_of_higher_priority(void **state)
{
    trm_dealer_rig rig = small_cluster;
    rig.submission[0] = stream;
    rig.submission[1] = large;
    rig.submission[1].at_ms = 5000;
    rig.submission[1].priority = 1;
    trm_dealer_rig_run(&rig);
    assert_in_range(rig.submission[1].first_start_ms, 5000, 5000 + 2 * stream.most_ms);
}

static void younger_small_commands_do_not_starve_a_large_one(void **state)
{
    for (uint32_t allocations = 1; allocations <= 2; allocations++) {
        trm_dealer_rig rig = small_cluster;
        rig.allocations = allocations;
        rig.submission[0] = rig.submission[2] = stream;
        rig.submission[0].count = 40;
        rig.submission[1] = large;
        trm_dealer_rig_run(&rig);
        assert_in_range(rig.submission[1].first_start_ms, 1,
                        rig.submission[0].last_start_ms + 3 * stream.most_ms);
    }
}

static void a_command_that_fits_nowhere_holds_nothing_back(void **state)
{
    trm_dealer_rig rig = small_cluster;
    rig.submission[0] = large;
    rig.submission[0].cores++;
    rig.submission[1] = stream;
    trm_dealer_rig_run(&rig);
    assert_int_equal(rig.submission[0].started, 0);
    assert_true(rig.busy_core_ms > 15 * rig.until_ms);
}

static void a_command_starts_only_if_its_time_is_left(void **state)
{
    trm_dealer_rig rig = small_cluster;
    rig.deadline_ms = 20000;
    rig.submission[0] = rig.submission[1] = stream;
    rig.submission[0].takes_s = 21;
    rig.submission[1].takes_s = 10;
    trm_dealer_rig_run(&rig);
    assert_int_equal(rig.submission[0].started, 0);
    assert_in_range(rig.submission[1].last_start_ms, 9000, 10000);
    assert_int_equal(rig.state, TRM_DEALING_LATE);
    assert_true(rig.ended_ms < rig.deadline_ms);
}

static void the_mean_so_far_stands_in_for_takes(void **state)
{
    trm_dealer_rig rig = small_cluster;
    rig.deadline_ms = 20000;
    rig.submission[0] = (trm_rig_submission){.count = 100, .cores = 8, .least_ms = 7000, .most_ms = 7000};
    trm_dealer_rig_run(&rig);
    assert_int_equal(rig.submission[0].started, 4);
    assert_int_equal(rig.state, TRM_DEALING_LATE);
}

static void no_estimate_holds_back_what_nobody_can_resume(void **state)
{
    trm_dealer_rig rig = small_cluster;
    rig.deadline_ms = 20000;
    rig.starts_all = true;
    rig.submission[0] = (trm_rig_submission){.count = 100, .cores = 8, .least_ms = 7000, .most_ms = 7000};
    trm_dealer_rig_run(&rig);
    assert_int_equal(rig.submission[0].started, 6);
}

/* On one core, with 20 s. */
static void a_farm_tries_commands_of_which_the_mean_says_little(void **state)
{
    static const struct {
        uint32_t count, started;
        uint64_t first_ms, others_ms;
    } cases[] = {
        {9, 2, 14000, 14000}, /* the second round */
        {3, 3, 7200, 7200},   /* the last round */
        {5, 5, 18000, 100},   /* the shortest so far would fit */
        {9, 2, 7200, 7200},   /* none of these, so here the third does not start */
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_dealer_rig rig = small_cluster;
        rig.hosts = rig.cores = 1;
        rig.is_farm = true;
        rig.deadline_ms = 20000;
        rig.submission[0] = (trm_rig_submission){.count = cases[i].count,
                                                 .cores = 1,
                                                 .first_ms = cases[i].first_ms,
                                                 .least_ms = cases[i].others_ms,
                                                 .most_ms = cases[i].others_ms};
        trm_dealer_rig_run(&rig);
        assert_int_equal(rig.submission[0].started, cases[i].started);
    }
}

static void the_deadline_is_late_only_with_work_left(void **state)
{
    for (uint64_t ms = 500; ms <= 1500; ms += 1000) {
        trm_dealer_rig rig = small_cluster;
        rig.deadline_ms = ms;
        rig.submission[0] = large;
        trm_dealer_rig_run(&rig);
        assert_int_equal(rig.ended_ms, ms);
        assert_int_equal(rig.state, ms < large.most_ms ? TRM_DEALING_LATE : TRM_DEALING_DONE);
    }
}

static void busy_allocations_make_few_calls(void **state)
{
    trm_dealer_rig rig = {
        .allocations = 4, .hosts = 10, .cores = 128, .idle_ms = 1000, .from_ms = 20000, .until_ms = 40000};
    rig.submission[0] = (trm_rig_submission){.count = 100000, .cores = 1, .least_ms = 5000, .most_ms = 15000};
    trm_dealer_rig_run(&rig);
    assert_in_range(rig.calls / 20, 1, 500);
    assert_in_range(100 * rig.busy_core_ms / 20000 / 1280, 95, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_host_drains_for_a_large_command_of_higher_priority),
        cmocka_unit_test(younger_small_commands_do_not_starve_a_large_one),
        cmocka_unit_test(a_command_that_fits_nowhere_holds_nothing_back),
        cmocka_unit_test(a_command_starts_only_if_its_time_is_left),
        cmocka_unit_test(the_mean_so_far_stands_in_for_takes),
        cmocka_unit_test(no_estimate_holds_back_what_nobody_can_resume),
        cmocka_unit_test(a_farm_tries_commands_of_which_the_mean_says_little),
        cmocka_unit_test(the_deadline_is_late_only_with_work_left),
        cmocka_unit_test(busy_allocations_make_few_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
