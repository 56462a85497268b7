/* scheduler/master/data/outputs, replicas: the timing and limits of takeovers and replication, and a second
 * failure during either. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/timed_master.h"

/* The last COPY for the task. */
static const asked *copy_of(uint32_t task)
{
    for (unsigned i = w->asked_count; i-- > 0;)
        if (w->asked[i].at.task == task)
            return &w->asked[i];
    return NULL;
}

static void copied(const asked *of, trm_status status)
{
    assert_non_null(of);
    say_copied(w, of, trm_master_epoch(w->master), status);
    run_ms(SOON_MS);
}

static const adopting *takeover_of(uint32_t rank)
{
    for (unsigned i = w->adopting_count; i-- > 0;)
        if (w->adopting[i].store.path[strlen("/scratch/")] == (char)('0' + rank))
            return &w->adopting[i];
    return NULL;
}

/* The store of `rank` held the runs of the first `tasks` tasks. */
static void recover(uint32_t rank, unsigned tasks)
{
    assert_non_null(takeover_of(rank));
    say_recovered(w, takeover_of(rank), w->outputs, tasks);
    run_ms(SOON_MS);
}

/* ---- Takeovers ---------------------------------------------------------------------------------- */

static void a_takeover_without_an_answer_times_out(void **state)
{
    START("11", .tasks = 2, .partitions = 1, .hosts = 1);
    finish_maps();
    peer[0].refuses = TRM_WIRE_RECOVER;
    die(1);
    run_ms(2000);
    peer[0].refuses = 0;
    assert_soon(takeover_of(1));
    lose_run(1); /* complaints do not cut it short */
    assert_between(59900, 60300, maps_ordered() == 3);
    recover(1, 2);
    assert_true(w->adopting_count == 1 && progress().dropped == 1 && events("'lost'") == 1);
}

static void only_the_answer_that_was_asked_for_counts(void **state)
{
    START("111", .tasks = 3, .partitions = 1, .hosts = 1);
    finish_maps();
    die(2);
    adopting wrong[] = {*takeover_of(2), *takeover_of(2), *takeover_of(2)};
    wrong[0].to++;
    wrong[1].store.epoch++;
    wrong[2].store.path[1]++;
    for (EACH(at, wrong))
        say_recovered(w, at, NULL, 0);
    assert_int_equal(progress().dropped, 3);
    say_recovered(w, takeover_of(2),
                  (trm_output_at[]){{.task = 1u << 29}, {.task = 2}, {.task = 2}, {.task = 1}}, 4);
    assert_soon(w->outputs[2].rank == 0);
    assert_true(w->outputs[1].rank == 1 && maps_ordered() == 3 && events("'count':1") && events("'adopted'"));
}

static void a_store_goes_to_a_rank_that_answers(void **state)
{
    START("111", .tasks = 3, .partitions = 1, .hosts = 1);
    finish_maps();
    peer[0].refuses = TRM_WIRE_SETUP;
    peer[0].mute = true;
    join(0, 1);
    die(2);
    peer[0].refuses = 0;
    assert_soon(takeover_of(2)); /* not before its SETUP */
    assert_between(19900, 20300, takeover_of(2)->to == 1);
}

static void the_new_owner_may_die_before_the_move_is_committed(void **state)
{
    START("111", .tasks = 1, .partitions = 1, .hosts = 1);
    finish_maps();
    die(0);
    trm_log_disk_set_full(w->disk, true);
    recover(0, 1);
    die(1);
    trm_log_disk_set_full(w->disk, false);
    assert_soon(takeover_of(1));
    recover(1, 1);
    assert_true(w->outputs[0].rank == 2 && maps_ordered() == 1);
}

static void an_empty_run_cannot_be_lost(void **state)
{
    START("121", .tasks = 4, .partitions = 1, .replicas = 2);
    send_report(map(0), (trm_report){0});
    send_report(map(1), (trm_report){0});
    run_ms(SOON_MS);
    lose_run(0);
    send_report(map(2), (trm_report){0});
    die(1);
    assert_true(written(TRM_STATUS_NAME, "'copies_missing':0,"));
    assert_true(w->count == 4 && !w->asked_count && !progress().outputs_lost);
}

static void runs_that_are_no_longer_needed_are_not_recovered(void **state)
{
    for (unsigned dies_first = 0; dies_first < 2; dies_first++) {
        START("111", .tasks = 2, .partitions = 2, .sorted = true, .hosts = 2, .replicas = 2);
        succeed(oldest(0), 100);
        succeed(oldest(1), 100);
        if (dies_first)
            die(0);
        succeed(oldest(2), 100); /* the split points */
        say_lost(w, 1, &w->outputs[1]);
        say_lost(w, 1, &(trm_output_at){.task = 2, .rank = 2});
        say_lost(w, 1, &(trm_output_at){.task = 1u << 29});
        dies_first ? recover(0, 0) : die(0);
        assert_int_equal(w->adopting_count, dies_first);
        assert_false(progress().outputs_lost || job()->stage[0].lost || w->replica.table.refused);
        assert_int_equal(w->asked_count, 0);       /* samples are not replicated */
        assert_false(job()->stages.at[0].is_gone); /* only a driver discards runs */
    }
}

static void a_new_master_waits_for_the_owner_of_a_run(void **state)
{
    START("11", .tasks = 2, .partitions = 1, .hosts = 1);
    finish_maps();
    fail_over("10");
    lose_run(1);
    assert_between(9900, 10300, w->adopting_count);
    assert_int_equal(maps_ordered(), 2);
}

static void a_new_master_recovers_the_runs_of_the_old_one(void **state)
{
    START("11", .tasks = 2, .partitions = 1, .hosts = 1);
    finish_maps();
    follow(w);
    trm_master_rank_dead(w->master, 0);
    assert_true(said("rank 0 on host0 is gone"));
    register_ranks("01");
    recover(0, 1);
    assert_true(w->outputs[0].rank == 1 && maps_ordered() == 2);
}

static void a_lost_run_is_not_announced(void **state)
{
    START("10", .tasks = 2, .partitions = 1);
    finish_maps();
    lose_run(0);
    w->told = 0;
    join(1, 1);
    assert_int_equal(w->told, 1);
}

/* Scratch may be shared, and a store without needed runs must still be removed. */
static void every_store_of_the_last_launch_is_taken_over(void **state)
{
    for (unsigned dies = 0; dies < 2; dies++) {
        START("1111", .tasks = 2, .partitions = 1);
        finish_maps();
        w->hosts = 2;
        w->leader = 1;
        relaunch("01");
        assert_int_equal(w->adopting_count, 1); /* rank 0 may be on any host */
        dies ? die(0) : join(0, 1);
        for (uint32_t rank = 4; rank-- > 0;) {
            assert_int_equal(takeover_of(rank)->to, dies ? 1 : rank % 2);
            assert_int_equal(w->count, 0);
            recover(rank, 2);
        }
        assert_true(w->count == 1 && reduce(0));
    }
}

static void stores_of_two_launches_are_kept_apart(void **state)
{
    START("1", .tasks = 2, .partitions = 1);
    succeed(map(0), 100);
    relaunch("1");
    succeed(map(1), 100);
    relaunch("1");
    assert_int_equal(w->adopting_count, 2);
    for (unsigned i = 0; i < 2; i++) {
        say_recovered(w, &w->adopting[i], w->outputs, 2);
        run_ms(SOON_MS);
        assert_int_equal(job()->stage[0].live, i + 1);
    }
}

static void a_complaint_about_an_old_location_gets_the_new_one(void **state)
{
    START("11", .tasks = 1, .partitions = 2);
    finish_maps();
    say_lost(w, 1, &(trm_output_at){.attempt = 1});
    say_lost(w, 1, &(trm_output_at){.rank = 1});
    say_hello(w, 1, 1);
    say_lost(w, 1, &(trm_output_at){.rank = 1}); /* not before its SETUP */
    run_ms(SOON_MS);
    assert_int_equal(w->told, 2 + 2);
    assert_int_equal(maps_ordered(), 1);
    say_lost(w, 1, &w->outputs[0]);
    lose_run(0);
    assert_true(maps_ordered() == 2 && !w->replica.table.refused);
}

static void a_complaint_does_not_forestall_a_takeover(void **state)
{
    START("11", .tasks = 2, .partitions = 1, .hosts = 1);
    finish_maps();
    trm_master_rank_dead(w->master, 1);
    lose_run(1);
    assert_true(takeover_of(1) && maps_ordered() == 2);
    relaunch("11");
    lose_run(0);
    assert_int_equal(maps_ordered(), 0);
}

static void a_takeover_is_repeated_once_for_a_late_commit(void **state)
{
    START("101", .tasks = 4, .partitions = 1, .hosts = 1);
    succeed(map(2), 100);
    send_report(map(3), (trm_report){.output[0] = {1, 1, 0, 0}});
    die(2);
    recover(2, 0);
    join(1, 1);
    assert_true(w->adopting_count == 2 && !progress().outputs_lost);
    recover(2, 0);
    assert_true(w->adopting_count == 2 && progress().outputs_lost == 2);
}

static void a_takeover_stays_with_the_rank_that_was_asked(void **state)
{
    START("011", .tasks = 2, .partitions = 1, .hosts = 1);
    finish_maps();
    die(2);
    join(0, 1);
    recover(2, 2);
    assert_int_equal(w->outputs[1].rank, 1);
}

static void a_rank_that_returns_before_the_takeover_keeps_its_runs(void **state)
{
    START("110", .tasks = 2, .partitions = 1, .hosts = 1, .replicas = 2);
    finish_maps();
    peer[0].refuses = TRM_WIRE_RECOVER;
    fall_silent(1);
    come_back(1);
    peer[0].refuses = 0;
    run_ms(SOON_MS);
    assert_false(w->adopting_count || progress().outputs_lost);
    lose_run(1); /* rank 2 has never registered, so it has no replica */
    assert_int_equal(progress().outputs_lost, 1);
}

/* ---- Replicas ----------------------------------------------------------------------------------- */

/* Rank 0 has the only run, and rank 1 was asked for a replica. */
static void start_copy(const char *executors)
{
    START(executors, .tasks = 1, .partitions = 1, .replicas = 2);
    finish_maps();
    assert_int_equal(copy_of(0)->to, 1);
}

static void a_rank_copies_sixteen_runs_at_a_time(void **state)
{
    START("90", .tasks = 18, .partitions = 1, .replicas = 2);
    finish_maps();
    join(1, 1);
    run_ms(25);
    assert_int_equal(w->asked_count, 16);
    copied(copy_of(3), TRM_OK);
    assert_int_equal(w->asked_count, 17);
    copied(copy_of(3), TRM_OK);
    assert_true(progress().outputs_copied == 1 && progress().outputs_copied_bytes == 100);
    assert_true(written(TRM_STATUS_NAME, "'copies_missing':17,") && w->asked_count == 17);
    assert_string_equal(messages, "");
    lose_run(0);
    finish_maps(); /* frees the request for the old run */
    run_ms(25);
    assert_int_equal(w->asked_count, 19); /* the new run is on rank 1, so rank 0 is asked too */
    fall_silent(1);
    come_back(1);
    run_ms(1100);
    assert_int_equal(w->asked_count, 19 + 16);
}

static void replicas_are_spread_over_the_ranks_that_can_take_them(void **state)
{
    START("611111", .tasks = 6, .partitions = 1, .replicas = 2, .hosts = 5);
    become_unfit(1, TRM_ELAUNCH);
    peer[3].mute = true;
    join(3, 1);
    finish_maps();
    for (uint32_t rank = 0; rank < 6; rank++)
        assert_int_equal(peer[rank].got[TRM_WIRE_COPY], rank == 2 || rank == 4 ? 3 : 0);
}

static void a_request_waits_for_room_in_the_queue(void **state)
{
    START("11", .tasks = 1, .partitions = 1, .replicas = 2);
    peer[1].refuses = TRM_WIRE_COPY;
    finish_maps();
    peer[1].refuses = 0;
    assert_between(0, 25, copy_of(0));
}

static void failed_copies_are_retried_after_a_pause_and_reported_once(void **state)
{
    start_copy("11");
    for (unsigned run = 0; run < 2; run++) {
        for (unsigned tries = 1; tries < 3; tries++) {
            copied(copy_of(0), TRM_ENOSPACE);
            copied(copy_of(0), TRM_ENOSPACE);
            assert_between(9900, 10100, w->asked_count > 3 * run + tries);
        }
        copied(copy_of(0), TRM_ENOSPACE);
        run_ms(11000);
        assert_int_equal(w->asked_count, 3 * run + 3);
        assert_int_equal(said("could not be copied to a second host: scratch is full"), 1);
        lose_run(0);
        finish_maps(); /* a new run has its own tries */
    }
    assert_int_equal(events("'copy_failed'"), 1);
}

static void a_slow_copier_is_waited_for_while_it_reports(void **state)
{
    START("21", .tasks = 2, .partitions = 1, .replicas = 2);
    finish_maps();
    run_ms(45000);
    copied(copy_of(0), TRM_OK);
    assert_between(70000, 81000, w->asked_count > 2); /* a minute, and a pause */
    assert_int_equal(w->asked_count, 3);
}

static void the_lack_of_a_second_host_is_reported_once(void **state)
{
    START("11", .tasks = 2, .partitions = 1, .replicas = 2, .hosts = 1);
    finish_maps();
    run_ms(3000);
    fail_over("11");
    assert_true(events("'copies_alone'") == 1 && said("no second host") == 1);
    start_copy("11");
    fail_over("10");
    die(1);
    assert_int_equal(said("no second host"), 1);
}

static void a_replica_on_a_lost_rank_or_the_same_host_is_none(void **state)
{
    START("1111", .tasks = 1, .partitions = 1, .replicas = 2, .hosts = 3);
    finish_maps();
    copied(&(asked){.to = 2}, TRM_ELOST); /* it was not asked */
    copied(&(asked){.to = 3}, TRM_OK);
    copied(&(asked){.to = 2, .at.task = 1u << 29}, TRM_OK);
    assert_true(written(TRM_STATUS_NAME, "'copies_missing':1,") && w->asked_count == 1);
    copied(copy_of(0), TRM_OK);
    trm_master_rank_dead(w->master, 1);
    lose_run(0);
    assert_true(maps_ordered() == 2 && !progress().copies_used);
}

static void a_rank_without_executors_serves_its_replicas(void **state)
{
    start_copy("111");
    copied(copy_of(0), TRM_OK);
    become_unfit(1, TRM_ELAUNCH);
    die(0);
    assert_true(w->outputs[0].rank == 1 && progress().copies_used == 1 && events("'copies_used'"));
    assert_true(copy_of(0)->to == 2 && copy_of(0)->at.rank == 1);
}

static void a_takeover_keeps_the_replica(void **state)
{
    for (unsigned held = 0; held < 2; held++) {
        START("111", .tasks = 1, .partitions = 1, .replicas = 2, .hosts = 2);
        finish_maps();
        if (held)
            copied(copy_of(0), TRM_OK);
        die(0);
        recover(0, 1);
        assert_true(w->outputs[0].rank == 2 && w->asked_count == 1);
    }
}

static void replicas_of_a_bad_run_are_not_tried_for_ever(void **state)
{
    start_copy("11");
    for (unsigned i = 0; i <= 10; i++) {
        assert_false(is_over());
        copied(copy_of(0), TRM_OK);
        lose_run(0);
    }
    assert_end(TRM_EXIT_LAUNCH, "stays unreadable although it was made again");
    assert_end(TRM_EXIT_LAUNCH, "rank 0 on host0 could not read it from /");
}

static void a_new_master_waits_to_hear_of_replicas(void **state)
{
    for (unsigned dies = 0; dies < 2; dies++) {
        start_copy("111");
        fail_over("101");
        dies ? die(0) : lose_run(0);
        peer[1].mute = true;
        join(1, 1);
        lose_run(0);
        assert_int_equal(w->asked_count, 1);
        copied(copy_of(0), TRM_OK);
        peer[1].mute = false;
        lose_run(0);
        assert_true(w->outputs[0].rank == 1 && !progress().outputs_lost && !progress().outputs_copied);
        assert_int_equal(progress().outputs_copied_bytes, 0);
    }
}

static void a_new_master_requests_missing_replicas(void **state)
{
    start_copy("11");
    fail_over("11");
    assert_int_equal(w->asked_count, 2);
}

static void the_next_launch_renews_replicas(void **state)
{
    for (unsigned fails = 0; fails < 2; fails++) {
        start_copy("111");
        relaunch("111");
        recover(fails ? 0 : 2, 1); /* the original is found first, or last */
        say_copied(w, &(asked){.to = 2}, 1, TRM_OK);
        recover(1, 0);
        assert_int_equal(w->asked_count, 0); /* until all stores are known */
        peer[2].refuses = TRM_WIRE_COPY;
        recover(fails ? 2 : 0, 1);
        peer[2].refuses = 0;
        copied(&(asked){.to = 1}, TRM_OK);           /* not the holder */
        say_copied(w, &(asked){.to = 2}, 1, TRM_OK); /* repeated, not renewed */
        assert_true(written(TRM_STATUS_NAME, "'copies_missing':1,"));
        assert_true(w->asked_count == 1 && copy_of(0)->to == 2 && copy_of(0)->at.epoch == 1);
        copied(copy_of(0), fails ? TRM_ELOST : TRM_OK);
        if (fails) {
            assert_true(copy_of(0)->to == 1 && !copy_of(0)->at.epoch);
            copied(copy_of(0), TRM_OK);
        }
        assert_true(written(TRM_STATUS_NAME, "'copies_missing':0,"));
        assert_int_equal(progress().outputs_copied, fails);
    }
}

static void a_launch_without_replication_uses_the_replicas_that_exist(void **state)
{
    start_copy("11");
    w->spec.replicas = 1;
    relaunch("11");
    recover(0, 0);
    say_copied(w, &(asked){.to = 1}, 1, TRM_OK);
    recover(1, 0);
    assert_true(w->outputs[0].rank == 1 && reduce(0) && !maps_ordered());
    assert_true(written(TRM_STATUS_NAME, "'copies_missing':0,") && !w->asked_count);
}

static void each_run_of_a_lost_host_goes_its_own_way(void **state)
{
    START("311", .tasks = 3, .partitions = 1, .replicas = 2);
    finish_maps();
    copied(copy_of(0), TRM_OK);
    copied(copy_of(1), TRM_OK);
    copied(&(asked){.to = 2}, TRM_OK); /* a third copy changes nothing */
    copied(&(asked){.to = 1}, TRM_ELOST);
    die(0);
    assert_true(w->outputs[0].rank == 1 && w->outputs[1].rank == 2 && !map(2)->done && maps_ordered() == 4);
}

static void a_run_that_waits_for_a_replica_stays_with_its_owner_if_that_returns(void **state)
{
    start_copy("111");
    peer[1].mute = true;
    join(1, 1);
    fall_silent(0);
    come_back(0);
    say_resync(w, 1);
    run_ms(SOON_MS);
    assert_false(progress().outputs_lost);
}

static void a_lost_replica_is_made_again(void **state)
{
    static void (*const ways[])(uint32_t) = {die, leave, fall_silent};
    for (EACH(way, ways)) {
        start_copy("111");
        copied(copy_of(0), TRM_OK);
        (*way)(1);
        assert_int_equal(copy_of(0)->to, 2);
        if (*way == leave)
            copied(&w->asked[0], TRM_OK);
        assert_true(written(TRM_STATUS_NAME, "'copies_missing':1,"));
    }
}

static void a_run_that_is_lost_or_read_meanwhile_is_not_copied(void **state)
{
    for (unsigned lost = 0; lost < 2; lost++) {
        START("10", .tasks = 1, .partitions = 1, .replicas = 2, .two_jobs = true);
        succeed(map(0), 100);
        lost ? lose_run(0) : succeed(reduce(0), 100);
        join(1, 1);
        run_ms(25);
        assert_true(!copy_of(0) && w->asked_count == !lost);
    }
}

static void a_recomputed_run_gets_a_new_replica(void **state)
{
    start_copy("11");
    lose_run(0);
    copied(&w->asked[0], TRM_OK);
    finish_maps();
    copied(&w->asked[0], TRM_OK);
    assert_true(copy_of(0)->at.attempt == 1 && written(TRM_STATUS_NAME, "'copies_missing':1,"));
    say_copied(w, copy_of(0), 2, TRM_OK);
    copied(copy_of(0), TRM_OK);
    assert_int_equal(progress().outputs_copied, 1);
}

static void only_ranks_that_may_hold_replicas_delay_a_recomputation(void **state)
{
    for (unsigned dies = 0; dies < 2; dies++) {
        start_copy("11");
        peer[1].mute = true;
        join(1, 1);
        lose_run(0);
        dies ? die(1) : run_ms(20000);
        assert_false(progress().outputs_lost);
        lose_run(0);
        assert_true(progress().outputs_lost);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_takeover_without_an_answer_times_out),
        cmocka_unit_test(only_the_answer_that_was_asked_for_counts),
        cmocka_unit_test(a_store_goes_to_a_rank_that_answers),
        cmocka_unit_test(the_new_owner_may_die_before_the_move_is_committed),
        cmocka_unit_test(an_empty_run_cannot_be_lost),
        cmocka_unit_test(runs_that_are_no_longer_needed_are_not_recovered),
        cmocka_unit_test(a_new_master_waits_for_the_owner_of_a_run),
        cmocka_unit_test(a_new_master_recovers_the_runs_of_the_old_one),
        cmocka_unit_test(a_lost_run_is_not_announced),
        cmocka_unit_test(every_store_of_the_last_launch_is_taken_over),
        cmocka_unit_test(stores_of_two_launches_are_kept_apart),
        cmocka_unit_test(a_complaint_about_an_old_location_gets_the_new_one),
        cmocka_unit_test(a_complaint_does_not_forestall_a_takeover),
        cmocka_unit_test(a_takeover_is_repeated_once_for_a_late_commit),
        cmocka_unit_test(a_takeover_stays_with_the_rank_that_was_asked),
        cmocka_unit_test(a_rank_that_returns_before_the_takeover_keeps_its_runs),
        cmocka_unit_test(a_rank_copies_sixteen_runs_at_a_time),
        cmocka_unit_test(replicas_are_spread_over_the_ranks_that_can_take_them),
        cmocka_unit_test(a_request_waits_for_room_in_the_queue),
        cmocka_unit_test(failed_copies_are_retried_after_a_pause_and_reported_once),
        cmocka_unit_test(a_slow_copier_is_waited_for_while_it_reports),
        cmocka_unit_test(the_lack_of_a_second_host_is_reported_once),
        cmocka_unit_test(a_replica_on_a_lost_rank_or_the_same_host_is_none),
        cmocka_unit_test(a_rank_without_executors_serves_its_replicas),
        cmocka_unit_test(a_takeover_keeps_the_replica),
        cmocka_unit_test(replicas_of_a_bad_run_are_not_tried_for_ever),
        cmocka_unit_test(a_new_master_waits_to_hear_of_replicas),
        cmocka_unit_test(a_new_master_requests_missing_replicas),
        cmocka_unit_test(the_next_launch_renews_replicas),
        cmocka_unit_test(a_launch_without_replication_uses_the_replicas_that_exist),
        cmocka_unit_test(each_run_of_a_lost_host_goes_its_own_way),
        cmocka_unit_test(a_run_that_waits_for_a_replica_stays_with_its_owner_if_that_returns),
        cmocka_unit_test(a_lost_replica_is_made_again),
        cmocka_unit_test(a_run_that_is_lost_or_read_meanwhile_is_not_copied),
        cmocka_unit_test(a_recomputed_run_gets_a_new_replica),
        cmocka_unit_test(only_ranks_that_may_hold_replicas_delay_a_recomputation),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
