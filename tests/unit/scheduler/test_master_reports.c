/* scheduler/master/tasks/reports, attempts, bisection: what each outcome of an attempt leads to. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/timed_master.h"

/* ---- Failures ----------------------------------------------------------------------------------- */

static void only_failures_of_the_attempt_itself_count(void **state)
{
    static const struct {
        trm_status status;
        bool of_map, of_reduce;
    } cases[] = {{TRM_AGAIN, false, false}, {TRM_EPEER, false, false},  {TRM_EFENCED, false, false},
                 {TRM_ELOST, true, false},  {TRM_ECORRUPT, true, true}, {TRM_ENOSPACE, true, true},
                 {TRM_ENOMEM, true, true},  {TRM_ETIMEOUT, true, true}};
    for (EACH(c, cases)) {
        START("11", .tasks = 1, .partitions = 1);
        fail_with(map(0), c->status);
        assert_int_equal(progress().attempts_failed, c->of_map);
        run_ms(100);
        finish_maps();
        fail_with(reduce(0), c->status);
        assert_int_equal(progress().attempts_failed, c->of_map + c->of_reduce);
        assert_true(w->count == 4 && w->given[0].forgotten && w->given[2].forgotten);
        assert_int_equal(said("will be run again: it broke\n"), c->of_map);
        assert_false(said("printed this"));
        assert_int_equal(events("'returned'"), 2 - c->of_map - c->of_reduce);
    }
}

static void a_task_is_not_requeued_for_ever(void **state)
{
    START("1", .tasks = 1);
    for (unsigned i = 0; i <= 100; i++) {
        assert_false(is_over() || map(0)->done);
        fail_with(map(0), TRM_AGAIN);
    }
    assert_end(TRM_EXIT_LAUNCH, "map task 0 was requeued 101 times; the last time it broke");
}

static void a_job_fails_early_if_most_tasks_do(void **state)
{
    for (uint32_t done = 0; done < 10; done += 3) {
        START("3", .tasks = 40); /* six other tasks run at each failure */
        w->spec.attempts_max = 1;
        fail_with(map(5), TRM_ENOSPACE);
        for (uint32_t i = 0; i < done; i++)
            succeed(oldest(0), 100);
        assert_true(written(TRM_STATUS_NAME, "'tasks_failed':1,"));
        for (uint32_t failed = 1; failed < done + 10; failed++) {
            assert_false(is_over());
            fail_with(oldest(0), TRM_EKERNEL);
        }
        assert_end(TRM_EXIT_LAUNCH, "the first of them: map task 5 failed 1 time, the last time on rank 0 "
                                    "(host0): it broke\nand printed this");
        assert_int_equal(atoi(w->end.text), done + 10);
        assert_int_equal(said("failed 1 time"), done ? 10 : 9);
        assert_int_equal(said("press Ctrl-C"), 1);
    }
}

static void a_failing_job_finishes_and_publishes_the_rest(void **state)
{
    START("1", .tasks = 3);
    send_report(map(0), (trm_report){.status = TRM_EREFUSED});
    fail_with(map(1), TRM_EPEER); /* nothing runs during its pause */
    run_ms(100);
    finish_maps();
    run_ms(2000);
    assert_string_equal(w->end.text,
                        "map task 0 failed 1 time, the last time on rank 0 (host0): TRM_EREFUSED");
    assert_int_equal(trm_table_output(job()).published, 2);
}

static void failures_that_arrive_together_keep_their_messages(void **state)
{
    START("4", .tasks = 3);
    send_report(map(2), (trm_report){.status = TRM_EIO, .text = "two"});
    send_report(map(0), (trm_report){.status = TRM_EREFUSED, .text = "zero"});
    run_ms(SOON_MS);
    assert_true(said("run again: two") && said("(host0): zero"));
    succeed(map(2), 100);
    fail_with(map(1), TRM_EREFUSED);
    assert_false(said("map task 1")); /* the end follows at once */
    run_ms(2000);
    assert_end(TRM_EXIT_FAILED, "2 tasks have failed");
}

static void a_failing_job_waits_for_the_retries_of_other_tasks(void **state)
{
    START("2", .tasks = 2, .partitions = 1);
    fail_with(map(0), TRM_EREFUSED);
    fail_with(map(1), TRM_EIO);
    assert_true(said("map task 1 has failed on host0 and will be run again") && !is_over());
    succeed(map(1), 100);
    assert_true(w->failed && w->keeps_runs);
}

static void no_retry_is_promised_after_an_interrupt(void **state)
{
    START("1", .tasks = 1);
    send_report(map(0), (trm_report){.status = TRM_EIO});
    trm_master_interrupt(w->master, "stopped");
    assert_soon(is_over());
    assert_string_equal(messages, "");
}

static void a_new_master_tries_a_failed_task_once_more(void **state)
{
    START("2", .tasks = 2);
    w->spec.attempts_max = 1;
    fail_with(map(0), TRM_EKERNEL);
    fail_over("2");
    succeed(map(1), 100);
    fail_with(map(0), TRM_EKERNEL);
    run_ms(2000);
    assert_end(TRM_EXIT_FAILED, "map task 0 failed 2 times");
}

static void a_sample_is_retried_after_errors_of_the_machine(void **state)
{
    START("2", .tasks = 2, .partitions = 2, .sorted = true);
    succeed(oldest(0), 100);
    for (unsigned i = 0; i < TRM_ATTEMPTS_DEFAULT; i++) {
        assert_int_equal(oldest(0)->kind, TRM_STAGE_SAMPLE);
        fail_with(oldest(0), TRM_EIO);
        if (i == TRM_ATTEMPTS_DEFAULT - 2)
            fail_with(oldest(0), TRM_AGAIN);
    }
    assert_int_equal(oldest(0)->kind, TRM_STAGE_SPLIT);
    assert_false(events("'printed'"));
}

/* A sample's bad record is left to its map: it is not announced, and not held against the rank. */
static void only_the_machine_is_blamed_for_failed_samples(void **state)
{
    static const struct {
        bool samples;
        trm_status status;
        bool counts;
    } cases[] = {{true, TRM_EKERNEL, false}, {true, TRM_EIO, true}, {false, TRM_EKERNEL, true}};
    for (EACH(c, cases)) {
        START("91", .tasks = 40, .partitions = 40, .sorted = c->samples);
        succeed(oldest(1), 100);
        for (unsigned i = 0; i < 8; i++) {
            assert_int_equal(oldest(0)->kind == TRM_STAGE_SAMPLE, c->samples);
            fail_with(oldest(0), c->status);
        }
        assert_int_equal(said("will be run again"), c->counts);
        assert_int_equal(said("tasks keep failing there"), c->counts);
    }
}

/* ---- Late and repeated reports ------------------------------------------------------------------ */

static void a_late_report_counts_while_its_task_waits(void **state)
{
    static const trm_status statuses[] = {TRM_OK, TRM_EKERNEL, TRM_EPEER};
    for (EACH(status, statuses)) {
        START("11", .tasks = 9, .partitions = 1);
        given *restarted = map(2), *waits = map(3);
        die(1);
        succeed(map(0), 100);
        fail_with(restarted, *status);
        fail_with(waits, *status);
        fail_with(waits, *status);
        assert_int_equal(job()->stage[0].committed, 1 + 2 * (*status == TRM_OK));
        assert_int_equal(progress().attempts_failed, *status == TRM_EKERNEL);
        assert_int_equal(progress().dropped, 1 + (*status != TRM_OK) + (*status == TRM_EPEER));
        assert_int_equal(w->replica.table.refused, 0);
        assert_false(peer[1].got[TRM_WIRE_ACK]);
    }
}

static void a_late_success_counts_after_a_later_failure(void **state)
{
    START("11", .tasks = 9);
    given *late = map(2);
    die(1);
    succeed(map(0), 100);
    fail_with(map(2), TRM_EIO);
    succeed(late, 100);
    assert_int_equal(job()->stage[0].committed, 2);
}

static void a_report_must_name_the_rank_and_attempt_that_were_ordered(void **state)
{
    START("11", .tasks = 1);
    given other_rank = *map(0), other_attempt = *map(0), no_task = *map(0), trial = *map(0);
    other_rank.to++;
    other_attempt.order.attempt++;
    no_task.order.task++;
    trial.order.probe = true;
    succeed(&trial, 100);
    succeed(&no_task, 100);
    trm_log_disk_set_full(w->disk, true);
    for (unsigned i = 1; i < 3; i++) { /* running, then being committed */
        fail_with(&other_rank, TRM_EKERNEL);
        fail_with(&other_attempt, TRM_EKERNEL);
        succeed(map(0), 100);
        assert_int_equal(progress().dropped, 2 + 2 * i);
        assert_int_equal(peer[1].got[TRM_WIRE_ACK], i);
    }
    trm_log_disk_set_full(w->disk, false);
    assert_soon(is_over());
    assert_true(job()->task[0].attempt == 0 && job()->task[0].rank == 0);
}

static void the_report_of_a_lost_run_does_not_count_again(void **state)
{
    START("11", .tasks = 9, .partitions = 1);
    succeed(map(0), 100);
    trm_log_disk_set_full(w->disk, true);
    lose_run(0);
    for (unsigned i = 1; i < 3; i++) {
        succeed(map(0), 100);
        assert_int_equal(progress().dropped, i);
        trm_log_disk_set_full(w->disk, false);
        run_ms(SOON_MS);
    }
    succeed(oldest(1), 100);
    assert_true(is_open(map(0), 1)); /* ahead of the others */
}

static void a_new_master_cancels_what_is_of_no_use(void **state)
{
    START("21", .tasks = 2, .partitions = 1);
    w->spec.never_twice = false;
    succeed(map(1), 100);
    run_ms(1300);
    peer[0].mute = peer[1].mute = true;
    fail_over("21");
    say_holds(w, 0, &(trm_order){.task = 3});
    for (unsigned i = 0; i < 3; i++)
        say_holds(w, w->given[i].to, &w->given[i].order);
    say_holds(w, 1, &(trm_order){.task = 0, .attempt = 9}); /* a third one is not tracked */
    run_ms(SOON_MS);
    assert_true(w->count == 3 && map(1)->cancelled && !map(0)->cancelled);
    assert_int_equal(progress().of[TRM_STAGE_MAP].running, 1);
    succeed(&w->given[0], 100);
    assert_true(map(0)->cancelled && reduce(0));
}

static void a_held_attempt_of_a_task_that_is_being_committed_is_not_tracked(void **state)
{
    START("11", .tasks = 1, .partitions = 1);
    send_report(map(0), (trm_report){0});
    say_holds(w, 0, &map(0)->order);
    die(0);
    assert_true(maps_ordered() == 1 && reduce(0));
}

static void two_attempts_on_one_rank_are_told_apart(void **state)
{
    START("2", .tasks = 2, .partitions = 1);
    w->spec.never_twice = false;
    succeed(map(1), 100);
    run_ms(1300);
    fail_with(map(0), TRM_EIO);
    succeed(&w->given[0], 100);
    assert_true(reduce(0) && !progress().attempts_failed && events("'returned'") == 1);
}

static uint32_t acknowledged;

/* Takes every other ACK. */
static bool count_acknowledged(uint32_t to, uint8_t type, trm_reader body)
{
    if (type != TRM_WIRE_ACK || peer[to].got[type]++ % 2)
        return false;
    for (unsigned items = 1; trm_reader_left(&body); items++) {
        trm_order order;
        trm_order_decode(&order, &body);
        assert_true(order.attempt == acknowledged++ && items <= TRM_RESYNC_FRAME_MAX);
    }
    return true;
}

static void many_reports_are_acknowledged_once_each(void **state)
{
    START("1", .tasks = 1);
    w->takes = count_acknowledged;
    for (uint32_t i = 0; i < TRM_RESYNC_FRAME_MAX + 3; i++)
        send_report(&(given){.order = {.task = 1, .attempt = i}}, (trm_report){0});
    assert_soon(acknowledged == TRM_RESYNC_FRAME_MAX + 3);
}

static void printed_text_is_recorded_once_with_its_commit(void **state)
{
    START("3", .tasks = 4);
    send_report(map(2), (trm_report){.text = "two"});
    send_report(map(1), (trm_report){0});
    send_report(map(0), (trm_report){.text = "zero"});
    send_report(map(0), (trm_report){.text = "zero"});
    assert_int_equal(events("'stage':'map','task':0,'attempt':0,'rank':0,'text':'zero'"), 1);
    send_report(map(3), (trm_report){.text = "three"});
    assert_int_equal(events("'printed'"), 3);
    assert_int_equal(events("'event':'task'"), 4);
    assert_string_equal(messages, "");
}

/* The log takes 1 ms, so the third report arrives when the first is decided and the second is not. */
static void overlapping_reports_keep_their_texts(void **state)
{
    static const trm_status statuses[] = {TRM_OK, TRM_EREFUSED};
    static const char *const texts[] = {"alpha", "beta", "gamma"};
    for (EACH(status, statuses)) {
        START("4", .tasks = 4);
        for (uint32_t i = 0; i < 3; i++) {
            step_until_idle();
            assert_int_equal(job()->stage[0].committed + job()->stage[0].failures, i == 2);
            send_report(map(i), (trm_report){.status = *status, .text = texts[i]});
            step_until_idle();
            w->now_ns += MS / 2;
        }
        run_ms(SOON_MS);
        for (EACH(text, texts))
            assert_int_equal(*status == TRM_OK ? events(*text) : said(*text), 1);
    }
}

static void abandoned_attempts_are_recorded_as_last_seen(void **state)
{
    START("11", .tasks = 4);
    w->runs[0] = 1;
    trm_writer body = {0};
    trm_pulse_encode(&peer[1].pulse, &body);
    trm_begun_encode(&(trm_begun){.task = 1u << 29}, &body);
    trm_begun_encode(&(trm_begun){.task = 1}, &body); /* of another rank */
    trm_begun_encode(&(trm_begun){.task = 2, .ms = 7, .executor = 5}, &body);
    send_frame(1, TRM_WIRE_PULSE, &body);
    run_ms(1000);
    die(1);
    trm_master_interrupt(w->master, "stopped");
    assert_true(events("'rank':1,'executor':5,'from':3600013,'to':3600020,'why':'its rank is gone'"));
    assert_true(events("'from':3600200,'to':3601030,'why':'the launch ended'"));
    assert_int_equal(events("'abandoned'"), 2);
}

/* ---- Bad records -------------------------------------------------------------------------------- */

/* It dies `delay` records after it has read `needs` of the `bad` ones; a program also at the end of its
 * input. */
typedef struct kernel {
    uint64_t bad;
    unsigned needs, delay;
    bool is_program;
} kernel;

static uint64_t skipped(const given *of)
{
    uint64_t bits = of->listed;
    for (unsigned i = 0; i < of->order.skips_count; i++)
        bits |= 1ull << of->order.skip[i];
    return bits;
}

static void die_at(given *of, uint32_t record, trm_status status)
{
    send_report(of,
                (trm_report){.status = status, .record = record + 1, .text = "it broke\nand printed this"});
    run_ms(SOON_MS);
}

static void run_kernel(given *of, kernel it)
{
    uint32_t end = of->order.probe ? of->order.end : 64, read = 0, since = 0;
    for (uint32_t i = of->order.first; i < end; i++) {
        read += (it.bad & ~skipped(of)) >> i & 1;
        if (read >= it.needs && (since++ == it.delay || (it.is_program && i + 1 == end))) {
            die_at(of, i, TRM_EKERNEL);
            return;
        }
    }
    succeed(of, 100);
}

static void search(kernel it, uint32_t skips_max)
{
    START("11", .tasks = 1);
    w->spec.skips_max = skips_max;
    while (!map(0)->done)
        run_kernel(map(0), it);
}

static void exactly_the_bad_records_are_skipped(void **state)
{
    static const uint64_t bad[] = {1, 2, 1 << 6, 1 << 13, 1ull << 40, 1 << 3 | 1 << 30};
    static const unsigned delays[] = {0, 1, 2, 9};
    for (EACH(bits, bad))
        for (EACH(delay, delays))
            for (unsigned is_program = 0; is_program < 2; is_program++) {
                unsigned count = (unsigned)__builtin_popcountll(*bits);
                search((kernel){*bits, 1, *delay, is_program}, count);
                assert_end(TRM_EXIT_DONE, "");
                assert_int_equal(skipped(map(0)), *bits);
                assert_int_equal(progress().attempts_failed, 0);
                assert_in_range(w->count, 4, 1 + count * (*delay ? 11 : 3));
                assert_int_equal(w->given[1].to, 1);
                assert_int_equal(job()->task[0].attempt, map(0)->order.attempt);
                assert_int_equal(said("kills the kernel: it broke\n"), is_program || !*delay ? count : 0);
                assert_int_equal(said("kills the kernel later"), is_program || !*delay ? 0 : count);
                assert_false(said("printed this"));
                for (unsigned i = 0; i < w->count; i++)
                    assert_true(w->given[i].forgotten);
            }
    assert_int_equal(events("'event':'skipped'"), 2);
    assert_int_equal(events("'probe'"), w->count - 3);
    search((kernel){7 << 4, 1, 9, true}, 3);
    assert_int_equal(skipped(map(0)), 7 << 4);
}

static void skipped_records_are_limited(void **state)
{
    search((kernel){.bad = 0xffff, .needs = 1}, 16);
    assert_end(TRM_EXIT_DONE, "");
    search((kernel){.bad = 0xf0, .needs = 1}, 3);
    assert_end(TRM_EXIT_FAILED, "record 7 of map task 0 kills the kernel, and 3 records (--skip-bad-records) "
                                "are skipped already: it broke");
    search((kernel){.bad = 0x1ffff, .needs = 1}, 100);
    assert_end(TRM_EXIT_DONE, "");
    search((kernel){.bad = 0x155555555, .needs = 1, .delay = 1}, 100);
    assert_end(TRM_EXIT_DONE, "");
}

/* A script has a letter for each attempt: a digit if it dies at that record, + if it succeeds, k if it dies
 * before any record, e for an I/O error, r if it is returned. */
static void play(const char *script)
{
    for (const char *at = script; *at; at++) {
        assert_false(map(0)->done);
        assert_int_equal(map(0)->order.probe, at > script);
        if (*at == '+')
            succeed(map(0), 100);
        else if (*at <= '9')
            die_at(map(0), (uint32_t)(*at - '0'), TRM_EKERNEL);
        else
            fail_with(map(0), *at == 'k' ? TRM_EKERNEL : *at == 'e' ? TRM_EIO : TRM_AGAIN);
    }
}

static void a_record_is_skipped_only_on_evidence(void **state)
{
    static const struct {
        const char *script;
        uint64_t skips;
    } cases[] = {{"k", 0},          {"0+", 0},    {"5++", 0},       {"55k", 0},
                 {"5k", 0},         {"1+1+1", 0}, {"1+1++", 1},     {"5er5er+", 1 << 5},
                 {"9+11+", 1 << 1}, {"9+0+", 1},  {"9+94+", 1 << 4}};
    for (EACH(c, cases)) {
        START("11", .tasks = 1);
        w->spec.skips_max = 5;
        play(c->script);
        assert_false(map(0)->order.probe || map(0)->done);
        assert_int_equal(skipped(map(0)), c->skips);
        assert_int_equal(progress().attempts_failed, !c->skips);
        assert_int_equal(said("will be run again: it broke"), !c->skips);
        assert_true(c->skips || map(0)->to == 1);
        assert_true(w->given[0].forgotten);
        assert_int_equal(job()->task[0].attempt, c->skips ? map(0)->order.attempt : 0); /* the fence */
    }
}

static void a_trial_skips_known_records_and_the_suspect(void **state)
{
    START("11", .tasks = 1);
    w->spec.skips_max = 5;
    play("55+");
    play("1+1+");
    assert_int_equal(skipped(map(0)), 1 << 5 | 1);
    succeed(map(0), 100);
    w->spec.never_twice = false;
    w->runs[0] = 1;
    assert_between(59000, 61000, progress().speculated);
    assert_int_equal(skipped(map(0)), 1 << 5 | 1); /* so does a speculative attempt */
}

static void a_skipped_record_is_not_suspected_again(void **state)
{
    START("11", .tasks = 1);
    w->spec.skips_max = 5;
    play("00+");
    play("1+1");
    assert_false(map(0)->order.probe);
    assert_int_equal(progress().attempts_failed, 1);
}

static void only_the_kernel_of_a_map_is_searched(void **state)
{
    static const trm_status statuses[] = {TRM_EKERNEL, TRM_ETIMEOUT, TRM_ELIMIT,
                                          TRM_ERECORD, TRM_EIO,      TRM_ENOMEM};
    for (unsigned i = 0; i < COUNT(statuses); i++) {
        START("1", .tasks = 1, .partitions = 1);
        w->spec.skips_max = 1;
        die_at(map(0), 3, statuses[i]);
        assert_int_equal(map(0)->order.probe, i < 4);
    }
    finish_maps();
    die_at(reduce(0), 3, TRM_EKERNEL);
    assert_false(reduce(0)->order.probe);
    START("1", .tasks = 1); /* and only with --skip-bad-records */
    play("5");
    assert_false(map(0)->order.probe);
}

static void trials_are_limited(void **state)
{
    START("1", .tasks = 1);
    w->spec.skips_max = 1;
    for (play("5"); map(0)->order.probe;)
        fail_with(map(0), TRM_EIO);
    assert_int_equal(w->count, 1 + 601 + 1);
    play("5");
    assert_int_equal(progress().attempts_failed, 2);
}

static void a_hung_trial_moves_unless_tasks_have_a_timeout(void **state)
{
    for (unsigned timeout = 0; timeout < 2; timeout++) {
        START("21", .tasks = 2);
        w->spec.skips_max = 1;
        w->spec.never_twice = false;
        w->spec.task_timeout_ms = timeout * 60000;
        succeed(map(1), 1000);
        play("5");
        given *trial = map(0);
        w->runs[1] = 1;
        run_ms(330000);
        assert_false(trial->cancelled);
        run_ms(10700);
        assert_int_equal(trial->cancelled, !timeout);
        assert_true(is_open(map(0), timeout) && !progress().speculated);
        succeed(trial, 100); /* if it was cancelled, it does not advance the search */
        assert_int_equal(map(0)->order.first, timeout ? 0 : 5);
    }
}

static void the_failed_attempt_of_a_search_is_not_taken_for_a_running_one(void **state)
{
    START("1", .tasks = 1);
    w->spec.skips_max = 1;
    peer[0].mute = true;
    join(0, 1);
    play("5");
    say_holds(w, 0, &map(0)->order);
    assert_soon(map(0)->order.probe);
}

static void other_reports_do_not_disturb_a_search(void **state)
{
    START("11", .tasks = 1, .hosts = 1);
    w->spec.skips_max = 1;
    play("5");
    die_at(&(given){.to = 1}, 3, TRM_EKERNEL);
    fail_with(&(given){.order.attempt = 7}, TRM_EIO);
    assert_true(progress().dropped == 2 && w->count == 2);
    send_report(map(0), (trm_report){.status = TRM_EPEER});
    die_at(&w->given[0], 5, TRM_EKERNEL); /* repeated, while the trial is queued */
    run_ms(100);                          /* the pause of the rank that has refused it */
    die_at(map(0), 5, TRM_EKERNEL);
    succeed(map(0), 100);
    assert_true(skipped(map(0)) == 1 << 5 && !map(0)->order.probe && events("'probe'") == 2);
}

static void concurrent_searches_are_limited(void **state)
{
    START("1", .tasks = 4200);
    w->spec.skips_max = 1;
    const trm_report dies = {.status = TRM_EKERNEL, .record = 1};
    for (uint32_t task = 0; task < 4096 + 3; task++) {
        send_report(&(given){.order.task = 2 + task}, dies);
        if (task == 9) /* a late success ends a search */
            send_report(&(given){.order = {.task = 5, .attempt = 1}}, (trm_report){.ended_ms = 100});
    }
    assert_soon(progress().attempts_failed == 2 + 1);
}

static void long_trials_exclude_no_rank(void **state)
{
    for (unsigned begun = 0; begun < 2; begun++) {
        START("55", .tasks = 5);
        w->spec.skips_max = 9;
        w->spec.never_twice = false;
        w->runs[1] = begun * 5;
        succeed(map(4), 100);
        for (uint32_t task = 0; task < 4; task++)
            die_at(map(task), 5, TRM_EKERNEL);
        run_ms(2100);
        assert_false(said("probation"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_failures_of_the_attempt_itself_count),
        cmocka_unit_test(a_task_is_not_requeued_for_ever),
        cmocka_unit_test(a_job_fails_early_if_most_tasks_do),
        cmocka_unit_test(a_failing_job_finishes_and_publishes_the_rest),
        cmocka_unit_test(failures_that_arrive_together_keep_their_messages),
        cmocka_unit_test(a_failing_job_waits_for_the_retries_of_other_tasks),
        cmocka_unit_test(no_retry_is_promised_after_an_interrupt),
        cmocka_unit_test(a_new_master_tries_a_failed_task_once_more),
        cmocka_unit_test(only_the_machine_is_blamed_for_failed_samples),
        cmocka_unit_test(a_sample_is_retried_after_errors_of_the_machine),
        cmocka_unit_test(a_late_report_counts_while_its_task_waits),
        cmocka_unit_test(a_late_success_counts_after_a_later_failure),
        cmocka_unit_test(a_report_must_name_the_rank_and_attempt_that_were_ordered),
        cmocka_unit_test(the_report_of_a_lost_run_does_not_count_again),
        cmocka_unit_test(a_new_master_cancels_what_is_of_no_use),
        cmocka_unit_test(a_held_attempt_of_a_task_that_is_being_committed_is_not_tracked),
        cmocka_unit_test(two_attempts_on_one_rank_are_told_apart),
        cmocka_unit_test(many_reports_are_acknowledged_once_each),
        cmocka_unit_test(printed_text_is_recorded_once_with_its_commit),
        cmocka_unit_test(overlapping_reports_keep_their_texts),
        cmocka_unit_test(abandoned_attempts_are_recorded_as_last_seen),
        cmocka_unit_test(exactly_the_bad_records_are_skipped),
        cmocka_unit_test(skipped_records_are_limited),
        cmocka_unit_test(a_record_is_skipped_only_on_evidence),
        cmocka_unit_test(a_trial_skips_known_records_and_the_suspect),
        cmocka_unit_test(a_skipped_record_is_not_suspected_again),
        cmocka_unit_test(only_the_kernel_of_a_map_is_searched),
        cmocka_unit_test(trials_are_limited),
        cmocka_unit_test(a_hung_trial_moves_unless_tasks_have_a_timeout),
        cmocka_unit_test(the_failed_attempt_of_a_search_is_not_taken_for_a_running_one),
        cmocka_unit_test(other_reports_do_not_disturb_a_search),
        cmocka_unit_test(concurrent_searches_are_limited),
        cmocka_unit_test(long_trials_exclude_no_rank),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
