/* scheduler/master_deadline: what a master begins, and when it ends the job, if the time of the launch ends.
 */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/hand_master.h"

#define END_S 20u /* the launch ends its job so long before the limit */

/* Two ranks with an executor each. */
static world *begin_limited(uint32_t tasks, uint64_t task_time_s, bool full_time)
{
    world *self = begin_with_ranks(tasks, 2, false, (uint32_t[]){1, 1});
    self->spec.deadline_ns = self->now_ns + (END_S + task_time_s) * TRM_NS_PER_S;
    self->spec.has_full_time = full_time;
    return self;
}

/* The oldest order of the rank that is not done; NULL: it has nothing to do. */
static given *oldest_of(world *self, uint32_t rank)
{
    for (unsigned i = 0; i < self->count; i++)
        if (self->given[i].to == rank && !self->given[i].done)
            return &self->given[i];
    return NULL;
}

static bool says(const world *self, const char *text)
{
    return strstr(self->end.text, text) != NULL;
}

/* Each takes 10 s of the 25: two rounds, though a third one waits for an executor after the first. */
static void what_cannot_end_in_time_is_not_begun(void **state)
{
    world *self = begin_limited(20, 25, true);
    for (unsigned round = 0; round < 2; round++) {
        assert_int_equal(orders_of(self, TRM_STAGE_MAP), 4);
        wait_ms(self, 10000);
        for (uint32_t rank = 0; rank < RANKS; rank++)
            say_report(self, oldest_of(self, rank), TRM_OK, 10000);
        assert_false(trm_master_is_over(self->master));
    }
    wait_ms(self, 1000);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 4);
    assert_true(trm_master_is_over(self->master));
    assert_int_equal(self->end.exit_code, 4);
    assert_true(self->keeps_runs);
    assert_true(says(self, "stopped 25 s before the time limit (20 s are reserved for shutdown): another map "
                           "task takes about 10 s and would be cut off; run the same command"));
    end(self);
}

/* What runs is waited for, until the limit: what is done then counts. */
static void what_runs_is_waited_for(void **state)
{
    world *self = begin_limited(3, 25, true);
    wait_ms(self, 20000);
    say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_OK, 20000);
    wait_ms(self, 4000);
    assert_false(trm_master_is_over(self->master));
    wait_ms(self, 2000);
    assert_true(trm_master_is_over(self->master));
    assert_int_equal(self->end.exit_code, 4);
    assert_true(says(self, "shortly before the time limit"));
    end(self);
}

/* Nothing is known of how long tasks take: they are begun. */
static void a_launch_with_little_time_begins_tasks(void **state)
{
    world *self = begin_limited(20, 1, false);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 4);
    wait_ms(self, 2000);
    assert_int_equal(self->end.exit_code, 4);
    end(self);
}

/* Each launch would be the same, and a batch system would requeue the job for ever. */
static void tasks_that_never_end_in_time_fail_the_job(void **state)
{
    world *self = begin_limited(20, 3, true);
    wait_ms(self, 4000);
    assert_int_equal(self->end.exit_code, 1);
    assert_true(says(self, "no task finished before the time limit, and map task "));
    assert_true(says(self, "--split-size"));
    end(self);
}

/* The next launch gets further, with saved states or with restart files. */
static void tasks_that_save_themselves_do_not_fail_the_job(void **state)
{
    for (unsigned is_restartable = 0; is_restartable < 2; is_restartable++) {
        world *self = begin_limited(20, 3, true);
        self->spec.is_restartable = is_restartable;
        self->has_saved = !is_restartable;
        self->runs[0] = 1;
        wait_ms(self, 4000);
        assert_int_equal(self->end.exit_code, 4);
        end(self);
    }
}

/* These ranks never answer that their executors have ended. */
static void exit_handlers_get_half_of_the_time_that_is_left(void **state)
{
    world *self = begin_with_ranks(2, 0, false, (uint32_t[]){1, 1});
    self->spec.deadline_ns = self->now_ns + (END_S + 10) * TRM_NS_PER_S;
    self->submission.metadata.has_user_code = true;
    for (uint32_t task = 0; task < 2; task++)
        say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, 4500);
    assert_false(trm_master_is_over(self->master));
    wait_ms(self, 1000);
    assert_int_equal(self->end.exit_code, 0);
    end(self);
}

/* Samples are kept like any other run: the next launch takes those that are missing. Some wait, or the last
 * ones run, when the time ends. */
static void samples_go_on_in_the_next_launch(void **state)
{
    static const struct {
        uint32_t partitions; /* and samples */
        uint64_t task_ms;
    } cases[] = {{8, 10000}, {4, 20000}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        world *self = begin_with_ranks(20, cases[i].partitions, true, (uint32_t[]){1, 1});
        uint32_t done = 0;
        self->spec.deadline_ns = self->now_ns + (END_S + 25) * TRM_NS_PER_S;
        self->spec.has_full_time = true;
        while (!trm_master_is_over(self->master)) {
            wait_ms(self, cases[i].task_ms);
            for (uint32_t rank = 0; rank < RANKS && !trm_master_is_over(self->master); rank++, done++)
                say_report(self, oldest_of(self, rank), TRM_OK, cases[i].task_ms);
        }
        assert_int_equal(self->end.exit_code, 4);
        assert_true(self->keeps_runs && done < cases[i].partitions);
        self->spec.deadline_ns = 0;
        launch_again(self, 1);
        for (uint32_t left = cases[i].partitions - done; left > 0; left--, wait_ms(self, SET_UP_MS))
            say_report(self, oldest_of(self, 0) ? oldest_of(self, 0) : oldest_of(self, 1), TRM_OK, 1);
        assert_int_equal(orders_of(self, TRM_STAGE_SAMPLE), cases[i].partitions - done);
        assert_int_equal(orders_of(self, TRM_STAGE_SPLIT), 1);
        end(self);
    }
}

/* It has the limit from its own rank, and does not know what was done before it led. */
static void a_master_that_follows_ends_in_time(void **state)
{
    world *self = begin_limited(20, 5, true);
    follow(self);
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < RANKS; i++)
        say_hello(self, i, 1);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    assert_false(trm_master_is_over(self->master));
    wait_ms(self, 5000);
    assert_int_equal(self->end.exit_code, 4);
    end(self);
}

/* One task took long, all others do not: whoever was left idle for it works again. */
static void an_estimate_that_falls_puts_idle_ranks_to_work(void **state)
{
    world *self = begin_with_ranks(60, 2, false, (uint32_t[]){1, 8});
    self->spec.deadline_ns = self->now_ns + (END_S + 30) * TRM_NS_PER_S;
    wait_ms(self, 20000);
    for (given *at; (at = oldest_of(self, 0)); wait_ms(self, 100))
        say_report(self, at, TRM_OK, 20000);
    for (unsigned i = 0; i < 12; i++, wait_ms(self, 100))
        say_report(self, oldest_of(self, 1), TRM_OK, 10);
    assert_non_null(oldest_of(self, 0));
    end(self);
}

/* A job of two sources: maps of the first take 10 s, of which there are 5, those of the second take none.
 * What was given out has ended at once. */
static void a_stage_that_is_late_does_not_end_the_others(void **state)
{
    world *self =
        begin(&(shape){.tasks = 26, .partitions = 2, .ranks = RANKS, .hosts = RANKS, .replicas = 1});
    sim_two_sources(&self->submission.stages, 6);
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < RANKS; i++)
        say_hello(self, i, 1);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    self->spec.deadline_ns = self->now_ns + (END_S + 15) * TRM_NS_PER_S;
    assert_int_equal(self->count, 8); /* two of each stage for each rank */
    wait_ms(self, 10000);
    for (unsigned i = 0; i < 8; i++)
        say_report(self, &self->given[i], TRM_OK, self->given[i].number < 6 ? 10000 : 10);
    wait_ms(self, SET_UP_MS);
    assert_false(trm_master_is_over(self->master));
    for (given *at; !trm_master_is_over(self->master); wait_ms(self, 10))
        for (uint32_t rank = 0; rank < RANKS; rank++)
            if ((at = oldest_of(self, rank)))
                say_report(self, at, TRM_OK, 10);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 24);
    assert_true(says(self, "another map task takes about 10 s"));
    end(self);
}

/* Reduces have been ordered, and the map whose run is lost takes longer than there is time: those that wait
 * for it keep nothing going, and one that has begun does. */
static void reduces_without_input_do_not_wait_for_the_limit(void **state)
{
    for (unsigned begun = 0; begun < 2; begun++) {
        world *self = begin_limited(2, 1000, true);
        self->spec.never_twice = true;
        wait_ms(self, 600000);
        for (uint32_t task = 0; task < 2; task++)
            say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 600000);
        wait_ms(self, 1000);
        assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 2);
        self->runs[0] = begun;
        wait_ms(self, 1000);
        say_lost(self, 1, &self->outputs[0]);
        wait_ms(self, 1000);
        assert_int_equal(trm_master_is_over(self->master), !begun);
        if (begun)
            say_report(self, oldest_of(self, 0), TRM_ELOST, 3000);
        wait_ms(self, 1000);
        assert_true(trm_master_is_over(self->master));
        assert_int_equal(self->end.exit_code, 4);
        assert_int_equal(orders_of(self, TRM_STAGE_MAP), 2);
        end(self);
    }
}

/* In steps of half a second. */
static void wait_minutes(world *self, unsigned minutes)
{
    for (unsigned i = 0; i < minutes * 120; i++, self->now_ns += 490 * MS)
        wait_ms(self, 10);
}

/* One that takes as long as all others, hours, is not run a second time. */
static void long_tasks_are_not_overdue(void **state)
{
    world *self = begin_with_ranks(2, 1, false, (uint32_t[]){1, 1});
    self->runs[0] = self->runs[1] = 1;
    wait_minutes(self, 60);
    say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_OK, 3600000);
    wait_minutes(self, 45);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 2);
    end(self);
}

static void a_first_save_during_the_stop_is_progress(void **state)
{
    for (unsigned saves = 0; saves < 2; saves++) {
        world *self = begin_limited(20, 3, true);
        self->submission.metadata.has_user_code = true;
        self->runs[0] = 1;
        wait_ms(self, 7000);
        self->has_saved = saves;
        wait_ms(self, 1500);
        assert_int_equal(self->end.exit_code, saves ? 4 : 1);
        end(self);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_cannot_end_in_time_is_not_begun),
        cmocka_unit_test(what_runs_is_waited_for),
        cmocka_unit_test(a_launch_with_little_time_begins_tasks),
        cmocka_unit_test(tasks_that_never_end_in_time_fail_the_job),
        cmocka_unit_test(tasks_that_save_themselves_do_not_fail_the_job),
        cmocka_unit_test(exit_handlers_get_half_of_the_time_that_is_left),
        cmocka_unit_test(samples_go_on_in_the_next_launch),
        cmocka_unit_test(a_master_that_follows_ends_in_time),
        cmocka_unit_test(an_estimate_that_falls_puts_idle_ranks_to_work),
        cmocka_unit_test(long_tasks_are_not_overdue),
        cmocka_unit_test(a_stage_that_is_late_does_not_end_the_others),
        cmocka_unit_test(reduces_without_input_do_not_wait_for_the_limit),
        cmocka_unit_test(a_first_save_during_the_stop_is_progress),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
