/* See keeper.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/keeper.h"

#include "jobs/model/exit_code.h"
#include "jobs/protocol/launched.h"
#include "launcher/job_watch.h"
#include "launcher/network.h"
#include "launcher/stop_signals.h"
#include "launcher/stuck_mpirun.h"
#include "runtime/base/diag.h"
#include "runtime/base/signals.h"
#include "runtime/mpi/mpi_version.h"
#include "runtime/mpi/process_manager.h"
#include "runtime/host/topology.h"
#include "runtime/os/watchdog.h"
#include "scheduler/state/state_look.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define TICK_MS 1000u     /* times count in ticks, so that a suspension of the whole job costs only one */
#define LOOK_MS 100u      /* between looks at the job's record */
#define UNLOCK_MS 30000u  /* for the leader of an ended job to close its files */
#define ELECTIONS_MAX 3u  /* of election timeouts, on top of TRM_UNLED_MS */
#define RANKS_TO_ELECT 3u /* fewer have one voter, rank 0 */
#define NO_RESULT (-1)

typedef struct keeper {
    const trm_options *options;
    unsigned number;
    pid_t rank; /* 0: it has ended */
    int wait_status;
    bool is_suspended;
    int signal_fd, rank_fd; /* -1: closed */
    int stop_signal;
    uint64_t earlier_ms; /* the timestamp of an earlier launch's record; only the first keeper reads it */
    trm_job_watch watch;

    /* What the rank has told. */
    bool mpi_runs, may_sign_off, has_finalized;
    char library[PATH_MAX];
    trm_network network;
    uint64_t epoch; /* 0: the launch has not begun */
    int result;
} keeper;

/* ---- The rank ---- */

[[noreturn]] static void be_rank(pid_t parent, int fd, trm_keeper_execute *execute, const void *context)
{
    char text[16];
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    int inherited = fcntl(fd, F_DUPFD, STDERR_FILENO + 1);
    snprintf(text, sizeof text, "%d", inherited);
    if (getppid() == parent && inherited >= 0 && setenv(TRM_KEEPER_VARIABLE, text, 1) == 0)
        execute(context);
    dprintf(STDERR_FILENO, "trireme: error: cannot start the rank: %s\n", strerror(errno));
    _exit(TRM_EXIT_LAUNCH);
}

static trm_status start(keeper *self, trm_keeper_execute *execute, const void *context, trm_err *err)
{
    int ends[2];
    trm_mpi_version mpi;
    trm_mpi_version_of_library(&mpi);
    if (mpi.family == TRM_MPI_MPICH) /* hydra's notice of a death is no request to stop */
        signal(SIGUSR1, SIG_IGN);
    signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would discard the rank's exit status */
    trm_status status = trm_stop_signals_catch(&self->signal_fd, err);
    if (status != TRM_OK)
        return status;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot start the rank");
    prctl(PR_SET_NAME, TRM_KEEPER_NAME);
    fflush(NULL);
    pid_t parent = getpid();
    self->rank = fork();
    if (self->rank == 0)
        be_rank(parent, ends[1], execute, context);
    if (self->rank < 0)
        status = trm_err_errno(err, TRM_ELAUNCH, errno, "cannot start the rank");
    close(ends[1]);
    self->rank_fd = ends[0];
    return status;
}

static void told(keeper *self, const char *kind, const char *text)
{
    if (strcmp(kind, "ready") == 0) {
        self->mpi_runs = true;
    } else if (strcmp(kind, "sign-off") == 0) {
        self->may_sign_off = true;
        snprintf(self->library, sizeof self->library, "%s", text);
    } else if (strcmp(kind, "epoch") == 0) {
        self->epoch = strtoull(text, NULL, 10);
    } else if (strcmp(kind, "result") == 0) {
        self->result = (int)strtol(text, NULL, 10);
    } else if (strcmp(kind, "leaderless") == 0) {
        self->watch.leaderless = true;
    } else if (strcmp(kind, "finalized") == 0) {
        self->has_finalized = true;
    } else {
        trm_network_told(&self->network, kind, text);
    }
}

static void read_rank(keeper *self)
{
    char message[PATH_MAX];
    ssize_t len;
    if (self->rank_fd < 0)
        return;
    while ((len = recv(self->rank_fd, message, sizeof message - 1, MSG_DONTWAIT)) > 0) {
        message[len] = 0;
        char *text = message;
        const char *kind = strsep(&text, " ");
        if (text)
            told(self, kind, text);
    }
    if (len == 0) {
        close(self->rank_fd);
        self->rank_fd = -1;
    }
}

static void read_signals(keeper *self)
{
    struct signalfd_siginfo info;
    while (read(self->signal_fd, &info, sizeof info) == (ssize_t)sizeof info) {
        if (info.ssi_signo == SIGCHLD)
            continue;
        self->stop_signal = (int)info.ssi_signo;
        if (self->rank)
            kill(self->rank,
                 self->stop_signal == SIGALRM ? SIGTERM : self->stop_signal); /* its own alarm is fatal */
        trm_watchdog_interrupt();
    }
}

static void reap(keeper *self)
{
    if (!self->rank || waitpid(self->rank, &self->wait_status, WNOHANG | WUNTRACED | WCONTINUED) <= 0)
        return;
    self->is_suspended = WIFSTOPPED(self->wait_status);
    if (WIFEXITED(self->wait_status) || WIFSIGNALED(self->wait_status))
        self->rank = 0;
}

/* Returns whether the whole time has passed. Reads last, so that an ended rank has nothing more to tell. */
static bool wait_for_news(keeper *self, unsigned ms)
{
    struct pollfd fds[] = {{.fd = self->signal_fd, .events = POLLIN},
                           {.fd = self->rank_fd, .events = POLLIN}};
    int ready = poll(fds, 2, (int)ms);
    read_signals(self);
    reap(self);
    read_rank(self);
    return ready == 0;
}

/* ---- The job ---- */

static bool tells_result(const keeper *self, const trm_job_record *record)
{
    return record->exit_status >= 0 && record->epoch == self->epoch && record->written_ms != self->earlier_ms;
}

/* The first process removes a temporary state directory after the job. */
static bool has_ended(const keeper *self, const trm_job_record *record)
{
    const trm_spec *spec = &self->options->spec;
    if (tells_result(self, record))
        return true;
    return self->number != 0 && record->status == TRM_ELOST &&
           !trm_state_shows_job(spec->output_dir, trm_fs_posix());
}

static void end_rank_if_left_behind(const keeper *self)
{
    if (!self->rank || !self->is_suspended || !self->epoch)
        return;
    trm_job_record record = trm_job_record_read(&self->options->spec);
    if (has_ended(self, &record))
        kill(self->rank, SIGKILL);
}

/* Returns false if MPI has not started in time. */
static bool await_start(keeper *self)
{
    for (uint64_t ms = 0; self->rank && !self->mpi_runs;) {
        if (ms >= self->options->start_timeout_ms)
            return false;
        if (wait_for_news(self, TICK_MS))
            ms += TICK_MS;
    }
    return true;
}

/* Returns false if the rank is stuck in its start. A living rank has its own bounds for all else. */
static bool await_rank(keeper *self)
{
    bool has_started = await_start(self);
    if (!has_started && trm_job_record_read(&self->options->spec).was_away)
        has_started = await_start(self);
    if (!has_started) {
        kill(self->rank, SIGKILL);
        return false;
    }
    while (self->rank)
        if (wait_for_news(self, TICK_MS))
            end_rank_if_left_behind(self);
    return true;
}

/* Only the first call asks mpirun. Returns whether this process may exit without ending the launch. */
static bool sign_off(keeper *self)
{
    assert(!self->rank);
    if (self->may_sign_off && !self->has_finalized)
        self->has_finalized = trm_manager_sign_off(self->library);
    self->may_sign_off = false;
    return self->has_finalized;
}

/* Whether a job can go on without rank 0. */
static bool can_elect(const keeper *self)
{
    unsigned ranks = trm_launched_count();
    return self->epoch && self->options->spec.voters != 1 && (!ranks || ranks >= RANKS_TO_ELECT);
}

/* Returns NO_RESULT if the job has lost its leader for good. A keeper other than the first returns 0 as soon
 * as it may go. */
static int await_result(keeper *self)
{
    uint64_t patience_ms = TRM_UNLED_MS + ELECTIONS_MAX * self->options->spec.election_timeout_ms;
    if (self->number == 0 && !can_elect(self))
        patience_ms = 0;
    trm_job_watch_begin(&self->watch);
    for (;; wait_for_news(self, LOOK_MS)) {
        if (self->number != 0 && !self->watch.leaderless && sign_off(self))
            return TRM_EXIT_DONE;
        uint64_t unled_ms = trm_job_watch_look(&self->watch);
        if (tells_result(self, &self->watch.record))
            return self->watch.record.exit_status;
        if (has_ended(self, &self->watch.record))
            return TRM_EXIT_DONE;
        if (unled_ms >= patience_ms || (self->epoch && self->watch.record.epoch > self->epoch))
            return NO_RESULT;
    }
}

/* The leader records the result before the ranks clean up, and an error status would make mpirun kill them.
 */
static void await_unlock(keeper *self)
{
    for (unsigned ms = 0; ms < UNLOCK_MS; ms += LOOK_MS) {
        if (!trm_state_in_use(self->options->spec.output_dir, trm_fs_posix()))
            return;
        wait_for_news(self, LOOK_MS);
    }
}

/* ---- The end ---- */

static void report_death(const keeper *self)
{
    char host[256] = "", name[TRM_SIGNAL_NAME_BYTES];
    gethostname(host, sizeof host - 1);
    if (WIFSIGNALED(self->wait_status) && !self->stop_signal)
        trm_warn("rank %u on %s was killed by %s", self->number, host,
                 trm_signal_name(WTERMSIG(self->wait_status), name));
}

static trm_kept give_up(const keeper *self, const char *why)
{
    trm_kept lost = {.code = TRM_EXIT_LAUNCH, .is_lost = true};
    const char *advice = "";
    if (trm_spec_can_resume(&self->options->spec))
        advice = "; run the same command to resume the job";
    if (self->stop_signal) {
        lost.code = TRM_EXIT_INTERRUPTED;
        why = "interrupted before the job confirmed it";
    }
    trm_error("%s%s", why, advice);
    return lost;
}

static trm_kept give_up_unstarted(const keeper *self, const char *why)
{
    if (!self->stop_signal)
        trm_network_advise(&self->network, TRM_MPI_UNKNOWN, false);
    return give_up(self, why);
}

static trm_kept see_through(keeper *self)
{
    if (!await_rank(self))
        return give_up_unstarted(self,
                                 "MPI has not started on all ranks in time (--start-timeout allows more)");
    report_death(self);
    if (!self->mpi_runs && self->result > TRM_EXIT_DONE) /* the rank has said why */
        return (trm_kept){.code = self->result, .is_lost = true};
    if (!self->mpi_runs)
        return give_up_unstarted(
            self, "a rank has ended before MPI had started (each trireme command needs its own mpirun)");
    bool has_seen_end = self->result != NO_RESULT && WIFEXITED(self->wait_status);
    if (self->result == NO_RESULT)
        self->result = await_result(self);
    if (self->result == NO_RESULT && !self->epoch)
        return give_up(self, "a rank has ended before the job had begun");
    if (self->result == NO_RESULT)
        return give_up(self, "too many ranks are gone, and the job has no leader");
    if (!has_seen_end && (self->number == 0 || self->result != TRM_EXIT_DONE))
        await_unlock(self);
    if (self->number == 0 && !self->has_finalized)
        trm_stuck_mpirun_watch(self->result);
    sign_off(self);
    return (trm_kept){.code = self->result};
}

trm_kept trm_keeper_run(const trm_options *options, trm_keeper_execute *execute, const void *context)
{
    keeper self = {.options = options,
                   .number = trm_launched_number(),
                   .signal_fd = -1,
                   .rank_fd = -1,
                   .watch = {.spec = &options->spec},
                   .result = NO_RESULT};
    trm_err err = {0};
    trm_kept kept;
    if (self.number == 0)
        self.earlier_ms = trm_job_record_read(&options->spec).written_ms;
    if (start(&self, execute, context, &err) == TRM_OK)
        kept = see_through(&self);
    else
        kept = give_up(&self, err.text);
    if (self.signal_fd >= 0)
        close(self.signal_fd);
    if (self.rank_fd >= 0)
        close(self.rank_fd);
    assert(!kept.is_lost || kept.code != TRM_EXIT_DONE);
    kept.stop_signal = self.stop_signal;
    return kept;
}
