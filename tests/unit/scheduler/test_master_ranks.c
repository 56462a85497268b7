/* scheduler/master: ranks that are heard and do not work, and the last ones that are left. */
#include "config.h" /* system extensions, before any header of the system */

#define RANKS_MAX 30000u

#include "tests/support/hand_master.h"

#define MINUTE_MS 60000u

/* An empty part, so that there is no file to be put into place. */
static void say_done(world *self, given *of)
{
    if (of->kind != TRM_STAGE_REDUCE) {
        say_report(self, of, TRM_OK, 10);
        return;
    }
    trm_writer body = {0};
    trm_report report = {.task = of->order.task,
                         .attempt = of->order.attempt,
                         .started_ms = self->now_ns / MS - 10,
                         .ended_ms = self->now_ns / MS};
    of->done = true;
    trm_report_encode(&report, &body);
    hear(self, of->to, TRM_WIRE_REPORT, &body);
    trm_writer_close(&body);
}

/* A second passes; the rank does all that it is given, and answers every SETUP. */
static void work(world *self, uint32_t rank)
{
    for (unsigned i = 0; i < self->count; i++)
        if (self->given[i].to == rank && !self->given[i].done && !self->given[i].cancelled)
            say_done(self, &self->given[i]);
    if (self->set_up[rank])
        say_resync(self, rank);
    self->set_up[rank] = false;
    wait_ms(self, 1000);
}

/* Ranks 0 and 1 have come; neither has been heard to say what it holds. */
static world *begin_unclaimed(void)
{
    world *self = begin(&(shape){.tasks = 4, .partitions = 4, .ranks = RANKS, .hosts = RANKS, .replicas = 1});
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < RANKS; i++)
        say_hello(self, i, 2);
    wait_ms(self, SET_UP_MS);
    return self;
}

/* SETUP does not come through, or there is no memory for it: HELLO is said again and again. */
static void others_do_the_work_of_a_rank_that_does_not_answer(void **state)
{
    world *self = begin_unclaimed();
    for (unsigned i = 0; i < MINUTE_MS / 1000 && !trm_master_is_over(self->master); i++) {
        work(self, 0);
        say_hello(self, 1, 2);
    }
    assert_true(trm_master_is_over(self->master));
    assert_false(self->failed);
    end(self);
}

/* The same when it has reduces already: they are taken back from it, and wait for it no longer. */
static void others_do_the_reduces_of_a_rank_that_does_not_answer(void **state)
{
    world *self = begin_unclaimed();
    self->spec.never_twice = true; /* else a second attempt would hide it */
    resync_all(self);
    while (!orders_of(self, TRM_STAGE_REDUCE)) {
        for (unsigned i = 0; i < self->count; i++)
            if (!self->given[i].done)
                say_report(self, &self->given[i], TRM_OK, 10);
        wait_ms(self, SET_UP_MS);
    }
    unsigned reduces = 0;
    for (unsigned i = 0; i < self->count; i++)
        reduces += self->given[i].kind == TRM_STAGE_REDUCE && self->given[i].to == 1;
    assert_true(reduces > 0);
    for (unsigned i = 0; i < MINUTE_MS / 1000 && !trm_master_is_over(self->master); i++) {
        work(self, 0);
        say_hello(self, 1, 2);
    }
    assert_true(trm_master_is_over(self->master));
    assert_false(self->failed);
    end(self);
}

static void a_job_ends_when_no_rank_answers(void **state)
{
    world *self = begin_unclaimed();
    wait_ms(self, MINUTE_MS);
    assert_true(trm_master_is_over(self->master));
    assert_int_equal(self->end.exit_code, 5);
    assert_non_null(strstr(self->end.text, "does not answer"));
    end(self);
}

static void a_rank_that_answers_late_works(void **state)
{
    world *self = begin_unclaimed();
    say_resync(self, 0);
    wait_ms(self, MINUTE_MS / 2);
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 0);
    self->dead[0] = true;
    say_resync(self, 1);
    trm_master_rank_dead(self->master, 0);
    for (unsigned i = 0; i < 10 && !trm_master_is_over(self->master); i++)
        work(self, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->end.exit_code, 0);
    end(self);
}

/* It is heard, and nothing can be sent to it: so it is with a link that is broken one way. */
static void others_do_the_work_of_a_rank_that_takes_no_frames(void **state)
{
    world *self = begin_unclaimed();
    self->spec.never_twice = true;
    resync_all(self);
    self->full = 2;
    for (unsigned i = 0; i < MINUTE_MS / 1000 && !trm_master_is_over(self->master); i++)
        work(self, 0);
    assert_true(trm_master_is_over(self->master));
    end(self);
}

/* What a rank does that says for long to have nothing to do was told to it again before. */
static void others_do_what_a_rank_loses_each_time(void **state)
{
    world *self = begin_unclaimed();
    self->spec.never_twice = true; /* else a second attempt would hide it */
    resync_all(self);
    self->dead[1] = true; /* it says what is said here */
    for (unsigned i = 0; i < MINUTE_MS / 1000 && !trm_master_is_over(self->master); i++) {
        work(self, 0);
        for (unsigned pulses = 0; pulses < 5; pulses++)
            say_pulse_of(self, 1, &(trm_pulse){0});
        if (self->set_up[1])
            say_resync(self, 1);
        self->set_up[1] = false;
    }
    assert_true(trm_master_is_over(self->master));
    assert_false(self->failed);
    end(self);
}

/* All maps are done, and both ranks wait for inputs of reduces for 40 s; `bytes`: that come each pulse. */
static unsigned told_while_waiting(uint64_t bytes)
{
    world *self = begin_unclaimed();
    resync_all(self);
    while (!orders_of(self, TRM_STAGE_REDUCE)) {
        for (unsigned i = 0; i < self->count; i++)
            if (!self->given[i].done)
                say_report(self, &self->given[i], TRM_OK, 10);
        wait_ms(self, 100);
    }
    unsigned told = self->told;
    trm_pulse pulse = {.queued = 1};
    for (unsigned i = 0; i < 40000 / TRM_PULSE_MS; i++) {
        pulse.fetched_bytes += bytes;
        for (uint32_t rank = 0; rank < RANKS; rank++)
            say_pulse_of(self, rank, &pulse);
        self->dead[0] = self->dead[1] = true; /* they say what is said here */
        wait_ms(self, TRM_PULSE_MS);
    }
    told = self->told - told;
    end(self);
    return told;
}

static void who_is_told_again_where_outputs_are_gets_none(void **state)
{
    assert_int_equal(told_while_waiting(1000), 0);
    assert_in_range(told_while_waiting(0), 2 * 4, 2 * 2 * 4); /* after 10 s, and 20 s later */
}

/* How many maps were last ordered there. */
static unsigned maps_at(world *self, uint32_t rank)
{
    unsigned count = 0;
    for (uint32_t task = 0; task < 4; task++)
        count += order_of(self, TRM_STAGE_MAP, task)->to == rank;
    return count;
}

static void say_gone(world *self, uint32_t from, uint32_t rank)
{
    trm_writer body = {0};
    trm_put_u32(&body, rank);
    hear(self, from, TRM_WIRE_GONE, &body);
    trm_writer_close(&body);
}

/* What another rank of its host says is believed when the rank is silent, and not while it is heard. */
static void a_rank_that_is_said_to_be_gone(void **state)
{
    for (unsigned said = 0; said < 2; said++) {
        world *self = begin_with_ranks(4, 1, false, (uint32_t[]){2, 2});
        self->spec.never_twice = true;
        unsigned maps = maps_at(self, 1);
        assert_in_range(maps, 1, 3);
        if (said) {
            say_gone(self, 0, 1);
            say_gone(self, 0, RANKS); /* there is none */
            say_gone(self, 0, 0);     /* which says so itself */
        }
        wait_ms(self, 5000);
        assert_int_equal(maps_at(self, 1), maps);
        self->dead[1] = true;
        wait_ms(self, 2000);
        assert_int_equal(maps_at(self, 1), said ? 0 : maps);
        end(self);
    }
}

static size_t setup_bytes;

static bool measure_setup(uint32_t to, uint8_t type, trm_reader body)
{
    if (type == TRM_WIRE_SETUP && to == 0)
        setup_bytes = trm_reader_left(&body);
    return true;
}

/* Each rank has its own host. Only the first `registered` have come. */
static world *begin_large(uint32_t ranks, uint32_t registered)
{
    world *self = begin(&(shape){.tasks = 4, .ranks = ranks, .hosts = ranks, .replicas = 1});
    self->takes = measure_setup;
    self->spec.never_twice = true;
    for (uint32_t i = registered; i < ranks; i++)
        self->dead[i] = true;
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < registered; i++)
        say_hello(self, i, 1);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    return self;
}

static void setup_does_not_grow_with_the_ranks(void **state)
{
    end(begin_large(200, 200));
    size_t of_few = setup_bytes;
    end(begin_large(2000, 2000));
    assert_true(of_few && setup_bytes == of_few);
}

/* A heartbeat is due every 1.5 s. */
static void timeouts_stretch_with_the_heartbeats(void **state)
{
    world *self = begin_large(RANKS_MAX, 3);
    self->dead[1] = self->dead[2] = true;
    say_gone(self, 0, 1);
    for (uint32_t rank = 1; rank <= 2; rank++) { /* after five heartbeats, and after ten */
        wait_ms(self, 6500);
        assert_true(trm_master_rank_lives(self->master, rank));
        wait_ms(self, 1400);
        assert_false(trm_master_rank_lives(self->master, rank));
    }
    end(self);
}

static void a_new_leader_of_many_ranks_waits_longer_for_their_tasks(void **state)
{
    world *self = begin_large(RANKS_MAX, 3);
    follow(self);
    self->count = 0;
    self->dead[1] = self->dead[2] = true;
    wait_ms(self, SET_UP_MS);
    say_hello(self, 0, 1);
    wait_ms(self, SET_UP_MS);
    say_resync(self, 0);
    wait_ms(self, 3000);
    assert_int_equal(self->count, 0);
    wait_ms(self, 1000);
    assert_int_not_equal(self->count, 0);
    end(self);
}

/* It was leaving when another master began, and says nothing but that: what it has made is made again. */
static void a_rank_that_comes_only_to_leave_has_left(void **state)
{
    trm_writer nothing = {0};
    world *self = begin_with_ranks(4, 1, false, (uint32_t[]){1, 1});
    for (unsigned i = 0; i < 4; i++)
        say_report(self, &self->given[i], TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    follow(self);
    unsigned before = self->count;
    wait_ms(self, SET_UP_MS);
    say_hello(self, 0, 1);
    hear(self, 1, TRM_WIRE_BYE, &nothing);
    self->dead[1] = true;
    wait_ms(self, SET_UP_MS);
    say_resync(self, 0);
    wait_ms(self, 1000);
    unsigned again = 0;
    for (unsigned i = before; i < self->count; i++)
        again += self->given[i].kind == TRM_STAGE_MAP;
    assert_int_equal(again, 2);
    end(self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(others_do_the_work_of_a_rank_that_does_not_answer),
        cmocka_unit_test(others_do_the_reduces_of_a_rank_that_does_not_answer),
        cmocka_unit_test(a_job_ends_when_no_rank_answers),
        cmocka_unit_test(a_rank_that_answers_late_works),
        cmocka_unit_test(others_do_the_work_of_a_rank_that_takes_no_frames),
        cmocka_unit_test(others_do_what_a_rank_loses_each_time),
        cmocka_unit_test(who_is_told_again_where_outputs_are_gets_none),
        cmocka_unit_test(setup_does_not_grow_with_the_ranks),
        cmocka_unit_test(timeouts_stretch_with_the_heartbeats),
        cmocka_unit_test(a_new_leader_of_many_ranks_waits_longer_for_their_tasks),
        cmocka_unit_test(a_rank_that_is_said_to_be_gone),
        cmocka_unit_test(a_rank_that_comes_only_to_leave_has_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
