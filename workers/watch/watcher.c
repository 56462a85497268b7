/* See watcher.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/watcher.h"

#include "runtime/os/descriptors.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/process_memory.h"
#include "runtime/os/shared_files.h"
#include "workers/watch/full_scratch.h"
#include "workers/watch/handed_files.h"
#include "workers/watch/hidden_files.h"
#include "workers/watch/launch_listing.h"
#include "workers/watch/made_files.h"
#include "workers/watch/named_originals.h"
#include "workers/watch/named_variables.h"
#include "workers/watch/private_dir.h"
#include "workers/watch/use_log.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define PEEK_BYTES 256u             /* a read of so many, aligned, crosses no page */
#define ARGUMENT_BYTES (128u << 10) /* Linux allows no longer word in a command */
#define STEP_SIGNAL (SIGTRAP | 0x80)

trm_watcher_state trm_watcher;

/* ---- A tracee's memory ---- */

static bool peek(pid_t pid, uint64_t address, void *out, size_t len)
{
    struct iovec to = {out, len},
                 from = {(void *)(uintptr_t)address, len}; /* NOLINT(performance-no-int-to-ptr) */
    return process_vm_readv(pid, &to, 1, &from, 1, 0) == (ssize_t)len;
}

/* The next executors start without a watcher, and one of them repeats the attempt. */
[[noreturn]] static void give_up(const char *what)
{
    char path[PATH_BYTES];
    trm_fs_path(path, "%s/" TRM_WATCH_OFF_NAME, trm_watcher.of.run_store);
    trm_watcher_needs(trm_fs_write_file(trm_fs_posix(), path, "", 0, 0, NULL) == TRM_OK);
    trm_watcher_stop(TRM_WATCH_IMPOSSIBLE, what);
}

/* For a program that can run under ptrace, but cannot be followed. A command is not repeated for that,
 * because its first half may have had effects. */
static void lose_sight(const char *what)
{
    const trm_watched_attempt *attempt = &trm_watcher.shared->attempt;
    if (!attempt->is_command || attempt->private_root[0])
        give_up(what);
    trm_watcher.shared->is_blind = true;
}

/* A call with a bad address or too long a path fails by itself. */
static bool peek_text(pid_t pid, uint64_t address, char *out, size_t room)
{
    for (size_t len = 0, step; len < room; len += step) {
        step = PEEK_BYTES - (address + len) % PEEK_BYTES;
        step = step < room - len ? step : room - len;
        bool is_read = peek(pid, address + len, out + len, step);
        if (!is_read && errno != EFAULT && errno != ESRCH)
            lose_sight("a process whose memory cannot be read");
        if (!is_read || memchr(out + len, 0, step))
            return is_read;
    }
    return false;
}

static bool read_link_of(char out[PATH_BYTES], pid_t pid, int fd)
{
    char link[64];
    if (fd == AT_FDCWD)
        snprintf(link, sizeof link, "/proc/%d/cwd", pid);
    else
        snprintf(link, sizeof link, "/proc/%d/fd/%d", pid, fd);
    ssize_t len = readlink(link, out, PATH_BYTES - 1);
    out[len > 0 ? len : 0] = 0;
    return out[0] == '/';
}

/* ---- Calls with a path ---- */

/* Turns a path through the tracee's own working directory or descriptors into one that is relative to *dir.
 */
static void take_own_link(char *name, int *dir)
{
    bool is_likely = !strncmp(name, "/proc/", strlen("/proc/")) || !strncmp(name, "/dev/", strlen("/dev/"));
    if (!is_likely ||
        fnmatch("/@(proc/self/cwd|@(proc/self|dev)/fd/+([0-9]))/*[!/]*", name, FNM_EXTMATCH) != 0)
        return;
    char *rest = strstr(name, "/cwd/");
    if (rest == name + strlen("/proc/self")) {
        *dir = AT_FDCWD;
        rest += strlen("/cwd");
    } else {
        *dir = (int)strtol(strstr(name, "/fd/") + strlen("/fd/"), &rest, 10);
    }
    rest += strspn(rest, "/");
    memmove(name, rest, strlen(rest) + 1);
}

static trm_access access_of_open(uint64_t flags)
{
    if (flags & (O_PATH | O_DIRECTORY)) /* O_TMPFILE has the second too */
        return TRM_ACCESS_SEEK;
    if ((flags & O_ACCMODE) == O_RDONLY) /* flock creates its file so */
        return flags & O_CREAT ? TRM_ACCESS_UPDATE : TRM_ACCESS_READ;
    if ((flags & O_ACCMODE) == O_RDWR)
        return TRM_ACCESS_UPDATE;
    return flags & O_APPEND && !(flags & O_TRUNC) ? TRM_ACCESS_APPEND : TRM_ACCESS_WRITE;
}

static void take_flags(trm_path_access *access, const trm_call_row *row, const trm_stopped_call *call,
                       pid_t pid)
{
    uint64_t flags = row->flags == TRM_NO_ARGUMENT ? 0 : call->argument[row->flags];
    if (row->access == TRM_ACCESS_OPEN_HOW && !peek(pid, flags, &flags, sizeof flags))
        flags = O_PATH;
    if (row->access == TRM_ACCESS_WRITE) /* creat */
        access->flags = O_CREAT | O_TRUNC;
    if (row->access != TRM_ACCESS_OPEN && row->access != TRM_ACCESS_OPEN_HOW) {
        access->follows &= !(flags & AT_SYMLINK_NOFOLLOW);
        return;
    }
    access->how = access_of_open(flags);
    access->flags = (int)flags;
    access->follows = !(flags & O_NOFOLLOW);
}

/* The filter has taken away the right to gain privileges. */
static bool gains_privileges(const char *path)
{
    struct stat about;
    if (trm_shared_stat(path, true, &about) != 0 || !S_ISREG(about.st_mode))
        return false;
    if (about.st_mode & S_ISUID && about.st_uid != geteuid())
        return true;
    if (about.st_mode & S_ISGID && about.st_mode & S_IXGRP && about.st_gid != getegid())
        return true;
    return geteuid() != 0 && getxattr(path, "security.capability", NULL, 0) > 0;
}

static bool hands_work_to_daemon(const char *program)
{
    return fnmatch("@(srun|sbatch|ssh|docker)", basename(program), FNM_EXTMATCH) == 0;
}

static void take_command(pid_t pid, uint64_t words, const char *program)
{
    static char word[ARGUMENT_BYTES];
    if (gains_privileges(program))
        give_up(program);
    if (trm_watcher.shared->attempt.is_command && hands_work_to_daemon(program))
        lose_sight(program);
    for (uint64_t at = 0; peek(pid, words, &at, sizeof at) && at; words += sizeof at)
        if (peek_text(pid, at, word, sizeof word))
            trm_named_variables_scan(word, strlen(word));
    trm_use_log_program(program);
    trm_place_forks_look(&trm_watcher.shared->forks, pid);
}

/* A program whose write has failed may remove that file at once, long before a supervisor looks. */
static void note_making_room(const trm_path_access *access)
{
    const char *host_store = trm_watcher.shared->attempt.host_store;
    bool frees = access->how == TRM_ACCESS_REPLACE || access->flags & O_TRUNC;
    if (frees && host_store[0])
        trm_full_mark_renew(trm_watcher.of.run_store, host_store);
}

static void take_row(pid_t pid, const trm_call_row *row, const trm_stopped_call *call)
{
    char name[PATH_BYTES] = "", base[PATH_BYTES] = "";
    trm_path_access access = {.how = row->access, .follows = row->follows};
    int dir = row->dir == TRM_NO_ARGUMENT ? AT_FDCWD : (int)call->argument[row->dir];
    if (row->number == SYS_ptrace || row->number == SYS_clone)
        give_up("a debugger");
    if (row->access == TRM_ACCESS_ESCAPE)
        lose_sight("a container");
    if (trm_watcher.shared->is_blind && row->access != TRM_ACCESS_EXECUTE)
        return;
    if (row->path != TRM_NO_ARGUMENT && !peek_text(pid, call->argument[row->path], name, sizeof name))
        return;
    if (!name[0] && row->access != TRM_ACCESS_LIST && row->access != TRM_ACCESS_EXECUTE)
        return;
    take_own_link(name, &dir);
    if (name[0] != '/' && !read_link_of(base, pid, dir))
        return;
    take_flags(&access, row, call, pid);
    access.is_new_name = row > trm_call_rows && row[-1].number == row->number;
    access.is_exchange =
        access.is_new_name && row->number == SYS_renameat2 && call->argument[4] & RENAME_EXCHANGE;
    if (!trm_watched_path_join(&access, base, name))
        return;
    TRM_FILE_CALL("watch", access.path); /* which also covers its marks and copies in scratch */
    note_making_room(&access);
    bool is_shared = trm_private_dir_resolve(&access);
    trm_made_files_note(&access);
    if (access.how == TRM_ACCESS_EXECUTE)
        take_command(pid, call->argument[row->path + 1], access.path);
    if (trm_watcher.shared->is_blind)
        return;
    trm_launch_listing_note(pid, &access);
    trm_hidden_files_note(&access, is_shared);
    if (!is_shared)
        return;
    trm_named_originals_note(&access);
    trm_use_log_note(&access);
}

/* ---- Calls with a descriptor ---- */

/* Where a call begins to change its file. */
static uint64_t find_offset(pid_t pid, const trm_stopped_call *call)
{
    char path[64], text[64] = "";
    if (call->number == SYS_ftruncate)
        return call->argument[1];
    if (call->number == SYS_pwrite64 || call->number == SYS_pwritev)
        return call->argument[3];
    snprintf(path, sizeof path, "/proc/%d/fdinfo/%d", pid, (int)call->argument[0]);
    int fd = open(path, O_RDONLY);
    if (fd < 0)
        return 0;
    trm_shared_read(fd, text, sizeof text - 1, 0);
    close(fd);
    return strtoull(text + strlen("pos:"), nullptr, 10);
}

static void take_step(pid_t pid, const trm_stopped_call *call)
{
    char path[PATH_BYTES];
    trm_access how = TRM_ACCESS_READ;
    int fd = (int)call->argument[0];
    switch (call->number) {
    case SYS_mmap:
        fd = (int)call->argument[4];
        break;
    case SYS_read:
    case SYS_readv:
    case SYS_pread64:
    case SYS_preadv:
        break;
    case SYS_write:
    case SYS_writev:
    case SYS_pwrite64:
    case SYS_pwritev:
    case SYS_ftruncate:
        how = TRM_ACCESS_WRITE;
        break;
    case SYS_close:
        how = TRM_ACCESS_SEEK;
        break;
    default:
        return;
    }
    if (fd <= STDERR_FILENO || !read_link_of(path, pid, fd))
        return;
    TRM_FILE_CALL("watch", path);
    if (trm_hidden_files_follow(path))
        trm_hidden_files_step(path,
                              how == TRM_ACCESS_WRITE && find_offset(pid, call) ? TRM_ACCESS_APPEND : how);
    trm_use_log_step(path, how,
                     call->number == SYS_write || call->number == SYS_pwrite64 ? call->argument[2] : 0);
}

/* ---- The loop ---- */

static void describe(trm_writer *out, bool ends)
{
    bool has_read_log = trm_use_log_describe(out, ends);
    trm_launch_listing_describe(out, has_read_log, ends);
}

static void obey(trm_watch_command command)
{
    trm_watch *shared = trm_watcher.shared;
    trm_writer out = {0};
    TRM_FILE_CALL("list", "the files of a task");
    if (command == TRM_WATCH_INHERIT) {
        trm_use_log_inherit(shared->bytes, shared->len);
        trm_hidden_files_inherit(shared->bytes, shared->len);
        return;
    }
    if (command == TRM_WATCH_LEFT) {
        trm_made_files_check_all();
        trm_private_dir_list_left(&out);
    } else if (command == TRM_WATCH_REMOVED) {
        trm_private_dir_list_removed(&out);
    } else {
        if (command == TRM_WATCH_END)
            trm_hidden_files_end();
        describe(&out, command == TRM_WATCH_END);
    }
    if (command == TRM_WATCH_END) {
        trm_private_dir_forget();
        trm_made_files_forget();
        trm_named_originals_forget();
        trm_handed_files_forget();
    }
    shared->len = out.failed || out.len > sizeof shared->bytes ? SIZE_MAX : out.len;
    if (shared->len != SIZE_MAX && out.len)
        memcpy(shared->bytes, out.data, out.len);
    trm_writer_close(&out);
}

static void take_call(pid_t pid, const trm_stopped_call *call)
{
    bool is_command = call->number == SYS_faccessat && (int)call->argument[0] == TRM_WATCH_COMMAND_DIR;
    if (call->is_foreign) {
        lose_sight("a program for another processor");
        return;
    }
    if (is_command && call->argument[2] == TRM_WATCH_LEAVE) {
        ptrace(PTRACE_DETACH, pid, 0, 0);
        return;
    }
    if (is_command) {
        obey((trm_watch_command)call->argument[2]);
        return;
    }
    if (trm_watcher.shared->is_paused || trm_watcher.of.board->in_module[0])
        return;
    bool is_stopped = !trm_watcher.of.may_leave;
    for (const trm_call_row *row = trm_call_rows; row < trm_call_rows + trm_call_rows_count; row++) {
        is_stopped = is_stopped || trm_call_row_stops(row, call);
        if (is_stopped && row->number == call->number)
            take_row(pid, row, call);
    }
}

static void take_stop(pid_t pid, int how)
{
    static bool is_stepping;
    trm_stopped_call call;
    int event = how >> 16, number = WSTOPSIG(how);
    if (event == PTRACE_EVENT_STOP && number != SIGTRAP) { /* it is suspended, and stays so */
        ptrace(PTRACE_LISTEN, pid, 0, 0);
        return;
    }
    if (event == PTRACE_EVENT_SECCOMP && trm_stopped_call_read(&call, pid))
        take_call(pid, &call);
    if (event == PTRACE_EVENT_EXEC)
        trm_place_forks_leave(&trm_watcher.shared->forks, pid);
    bool is_step = number == STEP_SIGNAL && trm_stopped_call_read(&call, pid);
    if (is_step && call.is_entering && is_stepping)
        take_step(pid, &call);
    if (is_step && (call.is_entering || call.is_foreign) && trm_watcher.of.may_leave)
        take_call(pid, &call);
    long passed_on = event || number == STEP_SIGNAL ? 0 : number;
    is_stepping = trm_use_log_wants_step();
    is_stepping |= trm_hidden_files_want_step();
    ptrace(is_stepping || trm_watcher.of.may_leave ? PTRACE_SYSCALL : PTRACE_CONT, pid, 0, passed_on);
}

static bool attach(pid_t executor, int fd)
{
    const long options = PTRACE_O_TRACESECCOMP | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK |
                         PTRACE_O_TRACECLONE | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL;
    pid_t own = getpid();
    char path[PATH_BYTES], byte;
    if (send(fd, &own, sizeof own, MSG_NOSIGNAL) != sizeof own || recv(fd, &byte, 1, 0) != 1)
        return false;
    bool sees_all =
        peek(executor, (uintptr_t)&trm_watcher, &byte, 1) && read_link_of(path, executor, AT_FDCWD);
    bool is_attached = sees_all && ptrace(PTRACE_SEIZE, executor, 0, options) == 0;
    if (is_attached && trm_watcher.of.may_leave) /* its first stop, from which on it is stepped */
        ptrace(PTRACE_INTERRUPT, executor, 0, 0);
    send(fd, &is_attached, 1, MSG_NOSIGNAL);
    return is_attached;
}

/* A batch system's signals are meant for the tasks, and so is a SIGKILL for the executor's group. */
static void settle(int fd)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setpgid(0, 0);
    prctl(PR_SET_NAME, "trireme-watch");
    trm_descriptors_keep_only((const int[]){STDIN_FILENO, fd}, 2);
    dup2(STDIN_FILENO, STDOUT_FILENO);
    dup2(STDIN_FILENO, STDERR_FILENO);
}

/* Nobody can reap a dead executor while its watcher waits for a file server. So the closing of the executor's
 * end of `fd` kills the watcher. */
static void die_with_executor(int fd)
{
    fcntl(fd, F_SETSIG, SIGKILL);
    fcntl(fd, F_SETOWN, getpid());
    fcntl(fd, F_SETFL, O_ASYNC);
}

[[noreturn]] void trm_watcher_main(const trm_watch_config *config, trm_watch *shared, pid_t executor, int fd)
{
    trm_watcher = (trm_watcher_state){*config, shared};
    settle(fd);
    trm_process_lift_data_limit();
    if (!attach(executor, fd))
        _exit(0);
    die_with_executor(fd);
    trm_watched_paths_begin();
    for (int how;;) {
        pid_t pid = waitpid(-1, &how, __WALL);
        if (pid < 0 && errno == EINTR)
            continue;
        if (pid < 0 || (pid == executor && !WIFSTOPPED(how)))
            _exit(0);
        if (WIFSTOPPED(how))
            take_stop(pid, how);
    }
}
