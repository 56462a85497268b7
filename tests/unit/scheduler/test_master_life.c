/* scheduler/master, proposals: the start and end of a master, failures of its log, and frames that it must
 * not obey. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/timed_master.h"

#include "scheduler/master/turn.h"

/* ---- Frames ------------------------------------------------------------------------------------- */

static void frames_of_other_masters_are_dropped(void **state)
{
    START("10", .tasks = 1);
    relaunch("10");
    const struct {
        uint32_t from;
        trm_wire_header header;
    } cases[] = {{0, {TRM_WIRE_BYE, 1, w->term, 0}},     {0, {TRM_WIRE_BYE, 3, w->term, 0}},
                 {0, {TRM_WIRE_BYE, 0, w->term, 0}},     {0, {TRM_WIRE_BYE, 2, w->term - 1, 0}},
                 {0, {TRM_WIRE_BYE, 2, w->term + 1, 0}}, {2, {TRM_WIRE_BYE, 2, w->term, 0}},
                 {0, {TRM_WIRE_ORDER, 2, w->term, 0}},   {0, {TRM_WIRE_PULSE, 1, w->term, 0}},
                 {1, {TRM_WIRE_HELLO, 1, w->term, 0}}};
    static trm_hello hello;
    trm_writer body = {0};
    trm_reader in;
    hello.metadata = w->metadata;
    trm_hello_encode(&hello, &body);
    for (EACH(c, cases)) {
        trm_reader_init(&in, body.data, body.len);
        trm_master_receive(w->master, c->from, &c->header, &in, w->now_ns);
        assert_int_equal(progress().dropped, c - cases + 1);
    }
    /* Before its SETUP a rank knows neither epoch nor term. */
    trm_master_receive(w->master, 1, &(trm_wire_header){.type = TRM_WIRE_HELLO}, &in, w->now_ns);
    run_ms(8000);
    trm_master_receive(w->master, 1, &(trm_wire_header){.type = TRM_WIRE_PULSE}, &in, 0);
    fall_silent(1);
    assert_int_equal(progress().dropped, COUNT(cases));
    trm_writer_close(&body);
}

static void send_truncated(trm_wire_type type, trm_writer *body)
{
    uint64_t dropped = progress().dropped, applied = w->replica.table.applied;
    body->len--;
    send_frame(0, type, body);
    run_ms(SOON_MS);
    assert_int_equal(progress().dropped, dropped + 1);
    assert_int_equal(w->replica.table.applied, applied);
}

static void truncated_frames_are_dropped(void **state)
{
    static trm_hello hello = {.status = TRM_ELAUNCH};
    trm_writer body = {0};
    START("210", .tasks = 3, .partitions = 1, .hosts = 1);
    succeed(map(0), 100);
    succeed(map(2), 100);
    die(1);
    trm_report_encode(&(trm_report){.task = 1}, &body);
    send_truncated(TRM_WIRE_REPORT, &body);
    trm_output_at_encode(&w->outputs[0], &body);
    send_truncated(TRM_WIRE_LOST, &body);
    trm_recovered_encode(&(trm_recovered){.store = w->adopting[0].store}, &body);
    trm_output_at_encode(&w->outputs[2], &body);
    send_truncated(TRM_WIRE_RECOVERED, &body);
    trm_copied_encode(&(trm_copied){.epoch = 1}, &body);
    send_truncated(TRM_WIRE_COPIED, &body);
    trm_hello_encode(&hello, &body);
    send_truncated(TRM_WIRE_HELLO, &body);
    trm_put_u64(&body, 2);
    send_truncated(TRM_WIRE_GONE, &body);
    trm_pulse_encode(&(trm_pulse){.bytes_in = 5}, &body);
    trm_begun_encode(&(trm_begun){.task = 1}, &body);
    send_truncated(TRM_WIRE_PULSE, &body);
    trm_resync_encode(&(trm_resync){.last = true}, &body);
    trm_order_encode(&map(0)->order, &body);
    trm_order_encode(&map(1)->order, &body);
    send_truncated(TRM_WIRE_RESYNC, &body);
    assert_false(map(0)->cancelled || progress().bytes_in || said("rank 0"));
    say_resync(w, 2); /* it has not registered */
    assert_int_equal(progress().dropped, 9);
}

static void frames_about_tasks_are_ignored_unless_the_job_runs(void **state)
{
    prepare(1, (shape){.tasks = 1, .partitions = 1});
    for (unsigned ends = 0; ends < 2; ends++) {
        say_hello(w, 0, 1);
        say_pulse(w, 0);
        say_holds(w, 0, &(trm_order){0});
        send_report(&(given){0}, (trm_report){0});
        say_lost(w, 0, &w->outputs[0]);
        say_copied(w, &(asked){0}, 1, TRM_OK);
        say_recovered(w, &(adopting){0}, NULL, 0);
        run_ms(SOON_MS);
        assert_true(w->count == 1 && !job()->stage[0].committed && !progress().dropped);
        trm_master_interrupt(w->master, "stopped");
    }
}

/* ---- The start ---------------------------------------------------------------------------------- */

static trm_status try_master(uint64_t epoch)
{
    trm_master *master = NULL;
    trm_master_config config = {.spec = &w->spec,
                                .submission = &w->submission,
                                .fs = w->fs,
                                .replica = &w->replica,
                                .ranks = 1,
                                .epoch = epoch};
    trm_status status = trm_master_create(&master, &config, &(trm_err){0});
    assert_null(master);
    return status;
}

static void a_master_refuses_the_log_of_another_job_or_a_later_launch(void **state)
{
    START("1", .tasks = 2);
    relaunch("1");
    assert_int_equal(try_master(1), TRM_EFENCED);
    trm_identity *identity = &w->submission.identity;
    uint32_t *planned[] = {&identity->plan_crc, &identity->tasks, &identity->partitions};
    for (EACH(field, planned)) {
        ++**field;
        assert_int_not_equal(try_master(2), TRM_OK);
        --**field;
    }
    identity->params_hash++;
    assert_int_equal(try_master(2), TRM_EOUTPUT);
    w->replica.health = TRM_EVERSION;
    assert_int_equal(try_master(2), TRM_EVERSION);
    w->replica.health = TRM_OK;
    finish_maps(); /* the master that exists is not disturbed */
    assert_end(TRM_EXIT_DONE, "");
}

static void a_master_that_cannot_begin_says_why(void **state)
{
    START("1", .tasks = 1);
    follow(w);
    w->replica.table.masters = TRM_TABLE_MASTERS_MAX;
    register_ranks("1");
    assert_end(TRM_EXIT_REFUSED, "too many leader changes");
    follow(w);
    w->replica.table.epoch++;
    register_ranks("1");
    assert_end(TRM_EXIT_LAUNCH, "a later launch owns the job");
    follow(w);
    w->submission.identity.params_hash++;
    register_ranks("1");
    assert_end(TRM_EXIT_REFUSED, "another job");
    w->submission.identity.params_hash--;
    follow(w);
    trm_master_interrupt(w->master, "stopped");
    register_ranks("1");
    assert_end(TRM_EXIT_INTERRUPTED, "stopped");
    assert_int_equal(w->count, 1);
}

static bool has_manifest(void)
{
    uint8_t *bytes = NULL;
    size_t len;
    trm_status status =
        trm_fs_read_whole(w->fs, "/out/" TRM_SUCCESS_NAME, 1u << 20, &bytes, &len, &(trm_err){0});
    free(bytes);
    return status == TRM_OK;
}

static void a_new_master_repeats_the_logged_end(void **state)
{
    START("2", .tasks = 2, .partitions = 1);
    w->spec.attempts_max = 1;
    succeed(map(0), 100);
    fail_with(map(1), TRM_ENOSPACE);
    assert_in_range(job()->finished_ms, w->now_ns / MS - SOON_MS, w->now_ns / MS);
    w->end = (trm_end){0};
    fail_over("2");
    assert_end(TRM_EXIT_LAUNCH, "it broke");
    assert_true(w->keeps_runs && w->count == 2 && !w->replica.table.refused && !has_manifest());
}

static uint64_t one_second(void *context)
{
    return TRM_NS_PER_S;
}

static void a_finished_job_gets_its_manifest_back_before_ranks_hear_of_the_end(void **state)
{
    trm_err err;
    START("1", .tasks = 1, .partitions = 1);
    finish_maps();
    succeed(reduce(0), 100);
    assert_int_equal(w->fs->ops->rename(w->fs, "/out/" TRM_SUCCESS_NAME, "/out/.trireme/moved", &err),
                     TRM_OK);
    assert_int_equal(trm_background_create_stepped(&w->background, one_second, NULL, &err), TRM_OK);
    relaunch("1");
    assert_between(900, 1100, is_over());
    assert_true(has_manifest());
    assert_between(500, 5000, w->end.exit_code == TRM_EXIT_DONE); /* after the final status */
    assert_false(w->keeps_runs || w->count);
}

static void the_state_directory_follows_the_job(void **state)
{
    static char bindings[] = "executor 0: core 3";
    static trm_hello hello = {.bindings = bindings, .bindings_len = sizeof bindings - 1};
    trm_counters counters;
    prepare(1, (shape){.tasks = 1, .partitions = 1});
    trm_master_counters(w->master, &counters);
    assert_false(counters.value[1] || trm_master_totals(w->master));
    hello.metadata = w->metadata;
    for (unsigned i = 0; i < 2; i++) {
        trm_writer body = {0};
        trm_hello_encode(&hello, &body);
        send_frame(0, TRM_WIRE_HELLO, &body);
    }
    assert_int_equal(written(TRM_BINDINGS_NAME, bindings), 1);
    send_report(map(0), (trm_report){.counters.value[1] = 42});
    assert_true(written(TRM_STATUS_NAME, "'phase':'reducing'") && !written(TRM_STATUS_NAME, "exit_status"));
    assert_true(events("'event':'launch'") == 1 && events("'phase':'reducing'") == 1);
    trm_master_counters(w->master, &counters);
    assert_true(counters.value[1] == 42 && trm_master_totals(w->master) && progress().launch_ms);
    trm_master_step(w->master, w->now_ns, 1, &(uint64_t){0}); /* the wall clock is set back */
    assert_int_equal(progress().launch_ms, 0);
}

/* ---- The log ------------------------------------------------------------------------------------ */

static const trm_replog_ops *sound_ops;
static struct trouble {
    trm_status propose, health, replica;
    bool follower, reelected;
} trouble;

static trm_status troubled_propose(trm_replog *log, const void *command, size_t len, uint64_t *index,
                                   trm_err *err)
{
    return trouble.propose ? trm_err_set(err, trouble.propose, "log trouble")
                           : sound_ops->propose(log, command, len, index, err);
}

static void troubled_state(const trm_replog *log, trm_replog_state *out)
{
    sound_ops->state(log, out);
    out->health = trouble.health;
    out->why = "log trouble";
    out->leader = !trouble.follower;
    out->term += trouble.reelected;
}

static void trouble_log(struct trouble how)
{
    static trm_replog_ops ops;
    ops = *(sound_ops = w->log->ops);
    ops.propose = troubled_propose;
    ops.state = troubled_state;
    w->log->ops = &ops;
    w->replica.health = trm_err_set(&w->replica.why, how.replica, "log trouble");
    trouble = how;
}

static void expect_silence(void)
{
    memset(peer[0].got, 0, sizeof peer[0].got);
    run_ms(3000);
    for (EACH(frames, peer[0].got))
        assert_int_equal(*frames, 0);
    assert_true(progress().dropped && !is_over());
}

static void a_master_whose_log_fails_steps_down_or_ends_the_job(void **state)
{
    static const struct trouble cases[] = {
        {.follower = true},  {.reelected = true},   {.propose = TRM_EFENCED}, {.propose = TRM_EIO},
        {.health = TRM_EIO}, {.health = TRM_ELOST}, {.replica = TRM_ENOMEM}};
    for (EACH(c, cases))
        for (unsigned others = 0; others < 2; others++) {
            trm_err why;
            prepare(1, (shape){.tasks = 9, .partitions = 1});
            w->may_be_followed = others;
            fail_over("1");
            send_report(map(0), (trm_report){0});
            if (!c->propose)
                run_ms(1); /* in the log, not applied */
            trouble_log(*c);
            run_ms(SOON_MS);
            assert_false(map(0)->forgotten || job()->stage[0].committed);
            if (others || c < cases + 3) {
                assert_true(trm_master_deposed(w->master, &why));
                assert_string_equal(why.text, c < cases + 2 ? "another rank is the leader" : "log trouble");
                die(0);
                come_back(0);
                expect_silence();
                assert_string_equal(messages, "");
            } else {
                assert_end(TRM_EXIT_LAUNCH, "log trouble");
                assert_true(w->keeps_runs);
                leave(0);
                assert_true(has_ended());
            }
        }
}

static void a_finished_job_outlives_its_log(void **state)
{
    static const struct trouble cases[] = {{.follower = true}, {.health = TRM_EIO}};
    for (EACH(c, cases)) {
        START("1", .tasks = 1);
        finish_maps();
        trouble_log(*c);
        run_ms(SOON_MS);
        leave(0);
        assert_true(has_ended());
        assert_end(TRM_EXIT_DONE, "");
    }
}

static void a_master_that_cannot_lead_leaves_the_decision_to_its_rank(void **state)
{
    for (unsigned replaced = 0; replaced < 2; replaced++) {
        trm_end how;
        START("1", .tasks = 1);
        assert_false(trm_master_is_unable(w->master, &how));
        w->may_be_followed = true;
        follow(w);
        w->submission.identity.params_hash++;
        register_ranks("1");
        expect_silence();
        assert_true(trm_master_is_unable(w->master, &how) && !trm_master_deposed(w->master, NULL));
        assert_true(how.exit_code == TRM_EXIT_REFUSED && how.keep_runs && strstr(how.text, "another job"));
        replaced ? trouble_log((struct trouble){.follower = true}) : trm_master_end_here(w->master);
        run_ms(SOON_MS);
        assert_false(trm_master_is_unable(w->master, &how));
        assert_int_equal(trm_master_deposed(w->master, NULL), replaced);
        if (!replaced)
            assert_end(TRM_EXIT_REFUSED, "another job");
    }
}

static void a_full_log_pauses_the_job(void **state)
{
    START("1", .tasks = 9);
    for (unsigned times = 1; times < 3; times++) {
        trm_log_disk_set_full(w->disk, true);
        succeed(oldest(0), 100);
        run_ms(500);
        assert_int_equal(said("error: the job is waiting for disk space for its log: the disk is full"),
                         times);
        trm_log_disk_set_full(w->disk, false);
        assert_soon(in_hand(0) == 2);
        assert_int_equal(said("there is space"), times);
        assert_int_equal(job()->stage[0].committed, times);
    }
}

static void a_busy_log_is_retried_with_batched_commits(void **state)
{
    static const trm_status statuses[] = {TRM_AGAIN, TRM_ENOSPACE};
    for (EACH(status, statuses)) {
        START("9", .tasks = 9, .partitions = 1);
        uint64_t applied = w->replica.table.applied;
        trouble_log((struct trouble){.propose = *status});
        for (uint32_t task = 8; task > 3; task--)
            succeed(map(task), 100);
        assert_true(step_until_idle() <= w->now_ns + 100 * MS);
        trouble.propose = TRM_OK;
        for (uint32_t task = 0; task < 3; task++) {
            step_until_idle();
            send_report(map(task), (trm_report){0});
        }
        assert_soon(job()->stage[0].committed == 8);
        assert_int_equal(w->replica.table.applied, applied + 2);
    }
}

static void a_snapshot_from_another_leader_ends_the_master(void **state)
{
    for (unsigned ended = 0; ended < 2; ended++) {
        START("1", .tasks = 1);
        if (ended)
            trm_master_interrupt(w->master, "stopped");
        run_ms(SOON_MS);
        w->replica.restoring(w->replica.context);
        trm_table_close(&w->replica.table);
        peer[0].pulse = (trm_pulse){.queued = 1};
        run_ms(1000);
        assert_false(w->replica.watch || trm_master_totals(w->master));
        assert_int_equal(trm_master_deposed(w->master, NULL), !ended);
    }
    START("1", .tasks = 1);
    trm_master_destroy(w->master);
    w->master = NULL;
    assert_false(w->replica.watch || w->replica.restoring);
}

/* Neither the commits nor the losses would fit into one command. */
static void a_large_backlog_pauses_orders_and_is_logged_in_pieces(void **state)
{
    enum { TASKS = 70000 };
    trm_writer body = {0};
    trm_report report = {.ended_ms = 100, .output[0] = {1, 1, 0, 0}};
    for (unsigned i = 0; i < 8; i++)
        report.counters.value[i] = 1ull << 44;
    START("11", .tasks = TASKS + 9, .partitions = 1, .replicas = 2, .hosts = 1);
    peer[0].refuses = peer[1].refuses = TRM_WIRE_OUTPUTS;
    trouble_log((struct trouble){.propose = TRM_AGAIN});
    for (report.task = 2; report.task < TASKS + 2; report.task++)
        trm_report_encode(&report, &body);
    send_frame(1, TRM_WIRE_REPORT, &body);
    run_ms(SOON_MS);
    trouble.propose = TRM_OK;
    assert_soon(w->count > 4);
    assert_int_equal(job()->stage[0].committed, TASKS);
    die(1);
    assert_int_equal(w->adopting_count, 1);
    say_recovered(w, &w->adopting[0], NULL, 0);
    assert_soon(progress().outputs_lost == TASKS);
}

/* ---- The end ------------------------------------------------------------------------------------ */

static void the_first_reason_of_the_strongest_ending_counts(void **state)
{
    trm_verdict verdict = {0};
    trm_turn turn = {.verdict = &verdict, .life = TRM_LIFE_RUN};
    trm_turn_end(&turn, TRM_ENDING_INTERRUPT, TRM_OK, "weaker");
    assert_false(trm_turn_runs(&turn));
    trm_turn_end(&turn, TRM_ENDING_FAIL, TRM_EIO, "first");
    trm_turn_end(&turn, TRM_ENDING_FAIL, TRM_EJOB, "second");
    trm_turn_end(&turn, TRM_ENDING_INTERRUPT, TRM_OK, "weaker");
    assert_true(verdict.ending == TRM_ENDING_FAIL && verdict.status == TRM_EIO);
    assert_string_equal(verdict.why, "first");
}

static void an_interrupted_job_saves_what_was_reported(void **state)
{
    START("2", .tasks = 9);
    send_report(map(0), (trm_report){0});
    step_until_idle();
    send_report(map(1), (trm_report){0});
    trm_master_interrupt(w->master, "stopped");
    for (unsigned ms = 0; ms < SOON_MS && !is_over(); ms++)
        run_ms(1);
    assert_end(TRM_EXIT_INTERRUPTED, "stopped");
    assert_int_equal(trm_table_output(job()).published, 2);
}

static void an_interrupted_job_waits_five_seconds_for_its_log(void **state)
{
    START("1", .tasks = 2);
    trouble_log((struct trouble){.propose = TRM_AGAIN});
    succeed(map(0), 100);
    trm_master_interrupt(w->master, "stopped");
    die(0); /* the reason stays */
    assert_between(4980, 4995, is_over());
    assert_end(TRM_EXIT_INTERRUPTED, "stopped");
}

static void a_failure_is_announced_when_the_log_has_it(void **state)
{
    START("1", .tasks = 3);
    trouble_log((struct trouble){.propose = TRM_AGAIN});
    succeed(map(0), 100);
    succeed(map(1), 100);
    become_unfit(0, TRM_EJOB);
    run_ms(6000);
    trouble.propose = TRM_OK;
    assert_soon(is_over());
    assert_int_equal(job()->stage[0].committed, 2); /* before FINISH, which closes the job */
}

static void runs_that_nothing_reads_are_not_kept(void **state)
{
    START("1", .tasks = 2, .partitions = 2, .sorted = true);
    while (oldest(0))
        oldest(0)->kind == TRM_STAGE_MAP ? fail_with(oldest(0), TRM_EREFUSED) : succeed(oldest(0), 100);
    assert_true(w->failed && !w->keeps_runs);
}

static void every_rank_is_told_the_end_until_it_leaves(void **state)
{
    START("111011", .tasks = 1);
    become_unfit(1, TRM_ELAUNCH);
    fall_silent(4);
    leave(5);
    peer[2].refuses = TRM_WIRE_END;
    finish_maps();
    messages[0] = '\0';
    assert_true(step_until_idle() <= w->now_ns + MS);
    peer[2].refuses = 0;
    leave(0);
    for (uint32_t i = 0; i < 6; i++)
        assert_int_equal(peer[i].got[TRM_WIRE_END], i < 5);
    join(3, 1);
    assert_int_equal(peer[3].got[TRM_WIRE_END], 2);
    leave(3);
    die(2);
    run_ms(1000);
    for (uint32_t i = 0; i < 5; i++)
        assert_int_equal(peer[i].got[TRM_WIRE_END], 1 + i % 2);
    assert_between(8900, 9000, has_ended());
    assert_string_equal(messages, "");
    assert_int_equal(events("'event':'end'"), 1);
    assert_true(written(TRM_STATUS_NAME, "'exit_status':0"));
}

static void only_a_successor_waits_for_absent_ranks_at_the_end(void **state)
{
    START("10", .tasks = 1);
    peer[1].refuses = TRM_WIRE_END;
    finish_maps();
    leave(0);
    peer[1].refuses = 0;
    assert_soon(has_ended());
    fail_over("10");
    leave(0);
    assert_between(2400, 3100, has_ended());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frames_of_other_masters_are_dropped),
        cmocka_unit_test(truncated_frames_are_dropped),
        cmocka_unit_test(frames_about_tasks_are_ignored_unless_the_job_runs),
        cmocka_unit_test(a_master_refuses_the_log_of_another_job_or_a_later_launch),
        cmocka_unit_test(a_master_that_cannot_begin_says_why),
        cmocka_unit_test(a_new_master_repeats_the_logged_end),
        cmocka_unit_test(a_finished_job_gets_its_manifest_back_before_ranks_hear_of_the_end),
        cmocka_unit_test(the_state_directory_follows_the_job),
        cmocka_unit_test(a_master_whose_log_fails_steps_down_or_ends_the_job),
        cmocka_unit_test(a_finished_job_outlives_its_log),
        cmocka_unit_test(a_master_that_cannot_lead_leaves_the_decision_to_its_rank),
        cmocka_unit_test(a_full_log_pauses_the_job),
        cmocka_unit_test(a_busy_log_is_retried_with_batched_commits),
        cmocka_unit_test(a_snapshot_from_another_leader_ends_the_master),
        cmocka_unit_test(a_large_backlog_pauses_orders_and_is_logged_in_pieces),
        cmocka_unit_test(the_first_reason_of_the_strongest_ending_counts),
        cmocka_unit_test(an_interrupted_job_saves_what_was_reported),
        cmocka_unit_test(an_interrupted_job_waits_five_seconds_for_its_log),
        cmocka_unit_test(a_failure_is_announced_when_the_log_has_it),
        cmocka_unit_test(runs_that_nothing_reads_are_not_kept),
        cmocka_unit_test(every_rank_is_told_the_end_until_it_leaves),
        cmocka_unit_test(only_a_successor_waits_for_absent_ranks_at_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
