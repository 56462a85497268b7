/* See supervisor.h. A single poll loop; only shutdown blocks. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/supervisor.h"

#include "runtime/os/child.h"
#include "runtime/base/clock.h"
#include "runtime/host/machine.h"
#include "runtime/os/descriptors.h"
#include "runtime/os/process_memory.h"
#include "runtime/os/process_tree.h"
#include "workers/executor/activity_watch.h"
#include "workers/executor/command_guard.h"
#include "workers/executor/executor_exec.h"
#include "workers/executor/format_preload.h"
#include "workers/executor/memory_watch.h"
#include "workers/executor/model_loader.h"
#include "workers/executor/slots.h"
#include "workers/task/files/failed_dirs.h"
#include "workers/watch/full_scratch.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_READ_BYTES 16384u
#define OUTPUT_READS_MAX 8u /* per pipe and iteration; more than a pipe holds */
#define TICK_MS_MIN 5u      /* interval between timeout checks */
#define TICK_MS_MAX 250u
#define END_WAIT_MS 5000u   /* for killed processes to exit */
#define STOP_HOLD_MS 10000u /* for the rank to stop after SIGUSR2 or SIGTERM */
#define STOP_SPREAD_MS 500u /* for a SIGTERM that has killed an executor to reach the supervisor too */
#define COPY_HOLD_MS 60000u /* for the directory of a failed attempt to be copied */
#define ADOPTED_READ_BYTES 4096u

typedef enum life { LIFE_ALIVE = 1, LIFE_DEAD, LIFE_TOLD, LIFE_WAITING, LIFE_AWAITS_MODEL } life;

typedef struct child {
    life life;
    trm_executor_role role; /* of `pid` */
    pid_t pid;
    uint64_t generation;
    int output_fd; /* of the pipe; -1: none */
    int file_fd;   /* file of printed output in scratch; -1: not opened yet */
    uint64_t file_bytes;
    unsigned deaths;     /* consecutive deaths without a finished order */
    uint64_t respawn_ns; /* LIFE_WAITING */
    trm_memory_watch memory;
    trm_activity_watch activity;
    uint64_t hold_ns;   /* LIFE_DEAD: not reported before this time */
    pid_t copier;       /* the process for which `hold_ns` waits; or 0 */
    bool starts_capped; /* a predecessor exceeded the limit while it loaded the kernel */
    bool timed_out, over_memory, condemned;
    char why[256];      /* the reason, if condemned */
    trm_pool_died died; /* LIFE_DEAD: to be sent */
} child;

typedef struct supervisor {
    const trm_supervisor_args *args;
    child *children;
    int signal_fd;
    bool watches_memory, watches_activity;
    uint64_t activity_due_ns;
    pid_t own_pid, rank_pid;
    uint64_t hold_ns; /* no death is reported before this time */
    trm_writer out;
    trm_command_guard guard;
    struct {
        bool is_demanded;
        int fd;    /* -1: there is none */
        pid_t pid; /* 0 until it serves */
        trm_model_size size;
    } loader;
} supervisor;

static trm_channel *channel_of(const supervisor *self, unsigned index)
{
    return &self->args->channels.channel[index];
}

static bool has_command(const supervisor *self, unsigned index)
{
    return self->args->spec->queue.dir && self->children[index].life == LIFE_ALIVE &&
           trm_command_guard_covers(channel_of(self, index));
}

/* Such a command may have been replaced, so it must not clean up. */
static bool lacks_lease(const supervisor *self, unsigned index)
{
    return has_command(self, index) && trm_clock_now_ns() >= self->guard.lease_ns;
}

/* ---- Kernel output ------------------------------------------------------------------- */

static void write_file(supervisor *self, unsigned index, const char *bytes, size_t len)
{
    child *at = &self->children[index];
    if (at->file_bytes >= TRM_OUTPUT_FILE_BYTES_MAX)
        return;
    if (at->file_fd < 0) {
        char path[TRM_FS_PATH_BYTES_MAX];
        trm_fs_path(path, "%s/executor-%u", self->args->scratch->output, index);
        at->file_fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (at->file_fd < 0)
            return; /* the channel still keeps the end of the output */
    }
    if (len > TRM_OUTPUT_FILE_BYTES_MAX - at->file_bytes)
        len = TRM_OUTPUT_FILE_BYTES_MAX - at->file_bytes;
    ssize_t wrote = write(at->file_fd, bytes, len);
    at->file_bytes += wrote > 0 ? (uint64_t)wrote : len; /* count failures too, to give up on a full disk */
}

/* Moves what is in the pipe to the channel and the file. */
static void read_output(supervisor *self, unsigned index)
{
    child *at = &self->children[index];
    trm_channel *channel = channel_of(self, index);
    char bytes[OUTPUT_READ_BYTES];
    for (unsigned i = 0; at->output_fd >= 0 && i < OUTPUT_READS_MAX; i++) {
        __atomic_store_n(&channel->words_busy, 1, __ATOMIC_SEQ_CST);
        ssize_t len = read(at->output_fd, bytes, sizeof bytes);
        int error = errno;
        if (len > 0)
            trm_channel_words_add(channel, bytes, (size_t)len);
        __atomic_store_n(&channel->words_busy, 0, __ATOMIC_SEQ_CST);
        if (len > 0) {
            write_file(self, index, bytes, (size_t)len);
        } else {
            if (len == 0 || (error != EAGAIN && error != EINTR)) {
                close(at->output_fd);
                at->output_fd = -1;
            }
            return;
        }
    }
}

/* ---- Executor exits --------------------------------------------------------------------- */

static void end_child(const child *at, int number)
{
    kill(-at->pid, number); /* includes the kernel's child processes */
    kill(at->pid, number);  /* in case it has left its group */
}

/* Prepares the DIED message, with the error and the end of stderr, for send_deaths. */
static void bury(supervisor *self, unsigned index, const trm_err *err, trm_status status)
{
    child *at = &self->children[index];
    const trm_channel *channel = channel_of(self, index);
    at->life = LIFE_DEAD;
    at->deaths = __atomic_load_n(&channel->board.orders_done, __ATOMIC_RELAXED) ? 0 : at->deaths + 1;
    at->died =
        (trm_pool_died){.executor = index, .generation = at->generation, .status = status, .err = *err};
    trm_channel_words(channel, channel->words_since, at->died.words, sizeof at->died.words);
    if (at->output_fd >= 0)
        close(at->output_fd);
    at->output_fd = -1;
}

/* Returns the number of executors if the process is none of them. */
static unsigned index_of(const supervisor *self, pid_t pid)
{
    unsigned index = 0;
    while (index < self->args->executors &&
           (self->children[index].life != LIFE_ALIVE || self->children[index].pid != pid))
        index++;
    return index;
}

static void list_orphans(const supervisor *self, trm_process_tree *out)
{
    unsigned count = 0;
    trm_process_tree_begin(out, self->own_pid);
    trm_process_tree_add_children(out, self->own_pid, false);
    for (unsigned i = 1; i < out->count; i++)
        if (index_of(self, out->pid[i]) == self->args->executors)
            out->pid[count++] = out->pid[i];
    out->count = count;
}

/* What a dead executor's command has started in other groups must not run beside the next attempt. A live
 * executor adopts its own orphans. */
static void kill_orphans(const supervisor *self)
{
    trm_process_tree tree;
    if (!trm_process_tree_is_visible())
        return;
    list_orphans(self, &tree);
    for (unsigned i = 0; i < tree.count; i++)
        trm_command_guard_kill(tree.pid[i]);
}

static bool was_killed_from_outside(const child *at, int wait_status)
{
    if (at->timed_out || at->over_memory || !WIFSIGNALED(wait_status))
        return false;
    return WTERMSIG(wait_status) == SIGKILL || WTERMSIG(wait_status) == SIGTERM;
}

/* A child does it, because the file server may hang. */
static void keep_failed_dir(supervisor *self, unsigned index)
{
    const trm_board *board = &channel_of(self, index)->board;
    child *at = &self->children[index];
    if (!board->began_ns || !board->case_id || !board->has_had_dirs || at->condemned || board->watch_stop)
        return;
    at->copier = fork();
    if (at->copier == 0) {
        trm_descriptors_keep_only((const int[]){STDIN_FILENO, STDOUT_FILENO}, 2);
        trm_failed_dir_keep(self->args->spec, self->args->scratch->runs, index, board->case_id);
        _exit(EXIT_SUCCESS);
    }
    if (at->copier > 0)
        at->hold_ns = trm_clock_now_ns() + COPY_HOLD_MS * TRM_NS_PER_MS;
}

static void forget_loader(supervisor *self)
{
    close(self->loader.fd);
    self->loader.fd = -1;
    self->loader.pid = 0;
}

/* The rank need not know that the process has changed. */
static void await_model(supervisor *self, unsigned index)
{
    child *at = &self->children[index];
    trm_board *board = &channel_of(self, index)->board;
    read_output(self, index);
    if (at->output_fd >= 0)
        close(at->output_fd);
    at->output_fd = -1;
    at->life = LIFE_AWAITS_MODEL;
    board->began_ns = board->loading = 0;
}

/* Otherwise each executor would try a failing `load` several times. */
static void bury_with_loader(supervisor *self, const trm_pool_died *died)
{
    forget_loader(self);
    for (unsigned i = 0; i < self->args->executors; i++) {
        if (self->children[i].life != LIFE_AWAITS_MODEL)
            continue;
        bury(self, i, &died->err, died->status);
        memcpy(self->children[i].died.words, died->words, sizeof died->words);
    }
}

static void reap_child(supervisor *self, unsigned index)
{
    child *at = &self->children[index];
    struct rusage usage;
    trm_diagnosis diagnosis = {.executor = index, .pid = at->pid};
    if (has_command(self, index))
        kill_orphans(self);
    end_child(at, SIGKILL); /* before reaping, while the pid cannot be reused */
    if (wait4(at->pid, &diagnosis.wait_status, 0, &usage) != at->pid)
        return;
    if (channel_of(self, index)->board.loading == TRM_LOADING_DEMANDED && !at->condemned) {
        self->loader.is_demanded = true;
        await_model(self, index);
        return;
    }
    read_output(self, index);
    diagnosis.peak_bytes = (uint64_t)usage.ru_maxrss * 1024;
    if (trm_spec_limits_memory(self->args->spec))
        diagnosis.memory_bytes = at->memory.share_bytes;
    diagnosis.model_bytes = at->memory.model_bytes;
    diagnosis.is_watched = self->watches_memory || at->role == TRM_EXECUTOR_LOADER;
    diagnosis.over_memory = at->over_memory;
    diagnosis.exit_ms = trm_spec_io_notice_ms(self->args->spec);
    diagnosis.timeout_ms = at->timed_out ? self->args->spec->task_timeout_ms : 0;
    diagnosis.condemned = at->condemned ? at->why : NULL;
    trm_err err;
    trm_status status = trm_diagnosis_write(&diagnosis, channel_of(self, index), &err);
    trm_board *board = &channel_of(self, index)->board;
    board->over_memory = at->over_memory;
    board->fatal_signal = WIFSIGNALED(diagnosis.wait_status) ? (uint32_t)WTERMSIG(diagnosis.wait_status) : 0;
    if (was_killed_from_outside(at, diagnosis.wait_status)) /* no earlier task is to blame */
        board->was_used = 0;
    else
        keep_failed_dir(self, index);
    bool was_terminated = WIFSIGNALED(diagnosis.wait_status) && WTERMSIG(diagnosis.wait_status) == SIGTERM;
    if (was_terminated && !at->condemned)
        at->hold_ns = trm_clock_now_ns() + STOP_SPREAD_MS * TRM_NS_PER_MS;
    at->starts_capped |= at->over_memory && board->began_ns && board->task == TRM_IDLE;
    channel_of(self, index)->pid = 0;
    bury(self, index, &err, status);
    if (at->role == TRM_EXECUTOR_LOADER)
        bury_with_loader(self, &at->died);
}

static void follow_askers(supervisor *self)
{
    for (unsigned i = 0; i < self->args->executors; i++) {
        child *at = &self->children[i];
        pid_t pid = (pid_t)__atomic_load_n(&channel_of(self, i)->pid, __ATOMIC_ACQUIRE);
        if (at->life != LIFE_ALIVE || at->role != TRM_EXECUTOR_ASKER || pid <= 0 || pid == at->pid)
            continue;
        at->role = TRM_EXECUTOR_PLAIN;
        at->pid = at->memory.pid = at->activity.pid = pid;
        if (at->condemned)
            end_child(at, SIGKILL);
    }
}

static void reap(supervisor *self)
{
    for (;;) {
        siginfo_t info = {.si_pid = 0};
        if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) || info.si_pid == 0)
            return;
        follow_askers(self);
        if (info.si_pid == self->loader.pid)
            forget_loader(self);
        for (child *at = self->children; at < self->children + self->args->executors; at++)
            if (at->copier == info.si_pid)
                at->hold_ns = at->copier = 0;
        unsigned index = index_of(self, info.si_pid);
        if (index < self->args->executors)
            reap_child(self, index);
        else
            waitpid(info.si_pid, NULL, 0); /* an adopted orphan of a kernel */
    }
}

/* The rank waits for an executor that it has told to retire. */
static bool is_held(const supervisor *self, unsigned index, uint64_t now_ns)
{
    if (trm_board_is_exiting(&channel_of(self, index)->board))
        return false;
    return now_ns < self->hold_ns || now_ns < self->children[index].hold_ns;
}

static void send_deaths(supervisor *self, uint64_t now_ns)
{
    for (unsigned i = 0; i < self->args->executors; i++) {
        child *at = &self->children[i];
        if (at->life != LIFE_DEAD || is_held(self, i, now_ns))
            continue;
        trm_writer_reset(&self->out);
        trm_pool_died_encode(&at->died, &self->out);
        if (!trm_writer_ok(&self->out))
            return; /* out of memory: retry in the next iteration */
        if (send(self->args->rank_fd, self->out.data, self->out.len, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
            return; /* the rank is slow, or gone, which the next poll detects */
        at->life = LIFE_TOLD;
    }
}

/* ---- Starting executors ----------------------------------------------------------------- */

/* Discards the previous executor's unread orders; the rank counts them as lost. */
static void drain_orders(int fd)
{
    uint8_t bytes[TRM_POOL_DATAGRAM_BYTES_MAX];
    while (recv(fd, bytes, sizeof bytes, MSG_DONTWAIT) > 0)
        continue;
}

static _Noreturn void become_executor(supervisor *self, unsigned index, int output_fd, int loader_fd)
{
    const trm_supervisor_args *args = self->args;
    channel_of(self, index)->pid = (uint64_t)getpid(); /* before it can send READY */
    trm_executor_args executor = {
        .place = {.spec = args->spec,
                  .run_store = args->scratch->runs,
                  .executor = index,
                  .memory_bytes = args->executor_memory_bytes},
        .ops = args->ops,
        .topology = args->topology,
        .slots = args->slots,
        .grain = (trm_grain)args->spec->bind,
        .is_watched = self->watches_memory && !self->children[index].starts_capped,
        .when_ready = trm_format_preload_in_executor,
        .channels = args->channels,
        .generation = self->children[index].generation,
        .order_fd = args->order_fds[index],
        .wake_fd = args->wake_fd,
        .output_fd = output_fd,
        .parent = self->own_pid,
        .role = self->children[index].role,
        .loader_fd = loader_fd,
    };
    trm_slots unbound;
    if (executor.role == TRM_EXECUTOR_LOADER) {
        unbound = *args->slots;
        unbound.threads_float = true;
        executor.slots = &unbound;
        executor.grain = TRM_GRAIN_NONE;
    }
    trm_executor_prepare(&executor);
    if (executor.role == TRM_EXECUTOR_ASKER)
        trm_model_loader_ask(&executor);
    trm_executor_exec(&executor);
    trm_executor_serve(&executor);
}

static void begin_watches(supervisor *self, unsigned index)
{
    child *at = &self->children[index];
    at->memory = (trm_memory_watch){.pid = at->pid,
                                    .board = &channel_of(self, index)->board,
                                    .share_bytes = self->args->executor_memory_bytes,
                                    .cores = self->args->slots->cores};
    if (at->role == TRM_EXECUTOR_LOADER)
        at->memory.share_bytes = trm_model_bytes_max(at->memory.share_bytes, self->args->executors);
    if (at->role == TRM_EXECUTOR_ASKER) {
        at->memory.share_bytes = self->loader.size.share_bytes;
        at->memory.model_bytes = self->loader.size.used_bytes;
    }
    at->activity = (trm_activity_watch){.pid = at->pid, .channel = channel_of(self, index)};
}

/* Returns the new process's end of the socket, or -1. */
static int make_loader_socket(supervisor *self)
{
    int ends[2] = {-1, -1};
    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends);
    self->loader.fd = ends[0];
    return ends[1];
}

static bool is_loading(const supervisor *self)
{
    return self->loader.fd >= 0 && !self->loader.pid;
}

static void spawn(supervisor *self, unsigned index)
{
    child *at = &self->children[index];
    if (is_loading(self)) {
        at->life = LIFE_AWAITS_MODEL;
        return;
    }
    at->role = self->loader.pid ? TRM_EXECUTOR_ASKER : TRM_EXECUTOR_PLAIN;
    if (self->loader.is_demanded && !self->loader.pid)
        at->role = TRM_EXECUTOR_LOADER;
    int loader_fd = at->role == TRM_EXECUTOR_LOADER ? make_loader_socket(self) : self->loader.fd;
    channel_of(self, index)->pid = 0;
    at->timed_out = at->over_memory = at->condemned = false;
    drain_orders(self->args->order_fds[index]);
    trm_executor_exec_check();
    int ends[2] = {-1, -1};
    pid_t pid = -1;
    if (!pipe2(ends, O_CLOEXEC) && !fcntl(ends[0], F_SETFL, O_NONBLOCK))
        pid = fork();
    if (pid == 0)
        become_executor(self, index, ends[1], loader_fd);
    int error = errno;
    if (at->role == TRM_EXECUTOR_LOADER)
        close(loader_fd);
    if (ends[1] >= 0)
        close(ends[1]);
    at->output_fd = ends[0];
    at->pid = pid;
    if (pid < 0) {
        trm_err err;
        trm_status status = trm_err_errno(&err, TRM_ELAUNCH, error, "cannot fork executor %u", index);
        bury(self, index, &err, status);
        if (at->role == TRM_EXECUTOR_LOADER)
            bury_with_loader(self, &at->died);
        return;
    }
    setpgid(pid, pid); /* the child does this too, to avoid a race */
    at->life = LIFE_ALIVE;
    begin_watches(self, index);
}

/* The end of the socket needs no action, because the loader's death follows. */
static void read_loader(supervisor *self)
{
    trm_model_size *size = &self->loader.size;
    if (recv(self->loader.fd, size, sizeof *size, MSG_DONTWAIT) != sizeof *size)
        return;
    for (unsigned i = 0; i < self->args->executors; i++) {
        if (self->children[i].life != LIFE_ALIVE || self->children[i].role != TRM_EXECUTOR_LOADER)
            continue;
        self->loader.pid = self->children[i].pid;
        await_model(self, i);
    }
}

static uint64_t respawn_delay_ms(unsigned deaths)
{
    if (deaths < 2)
        return 0;
    uint64_t delay_ms = deaths < 10 ? 5ull << (deaths - 2) : TRM_RESPAWN_DELAY_MS_MAX;
    return delay_ms < TRM_RESPAWN_DELAY_MS_MAX ? delay_ms : TRM_RESPAWN_DELAY_MS_MAX;
}

/* ---- Shutdown ----------------------------------------------------------------------------- */

/* Kills processes that kernels forked and that left their executor's group: being its
 * subreaper, the supervisor is their parent by now. Returns whether there was one. */
static bool kill_adopted(void)
{
    char text[ADOPTED_READ_BYTES + 1];
    int fd = open("/proc/thread-self/children", O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, text, ADOPTED_READ_BYTES);
    if (fd >= 0)
        close(fd);
    text[len > 0 ? len : 0] = 0;
    bool found = false;
    for (char *at = text, *end = NULL;; at = end) {
        long pid = strtol(at, &end, 10);
        if (end == at || pid <= 1)
            return found;
        kill((pid_t)pid, SIGKILL);
        found = true;
    }
}

static void signal_all(supervisor *self, int number)
{
    for (unsigned i = 0; i < self->args->executors; i++)
        if (self->children[i].life == LIFE_ALIVE)
            end_child(&self->children[i], number);
}

/* Waits until there is no child, at most `wait_ms`. */
static bool wait_for_all(supervisor *self, uint64_t wait_ms)
{
    uint64_t end_ns = trm_clock_now_ns() + wait_ms * TRM_NS_PER_MS;
    for (;;) {
        reap(self);
        if (waitid(P_ALL, 0, &(siginfo_t){.si_pid = 0}, WEXITED | WNOHANG | WNOWAIT) && errno == ECHILD)
            return true;
        if (trm_clock_now_ns() >= end_ns)
            return false;
        struct pollfd signals = {.fd = self->signal_fd, .events = POLLIN};
        struct signalfd_siginfo drained;
        if (poll(&signals, 1, 10) > 0 && read(self->signal_fd, &drained, sizeof drained) < 0)
            return false;
    }
}

static bool has_executors(const supervisor *self)
{
    for (unsigned i = 0; i < self->args->executors; i++)
        if (self->children[i].life == LIFE_ALIVE)
            return true;
    return false;
}

/* An executor passes SIGTERM on to its command, and ends when that has. A second Ctrl-C kills the rank, which
 * ends the wait. */
static void stop_commands(supervisor *self, uint64_t grace_ms)
{
    uint64_t end_ns = trm_clock_now_ns() + grace_ms * TRM_NS_PER_MS;
    for (unsigned i = 0; i < self->args->executors; i++)
        if (self->children[i].life == LIFE_ALIVE)
            kill(self->children[i].pid, SIGTERM);
    while (has_executors(self) && getppid() == self->rank_pid && trm_clock_now_ns() < end_ns)
        wait_for_all(self, 20);
}

/* Closes the rank's socket and releases the standard streams, so that neither the rank nor a launcher that
 * reads until EOF waits for the cleanup. */
static void let_go(const supervisor *self)
{
    int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; nowhere >= 0 && fd <= STDERR_FILENO; fd++)
        dup2(nowhere, fd);
    close(self->args->rank_fd);
}

/* A rank outlives its supervisor, and Open MPI kills it in that time if mpirun is gone. So a child stays to
 * remove the file that the rank leaves. */
static void watch_rank(const supervisor *self)
{
    const char *left = self->args->channels.left_behind;
    if (!__atomic_load_n(left, __ATOMIC_ACQUIRE))
        return;
    struct pollfd rank = {.fd = trm_machine_pidfd((uint64_t)self->rank_pid), .events = POLLIN};
    if (getppid() != self->rank_pid) {
        unlink(left);
    } else if (rank.fd >= 0 && fork() == 0) {
        trm_descriptors_keep_only(&rank.fd, 1);
        trm_child_await_parent(rank.fd, rank.events);
        unlink(left);
        _exit(EXIT_SUCCESS);
    }
}

static _Noreturn void leave(supervisor *self, uint64_t grace_ms)
{
    if (self->loader.pid)
        kill(-self->loader.pid, SIGKILL);
    for (unsigned i = 0; i < self->args->executors; i++)
        if (lacks_lease(self, i) || (!grace_ms && has_command(self, i)))
            trm_command_guard_kill(self->children[i].pid);
    if (grace_ms > 0 && trm_spec_runs_commands(self->args->spec)) {
        stop_commands(self, grace_ms);
    } else if (grace_ms > 0) {
        signal_all(self, SIGTERM);
        wait_for_all(self, grace_ms);
    }
    signal_all(self, SIGKILL);
    uint64_t end_ns = trm_clock_now_ns() + END_WAIT_MS * TRM_NS_PER_MS;
    while (!wait_for_all(self, 20) && trm_clock_now_ns() < end_ns)
        kill_adopted();
    watch_rank(self);
    let_go(self);
    for (unsigned i = 0; i < self->args->executors; i++)
        trm_task_dirs_remove(self->args->scratch->runs, i);
    /* The rank may have been killed while other ranks finished the job, so check that scratch is still
     * needed. */
    bool keep = __atomic_load_n(self->args->channels.keep_scratch, __ATOMIC_ACQUIRE);
    if (!keep || !trm_scratch_is_kept(self->args->scratch))
        trm_scratch_remove(self->args->scratch, NULL);
    _exit(EXIT_SUCCESS);
}

/* ---- The loop ------------------------------------------------------------------------------ */

static void obey(supervisor *self, const trm_pool_command *command)
{
    if (command->kind == TRM_POOL_KIND_STOP)
        leave(self, command->number);
    if (command->kind == TRM_POOL_KIND_LEASE)
        self->guard.lease_ns = command->number;
    if (command->executor >= self->args->executors)
        return;
    child *at = &self->children[command->executor];
    if (command->kind == TRM_POOL_KIND_RESPAWN && at->life == LIFE_TOLD &&
        command->number == at->generation + 1) {
        at->generation++;
        at->respawn_ns = trm_clock_now_ns() + respawn_delay_ms(at->deaths) * TRM_NS_PER_MS;
        at->life = LIFE_WAITING;
    }
    bool kills = command->kind == TRM_POOL_KIND_KILL || command->kind == TRM_POOL_KIND_DISPLACE;
    if (kills && at->life == LIFE_ALIVE && command->number == at->generation) {
        at->condemned = true;
        snprintf(at->why, sizeof at->why, "%s", command->text);
        if (command->kind == TRM_POOL_KIND_DISPLACE || lacks_lease(self, command->executor)) {
            trm_command_guard_kill(at->pid);
        } else if (has_command(self, command->executor)) {
            kill(at->pid, SIGTERM); /* it gives its command time to clean up */
            kill(at->pid, SIGCONT);
        } else {
            end_child(at, SIGKILL);
        }
    }
}

static void read_rank(supervisor *self)
{
    for (;;) {
        uint8_t bytes[TRM_POOL_DATAGRAM_BYTES_MAX];
        ssize_t len = recv(self->args->rank_fd, bytes, sizeof bytes, MSG_DONTWAIT);
        if (len < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (len <= 0) { /* the rank is gone */
            const char *left = self->args->channels.left_behind;
            if (__atomic_load_n(left, __ATOMIC_ACQUIRE))
                unlink(left);
            leave(self, 0);
        }
        trm_reader in;
        trm_reader_init(&in, bytes, (size_t)len);
        trm_pool_command command;
        trm_pool_command_decode(&command, (trm_pool_kind)trm_get_u8(&in), &in);
        if (trm_reader_done(&in))
            obey(self, &command);
    }
}

/* Kills executors whose attempt has timed out and starts replacements that are due. Returns the time of the
 * next call. */
static uint64_t run_timers(supervisor *self, uint64_t now_ns)
{
    uint64_t timeout_ns = self->args->spec->task_timeout_ms * TRM_NS_PER_MS;
    uint64_t tick_ms = self->args->spec->task_timeout_ms / 8;
    tick_ms = tick_ms < TICK_MS_MIN ? TICK_MS_MIN : tick_ms > TICK_MS_MAX ? TICK_MS_MAX : tick_ms;
    uint64_t next_ns = timeout_ns ? now_ns + tick_ms * TRM_NS_PER_MS : UINT64_MAX;
    for (unsigned i = 0; i < self->args->executors; i++) {
        child *at = &self->children[i];
        uint64_t began_ns = __atomic_load_n(&channel_of(self, i)->board.began_ns, __ATOMIC_ACQUIRE);
        if (at->life == LIFE_ALIVE && timeout_ns && !at->condemned && !at->timed_out && began_ns &&
            began_ns < now_ns && now_ns - began_ns > timeout_ns) {
            at->timed_out = true;
            end_child(at, SIGKILL);
        } else if (at->life == LIFE_AWAITS_MODEL || (at->life == LIFE_WAITING && at->respawn_ns <= now_ns)) {
            spawn(self, i);
        } else if (at->life == LIFE_WAITING && at->respawn_ns < next_ns) {
            next_ns = at->respawn_ns;
        }
        if (at->life == LIFE_DEAD && now_ns + TICK_MS_MAX * TRM_NS_PER_MS < next_ns)
            next_ns = now_ns + TICK_MS_MAX * TRM_NS_PER_MS; /* retry: DIED was not sent, or the fork failed */
    }
    return next_ns;
}

/* Kills executors that use too much memory. Returns the time of the next call, at most `next_ns`. */
static uint64_t watch_memory(supervisor *self, uint64_t now_ns, uint64_t next_ns)
{
    for (unsigned i = 0; self->watches_memory && i < self->args->executors; i++) {
        child *at = &self->children[i];
        if (at->life != LIFE_ALIVE || at->over_memory)
            continue;
        at->over_memory = trm_memory_watch_finds_excess(&at->memory, now_ns);
        uint64_t used_bytes = at->memory.used_bytes + at->memory.model_bytes / self->args->executors;
        __atomic_store_n(&channel_of(self, i)->memory_bytes, used_bytes, __ATOMIC_RELAXED);
        if (at->over_memory)
            end_child(at, SIGKILL);
        if (at->memory.due_ns < next_ns)
            next_ns = at->memory.due_ns;
    }
    return next_ns;
}

static void look_at_attempts(supervisor *self, uint64_t now_ns)
{
    trm_process_tree orphans;
    bool has_listed = false;
    for (unsigned i = 0; i < self->args->executors; i++) {
        child *at = &self->children[i];
        if (at->life != LIFE_ALIVE || !trm_activity_watch_is_due(&at->activity, now_ns))
            continue;
        if (!has_listed)
            list_orphans(self, &orphans);
        has_listed = true;
        trm_activity_watch_look(&at->activity, &orphans, now_ns);
    }
}

static void look_at_scratch(const supervisor *self)
{
    const char *runs = self->args->scratch->runs;
    for (unsigned i = 0; i < self->args->executors; i++) {
        const trm_board *board = &channel_of(self, i)->board;
        if (__atomic_load_n(&board->has_had_dirs, __ATOMIC_RELAXED) &&
            __atomic_load_n(&board->began_ns, __ATOMIC_RELAXED)) {
            trm_full_mark_renew(runs, runs);
            return;
        }
    }
}

/* Returns the time of the next call, at most `next_ns`. */
static uint64_t watch_activity(supervisor *self, uint64_t now_ns, uint64_t next_ns)
{
    if (!self->watches_activity || !has_executors(self))
        return next_ns;
    if (now_ns >= self->activity_due_ns) {
        look_at_attempts(self, now_ns);
        look_at_scratch(self);
        self->activity_due_ns = now_ns + TRM_ACTIVITY_TICK_MS * TRM_NS_PER_MS;
    }
    return self->activity_due_ns < next_ns ? self->activity_due_ns : next_ns;
}

/* LSF stops a job by sending SIGUSR2 to every process. Executors die of it, which is no failure of their
 * tasks. One that handles it must not finish its task either: the signal may have killed a part of a
 * pipeline. A host that shuts down sends SIGTERM likewise, but programs have time to clean up after that. */
static void on_signal(supervisor *self)
{
    struct signalfd_siginfo info;
    if (read(self->signal_fd, &info, sizeof info) <= 0)
        return;
    if (info.ssi_signo == SIGUSR2)
        signal_all(self, SIGKILL);
    if (info.ssi_signo != SIGCHLD)
        self->hold_ns = trm_clock_now_ns() + STOP_HOLD_MS * TRM_NS_PER_MS;
    reap(self);
}

static void turn(supervisor *self)
{
    unsigned count = self->args->executors;
    struct pollfd polled[TRM_EXECUTORS_MAX + 3];
    polled[0] = (struct pollfd){.fd = self->args->rank_fd, .events = POLLIN};
    polled[1] = (struct pollfd){.fd = self->signal_fd, .events = POLLIN};
    for (unsigned i = 0; i < count; i++)
        polled[2 + i] = (struct pollfd){.fd = self->children[i].output_fd, .events = POLLIN};
    uint64_t now_ns = trm_clock_now_ns();
    uint64_t next_ns = run_timers(self, now_ns);
    next_ns = watch_memory(self, now_ns, next_ns);
    next_ns = watch_activity(self, now_ns, next_ns);
    if (self->args->spec->queue.dir && poll(polled, 1, 0) <= 0) { /* an unread message may be a lease */
        uint64_t guard_ns = trm_command_guard_step(&self->guard, &self->args->channels, now_ns);
        next_ns = guard_ns < next_ns ? guard_ns : next_ns;
    }
    send_deaths(self, now_ns);
    int wait_ms = next_ns == UINT64_MAX ? -1 : (int)((next_ns - now_ns) / TRM_NS_PER_MS + 1);
    /* An executor just started by run_timers is not in the poll set yet, so do not block. */
    for (unsigned i = 0; i < count; i++)
        if (polled[2 + i].fd != self->children[i].output_fd)
            wait_ms = 0;
    polled[count + 2] = (struct pollfd){.fd = is_loading(self) ? self->loader.fd : -1, .events = POLLIN};
    if (poll(polled, count + 3, wait_ms) < 0)
        return;
    if (polled[count + 2].revents & POLLIN)
        read_loader(self);
    if (polled[0].revents)
        read_rank(self);
    for (unsigned i = 0; i < count; i++)
        if (polled[2 + i].revents && polled[2 + i].fd == self->children[i].output_fd)
            read_output(self, i);
    if (polled[1].revents)
        on_signal(self);
}

/* Starts a new session: the rank alone handles signals from a terminal or launcher, and the supervisor
 * survives to clean up if a launcher kills the rank's process group. */
static void settle(supervisor *self)
{
    self->rank_pid = getppid();
    setsid();
    prctl(PR_SET_NAME, "trireme-pool");
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    static const int ignored[] = {SIGINT,  SIGTERM, SIGHUP,  SIGQUIT, SIGPIPE,
                                  SIGALRM, SIGUSR1, SIGUSR2, SIGTSTP, SIGXFSZ};
    for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++)
        signal(ignored[i], SIG_IGN);
    signal(SIGCHLD, SIG_DFL);
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGCHLD);
    sigaddset(&blocked, SIGUSR2); /* a blocked signal is queued although it is ignored */
    sigaddset(&blocked, SIGTERM);
    sigprocmask(SIG_SETMASK, &blocked, NULL);

    const trm_supervisor_args *args = self->args;
    int kept[TRM_DESCRIPTORS_KEPT_MAX];
    unsigned count = 0;
    int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null_fd >= 0) {
        dup2(null_fd, STDIN_FILENO);
        dup2(null_fd, STDOUT_FILENO);
    }
    for (int fd = 0; fd <= 2; fd++)
        kept[count++] = fd;
    kept[count++] = args->rank_fd;
    kept[count++] = args->wake_fd;
    kept[count++] = args->scratch->lock_fd;
    for (unsigned i = 0; i < args->executors; i++)
        kept[count++] = args->order_fds[i];
    trm_descriptors_keep_only(kept, count);
    self->signal_fd = signalfd(-1, &blocked, SFD_CLOEXEC | SFD_NONBLOCK);
}

_Noreturn void trm_supervisor_main(const trm_supervisor_args *args)
{
    assert(args->executors <= TRM_EXECUTORS_MAX);
    static supervisor self;
    self.args = args;
    self.own_pid = getpid();
    self.loader.fd = -1;
    settle(&self);
    self.watches_memory = trm_memory_watch_applies(args->spec);
    self.watches_activity = !args->spec->farm && !args->spec->queue.dir && trm_process_memory_is_visible();
    trm_executor_exec_publish(args);
    bool preloads = args->executors > 1 && trm_format_predict(args->spec);
    trm_writer_init(&self.out);
    self.children = calloc(args->executors, sizeof *self.children);
    if (self.signal_fd < 0 || !self.children)
        _exit(EXIT_FAILURE); /* the rank sees the socket close */
    for (unsigned i = 0; i < args->executors; i++) {
        self.children[i] = (child){.generation = i < args->awake, .output_fd = -1, .file_fd = -1};
        if (i >= args->awake)
            self.children[i].life = LIFE_TOLD;
        else
            spawn(&self, i);
        if (i == 0 && preloads)
            trm_format_preload();
    }
    for (;;)
        turn(&self);
}
