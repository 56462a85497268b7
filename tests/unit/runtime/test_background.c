/* The pool that file operations run in: everything that is submitted runs once, whoever waits for it. */
#include "runtime/os/background.h"

#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define WORKS 1000u

static atomic_uint ran, destroyed, destroyed_here; /* … by the thread that submits */
static pthread_t submitter;

typedef struct counted {
    trm_work work;
    unsigned value;
    atomic_bool *gate; /* NULL: it does not wait */
} counted;

static void run(trm_work *work)
{
    counted *self = (counted *)work;
    while (self->gate && !atomic_load(self->gate))
        poll(NULL, 0, 1);
    self->value++;
    atomic_fetch_add(&ran, 1);
}

static void destroy(trm_work *work)
{
    atomic_fetch_add(&destroyed_here, pthread_equal(pthread_self(), submitter) != 0);
    atomic_fetch_add(&destroyed, 1);
    free(work);
}

static counted *make(atomic_bool *gate)
{
    counted *self = calloc(1, sizeof *self);
    self->work = (trm_work){.run = run, .destroy = destroy};
    self->gate = gate;
    return self;
}

static void begin(void)
{
    atomic_store(&ran, 0);
    atomic_store(&destroyed, 0);
    atomic_store(&destroyed_here, 0);
    submitter = pthread_self();
}

static void wait_for(trm_background *pool, const trm_work *work)
{
    while (!trm_work_is_done(work)) {
        struct pollfd fd = {.fd = trm_background_fd(pool), .events = POLLIN};
        assert_int_equal(poll(&fd, 1, 60000), 1);
        trm_background_woken(pool);
    }
}

static void test_all_run_once(void **state)
{
    trm_err err;
    trm_background *pool;
    counted *work[WORKS];
    begin();
    assert_int_equal(trm_background_create(&pool, &err), TRM_OK);
    for (unsigned i = 0; i < WORKS; i++) {
        work[i] = make(NULL);
        trm_background_submit(pool, &work[i]->work);
    }
    for (unsigned i = 0; i < WORKS; i++) {
        wait_for(pool, &work[i]->work);
        assert_int_equal(work[i]->value, 1);
        destroy(&work[i]->work);
    }
    trm_background_destroy(pool, 60000);
    assert_int_equal(atomic_load(&ran), WORKS);
}

/* One that hangs does not hold up another, and may be let go of. */
static void test_side_by_side(void **state)
{
    trm_err err;
    trm_background *pool;
    atomic_bool gate = false;
    begin();
    assert_int_equal(trm_background_create(&pool, &err), TRM_OK);
    assert_true(trm_background_is_idle(pool));
    for (unsigned i = 0; i + 1 < TRM_BACKGROUND_THREADS_MAX; i++) {
        counted *slow = make(&gate);
        trm_background_submit(pool, &slow->work);
        trm_work_detach(&slow->work);
    }
    counted *quick = make(NULL);
    trm_background_submit(pool, &quick->work);
    wait_for(pool, &quick->work);
    assert_int_equal(atomic_load(&ran), 1);
    trm_work_detach(&quick->work); /* done already; but it may have a file to close */
    while (!atomic_load(&destroyed))
        poll(NULL, 0, 1);
    assert_false(trm_background_is_idle(pool)); /* nothing waits, and the others are being run */
    atomic_store(&gate, true);
    while (!trm_background_is_idle(pool))
        poll(NULL, 0, 1);
    assert_int_equal(atomic_load(&destroyed), TRM_BACKGROUND_THREADS_MAX);
    trm_background_destroy(pool, 60000);
    assert_int_equal(atomic_load(&destroyed_here), 0);
    assert_int_equal(atomic_load(&ran), TRM_BACKGROUND_THREADS_MAX);
    assert_int_equal(atomic_load(&destroyed), TRM_BACKGROUND_THREADS_MAX);
}

/* What is waiting when the pool ends is run all the same: the last lines of a record, for one. */
static void test_end_runs_what_waits(void **state)
{
    trm_err err;
    trm_background *pool;
    begin();
    assert_int_equal(trm_background_create(&pool, &err), TRM_OK);
    for (unsigned i = 0; i < WORKS; i++) {
        counted *work = make(NULL);
        trm_background_submit(pool, &work->work);
        trm_work_detach(&work->work);
    }
    trm_background_destroy(pool, 60000);
    assert_int_equal(atomic_load(&ran), WORKS);
    assert_int_equal(atomic_load(&destroyed), WORKS);
}

/* One after another, though there are threads for all of them. */
typedef struct ordered {
    trm_work work;
    unsigned number, *next;
} ordered;

static void run_ordered(trm_work *work)
{
    ordered *self = (ordered *)work;
    poll(NULL, 0, self->number % 7 == 0); /* gives others the chance to be early */
    assert_int_equal(*self->next, self->number);
    ++*self->next;
}

static void test_in_order(void **state)
{
    trm_err err;
    trm_background *pool;
    unsigned next = 0;
    trm_work *last = NULL;
    assert_int_equal(trm_background_create(&pool, &err), TRM_OK);
    for (unsigned i = 0; i < WORKS; i++) {
        ordered *now = calloc(1, sizeof *now);
        *now = (ordered){.work = {.run = run_ordered, .destroy = destroy}, .number = i, .next = &next};
        trm_background_submit_after(pool, &now->work, last);
        trm_work_detach(last);
        last = &now->work;
    }
    trm_work_detach(last);
    trm_background_destroy(pool, 60000);
    assert_int_equal(next, WORKS);
}

static uint64_t delay_ns(void *context)
{
    uint64_t *next = context;
    return *next += 10;
}

static void test_stepped(void **state)
{
    trm_err err;
    trm_background *pool;
    uint64_t next = 0, wake_ns = UINT64_MAX;
    begin();
    assert_int_equal(trm_background_create_stepped(&pool, delay_ns, &next, &err), TRM_OK);
    counted *first = make(NULL), *second = make(NULL);
    trm_background_submit(pool, &first->work);
    trm_background_submit(pool, &second->work);
    assert_false(trm_background_is_idle(pool));
    assert_false(trm_background_turn(pool, 100, &wake_ns));
    assert_int_equal(wake_ns, 110);
    assert_true(trm_background_turn(pool, 110, &wake_ns));
    assert_true(trm_work_is_done(&first->work));
    assert_false(trm_work_is_done(&second->work));
    assert_false(trm_background_is_idle(pool));
    trm_work_detach(&first->work);
    trm_work_detach(&second->work);
    trm_background_destroy(pool, 0);
    assert_int_equal(atomic_load(&ran), 2);
    assert_int_equal(atomic_load(&destroyed), 2);
}

static void test_without_a_pool(void **state)
{
    begin();
    counted *work = make(NULL);
    trm_background_submit(NULL, &work->work);
    assert_true(trm_work_is_done(&work->work));
    trm_work_detach(&work->work);
    assert_int_equal(atomic_load(&destroyed), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_run_once),
        cmocka_unit_test(test_side_by_side),
        cmocka_unit_test(test_end_runs_what_waits),
        cmocka_unit_test(test_in_order),
        cmocka_unit_test(test_stepped),
        cmocka_unit_test(test_without_a_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
