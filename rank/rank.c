#include "config.h" /* system extensions, before any header of the system */

#include "rank/rank.h"

#include "jobs/commands/command_files.h"
#include "jobs/model/exit_code.h"
#include "rank/lending.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/signals.h"
#include "runtime/host/flux.h"
#include "runtime/host/machine.h"
#include "runtime/mpi/pmix_deaths.h"
#include "runtime/mpi/process_manager.h"
#include "runtime/mpi/transport.h"
#include "rank/control.h"
#include "rank/idle_cores.h"
#include "jobs/protocol/launched.h"
#include "runtime/mpi/mpi_version.h"
#include "rank/neighbours.h"
#include "rank/rank_network.h"
#include "rank/rank_exec.h"
#include "rank/roll_call.h"
#include "inspect/export/report.h"
#include "runtime/os/fence.h"
#include "runtime/os/watchdog.h"
#include "workers/input/record_count.h"
#include "workers/input/record_keys.h"
#include "workers/runs/pooled_fs.h"
#include "workers/runs/reused_runs.h"
#include "workers/runs/scratch.h"
#include "workers/worker/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define FDS_MAX 10u
#define IDLE_PER_SLEEP 16u
#define SHUFFLE_SLEEP_US 200u /* a fast link delivers a window of blocks in a few of these */
#define ROUND_SLEEP_US 4000u
#define REPORT_MS 60000u      /* interval between reports of a running job */
#define FILES_LINGER_MS 2000u /* wait at exit for an unresponsive file system */
#define ROLL_SLEEP_US 500u    /* between the steps of the roll call */
#define NO_RANK UINT32_MAX

typedef struct rank {
    const trm_spec *spec;
    trm_platform platform;
    trm_worker *worker;
    trm_control *control;
    trm_neighbours neighbours;
    trm_roll_call roll;
    trm_lending lending;
    /* Until the worker takes them. */
    trm_pool *pool;
    trm_status pool_status;
    trm_err pool_err;
    trm_background *files; /* the worker's own pool, so a hung scratch blocks nothing else */

    uint32_t ended_by; /* the rank whose master has ended the job, or NO_RANK */
    uint32_t sleep_us;
    uint64_t longest_turn_ns;
    bool under_hydra;       /* MPICH or a derivative */
    bool may_skip_finalize; /* mpirun goes on if this rank exits without MPI_Finalize */
    bool owes_epoch;        /* to its keeper and its lenders */
    bool all_refuse;        /* start-up fails for the same reason on every rank */
    uint64_t report_ns;
    trm_work *report; /* the latest report's work item, or NULL */
} rank;

/* ---- Signals --------------------------------------------------------------------------------- */

static volatile sig_atomic_t signalled;

static void on_signal(int number)
{
    signalled = number;
}

static void on_input(int number)
{
    int error = errno, waiting = 0;
    if (ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0) /* the end of the input raises it too */
        signalled = number;
    errno = error;
}

/* Through srun, the launcher asks for a stop on standard input (launcher/launchers.h). */
static void watch_input(void)
{
    struct sigaction action = {.sa_handler = on_input};
    sigaction(SIGIO, &action, NULL);
    if (fcntl(STDIN_FILENO, F_SETOWN, getpid()) == 0)
        fcntl(STDIN_FILENO, F_SETFL, fcntl(STDIN_FILENO, F_GETFL) | O_ASYNC);
    on_input(SIGIO);
}

static void catch_signals(bool under_hydra)
{
    struct sigaction action = {.sa_handler = on_signal};
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGUSR2, &action, NULL); /* LSF's warning */
    if (trm_alarm_is_unused())
        sigaction(SIGALRM, &action, NULL); /* Flux's */
    if (!under_hydra)
        sigaction(SIGUSR1, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
    if (trm_launch_token() && trm_launched_by_srun())
        watch_input();
}

/* ---- Callbacks for the control plane ----------------------------------------------------------- */

static uint64_t entropy(void *context)
{
    return trm_clock_entropy();
}

static void worker_receive(void *context, uint32_t from, const trm_wire_header *header, trm_reader *body,
                           uint64_t now_ns)
{
    rank *self = context;
    if (header->type == TRM_WIRE_END && header->term)
        self->ended_by = from;
    if (header->type == TRM_WIRE_ROLL)
        trm_roll_call_receive(&self->roll, from, body, now_ns);
    else
        trm_worker_receive(self->worker, from, header, body, now_ns);
}

static bool worker_step(void *context, uint64_t now_ns, uint64_t *wake_ns)
{
    const rank *self = context;
    return trm_worker_step(self->worker, now_ns, wake_ns);
}

static void worker_set_master(void *context, uint32_t master, uint64_t epoch, uint64_t term)
{
    const rank *self = context;
    trm_worker_set_master(self->worker, master, epoch, term);
}

static void worker_leave(void *context, const trm_end *end)
{
    const rank *self = context;
    trm_worker_leave(self->worker, end);
}

static bool worker_ended(void *context, trm_end *end)
{
    const rank *self = context;
    return trm_worker_ended(self->worker, end);
}

static const trm_control_worker worker_ops = {.receive = worker_receive,
                                              .step = worker_step,
                                              .set_master = worker_set_master,
                                              .leave = worker_leave,
                                              .ended = worker_ended};

static void meet(void *context, const trm_begin *begin)
{
    rank *self = context;
    trm_neighbours_watch(&self->neighbours, begin);
    trm_lending_keep_begin(&self->lending, begin);
}

static void hand_over(void *context, uint32_t successor)
{
    char text[16];
    snprintf(text, sizeof text, "%u", successor);
    trm_launch_tell("successor", text);
}

/* ---- The loop --------------------------------------------------------------------------------------- */

/* MPI cannot wake the loop, so every message waits for a sleep to end, and starting a stage takes several
 * messages in a row. A rank with an idle executor has a core to spare: it sleeps only a fraction of the time
 * that it has already waited. In a loop, each poll beside busy executors delays the whole round. */
static uint64_t sleep_ns(const rank *self, uint64_t now_ns)
{
    if (self->sleep_us > SHUFFLE_SLEEP_US && trm_worker_shuffles(self->worker))
        return SHUFFLE_SLEEP_US * 1000ull;
    if (self->sleep_us < ROUND_SLEEP_US && trm_worker_only_computes(self->worker))
        return ROUND_SLEEP_US * 1000ull;
    uint64_t us = TRM_LOOP_SLEEP_US_MIN + trm_worker_idle_ns(self->worker, now_ns) / 1000 / IDLE_PER_SLEEP;
    return (us < self->sleep_us ? us : self->sleep_us) * 1000;
}

/* Sleeps longer after each idle iteration, but never past `wake_ns`. */
static void sleep_a_little(rank *self, uint64_t now_ns, uint64_t wake_ns)
{
    struct pollfd fds[FDS_MAX];
    int numbers[FDS_MAX];
    unsigned count = trm_worker_fds(self->worker, numbers, FDS_MAX - 3);
    int log_fd = trm_control_fd(self->control), neighbours = trm_neighbours_fd(&self->neighbours);
    unsigned files = count;
    numbers[count++] = trm_background_fd(self->platform.background);
    if (log_fd >= 0)
        numbers[count++] = log_fd;
    if (neighbours >= 0)
        numbers[count++] = neighbours;
    for (unsigned i = 0; i < count; i++)
        fds[i] = (struct pollfd){.fd = numbers[i], .events = POLLIN};
    uint64_t ns = sleep_ns(self, now_ns);
    if (wake_ns <= now_ns)
        ns = 0;
    else if (wake_ns - now_ns < ns)
        ns = wake_ns - now_ns;
    struct timespec time = {.tv_nsec = (long)ns};
    if (ppoll(fds, count, &time, NULL) > 0) {
        if (fds[files].revents)
            trm_background_woken(self->platform.background);
        if (neighbours >= 0 && fds[count - 1].revents)
            trm_neighbours_woken(&self->neighbours);
    }
    uint32_t longer = self->sleep_us * 3 / 2 + 1;
    self->sleep_us = longer < TRM_LOOP_SLEEP_US_MAX ? longer : TRM_LOOP_SLEEP_US_MAX;
}

static void dead_step(rank *self, uint64_t now_ns)
{
    uint32_t dead;
    while (trm_neighbours_next_dead(&self->neighbours, &dead, now_ns))
        trm_control_rank_dead(self->control, dead, now_ns);
    while (trm_pmix_deaths_next(&dead))
        trm_control_rank_doubted(self->control, dead, now_ns);
}

/* Once the launch has begun, the others can elect a leader without this rank. */
static void tell_epoch(rank *self)
{
    trm_node_state node;
    char text[24];
    trm_node_state_get(trm_control_node(self->control), &node);
    if (!node.begun)
        return;
    self->owes_epoch = false;
    trm_lending_tell_epoch(&self->lending, node.epoch);
    snprintf(text, sizeof text, "%llu", (unsigned long long)node.epoch);
    trm_launch_tell_keeper("epoch", text);
}

/* Writes the HTML report if this rank leads. With `-o -` or --single, no directory remains to hold it. */
static void report(rank *self)
{
    trm_work *before = self->report;
    if (!trm_control_master(self->control) || self->spec->result)
        return;
    self->report = trm_report_begin(self->platform.background, self->spec->state_dir, before);
    trm_work_detach(before);
}

/* Nothing here may block on a file system: this thread handles the heartbeats that keep the leader
 * elected. */
static trm_status loop(rank *self, trm_end *end, trm_err *err)
{
    self->report_ns = trm_clock_now_ns() + REPORT_MS * TRM_NS_PER_MS;
    trm_blocking_forbid(true);
    while (!trm_control_is_over(self->control, end) && !trm_fence_is_found()) {
        uint64_t now_ns = trm_clock_now_ns();
        uint64_t wake_ns = UINT64_MAX;
        if (signalled) {
            trm_control_interrupt(self->control, now_ns);
            trm_lending_tell_stopping(&self->lending);
        }
        dead_step(self, now_ns);
        if (now_ns >= self->report_ns && (!self->report || trm_work_is_done(self->report))) {
            self->report_ns = now_ns + REPORT_MS * TRM_NS_PER_MS;
            report(self);
        }
        bool any = trm_control_turn(self->control, now_ns, trm_clock_wall_ms(), &wake_ns);
        if (self->owes_epoch)
            tell_epoch(self);
        else if (trm_worker_is_unfit(self->worker))
            trm_lending_close(&self->lending);
        uint64_t turn_ns = trm_clock_now_ns() - now_ns;
        self->longest_turn_ns = turn_ns > self->longest_turn_ns ? turn_ns : self->longest_turn_ns;
        if (any)
            self->sleep_us = self->sleep_us / 2 +
                             TRM_LOOP_SLEEP_US_MIN; /* a single heartbeat must not cause busy polling */
        else
            sleep_a_little(self, now_ns, wake_ns);
    }
    trm_blocking_forbid(false);
    if (!trm_fence_is_found())
        return TRM_OK;
    return trm_err_set(err, TRM_EFENCED,
                       "another launch has taken over '%s': `trireme status` shows that launch",
                       self->spec->output_dir);
}

/* ---- Start-up and shutdown --------------------------------------------------------------------------- */

/* `started` is the process count according to the launcher. */
static trm_status check_ranks(const trm_options *options, const trm_transport *transport, unsigned started,
                              trm_err *err)
{
    if (started > 1 && transport->ranks == 1 && trm_launched_by_srun()) {
        trm_mpi_version mpi;
        trm_mpi_version_of_library(&mpi);
        return trm_err_set(
            err, TRM_ELAUNCH,
            "srun has started %u processes that are not connected by MPI: use srun --mpi=%s for %s", started,
            trm_mpi_srun_plugin(&mpi), mpi.name);
    }
    if (started > 1 && transport->ranks == 1 && trm_flux_is_parent())
        return trm_err_set(err, TRM_ELAUNCH,
                           "Flux has started %u processes that are not connected by MPI: Open MPI 5 needs "
                           "the plug-in flux-pmix, and `flux run -o pmi=pmix`",
                           started);
    if (started > 1 && transport->ranks == 1)
        return trm_err_set(
            err, TRM_ELAUNCH,
            "the launcher has started %u processes that are not connected by MPI: it belongs to a different "
            "MPI than this program. `trireme run` without a launcher finds the right one",
            started);
    if (trm_launch_token() || trm_launch_is_local() || !options->ranks || options->ranks == transport->ranks)
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "-n %u: already running under mpirun, with %u ranks", options->ranks,
                       transport->ranks);
}

/* Rank 0 reports for the whole job, so its lines need no rank prefix. */
static void name_rank(const trm_spec *spec, uint32_t number)
{
    trm_diag_level level = trm_spec_diag_level(spec);
    trm_diag_configure(level, number == 0 && !spec->verbose ? -1 : (int)number);
}

static void tell_ready(rank *self)
{
    char library[PATH_MAX];
    if (trm_launch_has_keeper() && trm_manager_allows_sign_off(library)) {
        self->may_skip_finalize = true;
        trm_launch_tell_keeper("sign-off", library);
    }
    if (self->platform.transport->rank == 0 || trm_launch_has_keeper())
        trm_launch_tell("ready", "0");
}

/* The executors read these files as soon as they start. */
static void refresh_files_of_commands(const trm_spec *spec)
{
    for (unsigned i = 0; spec->has_commands && i < spec->params_count; i++)
        if (spec->params[i].value)
            trm_command_files_refresh(spec->params[i].value);
}

/* A queue deals its commands by the rank. Who gives `trireme run` a number of ranks gets them. */
static void plan_team(trm_team *out, const trm_options *options, uint32_t number, uint32_t ranks)
{
    if (options->spec.queue.dir || options->ranks)
        return;
    *out = (trm_team){.launch = trm_manager_launch_id(),
                      .rank = number,
                      .ranks = ranks,
                      .working_ranks_min = options->spec.voters ? options->spec.voters : TRM_VOTERS_DEFAULT,
                      .may_lend = number != trm_launch_coordinator(ranks)};
}

static trm_status begin(rank *self, const trm_options *options, trm_err *err)
{
    unsigned started = trm_launched_count(),
             number = trm_launched_number(); /* read now: MPI_Init may set these variables */
    name_rank(self->spec, number);
    if (number == 0)
        trm_launch_tell("began", "0");
    bool local = trm_launch_is_local();
    pid_t watcher = local ? 0 : trm_launch_watch_begin();
    trm_machine_raise_files(); /* for executors, MPI, neighbours and logs */
    refresh_files_of_commands(self->spec);
    if (!local)
        plan_team(&self->lending.team, options, number, started);
    /* Fork before MPI_Init: a process forked later may not even exit cleanly. */
    self->pool_status =
        trm_scratch_prepare(self->spec->scratch_dir, trm_spec_io_notice_ms(self->spec), &self->pool_err);
    if (self->pool_status == TRM_OK)
        self->pool_status = trm_pool_start_in_team(&self->pool, self->spec, (int)number, &self->lending.team,
                                                   &self->pool_err);
    if (!local)
        trm_rank_network_choose(options, number, started);
    catch_signals(self->under_hydra);
    self->platform = (trm_platform){.fs = trm_fs_posix(),
                                    .read_records = trm_read_records_to_cut,
                                    .read_keys = trm_read_task_keys,
                                    .entropy = entropy,
                                    .longest_turn_ns = &self->longest_turn_ns};
    trm_status status = trm_background_create(&self->platform.background, err);
    if (status == TRM_OK)
        status = trm_background_create(&self->files, err);
    if (status == TRM_OK)
        status = (local ? trm_transport_local_open : trm_transport_mpi_open)(&self->platform.transport, err);
    trm_launch_watch_end(watcher);
    if (status == TRM_OK && !local) {
        if (self->pool)
            trm_pool_leaves(self->pool, trm_transport_mpi_segment());
        trm_pmix_deaths_begin();
    }
    if (status == TRM_OK) {
        self->platform.coordinator = trm_launch_coordinator(self->platform.transport->ranks);
        if (self->pool && !local && self->platform.coordinator == self->platform.transport->rank)
            self->platform.cores_given = trm_cores_given(trm_pool_topology(self->pool));
        self->platform.hand_over = trm_launch_may_follow() ? hand_over : NULL;
        name_rank(self->spec, self->platform.transport->rank);
        if (!local)
            self->platform.transport_name =
                trm_rank_network_watch(self->spec, self->platform.transport->rank);
        tell_ready(self);
        status = check_ranks(options, self->platform.transport, started, err);
        self->all_refuse = status != TRM_OK;
    }
    if (status == TRM_OK)
        status = trm_roll_call_init(&self->roll, self->platform.transport, err);
    return status;
}

/* A lender that has woken joins the launch that its patron has told it of. */
static void follow_patron(rank *self)
{
    static trm_begin begin;
    trm_reader in;
    trm_reader_init(&in, self->lending.begin.data, self->lending.begin.len);
    trm_begin_decode(&begin, &in);
    if (trm_reader_done(&in))
        trm_control_begin(self->control, self->lending.epoch, &begin, trm_clock_now_ns());
    begin.neighbours = 1;
    begin.neighbour[0].rank = self->lending.team.member[0].rank;
    begin.neighbour[0].pid = self->lending.team.member[0].pid;
    trm_neighbours_watch(&self->neighbours, &begin);
    trm_lending_close(&self->lending);
}

static trm_status work(rank *self, trm_rank_outcome *out, trm_err *err)
{
    trm_lenders lenders;
    trm_end end = {0};
    if (self->pool && self->lending.team.is_lender)
        trm_pool_wake(self->pool, TRM_EXECUTORS_MAX);
    if (!self->pool && !self->lending.team.is_lender)
        trm_lending_close(&self->lending);
    trm_fs *fs = self->spec->reuse.dir ? trm_reused_runs_fs(trm_pooled_fs()) : trm_pooled_fs();
    trm_status status =
        trm_worker_create(&self->worker, self->spec, fs, self->files, self->platform.transport, self->pool,
                          self->pool_status, self->pool_err.text, err);
    self->pool = NULL;
    self->files = NULL;
    trm_control_config config = {.spec = self->spec,
                                 .platform = &self->platform,
                                 .worker_ops = &worker_ops,
                                 .worker = self,
                                 .meet = meet,
                                 .context = self};
    if (status == TRM_OK)
        status = trm_control_create(&self->control, &config, err);
    if (status != TRM_OK)
        return status;
    trm_lending_list(&self->lending, &lenders);
    trm_worker_set_lenders(self->worker, &lenders);
    if (self->lending.team.is_lender)
        follow_patron(self);
    status = loop(self, &end, err);
    *out = (trm_rank_outcome){.exit_code = (uint8_t)end.exit_code,
                              .knows = trm_control_knows_end(self->control, &end)};
    return status;
}

static void close_files(rank *self, int code)
{
    uint64_t dropped = self->control ? trm_control_dropped(self->control) : 0;
    if (self->control)
        report(self);
    trm_work_detach(self->report);
    trm_worker_destroy(self->worker);
    if (self->pool)
        trm_pool_stop(self->pool, 0);
    trm_background_destroy(self->files, 0);
    /* Closing waits for the log's thread. The job has ended, so an outage is no longer worth waiting out. */
    trm_watchdog_start(trm_spec_io_notice_ms(self->spec), code, TRM_EXIT_INTERRUPTED, -1,
                       TRM_IO_TIMEOUT_HINT);
    trm_control_destroy(self->control);
    trm_watchdog_stop();
    trm_neighbours_close(&self->neighbours);
    trm_background_destroy(self->platform.background, FILES_LINGER_MS);
    if (dropped)
        trm_debug("%llu messages were malformed", (unsigned long long)dropped);
}

/* Returns whether this rank takes part in one. */
static bool begin_roll_call(rank *self)
{
    if (!self->control || !self->may_skip_finalize)
        return false;
    if (trm_control_master(self->control))
        self->ended_by = self->platform.transport->rank;
    if (self->ended_by == NO_RANK)
        return false;
    trm_lenders lenders;
    trm_lending_list(&self->lending, &lenders);
    self->roll.lenders = (uint8_t)lenders.count;
    trm_roll_call_present(&self->roll, self->ended_by, trm_clock_now_ns());
    return true;
}

/* Returns whether all ranks are there for MPI_Finalize. */
static bool end_roll_call(rank *self)
{
    trm_roll_verdict verdict;
    trm_roll_call_closed(&self->roll, trm_clock_now_ns());
    while ((verdict = trm_roll_call_step(&self->roll, trm_clock_now_ns())) == TRM_ROLL_OPEN)
        usleep(ROLL_SLEEP_US);
    if (verdict == TRM_ROLL_DISMISS)
        trm_launch_tell("dismissed", "");
    return verdict == TRM_ROLL_FINALIZE;
}

/* `others_stay`: mpirun continues without this rank. MPICH's MPI_Finalize never returns once a rank has
 * died; exiting without it is harmless if trireme started mpirun. */
static void close_all(rank *self, int code, bool others_stay)
{
    unsigned wait_s = others_stay ? 0 : self->under_hydra && trm_launch_token() ? 1 : TRM_FINALIZE_WAIT_S;
    uint64_t linger_ms = TRM_CLOSE_LINGER_MS;
    trm_transport *transport = self->platform.transport;
    bool has_roll_call = !others_stay && begin_roll_call(self);
    close_files(self, code);
    if (!transport)
        return;
    trm_transport_mpi_exit_status(code, wait_s);
    bool follows = self->lending.team.is_lender && self->may_skip_finalize && !others_stay;
    if ((has_roll_call && !end_roll_call(self)) || (follows && !trm_lending_await_finalize(&self->lending))) {
        trm_transport_mpi_exit_status(code, 0);
        if (self->ended_by != transport->rank) /* the leader needs nothing more from this rank */
            linger_ms = 0;
    } else if (!others_stay) {
        trm_lending_tell_finalize(&self->lending);
    }
    trm_lending_close(&self->lending);
    trm_roll_call_close(&self->roll);
    transport->ops->close(transport, linger_ms);
    trm_launch_tell_keeper("finalized", "");
}

int trm_rank_run(const trm_options *options)
{
    rank self = {.spec = &options->spec, .ended_by = NO_RANK, .sleep_us = TRM_LOOP_SLEEP_US_MIN};
    trm_err err = {0};
    trm_rank_outcome end = {0};
    trm_mpi_version mpi;
    unsigned number = trm_launched_number(); /* the launcher's index: to MPI, every process may be rank 0 */
    trm_mpi_version_of_library(&mpi);
    self.under_hydra = mpi.family == TRM_MPI_MPICH && !trm_launch_is_local();
    self.owes_epoch = true;
    self.may_skip_finalize = trm_launch_token() != NULL;
    if (self.under_hydra)
        signal(SIGUSR1, SIG_IGN);
    trm_status status = trm_rank_take_environment(options, &err);
    if (status == TRM_OK && self.under_hydra && trm_launch_token() && getenv("MPI_LOCALRANKID"))
        trm_rank_become_child();
    if (status == TRM_OK)
        status = begin(&self, options, &err);
    bool has_slept = status == TRM_OK && self.lending.team.is_lender &&
                     trm_lending_sleep(&self.lending, self.platform.transport, &signalled, &end);
    if (status == TRM_OK && !has_slept)
        status = work(&self, &end, &err);
    if (status != TRM_OK) {
        end = (trm_rank_outcome){.exit_code = (uint8_t)trm_exit_code_of(status), .knows = true};
        if (!self.all_refuse || number == 0)
            trm_error("%s", err.text);
    }
    if (end.knows || end.exit_code != TRM_EXIT_INTERRUPTED) /* else this rank alone leaves */
        trm_lending_tell_outcome(&self.lending, end);
    /* Every rank that knows the job's result reports it: the leader may be gone by now. */
    bool knows = end.knows;
    char text[16];
    snprintf(text, sizeof text, "%u", knows ? end.exit_code : self.platform.transport->rank);
    fflush(NULL);
    if (!knows && end.exit_code == TRM_EXIT_LAUNCH)
        trm_launch_tell("leaderless", text);
    trm_launch_tell(knows ? "result" : "left", text);
    bool others_stay = !knows && self.may_skip_finalize;
    /* Open MPI 5 ends the launch once half of the ranks have exited with an error. */
    if (others_stay && mpi.by_prrte && end.exit_code == TRM_EXIT_INTERRUPTED)
        end.exit_code = TRM_EXIT_DONE;
    close_all(&self, (int)end.exit_code, others_stay);
    return (int)end.exit_code;
}
