/* rank/leader, rank/control, rank/drain: one event at a time in a launch of simulated ranks. plane_sim shows
 * that a job ends at last; these show that the first mechanism works, before any timeout or relaunch. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "scheduler/state/state_look.h"
#include "tests/support/fs_mem.h"
#include "tests/support/fs_view.h"
#include "tests/support/one_job.h"
#include "tests/support/sim_worker.h"
#include "tests/support/transport_mem.h"
#include "rank/control.h"
#include "rank/coordinator.h"
#include "rank/drain.h"
#include "rank/leader.h"
#include "rank/leaderless.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define MS TRM_NS_PER_MS
#define RANKS 7u /* with three voters, ranks 3 and 4 learn, and the others have no log */
#define STEP_MS 10u
#define SOON_MS 400u /* some round trips; less than any timeout */
#define TASK_MS 100000u

typedef struct rank {
    trm_platform platform;
    trm_control *control; /* NULL: its process has ended */
    sim_worker *worker;
    trm_fs *view;
    const char *stale; /* paths that contain this fail */
    uint64_t files_ms; /* what background work takes */
    bool frozen, mute; /* mute: only its worker is frozen */
    bool knows;        /* … the job's result, which is `end` */
    trm_end end;
} rank;

static struct {
    trm_spec spec;
    trm_metadata metadata;
    sim_habits habits;
    sim_runs runs;
    trm_transport_net *net;
    trm_fs *fs;
    uint64_t now_ns, seed;
    char said[16384];
    unsigned fail_in; /* calls of calloc by rank 0 until one fails; 0: none will */
    bool may_fail;
    uint32_t coordinator;
} world;
static rank ranks[RANKS];

__typeof__(calloc) __real_calloc, __wrap_calloc;

void *__wrap_calloc(size_t count, size_t bytes)
{
    return world.may_fail && world.fail_in && --world.fail_in == 0 ? NULL : __real_calloc(count, bytes);
}

static uint64_t entropy(void *context)
{
    return ++world.seed * 0x9e3779b97f4a7c15u;
}

static uint64_t disk_ns(void *context)
{
    return MS;
}

static uint64_t files_ns(void *self)
{
    return ((rank *)self)->files_ms * MS;
}

static trm_status refuse(void *context, const char *path)
{
    const rank *self = context;
    return self->stale && strstr(path, self->stale) ? TRM_EIO : TRM_OK;
}

static void receive(void *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                    uint64_t now_ns)
{
    world.may_fail = false;
    sim_worker_receive(((rank *)self)->worker, from, header, body, now_ns);
    world.may_fail = self == ranks;
}

static bool step(void *self, uint64_t now_ns, uint64_t *wake_ns)
{
    world.may_fail = false; /* the turn is over */
    if (!((rank *)self)->mute)
        sim_worker_step(((rank *)self)->worker, now_ns, wake_ns);
    return false;
}

static void set_master(void *self, uint32_t master, uint64_t epoch, uint64_t term)
{
    sim_worker_set_master(((rank *)self)->worker, master, epoch, term);
}

static void leave(void *self, const trm_end *end)
{
    sim_worker_leave(((rank *)self)->worker, end);
}

static bool ended(void *self, trm_end *end)
{
    return sim_worker_ended(((rank *)self)->worker, end);
}

static void meet(void *context, const trm_begin *begin) {}

static void keep_line(void *context, const char *line, size_t len)
{
    size_t at = strlen(world.said);
    snprintf(world.said + at, sizeof world.said - at, "%.*s", (int)len, line);
}

static unsigned times_said(const char *text)
{
    unsigned count = 0;
    for (const char *at = world.said; (at = strstr(at, text)); at++)
        count++;
    return count;
}

static void end_process(uint32_t number)
{
    rank *self = &ranks[number];
    if (!self->control)
        return;
    trm_fs_view_kill(self->view);
    trm_control_destroy(self->control);
    sim_worker_destroy(self->worker);
    trm_background_destroy(self->platform.background, 0);
    trm_fs_view_destroy(self->view);
    trm_transport_net_kill_late(world.net, number);
    self->control = NULL;
}

/* … on a host that all ranks share. */
static void die(uint32_t number)
{
    end_process(number);
    for (uint32_t i = 0; i < RANKS; i++)
        if (ranks[i].control)
            trm_control_rank_dead(ranks[i].control, number, world.now_ns);
}

static void end_launch(void)
{
    for (uint32_t i = 0; i < RANKS; i++)
        end_process(i);
    trm_transport_net_destroy(world.net);
}

static void launch(void)
{
    static const trm_control_worker ops = {receive, step, set_master, leave, ended};
    world.net = trm_transport_net_create(&(trm_transport_net_options){.ranks = RANKS});
    for (uint32_t i = 0; i < RANKS; i++) {
        rank *self = &ranks[i];
        char store[] = {'/', 's', '/', (char)('0' + i), 0};
        trm_fs *fs =
            trm_fs_view_create(&(trm_fs_view_config){.fs = world.fs, .refuse = refuse, .context = self});
        *self = (rank){.platform = {.fs = fs,
                                    .transport = trm_transport_net_rank(world.net, i),
                                    .entropy = entropy,
                                    .disk_ns = disk_ns,
                                    .coordinator = world.coordinator,
                                    .segment_bytes = 16384}};
        sim_worker_config worker = {
            &world.spec, &world.metadata, &world.habits, fs, self->platform.transport, &world.runs,
            "host",      store,           .executors = 1};
        trm_control_config config = {&world.spec, &self->platform, &ops, self, meet, NULL};
        self->view = fs;
        self->worker = sim_worker_create(&worker);
        assert_int_equal(trm_background_create_stepped(&self->platform.background, files_ns, self, NULL),
                         TRM_OK);
        assert_int_equal(trm_control_create(&self->control, &config, NULL), TRM_OK);
    }
}

static void wait_ms(uint64_t ms)
{
    for (uint64_t end_ns = world.now_ns + ms * MS, wake_ns = 0; world.now_ns < end_ns;
         world.now_ns += STEP_MS * MS) {
        trm_transport_net_set_now(world.net, world.now_ns);
        for (rank *self = ranks; self < ranks + RANKS; self++) {
            if (!self->control || self->frozen)
                continue;
            trm_background_turn(self->platform.background, world.now_ns, &wake_ns);
            world.may_fail = self == ranks;
            trm_control_turn(self->control, world.now_ns, world.now_ns / MS, &wake_ns);
            if (!trm_control_is_over(self->control, &self->end))
                continue;
            self->knows = trm_control_knows_end(self->control, &self->end);
            end_process((uint32_t)(self - ranks));
        }
    }
}

/* The condition first holds between two times from now. */
#define AWAIT(condition, from_ms, to_ms)                                                                     \
    do {                                                                                                     \
        uint64_t ms = 0;                                                                                     \
        for (; !(condition) && ms <= (to_ms); ms += STEP_MS)                                                 \
            wait_ms(STEP_MS);                                                                                \
        assert_in_range(ms, from_ms, to_ms);                                                                 \
    } while (0)

/* The rank that runs a master; RANKS: none does. */
static uint32_t leader(void)
{
    uint32_t i = 0;
    while (i < RANKS && !(ranks[i].control && !ranks[i].frozen && trm_control_master(ranks[i].control)))
        i++;
    return i;
}

static uint32_t working(void)
{
    trm_progress progress = {0};
    if (leader() < RANKS)
        trm_master_progress(trm_control_master(ranks[leader()].control), &progress);
    return progress.ranks_alive;
}

static unsigned running(void)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < RANKS; i++)
        count += ranks[i].control != NULL;
    return count;
}

static bool votes(uint32_t number)
{
    return trm_node_is_voter(trm_control_node(ranks[leader()].control), number);
}

static void interrupt(uint32_t number)
{
    trm_control_interrupt(ranks[number].control, world.now_ns);
}

static void assert_end(uint32_t number, uint32_t exit_code, bool knows)
{
    assert_null(ranks[number].control);
    assert_int_equal(ranks[number].end.exit_code, exit_code);
    assert_int_equal(ranks[number].knows, knows);
    assert_int_equal(ranks[number].end.keep_runs, exit_code != TRM_EXIT_DONE);
}

static int setup(void **state)
{
    static char output[] = "/out", state_dir[] = "/out/.trireme";
    memset(&world, 0, sizeof world);
    world.now_ns = TRM_NS_PER_S;
    world.spec = (trm_spec){.output_dir = output,
                            .state_dir = state_dir,
                            .attempts_max = 1,
                            .tasks = 2,
                            .voters = 3,
                            .never_twice = true};
    world.metadata = sim_metadata("job", 1);
    world.metadata.map_only = true;
    one_job(&world.metadata);
    world.habits = (sim_habits){TASK_MS * MS, TASK_MS * MS, .poison_task = UINT32_MAX, .writes_parts = true};
    world.fs = trm_fs_mem_create(1);
    trm_diag_redirect(keep_line, NULL);
    launch();
    return 0;
}

static int teardown(void **state)
{
    end_launch();
    trm_fs_mem_destroy(world.fs);
    sim_runs_close(&world.runs);
    return 0;
}

static void start(void)
{
    AWAIT(working() == RANKS, 0, SOON_MS);
    wait_ms(SOON_MS);
    assert_int_equal(leader(), 0);
}

static void tasks_take_ms(uint64_t ms)
{
    world.habits.task_min_ns = world.habits.task_max_ns = ms * MS;
}

/* ---- Beginning and end ---- */

static void every_rank_learns_the_result(void **state)
{
    tasks_take_ms(1);
    for (unsigned again = 0; again < 2; again++) {
        AWAIT(!running(), 0, 2 * SOON_MS);
        for (uint32_t i = 0; i < RANKS; i++)
            assert_end(i, TRM_EXIT_DONE, true);
        assert_int_equal(times_said("done already"), again);
        end_launch();
        launch();
    }
    assert_int_equal(times_said("warning") + times_said("error") + times_said("resumes"), 0);
}

static void the_first_leader_waits_for_a_silent_rank(void **state)
{
    ranks[6].frozen = true;
    AWAIT(working() == 6, TRM_REGISTRY_MS + TRM_GREET_FIRST_MS,
          TRM_REGISTRY_MS + TRM_GREET_FIRST_MS + SOON_MS);
    ranks[6].frozen = false;
    AWAIT(working() == RANKS, 0, SOON_MS);
}

static void the_first_leader_does_not_wait_for_a_dead_rank(void **state)
{
    die(6);
    AWAIT(working() == 6, 0, TRM_REGISTRY_MS + SOON_MS);
    assert_false(trm_master_rank_lives(trm_control_master(ranks[0].control), 6));
}

static void a_rank_that_registers_and_dies_is_counted_once(void **state)
{
    ranks[6].frozen = true;
    wait_ms(TRM_REGISTRY_MS + SOON_MS);
    die(5);
    AWAIT(leader() == 0, TRM_GREET_FIRST_MS - SOON_MS, TRM_GREET_FIRST_MS);
    assert_false(trm_master_rank_lives(trm_control_master(ranks[0].control), 5));
}

static void ranks_leave_if_rank_0_dies_before_the_launch(void **state)
{
    die(0);
    AWAIT(!running(), TRM_LOST_MS, TRM_LOST_MS + SOON_MS);
    assert_end(6, TRM_EXIT_LAUNCH, false);
}

static void a_resumed_launch_says_so_once_and_removes_old_logs(void **state)
{
    start();
    end_launch();
    launch();
    start();
    assert_int_equal(world.fs->ops->check_owner(world.fs, "/out/.trireme/log/e1.r0", NULL), TRM_ELOST);
    assert_int_equal(world.fs->ops->check_owner(world.fs, "/out/.trireme/log/e2.r0", NULL), TRM_OK);
    die(0);
    wait_ms(2 * SOON_MS);
    assert_int_equal(times_said("launch 2 resumes the job: 0 of 2 map tasks"), 1);
}

/* ---- Deaths ---- */

static void dead_leaders_are_replaced_at_once(void **state)
{
    start();
    for (uint32_t left = RANKS - 1; left >= 2; left--) {
        uint32_t dead = leader();
        for (uint32_t i = 0; i < RANKS; i++) /* its last heartbeats arrive after the news of its death */
            if (i != dead)
                trm_transport_net_cut(world.net, dead, i, world.now_ns + 200 * MS);
        wait_ms(200);
        die(dead);
        AWAIT(working() == left && !votes(dead) && trm_state_in_use("/out", world.fs), 0, 2 * SOON_MS);
        wait_ms(2 * SOON_MS); /* for a learner to be promoted, and another to be added */
    }
}

static void a_death_is_passed_on_to_the_leader(void **state)
{
    start();
    die(4);
    AWAIT(working() == 6, 0, STEP_MS);
    end_process(5);
    trm_control_rank_dead(ranks[6].control, 5, world.now_ns);
    trm_control_rank_doubted(ranks[1].control, 3, world.now_ns); /* wrongly */
    AWAIT(working() == 5, 0, 1000 + SOON_MS);
    wait_ms(2000);
    assert_int_equal(working(), 5);
    end_process(6);
    assert_true(votes(1));
    trm_control_rank_doubted(ranks[1].control, 6, world.now_ns);
    AWAIT(working() == 4, 0, 1000 + SOON_MS);
}

static void the_lock_follows_the_leader(void **state)
{
    start();
    ranks[0].frozen = true;
    AWAIT(working() == 6, 900, 2000 + SOON_MS);
    wait_ms(1000);
    die(0);
    AWAIT(trm_state_in_use("/out", world.fs), STEP_MS, 500 + SOON_MS);
    wait_ms(1000);
    rank *second = &ranks[leader()];
    second->frozen = true;
    AWAIT(working() == 5, 900, 2000 + SOON_MS);
    second->frozen = false;
    wait_ms(1000);
    assert_true(trm_state_in_use("/out", world.fs) && working() == 6);
    assert_int_equal(times_said("no longer keeps"), 0); /* a deposed leader keeps its log */
    assert_true(second != &ranks[leader()]);
    die(leader());
    AWAIT(!trm_state_in_use("/out", world.fs), 0, STEP_MS);
}

static void a_deposed_leader_unlocks_in_the_background(void **state)
{
    start();
    die(0);
    AWAIT(working() == 6 && trm_state_in_use("/out", world.fs), 0, 3000);
    wait_ms(2000);
    rank *second = &ranks[leader()];
    second->frozen = true;
    AWAIT(working() == 5, 900, 2000 + SOON_MS);
    second->files_ms = 300;
    second->frozen = false;
    AWAIT(!trm_state_in_use("/out", world.fs), 250, 300 + SOON_MS);
}

static void launch_with_coordinator(uint32_t number)
{
    end_launch();
    world.coordinator = number;
    launch();
}

static void another_coordinator_leads_at_once_and_passes_the_lock_on(void **state)
{
    launch_with_coordinator(1);
    AWAIT(working() == RANKS, 0, SOON_MS);
    wait_ms(SOON_MS);
    assert_int_equal(leader(), 1);
    end_process(1);
    ranks[2].frozen = true; /* so that rank 0 campaigns first */
    trm_control_rank_dead(ranks[0].control, 1, world.now_ns);
    wait_ms(SOON_MS);
    ranks[2].frozen = false;
    AWAIT(working() == 6, 0, 2000);
    assert_int_equal(leader(), 0);
    AWAIT(trm_state_in_use("/out", world.fs), 0, 1000);
}

static void ranks_leave_if_another_coordinator_dies_before_the_launch(void **state)
{
    launch_with_coordinator(1);
    die(1);
    AWAIT(!running(), TRM_LOST_MS, TRM_LOST_MS + SOON_MS);
}

static void voters_leave_when_no_leader_comes(void **state)
{
    start();
    ranks[0].frozen = ranks[1].frozen = true;
    AWAIT(!ranks[2].control, TRM_LEADERLESS_MS, TRM_LEADERLESS_MS + 2000 + SOON_MS);
    assert_end(2, TRM_EXIT_LAUNCH, false);
    assert_true(times_said("no leader for too long"));
}

/* ---- Leaders that cannot lead ---- */

static void a_leader_that_cannot_read_the_job_makes_way(void **state)
{
    ranks[6].frozen = true;
    wait_ms(TRM_REGISTRY_MS + SOON_MS);
    ranks[0].stale = "plan";
    ranks[6].frozen = false;
    AWAIT(working() == RANKS, 0, 2000 + SOON_MS);
    wait_ms(3000);
    assert_false(votes(0));
    assert_int_equal(times_said("no longer keeps a copy"), 1);
}

static void a_leader_that_cannot_publish_makes_way(void **state)
{
    tasks_take_ms(1000);
    start();
    ranks[0].stale = "part-";
    world.spec.attempts_max = TRM_ATTEMPTS_DEFAULT;
    AWAIT(!running(), 0, 15000);
    assert_end(6, TRM_EXIT_DONE, true);
}

static void the_last_leader_ends_the_job_with_the_reason(void **state)
{
    tasks_take_ms(1000);
    start();
    for (uint32_t i = 0; i < RANKS; i++)
        ranks[i].stale = "_SUCCESS";
    AWAIT(!running(), 0, 60000);
    unsigned know = 0;
    for (uint32_t i = 0; i < RANKS; i++) {
        assert_non_null(strstr(ranks[i].end.text, "_SUCCESS"));
        know += ranks[i].knows;
    }
    assert_true(know);
    assert_int_equal(times_said("are done and kept"), 1);
}

static void a_handover_is_bounded(void **state)
{
    ranks[6].frozen = true;
    world.spec.election_timeout_ms = 60000; /* it stays elected */
    wait_ms(TRM_REGISTRY_MS + SOON_MS);
    ranks[0].stale = "plan";
    ranks[1].frozen = ranks[2].frozen = true;
    AWAIT(!ranks[0].control, 15000, 15000 + TRM_GREET_FIRST_MS);
    assert_true(ranks[0].knows && ranks[0].end.exit_code && ranks[0].end.keep_runs);
    assert_int_equal(times_said("was elected but cannot lead"), 1);
}

static void await_sole_voter(void)
{
    world.spec.voters = 1;
    AWAIT(trm_node_voters(trm_control_node(ranks[0].control)), 0, SOON_MS);
}

static void loading_the_job_is_bounded(void **state)
{
    await_sole_voter();
    world.spec.io_timeout_ms = 1000; /* for one call, but loading takes several */
    ranks[0].files_ms = TASK_MS;
    AWAIT(!ranks[0].control, TRM_FILE_CALL_NOTICE_MS, TRM_FILE_CALL_NOTICE_MS + SOON_MS);
    assert_end(0, TRM_EXIT_LAUNCH, true);
    assert_int_equal(times_said("state directory does not answer"), 1);
}

static void waiting_for_a_worker_is_bounded(void **state)
{
    wait_ms(STEP_MS);
    for (uint32_t i = 0; i < RANKS; i++)
        ranks[i].mute = true;
    await_sole_voter();
    AWAIT(!ranks[0].control, TRM_GREET_NONE_MS, TRM_GREET_NONE_MS + SOON_MS);
    assert_end(0, TRM_EXIT_LAUNCH, true);
    assert_int_equal(times_said("no rank has registered"), 1);
}

static void a_leader_without_executors_says_why(void **state)
{
    wait_ms(STEP_MS);
    for (uint32_t i = 0; i < RANKS; i++) { /* they fail after their first HELLO */
        sim_worker_destroy(ranks[i].worker);
        ranks[i].worker = sim_worker_create(&(sim_worker_config){
            &world.spec, &world.metadata, &world.habits, .transport = ranks[i].platform.transport,
            .runs = &world.runs, .host = "host", .store = "/s", .executors = 1, .hello_status = TRM_EJOB});
    }
    await_sole_voter();
    die(6);
    AWAIT(!ranks[0].control, 0, SOON_MS);
    assert_end(0, TRM_EXIT_REFUSED, true);
}

/* ---- Signals ---- */

static void a_signal_to_one_rank_does_not_stop_the_job(void **state)
{
    start();
    interrupt(6);
    AWAIT(!ranks[6].control, TRM_SIGNAL_WAIT_MS, TRM_SIGNAL_WAIT_MS + SOON_MS);
    assert_end(6, TRM_EXIT_INTERRUPTED, false);
    interrupt(0);
    AWAIT(!ranks[0].control && working() == 5, TRM_ALONE_MS, TRM_ALONE_MS + SOON_MS);
    assert_end(0, TRM_EXIT_INTERRUPTED, false);
}

static void the_successor_is_a_voter_that_stays_and_answers(void **state)
{
    world.spec.voters = 5;
    start();
    ranks[2].frozen = true;
    wait_ms(2500);
    interrupt(0);
    interrupt(1);
    AWAIT(leader() == 3, TRM_ALONE_MS, TRM_ALONE_MS + SOON_MS);
}

static void a_signal_to_most_voters_stops_the_job(void **state)
{
    start();
    interrupt(0);
    interrupt(2);
    trm_transport_net_set_loss(world.net, 1000); /* the first DRAINING */
    wait_ms(STEP_MS);
    trm_transport_net_set_loss(world.net, 0);
    AWAIT(!running(), TRM_DRAINING_AGAIN_MS, TRM_ALONE_MS);
    for (uint32_t i = 0; i < RANKS; i++)
        assert_end(i, TRM_EXIT_INTERRUPTED, true);
    assert_int_equal(times_said("error: interrupted; run the same command"), 1);
}

static void a_dead_voter_does_not_count_as_staying(void **state)
{
    world.spec.voters = 5;
    start();
    die(1);
    die(2);
    interrupt(0);
    AWAIT(!running(), 0, SOON_MS);
    assert_end(0, TRM_EXIT_INTERRUPTED, true);
}

static void the_job_stops_if_the_successor_does_not_take_over(void **state)
{
    start();
    interrupt(0);
    wait_ms(TRM_ALONE_MS - STEP_MS);
    ranks[1].frozen = true;
    AWAIT(!ranks[6].control, TRM_HAND_OVER_MS, TRM_HAND_OVER_MS + SOON_MS);
    AWAIT(!ranks[0].control, 0, 15000);
    assert_end(0, TRM_EXIT_INTERRUPTED, true);
}

static void a_signal_before_the_master_exists_is_not_lost(void **state)
{
    await_sole_voter();
    ranks[0].files_ms = 2 * TRM_SIGNAL_WAIT_MS;
    interrupt(0);
    wait_ms(SOON_MS);
    ranks[0].files_ms = 0;
    AWAIT(!running(), 0, 20000);
    assert_end(0, TRM_EXIT_INTERRUPTED, true);
    assert_end(6, TRM_EXIT_INTERRUPTED, true);
}

static void a_signal_before_the_launch_leaves_no_files(void **state)
{
    ranks[6].frozen = true;
    wait_ms(SOON_MS);
    interrupt(0);
    AWAIT(!ranks[5].control, 0, SOON_MS);
    AWAIT(!ranks[0].control, TRM_REFUSE_WAIT_MS - SOON_MS, TRM_REFUSE_WAIT_MS + SOON_MS);
    assert_true(ranks[0].knows && ranks[0].end.exit_code == TRM_EXIT_INTERRUPTED);
    assert_int_equal(trm_fs_mem_used(world.fs) + times_said("have not registered"), 0);
}

/* ---- Two things at once ---- */

static void a_dead_voter_is_replaced_before_there_is_a_master(void **state)
{
    ranks[6].frozen = true;
    wait_ms(TRM_REGISTRY_MS + SOON_MS);
    die(1);
    die(3);
    wait_ms(2 * SOON_MS);
    die(2);
    AWAIT(trm_node_is_voter(trm_control_node(ranks[0].control), 5), 0, SOON_MS);
    assert_int_equal(leader(), RANKS);
}

static void any_failed_allocation_is_survived_or_reported(void **state)
{
    for (unsigned call = 1; !world.fail_in; call++) {
        teardown(state);
        setup(state);
        tasks_take_ms(1);
        ranks[0].platform.fs = world.fs; /* a view aborts without memory */
        world.fail_in = call;
        for (unsigned s = 0; s < 30 && running(); s++)
            wait_ms(1000);
        bool done = world.fs->ops->check_owner(world.fs, "/out/_SUCCESS", NULL) == TRM_OK;
        if (running() || (!done && !(ranks[6].end.exit_code && times_said("memory"))))
            fail_msg("call %u: %u ranks run, status %u: %s", call, running(), ranks[6].end.exit_code,
                     world.said);
    }
}

static void a_successor_on_a_slow_file_system_takes_the_lock(void **state)
{
    start();
    end_process(0);
    for (uint32_t i = 1; i < 3; i++) /* a doubt is enough for an election */
        trm_control_rank_doubted(ranks[i].control, 0, world.now_ns);
    AWAIT(leader() < RANKS, 0, SOON_MS);
    ranks[leader()].files_ms = 1200;
    AWAIT(trm_state_in_use("/out", world.fs), 1200, 1200 + SOON_MS);
    for (unsigned i = 0; i < 30; i++, wait_ms(100))
        assert_true(trm_state_in_use("/out", world.fs));
}

static void a_master_that_cannot_hand_over_tells_the_ranks_why(void **state)
{
    trm_end why;
    tasks_take_ms(1000);
    world.spec.election_timeout_ms = 60000; /* it stays elected */
    start();
    ranks[0].stale = "_SUCCESS";
    AWAIT(trm_master_is_unable(trm_control_master(ranks[0].control), &why), 0, 15000);
    ranks[1].frozen = ranks[2].frozen = true;
    AWAIT(running() == 2, 15000, 45000);
    assert_end(6, why.exit_code, true);
    assert_int_equal(times_said("elected but cannot lead"), 0);
}

static trm_status write_status;

static trm_status refuse_write(trm_file *file, uint64_t at, const void *bytes, size_t len, trm_err *err)
{
    return trm_err_set(err, write_status, "no writes here");
}

/* The tasks end, and the leader cannot log that. */
static void fail_leaders_writes(trm_status status)
{
    static trm_fs_ops ops;
    ops = *ranks[0].view->ops;
    ops.write_at = refuse_write;
    write_status = status;
    ranks[0].view->ops = &ops;
    ranks[0].mute = true;
}

static void a_master_whose_disk_is_full_hands_over(void **state)
{
    tasks_take_ms(1000);
    start();
    fail_leaders_writes(TRM_ENOSPACE);
    AWAIT(leader() % RANKS != 0, TRM_RELIEVE_MS, TRM_RELIEVE_MS + 1000 + SOON_MS);
}

static void a_master_whose_log_fails_is_followed(void **state)
{
    tasks_take_ms(1000);
    start();
    fail_leaders_writes(TRM_EIO);
    AWAIT(leader() != 0, 0, 1000);
    assert_int_equal(times_said("no longer keeps a copy"), 1);
    AWAIT(leader() < RANKS, 0, 2000 + SOON_MS);
    assert_non_null(ranks[0].control);
}

static void a_master_whose_log_fails_leaves_if_nobody_can_follow(void **state)
{
    tasks_take_ms(3000);
    start();
    ranks[2].frozen = true;
    wait_ms(1500);
    fail_leaders_writes(TRM_EIO);
    AWAIT(!ranks[0].control, 0, 1500);
    assert_end(0, TRM_EXIT_LAUNCH, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_rank_learns_the_result, setup, teardown),
        cmocka_unit_test_setup_teardown(the_first_leader_waits_for_a_silent_rank, setup, teardown),
        cmocka_unit_test_setup_teardown(the_first_leader_does_not_wait_for_a_dead_rank, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rank_that_registers_and_dies_is_counted_once, setup, teardown),
        cmocka_unit_test_setup_teardown(ranks_leave_if_rank_0_dies_before_the_launch, setup, teardown),
        cmocka_unit_test_setup_teardown(a_resumed_launch_says_so_once_and_removes_old_logs, setup, teardown),
        cmocka_unit_test_setup_teardown(dead_leaders_are_replaced_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_death_is_passed_on_to_the_leader, setup, teardown),
        cmocka_unit_test_setup_teardown(the_lock_follows_the_leader, setup, teardown),
        cmocka_unit_test_setup_teardown(a_deposed_leader_unlocks_in_the_background, setup, teardown),
        cmocka_unit_test_setup_teardown(another_coordinator_leads_at_once_and_passes_the_lock_on, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(ranks_leave_if_another_coordinator_dies_before_the_launch, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(voters_leave_when_no_leader_comes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_that_cannot_read_the_job_makes_way, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_that_cannot_publish_makes_way, setup, teardown),
        cmocka_unit_test_setup_teardown(the_last_leader_ends_the_job_with_the_reason, setup, teardown),
        cmocka_unit_test_setup_teardown(a_handover_is_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(loading_the_job_is_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(waiting_for_a_worker_is_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_without_executors_says_why, setup, teardown),
        cmocka_unit_test_setup_teardown(a_signal_to_one_rank_does_not_stop_the_job, setup, teardown),
        cmocka_unit_test_setup_teardown(the_successor_is_a_voter_that_stays_and_answers, setup, teardown),
        cmocka_unit_test_setup_teardown(a_signal_to_most_voters_stops_the_job, setup, teardown),
        cmocka_unit_test_setup_teardown(a_dead_voter_does_not_count_as_staying, setup, teardown),
        cmocka_unit_test_setup_teardown(the_job_stops_if_the_successor_does_not_take_over, setup, teardown),
        cmocka_unit_test_setup_teardown(a_signal_before_the_master_exists_is_not_lost, setup, teardown),
        cmocka_unit_test_setup_teardown(a_signal_before_the_launch_leaves_no_files, setup, teardown),
        cmocka_unit_test_setup_teardown(a_dead_voter_is_replaced_before_there_is_a_master, setup, teardown),
        cmocka_unit_test_setup_teardown(any_failed_allocation_is_survived_or_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(a_successor_on_a_slow_file_system_takes_the_lock, setup, teardown),
        cmocka_unit_test_setup_teardown(a_master_that_cannot_hand_over_tells_the_ranks_why, setup, teardown),
        cmocka_unit_test_setup_teardown(a_master_whose_disk_is_full_hands_over, setup, teardown),
        cmocka_unit_test_setup_teardown(a_master_whose_log_fails_is_followed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_master_whose_log_fails_leaves_if_nobody_can_follow, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
