/* launcher/launch, launcher/launch_hosts: the launcher in virtual time, with a scripted mpirun. Each case
 * states when the launcher starts and signals mpirun, when it ends, and with which status. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/clock.h"
#include "scheduler/state/state_dir.h"
#include "tests/support/command_case.h"
#include "inspect/status/job_status.h"
#include "launcher/hosts.h"
#include "launcher/launch.h"
#include "jobs/protocol/launched.h"
#include "launcher/mpirun.h"
#include "cli/args/options.h"
#include "runtime/os/terminal.h"

#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#define MPIRUN_PID 0x7ffffff0 /* no process has it */
#define POLLS_MAX 20000u
#define FLOOD_LINE_BYTES 1000u

typedef struct launch_case {
    const char *options; /* HYDRA=1: MPICH's launcher; TERM=1: standard error is a terminal */
    const char *script; /* "SECONDS VERB [ARGUMENT]; …", see act(); a negative time is before the command */
    const char *trace;
    const char *says; /* on standard error; after '!': it does not */
} launch_case;

static struct {
    trm_options options;
    const char *script;
    char trace[1024], down[64], token[TRM_LAUNCH_TOKEN_BYTES];
    int64_t now_ms, away_until_ms;
    unsigned polls, flood; /* lines that mpirun has yet to print */
    size_t printed, received;
    int in, out, err, reader, status;
    bool runs, exited, group_killed, files_left, paused;
    trm_file *lock;
} world;

#define NOTE(format, ...)                                                                                    \
    APPEND(world.trace, "%g " format, (double)((world.now_ms + 50) / 100) / 10, __VA_ARGS__)

static void require(bool holds, const char *otherwise)
{
    if (holds)
        return;
    restore_fds();
    fail_msg("%s, after '%s' and before '%s'", otherwise, world.trace, world.script);
}

static void close_pipes(void)
{
    close(world.out);
    close(world.err);
    world.out = world.err = -1;
}

static void end_mpirun(int status, bool closes)
{
    require(world.runs, "mpirun does not run");
    world.status = status;
    world.exited = true;
    world.files_left = WIFSIGNALED(status);
    if (closes)
        close_pipes();
    raise(SIGCHLD);
}

static void act(const char *verb, const char *text)
{
    char record[128];
    siginfo_t key = {.si_signo = SIGINT, .si_code = SI_KERNEL};
    int number = atoi(text), signal_number = !strcmp(text, "HUP")    ? SIGHUP
                                             : !strcmp(text, "INT")  ? SIGINT
                                             : !strcmp(text, "USR1") ? SIGUSR1
                                             : !strcmp(text, "USR2") ? SIGUSR2
                                                                     : SIGTERM;
    if (!strcmp(verb, "exit") || !strcmp(verb, "orphans")) { /* orphans keep the pipes open */
        end_mpirun(W_EXITCODE(number, 0), *verb == 'e');
    } else if (!strcmp(verb, "crash")) {
        end_mpirun(number ? number : SIGKILL, true);
    } else if (!strcmp(verb, "signal")) {
        raise(signal_number);
    } else if (!strcmp(verb, "ignore")) {
        signal(signal_number, SIG_IGN);
    } else if (!strcmp(verb, "ctrl-c")) {
        syscall(SYS_rt_tgsigqueueinfo, getpid(), getpid(), SIGINT, &key);
    } else if (!strcmp(verb, "record")) {
        snprintf(record, sizeof record, "{\"version\":1,\"state\":\"running\",\"written_ms\":%d}",
                 (int)world.now_ms + 1);
        put_file("out/.trireme/status.json", record);
    } else if (!strcmp(verb, "success")) { /* with a modification time in milliseconds */
        struct timespec at = {number / 1000, number % 1000 * 1000000};
        put_file("out/_SUCCESS", "");
        utimensat(AT_FDCWD, "out/_SUCCESS", (struct timespec[]){at, at}, 0);
    } else if (!strcmp(verb, "move")) {
        rename(text, "moved");
    } else if (!strcmp(verb, "unreachable")) {
        require(!rename("out", "moved") && !symlink("out", "out"), verb);
    } else if (!strcmp(verb, "reachable")) {
        require(!unlink("out") && !rename("moved", "out"), verb);
    } else if (!strcmp(verb, "away")) { /* the file server, for so many seconds */
        world.away_until_ms = world.now_ms + 1000 * (int64_t)number;
    } else if (!strcmp(verb, "lock")) {
        trm_state_dir_hold(&world.lock, &world.options.spec, trm_fs_posix(), NULL);
    } else if (!strcmp(verb, "unlock")) {
        if (world.lock)
            here.real->close(world.lock);
        world.lock = NULL;
    } else if (!strcmp(verb, "down")) { /* hosts; "!": a signal interrupts the probe */
        snprintf(world.down, sizeof world.down, "%s", text);
    } else if (!strcmp(verb, "pause")) { /* the reader of standard output */
        world.paused = number;
    } else if (!strcmp(verb, "flood")) {
        world.flood = (unsigned)number;
    } else if (!strcmp(verb, "stdout") || !strcmp(verb, "stderr")) {
        dprintf(verb[3] == 'o' ? world.out : world.err, "%s", text);
    } else { /* the messages of launched.h */
        dprintf(world.err, "%c%s %s %s\n", TRM_LAUNCH_MARK, world.token, verb, text);
    }
}

static bool act_until(int64_t until_ms)
{
    char verb[16], text[64] = "";
    int at;
    if (sscanf(world.script, "%d %15[^ ;] %63[^;]", &at, verb, text) < 2 || at * 1000 > until_ms)
        return false;
    world.now_ms = at * 1000 > world.now_ms ? at * 1000 : world.now_ms;
    world.script += strcspn(world.script, ";");
    world.script += *world.script == ';';
    act(verb, text);
    return true;
}

static void move_output(void)
{
    char line[FLOOD_LINE_BYTES];
    if (read(world.in, line, 1) == 1)
        NOTE("%s; ", "input");
    for (ssize_t len; !world.paused && (len = read(world.reader, line, sizeof line)) > 0;)
        world.received += (size_t)len;
    memset(line, 'x', sizeof line);
    line[sizeof line - 1] = '\n';
    for (; world.flood && write(getenv("FLOOD_STDERR") ? world.err : world.out, line, sizeof line) > 0;
         world.flood--)
        world.printed += sizeof line;
}

/* ---- What the launcher calls ---- */

__typeof__(poll) __real_poll, __wrap_poll;
__typeof__(kill) __wrap_kill;
__typeof__(waitid) __wrap_waitid;
__typeof__(waitpid) __real_waitpid, __wrap_waitpid;
__typeof__(trm_clock_now_ns) __wrap_trm_clock_now_ns;
__typeof__(trm_mpirun_init) __wrap_trm_mpirun_init;
__typeof__(trm_mpirun_start) __wrap_trm_mpirun_start;
__typeof__(trm_mpirun_remove_files) __wrap_trm_mpirun_remove_files;
__typeof__(trm_mpirun_end_guard) __wrap_trm_mpirun_end_guard;
__typeof__(trm_hosts_ask) __wrap_trm_hosts_ask;
__typeof__(trm_terminal_look) __wrap_trm_terminal_look;
int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int ms, size_t bytes);

uint64_t __wrap_trm_clock_now_ns(void)
{
    return (uint64_t)(world.now_ms + 1000000) * TRM_NS_PER_MS;
}

int __wrap_poll(struct pollfd *fds, nfds_t count, int ms)
{
    int64_t until_ms = ms < 0 ? INT64_MAX : world.now_ms + ms - (ms > 1); /* the launcher rounds up */
    require(++world.polls < POLLS_MAX, "the launcher spins");
    do {
        move_output();
        int ready = __real_poll(fds, count, 0);
        if (ready)
            return ready;
    } while (act_until(until_ms));
    require(ms >= 0, "the launcher hangs");
    world.now_ms = until_ms;
    return 0;
}

int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int ms, size_t bytes)
{
    return __wrap_poll(fds, count, ms);
}

__typeof__(trm_record_read) __real_trm_record_read, __wrap_trm_record_read;

trm_status __wrap_trm_record_read(const char *state_dir, trm_fs *fs, json_t **doc, uint8_t **bytes,
                                  size_t *len, trm_err *err)
{
    if (world.now_ms < world.away_until_ms)
        world.now_ms = world.away_until_ms;
    return __real_trm_record_read(state_dir, fs, doc, bytes, len, err);
}

int __wrap_kill(pid_t pid, int number)
{
    require(world.runs && abs(pid) == MPIRUN_PID, "another process is signalled");
    if (pid < 0)
        world.group_killed = number == SIGKILL;
    else
        NOTE("%s; ", number == SIGUSR1   ? "USR1"
                     : number == SIGTERM ? "TERM"
                     : number == SIGKILL ? "KILL"
                                         : "?");
    return 0;
}

int __wrap_waitid(idtype_t type, id_t id, siginfo_t *info, int flags)
{
    info->si_pid = world.exited ? MPIRUN_PID : 0;
    info->si_code = WIFEXITED(world.status) ? CLD_EXITED : CLD_KILLED;
    return 0;
}

pid_t __wrap_waitpid(pid_t pid, int *status, int flags)
{
    if (pid != MPIRUN_PID)
        return __real_waitpid(pid, status, flags);
    bool helper_needed = getenv("SRUN") && WIFSIGNALED(world.status);
    require(world.exited && world.group_killed != helper_needed,
            "mpirun's process group outlives it, or srun's helper does not");
    *status = world.status;
    world.runs = false;
    return pid;
}

trm_status __wrap_trm_mpirun_init(trm_mpirun *self, const trm_options *options, int argc, char **argv,
                                  trm_err *err)
{
    bool hydra = getenv("HYDRA");
    if (getenv("NO_MPIRUN"))
        return trm_err_set(err, TRM_EUSAGE, "no mpirun");
    self->family = hydra ? TRM_MPI_MPICH : TRM_MPI_OPEN;
    self->launcher = &trm_launchers[hydra            ? TRM_LAUNCHER_HYDRA
                                    : getenv("SRUN") ? TRM_LAUNCHER_SRUN
                                                     : TRM_LAUNCHER_OPEN];
    return TRM_OK;
}

trm_status __wrap_trm_mpirun_start(const trm_mpirun *self, const trm_mpirun_where *where,
                                   trm_mpirun_process *process, trm_err *err)
{
    int in[2] = {0}, out[2] = {0}, errors[2] = {0};
    if (getenv("NO_FORK"))
        return trm_err_set(err, TRM_ELAUNCH, "cannot fork");
    require(signal(SIGCHLD, SIG_DFL) == SIG_DFL, "mpirun's status will be discarded");
    require(signal(SIGPIPE, SIG_IGN) == SIG_IGN, "a closed pipe will kill the launcher");
    require(strcmp(world.token, trm_launch_token()) != 0, "the token is reused");
    require(!world.files_left, "the files of a killed mpirun remain");
    close_pipes();
    require(!pipe2(in, O_NONBLOCK) && !pipe2(out, O_NONBLOCK) && !pipe2(errors, O_NONBLOCK),
            "there are no pipes");
    strcpy(world.token, trm_launch_token());
    NOTE("start%s%s", trm_launch_keeps_output() ? " keep" : "", trm_launch_has_terminal() ? " tty" : "");
    if (getenv(TRM_NETWORK_VARIABLE))
        APPEND(world.trace, " %s", getenv(TRM_NETWORK_VARIABLE));
    if (trm_launch_coordinator(100))
        APPEND(world.trace, " by %u%s", trm_launch_coordinator(100), trm_launch_may_follow() ? "" : " last");
    require(world.options.relaunches || !trm_launch_may_follow(), "a relaunch is promised");
    if (where->hosts || where->hostfile)
        APPEND(world.trace, " %u of %s%s", where->ranks, where->hosts ? where->hosts : "",
               where->hostfile ? text_of(where->hostfile) : "");
    require(!where->hostfile || text_of(where->hostfile)[0], "the host file is empty");
    APPEND(world.trace, "; ");
    require(!process->guard, "the guard of the last mpirun remains");
    *process = (trm_mpirun_process){
        .pid = MPIRUN_PID, .out_fd = out[0], .err_fd = errors[0], .guard = 1, .lifeline_fd = in[1]};
    world.in = in[0];
    world.out = out[1];
    world.err = errors[1];
    world.runs = true;
    world.exited = world.group_killed = false;
    return TRM_OK;
}

void __wrap_trm_mpirun_end_guard(trm_mpirun_process *process)
{
    if (process->guard)
        close(process->lifeline_fd);
    close(world.in);
    world.in = -1;
    process->guard = 0;
}

void __wrap_trm_mpirun_remove_files(const trm_mpirun *self, pid_t pid)
{
    world.files_left &= pid != MPIRUN_PID;
}

bool __wrap_trm_hosts_ask(trm_hosts *self, const trm_options *options, int signal_fd)
{
    for (size_t i = 0; i < self->count; i++)
        self->hosts[i].answers = !strchr(world.down, self->hosts[i].name[0]);
    return world.down[0] != '!';
}

bool __wrap_trm_terminal_look(int fd, trm_terminal_size *out)
{
    if (out)
        out->columns = 8;
    return getenv("TERM");
}

/* ---- Cases ---- */

static void play(launch_case it)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2, SIGPIPE};
    char line[4096];
    int shown[2];
    start_afresh();
    memset(&world, 0, sizeof world);
    world.script = it.script;
    world.in = world.out = world.err = -1;
    for (size_t i = 0; i < COUNT(signals); i++) {
        signal(signals[i], SIG_IGN); /* discards a pending one */
        signal(signals[i], SIG_DFL);
    }
    signal(SIGCHLD, SIG_IGN);
    snprintf(line, sizeof line, "%s job %s", it.options, strstr(it.options, "-o ") ? "" : "-o out");
    read_options(&world.options, line);
    put_file("out/.trireme/attempts/part", "");
    put_file("out/_SUCCESS.new", "");
    put_file("hosts", "a slots=2\nb slots=3\n");
    while (act_until(-1))
        continue;
    assert_int_equal(pipe2(shown, O_NONBLOCK), 0);
    world.reader = shown[0];
    replace_fd(STDOUT_FILENO, shown[1]);
    capture();
    if (getenv("FLOOD_STDERR"))
        replace_fd(STDERR_FILENO, dup(STDOUT_FILENO));
    int code = trm_launch(&world.options, here.argc, here.argv);
    restore_fds();
    NOTE("status %d", code);
    close_pipes();
    move_output();
    close(world.reader);
    act("unlock", "");
    trm_options_close(&world.options);
    bool denied = it.says[0] == '!';
    if (strcmp(world.trace, it.trace) || (strstr(here.said, it.says + denied) != NULL) == denied)
        fail_msg("%s: %s\nexpected %s (%s)\n     got %s\n%s", it.options, it.script, it.trace, it.says,
                 world.trace, here.said);
}

#define PLAY(options, script, trace, says) play((launch_case){options, script, trace, says})
#define RUNS "0 began 0; 0 ready 0; "
#define ONCE "--relaunch 0"

static void another_rank_coordinates_if_rank_0_cannot(void **state)
{
#define HANDS_OVER RUNS "1 successor 2; 1 result 5; 2 exit 0; "
    PLAY("TRIREME_COORDINATOR=7", HANDS_OVER "4 result 5; 4 exit 0", "0 start; 3 start by 2; 4 status 5",
         "rank 2 on another host");
    PLAY("", HANDS_OVER "4 ready 0; 4 crash; 7 result 0; 7 exit 0",
         "0 start; 3 start by 2; 6 start by 2 last; 7 status 0", "signal 9");
    PLAY("", RUNS "1 successor 2; 1 result 5; 1 signal; 2 exit 0", "0 start; 1 USR1; 2 status 4",
         "interrupted");
    PLAY("", "-1 lock; " HANDS_OVER "99 unlock", "0 start; 18 status 5", "still holds the lock");
    PLAY("", "-1 lock; " HANDS_OVER "9 unlock; 10 result 0; 10 exit 0", "0 start; 9 start by 2; 10 status 0",
         "!error");
    PLAY("", RUNS "1 successor 0; 1 successor x; 1 result 5; 2 exit 0", "0 start; 2 status 5", "!trireme");
}

static void a_record_that_cannot_be_read_does_not_prove_the_leader_gone(void **state)
{
    PLAY(ONCE, RUNS "1 unreachable; 1 left 1; 200 result 0; 200 exit 0", "0 start; 200 status 0", "!trireme");
    PLAY(ONCE, RUNS "1 unreachable; 1 leaderless 1; 1 left 1; 17 exit 1", "0 start; 16 TERM; 17 status 5",
         "no leader");
}

static void a_file_server_may_be_away(void **state)
{
    PLAY(ONCE, RUNS "1 leaderless 1; 1 left 1; 2 away 300; 305 record; 309 result 0; 309 exit 0",
         "0 start; 309 status 0", "!trireme");
    PLAY("--io-timeout 10m", RUNS "0 lock; 1 left 1; 590 result 0; 590 exit 0", "0 start; 590 status 0",
         "!trireme");
    PLAY(ONCE, "9 away 300; 310 ready 0; 311 result 0; 311 exit 0", "0 start; 311 status 0", "!trireme");
}

static void missing_mounts_are_not_tried_again(void **state)
{
    PLAY("", RUNS "1 unmounted 2; 31 leaderless 0; 31 left 0; 32 exit 0", "0 start; 32 status 5",
         "on the host of rank 2");
    PLAY("--relaunch 1", RUNS "1 unmounted 2; 2 record; 31 leaderless 0; 32 exit 0; 34 crash",
         "0 start; 33 start; 34 status 5", "!rank 2");
    PLAY("--relaunch 1", RUNS "1 unmounted 2; 2 crash; 4 leaderless 0; 4 crash",
         "0 start; 3 start; 4 status 5", "!rank 2");
}

static void the_result_is_the_leaders(void **state)
{
    PLAY("", RUNS "900 result 3; 901 exit 0", "0 start; 901 status 3", "!trireme");
    PLAY("", RUNS "1 result 0; 2 crash", "0 start; 2 status 0", "!trireme");
    PLAY("", RUNS "1 result 5; 2 exit 1", "0 start; 2 status 5", "!trireme");
    PLAY(ONCE, RUNS "1 result 128; 1 result -1; 1 result x; 9 exit 0", "0 start; 9 status 5",
         "status 0 before the job was done; run the same command");
    PLAY("", RUNS "1 orphans 0; 1 result 1; 1 stderr last words", "0 start; 1.3 status 1", "last words");
    PLAY("NO_FORK=1", "", "0 status 5", "cannot fork");
    PLAY("NO_MPIRUN=1", "", "0 status 2", "no mpirun");
    PLAY("-o hosts --single", "", "0 status 3", "already exists");
}

static void an_mpirun_that_stays_is_ended_step_by_step(void **state)
{
    PLAY("", RUNS "1 result 0; 3 result 0", "0 start; 6 TERM; 11 KILL; 26.3 status 0", "does not exit");
    PLAY("HYDRA=1", RUNS "1 result 1", "0 start; 6 KILL; 21.3 status 1", "does not exit");
    PLAY("", RUNS "1 signal; 17 crash", "0 start; 1 USR1; 11 TERM; 16 KILL; 17 status 4",
         "before the job confirmed it; run the same");
    PLAY("", RUNS "1 signal; 2 result 4; 8 exit 1", "0 start; 1 USR1; 7 TERM; 8 status 4", "stopping");
    PLAY("HYDRA=1", RUNS "1 signal; 12 crash", "0 start; 1 TERM; 11 KILL; 12 status 4", "");
}

static void dismissed_ranks_leave_mpirun_to_its_guard(void **state)
{
    PLAY("", RUNS "1 result 0; 2 dismissed", "0 start; 2.2 status 0", "!trireme");
    PLAY("", RUNS "1 signal; 2 result 4; 2 dismissed", "0 start; 1 USR1; 2.2 status 4", "stopping");
    PLAY("", RUNS "0 lock; 1 result 0; 1 dismissed; 7 exit 1", "0 start; 6 TERM; 7 status 0", "!trireme");
    PLAY("", RUNS "1 result 4; 1 dismissed; 2 exit 1; 4 result 0; 4 exit 0", "0 start; 3 start; 4 status 0",
         "relaunching");
}

static void signals_stop_the_job(void **state)
{
    PLAY("", RUNS "1 signal HUP; 2 signal INT; 3 signal; 4 exit 0", "0 start; 1 USR1; 4 status 4", "");
    PLAY("-q", RUNS "1 signal USR1; 2 result 0; 2 exit 0", "0 start; 1 USR1; 2 status 0", "!stopping");
    PLAY("", RUNS "1 ctrl-c; 2 ctrl-c; 8 crash", "0 start; 1 USR1; 2 TERM; 7 KILL; 8 status 4", "");
    PLAY("", "1 signal; 2 began; 3 ready; 14 crash", "0 start; 1 USR1; 3 USR1; 13 TERM; 14 status 4", "");
    PLAY("", "1 ctrl-c; 2 ctrl-c; 3 ready; 4 crash", "0 start; 1 USR1; 2 TERM; 4 status 4", "");
    PLAY("", "1 result 3; 2 ready; 3 exit 0", "0 start; 3 status 3", "");
    PLAY("-o -", RUNS "1 signal; 2 exit 0", "0 start; 1 USR1; 2 status 4", "!run the same");
    PLAY("", RUNS "1 crash; 2 signal", "0 start; 2 status 4", "");
    PLAY("", RUNS "0 lock; 1 signal; 2 crash", "0 start; 1 USR1; 2 status 4", "!relaunching");
    PLAY("", RUNS "0 lock; 1 crash; 9 signal", "0 start; 9 status 4", "");
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    PLAY("", "-1 ignore HUP; " RUNS "1 signal HUP; 2 result 0; 2 exit 0", "0 start; 2 status 0", "");
}

static void a_lost_launch_is_repeated(void **state)
{
    PLAY("--relaunch 7", "1 crash; 3 crash; 6 crash; 11 crash; 20 crash; 37 crash; 68 crash; 99 crash",
         "0 start; 2 start; 5 start; 10 start; 19 start; 36 start; 67 start; 98 start; 99 status 5",
         "signal 9 before the job was done, 7 relaunches were made");
    PLAY("", RUNS "1 exit 0; 3 result 0; 3 exit 0", "0 start; 2 start; 3 status 0",
         "status 0 before the job was done: relaunching in 1 s (1 of 2)");
    PLAY("", "1 record; 1 exit 1; 3 exit 1", "0 start; 2 start; 3 status 5", "before it had started a rank");
    PLAY("", RUNS "1 exit 1; 3 exit 1", "0 start; 2 start; 3 status 5", "before it had started a rank");
    PLAY(ONCE, RUNS "1 left", "0 start; 16 TERM; 21 KILL; 36.3 status 5", "killed by signal 9");
    PLAY("--host a", "1 exit 127", "0 start 0 of a; 1 status 5", "could not be started");
}

static void a_frozen_launch_is_ended_and_repeated_over_tcp(void **state)
{
#define FAST "0 network other; " RUNS
    PLAY("", FAST "9 froze rank 1 is stuck; 10 froze too; 10 exit 0; 12 crash; 15 result 0; 15 exit 0",
         "0 start; 9 TERM; 11 start tcp; 14 start tcp; 15 status 0",
         "froze before the job was done: relaunching over TCP");
    PLAY("TRIREME_NETWORK=tcp", RUNS "9 froze; 10 result 4; 10 exit 0; 12 result 0; 12 exit 0",
         "0 start; 9 TERM; 11 start; 12 status 0", "!TCP");
    PLAY(ONCE, FAST "9 froze rank 1 is stuck; 9 result 4; 10 exit 0", "0 start; 9 TERM; 10 status 5",
         "rank 1 is stuck");
    PLAY("", FAST "9 result 0; 10 froze; 11 exit 0", "0 start; 11 status 0", "!trireme");
    PLAY("", FAST "1 signal; 2 froze; 3 exit 0", "0 start; 1 USR1; 2 TERM; 3 status 4", "!relaunching");
    PLAY("", FAST "1 leaderless; 1 exit 0; 3 result 0; 3 exit 0", "0 start; 2 start tcp; 3 status 0",
         "over TCP");
    PLAY("", FAST "1 crash; 3 result 0; 3 exit 0", "0 start; 2 start; 3 status 0", "!TCP");
    PLAY("", FAST "1 stdout [1.5] [a:1:0] x.c:1  UCX  ERROR x\n; 2 result 0; 2 exit 0", "0 start; 2 status 0",
         "");
    assert_int_equal(world.received, 0);
}

static void a_network_that_does_not_start_is_named(void **state)
{
    PLAY("", "1 began; 1 network trial; 1 made A=b; 2 exit 1; 4 result 0; 4 exit 0",
         "0 start; 3 start tcp; 4 status 0",
         "had set A=b: --network fast does without these settings, and --network tcp");
    PLAY("", "1 began; 1 network trial; 2 exit 1; 4 began; 4 made C=d; 4 exit 1; 7 result 0; 7 exit 0",
         "0 start; 3 start tcp; 6 start fast; 7 status 0", "relaunching without Trireme's settings");
    PLAY("", "1 began; 1 network trial; 302 exit 1; 304 began; 605 exit 1",
         "0 start; 301 TERM; 303 start tcp; 604 TERM; 605 status 5", "over TCP");
    PLAY("--relaunch 1",
         "1 began; 1 network other; 1 settings A=b; 2 exit 1; 4 began; 4 settings A=b; 4 crash",
         "0 start; 3 start; 4 status 5", "not started with A=b: check");
    assert_null(strstr(strstr(here.said, "A=b") + 1, "A=b"));
}

static void a_launch_without_a_session_directory_is_repeated(void **state)
{
#define NO_SESSION "1 stderr orte_session_dir failed\n; "
    PLAY("", NO_SESSION "1 exit 1; 3 result 0; 3 exit 0", "0 start; 2 start; 3 status 0",
         "session directory: relaunching");
    PLAY(ONCE, NO_SESSION "1 exit 1", "0 start; 1 status 5", "session directory: check the directory");
    PLAY("", NO_SESSION "1 exit 1; 3 exit 1", "0 start; 2 start; 3 status 5", "before it had started a rank");
    PLAY(ONCE, RUNS NO_SESSION "1 exit 1", "0 start; 1 status 5",
         "!session directory"); /* a kernel's words */
}

/* An mpirun that loses a host may tell the other ranks to stop. */
static void a_stop_is_repeated_only_if_mpirun_has_failed(void **state)
{
    PLAY("--relaunch 1", RUNS "1 result 4; 1 exit 1; 3 ready; 20 crash", "0 start; 2 start; 20 status 5",
         "1 relaunch was made");
    PLAY("", RUNS "1 result 4; 1 exit 0", "0 start; 1 status 4", "");
    PLAY("", RUNS "1 result 4; 1 exit 4", "0 start; 1 status 4", "");
    PLAY("", RUNS "1 result 4; 7 exit 1", "0 start; 6 TERM; 7 status 4", "");
    PLAY("HYDRA=1", RUNS "1 result 4; 1 exit 5", "0 start; 1 status 4", "");
    PLAY("HYDRA=1", RUNS "1 result 4; 1 crash 13", "0 start; 1 status 4", "");
    PLAY("", RUNS "1 result 4; 1 crash 13; 3 result 0; 3 exit 0", "0 start; 2 start; 3 status 0", "");
    PLAY("HYDRA=1", RUNS "1 result 4; 1 crash; 3 result 0; 3 exit 0", "0 start; 2 start; 3 status 0", "");
    PLAY("", RUNS "1 left; 17 result 4; 17 exit 0; 19 ready; 60 result 4; 60 exit 0",
         "0 start; 16 TERM; 18 start; 60 status 4", "");
}

static void start_up_is_bounded(void **state)
{
    PLAY("", "-1 record; 301 exit 1", "0 start; 300 TERM; 301 status 5",
         "started no rank, so mpirun was terminated; run");
    PLAY("--start-timeout 9s", "5 began; 15 crash", "0 start; 14 TERM; 15 status 5", "all ranks after 9 s");
    PLAY("", "5 record; 900 result 0; 900 exit 0", "0 start; 900 status 0", "");
    PLAY("", "299 signal; 305 exit 1", "0 start; 299 USR1; 305 status 4", "!no rank");
    PLAY("", "1 died 2 on a; 2 began; 5 exit 0; 307 crash",
         "0 start; 4 TERM; 6 start; 306 TERM; 307 status 5", "rank 2 on a died");
    PLAY("", "1 died; 4 result 4; 4 exit 0; 6 result 0; 6 exit 0", "0 start; 3 TERM; 5 start; 6 status 0",
         "");
    PLAY("", "1 died; 2 ready; 9 result 0; 9 exit 0", "0 start; 9 status 0", "");
    PLAY("", RUNS "1 died; 9 result 0; 9 exit 0", "0 start; 9 status 0", "!died");
    PLAY("", "1 signal; 2 died; 3 exit 0", "0 start; 1 USR1; 3 status 4", "!died");
    PLAY("--relaunch 1", RUNS "1 crash; 3 died; 6 crash", "0 start; 2 start; 5 TERM; 6 status 5", "!docker0");
    PLAY(ONCE " --host a", "1 began; 2 exit 1", "0 start 0 of a; 2 status 5", "docker0");
    PLAY(ONCE " --host a", RUNS "2 exit 1", "0 start 0 of a; 2 status 5", "!docker0");
    PLAY(ONCE " --host a", "2 exit 1", "0 start 0 of a; 2 status 5", "!docker0");
    PLAY(ONCE " --host a", "1 result 3; 2 exit 1", "0 start 0 of a; 2 status 3", "!docker0");
}

static void a_launch_without_a_leader_is_ended(void **state)
{
    PLAY(ONCE, RUNS "1 left; 9 left; 22 crash", "0 start; 16 TERM; 21 KILL; 22 status 5", "has no leader");
    PLAY(ONCE, RUNS "1 left; 10 record; 20 record; 36 crash", "0 start; 35 TERM; 36 status 5", "");
    PLAY(ONCE, RUNS "0 record; 1 left; 9 move out; 17 crash", "0 start; 16 TERM; 17 status 5", "");
    PLAY(ONCE, RUNS "1 left; 14 result 4; 18 exit 0", "0 start; 18 status 4", "!has no leader");
    /* The lock counts for --io-timeout after the last record, unless a rank has given up on its holder. */
    PLAY(ONCE, RUNS "0 lock; 1 left; 50 unlock; 65 crash", "0 start; 64 TERM; 65 status 5", "");
    PLAY(ONCE, RUNS "0 lock; 1 left; 50 record; 395 crash", "0 start; 394 TERM; 425 status 5", "");
    PLAY(ONCE, RUNS "0 lock; 0 record; 1 leaderless; 1 left; 17 crash", "0 start; 16 TERM; 47 status 5", "");
    PLAY(ONCE, RUNS "0 lock; 0 record; 1 leaderless; 1 left; 5 record; 99 result 0; 99 exit 0",
         "0 start; 99 status 0", "");
    /* The next launch is judged on its own. */
    PLAY("", RUNS "1 leaderless; 1 crash; 3 lock; 3 left; 99 result 0; 99 exit 0",
         "0 start; 2 start; 99 status 0", "");
    PLAY("--relaunch 1",
         RUNS "0 record; 1 left; 17 crash; 19 lock; 19 record; 20 leaderless; 20 left; 36 unlock; 36 crash",
         "0 start; 16 TERM; 18 start; 35 TERM; 36 status 5", "");
}

static void srun_is_stopped_and_relaunched(void **state)
{
    PLAY("SRUN=1", RUNS "1 signal USR2; 2 result 4; 2 exit 4", "0 start; 1 input; 2 status 4", "stopping");
    PLAY("SRUN=1", RUNS "1 result 4; 1 exit 4", "0 start; 1 status 4", "");
    PLAY("SRUN=1", RUNS "1 result 4; 1 exit 137; 3 result 0; 3 exit 0", "0 start; 2 start; 3 status 0",
         "srun ended");
    PLAY("SRUN=1", RUNS "1 crash; 3 result 1; 3 exit 1", "0 start; 2 start; 3 status 1", "srun was killed");
}

static void a_relaunch_waits_for_the_lock(void **state)
{
    PLAY("", "0 lock; 1 crash; 9 unlock; 10 result 0; 10 exit 0", "0 start; 9 start; 10 status 0",
         "!still locked");
    PLAY("", "0 lock; 1 crash; 9 record; 303 result 5; 303 exit 0", "0 start; 302 start; 303 status 5",
         "up to 270 s");
    PLAY("", "0 lock; 1 crash; 40 record; 41 result 5; 41 exit 0", "0 start; 40 start; 41 status 5", "");
}

static void only_a_new_manifest_means_done(void **state)
{
    PLAY(ONCE, "1 success; 2 crash", "0 start; 2 status 0", "mpirun was lost before");
    assert_string_equal(names_in("out"), ".trireme _SUCCESS");
    assert_string_equal(names_in("out/.trireme"), "lock");
    assert_memory_equal(here.syncs, "sync_dir remove_tree", 20);
    PLAY(ONCE, "0 lock; 2 crash; 9 success", "0 start; 32 status 0", "");
    assert_string_equal(names_in("out/.trireme"), "attempts lock");
    PLAY("", "1 success; 1 signal; 2 crash", "0 start; 1 USR1; 2 status 0", "");
    PLAY(ONCE, "-1 success; 1 success 1; 2 crash", "0 start; 2 status 0", "");
    PLAY(ONCE, "-1 success; 1 success 1000; 2 crash", "0 start; 2 status 0", "");
    PLAY(ONCE, "-1 success; 1 move out/_SUCCESS; 1 success; 2 crash", "0 start; 2 status 0", "");
    PLAY(ONCE, "-1 success; 1 move out/_SUCCESS; 2 crash", "0 start; 2 status 5", "");
    PLAY("TRIREME_KEEP=1", "-1 success; 1 crash; 3 success 1; 3 crash; 6 crash",
         "0 start; 2 start; 5 start keep; 6 status 0", "");
    PLAY("--relaunch 1", "-1 success; -1 unreachable; 1 reachable; 1 crash; 3 crash",
         "0 start; 2 start; 3 status 5", "");
    assert_string_equal(names_in("out/.trireme"), "attempts");
}

static void hosts_that_do_not_answer_are_left_out(void **state)
{
    PLAY("-n 5 --host a:2,b:3", "-1 down b; 1 exit 1; 3 down; 3 crash; 6 crash",
         "0 start 5 of a:2,b:3; 2 start 2 of a:2; 5 start 5 of a:2,b:3; 6 status 5",
         "1 of 2 hosts do not answer and are left out: b\n");
    PLAY(
        "-n 4 --hostfile hosts", "1 down a; 1 exit 1; 3 down b; 3 crash; 6 crash",
        "0 start 4 of a slots=2\nb slots=3\n; 2 start 3 of b slots=3\n; 5 start 2 of a slots=2\n; 6 status 5",
        "starting 3 ranks instead of 4");
    PLAY("--host a,b", "1 down ab; 1 crash; 3 down a; 5 crash",
         "0 start 0 of a,b; 4 start 0 of b; 5 status 5", "no host answers: a, b");
    PLAY("--host a", "1 down a; 1 crash", "0 start 0 of a; 4 status 5", "");
    PLAY("--host a", "1 down !; 1 crash", "0 start 0 of a; 2 status 4", "");
    PLAY("--hostfile hosts", "1 move hosts; 1 crash", "0 start 0 of a slots=2\nb slots=3\n; 2 status 3",
         "hosts");
    PLAY("--hostfile missing", "", "0 status 3", "missing");
#define DOWN_B "-1 down b; 1 result 0; 1 exit 0"
    PLAY("HYDRA=1 -n 6 --hostfile hosts", DOWN_B, "0 start 6 of a:2\n; 1 status 0",
         ""); /* oversubscribed before */
    PLAY("HYDRA=1 -n 1 --host a:2,b", DOWN_B, "0 start 1 of a:2; 1 status 0", "!instead");
    PLAY("HYDRA=1 -n 3 --host a:2,b:*", DOWN_B, "0 start 3 of a:2; 1 status 0", "");
    PLAY("HYDRA=1 --host +n1", DOWN_B, "0 start 0 of +n1; 1 status 0", "");
    PLAY("HYDRA=1 SLURM_JOB_ID=1 --time-left 1h", DOWN_B, "0 start; 1 status 0", "");
    PLAY("HYDRA=1 --host b", DOWN_B, "0 status 5", "no host answers");
    PLAY("HYDRA=1 --host b", "-1 down !", "0 status 4", "");
    PLAY("HYDRA=1 SLURM_JOB_ID=1 --time-left 1h --hostfile hosts", DOWN_B,
         "0 start 0 of a:2\nb:3\n; 1 status 0", "");
    assert_non_null(getenv("TRIREME_DEADLINE"));
    PLAY("PBS_JOBID=1 PBS_NODEFILE=hosts --time-left 1h", DOWN_B,
         "0 start 0 of a slots=2\nb slots=3\n; 1 status 0", "");
    PLAY("PBS_JOBID=1 PBS_NODEFILE=hosts --time-left 1h --host c", DOWN_B, "0 start 0 of c; 1 status 0", "");
    PLAY("PBS_JOBID=1 PBS_NODEFILE=missing --time-left 1h", DOWN_B, "0 start; 1 status 0", "");
    PLAY("PBS_NODEFILE=hosts", DOWN_B, "0 start; 1 status 0", "");
    char many[2048] = "HYDRA=1 --host a";
    for (unsigned i = 0; i < 200; i++)
        APPEND(many, ",b%03u", i);
    PLAY(many, DOWN_B, "0 start 0 of a; 1 status 0", "b083...\n");
}

static void output_arrives_however_slowly_it_is_read(void **state)
{
    PLAY("", RUNS "0 pause 1; 1 flood 2000; 9 pause 0; 10 result 0; 10 exit 0", "0 start; 10 status 0", "");
    assert_int_equal(world.received, 2000 * FLOOD_LINE_BYTES);
    PLAY("", RUNS "0 pause 1; 1 flood 2000; 2 result 0; 2 exit 0; 99 pause 0", "0 start; 99 status 0", "");
    assert_int_equal(world.received, world.printed);
    PLAY("", RUNS "0 pause 1; 1 flood 2000; 2 signal; 3 exit 0", "0 start; 2 USR1; 4.3 status 4", "");
    PLAY("FLOOD_STDERR=1", "0 pause 1; 1 flood 2000; 2 signal; 9 pause 0; 10 result 4; 10 exit 0",
         "0 start; 2 USR1; 10 status 4", "");
    assert_true(world.received > 2000 * FLOOD_LINE_BYTES); /* and the launcher's own line */
    if (getpagesize() == 4096) { /* more than a pipe holds, and less than the launcher does */
        PLAY("", RUNS "0 pause 1; 1 flood 150; 2 result 0; 2 exit 0; 99 pause 0", "0 start; 99 status 0", "");
        assert_int_equal(world.received, world.printed);
        PLAY("FLOOD_STDERR=1", "0 pause 1; 1 flood 150; 2 result 0; 2 exit 0; 99 pause 0",
             "0 start; 99 status 0", "");
        PLAY("", RUNS "0 pause 1; 1 flood 150; 2 result 0; 2 exit 0; 99 signal", "0 start; 100 status 0", "");
    }
    PLAY("-o -", "1 stdout no result; 1 result 1; 1 orphans 0", "0 start; 1.3 status 1", "no result");
    assert_int_equal(world.received, 0);
    PLAY("-o file --single", "1 result 0; 1 exit 0", "0 start; 1 status 1", "error");
    PLAY("-v", "1 stderr [a:1] PMIX ERROR\n; 1 exit 1", "0 start; 1 status 5", "PMIX");
    PLAY("", "1 stderr [a:1] PMIX ERROR\n; 1 exit 1", "0 start; 1 status 5", "!PMIX");
}

static void progress_is_drawn_on_a_terminal_only(void **state)
{
#define CLEAR TRM_TERMINAL_CLEAR_LINE
    PLAY("TERM=1", "1 progress 123456789; 2 stderr a\nb\n; 3 progress c; 4 result 0; 4 exit 0",
         "0 start tty; 4 status 0", CLEAR "1234567" CLEAR "a\nb\n" CLEAR "c" CLEAR);
    PLAY("TERM=1", "1 progress a; 2 signal; 3 result 4; 3 progress b; 4 exit 0",
         "0 start tty; 2 USR1; 4 status 4", "a" CLEAR "trireme: stopping");
    assert_has(here.said, "b" CLEAR);
    PLAY("TERM=1 -q", "4 result 0; 4 exit 0", "0 start; 4 status 0", "");
    PLAY("TRIREME_TERMINAL=1", "1 progress 123; 4 result 0; 4 exit 0", "0 start; 4 status 0", "!123");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(the_result_is_the_leaders),
        command_test(a_file_server_may_be_away),
        command_test(missing_mounts_are_not_tried_again),
        command_test(a_record_that_cannot_be_read_does_not_prove_the_leader_gone),
        command_test(another_rank_coordinates_if_rank_0_cannot),
        command_test(an_mpirun_that_stays_is_ended_step_by_step),
        command_test(dismissed_ranks_leave_mpirun_to_its_guard),
        command_test(signals_stop_the_job),
        command_test(a_lost_launch_is_repeated),
        command_test(a_frozen_launch_is_ended_and_repeated_over_tcp),
        command_test(a_network_that_does_not_start_is_named),
        command_test(a_launch_without_a_session_directory_is_repeated),
        command_test(a_stop_is_repeated_only_if_mpirun_has_failed),
        command_test(start_up_is_bounded),
        command_test(a_launch_without_a_leader_is_ended),
        command_test(srun_is_stopped_and_relaunched),
        command_test(a_relaunch_waits_for_the_lock),
        command_test(only_a_new_manifest_means_done),
        command_test(hosts_that_do_not_answer_are_left_out),
        command_test(output_arrives_however_slowly_it_is_read),
        command_test(progress_is_drawn_on_a_terminal_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
