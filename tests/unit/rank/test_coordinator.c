/* rank/coordinator, rank/preparation: what rank 0 tells the ranks before there is a leader, and how long it
 * waits. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/replog/replog_raft.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "tests/support/fs_mem.h"
#include "tests/support/sim_tasks.h"
#include "rank/coordinator.h"
#include "rank/idle_cores.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define RANKS 5u
#define STEP_MS 50u
#define SOON_MS 600u
#define LIMIT_MS 600000u

static trm_fs *fs;
static struct {
    trm_spec spec;
    trm_transport transport;
    trm_platform platform;
    trm_coordinator *coordinator;
    trm_hello hello[RANKS];
    uint64_t now_ms, files_ms;
    bool full[RANKS]; /* its queue */
    unsigned sent[RANKS][TRM_WIRE_TYPE_MAX + 1];
    trm_begin begin[RANKS]; /* the last that each rank got, and its epoch */
    uint64_t epoch[RANKS];
    trm_end end;
    char said[TRM_TEXT_BYTES_MAX]; /* last */
    unsigned lines;
    uint32_t successor;
} world;

static trm_status send(trm_transport *self, uint32_t to, const void *bytes, size_t len)
{
    trm_wire_header header;
    trm_reader body;
    if (world.full[to])
        return TRM_AGAIN;
    assert_int_equal(trm_wire_open(bytes, len, &header, &body), TRM_OK);
    world.sent[to][header.type]++;
    world.epoch[to] = header.epoch;
    if (header.type == TRM_WIRE_BEGIN)
        trm_begin_decode(&world.begin[to], &body);
    if (header.type == TRM_WIRE_END)
        trm_end_decode(&world.end, &body);
    return TRM_OK;
}

static uint64_t entropy(void *context)
{
    static uint64_t count;
    return ++count;
}

static uint64_t files_ns(void *context)
{
    return world.files_ms * TRM_NS_PER_MS;
}

static void keep_line(void *context, const char *line, size_t len)
{
    snprintf(world.said, sizeof world.said, "%.*s", (int)len, line);
    world.lines++;
}

static void end_launch(void)
{
    trm_coordinator_destroy(world.coordinator);
    trm_background_destroy(world.platform.background, 0);
    memset(&world, 0, sizeof world);
    assert_false(trm_state_in_use("/out", fs));
}

/* Ranks 0, 1 and 2 share a host, and so do the others. */
static void launch(void)
{
    static char output[] = "/out", state[] = "/out/.trireme";
    static const trm_transport_ops ops = {.send = send};
    end_launch();
    world.spec = (trm_spec){.output_dir = output, .state_dir = state, .tasks = 1, .voters = 1};
    world.transport = (trm_transport){.ops = &ops, .ranks = RANKS};
    world.platform = (trm_platform){.fs = fs, .transport = &world.transport, .entropy = entropy};
    world.now_ms = 1000;
    for (uint32_t i = 0; i < RANKS; i++)
        world.hello[i] = (trm_hello){.host = {i < 3 ? 'a' : 'b'},
                                     .pid = 100 + i,
                                     .executors = 1 + i,
                                     .metadata = sim_metadata("job", 2)};
    assert_int_equal(trm_background_create_stepped(&world.platform.background, files_ns, NULL, NULL), TRM_OK);
    assert_int_equal(trm_coordinator_create(&world.coordinator, &world.spec, &world.platform, NULL), TRM_OK);
}

static int setup(void **state)
{
    trm_diag_redirect(keep_line, NULL);
    fs = trm_fs_mem_create(1);
    launch();
    return 0;
}

static int teardown(void **state)
{
    end_launch();
    trm_fs_mem_destroy(fs);
    return 0;
}

/* `ranks`: a digit for each. */
static void hear(trm_wire_type type, const char *ranks)
{
    for (; *ranks; ranks++) {
        uint32_t from = (uint32_t)(*ranks - '0');
        trm_writer body = {0};
        trm_reader in;
        trm_hello_encode(&world.hello[from], &body);
        trm_reader_init(&in, body.data, body.len);
        trm_coordinator_receive(world.coordinator, from, &(trm_wire_header){.type = (uint8_t)type}, &in,
                                world.now_ms * TRM_NS_PER_MS);
        trm_writer_close(&body);
    }
}

static void step(void)
{
    const trm_begin *own;
    uint64_t wake_ns = 0, now_ns = (world.now_ms += STEP_MS) * TRM_NS_PER_MS;
    trm_background_turn(world.platform.background, now_ns, &wake_ns);
    trm_coordinator_step(world.coordinator, now_ns, &wake_ns);
    if (trm_coordinator_begun(world.coordinator, &world.epoch[0], &own))
        world.begin[0] = *own;
}

/* The ranks repeat their HELLO until the launch has begun or is refused. Returns how long that took. */
static uint64_t decide(const char *ranks, uint64_t limit_ms)
{
    uint64_t ms = 0;
    for (; !world.epoch[0] && !world.end.text[0] && ms < limit_ms; ms += STEP_MS) {
        if (ms % 2000 == 0)
            hear(TRM_WIRE_HELLO, ranks);
        step();
    }
    return ms;
}

static void assert_begins(uint64_t epoch)
{
    decide("01234", SOON_MS);
    assert_string_equal(world.end.text, "");
    assert_int_equal(world.epoch[0], epoch);
}

static void assert_refused(uint32_t exit_code, const char *why)
{
    decide("01234", SOON_MS);
    if (world.end.exit_code != exit_code || !strstr(world.end.text, why) ||
        !strstr(world.said, world.end.text))
        fail_msg("status %u, '%s'; not %u, '%s'", world.end.exit_code, world.end.text, exit_code, why);
}

static void assert_neighbours(uint32_t rank, const char *ranks)
{
    assert_int_equal(world.begin[rank].neighbours, strlen(ranks));
    for (uint32_t i = 0; ranks[i]; i++) {
        assert_int_equal(world.begin[rank].neighbour[i].rank, ranks[i] - '0');
        assert_int_equal(world.begin[rank].neighbour[i].pid, 100 + ranks[i] - '0');
    }
}

static void ranks_on_its_host_can_watch_rank_0_early(void **state)
{
    decide("13", SOON_MS);
    world.full[1] = true;
    decide("0", SOON_MS);
    world.full[1] = false;
    decide("", SOON_MS);
    assert_neighbours(1, "0");
    decide("2", SOON_MS);
    assert_neighbours(2, "01");
    for (uint32_t i = 0; i < RANKS; i++)
        assert_int_equal(world.sent[i][TRM_WIRE_BEGIN], i == 1 || i == 2);
}

static void begin_reaches_every_rank_before_rank_0(void **state)
{
    trm_raft_members members;
    trm_submission job;
    world.spec.voters = 0;
    world.hello[1].status = TRM_ELAUNCH;
    world.full[4] = true;
    assert_int_equal(decide("01234", SOON_MS), SOON_MS);
    world.full[4] = false;
    assert_int_equal(decide("", SOON_MS), STEP_MS);
    assert_true(world.epoch[4] == 1 && trm_state_in_use("/out", fs) && !world.lines);
    assert_neighbours(0, "12");
    assert_neighbours(2, "01");
    assert_neighbours(4, "3");
    assert_int_equal(
        trm_raft_members_decode(&members, world.begin[4].members, world.begin[4].members_len, NULL), TRM_OK);
    assert_true(members.count == 4 && !trm_raft_members_find(&members, 1) &&
                world.begin[4].voters_wanted == 3);
    assert_int_equal(trm_state_dir_submission(&job, &world.spec, &world.hello[0].metadata, fs, NULL), TRM_OK);
    assert_int_equal(job.plan.partitions, 1 + 3 + 4 + 5);
    trm_submission_close(&job);
    for (unsigned sent = 2; sent < 4; sent++) { /* it was lost */
        hear(TRM_WIRE_HELLO, "033");
        step();
        assert_int_equal(world.sent[3][TRM_WIRE_BEGIN], sent);
    }
    assert_int_equal(world.sent[4][TRM_WIRE_BEGIN], 1);
    world.epoch[0] = 0;
    assert_int_equal(decide("", SOON_MS), SOON_MS); /* its own is not repeated */
}

static void a_cap_on_tasks_names_its_option(void **state)
{
    trm_idle_cores_hint(&world.spec, &(trm_plan){.tasks = 30, .partitions = 4}, 99);
    assert_int_equal(world.lines, 0);
    trm_idle_cores_hint(&world.spec, &(trm_plan){.tasks = 30, .are_maps_capped = true}, 99);
    assert_true(strstr(world.said, "30 map tasks for 99 executors") && strstr(world.said, "--split-size"));
    trm_idle_cores_hint(&world.spec, &(trm_plan){.partitions = 4, .are_partitions_capped = true}, 99);
    assert_true(strstr(world.said, "4 partitions for 99 executors") && strstr(world.said, "--partitions"));
}

static void voters_are_spread_over_hosts(void **state)
{
    trm_raft_members members;
    world.spec.voters = 3;
    assert_begins(1);
    assert_int_equal(
        trm_raft_members_decode(&members, world.begin[0].members, world.begin[0].members_len, NULL), TRM_OK);
    assert_true(members.member[3].voter && !members.member[2].voter);
}

/* As where MPI takes an interface that leads nowhere for the way to the other host. */
static void ranks_that_are_not_heard_are_not_waited_for(void **state)
{
    assert_in_range(decide("", LIMIT_MS), TRM_REGISTRY_FIRST_MS, TRM_REGISTRY_FIRST_MS + SOON_MS);
    assert_refused(TRM_EXIT_LAUNCH, "no rank has working executors");
    launch();
    hear(TRM_WIRE_PULSE, "24");
    assert_in_range(decide("013", LIMIT_MS), TRM_REGISTRY_MS, TRM_REGISTRY_MS + SOON_MS);
    assert_non_null(
        strstr(world.said, "2 of 5 ranks have not registered, and the job begins without them: 2, 4."));
    assert_neighbours(0, "1");
    assert_neighbours(2, "");
}

static void a_refusal_is_repeated_until_all_have_answered(void **state)
{
    trm_end end;
    for (uint32_t i = 0; i < RANKS; i++)
        world.hello[i] = (trm_hello){.status = TRM_EJOB, .text = "no kernel"};
    world.full[4] = true;
    assert_refused(TRM_EXIT_REFUSED, "no kernel");
    world.full[4] = false;
    hear(TRM_WIRE_HELLO, "3");
    hear(TRM_WIRE_BYE, "0123");
    step();
    for (uint32_t i = 0; i < RANKS; i++)
        assert_int_equal(world.sent[i][TRM_WIRE_END], 1 + (i == 3));
    assert_true(trm_coordinator_is_refusing(world.coordinator));
    assert_false(trm_coordinator_ended(world.coordinator, &end));
    assert_string_equal(world.end.text, "no kernel"); /* no rank is to blame */
    hear(TRM_WIRE_HELLO, "4");
    step();
    assert_int_equal(world.sent[4][TRM_WIRE_END], 2);
    hear(TRM_WIRE_BYE, "4");
    step();
    assert_true(trm_coordinator_ended(world.coordinator, &end) && end.exit_code == TRM_EXIT_REFUSED);
}

static void only_installed_kernels_may_differ(void **state)
{
    static char path[] = "./job";
    for (unsigned own = 0; own < 2; own++, launch()) {
        world.spec.own_program = own;
        world.spec.kernel_name = own ? NULL : path;
        world.hello[3].metadata.kernel_crc = world.hello[4].metadata.kernel_crc = 1;
        assert_refused(TRM_EXIT_REFUSED, "rank 0 (on a) and rank 3 (on b) have loaded different kernels");
    }
    world.spec.kernel_name = path + 2;
    world.hello[3].metadata.kernel_crc = 1;
    assert_begins(1);
}

static void several_outputs_need_a_directory(void **state)
{
    world.spec.result = world.spec.output_dir;
    assert_refused(TRM_EXIT_USAGE, "has 2 outputs");
}

static void a_full_disk_leaves_nothing_behind(void **state)
{
    for (unsigned writes = 0; !world.epoch[0]; writes++) {
        launch();
        trm_fs_mem_fail(fs, TRM_FS_MEM_WRITE, writes, UINT64_MAX, TRM_ENOSPACE);
        assert_true(decide("01234", SOON_MS) < SOON_MS);
        assert_true(world.epoch[0] ||
                    (world.end.exit_code && fs->ops->check_owner(fs, "/out", NULL) == TRM_ELOST));
    }
}

static void damaged_state_is_refused_and_kept(void **state)
{
    static const char *const files[] = {"/out/.trireme/log/epoch-1", "/out/.trireme/plan",
                                        "/out/.trireme/identity"};
    assert_begins(1);
    launch();
    assert_int_equal(trm_fs_remove_tree(fs, "/out/.trireme/log/e1.r0", NULL), TRM_OK);
    assert_refused(TRM_EXIT_REFUSED, "a majority is needed");
    for (unsigned i = 0; i < 3; i++) {
        launch();
        assert_int_equal(fs->ops->check_owner(fs, files[i], NULL), TRM_OK);
        assert_int_equal(trm_fs_write_whole(fs, files[i], "damage", 6, 0, NULL), TRM_OK);
        assert_refused(TRM_EXIT_REFUSED, "");
    }
}

static void send_nothing(void *context, uint32_t to, const void *bytes, size_t len) {}

static void the_previous_launch_is_waited_for(void **state)
{
    trm_replog *log;
    trm_file *lock;
    trm_err err;
    trm_replog_raft_config old = {
        .fs = fs, .dir = "/out/.trireme/log/e1.r0", .disk_ns = files_ns, .send = send_nothing};
    assert_begins(1);
    launch();
    assert_int_equal(trm_state_dir_hold(&lock, &world.spec, fs, &err), TRM_OK);
    assert_refused(TRM_EXIT_LAUNCH, ""); /* but not one that still has its rank 0 */
    fs->ops->close(lock);
    launch();
    assert_int_equal(trm_replog_raft_open(&log, &old, 1, &err), TRM_OK);
    assert_in_range(decide("01234", LIMIT_MS), TRM_FENCED_WAIT_MS, TRM_FENCED_WAIT_MS + SOON_MS);
    assert_refused(TRM_EXIT_LAUNCH, "");
    assert_int_equal(world.lines, 2);
    assert_true(world.sent[4][TRM_WIRE_LEADS] >= TRM_FENCED_WAIT_MS / TRM_SIGN_MS);
    launch();
    decide("01234", SOON_MS);
    trm_coordinator_interrupt(world.coordinator, "stop");
    assert_refused(TRM_EXIT_INTERRUPTED, "stop");
    launch();
    decide("01234", SOON_MS);
    trm_replog_close(log);
    trm_fs_mem_fail(fs, TRM_FS_MEM_LIST, 0, 2, TRM_EIO); /* this may pass, too */
    decide("", 5 * SOON_MS);
    assert_begins(2);
}

static void a_signal_ends_a_running_preparation(void **state)
{
    world.files_ms = 2 * STEP_MS;
    decide("01234", STEP_MS);
    trm_coordinator_interrupt(world.coordinator, "stop");
    assert_refused(TRM_EXIT_INTERRUPTED, "stop");
    assert_int_equal(trm_fs_mem_used(fs), 0);
}

static void a_file_system_that_does_not_answer_ends_the_launch(void **state)
{
    world.files_ms = 10 * LIMIT_MS;
    decide("01234", TRM_IO_TIMEOUT_MS_DEFAULT - SOON_MS);
    assert_int_equal(world.sent[4][TRM_WIRE_LEADS], TRM_IO_TIMEOUT_MS_DEFAULT / TRM_SIGN_MS);
    trm_blocking("stat", NULL); /* so far it was only slow */
    step();
    world.now_ms += LIMIT_MS; /* a suspension counts as a second */
    assert_in_range(decide("", LIMIT_MS), TRM_IO_TIMEOUT_MS_DEFAULT - 1000, TRM_IO_TIMEOUT_MS_DEFAULT);
    assert_refused(TRM_EXIT_LAUNCH, "'/out', has not answered");
}

static void hand_over(void *context, uint32_t rank)
{
    world.successor = rank;
}

static void launch_before_another(void)
{
    launch();
    world.platform.hand_over = hand_over;
}

static void a_bad_mount_is_left_to_another_host(void **state)
{
    launch_before_another();
    world.spec.io_timeout_ms = 30000;
    world.hello[3].status = TRM_ELAUNCH;
    world.files_ms = 10 * LIMIT_MS;
    decide("01234", SOON_MS);
    world.files_ms = 0;
    assert_in_range(decide("", LIMIT_MS), 15000 - SOON_MS, 15000);
    assert_refused(TRM_EXIT_LAUNCH, "has not answered for 15 s");
    assert_true(world.successor == 4 && strstr(world.said, "warning: "));
    for (unsigned writes = 0; !world.epoch[0]; writes++) {
        launch_before_another();
        trm_fs_remove_tree(fs, "/out", NULL);
        trm_fs_mem_fail(fs, TRM_FS_MEM_WRITE, writes, UINT64_MAX, TRM_EIO);
        assert_true(decide("01234", SOON_MS) < SOON_MS);
        assert_int_equal(world.successor, world.end.exit_code == TRM_EXIT_LAUNCH ? 3 : 0);
    }
}

static void only_rank_0_hands_over_and_only_to_another_host(void **state)
{
    for (uint32_t coordinator = 0; coordinator < 4; coordinator += 3) {
        launch_before_another();
        world.platform.coordinator = world.transport.rank = coordinator;
        world.hello[3].host[0] = coordinator ? 'b' : 'a';
        world.hello[4].host[0] = world.hello[3].host[0];
        world.files_ms = 10 * LIMIT_MS;
        assert_in_range(decide("01234", LIMIT_MS), TRM_IO_TIMEOUT_MS_DEFAULT,
                        TRM_IO_TIMEOUT_MS_DEFAULT + SOON_MS);
        assert_true(!world.successor && strstr(world.said, "error: "));
    }
    launch_before_another();
    world.spec.result = world.spec.output_dir;
    assert_refused(TRM_EXIT_USAGE, "has 2 outputs");
    assert_int_equal(world.successor, 0);
}

static void the_host_that_has_handed_over_has_a_minority(void **state)
{
    static const struct {
        uint32_t most;
        const char *hosts, *voters;
    } cases[] = {{0, "aaabb", "034"}, {1, "aaabb", "3"},   {0, "aaaab", "4"},    {0, "aabbb", "01234"},
                 {3, "aabbb", "023"}, {4, "aabbc", "024"}, {0, "aaaaa", "01234"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_raft_members members;
        char voters[RANKS + 1] = "";
        launch();
        trm_fs_remove_tree(fs, "/out", NULL);
        for (uint32_t rank = 0; rank < RANKS; rank++)
            world.hello[rank].host[0] = cases[i].hosts[rank];
        world.platform.coordinator = world.transport.rank = 4;
        world.spec.voters = cases[i].most;
        assert_begins(1);
        assert_int_equal(
            trm_raft_members_decode(&members, world.begin[0].members, world.begin[0].members_len, NULL),
            TRM_OK);
        for (uint32_t at = 0; at < members.count; at++)
            if (members.member[at].voter)
                voters[strlen(voters)] = (char)('0' + members.member[at].node);
        assert_string_equal(voters, cases[i].voters);
    }
}

static void an_abandoned_preparation_writes_nothing(void **state)
{
    world.files_ms = TRM_IO_TIMEOUT_MS_DEFAULT + SOON_MS;
    decide("01234", LIMIT_MS);
    for (uint64_t ms = 0; ms < 2 * SOON_MS; ms += STEP_MS)
        step();
    assert_int_equal(trm_fs_mem_used(fs), 0);
}

static void undoing_is_waited_for_but_not_for_ever(void **state)
{
    world.spec.result = world.spec.output_dir;
    while (!trm_coordinator_is_refusing(world.coordinator))
        decide("01234", STEP_MS);
    world.files_ms = 10 * LIMIT_MS;
    assert_in_range(decide("", LIMIT_MS), TRM_IO_TIMEOUT_MS_DEFAULT, TRM_IO_TIMEOUT_MS_DEFAULT + SOON_MS);
    assert_refused(TRM_EXIT_USAGE, "has 2 outputs");
}

static void a_minority_of_logs_is_used_only_on_request(void **state)
{
    world.spec.voters = 5;
    assert_begins(1);
    for (char path[] = "/out/.trireme/log/e1.r0"; path[sizeof path - 2] < '3'; path[sizeof path - 2]++)
        assert_int_equal(trm_fs_remove_tree(fs, path, NULL), TRM_OK);
    launch();
    assert_refused(TRM_EXIT_REFUSED, "--unsafe-recover");
    launch();
    world.spec.unsafe_recover = true;
    assert_begins(2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(ranks_on_its_host_can_watch_rank_0_early, setup, teardown),
        cmocka_unit_test_setup_teardown(a_cap_on_tasks_names_its_option, setup, teardown),
        cmocka_unit_test_setup_teardown(begin_reaches_every_rank_before_rank_0, setup, teardown),
        cmocka_unit_test_setup_teardown(voters_are_spread_over_hosts, setup, teardown),
        cmocka_unit_test_setup_teardown(ranks_that_are_not_heard_are_not_waited_for, setup, teardown),
        cmocka_unit_test_setup_teardown(a_refusal_is_repeated_until_all_have_answered, setup, teardown),
        cmocka_unit_test_setup_teardown(only_installed_kernels_may_differ, setup, teardown),
        cmocka_unit_test_setup_teardown(several_outputs_need_a_directory, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_disk_leaves_nothing_behind, setup, teardown),
        cmocka_unit_test_setup_teardown(damaged_state_is_refused_and_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(the_previous_launch_is_waited_for, setup, teardown),
        cmocka_unit_test_setup_teardown(a_signal_ends_a_running_preparation, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_system_that_does_not_answer_ends_the_launch, setup, teardown),
        cmocka_unit_test_setup_teardown(a_bad_mount_is_left_to_another_host, setup, teardown),
        cmocka_unit_test_setup_teardown(only_rank_0_hands_over_and_only_to_another_host, setup, teardown),
        cmocka_unit_test_setup_teardown(the_host_that_has_handed_over_has_a_minority, setup, teardown),
        cmocka_unit_test_setup_teardown(an_abandoned_preparation_writes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(undoing_is_waited_for_but_not_for_ever, setup, teardown),
        cmocka_unit_test_setup_teardown(a_minority_of_logs_is_used_only_on_request, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
