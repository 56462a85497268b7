/* scheduler/master, driven by hand: what comes a second time. Tasks that two ranks run, whichever ends first
 * and however; reports that are told again, also while the log is full. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/exit_code.h"
#include "tests/support/hand_master.h"

#define TASK_MS 100u

/* ---- Two attempts of a task ---------------------------------------------------------------------------- */

/* Rank 0 takes long with map 0, and all else is done: rank 1 runs it, too. */
static world *begin_twice(given *both[2])
{
    world *self = begin_with_ranks(6, 1, false, (uint32_t[]){1, 1});
    self->runs[0] = self->runs[1] = 1;
    wait_ms(self, TASK_MS);
    for (unsigned i = 0; i < 1000 && order_of(self, TRM_STAGE_MAP, 0)->to == 0; i++, wait_ms(self, TASK_MS))
        for (unsigned at = 0; at < self->count; at++)
            if (self->given[at].number && !self->given[at].done)
                say_report(self, &self->given[at], TRM_OK, TASK_MS);
    both[1] = order_of(self, TRM_STAGE_MAP, 0);
    for (both[0] = self->given; both[0]->number; both[0]++)
        ;
    assert_ptr_not_equal(both[0], both[1]);
    assert_false(both[0]->cancelled);
    return self;
}

static const trm_table_task *map_0(const world *self)
{
    const trm_table_job *job = self->replica.table.jobs[0];
    for (uint32_t i = 0; i < job->tasks; i++)
        if (trm_stages_has(&job->stages, i, TRM_STAGE_MAP))
            return &job->task[i];
    return NULL;
}

/* Only a success decides of the task. */
static void one_of_two_ends(void **state)
{
    static const trm_status statuses[] = {TRM_OK,    TRM_EKERNEL, TRM_ETIMEOUT, TRM_ENOSPACE, TRM_EIO,
                                          TRM_ELOST, TRM_EPEER,   TRM_AGAIN,    TRM_EFENCED};
    for (unsigned i = 0; i < 2 * sizeof statuses / sizeof statuses[0]; i++) {
        given *both[2], *ended, *other;
        bool done = statuses[i / 2] == TRM_OK;
        world *self = begin_twice(both);
        ended = both[i % 2];
        other = both[!(i % 2)];
        unsigned before = self->count;
        say_report(self, ended, statuses[i / 2], TASK_MS);
        wait_ms(self, PAUSE_MS);
        assert_int_equal(other->cancelled, done);
        assert_true(ended->forgotten);
        assert_int_equal(map_0(self)->failures, 0);
        assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), done);
        assert_int_equal(self->count - before, done);
        say_report(self, other, TRM_OK, TASK_MS); /* also if that has crossed its CANCEL */
        wait_ms(self, PAUSE_MS);
        assert_true(other->forgotten);
        assert_int_equal(map_0(self)->attempt, (done ? ended : other)->order.attempt);
        assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 1);
        end(self);
    }
}

/* One dies of a record, the other has done the task before it is told to end: nothing is looked for then, nor
 * when the task is run again because its run is lost. */
static void what_one_has_done_is_not_searched(void **state)
{
    given *both[2];
    world *self = begin_twice(both);
    self->spec.skips_max = 1;
    say_report(self, both[0], TRM_EKERNEL, TASK_MS);
    say_report(self, both[1], TRM_OK, TASK_MS);
    wait_ms(self, PAUSE_MS);
    assert_true(both[0]->forgotten && both[1]->forgotten);
    assert_int_equal(map_0(self)->attempt, both[1]->order.attempt);
    given *reduce = order_of(self, TRM_STAGE_REDUCE, 0), *last = order_of(self, TRM_STAGE_MAP, 0);
    assert_non_null(reduce);
    say_lost(self, reduce->to, &self->outputs[both[0]->order.task]);
    wait_ms(self, PAUSE_MS);
    assert_ptr_not_equal(order_of(self, TRM_STAGE_MAP, 0), last);
    assert_false(order_of(self, TRM_STAGE_MAP, 0)->order.probe);
    end(self);
}

/* How long it takes until something more is ordered. */
static uint64_t next_order_ms(world *self)
{
    uint64_t since_ns = self->now_ns;
    for (unsigned before = self->count; self->count == before;)
        wait_ms(self, TASK_MS);
    return (self->now_ns - since_ns) / MS;
}

/* Map 0 never ends, wherever it runs. It is tried again for ever: soon at first, then each attempt has twice
 * the time of the one before, as it may be one that takes long. */
static void expect_longer_each_time(world *self, unsigned soon)
{
    uint64_t before_ms = 0;
    for (unsigned i = 0; i < soon; i++)
        assert_true((before_ms = next_order_ms(self)) < 20000);
    for (unsigned i = 0; i < 4; i++) {
        uint64_t ms = next_order_ms(self);
        assert_true(ms > before_ms * 3 / 2 && ms < before_ms * 3);
        before_ms = ms;
    }
    end(self);
}

static void what_hangs_everywhere_has_longer_each_time(void **state)
{
    given *both[2];
    expect_longer_each_time(begin_twice(both), 4);
}

/* ---- Told again ---------------------------------------------------------------------------------------- */

/* A rank keeps what it has reported until the log has it, however often it has told it. */
static void nothing_is_forgotten_before_the_log_has_it(void **state)
{
    static const trm_status statuses[] = {TRM_OK, TRM_EKERNEL, TRM_ENOSPACE};
    for (unsigned i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        world *self = begin_with_ranks(2, 1, false, (uint32_t[]){1, 1});
        given *one = order_of(self, TRM_STAGE_MAP, 0);
        for (unsigned full = 0; full < 2; full++) { /* the second time as the first */
            trm_log_disk_set_full(self->disk, true);
            for (unsigned times = 0; times < 3; times++, wait_ms(self, PAUSE_MS))
                say_report(self, one, statuses[i], TASK_MS);
            assert_false(one->forgotten);
            trm_log_disk_set_full(self->disk, false);
            wait_ms(self, 5000);
            assert_true(one->forgotten);
            assert_int_equal(map_0(self)->failures, statuses[i] == TRM_OK ? 0 : full + 1);
            one = full || statuses[i] != TRM_OK ? order_of(self, TRM_STAGE_MAP, 0)
                                                : order_of(self, TRM_STAGE_MAP, 1);
        }
        end(self);
    }
}

/* The failure with which a search for a bad record has begun is all that the next master would know of it. */
static void a_failure_is_kept_while_its_record_is_looked_for(void **state)
{
    world *self = begin_shaped(&(shape){.tasks = 2, .partitions = 1, .ranks = 2, .hosts = 1, .replicas = 1},
                               (uint32_t[]){1, 1});
    self->spec.skips_max = 1;
    given *first = order_of(self, TRM_STAGE_MAP, 0), *trial;
    say_report(self, first, TRM_EKERNEL, TASK_MS);
    wait_ms(self, PAUSE_MS);
    for (unsigned trials = 0; trials < 2; trials++) { /* of the record alone, and of none */
        trial = order_of(self, TRM_STAGE_MAP, 0);
        assert_true(trial->order.probe && !trial->done);
        say_report(self, first, TRM_EKERNEL, TASK_MS);
        wait_ms(self, PAUSE_MS);
        assert_false(first->forgotten);
        trial->as_probe = true;
        say_report(self, trial, trials ? TRM_OK : TRM_EKERNEL, TASK_MS);
        wait_ms(self, PAUSE_MS);
    }
    assert_true(first->forgotten);
    assert_int_equal(order_of(self, TRM_STAGE_MAP, 0)->order.skips_count, 1);
    end(self);
}

/* Each SETUP is answered. What a rank runs under the next master is one attempt, however it ends. */
static void what_is_held_is_held_once(void **state)
{
    static const trm_status statuses[] = {TRM_OK, TRM_EKERNEL, TRM_ENOSPACE, TRM_EPEER, TRM_AGAIN};
    for (unsigned i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        world *self = begin_with_ranks(1, 1, false, (uint32_t[]){1, 1});
        self->spec.never_twice = true;
        given *one = order_of(self, TRM_STAGE_MAP, 0);
        follow(self);
        wait_ms(self, SET_UP_MS);
        for (uint32_t from = 0; from < self->ranks; from++)
            say_hello(self, from, 1);
        wait_ms(self, SET_UP_MS);
        for (uint32_t from = 0; from < 2 * self->ranks; from++)
            say_holds(self, from / 2, from / 2 == one->to ? &one->order : NULL);
        unsigned before = self->count;
        wait_ms(self, PAUSE_MS);
        assert_int_equal(self->count, before);
        say_report(self, one, statuses[i], TASK_MS);
        wait_ms(self, PAUSE_MS);
        assert_int_equal(self->count, before + 1);
        assert_true(one->forgotten && !one->cancelled);
        end(self);
    }
}

/* Its last frames may come after the news of its death; its report is taken. */
static void nothing_that_comes_late_brings_the_dead_back(void **state)
{
    for (unsigned type = 0; type < 6; type++) {
        world *self = begin_with_ranks(6, 1, false, (uint32_t[]){1, 1});
        given *one = order_of(self, TRM_STAGE_MAP, 0);
        uint32_t dead = one->to;
        self->dead[dead] = true;
        trm_master_rank_dead(self->master, dead);
        if (type == 0)
            say_hello(self, dead, 1);
        else if (type == 1)
            say_pulse(self, dead);
        else if (type == 2)
            say_holds(self, dead, &one->order);
        else if (type == 3)
            say_lost(self, dead, &(trm_output_at){.task = one->order.task});
        else
            say_report(self, one, type == 4 ? TRM_OK : TRM_EKERNEL, TASK_MS);
        assert_false(trm_master_rank_lives(self->master, dead));
        for (unsigned at = 0; !orders_of(self, TRM_STAGE_REDUCE); at++, wait_ms(self, PAUSE_MS)) {
            assert_true(at < self->count);
            if (self->given[at].to != dead)
                say_report(self, &self->given[at], TRM_OK, TASK_MS);
        }
        assert_int_not_equal(order_of(self, TRM_STAGE_REDUCE, 0)->to, dead);
        end(self);
    }
}

/* There was no room for the second one when the answer to the first came: that is none to the second. */
static void each_setup_wants_its_answer(void **state)
{
    world *self = begin_with_ranks(1, 1, false, (uint32_t[]){1, 1});
    self->full = 1 + 1;
    say_hello(self, 1, 1);
    wait_ms(self, 10);
    say_resync(self, 1);
    self->full = 0;
    for (unsigned times = 0; times < 3; times++) {
        self->set_up[1] = false;
        wait_ms(self, 6000);
        assert_true(self->set_up[1]);
    }
    say_resync(self, 1);
    self->set_up[1] = false;
    wait_ms(self, 20000);
    assert_false(self->set_up[1]);
    end(self);
}

/* ---- The end ------------------------------------------------------------------------------------------- */

/* Whatever is said when a job has ended: how it has stays as it was. */
static void a_job_ends_once(void **state)
{
    static const uint32_t exit_codes[] = {TRM_EXIT_DONE, TRM_EXIT_FAILED, TRM_EXIT_INTERRUPTED};
    for (unsigned i = 0; i < 3 * 3; i++) {
        trm_end how;
        trm_writer nothing = {0};
        world *self = begin_with_ranks(1, 0, false, (uint32_t[]){1, 1});
        given *one = order_of(self, TRM_STAGE_MAP, 0);
        if (i / 3 == 2)
            trm_master_interrupt(self->master, "stopped");
        else
            say_report(self, one, i / 3 ? TRM_EREFUSED : TRM_OK, TASK_MS);
        wait_ms(self, 1000);
        assert_int_equal(self->end.exit_code, exit_codes[i / 3]);
        if (i % 3 == 0)
            trm_master_interrupt(self->master, "stopped again");
        else if (i % 3 == 1)
            say_report(self, one, i / 3 ? TRM_OK : TRM_EREFUSED, TASK_MS);
        else
            trm_master_rank_dead(self->master, 0);
        wait_ms(self, 1000);
        for (uint32_t from = 0; from < self->ranks; from++)
            hear(self, from, TRM_WIRE_BYE, &nothing);
        wait_ms(self, 1000);
        assert_true(trm_master_ended(self->master, &how));
        assert_int_equal(how.exit_code, exit_codes[i / 3]);
        end(self);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_of_two_ends),
        cmocka_unit_test(what_one_has_done_is_not_searched),
        cmocka_unit_test(what_hangs_everywhere_has_longer_each_time),
        cmocka_unit_test(what_is_held_is_held_once),
        cmocka_unit_test(each_setup_wants_its_answer),
        cmocka_unit_test(nothing_that_comes_late_brings_the_dead_back),
        cmocka_unit_test(nothing_is_forgotten_before_the_log_has_it),
        cmocka_unit_test(a_failure_is_kept_while_its_record_is_looked_for),
        cmocka_unit_test(a_job_ends_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
