/* scheduler/master, driven by hand: a job with tasks that fail for good, and the launch after it. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/exit_code.h"
#include "tests/support/hand_master.h"

#define MAPS 6u
#define TASK_MS 100u /* so long that a rank has few in hand */

/* Every attempt of the map that is ordered fails. */
static void fail_with(world *self, uint32_t task, trm_status status)
{
    for (unsigned i = 0; i < TRM_ATTEMPTS_DEFAULT; i++) {
        given *last = order_of(self, TRM_STAGE_MAP, task);
        assert_false(last->done);
        say_report(self, last, status, 1);
        wait_ms(self, PAUSE_MS);
    }
}

static void fail_for_good(world *self, uint32_t task)
{
    fail_with(self, task, TRM_EKERNEL);
}

static void do_all_but(world *self, uint32_t left_out)
{
    for (uint32_t task = 0; task < MAPS; task++)
        if (task != left_out)
            say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
}

static void the_next_launch_runs_what_is_not_done(void **state)
{
    world *self = begin_with_ranks(MAPS, 1, false, (uint32_t[]){MAPS, MAPS});
    do_all_but(self, 2);
    fail_for_good(self, 2);
    assert_true(self->failed && self->keeps_runs);
    launch_again(self, MAPS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 1);
    say_report(self, order_of(self, TRM_STAGE_MAP, 2), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 1);
    end(self);
}

static const trm_fs_ops *mem_ops;

static trm_status find_no_room(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    return strstr(to, "/part-") ? trm_err_set(err, TRM_ENOSPACE, "no room for %s", to)
                                : mem_ops->rename(fs, from, to, err);
}

/* No rank is left, or no room for a part: it is not the job's fault, and the same command is to go on. */
static void what_is_done_is_kept_when_the_job_cannot_go_on(void **state)
{
    for (unsigned full = 0; full < 2; full++) {
        trm_end how;
        world *self = begin_with_ranks(MAPS, 2, false, (uint32_t[]){MAPS, MAPS});
        trm_fs_ops full_ops = *self->fs->ops;
        mem_ops = self->fs->ops;
        full_ops.rename = find_no_room;
        do_all_but(self, full ? MAPS : 2);
        if (full) {
            self->fs->ops = &full_ops;
            say_report(self, order_of(self, TRM_STAGE_REDUCE, 0), TRM_OK, 1);
        }
        for (uint32_t i = 0; i < self->ranks && !full; i++) {
            self->dead[i] = true;
            trm_master_rank_dead(self->master, i);
        }
        wait_ms(self, 20000); /* nobody says BYE */
        assert_true(trm_master_ended(self->master, &how));
        assert_int_equal(how.exit_code, TRM_EXIT_LAUNCH);
        assert_true(how.keep_runs);
        self->fs->ops = mem_ops;
        end(self);
    }
}

/* Parts are in the output directory, and a kernel that never works leaves nothing. */
static void nothing_is_kept_that_is_of_no_use(void **state)
{
    world *self = begin_with_ranks(MAPS, 0, false, (uint32_t[]){MAPS, MAPS});
    do_all_but(self, 2);
    fail_for_good(self, 2);
    assert_true(self->failed && !self->keeps_runs);
    end(self);
    self = begin_with_ranks(1, 1, false, (uint32_t[]){1, 1});
    fail_for_good(self, 0);
    assert_true(self->failed && !self->keeps_runs);
    end(self);
}

/* --overwrite: the parts that are done wait for those that never will be, and the end does not wait for them.
 */
static void a_job_ends_whose_parts_wait_for_others(void **state)
{
    const shape of = {.tasks = MAPS, .ranks = RANKS, .hosts = RANKS, .replicas = 1, .replaces = true};
    for (unsigned interrupted = 0; interrupted < 2; interrupted++) {
        trm_writer nothing = {0};
        trm_end how;
        world *self = begin_shaped(&of, (uint32_t[]){MAPS, MAPS});
        do_all_but(self, 2);
        if (interrupted)
            trm_master_interrupt(self->master, "stopped");
        else
            fail_for_good(self, 2);
        wait_ms(self, PAUSE_MS);
        assert_int_equal(self->end.exit_code, interrupted ? TRM_EXIT_INTERRUPTED : TRM_EXIT_FAILED);
        for (uint32_t i = 0; i < self->ranks; i++)
            hear(self, i, TRM_WIRE_BYE, &nothing);
        wait_ms(self, PAUSE_MS);
        assert_true(trm_master_ended(self->master, &how));
        end(self);
    }
}

/* No later launch goes on with it, so nobody waits for the others. */
static void an_input_that_has_changed_ends_the_job(void **state)
{
    world *self = begin_with_ranks(MAPS, 1, false, (uint32_t[]){MAPS, MAPS});
    say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    fail_with(self, 2, TRM_EINPUT);
    assert_int_equal(self->end.exit_code, TRM_EXIT_REFUSED);
    end(self);
}

/* The kernel says that trying again is useless. The others have their turn, as behind any that fails for
 * good. */
static void what_a_kernel_refuses_is_not_tried_again(void **state)
{
    world *self = begin_with_ranks(MAPS, 1, false, (uint32_t[]){MAPS, MAPS});
    say_report(self, order_of(self, TRM_STAGE_MAP, 2), TRM_EREFUSED, 1);
    wait_ms(self, PAUSE_MS);
    assert_false(self->failed);
    do_all_but(self, 2);
    assert_true(self->failed && self->keeps_runs);
    assert_int_equal(self->end.exit_code, TRM_EXIT_FAILED);
    assert_non_null(strstr(self->end.text, "map task 2 failed 1 time,"));
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    end(self);
}

/* … but without the record that it refuses. */
static void a_record_that_a_kernel_refuses_is_left_out(void **state)
{
    world *self = begin_with_ranks(MAPS, 1, false, (uint32_t[]){MAPS, MAPS});
    self->spec.skips_max = 1;
    for (unsigned probe = 0; probe < 3; probe++) { /* the task, the record alone, no record */
        given *of = order_of(self, TRM_STAGE_MAP, 2);
        assert_int_equal(of->order.probe, probe > 0);
        assert_int_equal(of->order.end, probe == 1 ? KILLER + 1 : 0);
        of->as_probe = of->order.probe;
        say_report(self, of, probe < 2 ? TRM_EREFUSED : TRM_OK, 1);
        wait_ms(self, PAUSE_MS);
    }
    given *last = order_of(self, TRM_STAGE_MAP, 2);
    assert_int_equal(last->order.skips_count, 1);
    assert_int_equal(last->order.skip[0], KILLER);
    do_all_but(self, MAPS);
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 1);
    end(self);
}

/* Two are found at once: the second knows of the first, though that is not in the log yet. */
static void no_more_records_are_left_out_than_allowed(void **state)
{
    world *self = begin_with_ranks(MAPS, 1, false, (uint32_t[]){MAPS, MAPS});
    self->spec.skips_max = 1;
    for (unsigned probe = 0; probe < 3; probe++) {
        for (uint32_t task = 0; task < 2; task++) {
            given *of = order_of(self, TRM_STAGE_MAP, task);
            of->as_probe = of->order.probe;
            say_report(self, of, probe < 2 ? TRM_EKERNEL : TRM_OK, 1);
        }
        wait_ms(self, PAUSE_MS);
    }
    assert_true(self->failed);
    assert_non_null(strstr(self->end.text, "--skip-bad-records"));
    assert_int_equal(self->replica.table.jobs[0]->skips_count, 1);
    end(self);
}

/* It may have hung, and no master would know of it any more. What is of use goes on. */
static void a_trial_of_the_master_before_is_ended(void **state)
{
    for (unsigned dies = 0; dies < 2; dies++) {
        world *self = begin_with_ranks(MAPS, 1, false, (uint32_t[]){MAPS, MAPS});
        self->spec.skips_max = 1;
        if (dies)
            say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_EKERNEL, 1);
        wait_ms(self, PAUSE_MS);
        given *of = order_of(self, TRM_STAGE_MAP, 0);
        assert_int_equal(of->order.probe, dies);
        follow(self);
        wait_ms(self, SET_UP_MS);
        for (uint32_t rank = 0; rank < RANKS; rank++)
            say_hello(self, rank, MAPS);
        wait_ms(self, SET_UP_MS);
        for (uint32_t rank = 0; rank < RANKS; rank++)
            say_holds(self, rank, rank == of->to ? &of->order : NULL);
        wait_ms(self, PAUSE_MS);
        assert_int_equal(of->cancelled, dies);
        end(self);
    }
}

/* An output is lost when the reduces that read it have been ordered already, and its map cannot make it
 * again: they wait for what never comes. */
static void reduces_that_wait_for_ever_are_not_waited_for(void **state)
{
    world *self = begin_with_ranks(MAPS, 2, false, (uint32_t[]){MAPS, MAPS});
    do_all_but(self, MAPS);
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 2);
    say_lost(self, 1, &self->outputs[order_of(self, TRM_STAGE_MAP, 0)->order.task]);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + 1);
    fail_for_good(self, 0);
    assert_true(self->failed && self->keeps_runs);
    end(self);
}

/* It is told of it by the loop that has not taken the master away yet. */
static void a_deposed_master_does_nothing_about_the_dead(void **state)
{
    trm_err why;
    world *self = begin_with_ranks(MAPS, 2, false, (uint32_t[]){MAPS, MAPS});
    self->replica.restoring(self->replica.context); /* the table is another one now */
    wait_ms(self, PAUSE_MS);
    assert_true(trm_master_deposed(self->master, &why));
    trm_master_rank_dead(self->master, 1);
    end(self);
}

#if defined __GLIBC__ && !defined TRM_SANITIZED
void *__libc_calloc(size_t count, size_t bytes);
void *calloc(size_t count, size_t bytes);

static unsigned fails_in; /* which calloc from now on finds no memory; 0: none does */

void *calloc(size_t count, size_t bytes)
{
    return fails_in && !--fails_in ? NULL : __libc_calloc(count, bytes);
}

/* What the master writes down when it has begun is not to fail: the file system in memory would not bear it.
 */
static trm_status open_at_last(trm_fs *fs, const char *path, int mode, trm_file **out, trm_err *err)
{
    fails_in = 0;
    return mem_ops->open(fs, path, mode, out, err);
}

/* Whichever of its parts it is for: the master that has no memory for a job says so, and ends. */
static void a_job_that_memory_is_too_small_for_ends(void **state)
{
    bool fails = true;
    unsigned failed = 0;
    for (; fails; failed += fails) {
        trm_end how;
        trm_progress progress;
        world *self =
            begin(&(shape){.tasks = MAPS, .partitions = 2, .ranks = RANKS, .hosts = RANKS, .replicas = 2});
        trm_fs_ops ops = *self->fs->ops;
        mem_ops = self->fs->ops;
        ops.open = open_at_last;
        self->fs->ops = &ops;
        fails_in = failed + 1;
        wait_ms(self, SET_UP_MS);
        for (uint32_t i = 0; i < RANKS; i++)
            say_hello(self, i, 1);
        trm_master_progress(self->master, &progress);
        fails = trm_master_is_over(self->master);
        if (fails) {
            wait_ms(self, 20000); /* nobody says BYE */
            assert_true(trm_master_ended(self->master, &how));
            assert_non_null(strstr(how.text, "no memory"));
        }
        self->fs->ops = mem_ops;
        end(self);
    }
    assert_in_range(failed, 10, 100);
}
#endif

static bool is_ordered_to(const world *self, uint32_t rank, unsigned from)
{
    for (unsigned i = from; i < self->count; i++)
        if (self->given[i].to == rank)
            return true;
    return false;
}

/* Eight tasks in a row fail on rank 0, while rank 1 is at a long one; then the first of them fails there,
 * too. */
static void a_failure_that_follows_the_task_is_not_the_ranks(void **state)
{
    world *self = begin_with_ranks(40, 1, false, (uint32_t[]){1, 1});
    self->runs[0] = self->runs[1] = 1;
    wait_ms(self, 1000);
    given *first = order_of(self, TRM_STAGE_MAP, 0);
    assert_int_equal(first->to, 0);
    say_report(self, first, TRM_OK, 1); /* failed tasks come after all others from now on */
    wait_ms(self, PAUSE_MS);
    for (unsigned i = 0, failed = 0; failed < 8; i++) {
        assert_true(i < self->count);
        if (self->given[i].to != 0 || self->given[i].done)
            continue;
        say_report(self, &self->given[i], TRM_EKERNEL, 1);
        wait_ms(self, PAUSE_MS);
        failed++;
    }
    unsigned then = self->count;
    for (unsigned i = 0; i < then; i++) /* what it had in hand */
        if (self->given[i].to == 0 && !self->given[i].done)
            say_report(self, &self->given[i], TRM_AGAIN, 0);
    wait_ms(self, PAUSE_MS);
    assert_false(is_ordered_to(self, 0, then)); /* it is aside */
    for (unsigned i = 0; i < self->count && !is_ordered_to(self, 0, then); i++) {
        given *at = &self->given[i];
        if (at->to != 1 || at->done)
            continue;
        say_report(self, at, at->order.attempt ? TRM_EKERNEL : TRM_OK, 1);
        wait_ms(self, PAUSE_MS);
    }
    assert_true(is_ordered_to(self, 0, then));
    end(self);
}

/* The oldest order of the rank that is not done; NULL: it is given none. */
static given *open_order(world *self, uint32_t rank)
{
    for (unsigned i = 0; i < self->count; i++)
        if (self->given[i].to == rank && !self->given[i].done && !self->given[i].cancelled)
            return &self->given[i];
    return NULL;
}

/* Each other task fails on rank 0, or is refused there, and none on rank 1: only in a row would that say
 * something of the rank. */
static void a_rank_that_fails_now_and_then_is_not_set_aside(void **state)
{
    static const struct {
        trm_status status;
        unsigned times; /* more than are too many in a row */
    } cases[] = {{TRM_EKERNEL, 20}, {TRM_EPEER, 60}};
    for (unsigned i = 0; i < 2; i++) {
        world *self = begin_with_ranks(160, 1, false, (uint32_t[]){1, 1});
        self->spec.never_twice = true;
        self->runs[0] = self->runs[1] = 1;
        say_report(self, open_order(self, 1), TRM_OK, TASK_MS);
        for (unsigned turn = 0; turn < 2 * cases[i].times; turn++) {
            given *next = open_order(self, 0);
            if (!next)
                fail_msg("it is given nothing after %u failures", turn / 2);
            say_report(self, next, turn % 2 ? TRM_OK : cases[i].status, TASK_MS);
            wait_ms(self, PAUSE_MS);
        }
        assert_non_null(open_order(self, 0));
        end(self);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_next_launch_runs_what_is_not_done),
        cmocka_unit_test(what_is_done_is_kept_when_the_job_cannot_go_on),
        cmocka_unit_test(nothing_is_kept_that_is_of_no_use),
        cmocka_unit_test(a_job_ends_whose_parts_wait_for_others),
        cmocka_unit_test(an_input_that_has_changed_ends_the_job),
        cmocka_unit_test(what_a_kernel_refuses_is_not_tried_again),
        cmocka_unit_test(a_record_that_a_kernel_refuses_is_left_out),
        cmocka_unit_test(no_more_records_are_left_out_than_allowed),
        cmocka_unit_test(a_failure_that_follows_the_task_is_not_the_ranks),
        cmocka_unit_test(a_rank_that_fails_now_and_then_is_not_set_aside),
        cmocka_unit_test(a_trial_of_the_master_before_is_ended),
        cmocka_unit_test(reduces_that_wait_for_ever_are_not_waited_for),
        cmocka_unit_test(a_deposed_master_does_nothing_about_the_dead),
#if defined __GLIBC__ && !defined TRM_SANITIZED
        cmocka_unit_test(a_job_that_memory_is_too_small_for_ends),
#endif
    };
    return cmocka_run_group_tests_name("master_failures", tests, NULL, NULL);
}
