/* runtime/os/parallel: every call once, the first failure, on several threads. */
#include "runtime/os/parallel.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#define COUNT 5000u

typedef struct seen {
    uint8_t calls[COUNT];
    uint32_t bad, worse; /* fail, and `bad` is slow; COUNT: none */
    uint32_t waiting;    /* calls that wait for another thread's */
} seen;

static trm_status note(void *context, uint32_t index, trm_err *err)
{
    seen *self = context;
    __atomic_fetch_add(&self->calls[index], 1, __ATOMIC_RELAXED);
    if (index == self->bad)
        usleep(20000);
    if (index == self->bad || index == self->worse)
        return trm_err_set(err, TRM_EINPUT, "%u", index);
    return TRM_OK;
}

static void each_is_called_once(void **state)
{
    static const uint32_t counts[] = {0, 1, 10, COUNT};
    for (unsigned i = 0; i < 4; i++) {
        seen self = {.bad = COUNT, .worse = COUNT};
        trm_err err;
        assert_int_equal(trm_parallel(counts[i], note, &self, &err), TRM_OK);
        for (uint32_t at = 0; at < COUNT; at++)
            assert_int_equal(self.calls[at], at < counts[i]);
    }
}

static void the_first_failure_is_said(void **state)
{
    seen self = {.bad = 700, .worse = 703};
    trm_err err;
    assert_int_equal(trm_parallel(COUNT, note, &self, &err), TRM_EINPUT);
    assert_string_equal(err.text, "700");
}

/* Returns when another call is on its way, too: on one thread that would be never. */
static trm_status meet(void *context, uint32_t index, trm_err *err)
{
    seen *self = context;
    __atomic_fetch_add(&self->waiting, 1, __ATOMIC_SEQ_CST);
    while (__atomic_load_n(&self->waiting, __ATOMIC_SEQ_CST) < 2)
        usleep(1000);
    return TRM_OK;
}

static void calls_wait_together(void **state)
{
    seen self = {.waiting = 0};
    trm_err err;
    assert_int_equal(trm_parallel(COUNT, meet, &self, &err), TRM_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_is_called_once),
        cmocka_unit_test(the_first_failure_is_said),
        cmocka_unit_test(calls_wait_together),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
