#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/call_watchdog.h"

#include "runtime/base/clock.h"
#include "runtime/base/signals.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static struct {
    uint64_t calls; /* odd during a call */
    uint32_t peer;
    uint64_t timeout_ms;
    trm_call_stuck_cb *stuck;
    char stat_path[64];
} watched;

void trm_call_begin(uint32_t peer)
{
    __atomic_store_n(&watched.peer, peer, __ATOMIC_RELAXED);
    __atomic_store_n(&watched.calls, watched.calls + 1, __ATOMIC_RELEASE);
}

void trm_call_end(void)
{
    __atomic_store_n(&watched.calls, watched.calls + 1, __ATOMIC_RELEASE);
}

/* A look that comes late counts no more than one in time: the whole process may have been suspended. */
uint64_t trm_call_observe(trm_call_observer *self, const trm_call_look *look)
{
    uint64_t most_ns = TRM_CALL_LOOK_MS * TRM_NS_PER_MS, used_ns = look->cpu_ns - self->last.cpu_ns;
    if (!look->call || look->call != self->last.call)
        self->stuck_ns = 0;
    else
        self->stuck_ns += look->sleeps || used_ns > most_ns ? most_ns : used_ns;
    self->last = *look;
    return self->stuck_ns;
}

/* In /proc/PID/task/TID/stat, the state follows the name, and ten fields later come the user and system
 * time. */
static void read_stat(char *text, trm_call_look *out)
{
    char *rest, *after_name = strrchr(text, ')');
    const char *field = after_name ? strtok_r(after_name + 1, " ", &rest) : NULL;
    out->sleeps = field && field[0] == 'S';
    for (unsigned i = 1; field && i <= 12; i++) {
        field = strtok_r(NULL, " ", &rest);
        if (field && i >= 11)
            out->cpu_ns += strtoull(field, NULL, 10) * (TRM_NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK));
    }
}

static trm_call_look look_at_thread(void)
{
    char text[512];
    uint64_t calls = __atomic_load_n(&watched.calls, __ATOMIC_ACQUIRE);
    trm_call_look look = {.call = 0};
    int fd = calls % 2 ? open(watched.stat_path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return look;
    ssize_t len = read(fd, text, sizeof text - 1);
    close(fd);
    text[len > 0 ? len : 0] = 0;
    look.call = len > 0 ? calls : 0;
    read_stat(text, &look);
    return look;
}

static void *watch(void *unused)
{
    trm_call_observer observer = {.stuck_ns = 0};
    trm_call_look look;
    do {
        poll(NULL, 0, TRM_CALL_LOOK_MS);
        look = look_at_thread();
    } while (trm_call_observe(&observer, &look) < watched.timeout_ms * TRM_NS_PER_MS);
    watched.stuck(__atomic_load_n(&watched.peer, __ATOMIC_RELAXED), watched.timeout_ms);
    return NULL;
}

void trm_call_watchdog_start(uint64_t timeout_ms, trm_call_stuck_cb *stuck)
{
    sigset_t all, before;
    pthread_t thread;
    watched.timeout_ms = timeout_ms;
    watched.stuck = stuck;
    snprintf(watched.stat_path, sizeof watched.stat_path, "/proc/self/task/%ld/stat", syscall(SYS_gettid));
    trm_signals_but_crashes(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    if (pthread_create(&thread, NULL, watch, NULL) == 0)
        pthread_detach(thread);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
