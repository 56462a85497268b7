/* See parallel.h. */
#include "runtime/os/parallel.h"

#include "runtime/base/signals.h"

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

#define CALLS_MIN 64u /* fewer calls run without helper threads */
#define STACK_BYTES (256u * 1024u)

typedef struct calls {
    trm_parallel_call *call;
    void *context;
    uint32_t next; /* atomic: the first unclaimed index */
    uint32_t end;  /* atomic: count, then the lowest index that has failed */
    pthread_mutex_t mutex;
    trm_status status; /* result of call `end`; guarded by the mutex */
    trm_err *err;
} calls;

static void note_failure(calls *self, uint32_t index, trm_status status, const trm_err *err)
{
    pthread_mutex_lock(&self->mutex);
    if (index < self->end) {
        __atomic_store_n(&self->end, index, __ATOMIC_RELAXED);
        self->status = status;
        if (self->err)
            *self->err = *err;
    }
    pthread_mutex_unlock(&self->mutex);
}

/* Threads claim indexes in order, so the lowest failure is found regardless of timing. */
static void *work(void *context)
{
    calls *self = context;
    for (;;) {
        trm_err err = {0};
        uint32_t index = __atomic_fetch_add(&self->next, 1, __ATOMIC_RELAXED);
        if (index >= __atomic_load_n(&self->end, __ATOMIC_RELAXED))
            return NULL;
        trm_status status = self->call(self->context, index, &err);
        if (status != TRM_OK)
            note_failure(self, index, status, &err);
    }
}

static unsigned make_helpers(calls *self, pthread_t *helpers, unsigned wanted)
{
    pthread_attr_t attributes;
    sigset_t all, before;
    unsigned made = 0;
    if (pthread_attr_init(&attributes) != 0)
        return 0;
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    trm_signals_but_crashes(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    while (made < wanted && pthread_create(&helpers[made], &attributes, work, self) == 0)
        made++;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return made;
}

static trm_status call_all(uint32_t count, unsigned wanted, trm_parallel_call *call, void *context,
                           trm_err *err)
{
    calls self = {.call = call, .context = context, .end = count, .err = err};
    pthread_t helpers[TRM_PARALLEL_THREADS_MAX - 1];
    pthread_mutex_init(&self.mutex, NULL);
    unsigned made = make_helpers(&self, helpers, wanted);
    work(&self);
    for (unsigned i = 0; i < made; i++)
        pthread_join(helpers[i], NULL);
    pthread_mutex_destroy(&self.mutex);
    return self.status;
}

trm_status trm_parallel(uint32_t count, trm_parallel_call *call, void *context, trm_err *err)
{
    return call_all(count, count < CALLS_MIN ? 0 : TRM_PARALLEL_THREADS_MAX - 1, call, context, err);
}

trm_status trm_parallel_long(uint32_t count, trm_parallel_call *call, void *context, trm_err *err)
{
    unsigned wanted = count < TRM_PARALLEL_THREADS_MAX ? count - (count > 0) : TRM_PARALLEL_THREADS_MAX - 1;
    return call_all(count, wanted, call, context, err);
}
