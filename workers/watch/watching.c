/* See watching.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/watching.h"

#include "runtime/base/fnv.h"
#include "runtime/os/child.h"
#include "runtime/base/own_calls.h"
#include "workers/watch/call_filter.h"
#include "workers/watch/watcher.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ASKED_SLOTS 4096u
#define ASKED_PROBES 8u

static trm_watch *shared;
static const trm_board *board;

/* ---- Starting ---- */

static bool is_traced(void)
{
    char line[256];
    bool has_tracer = false;
    FILE *status = fopen("/proc/self/status", "re");
    while (status && fgets(line, sizeof line, status))
        if (strncmp(line, "TracerPid:", strlen("TracerPid:")) == 0)
            has_tracer = strtol(line + strlen("TracerPid:"), NULL, 10) != 0;
    if (status)
        fclose(status);
    return has_tracer;
}

static bool checks_leaks(void)
{
    const char *options = getenv("ASAN_OPTIONS");
    return dlsym(RTLD_DEFAULT, "__lsan_do_leak_check") && !(options && strstr(options, "detect_leaks=0"));
}

static trm_unwatched find_obstacle(const trm_watch_config *config)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (config->spec->unwatched.is_all)
        return TRM_UNWATCHED_ASKED;
    if (access(trm_fs_path(path, "%s/" TRM_WATCH_OFF_NAME, config->run_store), F_OK) == 0)
        return TRM_UNWATCHED_PROGRAM;
    if (checks_leaks())
        return TRM_UNWATCHED_LEAK_CHECK;
    return trm_call_filter_is_possible() ? TRM_WATCHED : TRM_UNWATCHED_FORBIDDEN;
}

/* The watcher is a grandchild, so that no wait() of a kernel finds it. Under Yama, only the process that the
 * executor names may attach to it. */
static bool attach(const trm_watch_config *config, trm_watch *made, int ends[2])
{
    pid_t executor = getpid(), watcher = 0, middle = fork();
    if (middle == 0 && fork() == 0)
        trm_watcher_main(config, made, executor, ends[1]);
    if (middle == 0)
        _exit(0);
    close(ends[1]);
    bool is_attached = false;
    if (middle < 0)
        return false;
    trm_child_reap(middle);
    if (recv(ends[0], &watcher, sizeof watcher, MSG_WAITALL) != sizeof watcher)
        return false;
    prctl(PR_SET_PTRACER, watcher);
    send(ends[0], "", 1, MSG_NOSIGNAL);
    return recv(ends[0], &is_attached, 1, 0) == 1 && is_attached;
}

trm_watch *trm_watch_start(const trm_watch_config *config, trm_unwatched *why)
{
    int ends[2];
    *why = find_obstacle(config);
    if (*why != TRM_WATCHED)
        return NULL;
    *why = TRM_UNWATCHED_FORBIDDEN;
    trm_watch *made =
        mmap(NULL, sizeof *made, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (made == MAP_FAILED)
        return NULL;
    bool is_attached = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0;
    if (is_attached) {
        is_attached = attach(config, made, ends);
        if (!is_attached)
            close(ends[0]);
    }
    if (!is_attached && is_traced())
        *why = TRM_UNWATCHED_TRACED;
    if (!is_attached || !(config->may_leave || trm_call_filter_install())) {
        munmap(made, sizeof *made);
        return NULL;
    }
    *why = TRM_WATCHED;
    board = config->board;
    trm_own_calls_pause_by(&made->is_paused);
    shared = made;
    return made;
}

void trm_watch_ask(trm_watch_command command)
{
    int number = errno;
    syscall(SYS_faccessat, TRM_WATCH_COMMAND_DIR, "", (long)command);
    errno = number;
}

void trm_watch_leave(void)
{
    trm_watch_ask(TRM_WATCH_LEAVE);
    trm_own_calls_pause_by(NULL);
    munmap(shared, sizeof *shared);
    shared = NULL;
}

/* ---- Variables ---- */

/* A case's process inherits what was asked while the kernel was loaded, which counts for all cases. */
static bool is_new(const char *name, size_t len)
{
    static uint64_t asked[ASKED_SLOTS];
    uint64_t hash = trm_fnv(TRM_FNV_BASIS, name, len) | 1;
    for (unsigned i = 0; i < ASKED_PROBES; i++) {
        uint64_t found = 0, *slot = &asked[(hash / 2 + i) % ASKED_SLOTS];
        if (__atomic_compare_exchange_n(slot, &found, hash, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
            return true;
        if (found == hash)
            return false;
    }
    return true;
}

__attribute__((no_sanitize("address", "thread", "undefined"))) void
trm_private_variable_asked(const char *name)
{
    if (!shared || shared->is_paused || board->in_module[0] ||
        strncmp(name, "TRIREME_", strlen("TRIREME_")) == 0)
        return;
    size_t len = strlen(name) + 1;
    if (!is_new(name, len))
        return;
    size_t at = __atomic_fetch_add(&shared->names_len, len, __ATOMIC_RELAXED);
    if (at + len < sizeof shared->names)
        memcpy(shared->names + at, name, len);
    __atomic_store_n(&shared->is_touched, 1, __ATOMIC_RELAXED);
}
