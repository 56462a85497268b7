#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/background.h"

#include "runtime/base/clock.h"
#include "runtime/base/signals.h"

#include <assert.h>
#include <errno.h>
#include <execinfo.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

enum { WORK_NEW = 0, WORK_SUBMITTED, WORK_DONE };

struct trm_background {
    uint64_t (*delay_ns)(void *context); /* NULL: there are threads */
    void *context;
    int event_fd;
    pthread_mutex_t mutex;
    pthread_cond_t wake, ended;
    trm_work *first, **last; /* submitted, and not begun */
    pthread_t thread[TRM_BACKGROUND_THREADS_MAX];
    unsigned threads, idle, gone;
    unsigned waiting; /* items in the list */
    bool stop;
};

#define BACKTRACE_MAX 40

static _Thread_local bool forbidden;
static uint64_t calls; /* atomic */

/* ---- Detecting blocking calls ----------------------------------------------------------------------- */

void trm_blocking_forbid(bool now)
{
    forbidden = now && getenv("TRIREME_STRICT");
}

void trm_blocking(const char *call, const char *path)
{
    void *frame[BACKTRACE_MAX];
    __atomic_add_fetch(&calls, 1, __ATOMIC_RELAXED);
    if (!forbidden)
        return;
    fprintf(stderr, "trireme: the control loop may not wait for files: %s %s\n", call, path ? path : "");
    backtrace_symbols_fd(frame, backtrace(frame, BACKTRACE_MAX), STDERR_FILENO);
    abort();
}

uint64_t trm_blocking_calls(void)
{
    return __atomic_load_n(&calls, __ATOMIC_RELAXED);
}

/* ---- Work items ---------------------------------------------------------------------------------- */

static void append(trm_background *self, trm_work *work)
{
    *self->last = work;
    self->last = &work->next;
    self->waiting++;
}

/* The caller holds the mutex, if there are threads. Returns true if the item is detached and the caller must
 * destroy it. Otherwise the submitter owns it from now on. */
static bool end_work(trm_work *work)
{
    bool detached = work->detached;
    if (work->then)
        append(work->pool, work->then);
    __atomic_store_n(&work->state, WORK_DONE, __ATOMIC_RELEASE);
    return detached;
}

bool trm_work_is_done(const trm_work *work)
{
    return __atomic_load_n(&work->state, __ATOMIC_ACQUIRE) == WORK_DONE;
}

void trm_work_detach(trm_work *work)
{
    if (!work)
        return;
    trm_background *pool = work->pool;
    if (pool)
        pthread_mutex_lock(&pool->mutex);
    bool done = work->state != WORK_SUBMITTED; /* or never submitted */
    work->detached = true;
    if (pool)
        pthread_mutex_unlock(&pool->mutex);
    if (done)
        trm_background_discard(pool, work);
}

static trm_work *take_first(trm_background *self)
{
    trm_work *work = self->first;
    self->first = work->next;
    if (!self->first)
        self->last = &self->first;
    self->waiting--;
    return work;
}

/* ---- A thread -------------------------------------------------------------------------------------- */

static void *serve(void *argument)
{
    trm_background *self = argument;
    pthread_mutex_lock(&self->mutex);
    while (self->first || !self->stop) {
        if (!self->first) {
            self->idle++;
            pthread_cond_wait(&self->wake, &self->mutex);
            self->idle--;
            continue;
        }
        trm_work *work = take_first(self);
        pthread_mutex_unlock(&self->mutex);
        work->run(work);
        pthread_mutex_lock(&self->mutex);
        if (end_work(work)) {
            pthread_mutex_unlock(&self->mutex);
            work->destroy(work);
            pthread_mutex_lock(&self->mutex);
        }
        uint64_t one = 1;
        while (write(self->event_fd, &one, sizeof one) < 0 && errno == EINTR)
            continue;
    }
    self->gone++;
    pthread_cond_signal(&self->ended);
    pthread_mutex_unlock(&self->mutex);
    return NULL;
}

/* The new thread blocks signals, which the control loop handles. */
static bool start_thread(trm_background *self)
{
    sigset_t all, before;
    trm_signals_but_crashes(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    bool started = pthread_create(&self->thread[self->threads], NULL, serve, self) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    self->threads += started;
    return started;
}

/* ---- The control loop's side ------------------------------------------------------------------------- */

static void run_here(trm_work *work)
{
    work->run(work);
    if (end_work(work))
        work->destroy(work);
}

void trm_background_submit(trm_background *self, trm_work *work)
{
    trm_background_submit_after(self, work, NULL);
}

void trm_background_submit_after(trm_background *self, trm_work *work, trm_work *before)
{
    assert(work->state != WORK_SUBMITTED);
    work->next = work->then = NULL;
    work->due_ns = 0;
    work->pool = self;
    work->state = WORK_SUBMITTED;
    if (!self) {
        run_here(work);
        return;
    }
    pthread_mutex_lock(&self->mutex);
    assert(!self->stop);
    bool later = before && !trm_work_is_done(before);
    if (later) {
        assert(!before->then);
        before->then = work; /* end_work queues it when `before` finishes */
        pthread_mutex_unlock(&self->mutex);
        return;
    }
    append(self, work);
    bool threaded = !self->delay_ns;
    if (threaded && self->waiting > self->idle && self->threads < TRM_BACKGROUND_THREADS_MAX)
        start_thread(self);
    bool alone = threaded && self->threads == 0; /* no thread could be created */
    pthread_cond_signal(&self->wake);
    pthread_mutex_unlock(&self->mutex);
    while (alone && self->first)
        run_here(take_first(self));
}

static void run_nothing(trm_work *work) {}

void trm_background_discard(trm_background *self, trm_work *work)
{
    work->run = run_nothing;
    work->detached = true;
    trm_background_submit(self, work);
}

bool trm_background_is_idle(trm_background *self)
{
    if (!self)
        return true;
    pthread_mutex_lock(&self->mutex);
    bool idle = !self->first && self->idle == self->threads;
    pthread_mutex_unlock(&self->mutex);
    return idle;
}

bool trm_background_turn(trm_background *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (!self || !self->delay_ns)
        return false;
    bool any = false;
    trm_work **at = &self->first;
    while (*at) {
        trm_work *work = *at;
        if (!work->due_ns)
            work->due_ns = now_ns + self->delay_ns(self->context);
        if (work->due_ns > now_ns) {
            *wake_ns = work->due_ns < *wake_ns ? work->due_ns : *wake_ns;
            at = &work->next;
            continue;
        }
        *at = work->next;
        if (!*at)
            self->last = at;
        self->waiting--;
        run_here(work);
        any = true;
    }
    return any;
}

int trm_background_fd(const trm_background *self)
{
    return self ? self->event_fd : -1;
}

void trm_background_woken(trm_background *self)
{
    uint64_t count;
    while (read(self->event_fd, &count, sizeof count) < 0 && errno == EINTR)
        continue;
}

/* ---- Creation and destruction ------------------------------------------------------------------------ */

static trm_status create(trm_background **out, trm_err *err)
{
    trm_background *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for file operations in the background");
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_mutex_init(&self->mutex, NULL);
    pthread_cond_init(&self->wake, NULL);
    pthread_cond_init(&self->ended, &monotonic);
    pthread_condattr_destroy(&monotonic);
    self->last = &self->first;
    self->event_fd = -1;
    *out = self;
    return TRM_OK;
}

trm_status trm_background_create(trm_background **out, trm_err *err)
{
    trm_background *self;
    trm_status status = create(&self, err);
    if (status != TRM_OK)
        return status;
    self->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (self->event_fd < 0) {
        status = trm_err_errno(err, TRM_ELAUNCH, errno, "cannot create an event descriptor");
        trm_background_destroy(self, 0);
        return status;
    }
    *out = self;
    return TRM_OK;
}

trm_status trm_background_create_stepped(trm_background **out, uint64_t (*delay_ns)(void *context),
                                         void *context, trm_err *err)
{
    trm_status status = create(out, err);
    if (status != TRM_OK)
        return status;
    (*out)->delay_ns = delay_ns;
    (*out)->context = context;
    return TRM_OK;
}

/* Whether all threads have ended in time. The mutex is held. */
static bool wait_for_threads(trm_background *self, uint32_t linger_ms)
{
    uint64_t until_ns = trm_clock_now_ns() + linger_ms * TRM_NS_PER_MS;
    struct timespec until = {(time_t)(until_ns / TRM_NS_PER_S), (long)(until_ns % TRM_NS_PER_S)};
    while (self->gone < self->threads)
        if (pthread_cond_timedwait(&self->ended, &self->mutex, &until) == ETIMEDOUT)
            break;
    return self->gone == self->threads;
}

void trm_background_destroy(trm_background *self, uint32_t linger_ms)
{
    if (!self)
        return;
    pthread_mutex_lock(&self->mutex);
    self->stop = true;
    pthread_cond_broadcast(&self->wake);
    bool ended = wait_for_threads(self, linger_ms);
    pthread_mutex_unlock(&self->mutex);
    if (!ended)
        return; /* leak the pool: a stuck thread still uses it */
    for (unsigned i = 0; i < self->threads; i++)
        pthread_join(self->thread[i], NULL);
    while (self->first) /* only in a simulator */
        run_here(take_first(self));
    if (self->event_fd >= 0)
        close(self->event_fd);
    pthread_cond_destroy(&self->wake);
    pthread_cond_destroy(&self->ended);
    pthread_mutex_destroy(&self->mutex);
    free(self);
}
