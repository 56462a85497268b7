#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/call_watchdog.h"

#include "runtime/base/clock.h"
#include "runtime/base/signals.h"
#include "runtime/os/process_stat.h"

#include <poll.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

static struct {
    uint64_t calls; /* odd during a call */
    uint32_t peer;
    uint64_t timeout_ms;
    trm_call_stuck_cb *stuck;
    pid_t thread;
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

static trm_call_look look_at_thread(void)
{
    trm_process_stat thread;
    uint64_t calls = __atomic_load_n(&watched.calls, __ATOMIC_ACQUIRE);
    if (calls % 2 == 0 || !trm_thread_stat_read(&thread, watched.thread))
        return (trm_call_look){.call = 0};
    uint64_t tick_ns = TRM_NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK);
    return (trm_call_look){
        .call = calls, .sleeps = thread.state == 'S', .cpu_ns = thread.own_ticks * tick_ns};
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
    watched.thread = (pid_t)syscall(SYS_gettid);
    trm_signals_but_crashes(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    if (pthread_create(&thread, NULL, watch, NULL) == 0)
        pthread_detach(thread);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
