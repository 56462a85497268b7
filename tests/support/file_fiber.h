/* A background pool whose one thread is a fiber, so that the control loop goes on during its file calls. */
#ifndef TRM_TESTS_FILE_FIBER_H
#define TRM_TESTS_FILE_FIBER_H

#include "runtime/os/background.h"
#include "tests/support/fibers.h"

#include <stdlib.h>

typedef struct file_fiber {
    trm_background *pool;
    trm_fiber *fiber, *loop;
    bool ends;
} file_fiber;

static inline uint64_t file_fiber_no_delay(void *context)
{
    return 0;
}

static inline void file_fiber_run(void *context)
{
    file_fiber *self = context;
    for (uint64_t never = UINT64_MAX; !self->ends; trm_fiber_wait(never))
        if (trm_background_turn(self->pool, trm_fibers_now_ns(), &never))
            trm_fiber_wake(self->loop);
    trm_background_destroy(self->pool, 0);
}

/* Wakes `loop` whenever work is done. `self` must outlive all fibers. */
static inline void file_fiber_start(file_fiber *self, trm_fiber *loop)
{
    *self = (file_fiber){.loop = loop, .fiber = trm_fiber_start(file_fiber_run, self)};
    if (trm_background_create_stepped(&self->pool, file_fiber_no_delay, NULL, NULL) != TRM_OK)
        abort();
}

/* The control loop's wait. */
static inline void file_fiber_wait(file_fiber *self, uint64_t until_ns)
{
    if (!trm_background_is_idle(self->pool))
        trm_fiber_wake(self->fiber);
    trm_fiber_wait(until_ns);
}

static inline void file_fiber_end(file_fiber *self)
{
    self->ends = true;
    trm_fiber_wake(self->fiber);
}

#endif
