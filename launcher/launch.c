#include "config.h" /* system extensions, before any header of the system */

#include "launcher/launch.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "jobs/model/options/params.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/host/slurm_memory.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "launcher/deadline.h"
#include "launcher/job_watch.h"
#include "launcher/launch_hosts.h"
#include "launcher/mpirun.h"
#include "launcher/network.h"
#include "launcher/outlet.h"
#include "launcher/pipes.h"
#include "launcher/relay.h"
#include "launcher/stop_signals.h"
#include "runtime/os/terminal.h"
#include "runtime/os/watchdog.h"
#include "scheduler/state/takeover.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define STOP_WAIT_MS 10000u  /* for the job to stop cleanly at the user's request */
#define RESULT_WAIT_MS 5000u /* for mpirun to exit after the job has ended */
#define DISMISSED_MS 200u    /* the same once only missing ranks can keep it */
#define KILL_WAIT_MS 15000u  /* after SIGKILL: mpirun may be blocked on a file server */
#define DIED_WAIT_MS 2000u   /* after a death in MPI_Init, for MPI to report it or go on */
#define READ_WAIT_MS 1000u   /* for the last lines to be read after an interrupt */
#define LEFT_FIRST_MS 5000u  /* before the first check: the result may follow, and a check may hang */
#define LEFT_LOOK_MS 1000u   /* interval between checks for a leader */
#define DRAIN_WAIT_MS 300u   /* to drain the pipes after mpirun has exited */
#define PAUSE_MS 1000u       /* before the first relaunch; doubles each time */
#define PAUSE_MS_MAX 30000u
#define LEAVE_WAIT_MS 30000u    /* for the ranks of a lost launch to unlock the output */
#define HANDOVER_WAIT_MS 15000u /* for a rank 0 that has named a successor to unlock it */
#define LATE_START_MS 5000u     /* ranks on other hosts count the time left from their own start, */
#define LATE_STOP_MS 15000u     /* so after a later one, the launcher stops them this long before the limit */
#define LOCK_LOOK_MS 100u       /* interval between checks of the lock */

typedef struct launch {
    const trm_options *options;
    trm_mpirun command;
    trm_launch_hosts hosts;
    trm_deadline deadline;
    int signal_fd;            /* -1: not open */
    struct stat success_then; /* _SUCCESS before the first launch; st_ino 0: absent */
    bool success_known;       /* false: the file system did not say whether it was there */
    bool interrupted, progress_shown;
    bool unread;     /* this process has signalled itself, because it cannot show the output */
    int stop_signal; /* the latest that has arrived; 0: none */
    trm_outlet out_shown, err_shown;

    /* State of the current mpirun. */
    char token[TRM_LAUNCH_TOKEN_BYTES];
    trm_mpirun_process mpirun; /* pid 0: not running; a descriptor of -1: closed */
    int wait_status;
    trm_relay out, err;
    trm_network network;
    int result;       /* -1: not known */
    bool pushed;      /* a signal was sent to mpirun */
    bool given_up;    /* mpirun was ended: no leader, or MPI froze or could not start */
    uint64_t look_ns; /* next check of the job record; 0: no rank has left */
    trm_job_watch watch;
    bool start_extended;   /* the file system was away when `start_ns` had come */
    uint64_t start_ns;     /* deadline for a rank's start-up message; 0: none */
    uint64_t start_ms;     /* the record's timestamp when this mpirun started */
    bool rank_runs;        /* a rank has reported that it runs */
    bool mpi_runs;         /* MPI has started on all ranks */
    bool rank_died;        /* a rank died before MPI had started */
    uint32_t successor;    /* the rank that rank 0 has named to coordinate the next launch; 0: none */
    char unmounted[16];    /* a rank whose host lacks the state directory; "": none */
    const char *stuck;     /* why mpirun was ended before MPI had started; NULL: it was not */
    uint64_t dismissed_ns; /* when to leave mpirun to its guard; 0: the ranks were not dismissed */
    uint64_t told_ns;      /* when the ranks' time left was computed */
    uint64_t limit_ns;     /* when to stop ranks that have started late; 0: they stop in time */
    uint64_t next_ns;      /* when the next signal goes to mpirun; 0: none is due */
    int next_signal;       /* 0: stop waiting for mpirun */
} launch;

/* ---- Output ----------------------------------------------------------------------------------- */

static void progress_clear(launch *self)
{
    if (self->progress_shown)
        trm_outlet_put(&self->err_shown, TRM_TERMINAL_CLEAR_LINE, sizeof TRM_TERMINAL_CLEAR_LINE - 1);
    self->progress_shown = false;
}

static void show_out(void *context, const char *text, size_t len)
{
    launch *self = context;
    progress_clear(self);
    trm_outlet_put(&self->out_shown, text, len);
}

static void show_err(void *context, const char *text, size_t len)
{
    launch *self = context;
    progress_clear(self);
    if (!self->unread)
        trm_outlet_put(&self->err_shown, text, len);
}

/* Drops the line if output is backed up: it would be stale when shown. */
static void show_progress(launch *self, const char *text)
{
    trm_terminal_size size;
    if (trm_outlet_waits(&self->err_shown) || !trm_terminal_look(STDERR_FILENO, &size))
        return;
    trm_outlet_put(&self->err_shown, TRM_TERMINAL_CLEAR_LINE, sizeof TRM_TERMINAL_CLEAR_LINE - 1);
    trm_outlet_put(&self->err_shown, text, trm_terminal_fit(text, size.columns - 1));
    self->progress_shown = true;
}

/* Schedules a signal to mpirun. Replaces the pending one, unless that is the same signal and due earlier. */
static void signal_later(launch *self, int number, uint64_t ms)
{
    uint64_t at = trm_clock_now_ns() + ms * TRM_NS_PER_MS;
    if (self->next_ns && self->next_ns <= at && self->next_signal == number)
        return;
    self->next_ns = at;
    self->next_signal = number;
}

/* Sets the deadline for the ranks' next start-up message. */
static void expect_sign(launch *self)
{
    uint64_t ms = self->rank_died ? DIED_WAIT_MS : self->options->start_timeout_ms;
    self->start_ns = trm_clock_now_ns() + ms * TRM_NS_PER_MS;
}

/* Stops waiting for an mpirun that is stuck in a system call. */
static void leave_mpirun(launch *self)
{
    trm_warn("%s (process %d) is blocked on a file server or a disk and does not exit; no longer waiting "
             "for it",
             self->command.launcher->name, (int)self->mpirun.pid);
    self->wait_status = SIGKILL;
    self->mpirun.pid = 0;
    self->next_ns = 0;
}

static void send_signal(launch *self, int number)
{
    if (!number) {
        leave_mpirun(self);
        return;
    }
    if (self->mpirun.pid && number != TRM_STOP_BY_INPUT)
        kill(self->mpirun.pid, number);
    else if (self->mpirun.pid && write(self->mpirun.lifeline_fd, "\n", 1) != 1)
        trm_debug("%s takes no input", self->command.launcher->name); /* the end signal follows */
    self->pushed = true;
    self->next_ns = 0;
    if (number == SIGKILL)
        signal_later(self, 0, KILL_WAIT_MS);
    else if (number == self->command.launcher->end_signal)
        signal_later(self, SIGKILL, TRM_MPIRUN_END_MS);
    else
        signal_later(self, self->command.launcher->end_signal, STOP_WAIT_MS);
}

/* Whether mpirun has received only the stop signal so far. It may drop that signal if its ranks are not
 * running yet. */
static bool is_stopping(const launch *self)
{
    return self->interrupted && self->next_ns && self->next_signal == self->command.launcher->end_signal;
}

/* Ends the launch when a rank was stuck in MPI: the others are probably stuck too, or soon will be. Returns
 * false if the line is not about the network. */
static bool told_of_network(launch *self, const char *kind, const char *text)
{
    bool froze_before = self->network.froze;
    if (self->result >= 0 || !trm_network_told(&self->network, kind, text))
        return false;
    if (self->network.froze && !froze_before && !self->given_up) {
        self->given_up = true;
        send_signal(self, self->command.launcher->end_signal);
    }
    return true;
}

static void note_beginning(launch *self)
{
    bool is_late = trm_clock_now_ns() - self->told_ns > LATE_START_MS * TRM_NS_PER_MS;
    if (is_late && self->deadline.end_ns)
        self->limit_ns = self->deadline.end_ns - LATE_STOP_MS * TRM_NS_PER_MS;
}

static void told(void *context, const char *kind, const char *text)
{
    launch *self = context;
    int64_t number;
    if (told_of_network(self, kind, text))
        return;
    self->start_ns = 0;
    self->rank_runs = true;
    bool died = strcmp(kind, "died") == 0 && !self->mpi_runs && !self->pushed;
    if (died && !self->rank_died)
        trm_warn("rank %s died while MPI was starting", text);
    self->rank_died |= died;
    if (died || strcmp(kind, "began") == 0)
        expect_sign(self);
    if (strcmp(kind, "began") == 0)
        note_beginning(self);
    self->mpi_runs |= strcmp(kind, "ready") == 0;
    self->out.mpi_runs = self->mpi_runs; /* UCX prints to standard output */
    if (strcmp(kind, "ready") == 0 && is_stopping(self))
        send_signal(self, self->command.launcher->stop_signal);
    if (strcmp(kind, "progress") == 0) {
        show_progress(self, text);
    } else if (strcmp(kind, "result") == 0 && trm_parse_int(text, &number) && number >= 0 && number < 128) {
        progress_clear(self);
        self->result = (int)number;
        self->look_ns = 0; /* the record no longer matters, and its file system may be what has failed */
        /* Other ranks may still wait for their stopped commands. */
        bool stops_commands = number != TRM_EXIT_DONE && trm_spec_runs_commands(&self->options->spec);
        signal_later(self, self->command.launcher->end_signal,
                     stops_commands ? STOP_WAIT_MS : RESULT_WAIT_MS);
    } else if (strcmp(kind, "successor") == 0 && trm_parse_int(text, &number) && number > 0 &&
               number < TRM_RANKS_MAX) {
        self->successor = (uint32_t)number;
        setenv(TRM_COORDINATOR_VARIABLE, text, 1);
    } else if (strcmp(kind, "dismissed") == 0 && self->result >= 0) {
        self->dismissed_ns = trm_clock_now_ns() + DISMISSED_MS * TRM_NS_PER_MS;
    } else if (strcmp(kind, "unmounted") == 0) {
        snprintf(self->unmounted, sizeof self->unmounted, "%s", text);
    } else if (strcmp(kind, "leaderless") == 0) {
        self->watch.leaderless = true;
    } else if (strcmp(kind, "left") == 0 && !self->look_ns && self->result < 0) {
        trm_job_watch_begin(&self->watch);
        self->look_ns = trm_clock_now_ns() + (self->watch.leaderless ? 0 : LEFT_FIRST_MS * TRM_NS_PER_MS);
    }
}

/* ---- Waiting ------------------------------------------------------------------------------------- */

/* Programs may send a signal several times: timeout signals its child and then its group, Slurm a script and
 * all its descendants. So only another Ctrl-C from the terminal means "stop immediately". */
static void on_person(launch *self, const struct signalfd_siginfo *info)
{
    bool key = info->ssi_signo == SIGINT && info->ssi_code == SI_KERNEL;
    self->stop_signal = (int)info->ssi_signo;
    if (self->interrupted && !key)
        return;
    self->unread |=
        info->ssi_signo == SIGTERM && info->ssi_code == SI_QUEUE && info->ssi_pid == (uint32_t)getpid();
    if (!self->interrupted)
        trm_info("stopping; press Ctrl-C again to stop immediately");
    send_signal(self,
                self->interrupted ? self->command.launcher->end_signal : self->command.launcher->stop_signal);
    self->interrupted = true;
    trm_watchdog_interrupt();
}

static uint64_t record_written_ms(const launch *self)
{
    return trm_job_record_read(&self->options->spec).written_ms;
}

/* Terminates mpirun if a rank has left and the job has no leader: after remote ranks die, mpirun may wait
 * forever although all others have exited. One rank leaving proves nothing; it may have been cut off or told
 * to leave. */
static void look_step(launch *self)
{
    uint64_t now_ns = trm_clock_now_ns();
    if (!self->mpirun.pid || !self->look_ns || now_ns < self->look_ns)
        return;
    uint64_t unled_ms = trm_job_watch_look(&self->watch);
    self->look_ns = now_ns + LEFT_LOOK_MS * TRM_NS_PER_MS;
    if (unled_ms < TRM_UNLED_MS || self->next_ns || self->pushed)
        return;
    trm_warn("ranks have left and the job has no leader: terminating %s", self->command.launcher->name);
    self->given_up = true;
    send_signal(self, self->command.launcher->end_signal);
}

/* Terminates an mpirun that hangs during start-up. If mpirun hides the ranks' messages, a changed job record
 * shows that they are running. */
static void start_step(launch *self)
{
    if (!self->mpirun.pid || !self->start_ns || trm_clock_now_ns() < self->start_ns)
        return;
    self->start_ns = 0;
    if (self->next_ns || self->pushed)
        return;
    trm_job_record record = trm_job_record_read(&self->options->spec);
    if (record.written_ms != self->start_ms)
        return;
    if (record.was_away && !self->start_extended) { /* the ranks may have waited for it too */
        self->start_extended = true;
        expect_sign(self);
        return;
    }
    if (self->rank_died) {
        self->given_up = true;
        send_signal(self, self->command.launcher->end_signal);
        return;
    }
    self->stuck = self->rank_runs ? "MPI has not started on all ranks" : "mpirun has started no rank";
    trm_warn("%s after %g s: terminating mpirun (check ulimit, and look for a hung host or file system; "
             "--start-timeout allows more time)",
             self->stuck, (double)self->options->start_timeout_ms / 1e3);
    send_signal(self, self->command.launcher->end_signal);
}

static void limit_step(launch *self)
{
    if (!self->mpirun.pid || !self->limit_ns || trm_clock_now_ns() < self->limit_ns)
        return;
    self->limit_ns = 0;
    if (self->result >= 0 || self->pushed)
        return;
    trm_info("stopping before the time limit");
    send_signal(self, self->command.launcher->stop_signal);
    self->interrupted = true;
}

/* Reaps mpirun if it has exited. Kills the rest of its process group first, while its pid cannot be
 * reused. */
static void reap(launch *self)
{
    siginfo_t info = {.si_pid = 0};
    if (!self->mpirun.pid || waitid(P_PID, (id_t)self->mpirun.pid, &info, WEXITED | WNOWAIT | WNOHANG) ||
        !info.si_pid)
        return;
    if (info.si_code == CLD_EXITED || !self->command.launcher->has_helper)
        kill(-self->mpirun.pid, SIGKILL);
    if (waitpid(self->mpirun.pid, &self->wait_status, 0) != self->mpirun.pid)
        return;
    if (WIFSIGNALED(self->wait_status))
        trm_mpirun_remove_files(&self->command, self->mpirun.pid);
    self->mpirun.pid = 0;
}

static void on_signals(launch *self)
{
    struct signalfd_siginfo info;
    while (read(self->signal_fd, &info, sizeof info) == (ssize_t)sizeof info)
        if (info.ssi_signo != SIGCHLD)
            on_person(self, &info);
    reap(self);
}

/* Closes the stream at its end. */
static void read_stream(int *fd, trm_relay *relay)
{
    char bytes[16384];
    ssize_t len = read(*fd, bytes, sizeof bytes);
    if (len > 0)
        trm_relay_put(relay, bytes, (size_t)len);
    if (len > 0 || (len < 0 && (errno == EINTR || errno == EAGAIN)))
        return;
    trm_relay_end(relay);
    close(*fd);
    *fd = -1;
}

/* Returns the earlier of two times; 0 means unset. */
static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a && (!b || a < b) ? a : b;
}

static bool may_read(const launch *self)
{
    return trm_outlet_has_room(&self->out_shown) && trm_outlet_has_room(&self->err_shown);
}

/* After the loss of a rank mpirun may never exit, and even a signal takes it seconds. Returns whether the
 * launcher need not see that end. */
static bool may_leave_early(launch *self)
{
    if (!self->mpirun.pid || !self->dismissed_ns || trm_clock_now_ns() < self->dismissed_ns)
        return false;
    self->dismissed_ns = 0;
    if (!may_read(self)) /* the job's last lines may be unread */
        return false;
    if (self->result == TRM_EXIT_INTERRUPTED && !self->interrupted) /* is_lost needs mpirun's status */
        return false;
    if (self->result == TRM_EXIT_LAUNCH) /* the file system may be what has failed */
        return false;
    /* A frozen rank keeps its lock until mpirun kills it, and would refuse the user's next command. */
    return !trm_state_in_use(self->options->spec.output_dir, trm_fs_posix());
}

static int wait_ms(const launch *self)
{
    if (!self->mpirun.pid)
        return may_read(self) || self->interrupted ? (int)DRAIN_WAIT_MS : -1;
    uint64_t next_ns =
        earlier(earlier(self->next_ns, self->dismissed_ns), earlier(self->look_ns, self->start_ns));
    next_ns = earlier(next_ns, self->limit_ns);
    if (!next_ns)
        return -1;
    uint64_t now_ns = trm_clock_now_ns();
    uint64_t ms = now_ns >= next_ns ? 0 : (next_ns - now_ns) / TRM_NS_PER_MS + 1;
    return ms < INT_MAX ? (int)ms : INT_MAX;
}

/* Waits until mpirun has exited and its output has been read. */
static void wait_for_end(launch *self)
{
    while (self->mpirun.pid || self->mpirun.out_fd >= 0 || self->mpirun.err_fd >= 0) {
        bool reads = may_read(self);
        struct pollfd fds[] = {{.fd = self->signal_fd, .events = POLLIN},
                               {.fd = reads ? self->mpirun.out_fd : -1, .events = POLLIN},
                               {.fd = reads ? self->mpirun.err_fd : -1, .events = POLLIN},
                               {.fd = trm_outlet_fd(&self->out_shown), .events = POLLOUT},
                               {.fd = trm_outlet_fd(&self->err_shown), .events = POLLOUT}};
        int ready = poll(fds, sizeof fds / sizeof fds[0], wait_ms(self));
        if (ready == 0 && !self->mpirun.pid)
            break; /* another process holds the pipes, or our output is blocked */
        if (fds[0].revents)
            on_signals(self);
        if (self->mpirun.out_fd >= 0 && fds[1].revents)
            read_stream(&self->mpirun.out_fd, &self->out);
        if (self->mpirun.err_fd >= 0 && fds[2].revents)
            read_stream(&self->mpirun.err_fd, &self->err);
        trm_outlet_write(&self->out_shown);
        trm_outlet_write(&self->err_shown);
        if (self->mpirun.pid && self->next_ns && trm_clock_now_ns() >= self->next_ns)
            send_signal(self, self->next_signal);
        look_step(self);
        start_step(self);
        limit_step(self);
        if (ready == 0 && may_leave_early(self)) {
            trm_mpirun_leave_to_guard(&self->mpirun);
            break;
        }
    }
    trm_relay_end(&self->out);
    trm_relay_end(&self->err);
}

/* Flushes pending output to a slow reader. After an interrupt, waits only briefly. */
static void wait_for_reader(launch *self)
{
    while (trm_outlet_waits(&self->out_shown) || trm_outlet_waits(&self->err_shown)) {
        struct pollfd fds[] = {{.fd = self->signal_fd, .events = POLLIN},
                               {.fd = trm_outlet_fd(&self->out_shown), .events = POLLOUT},
                               {.fd = trm_outlet_fd(&self->err_shown), .events = POLLOUT}};
        if (poll(fds, sizeof fds / sizeof fds[0], self->interrupted ? (int)READ_WAIT_MS : -1) == 0)
            return;
        struct signalfd_siginfo info;
        while (fds[0].revents && read(self->signal_fd, &info, sizeof info) == (ssize_t)sizeof info)
            if (info.ssi_signo != SIGCHLD)
                self->stop_signal = (int)info.ssi_signo;
        self->interrupted |= self->stop_signal != 0;
        trm_outlet_write(&self->out_shown);
        trm_outlet_write(&self->err_shown);
    }
}

static void close_fd(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

/* ---- One launch ------------------------------------------------------------------------------------- */

static void set_environment(launch *self, bool is_last)
{
    snprintf(self->token, sizeof self->token, "%016" PRIx64, trm_clock_entropy());
    setenv(TRM_LAUNCH_VARIABLE, self->token, 1);
    self->told_ns = trm_clock_now_ns();
    self->limit_ns = 0;
    trm_deadline_tell(self->deadline, self->told_ns);
    unsetenv(TRM_RELAUNCH_VARIABLE);
    if (!is_last)
        setenv(TRM_RELAUNCH_VARIABLE, "1", 1);
    unsetenv(TRM_TERMINAL_VARIABLE);
    if (trm_terminal_look(STDERR_FILENO, NULL) && trm_spec_diag_level(&self->options->spec) >= TRM_DIAG_INFO)
        setenv(TRM_TERMINAL_VARIABLE, "1", 1);
}

static void prepare_relay(launch *self, trm_relay *relay)
{
    memset(relay, 0, sizeof *relay);
    relay->calls =
        (trm_relay_calls){.show = relay == &self->out ? show_out : show_err, .told = told, .context = self};
    relay->keep_noise = self->options->spec.verbose;
    memcpy(relay->token, self->token, sizeof self->token);
}

static trm_network_loss loss_of(const launch *self)
{
    if (self->rank_runs && !self->mpi_runs)
        return TRM_NETWORK_UNSTARTED;
    return self->watch.leaderless ? TRM_NETWORK_LEADERLESS : TRM_NETWORK_OTHER;
}

static void advise(const launch *self)
{
    bool several = self->options->hosts || self->options->hostfile || getenv("SLURM_JOB_ID");
    if (loss_of(self) == TRM_NETWORK_UNSTARTED && self->result < 0 && !self->interrupted)
        trm_network_advise(&self->network, self->command.family, several);
}

static trm_status run_once(launch *self, uint32_t relaunch, trm_err *err)
{
    self->result = -1;
    self->next_ns = self->dismissed_ns = self->look_ns = 0;
    self->pushed = self->given_up = self->rank_runs = self->mpi_runs = false;
    self->rank_died = self->start_extended = false;
    self->watch = (trm_job_watch){.spec = &self->options->spec};
    self->successor = 0;
    self->unmounted[0] = 0;
    self->stuck = NULL;
    self->network = (trm_network){.froze = false};
    self->start_ms = record_written_ms(self);
    set_environment(self, relaunch == self->options->relaunches);
    prepare_relay(self, &self->out);
    prepare_relay(self, &self->err);
    trm_status status = trm_mpirun_start(&self->command, &self->hosts.where, &self->mpirun, err);
    expect_sign(self);
    if (status == TRM_OK)
        wait_for_end(self);
    trm_mpirun_end_guard(&self->mpirun);
    bool stopped_by_freeze =
        self->network.froze && !self->interrupted && self->result == TRM_EXIT_INTERRUPTED;
    if (self->successor || stopped_by_freeze) /* the launch has failed, but not the job */
        self->result = -1;
    progress_clear(self);
    close_fd(&self->mpirun.out_fd);
    close_fd(&self->mpirun.err_fd);
    advise(self);
    return status;
}

/* Whether mpirun could not be executed, or exited before any rank started (a bad argument, a missing
 * library). It prints the error, which a relaunch would only repeat. There are two exceptions. With a host
 * list, a relaunch can omit unreachable hosts. And Open MPI 4 keeps all of a user's sessions in one
 * directory, which another mpirun may remove just as this one creates it (open-mpi/ompi#8510). A private
 * directory is no way out: orte_local_tmpdir_base is an error at sites that set orte_tmpdir_base. */
static bool is_unstarted(const launch *self)
{
    if (!WIFEXITED(self->wait_status) || self->err.no_session)
        return false;
    return WEXITSTATUS(self->wait_status) == TRM_MPIRUN_UNSTARTED ||
           (!self->rank_runs && !self->pushed && !self->options->hosts && !self->options->hostfile &&
            record_written_ms(self) == self->start_ms);
}

/* Whether the launch ended without a result and without a user interrupt. A stop caused by a failing mpirun
 * also counts: when it loses a host it may terminate all ranks, which then stop cleanly. */
static bool is_lost(const launch *self)
{
    bool failed = self->command.launcher->failed(self->wait_status, self->result);
    bool stopped = self->result == TRM_EXIT_INTERRUPTED && (self->given_up || (failed && !self->pushed));
    return (self->result < 0 || stopped) && !self->interrupted && !is_unstarted(self);
}

/* Whether the launch never had a leader because voters could not find the state directory. */
static bool lacks_mounts(const launch *self)
{
    return self->unmounted[0] && self->watch.leaderless && record_written_ms(self) == self->start_ms;
}

/* Do not relaunch after a start-up hang or without mounts: it would recur and cost the full timeout each
 * time. Another network may not hang. */
static bool may_go_again(const launch *self)
{
    return is_lost(self) && (!self->stuck || trm_network_is_suspect(&self->network, loss_of(self))) &&
           !lacks_mounts(self);
}

/* ---- Relaunching ------------------------------------------------------------------------------------- */

static void say_how(const launch *self, char out[128])
{
    if (self->stuck)
        snprintf(out, 128, "%s, so mpirun was terminated", self->stuck);
    else if (self->network.froze)
        snprintf(out, 128, "the network froze before the job was done");
    else if (self->successor)
        snprintf(out, 128, "rank 0 cannot prepare the job, so rank %u on another host will try",
                 self->successor);
    else if (self->err.no_session)
        snprintf(out, 128, "Open MPI could not create its session directory");
    else if (WIFSIGNALED(self->wait_status))
        snprintf(out, 128, "%s was killed by signal %d before the job was done", self->command.launcher->name,
                 WTERMSIG(self->wait_status));
    else
        snprintf(out, 128, "%s ended with status %d before the job was done", self->command.launcher->name,
                 WEXITSTATUS(self->wait_status));
}

/* Returns false if the user interrupts the wait. */
static bool wait_ms_undisturbed(launch *self, uint64_t ms)
{
    uint64_t until_ns = trm_clock_now_ns() + ms * TRM_NS_PER_MS;
    while (!self->interrupted) {
        uint64_t now_ns = trm_clock_now_ns();
        if (now_ns >= until_ns)
            return true;
        struct pollfd fd = {.fd = self->signal_fd, .events = POLLIN};
        poll(&fd, 1, (int)((until_ns - now_ns) / TRM_NS_PER_MS + 1));
        on_signals(self);
    }
    return false;
}

/* Waits for the output lock to be released. The ranks of a lost launch exit when they see that mpirun is
 * gone. A dead host's lock is taken away. */
static bool wait_for_ranks(launch *self, uint64_t wait_ms)
{
    uint64_t written_ms = 0;
    for (uint64_t waited_ms = 0; waited_ms < wait_ms; waited_ms += LOCK_LOOK_MS) {
        trm_mpirun_wake_ranks();
        if (!trm_state_in_use(self->options->spec.output_dir, trm_fs_posix()))
            return true;
        if (waited_ms == LEAVE_WAIT_MS) {
            if (trm_takeover_output(&self->options->spec, trm_fs_posix(), NULL) == TRM_OK)
                return true;
            written_ms = record_written_ms(self);
            trm_warn("the output is still locked: waiting up to %u s for its holder to end",
                     (unsigned)(wait_ms - LEAVE_WAIT_MS) / 1000);
        } else if (waited_ms > LEAVE_WAIT_MS && record_written_ms(self) != written_ms) {
            return true; /* the lock holder is alive */
        }
        if (!wait_ms_undisturbed(self, LOCK_LOOK_MS))
            return false;
    }
    return true; /* the next launch reports who holds the lock */
}

/* Returns false if it is unknown whether the file exists. */
static bool stat_success(const launch *self, struct stat *out)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s/%s", self->options->spec.output_dir, TRM_SUCCESS_NAME);
    trm_shared_refresh(trm_fs_posix(), self->options->spec.output_dir);
    if (trm_shared_stat(path, true, out) == 0)
        return true;
    *out = (struct stat){.st_ino = 0};
    return errno == ENOENT;
}

/* Whether one of this command's launches finished the job: _SUCCESS is new or has changed. */
static bool is_done(const launch *self)
{
    struct stat now;
    const struct stat *then = &self->success_then;
    stat_success(self, &now);
    return self->success_known && now.st_ino &&
           (now.st_ino != then->st_ino || now.st_dev != then->st_dev ||
            trm_file_stamp_of(&now).mtime_ns != trm_file_stamp_of(then).mtime_ns);
}

/* Treats a signal that arrived while probing the hosts like any other interrupt. */
static trm_status heed_signal(launch *self, trm_status status)
{
    self->interrupted |= status == TRM_EINTERRUPTED;
    return status == TRM_EINTERRUPTED ? TRM_OK : status;
}

/* Returns TRM_OK if the relaunch can proceed or `interrupted` is set. */
static trm_status prepare_again(launch *self, uint32_t done, trm_err *err)
{
    uint64_t ms = PAUSE_MS << (done < 5 ? done : 5);
    char how[128];
    say_how(self, how);
    ms = ms < PAUSE_MS_MAX ? ms : PAUSE_MS_MAX;
    trm_warn("%s: relaunching%s in %" PRIu64 " s (%u of %u)", how,
             trm_network_fall_back(&self->network, loss_of(self)), ms / 1000, done + 1,
             self->options->relaunches);
    if (!wait_ms_undisturbed(self, ms) ||
        !wait_for_ranks(self, self->successor ? HANDOVER_WAIT_MS : TRM_LOCK_WAIT_MS))
        return TRM_OK;
    if (self->successor && trm_state_in_use(self->options->spec.output_dir, trm_fs_posix()))
        return trm_err_set(
            err, TRM_ELAUNCH,
            "rank 0 is blocked on a file system and still holds the lock of '%s'; run the same "
            "command when it answers again",
            self->options->spec.output_dir);
    if (is_done(self)) /* --overwrite applies only to output from before this command */
        setenv(TRM_KEEP_VARIABLE, "1", 1);
    return heed_signal(self, trm_launch_hosts_choose(&self->hosts, self->signal_fd, err));
}

/* ---- Top level --------------------------------------------------------------------------------------- */

static trm_status run(launch *self, trm_err *err)
{
    trm_status status = trm_stop_signals_catch(&self->signal_fd, err);
    if (status == TRM_OK)
        status = heed_signal(self, trm_launch_hosts_check(&self->hosts, self->signal_fd, err));
    self->success_known = stat_success(self, &self->success_then);
    unsetenv(TRM_KEEP_VARIABLE);
    unsetenv(TRM_COORDINATOR_VARIABLE);
    trm_network_begin();
    if (status == TRM_OK && !self->interrupted)
        status = run_once(self, 0, err);
    for (uint32_t done = 0; status == TRM_OK && may_go_again(self) && done < self->options->relaunches;
         done++) {
        status = prepare_again(self, done, err);
        if (status == TRM_OK && !self->interrupted)
            status = run_once(self, done + 1, err);
        if (status == TRM_AGAIN) {
            trm_warn("%s", err->text);
            status = TRM_OK;
        }
    }
    if (status == TRM_OK && is_lost(self))
        wait_for_ranks(self, LEAVE_WAIT_MS); /* so that the user can resume immediately */
    return status;
}

/* Cleans up after a finished job whose ranks were lost before they could do so. This saves another launch. */
static void remove_rest(const launch *self)
{
    const trm_spec *spec = &self->options->spec;
    trm_fs *fs = trm_fs_posix();
    trm_file *lock;
    trm_err err;
    if (trm_state_dir_hold(&lock, spec, fs, &err) != TRM_OK)
        return; /* the lock holder will clean up */
    trm_state_tidy(fs, spec);
    /* Delete the old result only when the new file names are durable. */
    if (fs->ops->sync_dir(fs, spec->output_dir, &err) == TRM_OK)
        trm_state_dir_remove_attempts(spec, fs);
    fs->ops->close(lock);
}

static const char *goes_on(const launch *self)
{
    return trm_spec_can_resume(&self->options->spec) ? "; run the same command to resume the job" : "";
}

static int exit_code(launch *self)
{
    char how[128];
    uint32_t relaunches = self->options->relaunches;
    if (self->result >= 0)
        return self->result;
    if (is_done(self)) { /* rerunning with --overwrite would repeat the job */
        remove_rest(self);
        trm_info("done: %s (%s was lost before it reported that)", trm_spec_result(&self->options->spec),
                 self->command.launcher->name);
        return TRM_EXIT_DONE;
    }
    if (self->interrupted) {
        trm_error("interrupted before the job confirmed it%s", goes_on(self));
        return TRM_EXIT_INTERRUPTED;
    }
    say_how(self, how);
    if (WIFEXITED(self->wait_status) && WEXITSTATUS(self->wait_status) == TRM_MPIRUN_UNSTARTED)
        trm_error("%s could not be started: %s", self->command.launcher->name, self->command.path);
    else if (!is_lost(self))
        trm_error("%s ended with status %d before it had started a rank; see its messages above",
                  self->command.launcher->name, WEXITSTATUS(self->wait_status));
    else if (lacks_mounts(self))
        trm_error("'%s' does not exist on the host of rank %s, and too few voters can reach it: the output "
                  "and its state must "
                  "be on a file system that all hosts share",
                  self->options->spec.state_dir, self->unmounted);
    else if (self->err.no_session)
        trm_error("%s: check the directory that its messages above name", how);
    else if (relaunches && !self->stuck)
        trm_error("%s, %u relaunch%s made%s", how, relaunches, relaunches == 1 ? " was" : "es were",
                  goes_on(self));
    else
        trm_error("%s%s", how, goes_on(self));
    return TRM_EXIT_LAUNCH;
}

/* Then nothing else may reach standard output: mpirun's has its own messages, and those of login scripts. */
static bool prints_result(const trm_spec *spec)
{
    bool is_farm_without_output = spec->transient && spec->queue.farm;
    return trm_spec_is_passed_on(spec) || is_farm_without_output;
}

int trm_launch(const trm_options *options, int argc, char **argv)
{
    trm_err err = {0};
    trm_pipes pipes = {.input_fd = -1, .remover_fd = -1};
    launch *self = calloc(1, sizeof *self);
    if (!self) {
        trm_error("no memory to start mpirun");
        return TRM_EXIT_LAUNCH;
    }
    *self =
        (launch){.options = options, .result = -1, .mpirun = {.out_fd = -1, .err_fd = -1}, .signal_fd = -1};
    trm_launch_hosts_init(&self->hosts, options, &self->command);
    signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would discard mpirun's exit status */
    trm_outlet_init(&self->out_shown, prints_result(&options->spec) ? STDERR_FILENO : STDOUT_FILENO);
    trm_outlet_init(&self->err_shown, STDERR_FILENO);
    trm_diag_redirect(show_err, self);
    trm_diag_configure(trm_spec_diag_level(&options->spec), -1);
    self->deadline = trm_deadline_find(options->time_left_ms, trm_clock_wall_ms(), trm_clock_now_ns());
    trm_slurm_memory_forget_inherited(); /* the steps that mpirun starts would ask for it too */
    trm_status status = trm_mpirun_init(&self->command, options, argc, argv, &err);
    if (status == TRM_OK)
        status = trm_pipes_open(&pipes, &options->spec, &err);
    if (status == TRM_OK)
        status = run(self, &err);
    int code = status == TRM_OK ? exit_code(self) : TRM_EXIT_LAUNCH;
    if (status == TRM_OK && code == TRM_EXIT_DONE)
        status = trm_pipes_deliver(&pipes, &err);
    if (status != TRM_OK) {
        trm_error("%s", err.text);
        code = (int)trm_exit_code_of(status);
    }
    wait_for_reader(self);
    trm_diag_redirect(NULL, NULL);
    trm_outlet_close(&self->out_shown);
    trm_outlet_close(&self->err_shown);
    close_fd(&self->signal_fd);
    bool has_more = options->spec.farm || options->spec.reuse.helps;
    if (has_more && self->stop_signal) /* the job may have finished all the same */
        raise(self->stop_signal);
    trm_launch_hosts_close(&self->hosts);
    free(self);
    pipes.hurries = code == TRM_EXIT_LAUNCH;
    trm_pipes_close(&pipes);
    return code;
}
