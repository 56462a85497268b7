#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/watchdog.h"

#include "runtime/base/clock.h"
#include "runtime/os/file_calls.h"
#include "runtime/base/signals.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 250u
#define WRITE_WAIT_S 5u /* standard error may be on the same file system */

static struct watchdog {
    uint64_t timeout_ms;
    int exit_code, interrupted_code, error_fd;
    const char *hint;
    bool runs, interrupted;
    bool stops; /* under `lock` */
    pthread_mutex_t lock;
    pthread_cond_t stop;
    pthread_t thread;
    sem_t has_begun;
} self;

static bool is_interrupted(void)
{
    return __atomic_load_n(&self.interrupted, __ATOMIC_RELAXED) || trm_stop_is_pending();
}

static _Noreturn void end_process(bool interrupted, const char *why)
{
    sigset_t timer;
    sigemptyset(&timer);
    sigaddset(&timer, SIGALRM);
    signal(SIGALRM, SIG_IGN); /* discards a pending request to stop */
    signal(SIGALRM, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &timer, NULL);
    alarm(WRITE_WAIT_S);
    if (self.error_fd >= 0)
        dprintf(self.error_fd, "trireme: error: %s%s%s; run the same command when it answers again\n",
                interrupted ? "interrupted: " : "", why, interrupted ? "" : self.hint);
    _exit(interrupted ? self.interrupted_code : self.exit_code);
}

static bool is_stopped_after_a_look(void)
{
    uint64_t until_ns = trm_clock_now_ns() + LOOK_MS * TRM_NS_PER_MS;
    struct timespec until = {(time_t)(until_ns / TRM_NS_PER_S), (long)(until_ns % TRM_NS_PER_S)};
    pthread_mutex_lock(&self.lock);
    while (!self.stops && pthread_cond_timedwait(&self.stop, &self.lock, &until) == 0)
        continue;
    bool stops = self.stops;
    pthread_mutex_unlock(&self.lock);
    return stops;
}

/* Standard error may be a file on the same server, and this thread must stay able to end the process. */
static void *say_waiting(void *why)
{
    dprintf(self.error_fd, "trireme: warning: " TRM_FILE_CALL_WAITING "\n", (char *)why,
            (double)self.timeout_ms / 1e3);
    free(why);
    return NULL;
}

/* Returns whether it has warned. */
static bool warn_of_slow_call(trm_file_observer observer)
{
    char why[TRM_FILE_CALL_TEXT_BYTES];
    pthread_t thread;
    observer.timeout_ms = TRM_FILE_CALL_NOTICE_MS;
    if (self.error_fd < 0 || !trm_file_observer_find(&observer, trm_file_calls_recorded(), 0, why))
        return false;
    char *copy = strdup(why);
    if (copy && pthread_create(&thread, NULL, say_waiting, copy) == 0)
        pthread_detach(thread);
    else
        free(copy);
    return true;
}

static void *watch(void *unused)
{
    trm_file_observer observer = {.timeout_ms = self.timeout_ms};
    char why[TRM_FILE_CALL_TEXT_BYTES];
    bool has_warned = false;
    sem_post(&self.has_begun);
    do {
        bool interrupted = is_interrupted();
        if (interrupted && observer.timeout_ms > TRM_WATCHDOG_INTERRUPTED_MS)
            observer.timeout_ms = TRM_WATCHDOG_INTERRUPTED_MS;
        trm_file_observer_tick(&observer, trm_clock_now_ns());
        if (trm_file_observer_find(&observer, trm_file_calls_recorded(), 0, why))
            end_process(interrupted, why);
        if (!has_warned)
            has_warned = warn_of_slow_call(observer);
    } while (!is_stopped_after_a_look());
    return NULL;
}

void trm_watchdog_start(uint64_t timeout_ms, int exit_code, int interrupted_code, int error_fd,
                        const char *hint)
{
    sigset_t all, before;
    self = (struct watchdog){.timeout_ms = timeout_ms,
                             .exit_code = exit_code,
                             .interrupted_code = interrupted_code,
                             .error_fd = error_fd,
                             .hint = hint};
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&self.stop, &monotonic);
    pthread_condattr_destroy(&monotonic);
    pthread_mutex_init(&self.lock, NULL);
    sem_init(&self.has_begun, 0, 0);
    trm_signals_but_crashes(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    self.runs = pthread_create(&self.thread, NULL, watch, NULL) == 0;
    /* A thread allocates while it starts. If the caller forked meanwhile, the child could inherit a held lock
     * of an allocator without fork handlers, such as a sanitizer's. */
    while (self.runs && sem_wait(&self.has_begun) != 0)
        continue;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void trm_watchdog_interrupt(void)
{
    __atomic_store_n(&self.interrupted, true, __ATOMIC_RELAXED);
}

void trm_watchdog_stop(void)
{
    if (!self.runs)
        return;
    pthread_mutex_lock(&self.lock);
    self.stops = true;
    pthread_cond_signal(&self.stop);
    pthread_mutex_unlock(&self.lock);
    pthread_join(self.thread, NULL);
    pthread_cond_destroy(&self.stop);
    pthread_mutex_destroy(&self.lock);
    sem_destroy(&self.has_begun);
    self.runs = false;
}
