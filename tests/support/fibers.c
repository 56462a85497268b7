#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/fibers.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>
#include <ucontext.h>

#define STACK_BYTES (512u << 10)
#define FIBERS_MAX 256u /* at a time */
#define START_NS 1000000000u

/* The address sanitizer must be told of each change of the stack. */
void start_switch(void **saved, const void *stack, size_t bytes) __asm__("__sanitizer_start_switch_fiber")
    __attribute__((weak));
void finish_switch(void *saved, const void **stack, size_t *bytes) __asm__("__sanitizer_finish_switch_fiber")
    __attribute__((weak));

struct trm_fiber {
    void (*body)(void *context);
    void *context;
    uint64_t due_ns;
    bool waits, is_woken;
    trm_fiber *older;
};

/* A stack, which runs one fiber after another. It is never freed, because fresh pages cost more than a
 * history. */
typedef struct carrier {
    trm_fiber *fiber; /* NULL: free */
    const void *stack;
    size_t stack_bytes;
    ucontext_t registers;
} carrier;

static carrier carriers[FIBERS_MAX], outside, *current = &outside, *previous;
static unsigned used;
static trm_fiber *newest;
static uint64_t now_ns;

static void arrive(void *saved)
{
    if (finish_switch)
        finish_switch(saved, &previous->stack, &previous->stack_bytes);
}

/* The address sanitizer warns of swapcontext. */
static void switch_stacks(void)
{
    volatile bool has_left = false;
    void *saved = NULL;
    getcontext(&previous->registers);
    if (!has_left) {
        has_left = true;
        if (start_switch)
            start_switch(&saved, current->stack, current->stack_bytes);
        setcontext(&current->registers);
    }
    arrive(saved);
}

static void run_next(void)
{
    previous = current;
    current = &outside;
    for (carrier *one = carriers; one < carriers + used; one++)
        if (one->fiber && (!current->fiber || one->fiber->due_ns < current->fiber->due_ns))
            current = one;
    if (current->fiber && current->fiber->due_ns > now_ns)
        now_ns = current->fiber->due_ns;
    assert(now_ns != UINT64_MAX);
    if (current != previous)
        switch_stacks();
}

static void carry(void)
{
    arrive(NULL);
    while (current->fiber) {
        current->fiber->body(current->fiber->context);
        current->fiber = NULL;
        run_next();
    }
}

static void create_stack(carrier *self)
{
    getcontext(&self->registers);
    self->stack = self->registers.uc_stack.ss_sp = malloc(STACK_BYTES);
    self->stack_bytes = self->registers.uc_stack.ss_size = STACK_BYTES;
    assert(self->stack);
    makecontext(&self->registers, carry, 0);
}

trm_fiber *trm_fiber_start(void (*body)(void *context), void *context)
{
    unsigned at = 0;
    while (at < used && carriers[at].fiber)
        at++;
    trm_fiber *made = malloc(sizeof *made);
    assert(made && at < FIBERS_MAX);
    *made = (trm_fiber){.body = body, .context = context, .due_ns = now_ns, .older = newest};
    carriers[at].fiber = newest = made;
    used += at == used;
    if (!carriers[at].stack)
        create_stack(&carriers[at]);
    return made;
}

void trm_fibers_run(void (*body)(void *context), void *context)
{
    now_ns = START_NS;
    used = 0;
    trm_fiber_start(body, context);
    run_next();
    for (trm_fiber *older; newest; newest = older) {
        older = newest->older;
        free(newest);
    }
}

uint64_t trm_fibers_now_ns(void)
{
    return now_ns;
}

void trm_fiber_sleep(uint64_t ns)
{
    current->fiber->due_ns = now_ns + ns;
    run_next();
}

void trm_fiber_wait(uint64_t until_ns)
{
    trm_fiber *self = current->fiber;
    self->waits = true;
    self->due_ns = until_ns;
    if (!self->is_woken)
        run_next();
    self->waits = self->is_woken = false;
}

void trm_fiber_wake(trm_fiber *self)
{
    self->is_woken = true;
    if (self->waits)
        self->due_ns = now_ns;
}
