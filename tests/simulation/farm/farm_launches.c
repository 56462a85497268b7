/* A launch with one core, which deals through the real broker, and the output that it writes. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/simulation/farm/farm_world.h"

#include "cli/farm/farm_repair.h"
#include "cli/farm/farm_watch.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/results/manifest.h"
#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_recorder.h"
#include "rank/coordinator.h"
#include "scheduler/queue/broker.h"
#include "scheduler/state/saved_identity.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/state_replace.h"

#include <errno.h>
#include <unistd.h>

#define EXCHANGE_NS_MAX (5 * SECOND)
#define EXIT_NS_MAX (2 * SECOND) /* of ranks after their launcher's death, and of mpirun after its ranks */

/* ---- Commands ---- */

typedef struct launch {
    member *of;
    trm_broker *broker;
    trm_queue_recorder recorder;
    trm_lot running; /* count 0: none */
    uint64_t due_ns;
} launch;

static bool goes_on(const member *self, uint64_t ns)
{
    for (uint64_t until_ns = NOW + ns; NOW < until_ns && !self->is_dead && !self->stops;)
        pass_time(until_ns - NOW < SECOND ? until_ns - NOW : SECOND);
    return !self->is_dead && !self->stops;
}

/* A command prints its value. */
static trm_status finish_command(launch *self, trm_err *err)
{
    trm_queue_list list = {0};
    trm_queue_command command;
    trm_queue_result result = {
        .ref = self->running.first, .attempt = self->running.attempt, .took_us = SECOND / 1000};
    trm_status status = trm_queue_list_open(&list, self->recorder.dir, self->running.list, err);
    if (status == TRM_OK)
        status = trm_queue_list_get(&list, trm_queue_ref_position(result.ref), &command, err);
    if (status == TRM_OK) {
        result.number = command.number;
        result.key = trm_queue_command_key(&command, "");
        status = trm_queue_recorder_print(&self->recorder, 0, command.values, 1, err);
    }
    if (status == TRM_OK)
        status = trm_queue_recorder_finish(&self->recorder, &result, err);
    if (status == TRM_OK)
        status = trm_queue_recorder_note(&self->recorder, &result, err);
    if (status == TRM_OK)
        trm_queue_result_encode(&result, &self->broker->request.results);
    trm_queue_list_close(&list);
    self->running.count = 0;
    return status;
}

static trm_status exchange(launch *self)
{
    trm_exchange_request *request = &self->broker->request;
    const trm_exchange_answer *answer = &self->broker->answer;
    trm_needs core = {.cores = 1};
    request->now_ns = trm_clock_now_ns();
    request->wall_ms = trm_clock_wall_ms();
    request->seconds = UINT32_MAX;
    request->ranks = (trm_queue_profile){.hosts = 1, .cores = 1, .shapes = 1, .shape = {core}};
    request->known = self->running.count;
    request->room = core;
    request->deaths_max = UINT32_MAX;
    TRM_VEC_RESET(&request->hosts);
    TRM_PUSH(&request->hosts, (trm_working_rank){1 + self->of->host, core});
    trm_writer_reset(&request->claims);
    trm_writer_reset(&request->lanes);
    if (!self->running.count && answer->offers.count) {
        trm_put_varint(&request->lanes, answer->offers.at->is.lane);
        trm_queue_claim_encode(&(trm_queue_claim){.needs = core, .seconds = UINT32_MAX, .count = 1},
                               &request->claims);
    }
    self->broker->work.run(&self->broker->work);
    if (answer->status != TRM_OK)
        return answer->status;
    if (answer->was_evicted)
        self->running.count = 0;
    if (answer->lots.count) {
        REQUIRE(world.has_state, "a command starts although no launch has accepted the output");
        self->running = *answer->lots.at;
        self->due_ns = NOW + below(world.command_ns);
    }
    return TRM_OK;
}

/* Returns whether the submission has ended. */
static bool deal(launch *self)
{
    trm_exchange_answer *answer = &self->broker->answer;
    for (uint64_t pause_ns = 100 * MS; goes_on(self->of, pause_ns);) {
        trm_status status = exchange(self);
        if (status == TRM_OK && answer->farm.has_ended)
            return true;
        if (status == TRM_OK && self->running.count && NOW >= self->due_ns) {
            status = finish_command(self, &answer->err);
            pause_ns = 100 * MS;
        }
        if (status != TRM_OK && status != TRM_AGAIN) {
            trace("cannot deal: %s", answer->err.text);
            return false;
        }
        if (pause_ns < EXCHANGE_NS_MAX)
            pause_ns *= 2;
    }
    return false;
}

/* ---- The output ---- */

static bool take_lock(member *self)
{
    uint64_t until_ns = NOW + TRM_FENCED_WAIT_MS * MS;
    while (world.locker) {
        bool may_refuse = world.locker->was_suspended || world.locker->values != self->values;
        self->was_locked_out |= NOW >= until_ns && may_refuse;
        if (NOW >= until_ns || !goes_on(self, SECOND))
            return false;
    }
    trace("locks the output");
    world.locker = self;
    world.has_state = true;
    return true;
}

/* Until the writer has left, it looks dead. That is the hardest moment for a death, and for a process that
 * wakes with an old table. */
static void free_lock(member *self)
{
    world.locker = NULL;
    if (world.aimed_kills && below(2)) {
        world.aimed_kills--;
        strike(self, FAULT_KILL);
    }
    self->is_concluding = true;
    if (world.stalls_looks)
        wake_all();
}

static trm_status add_piece(void *sum, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    for (size_t i = 0; i < len; i++)
        *(unsigned *)sum += 1u << (bytes[i] - '1');
    return TRM_OK;
}

static trm_status add_result(void *sum, const trm_queue_command *command, const trm_queue_result *result,
                             trm_err *err)
{
    trm_queue_output output = {.dir = &world.current->farm->queue.dir};
    trm_status status = trm_queue_output_read(&output, result, "", add_piece, sum, err);
    trm_queue_output_close(&output);
    return status;
}

static int write_output(const launch *self)
{
    const trm_queue_summary *ended = &self->broker->answer.farm;
    trm_queue_scan scan;
    trm_err err = {0};
    unsigned sum = 0;
    if (ended->stop)
        return TRM_EXIT_FAILED;
    trm_status status = trm_queue_scan_open(&scan, self->recorder.dir, ended, &err);
    if (status == TRM_OK)
        status = trm_queue_scan_read(&scan, ended->last_entry, add_result, &sum, &err);
    trm_queue_scan_close(&scan);
    if (status != TRM_OK || !goes_on(self->of, below(world.output_ns)))
        return TRM_EXIT_FAILED;
    REQUIRE(sum == (1u << self->of->values) - 1, "the output does not have each value once");
    trace("writes the output of %" PRIu64, ended->id);
    world.count[OUTPUTS]++;
    world.output = self->of->values;
    for (unsigned i = 0; i < world.members; i++)
        world.member[i].saw_own_output |= world.member[i].values == world.output;
    return TRM_EXIT_DONE;
}

static int run_ranks(launch *self, bool writes_output)
{
    if (!goes_on(self->of, below(world.start_ns)))
        return TRM_EXIT_INTERRUPTED;
    if (writes_output && world.refuses_launches)
        return TRM_EXIT_REFUSED;
    if ((writes_output && !take_lock(self->of)) || !deal(self))
        return TRM_EXIT_LAUNCH;
    return writes_output ? write_output(self) : TRM_EXIT_DONE;
}

STAND_IN(trm_queue_member_launch);
int sim_trm_queue_member_launch(const trm_queue_dir *dir, uint64_t allocation, bool writes_output,
                                trm_run_line *line, const char *command, uint64_t io_timeout_ms)
{
    member *of = world.current;
    trm_queue_writer by = {.allocation = allocation, .epoch = 1, .term = 1};
    launch self = {.of = of,
                   .broker = trm_broker_create(dir->fs, dir->path, by, of->farm->submissions.latest.id),
                   .recorder = {.dir = dir, .allocation = allocation}};
    REQUIRE(self.broker, "no memory");
    trace("launches as %s", writes_output ? "the writer" : "a helper");
    world.count[HELPERS] += !writes_output;
    of->vain_ns = 0;
    int code = run_ranks(&self, writes_output);
    trm_queue_recorder_close(&self.recorder);
    self.broker->work.destroy(&self.broker->work);
    if (of->is_dead)
        pass_time(below(EXIT_NS_MAX));
    if (world.locker == of)
        free_lock(of);
    trace("its ranks end with %d", code);
    pass_time(below(EXIT_NS_MAX));
    return code && of->stops ? TRM_EXIT_INTERRUPTED : code;
}

/* ---- What the command sees of the output ---- */

__typeof__(access) real_access __asm__("__real_access");

STAND_IN(access);
int sim_access(const char *path, int mode)
{
    if (strcmp(path, OUTPUT "/" TRM_SUCCESS_NAME) != 0)
        return real_access(path, mode);
    errno = ENOENT;
    return world.output ? 0 : -1;
}

STAND_IN(trm_replace_is_switching);
bool sim_trm_replace_is_switching(trm_fs *fs, const char *output_dir)
{
    return false; /* this output changes in one step */
}

STAND_IN(trm_state_in_use);
bool sim_trm_state_in_use(const char *output_dir, trm_fs *fs)
{
    const trm_farm *farm = world.current->farm;
    bool will_be_outdated = farm->unheld_ns || (world.locker && farm->queue.table.submissions.count);
    if (world.stalls_looks && world.current->number % 3 == 0 && will_be_outdated)
        strike(world.current, FAULT_SUSPEND);
    before_call(world.current, TRM_CALL_LOOK, output_dir);
    return strcmp(output_dir, OUTPUT) == 0 && world.locker;
}

/* The election frees the lock at once, so any open file can stand for it. */
STAND_IN(trm_state_dir_hold);
trm_status sim_trm_state_dir_hold(trm_file **out, const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    if (sim_trm_state_in_use(OUTPUT, fs))
        return TRM_AGAIN;
    if (!world.has_state)
        return TRM_ELOST;
    return fs->ops->open(fs, OUTPUT "/lock", TRM_FS_WRITE | TRM_FS_CREATE, out, err);
}

STAND_IN(trm_saved_identity_load);
trm_status sim_trm_saved_identity_load(trm_saved_identity *self, trm_fs *fs, const char *state_dir,
                                       trm_err *err)
{
    strcpy(self->identity.name, "each");
    return world.has_state ? TRM_OK : TRM_ELOST;
}

STAND_IN(trm_each_read_counts);
trm_status sim_trm_each_read_counts(trm_each_counts *out, const char *output, trm_err *err)
{
    *out = (trm_each_counts){.commands = world.output};
    return world.output ? TRM_OK : TRM_ELOST;
}

/* Nobody damages the output, and nobody watches the commands. */
STAND_IN(trm_farm_repair_check);
trm_status sim_trm_farm_repair_check(const trm_farm *farm, trm_err *err)
{
    return TRM_OK;
}

STAND_IN(trm_farm_repair_prepare);
void sim_trm_farm_repair_prepare(const trm_farm *farm) {}

STAND_IN(trm_farm_watch_begin);
void sim_trm_farm_watch_begin(trm_farm_watch *self) {}

STAND_IN(trm_farm_watch_end);
trm_status sim_trm_farm_watch_end(trm_farm_watch *self, int *code, bool interrupted, trm_err *err)
{
    *code = TRM_EXIT_DONE;
    return TRM_OK;
}
