/* Blocking code in virtual time. Fibers take turns in one thread, in an order that their sleeps determine. */
#ifndef TRM_TESTS_FIBERS_H
#define TRM_TESTS_FIBERS_H

#include <stdint.h>

typedef struct trm_fiber trm_fiber;

/* Resets the time, and runs `body` and the fibers that it starts until all have returned. */
void trm_fibers_run(void (*body)(void *context), void *context);
uint64_t trm_fibers_now_ns(void);

/* The result is valid until trm_fibers_run returns. */
trm_fiber *trm_fiber_start(void (*body)(void *context), void *context);
void trm_fiber_sleep(uint64_t ns);
/* Returns at `until_ns`, or once the calling fiber has been woken since its last wait. */
void trm_fiber_wait(uint64_t until_ns);
void trm_fiber_wake(trm_fiber *self);

#endif
