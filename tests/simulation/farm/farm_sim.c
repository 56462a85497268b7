/* The histories of the farm's simulation. The first FAULTS seeds of each thousand repeat a short scenario
 * with one fault at each file call in turn, or only at call FARM_CALL. The others draw a scenario and its
 * faults. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/simulation/farm/farm_world.h"

#include "cli/farm/farm_output.h"
#include "cli/farm/farm_work.h"
#include "runtime/base/diag.h"
#include "tests/support/fs_mem.h"
#include "tests/support/histories.h"
#include "tests/support/rounds.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define END_NS_MAX (20000 * SECOND)
#define ADVISED_WAIT_NS (310 * SECOND) /* by the message that refuses another list */

struct farm_world world;
static char replay[128];

static void read_command_line(trm_farm *farm, unsigned values)
{
    static char words[][8] = {"each", "./sim", ":::", "1", "2", "3", "4"};
    static char *argv[3 + VALUES_MAX];
    trm_err err = {0};
    for (unsigned i = 0; i < 3 + VALUES_MAX; i++)
        argv[i] = words[i];
    trm_status status = trm_farm_options_read(&farm->options, 3 + (int)values, argv, &err);
    if (status == TRM_OK)
        status = trm_farm_values_read(&farm->values, &farm->options, &err);
    if (status == TRM_OK)
        status = trm_farm_template_init(&farm->commands, &farm->values, &err);
    REQUIRE(status == TRM_OK, "%s", err.text);
    farm->settings.commands = values;
    farm->run.spec.output_dir = strcpy(farm->output, OUTPUT);
    farm->run.spec.state_dir = OUTPUT "/" TRM_STATE_DIR_NAME;
}

static void run_member(void *context)
{
    member *self = world.current = context;
    trm_farm *farm = self->farm = calloc(1, sizeof *farm);
    trm_err err = {0};
    int code = 0;
    REQUIRE(farm, "no memory");
    trace("starts on host %u with %u values", self->host, self->values);
    read_command_line(farm, self->values);
    trm_status status = trm_farm_output_open(farm, &err);
    if (status == TRM_OK)
        status = trm_farm_work(farm, &code, &err);
    if (!self->is_dead)
        check_exit(self, status, code, &err);
    trm_queue_close(&farm->queue);
    self->is_dead = self->has_returned = true;
    trm_fs_client_close(&self->client);
    trm_farm_template_close(&farm->commands);
    trm_farm_values_close(&farm->values);
    trm_farm_options_close(&farm->options);
    trm_run_line_cut(&farm->line, 0);
    free(farm);
}

static void start_member(void)
{
    member *self = &world.member[world.members++];
    *self = (member){.number = world.members,
                     .host = world.members % world.hosts,
                     .values = world.is_short ? 2 : VALUES_MAX,
                     .client = {.server = world.disk,
                                .before = before_call,
                                .reply = check_log,
                                .context = self,
                                .caches = true}};
    if (world.has_two_lists)
        self->values -= (unsigned)below(2);
    self->saw_own_output = world.output == self->values;
    trm_fs_client_init(&self->client);
    trm_fiber_start(run_member, self);
}

static void await_members(void)
{
    for (unsigned i = 0; i < world.members; i++)
        for (; !world.member[i].has_returned; pass_time(SECOND))
            REQUIRE(NOW < END_NS_MAX, "%u does not end", i + 1);
}

/* Little can go wrong between the bursts of calls, so half of the faults wait for one. */
static void disturb(void)
{
    sim_fault fault = (sim_fault)below(FAULTS);
    if (fault == FAULT_POWER && below(3))
        fault = FAULT_KILL;
    if (below(2)) {
        world.fault = fault;
        world.fault_call = world.calls + 1 + below(60);
    } else if (world.locker) {
        strike(&world.member[world.locker->number - 1], fault);
    } else {
        strike(&world.member[below(world.members)], fault);
    }
}

static void direct(void *context)
{
    start_member();
    start_member();
    if (world.stalls_looks) {
        pass_time(below(world.start_ns + world.command_ns));
        start_member();
    }
    for (uint64_t steps = world.is_short ? 0 : below(MEMBERS_MAX - 3); steps; steps--) {
        pass_time(below(world.start_ns + world.command_ns + world.output_ns));
        if (below(3))
            disturb();
        if (below(3))
            start_member();
    }
    if (world.has_two_lists && below(2)) { /* the last run then finds only dead allocations */
        pass_time(below(world.start_ns + world.command_ns));
        strike(&world.member[0], FAULT_POWER);
    }
    await_members();
    *(uint64_t *)context = world.calls;
    world.fault_call = 0;
    world.aimed_kills = 0;
    world.stalls_looks = false;
    if (world.has_two_lists)
        pass_time(ADVISED_WAIT_NS);
    start_member();
    await_members();
}

/* Returns the number of calls at which a fault could strike. */
static uint64_t play(const struct farm_world *scenario)
{
    uint64_t calls = 0;
    world = *scenario;
    snprintf(replay, sizeof replay,
             "replay: FARM_CALL=%" PRIu64 " tests/simulation/farm/farm_sim --trace %" PRIu64 "\n",
             world.fault_call, world.seed);
    world.disk = trm_fs_mem_create(world.seed + world.fault_call);
    trm_fs_mem_append_safely(world.disk);
    check_begin();
    trm_fibers_run(direct, &calls);
    check_end();
    trm_fs_mem_destroy(world.disk);
    world.count[HISTORIES]++;
    return calls;
}

static void sweep(struct farm_world *scenario)
{
    const char *only = getenv("FARM_CALL");
    scenario->is_short = true;
    scenario->hosts = scenario->seed / 1000 % 2 ? 1 : MEMBERS_MAX;
    scenario->start_ns = scenario->command_ns = scenario->output_ns = SECOND;
    scenario->fault = (sim_fault)((scenario->seed - 1) % FAULTS);
    scenario->fault_call = only ? strtoull(only, NULL, 10) : 1;
    while (play(scenario) >= scenario->fault_call && !only)
        scenario->fault_call += trm_test_divisor();
}

static void run(uint64_t seed, bool traces, void *totals)
{
    static const unsigned hosts[] = {1, 2, MEMBERS_MAX, MEMBERS_MAX};
    struct farm_world scenario = {
        .seed = seed, .count = totals, .traces = traces, .draw = trm_draw_from(seed)};
    trm_draw *draw = &scenario.draw;
    if ((seed - 1) % 1000 < FAULTS) {
        sweep(&scenario);
        return;
    }
    scenario.hosts = hosts[trm_draw_below(draw, 4)];
    scenario.has_two_lists = trm_draw_often(draw, 300);
    scenario.refuses_launches = trm_draw_often(draw, 50);
    scenario.stalls_looks = trm_draw_often(draw, 300);
    scenario.crosses_notes = trm_draw_often(draw, 100);
    scenario.aimed_kills = (unsigned)trm_draw_below(draw, 2);
    scenario.start_ns = trm_draw_often(draw, 300) ? 40 * SECOND : 2 * SECOND;
    scenario.command_ns = trm_draw_often(draw, 200) ? 200 * SECOND : 3 * SECOND;
    scenario.output_ns = trm_draw_often(draw, 200) ? 500 * SECOND : 3 * SECOND;
    play(&scenario);
}

static void print(uint64_t first, const void *totals)
{
    static const char *const names[COUNTS] = {
        "histories",           "outputs written",  "launches of helpers",
        "takeovers",           "writers evicted",  "evicted writers that came back",
        "other lists refused", "launches refused", "losses of power"};
    printf("from seed %" PRIu64 "\n", first);
    for (unsigned i = 0; i < COUNTS; i++)
        printf("%10" PRIu64 " %s\n", ((const uint64_t *)totals)[i], names[i]);
}

static bool covers(const void *totals)
{
    for (unsigned i = 0; i < COUNTS; i++)
        if (!((const uint64_t *)totals)[i]) {
            puts("no count may be 0");
            return false;
        }
    return true;
}

static void trace_message(void *context, const char *line, size_t len)
{
    trace("%.*s", (int)len - 1, line);
}

static void on_abort(int number)
{
    _exit(write(STDERR_FILENO, replay, strlen(replay)) > 0 ? 1 : 2);
}

int main(int argc, char **argv)
{
    trm_histories histories = {
        "farm_sim", "FARM_HISTORIES", 1000, 1000, COUNTS * sizeof(uint64_t), run, print, covers};
    const char *full = getenv("TRM_TEST_FULL");
    if (full && full[0])
        histories.count *= 10;
    signal(SIGABRT, on_abort);
    trm_diag_redirect(trace_message, NULL);
    return trm_histories_main(&histories, argc, argv);
}
