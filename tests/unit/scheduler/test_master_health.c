/* scheduler/master/ranks/ranks, stalls: when a rank is given up, excluded and used again, and what it is
 * told. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/timed_master.h"

/* ---- Lost ranks --------------------------------------------------------------------------------- */

static void suspect(uint32_t from, uint32_t rank)
{
    trm_writer body = {0};
    trm_put_u32(&body, rank);
    send_frame(from, TRM_WIRE_GONE, &body);
}

static void lose_executors(uint32_t rank)
{
    become_unfit(rank, TRM_ELAUNCH);
    become_unfit(rank, TRM_ELAUNCH);
}

static void load_another_kernel(uint32_t rank)
{
    w->metadata.name[0] ^= 1;
    join(rank, 1);
    w->metadata.name[0] ^= 1;
}

static void stop_answering(uint32_t rank)
{
    peer[rank].mute = true;
    join(rank, 1);
    assert_between(19900, 20300, said("does not answer"));
}

static void a_rank_that_stops_loses_its_tasks(void **state)
{
    static const struct {
        void (*stop)(uint32_t rank);
        bool serves;
        const char *message, *event;
    } cases[] = {
        {die, false, "rank 1 on host1 is gone", "its process is gone"},
        {leave, false, "rank 1 on host1 has left", "its rank has left"},
        {fall_silent, false, "rank 1 on host1 has been silent for 10 s", "it is silent"},
        {lose_executors, true, "rank 1 on host1 cannot run tasks: trouble on rank 1", "'rank_unfit'"},
        {load_another_kernel, true, "it loaded a different kernel", "'rank_unfit'"},
        {stop_answering, true, "rank 1 on host1 gets no more tasks", "'rank_excluded'"}};
    for (EACH(c, cases)) {
        START("11", .tasks = 3, .partitions = 8);
        finish_maps();
        w->runs[1] = 1;
        run_ms(TRM_PULSE_MS);
        unsigned orders = peer[1].got[TRM_WIRE_ORDER];
        c->stop(1);
        assert_int_equal(maps_ordered(), 3 + !c->serves);
        assert_int_equal(lives(1), c->serves);
        while (oldest(0))
            succeed(oldest(0), 100);
        assert_end(TRM_EXIT_DONE, "");
        assert_int_equal(peer[1].got[TRM_WIRE_ORDER], orders);
        assert_int_equal(progress().attempts_failed, 0);
        assert_int_equal(said(c->message), 1);
        assert_int_equal(events(c->event), 1);
        assert_int_equal(events("'abandoned'"), 1); /* its second reduce had not begun */
    }
}

static void a_rank_is_lost_once_and_its_progress_with_it(void **state)
{
    static void (*const ways[])(uint32_t) = {die, leave, fall_silent};
    for (EACH(first, ways))
        for (unsigned second = 0; second < 2; second++) {
            START("11", .tasks = 8, .partitions = 1);
            peer[0].pulse.bytes_in = 30;
            peer[1].pulse.bytes_in = 500;
            run_ms(TRM_PULSE_MS);
            (*first)(1);
            assert_int_equal(progress().bytes_in, 30);
            ways[second](1);
            join(1, 1);
            assert_int_equal(said("rank 1"), 1);
            assert_int_equal(progress().ranks_alive, 1);
        }
}

static void a_rank_that_returns_is_told_what_it_missed(void **state)
{
    START("11", .tasks = 9, .partitions = 2);
    succeed(map(0), 100);
    suspect(0, 1);
    w->dead[1] = true;
    assert_between(900, 1300, said("rank 1 on host1 is gone"));
    succeed(map(1), 100);
    assert_int_equal(w->told, 2 + 1);
    come_back(1);
    assert_int_equal(w->told, 3 + 2);
    assert_int_equal(peer[1].got[TRM_WIRE_SETUP], 2);
    assert_int_equal(peer[1].got[TRM_WIRE_ORDER], 2);
    assert_true(said("rank 1 on host1 is responding again") && events("'rank_back'"));
    suspect(1, 1);
    fall_silent(1); /* it has its full time again */
}

static void a_rank_that_returns_has_its_full_time_to_answer(void **state)
{
    START("11", .tasks = 9);
    peer[1].mute = true;
    join(1, 1);
    fall_silent(1);
    run_ms(15000);
    come_back(1);
    assert_between(19900, 20300, said("does not answer"));
    run_ms(25000);
    assert_int_equal(said("does not answer"), 1);
    peer[1].mute = false;
    assert_soon(peer[1].got[TRM_WIRE_ORDER] == 2);
    assert_true(said("in use again: it answers") && events("'rank_back'") == 2);
}

static void an_unfit_rank_stays_unfit(void **state)
{
    START("11", .tasks = 9);
    lose_executors(1);
    join(1, 1);
    fall_silent(1);
    come_back(1);
    assert_int_equal(progress().ranks_alive, 1);
    assert_int_equal(peer[1].got[TRM_WIRE_ORDER], 1);
}

static void a_rank_that_never_registers_is_given_up(void **state)
{
    START("1000", .tasks = 9);
    suspect(0, 2);
    assert_between(900, 1300, !lives(2));
    leave(3);
    join(3, 1);
    assert_between(28500, 29000, said("rank 1 has not registered within 30 s"));
    come_back(1); /* a pulse does not say how many executors it has */
    assert_false(lives(1) || lives(3) || lives(4));
    join(1, 2);
    assert_int_equal(in_hand(1), 4);
    fail_over("1000");
    assert_between(9900, 10300, said("rank 1 has not answered the new leader within 10 s"));
    assert_int_equal(events("'pid':101,'executors':0,'why':'it never registered'"), 1);
    assert_int_equal(events("'rank_ready'"), 3);
    assert_int_equal(said("rank 1 has not registered"), 1);
}

static void a_suspended_master_blames_nobody(void **state)
{
    START("111", .tasks = 3);
    w->spec.never_twice = false;
    succeed(map(0), 100);
    peer[2].mute = true;
    join(2, 1);
    w->now_ns += 60000 * MS;
    assert_between(900, 1300, progress().speculated);
    assert_string_equal(messages, "");
    assert_between(18500, 19100, said("does not answer"));
}

static void silence_is_noticed_without_any_frame(void **state)
{
    START("1", .tasks = 1);
    uint64_t since_ns = w->now_ns;
    for (uint64_t wake_ns; wake_ns = step_until_idle(), lives(0);)
        w->now_ns = wake_ns;
    assert_in_range((w->now_ns - since_ns) / MS, 9900, 10250);
}

static void the_last_rank_ends_the_job_with_the_best_reason(void **state)
{
    static const struct {
        trm_status status[2]; /* TRM_OK: it dies */
        uint32_t exit_code, state;
        const char *why;
    } cases[] = {{{TRM_OK, TRM_OK}, TRM_EXIT_LAUNCH, TRM_JOB_RUNNING, "no usable rank is left"},
                 {{TRM_OK, TRM_EINPUT}, TRM_EXIT_REFUSED, TRM_JOB_RUNNING, "trouble on rank 1"},
                 {{TRM_ENOMEM, TRM_EIO}, TRM_EXIT_LAUNCH, TRM_JOB_RUNNING, "trouble on rank 0"},
                 {{TRM_ENOMEM, TRM_EJOB}, TRM_EXIT_REFUSED, TRM_JOB_FAILED, "trouble on rank 1"},
                 {{TRM_EUSAGE, TRM_EJOB}, TRM_EXIT_USAGE, TRM_JOB_FAILED, "trouble on rank 0"}};
    for (EACH(c, cases))
        for (unsigned early = 0; early < 2; early++) {
            prepare(2, (shape){.tasks = 4});
            trm_log_disk_set_full(w->disk, early); /* the job cannot begin */
            register_ranks("10");
            for (uint32_t rank = 0; rank < 2; rank++) {
                assert_false(is_over());
                c->status[rank] ? become_unfit(rank, c->status[rank]) : die(rank);
            }
            assert_int_equal(w->end.exit_code, c->exit_code);
            assert_string_equal(w->end.text, c->why);
            assert_true(early || job()->state == c->state);
        }
    START("1", .tasks = 4);
    leave(0);
    assert_true(has_ended() && said("the job stops here: no usable rank is left"));
}

static void an_excluded_rank_that_has_died_is_no_last_resort(void **state)
{
    for (unsigned mute = 0; mute < 2; mute++) {
        START("11", .tasks = 30);
        succeed(map(0), 100);
        peer[1].pulse.running = mute; /* or else it keeps losing its orders */
        while (!said("gets no more tasks"))
            mute ? stop_answering(1) : run_ms(1000);
        die(1);
        die(0);
        assert_string_equal(w->end.text, "no usable rank is left");
        assert_false(said("in use again"));
    }
}

static void a_rank_that_dies_is_sent_nothing_that_was_queued(void **state)
{
    START("11", .tasks = 9, .partitions = 1);
    w->full = 1 + 1;
    succeed(oldest(1), 100);
    join(1, 1);
    die(1);
    w->full = 0;
    assert_true(step_until_idle() > w->now_ns + 100 * MS);
    succeed(map(0), 100);
    say_lost(w, 1, &w->outputs[0]); /* nor is it believed */
    suspect(0, 2);
    assert_int_equal(progress().dropped, 2);
}

/* ---- SETUP and heartbeats ----------------------------------------------------------------------- */

static void setup_names_the_stores_of_the_same_host(void **state)
{
    static trm_setup setup;
    START("1101", .tasks = 1, .hosts = 2);
    join(2, 1);
    assert_int_equal(peer[0].got[TRM_WIRE_SETUP], 2);
    assert_int_equal(peer[1].got[TRM_WIRE_SETUP], 1);
    assert_int_equal(events("'rank':2,'host':'host0','pid':102,'executors':1"), 1);
    assert_int_equal(trm_table_member(&w->replica.table, 1, 2)->pid, 102);
    for (unsigned masters = 0; masters < 2; masters++) {
        trm_reader in;
        setup = (trm_setup){.plan_crc = w->submission.identity.plan_crc,
                            .received.stages = masters ? 0 : w->submission.stages.count};
        assert_true(masters ||
                    trm_stages_extend(&setup.stages, &w->submission.stages)); /* from the first SETUP */
        trm_reader_init(&in, peer[0].setup, peer[0].setup_len);
        assert_int_equal(trm_setup_decode(&setup, &in), TRM_OK);
        assert_int_equal(setup.plan_crc, w->submission.identity.plan_crc);
        assert_true(setup.ranks == 4 && setup.hosts == 2 && setup.peers_count == 2);
        assert_true(setup.peers[0].rank == 0 && setup.peers[1].rank == 2);
        assert_string_equal(setup.peers[1].run_store, "/scratch/2");
        trm_setup_close(&setup);
        fail_over("1000"); /* the log knows the others */
    }
    assert_int_equal(w->replica.table.refused, 0);
}

static void setup_is_repeated_until_it_is_answered(void **state)
{
    START("10", .tasks = 9, .partitions = 1);
    succeed(map(0), 100);
    run_ms(3000);
    peer[1].mute = true;
    peer[1].refuses = TRM_WIRE_SETUP;
    join(1, 1);
    say_resync(w, 1);
    run_ms(SOON_MS);
    assert_false(peer[1].got[TRM_WIRE_OUTPUTS]);
    assert_true(step_until_idle() <= w->now_ns + MS);
    peer[1].refuses = 0;
    assert_soon(peer[1].got[TRM_WIRE_SETUP] && peer[1].got[TRM_WIRE_OUTPUTS]);
    trm_writer body = {0};
    trm_resync_encode(&(trm_resync){.last = false}, &body);
    send_frame(1, TRM_WIRE_RESYNC, &body);
    assert_between(4900, 5300, peer[1].got[TRM_WIRE_SETUP] > 1);
    peer[1].mute = false;
    assert_soon(in_hand(1));
    run_ms(30000);
    assert_int_equal(peer[1].got[TRM_WIRE_SETUP], 2);
    stop_answering(1); /* timed from the new request */
    peer[0].refuses = TRM_WIRE_SETUP;
    join(0, 1);
    assert_true(step_until_idle() <= w->now_ns + MS);
}

static void ranks_are_not_blamed_for_a_late_start(void **state)
{
    prepare(2, (shape){.tasks = 4});
    trm_log_disk_set_full(w->disk, true);
    peer[1].mute = true;
    register_ranks("11");
    run_ms(30000);
    trm_log_disk_set_full(w->disk, false);
    assert_between(19900, 20400, said("does not answer"));
    assert_int_equal(events("'rank_ready'"), 2);
}

static void heartbeats_go_to_every_rank_that_has_not_left(void **state)
{
    START("1101", .tasks = 1);
    leave(3);
    w->dead[1] = true;
    run_ms(15000);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(peer[i].got[TRM_WIRE_LEADS], i < 3 ? 16 : 1);
}

static bool is_odd(void *context, uint32_t rank)
{
    return rank % 2;
}

static bool expect_odd_voters(uint32_t to, uint8_t type, trm_reader body)
{
    trm_leads leads;
    trm_leads_decode(&leads, &body);
    assert_true(leads.voters == 2 && leads.voter[0] == 1 && leads.voter[1] == 3);
    return ++peer[to].got[type];
}

static void heartbeats_name_the_voters_and_are_on_time(void **state)
{
    START("00000", .tasks = 1);
    w->is_voter = is_odd;
    w->takes = expect_odd_voters;
    follow(w);
    assert_between(999, 1001, peer[4].got[TRM_WIRE_LEADS] == 3);
}

static void a_queue_that_stays_full_is_tested_with_setup(void **state)
{
    START("11", .tasks = 1);
    for (unsigned i = 0; i < 3; i++) {
        w->full = 1 + 1;
        run_ms(i < 2 ? 3000 : 7000);
        w->full = 0;
        run_ms(7000);
        assert_int_equal(peer[1].got[TRM_WIRE_SETUP], 1 + (i == 2));
    }
}

static void a_new_master_waits_briefly_for_held_attempts(void **state)
{
    for (unsigned how = 0; how < 4; how++) {
        START("11", .tasks = 4);
        peer[1].mute = how > 0;
        fail_over(how ? "11" : "10");
        if (how < 2) {
            assert_between(470, 490, w->count > 4);
            continue;
        }
        assert_int_equal(w->count, 4);
        how == 2 ? die(1) : say_resync(w, 1);
        run_ms(SOON_MS);
        assert_true(w->count > 4);
    }
}

/* ---- Refusals and failures ---------------------------------------------------------------------- */

static void refuse(unsigned times)
{
    while (times--) {
        fail_with(oldest(1), TRM_EPEER);
        fail_with(oldest(1), TRM_EPEER); /* in the same pause */
        assert_between(89, 92, in_hand(1));
    }
}

static void a_rank_that_keeps_refusing_orders_is_unfit(void **state)
{
    START("11", .tasks = 200);
    refuse(30);
    fall_silent(1);
    for (given *at; (at = oldest(1));)
        at->done = true;
    come_back(1);
    refuse(49);
    fail_with(oldest(1), TRM_EPEER);
    assert_true(said("rank 1 on host1 cannot run tasks: it broke"));
    assert_int_equal(progress().attempts_failed, 0);
}

static bool is_excluded(void)
{
    return said("rank 1 on host1 gets no more tasks") > said("rank 1 on host1 is in use again");
}

static void one_bad_task_excludes_no_rank(void **state)
{
    START("11", .tasks = 3);
    w->spec.attempts_max = 30;
    succeed(map(0), 100);
    succeed(map(1), 100);
    for (unsigned i = 0; i < 20; i++)
        fail_with(map(2), TRM_EIO);
    assert_int_equal(progress().attempts_failed, 20);
    assert_false(said("probation"));
}

/* ---- Stalls ------------------------------------------------------------------------------------- */

/* Returns whether rank 1 was sent the locations of the runs again. */
static bool pulses(unsigned count, trm_pulse pulse)
{
    unsigned before = peer[1].got[TRM_WIRE_OUTPUTS];
    peer[1].pulse = pulse;
    run_ms(count * TRM_PULSE_MS - SOON_MS);
    run_ms(SOON_MS);
    return peer[1].got[TRM_WIRE_OUTPUTS] > before;
}

#define assert_told_after(count, pulse) assert_true(!pulses((count)-1, pulse) && pulses(1, pulse))

static const trm_pulse idle, waiting = {.queued = 1}, working = {.running = 1, .queued = 1};

static void an_idle_rank_with_tasks_has_lost_them(void **state)
{
    START("11", .tasks = 9, .partitions = 1);
    succeed(map(0), 100);
    assert_false(pulses(24, idle) || pulses(60, waiting) || pulses(24, idle));
    succeed(oldest(1), 100);
    for (unsigned i = 1; i <= 3; i++) {
        given *lost = oldest(1);
        assert_told_after(25, idle);
        assert_int_equal(said("rank 1 on host1 has lost its task assignments: 2 tasks"), i);
        assert_int_equal(peer[1].got[TRM_WIRE_SETUP], 1 + i);
        assert_int_equal(is_excluded(), i == 3);
        assert_true(i == 3 || !is_open(lost, 1));
    }
    assert_false(pulses(60, idle)); /* it has none now */
}

/* The master ignores reports then, so their attempts stay assigned. */
static void ranks_may_be_idle_while_the_job_ends(void **state)
{
    START("11", .tasks = 4);
    trm_master_interrupt(w->master, "stopped");
    pulses(40, idle);
    assert_string_equal(messages, "");
}

static void reduces_that_get_no_input_move_to_another_rank(void **state)
{
    for (unsigned alone = 0; alone < 2; alone++) {
        START("11", .tasks = 1, .partitions = 2);
        finish_maps();
        if (alone)
            lose_executors(0);
        given *stuck = reduce(1);
        assert_false(pulses(49, waiting) || pulses(60, working));
        assert_told_after(50, waiting);
        const trm_pulse fetched = {.queued = 1, .fetched_bytes = 1};
        assert_told_after(1 + 50, fetched); /* progress resets the back-off */
        assert_told_after(100, fetched);
        assert_false(is_excluded());
        assert_told_after(200, fetched);
        assert_int_equal(said("gets no more tasks: its reduces get no input"), !alone);
        assert_int_equal(is_open(stuck, 1), alone);
        assert_int_equal(pulses(50, fetched), alone);
    }
}

static void reduces_may_wait_for_what_the_master_owes_them(void **state)
{
    START("11", .tasks = 1, .partitions = 2);
    finish_maps();
    lose_run(0);
    pulses(360, waiting);
    peer[1].refuses = TRM_WIRE_OUTPUTS;
    finish_maps();
    for (unsigned i = 0; i < 360; i++)
        say_pulse_of(w, 1, &waiting);
    assert_false(is_excluded());
}

static void a_rank_that_returns_is_not_stalled(void **state)
{
    START("11", .tasks = 9, .partitions = 1);
    succeed(map(0), 100);
    pulses(60, idle);
    fall_silent(1);
    come_back(1);
    pulses(60, idle);
    assert_false(is_excluded());
}

/* ---- Hung file calls ---------------------------------------------------------------------------- */

static void block(uint32_t rank, uint32_t task)
{
    w->blocked_task = task;
    peer[rank].pulse.blocked = true;
    run_ms(2 * TRM_PULSE_MS);
}

static void a_blocked_rank_has_no_tasks_until_its_call_returns(void **state)
{
    START("11", .tasks = 40);
    given *hung = oldest(1);
    unsigned orders = peer[1].got[TRM_WIRE_ORDER];
    assert_int_equal(in_hand(1), 2);
    block(1, hung->order.task);
    assert_true(oldest(1) == hung && in_hand(1) == 1 && peer[1].got[TRM_WIRE_CANCEL] == 1);
    while (map(hung->number) == hung)
        succeed(oldest(0), 100);
    run_ms(2 * TRM_IO_TIMEOUT_MS_DEFAULT); /* the log is idle, not stuck */
    assert_int_equal(said("rank 1 on host1 gets no more tasks: a call hangs"), 1);
    assert_true(!is_over() && peer[1].got[TRM_WIRE_ORDER] == orders && progress().attempts_failed == 0);
    peer[1].pulse.blocked = false;
    run_ms(2 * TRM_PULSE_MS);
    assert_int_equal(said("rank 1 on host1 is in use again"), 1);
    assert_true(peer[1].got[TRM_WIRE_SETUP] == 2 && peer[1].got[TRM_WIRE_ORDER] > orders);
}

static void the_job_stops_when_all_ranks_are_blocked(void **state)
{
    START("11", .tasks = 9);
    block(1, UINT32_MAX);
    assert_false(is_over());
    block(0, UINT32_MAX);
    assert_end(TRM_EXIT_LAUNCH, "rank 0 on host0: a call hangs (--io-timeout");
    assert_true(w->end.keep_runs);
}

static void the_job_stops_when_a_task_has_hung_too_often(void **state)
{
    START("11111111", .tasks = 40);
    w->spec.attempts_max = 2;
    uint32_t done = map(0)->order.task, task = map(1)->order.task, other = map(2)->order.task;
    succeed(map(0), 100);
    block(1, done);
    block(2, done);
    block(3, task);
    peer[3].pulse.blocked = false; /* it was only slow, or --task-timeout has killed it */
    block(4, other);
    assert_false(is_over());
    block(5, task);
    assert_end(TRM_EXIT_LAUNCH,
               "has hung in all its attempts, the last time on rank 5 (host5): a call hangs");
}

static void a_mute_rank_that_is_blocked_is_excluded_once(void **state)
{
    START("11", .tasks = 9);
    stop_answering(1);
    block(1, UINT32_MAX);
    run_ms(5000);
    assert_int_equal(said("gets no more tasks"), 1);
}

static void the_job_stops_when_a_hung_call_holds_up_the_log(void **state)
{
    START("11", .tasks = 9);
    run_ms(5000);
    trm_log_disk_set_hung(w->disk, true);
    succeed(map(0), 100);
    block(1, UINT32_MAX);
    assert_between(TRM_IO_TIMEOUT_MS_DEFAULT + 1000, TRM_IO_TIMEOUT_MS_DEFAULT + 3000, is_over());
    run_ms(SOON_MS);
    assert_end(TRM_EXIT_LAUNCH, "log cannot be written: rank 1 on host1: a call hangs");
}

static void a_log_that_has_run_ahead_is_stuck_only_if_its_disk_hangs(void **state)
{
    for (int hangs = 0; hangs < 2; hangs++) {
        START("11", .tasks = 9);
        run_ms(5000);
        trm_log_disk_fall_behind(w->disk);
        trm_log_disk_set_hung(w->disk, hangs);
        block(1, UINT32_MAX);
        run_ms(TRM_IO_TIMEOUT_MS_DEFAULT + 3000);
        assert_int_equal(is_over(), hangs);
    }
}

static bool is_below_three(void *context, uint32_t rank)
{
    return rank < 3;
}

static void only_a_voter_is_blamed_for_a_log_that_hangs(void **state)
{
    prepare(4, (shape){.tasks = 9});
    w->is_voter = is_below_three;
    fail_over("1111");
    trm_log_disk_set_hung(w->disk, true);
    succeed(map(0), 100);
    block(3, UINT32_MAX);
    run_ms(TRM_IO_TIMEOUT_MS_DEFAULT + 3000);
    assert_false(is_over());
    block(2, UINT32_MAX);
    run_ms(1000);
    assert_end(TRM_EXIT_LAUNCH, "log cannot be written: rank 2 on host2: a call hangs");
}

static void healthy_voters_take_over_from_a_leader_whose_log_hangs(void **state)
{
    for (uint32_t also = 2; also < 4; also++) { /* a second blocked rank: a voter, or none */
        prepare(4, (shape){.tasks = 9});
        w->is_voter = is_below_three;
        w->may_be_followed = true;
        fail_over("1111");
        trm_log_disk_set_hung(w->disk, true);
        succeed(map(0), 100);
        block(w->leader, UINT32_MAX);
        block(also, UINT32_MAX);
        run_ms(TRM_IO_TIMEOUT_MS_DEFAULT + 3000);
        assert_int_equal(trm_master_deposed(w->master, NULL), also == 3);
        assert_int_equal(is_over(), also == 2);
    }
}

/* ---- Bad disks and slow input --------------------------------------------------------------------- */

static void damaged_scratch_is_not_the_kernels_fault(void **state)
{
    START("1", .tasks = 1, .partitions = 1);
    finish_maps();
    while (oldest(0))
        fail_with(oldest(0), TRM_ECORRUPT);
    assert_end(TRM_EXIT_LAUNCH, "failed 4 times");
}

static void a_log_that_lags_but_commits_is_not_stuck(void **state)
{
    START("11", .tasks = 40);
    w->spec.attempts_max = 20;
    block(1, UINT32_MAX);
    trm_log_disk_set_delay(w->disk, 25000 * MS);
    for (unsigned i = 0; i < 8; i++) { /* a new command before the last one is committed */
        fail_with(oldest(0), TRM_EIO);
        run_ms(15000);
    }
    assert_false(is_over());
}

static void a_slow_or_full_log_is_waited_for(void **state)
{
    for (int full = 0; full < 2; full++) {
        START("11", .tasks = 9);
        trm_log_disk_set_hung(w->disk, true);
        succeed(map(0), 100);
        trm_log_disk_set_full(w->disk, full);
        peer[1].pulse.blocked = full;
        run_ms(2 * TRM_IO_TIMEOUT_MS_DEFAULT);
        assert_false(is_over());
    }
}

/* Reduce 0 has read 2 MiB in 100 ms, and its rank is idle. Returns reduce 1. */
static given *begin_last_reduce(void)
{
    START("11", .tasks = 2, .partitions = 2);
    w->spec.never_twice = false;
    finish_maps();
    run_ms(SOON_MS);
    send_report(reduce(0), (trm_report){.started_ms = 7000,
                                        .ended_ms = 7100,
                                        .counters.value[TRM_COUNTER_SHUFFLE_REMOTE_BYTES] = 2u << 20});
    assert_int_not_equal(reduce(0)->to, reduce(1)->to);
    return reduce(1);
}

static void a_reduce_is_not_speculated_while_its_input_arrives(void **state)
{
    given *last = begin_last_reduce();
    w->runs[last->to] = 0;
    for (unsigned i = 0; i < 20; i++) {
        peer[last->to].pulse.fetched_bytes += 1000;
        run_ms(500);
    }
    assert_between(4000, 6000, progress().speculated);
}

static void a_large_reduce_has_more_time(void **state)
{
    given *last = begin_last_reduce();
    w->runs[last->to] = 1;
    last->run_bytes = 100u << 20;
    assert_between(9500, 11000, progress().speculated);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rank_that_stops_loses_its_tasks),
        cmocka_unit_test(a_rank_is_lost_once_and_its_progress_with_it),
        cmocka_unit_test(a_rank_that_returns_is_told_what_it_missed),
        cmocka_unit_test(a_rank_that_returns_has_its_full_time_to_answer),
        cmocka_unit_test(an_unfit_rank_stays_unfit),
        cmocka_unit_test(a_reduce_is_not_speculated_while_its_input_arrives),
        cmocka_unit_test(a_large_reduce_has_more_time),
        cmocka_unit_test(a_rank_that_never_registers_is_given_up),
        cmocka_unit_test(a_suspended_master_blames_nobody),
        cmocka_unit_test(silence_is_noticed_without_any_frame),
        cmocka_unit_test(the_last_rank_ends_the_job_with_the_best_reason),
        cmocka_unit_test(an_excluded_rank_that_has_died_is_no_last_resort),
        cmocka_unit_test(a_rank_that_dies_is_sent_nothing_that_was_queued),
        cmocka_unit_test(setup_names_the_stores_of_the_same_host),
        cmocka_unit_test(setup_is_repeated_until_it_is_answered),
        cmocka_unit_test(ranks_are_not_blamed_for_a_late_start),
        cmocka_unit_test(heartbeats_go_to_every_rank_that_has_not_left),
        cmocka_unit_test(heartbeats_name_the_voters_and_are_on_time),
        cmocka_unit_test(a_queue_that_stays_full_is_tested_with_setup),
        cmocka_unit_test(a_new_master_waits_briefly_for_held_attempts),
        cmocka_unit_test(a_rank_that_keeps_refusing_orders_is_unfit),
        cmocka_unit_test(one_bad_task_excludes_no_rank),
        cmocka_unit_test(an_idle_rank_with_tasks_has_lost_them),
        cmocka_unit_test(ranks_may_be_idle_while_the_job_ends),
        cmocka_unit_test(reduces_that_get_no_input_move_to_another_rank),
        cmocka_unit_test(reduces_may_wait_for_what_the_master_owes_them),
        cmocka_unit_test(a_rank_that_returns_is_not_stalled),
        cmocka_unit_test(a_blocked_rank_has_no_tasks_until_its_call_returns),
        cmocka_unit_test(the_job_stops_when_all_ranks_are_blocked),
        cmocka_unit_test(the_job_stops_when_a_task_has_hung_too_often),
        cmocka_unit_test(a_mute_rank_that_is_blocked_is_excluded_once),
        cmocka_unit_test(the_job_stops_when_a_hung_call_holds_up_the_log),
        cmocka_unit_test(a_log_that_has_run_ahead_is_stuck_only_if_its_disk_hangs),
        cmocka_unit_test(only_a_voter_is_blamed_for_a_log_that_hangs),
        cmocka_unit_test(healthy_voters_take_over_from_a_leader_whose_log_hangs),
        cmocka_unit_test(damaged_scratch_is_not_the_kernels_fault),
        cmocka_unit_test(a_log_that_lags_but_commits_is_not_stuck),
        cmocka_unit_test(a_slow_or_full_log_is_waited_for),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
