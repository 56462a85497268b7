/* What the master keeps of a loop, when it saves and restores it, and what a failed checkpoint costs. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/plan.h"
#include "jobs/protocol/transfer.h"
#include "scheduler/master/data/checkpoint_cost.h"
#include "scheduler/master/tasks/time_limit.h"
#include "tests/support/timed_master.h"

#include <errno.h>

#define PARTITIONS 2u
#define REQUESTS_MAX 256u
#define PAYS_MS (TRM_SAVE_WORK_MS_MIN + 100u)
#define STOP_MS 20000u /* before the time limit */

static struct request {
    uint32_t to;
    trm_transfer what;
} requests[REQUESTS_MAX];
static unsigned requests_count, leads_saving;
static trm_metadata program;
static trm_stages_job next_job;
static uint32_t stage_of_round[64], rounds; /* round 0 loads the data set */

static bool takes(uint32_t to, uint8_t type, trm_reader body)
{
    trm_reader in = body;
    trm_leads leads = {0};
    while (type == TRM_WIRE_TRANSFER && trm_reader_left(&in)) {
        assert_true(requests_count < REQUESTS_MAX);
        requests[requests_count].to = to;
        trm_transfer_decode(&requests[requests_count++].what, &in);
    }
    if (type == TRM_WIRE_LEADS)
        trm_leads_decode(&leads, &in);
    leads_saving += leads.is_saving;
    return peer_takes(to, type, body);
}

static const char *dir_of(uint32_t stage)
{
    static char path[128];
    snprintf(path, sizeof path, "%s/" TRM_CHECKPOINT_NAME "/%u", w->spec.state_dir, stage);
    return path;
}

static void answer_last(trm_status status)
{
    trm_writer body = {0};
    struct request one = requests[--requests_count];
    if (!one.what.restores)
        assert_int_equal(trm_fs_make_dirs(w->fs, dir_of(one.what.stage), 0, &(trm_err){0}), TRM_OK);
    trm_transferred_encode(&(trm_transferred){.of = one.what, .status = status, .why.text = "the reason"},
                           &body);
    send_frame(one.to, TRM_WIRE_TRANSFERRED, &body);
}

/* Returns the number of requests. */
static unsigned answer_all(trm_status status)
{
    unsigned count = 0;
    for (; requests_count; count++)
        answer_last(status);
    run_ms(SOON_MS);
    return count;
}

static const trm_table_task *run_of(uint32_t round)
{
    return &job()->task[job()->stages.at[stage_of_round[round]].begin];
}

static bool has_files(uint32_t round)
{
    return w->fs->ops->check_owner(w->fs, dir_of(stage_of_round[round]), NULL) == TRM_OK;
}

/* Finishes all orders but the driver's, and those that follow from them. Returns the number of reduces. */
static unsigned work(void)
{
    unsigned reduces = 0;
    run_ms(10 * SOON_MS);
    for (given *at = w->given; at < w->given + w->count; at++) {
        if (at->kind == TRM_STAGE_DRIVER || !is_open(at, at->to) || w->dead[at->to])
            continue;
        reduces += at->kind == TRM_STAGE_REDUCE;
        succeed(at, 10);
    }
    return reduces;
}

static void ask_for_round(void)
{
    trm_stages stages = {0};
    trm_calls calls = {0};
    trm_writer request = {0};
    next_job.job = rounds > 0;
    next_job.call = (uint16_t)(rounds + 1);
    assert_int_equal(trm_calls_add(&calls, &(trm_call){.job = next_job.job}), TRM_OK);
    assert_true(trm_stages_extend(&stages, &job()->stages));
    assert_true(trm_stages_add(&stages, &w->submission.plan, &program, &next_job, 1));
    stage_of_round[rounds] = stages.count - 1;
    assert_true(trm_stages_add_driver(&stages, stages.count - 1));
    trm_asked_encode(&calls, &stages, job()->stages.count, &request);
    send_report(order_of(w, TRM_STAGE_DRIVER, rounds++),
                (trm_report){.asked = request.data, .asked_len = (uint32_t)request.len});
    trm_writer_close(&request);
    trm_calls_close(&calls);
    trm_stages_close(&stages);
    run_ms(10 * SOON_MS);
}

static void run_rounds(unsigned count)
{
    while (count-- > 0) {
        ask_for_round();
        assert_int_equal(work(), PARTITIONS);
    }
}

/* The second job reduces the data set as it is, and writes it again. */
static void make_loop(void)
{
    program = w->metadata;
    program.job[1].maps[0] = false;
    program.job[1].data_sets = 1;
    trm_stages_truncate(&w->submission.stages, 0);
    trm_stages_add_driver(&w->submission.stages, 0);
}

static void start(shape of)
{
    prepare(2, of);
    if (of.two_jobs)
        make_loop();
    w->takes = takes;
    w->spec.no_checkpoints = false;
    requests_count = leads_saving = rounds = 0;
    register_ranks("11");
}

static void start_loop(uint32_t replicas)
{
    start((shape){.tasks = 2, .partitions = PARTITIONS, .two_jobs = true, .replicas = replicas});
    run_rounds(3);
    assert_int_equal(requests_count, 0);
}

/* Returns the round that the master is saving. */
static uint32_t run_until_it_pays(void)
{
    run_rounds(1);
    for (unsigned ms = 0; !requests_count && ms < 2 * PAYS_MS; ms += 100)
        run_ms(100);
    assert_int_equal(requests_count, PARTITIONS);
    assert_int_equal(requests[0].what.stage, stage_of_round[rounds - 1]);
    return rounds - 1;
}

static uint32_t save_a_round(void)
{
    uint32_t round = run_until_it_pays();
    answer_all(TRM_OK);
    assert_true(run_of(round)->saved && has_files(round));
    return round;
}

static void find_no_scratch(void)
{
    for (unsigned i = 0; i < w->adopting_count; i++) {
        say_recovered(w, &w->adopting[i], NULL, 0);
        run_ms(SOON_MS);
    }
    w->adopting_count = 0;
    run_ms(10 * SOON_MS);
}

static void resume_elsewhere(void)
{
    w->spec.deadline_ns = 0;
    requests_count = 0;
    relaunch("11");
    find_no_scratch();
}

static void limit_time(uint64_t work_ms)
{
    w->spec.deadline_ns = w->now_ns + (work_ms + STOP_MS) * MS;
    w->spec.has_full_time = true;
}

static void a_lost_host_costs_each_dropped_round_once(void **state)
{
    start_loop(1);
    run_rounds(5);
    assert_true(run_of(5)->dropped && !run_of(6)->dropped);
    die(1);
    ask_for_round();
    assert_int_equal(work(), 6 * PARTITIONS + 1 + 1 + PARTITIONS);
    assert_int_equal(job()->calls.answers, 9);
}

static void a_lost_host_costs_only_the_rounds_since_the_checkpoint(void **state)
{
    start_loop(1);
    save_a_round();
    run_rounds(3);
    fail_over("11");
    die(1);
    ask_for_round();
    assert_int_equal(work(), 0);
    assert_int_equal(answer_all(TRM_OK), PARTITIONS);
    assert_int_equal(work(), PARTITIONS + 1 + 1 + PARTITIONS);
    assert_int_equal(events("'event':'restored','count':2"), 1);
}

static void a_round_stays_in_scratch_while_it_is_saved(void **state)
{
    start_loop(1);
    uint32_t round = run_until_it_pays();
    run_rounds(4);
    assert_true(!run_of(round)->dropped && run_of(round + 1)->dropped);
    answer_all(TRM_OK);
    assert_true(run_of(round)->dropped && run_of(round)->saved);
}

static void the_old_checkpoint_stays_until_the_new_one_is_whole(void **state)
{
    start_loop(1);
    uint32_t old = save_a_round(), next = run_until_it_pays();
    answer_last(TRM_OK);
    run_ms(SOON_MS);
    assert_true(has_files(old) && run_of(old)->saved && !run_of(next)->saved);
    answer_all(TRM_OK);
    assert_true(!has_files(old) && !run_of(old)->saved && has_files(next));
}

static void a_failed_checkpoint_warns_once_and_leaves_the_old_one(void **state)
{
    start_loop(1);
    uint32_t old = save_a_round();
    for (unsigned i = 0; i < 2; i++) {
        uint32_t next = run_until_it_pays();
        answer_all(TRM_ENOSPACE);
        assert_true(has_files(old) && run_of(old)->saved && !has_files(next));
        run_ms(PAYS_MS);
        run_rounds(1);
        assert_int_equal(requests_count, 0); /* it waits longer each time */
    }
    assert_int_equal(said("warning: cannot save a checkpoint: the reason"), 1);
}

static void a_rank_that_dies_after_its_copy_leaves_the_old_checkpoint(void **state)
{
    start_loop(1);
    uint32_t old = save_a_round();
    run_until_it_pays();
    assert_int_equal(requests[1].to, 1);
    answer_last(TRM_OK);
    die(1);
    answer_all(TRM_OK);
    assert_true(has_files(old) && run_of(old)->saved);
}

static void an_unanswered_request_is_repeated(void **state)
{
    start_loop(1);
    run_until_it_pays();
    requests_count = 0;
    assert_between(4000, 5200, requests_count == PARTITIONS);
}

static void a_slow_file_server_gets_fewer_checkpoints(void **state)
{
    trm_checkpoint_cost cost = {0};
    const uint64_t weight = 100000000, took_ns = 3 * TRM_NS_PER_S;
    trm_checkpoint_cost_learn(&cost, weight, 1, took_ns);
    assert_int_equal(trm_checkpoint_cost_ns(&cost, 2 * weight, 1), 2 * took_ns);
    assert_false(trm_checkpoint_pays(&cost, took_ns, 20 * took_ns, 0));
    assert_true(trm_checkpoint_pays(&cost, took_ns, 25 * took_ns, 0));
    trm_checkpoint_cost_learn(&cost, weight, 1, 100 * took_ns);
    assert_int_equal(trm_checkpoint_cost_ns(&cost, weight, 1), 4 * took_ns);
}

static void stop_and_resume(void)
{
    start_loop(1);
    ask_for_round();
    trm_master_interrupt(w->master, "stopped");
    run_ms(3 * TRM_MASTER_PULSE_MS);
    assert_true(!is_over() && leads_saving > 0);
    assert_int_equal(answer_all(TRM_OK), PARTITIONS);
    assert_end(TRM_EXIT_INTERRUPTED, "stopped");
    resume_elsewhere();
}

static void a_clean_stop_costs_no_finished_round(void **state)
{
    stop_and_resume();
    assert_int_equal(answer_all(TRM_OK), PARTITIONS);
    assert_int_equal(work(), PARTITIONS);
    assert_int_equal(said("warning"), 0);
}

static void a_damaged_checkpoint_is_computed_again(void **state)
{
    stop_and_resume();
    answer_all(TRM_ECORRUPT);
    assert_int_equal(work(), 4 * PARTITIONS);
    assert_int_equal(said("warning: cannot restore from the checkpoint: the reason"), 1);
}

static void another_rank_restores_what_a_dead_one_was_asked_for(void **state)
{
    stop_and_resume();
    die(1);
    run_ms(200);
    assert_int_equal(answer_all(TRM_OK), PARTITIONS + 1);
    assert_int_equal(work(), PARTITIONS);
}

static void an_unreadable_run_is_restored_only_once(void **state)
{
    start_loop(1);
    uint32_t round = save_a_round(), task = job()->stages.at[stage_of_round[round]].begin;
    lose_run(task);
    assert_int_not_equal(requests[0].to, run_of(round)->rank);
    assert_int_equal(answer_all(TRM_OK), 1);
    lose_run(task);
    assert_int_equal(run_of(round)->state, TRM_TASK_PENDING);
}

static void a_stop_does_not_wait_long_and_keeps_the_old_checkpoint(void **state)
{
    start_loop(1);
    uint32_t old = save_a_round();
    run_rounds(2);
    trm_master_interrupt(w->master, "stopped");
    run_ms(SOON_MS);
    answer_last(TRM_OK);
    assert_between(TRM_SAVE_STOP_MS - 100, TRM_SAVE_STOP_MS + 100, is_over());
    assert_int_equal(said("there was time for 1 of its 2 runs"), 1);
    assert_true(has_files(old) && run_of(old)->saved);
}

static void the_checkpoint_yields_to_a_full_log(void **state)
{
    start_loop(1);
    uint32_t round = save_a_round();
    trm_log_disk_set_full(w->disk, true);
    ask_for_round();
    assert_false(has_files(round));
    run_ms(3000);
    trm_log_disk_set_full(w->disk, false);
    run_ms(200);
    assert_int_equal(work(), PARTITIONS);
    assert_false(run_of(round)->saved);
    assert_int_equal(said("warning: removing the checkpoint"), 1);
}

static void a_launch_that_can_keep_nothing_does_not_ask_for_another(void **state)
{
    for (unsigned can_save = 0; can_save < 2; can_save++) {
        start_loop(1);
        w->spec.no_checkpoints = true;
        ask_for_round();
        limit_time(100);
        run_ms(200);
        assert_end(TRM_EXIT_INTERRUPTED, "time limit"); /* scratch may last */
        w->spec.no_checkpoints = false;
        resume_elsewhere();
        finish_maps();
        limit_time(100);
        run_ms(200);
        assert_int_equal(answer_all(can_save ? TRM_OK : TRM_ENOSPACE), 2);
        if (can_save)
            assert_end(TRM_EXIT_INTERRUPTED, "time limit");
        else
            assert_end(TRM_EXIT_FAILED, "the next would get no further");
    }
}

static void every_ending_saves_maps_that_are_worth_it(void **state)
{
    enum { NONE, SIGNAL, FAILURE, ENDINGS };
    for (unsigned ending = NONE; ending < ENDINGS; ending++) {
        start((shape){.tasks = 40, .partitions = 1});
        finish_maps();
        assert_int_equal(requests_count, 0);
        if (ending == SIGNAL)
            trm_master_interrupt(w->master, "stopped");
        if (ending == FAILURE)
            fail_with(order_of(w, TRM_STAGE_REDUCE, 0), TRM_EREFUSED);
        run_ms(ending == NONE ? PAYS_MS : 100);
        assert_int_equal(answer_all(TRM_OK), 40);
        assert_true(job()->task[39].saved && is_over() == (ending != NONE));
    }
    assert_false(trm_checkpoint_pays_at_stop(60000 * MS, 10000 * MS));
}

/* At the assumed rate, this run takes ten seconds. */
static void large_runs_are_saved_ahead_of_the_time_limit(void **state)
{
    start((shape){.tasks = 2, .partitions = PARTITIONS});
    limit_time(100000);
    send_report(map(0), (trm_report){.output[0] = {2000000000, 1, 0, 0}});
    assert_between(84000, 87000, requests_count == 1);
    assert_false(is_over());
}

static void another_rank_restores_what_one_has_no_room_for(void **state)
{
    stop_and_resume();
    assert_int_equal(requests[1].to, 1);
    answer_last(TRM_ENOSPACE);
    run_ms(200);
    assert_true(requests_count == 2 && requests[1].to == 0);
    answer_all(TRM_OK);
    assert_int_equal(work(), PARTITIONS);
}

static void full_scratch_everywhere_fails_the_job_and_keeps_the_checkpoint(void **state)
{
    stop_and_resume();
    answer_all(TRM_ENOSPACE);
    assert_end(TRM_EXIT_LAUNCH, "no host has room to restore");
    assert_true(has_files(2) && run_of(2)->saved);
}

static void a_run_that_no_rank_can_read_is_computed_again(void **state)
{
    stop_and_resume();
    answer_all(TRM_EIO);
    answer_all(TRM_EIO);
    assert_int_equal(work(), 4 * PARTITIONS);
}

static void a_launch_that_only_restores_does_not_ask_for_another(void **state)
{
    stop_and_resume();
    limit_time(100);
    run_ms(200);
    assert_end(TRM_EXIT_FAILED, "the next would get no further");
}

static void the_checkpoint_yields_only_to_tasks_on_its_own_disk(void **state)
{
    for (unsigned i = 0; i < 4; i++) {
        bool is_same = i % 2;
        start_loop(1);
        uint32_t round = save_a_round();
        ask_for_round();
        trm_spec before = w->spec;
        w->spec.state_dir = "/dev";
        w->spec.scratch_dir = is_same ? "/dev/." : "/proc";
        given *order = &w->given[w->count - 1 - i / 2];
        fail_with(order, TRM_ENOSPACE);
        run_ms(10 * SOON_MS);
        assert_int_equal(run_of(round)->saved, !is_same || order->to != 0);
        w->spec = before;
    }
}

static void a_lost_data_set_keeps_the_checkpoint_that_it_comes_from(void **state)
{
    start_loop(1);
    uint32_t old = save_a_round();
    run_rounds(4);
    die(1);
    trm_master_interrupt(w->master, "stopped");
    run_ms(SOON_MS);
    assert_int_equal(answer_all(TRM_OK), 1);
    assert_true(is_over() && has_files(old) && run_of(old)->saved);
    assert_int_equal(said("warning: the last checkpoint is incomplete: some of its data is lost"), 1);
}

static void a_stop_says_that_all_is_saved_already(void **state)
{
    start_loop(1);
    save_a_round();
    trm_master_interrupt(w->master, "stopped");
    run_ms(SOON_MS);
    assert_end(TRM_EXIT_INTERRUPTED, "stopped");
    assert_int_equal(said("saved a checkpoint"), 1);
}

static void a_loop_does_not_stake_its_launch_on_an_assumed_speed(void **state)
{
    trm_checkpoint_cost cost = {0};
    const uint64_t weight = 100000000, second = TRM_NS_PER_S;
    trm_checkpoint_deadline deadline = {.worked_ns = 200 * second, .left_ns = 15 * second, .needs_all = true};
    assert_true(trm_checkpoint_is_urgent(&cost, second, &deadline));
    trm_checkpoint_cost_learn(&cost, weight, 1, second);
    assert_false(trm_checkpoint_is_urgent(&cost, second, &deadline));
    trm_checkpoint_cost_learn(&cost, weight, 1, 100 * second);
    deadline.left_ns = 150 * second;
    assert_true(trm_checkpoint_is_urgent(&cost, trm_checkpoint_cost_ns(&cost, weight, 1), &deadline));
}

static void copy_all(void)
{
    for (unsigned i = 0; i < w->asked_count; i++) {
        say_copied(w, &w->asked[i], 1, TRM_OK);
        run_ms(1);
    }
    w->asked_count = 0;
}

static void with_replicas_a_lost_host_costs_no_round(void **state)
{
    start_loop(2);
    copy_all();
    die(1);
    run_rounds(1);
}

static bool is_kept(uint32_t round)
{
    return trm_table_is_live(run_of(round), w->replica.table.epoch);
}

static void a_replicated_round_stays_until_a_later_one_is_replicated(void **state)
{
    start_loop(2);
    copy_all();
    run_rounds(1);
    copy_all();
    run_rounds(5);
    assert_true(!is_kept(2) && is_kept(3) && is_kept(4) && !is_kept(5));
    copy_all();
    run_rounds(1);
    assert_true(!is_kept(3) && is_kept(4));
}

static void a_full_quota_costs_the_checkpoint_only_if_checkpoints_are_off(void **state)
{
    start_loop(1);
    uint32_t round = save_a_round();
    trm_log_disk_exceed_quota(w->disk);
    ask_for_round();
    run_ms(3000);
    assert_true(has_files(round) && run_of(round)->saved);
    w->spec.no_checkpoints = true;
    run_ms(200);
    assert_false(has_files(round));
}

static void a_task_that_exceeds_a_quota_keeps_the_checkpoint(void **state)
{
    start_loop(1);
    uint32_t round = save_a_round();
    ask_for_round();
    trm_spec before = w->spec;
    w->spec.state_dir = w->spec.scratch_dir = "/dev";
    given *order = &w->given[w->count - 1];
    if (order->to != 0) /* only the leader's host can share the checkpoint's disk */
        order--;
    send_report(order, (trm_report){.status = TRM_ENOSPACE, .is_over_quota = true});
    run_ms(10 * SOON_MS);
    w->spec = before;
    assert_true(run_of(round)->saved);
}

/* Leaves the requests to other ranks unanswered. */
static void answer_rank(uint32_t rank, trm_status status)
{
    for (unsigned i = requests_count; i-- > 0;) {
        struct request one = requests[i];
        if (one.to != rank)
            continue;
        requests[i] = requests[requests_count - 1];
        requests[requests_count - 1] = one;
        answer_last(status);
    }
    run_ms(SOON_MS);
}

static const trm_table_task *finish_on(uint32_t rank)
{
    given *order = oldest(rank);
    succeed(order, 100000);
    return &job()->task[order->order.task];
}

static void a_bad_run_costs_no_other_run(void **state)
{
    static const trm_status faults[] = {TRM_ELOST, TRM_ECORRUPT, TRM_EIO};
    for (EACH(fault, faults)) {
        for (unsigned stops = 0; stops < 2; stops++) {
            start((shape){.tasks = 8, .partitions = 1});
            const trm_table_task *sound = finish_on(0), *bad = finish_on(1);
            finish_on(1);
            if (stops)
                trm_master_interrupt(w->master, "stopped");
            run_ms(PAYS_MS + TRM_PULSE_MS);
            answer_rank(1, *fault);
            assert_int_equal(bad->state == TRM_TASK_PENDING, !stops && *fault != TRM_EIO);
            answer_rank(0, TRM_OK);
            assert_true(sound->saved && !bad->saved);
            assert_int_equal(said("warning"), 1);
        }
    }
}

static void the_replica_of_a_bad_run_is_saved(void **state)
{
    start((shape){.tasks = 8, .partitions = 1, .replicas = 2});
    const trm_table_task *run = finish_on(1);
    run_ms(PAYS_MS + TRM_PULSE_MS);
    copy_all();
    answer_rank(1, TRM_ECORRUPT);
    run_ms(PAYS_MS + TRM_PULSE_MS);
    answer_rank(0, TRM_OK);
    assert_true(run->saved && progress().outputs_lost == 0);
}

static void a_rank_that_is_slow_or_absent_holds_back_no_other(void **state)
{
    enum { SLOW, SLOW_AT_STOP, ABSENT, WAYS };
    for (unsigned way = SLOW; way < WAYS; way++) {
        start((shape){.tasks = 8, .partitions = 1});
        ptrdiff_t first_task = finish_on(0) - job()->task, late_task = finish_on(1) - job()->task;
        if (way == ABSENT)
            fail_over("10"); /* the new master has a table of its own */
        const trm_table_task *first = &job()->task[first_task], *late = &job()->task[late_task];
        run_ms(PAYS_MS + TRM_PULSE_MS);
        answer_rank(0, TRM_OK);
        run_ms(PAYS_MS);
        assert_true(first->saved);
        const trm_table_task *second = finish_on(0);
        if (way == SLOW_AT_STOP)
            trm_master_interrupt(w->master, "stopped");
        run_ms(PAYS_MS);
        answer_rank(0, TRM_OK);
        run_ms(PAYS_MS);
        assert_true(second->saved && !late->saved);
        answer_rank(1, TRM_OK);
        assert_int_equal(late->saved, way != ABSENT);
    }
}

static void a_loop_keeps_one_whole_checkpoint_and_the_latest_part(void **state)
{
    start_loop(1);
    uint32_t old = save_a_round(), part[2];
    for (EACH(round, part)) {
        run_rounds(2);
        *round = run_until_it_pays();
        answer_last(TRM_EIO);
        answer_all(TRM_OK);
        assert_true(has_files(old) && run_of(old)->saved && has_files(*round));
    }
    assert_false(has_files(part[0]));
    save_a_round();
    assert_false(has_files(old) || has_files(part[1]));
}

static void a_full_disk_takes_back_the_copies_of_a_slow_checkpoint(void **state)
{
    start_loop(1);
    uint32_t old = save_a_round(), next = run_until_it_pays();
    answer_rank(run_of(next)->rank, TRM_OK);
    run_ms(PAYS_MS);
    assert_true(run_of(next)->saved);
    answer_all(TRM_ENOSPACE);
    assert_true(has_files(old) && run_of(old)->saved && !has_files(next) && !run_of(next)->saved);
}

static void the_checkpoint_does_not_yield_to_a_fetch_on_another_host(void **state)
{
    static const char *const texts[] = {"cannot write /out/part", "cannot write /scratch/1/f0"};
    for (unsigned is_scratch = 0; is_scratch < 2; is_scratch++) {
        start((shape){.tasks = 2, .partitions = 4});
        finish_maps();
        run_ms(PAYS_MS + TRM_PULSE_MS);
        answer_all(TRM_OK);
        trm_spec before = w->spec;
        w->spec.state_dir = w->spec.output_dir = w->spec.scratch_dir = "/dev";
        send_report(oldest(1), (trm_report){.status = TRM_ENOSPACE, .text = texts[is_scratch]});
        run_ms(10 * SOON_MS);
        w->spec = before;
        assert_int_equal(job()->task[0].saved, is_scratch);
    }
}

static void only_a_failure_of_the_kernel_may_be_a_bad_record(void **state)
{
    for (unsigned is_kernel = 0; is_kernel < 2; is_kernel++) {
        start((shape){.tasks = 2, .partitions = 1});
        w->spec.attempts_max = 1;
        fail_with(map(0), is_kernel ? TRM_EKERNEL : TRM_EIO);
        assert_int_equal(progress().may_have_bad_record, is_kernel);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_host_costs_each_dropped_round_once),
        cmocka_unit_test(a_lost_host_costs_only_the_rounds_since_the_checkpoint),
        cmocka_unit_test(a_round_stays_in_scratch_while_it_is_saved),
        cmocka_unit_test(the_old_checkpoint_stays_until_the_new_one_is_whole),
        cmocka_unit_test(a_failed_checkpoint_warns_once_and_leaves_the_old_one),
        cmocka_unit_test(a_rank_that_dies_after_its_copy_leaves_the_old_checkpoint),
        cmocka_unit_test(an_unanswered_request_is_repeated),
        cmocka_unit_test(a_slow_file_server_gets_fewer_checkpoints),
        cmocka_unit_test(a_clean_stop_costs_no_finished_round),
        cmocka_unit_test(a_damaged_checkpoint_is_computed_again),
        cmocka_unit_test(another_rank_restores_what_a_dead_one_was_asked_for),
        cmocka_unit_test(an_unreadable_run_is_restored_only_once),
        cmocka_unit_test(a_stop_does_not_wait_long_and_keeps_the_old_checkpoint),
        cmocka_unit_test(the_checkpoint_yields_to_a_full_log),
        cmocka_unit_test(a_launch_that_can_keep_nothing_does_not_ask_for_another),
        cmocka_unit_test(every_ending_saves_maps_that_are_worth_it),
        cmocka_unit_test(large_runs_are_saved_ahead_of_the_time_limit),
        cmocka_unit_test(another_rank_restores_what_one_has_no_room_for),
        cmocka_unit_test(full_scratch_everywhere_fails_the_job_and_keeps_the_checkpoint),
        cmocka_unit_test(a_run_that_no_rank_can_read_is_computed_again),
        cmocka_unit_test(a_launch_that_only_restores_does_not_ask_for_another),
        cmocka_unit_test(the_checkpoint_yields_only_to_tasks_on_its_own_disk),
        cmocka_unit_test(a_lost_data_set_keeps_the_checkpoint_that_it_comes_from),
        cmocka_unit_test(a_stop_says_that_all_is_saved_already),
        cmocka_unit_test(a_loop_does_not_stake_its_launch_on_an_assumed_speed),
        cmocka_unit_test(with_replicas_a_lost_host_costs_no_round),
        cmocka_unit_test(a_replicated_round_stays_until_a_later_one_is_replicated),
        cmocka_unit_test(a_task_that_exceeds_a_quota_keeps_the_checkpoint),
        cmocka_unit_test(a_full_quota_costs_the_checkpoint_only_if_checkpoints_are_off),
        cmocka_unit_test(a_bad_run_costs_no_other_run),
        cmocka_unit_test(the_replica_of_a_bad_run_is_saved),
        cmocka_unit_test(a_rank_that_is_slow_or_absent_holds_back_no_other),
        cmocka_unit_test(a_loop_keeps_one_whole_checkpoint_and_the_latest_part),
        cmocka_unit_test(a_full_disk_takes_back_the_copies_of_a_slow_checkpoint),
        cmocka_unit_test(the_checkpoint_does_not_yield_to_a_fetch_on_another_host),
        cmocka_unit_test(only_a_failure_of_the_kernel_may_be_a_bad_record),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
