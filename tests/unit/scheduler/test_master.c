/* scheduler/master: what it orders, told by hand what workers would say. Whole jobs, with everything that
 * can go wrong on their way, are tests/simulation/master_sim. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/journal.h"
#include "tests/support/hand_master.h"

#include <stdlib.h>

/* ---- Samples -------------------------------------------------------------------------------------- */

/* All samples are there: their split points are made of them, and told to every rank. */
static void split(world *self)
{
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 0);
    assert_int_equal(orders_of(self, TRM_STAGE_SPLIT), 1);
    say_report(self, order_of(self, TRM_STAGE_SPLIT, 0), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 0);
    resync_all(self);
}

/* Its executor was ended for another order, it was cancelled, or there was no room for it: nothing is known
 * of its keys. */
static void a_sample_that_was_not_taken_is_taken_again(void **state)
{
    static const trm_status reasons[] = {TRM_AGAIN, TRM_EFENCED, TRM_EPEER, TRM_EKERNEL, TRM_ETIMEOUT};
    for (unsigned i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        world *self = begin_with_ranks(4, 4, true, (uint32_t[]){2, 2});
        assert_int_equal(orders_of(self, TRM_STAGE_SAMPLE), 4);
        for (uint32_t task = 1; task < 4; task++)
            say_report(self, order_of(self, TRM_STAGE_SAMPLE, task), TRM_OK, 1);
        say_report(self, order_of(self, TRM_STAGE_SAMPLE, 0), reasons[i], 0);
        wait_ms(self, PAUSE_MS);
        assert_int_equal(orders_of(self, TRM_STAGE_SAMPLE), 5);
        say_report(self, order_of(self, TRM_STAGE_SAMPLE, 0), TRM_OK, 1);
        split(self);
        assert_int_equal(orders_of(self, TRM_STAGE_MAP), 4);
        end(self);
    }
}

/* Its map will fail in earnest. */
static void a_sample_that_fails_is_left_out(void **state)
{
    world *self = begin_with_ranks(4, 4, true, (uint32_t[]){2, 2});
    static const trm_status first[] = {TRM_EKERNEL, TRM_EREFUSED, TRM_OK, TRM_OK};
    for (uint32_t task = 0; task < 4; task++)
        say_report(self, order_of(self, TRM_STAGE_SAMPLE, task), first[task], 1);
    for (uint32_t failures = 1; failures < self->spec.attempts_max; failures++) {
        wait_ms(self, PAUSE_MS);
        say_report(self, order_of(self, TRM_STAGE_SAMPLE, 0), TRM_EKERNEL, 1);
    }
    split(self);
    assert_int_equal(orders_of(self, TRM_STAGE_SAMPLE), 3 + self->spec.attempts_max);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 4);
    end(self);
}

/* Each is a whole map that is run for its keys alone. */
static void tasks_without_input_are_sampled_once_for_each_partition(void **state)
{
    world *self = begin_with_ranks(20, 2, true, (uint32_t[]){4, 4});
    assert_int_equal(orders_of(self, TRM_STAGE_SAMPLE), 2);
    assert_non_null(order_of(self, TRM_STAGE_SAMPLE, 0));
    assert_non_null(order_of(self, TRM_STAGE_SAMPLE, 1));
    end(self);
}

/* ---- Stragglers ------------------------------------------------------------------------------------ */

/* An attempt that was given to rank 1 though rank 0 has its task, and has not ended; NULL: there is none. */
static given *open_twin(world *self)
{
    for (unsigned i = 0; i < self->count; i++) {
        given *at = &self->given[i];
        if (at->to == 1 && !at->done && !at->cancelled)
            return at;
    }
    return NULL;
}

/* One rank has hung with all that it was given. The other one takes a second for a task, but `last_s` for the
 * last one that is its own; then it is idle. */
static void do_all_beside_hung(world *self, uint32_t busy, unsigned last_s)
{
    self->runs[busy] = 1;
    for (unsigned i = 0, since = 0; i < 600 && !orders_of(self, TRM_STAGE_REDUCE); i++) {
        given *first = NULL;
        unsigned open = 0;
        wait_ms(self, 1000);
        for (unsigned at = self->count; at-- > 0;)
            if (self->given[at].to == busy && !self->given[at].done && !self->given[at].cancelled) {
                first = &self->given[at];
                open++;
            }
        bool is_last = open == 1 && last_s && orders_of(self, TRM_STAGE_MAP) >= self->spec.tasks;
        if (!first || (is_last && ++since < last_s))
            continue;
        say_report(self, first, TRM_OK, 1000);
        last_s = is_last ? 0 : last_s;
    }
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 1);
    end(self);
}

/* Who has hung is not asked again and again, until nobody else may be, while the others are still busy. */
static void what_has_hung_is_left_for_who_will_be_idle(void **state)
{
    do_all_beside_hung(begin_with_ranks(12, 1, false, (uint32_t[]){2, 1}), 1, 100);
}

/* … with the maps of another source. */
static void stragglers_of_one_source_wait_for_the_other(void **state)
{
    world *self =
        begin(&(shape){.tasks = 50, .partitions = 1, .ranks = RANKS, .hosts = RANKS, .replicas = 1});
    sim_two_sources(&self->submission.stages, 40);
    wait_ms(self, SET_UP_MS);
    say_hello(self, 0, 1);
    say_hello(self, 1, 2);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    do_all_beside_hung(self, 0, 0);
}

/* ---- The end ----------------------------------------------------------------------------------------- */

static trm_status pass_over(const char *name, void *context)
{
    return TRM_OK;
}

static bool has_attempts(world *self)
{
    trm_err err;
    return self->fs->ops->list(self->fs, "/out/.trireme/" TRM_ATTEMPTS_NAME, pass_over, NULL, &err) == TRM_OK;
}

static void who_dies_when_the_job_is_over_is_not_waited_for(void **state)
{
    trm_writer nothing = {0};
    trm_end how;
    world *self = begin_with_ranks(1, 0, false, (uint32_t[]){1, 1});
    say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    assert_true(trm_master_is_over(self->master));
    hear(self, 0, TRM_WIRE_BYE, &nothing);
    self->dead[1] = true;
    trm_master_rank_dead(self->master, 1);
    wait_ms(self, PAUSE_MS);
    assert_true(trm_master_ended(self->master, &how));
    end(self);
}

static const trm_fs_ops *mem_ops;
static unsigned trees_removed;

/* The first time somebody is quicker. */
static trm_status remove_tree_in_a_race(trm_fs *fs, const char *path, trm_err *err)
{
    return trees_removed++ ? mem_ops->remove_tree(fs, path, err)
                           : trm_err_set(err, TRM_EIO, "%s: directory not empty", path);
}

/* A part that is begun while they are removed keeps their directory: none is when everybody has left. */
static void attempts_are_gone_when_all_have_left(void **state)
{
    trm_writer nothing = {0};
    trm_end how;
    world *self = begin_with_ranks(1, 0, false, (uint32_t[]){1, 1});
    static trm_fs_ops racing;
    mem_ops = self->fs->ops;
    racing = *mem_ops;
    racing.remove_tree = remove_tree_in_a_race;
    self->fs->ops = &racing;
    say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_OK, 1);
    wait_ms(self, 1000);
    assert_true(trm_master_is_over(self->master) && has_attempts(self));
    for (uint32_t i = 0; i < RANKS; i++)
        hear(self, i, TRM_WIRE_BYE, &nothing);
    wait_ms(self, 1000);
    assert_true(trm_master_ended(self->master, &how));
    assert_int_equal(how.exit_code, 0);
    assert_false(has_attempts(self));
    end(self);
}

/* A SETUP names all of them: the leader must hear others between. */
static void many_that_come_at_once_are_set_up_in_steps(void **state)
{
    static uint32_t executors[RANKS_MAX];
    for (uint32_t i = 0; i < RANKS_MAX; i++)
        executors[i] = 1;
    shape of = {.tasks = ORDERS_MAX / 2, .ranks = RANKS_MAX, .hosts = RANKS_MAX, .replicas = 1};
    world *self = begin_shaped(&of, executors);
    assert_in_range(self->setups_max, 2, RANKS_MAX / 2);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), ORDERS_MAX / 2);
    end(self);
}

/* Its number is one that no master can have given out, and would fence all that come after it. */
static void what_nobody_has_given_out_does_not_count(void **state)
{
    trm_progress at;
    world *self = begin_with_ranks(ORDERS_MAX / 2, 0, false, (uint32_t[]){1, 1});
    uint32_t task = 0;
    while (order_of(self, TRM_STAGE_MAP, task))
        task++;
    given of = {.kind = TRM_STAGE_MAP, .order = {.task = task, .attempt = TRM_MASTER_ATTEMPTS}};
    say_report(self, &of, TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    trm_master_progress(self->master, &at);
    assert_int_equal(at.of[TRM_STAGE_MAP].done, 0);
    of.order.attempt = TRM_MASTER_ATTEMPTS - 1; /* one may be done whose order is not remembered */
    say_report(self, &of, TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    trm_master_progress(self->master, &at);
    assert_int_equal(at.of[TRM_STAGE_MAP].done, 1);
    end(self);
}

static void the_phase_is_that_of_the_job_that_runs(void **state)
{
    static const char *const phases[] = {"mapping", "reducing", "mapping", "reducing"};
    shape of = {.tasks = 1, .partitions = 1, .ranks = 1, .hosts = 1, .replicas = 1, .two_jobs = true};
    world *self = begin_shaped(&of, (uint32_t[]){1});
    for (unsigned i = 0; i < 4; i++) {
        trm_progress at;
        assert_string_equal(trm_master_phase(self->master), phases[i]);
        say_pulse_of(self, 0, &(trm_pulse){.running = 1, .bytes_in = 1000});
        trm_master_progress(self->master, &at);
        assert_int_equal(at.bytes_in, i ? 0 : 1000); /* what is read of a data set is no input */
        assert_int_equal(at.stages, 4);
        assert_int_equal(at.stages_done, i);
        assert_int_equal(at.working_count, 1);
        assert_int_equal(at.working[0].kind, i % 2 ? TRM_STAGE_REDUCE : TRM_STAGE_MAP);
        assert_int_equal(at.working[0].job, i / 2);
        assert_int_equal(at.working[0].is.total, 1);
        assert_int_equal(at.working[0].is.running, 1);
        assert_int_equal(at.working[0].reads_input, i == 0);
        assert_int_equal(self->count, i + 1);
        say_report(self, &self->given[i], TRM_OK, 1);
        wait_ms(self, PAUSE_MS);
    }
    end(self);
}

/* More than are set up in a step have no room for it: those behind them do not wait for that. */
static void full_queues_keep_nobody_else_waiting(void **state)
{
    shape of = {.tasks = 1, .ranks = RANKS_MAX, .hosts = RANKS_MAX, .replicas = 1};
    world *self = begin(&of);
    self->full_below = RANKS_MAX - 10;
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < RANKS_MAX; i++)
        say_hello(self, i, 1);
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < RANKS_MAX; i++)
        assert_int_equal(self->set_up[i], i >= self->full_below);
    self->full_below = 0;
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < RANKS_MAX; i++)
        assert_true(self->set_up[i]);
    end(self);
}

/* The map of a job without a reduce has written a part of four bytes. */
static void say_part(world *self, uint32_t task)
{
    const given *of = order_of(self, TRM_STAGE_MAP, task);
    trm_report report = {
        .task = task, .attempt = of->order.attempt, .output[0].bytes = 4, .output[0].records = 1};
    trm_writer body = {0};
    trm_report_encode(&report, &body);
    hear(self, of->to, TRM_WIRE_REPORT, &body);
    trm_writer_close(&body);
}

static unsigned output_syncs;

static trm_status count_sync(trm_fs *fs, const char *path, trm_err *err)
{
    output_syncs += strcmp(path, "/out") == 0;
    return mem_ops->sync_dir(fs, path, err);
}

/* Who has renamed it may have died before the directory was synced. */
static void a_part_that_is_found_in_place_is_synced(void **state)
{
    trm_err err;
    world *self = begin_with_ranks(1, 0, false, (uint32_t[]){1, 1});
    assert_int_equal(trm_fs_write_whole(self->fs, "/out/part-00000", "part", 4, TRM_FS_SHARED, &err), TRM_OK);
    static trm_fs_ops counting;
    mem_ops = self->fs->ops;
    counting = *mem_ops;
    counting.sync_dir = count_sync;
    self->fs->ops = &counting;
    say_part(self, 0);
    wait_ms(self, 1000);
    assert_true(trm_master_is_over(self->master));
    assert_int_equal(output_syncs, 2); /* before it is said to be published, and with _SUCCESS */
    end(self);
}

static trm_status find_output_broken(trm_fs *fs, const char *path, trm_err *err)
{
    return strcmp(path, "/out") == 0 ? trm_err_set(err, TRM_EIO, "%s cannot be synced", path)
                                     : mem_ops->sync_dir(fs, path, err);
}

/* The log says of a part that it is in place only if its name outlives a loss of power. */
static void a_part_whose_name_is_not_durable_is_not_published(void **state)
{
    trm_err err;
    world *self = begin_with_ranks(1, 0, false, (uint32_t[]){1, 1});
    assert_int_equal(trm_fs_write_whole(self->fs, "/out/part-00000", "part", 4, TRM_FS_SHARED, &err), TRM_OK);
    static trm_fs_ops broken;
    mem_ops = self->fs->ops;
    broken = *mem_ops;
    broken.sync_dir = find_output_broken;
    self->fs->ops = &broken;
    say_part(self, 0);
    wait_ms(self, 1000);
    assert_true(trm_master_is_over(self->master));
    assert_int_equal(self->replica.table.jobs[0]->task[0].state, TRM_TASK_COMMITTED);
    end(self);
}

#define PARTS 3u

static world *slow;

/* It takes half a minute, and the master goes on meanwhile. */
static trm_status rename_slowly(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    if (strstr(from, "/" TRM_ATTEMPTS_NAME "/"))
        wait_ms(slow, 30000);
    return mem_ops->rename(fs, from, to, err);
}

static uint64_t at_once(void *context)
{
    return 0;
}

/* One that does not answer is given up after a minute; this one answers, though all of it takes longer. */
static void a_slow_file_system_is_waited_for(void **state)
{
    trm_err err;
    char path[32];
    world *self = slow = begin_with_ranks(PARTS, 0, false, (uint32_t[]){PARTS, PARTS});
    assert_int_equal(trm_background_create_stepped(&self->background, at_once, NULL, &err), TRM_OK);
    launch_again(self, PARTS);
    static trm_fs_ops slow_ops;
    mem_ops = self->fs->ops;
    slow_ops = *mem_ops;
    slow_ops.rename = rename_slowly;
    self->fs->ops = &slow_ops;
    for (uint32_t i = 0; i < PARTS; i++) {
        snprintf(path, sizeof path, "/out/part-%05u", i);
        assert_int_equal(trm_fs_write_whole(self->fs, path, "part", 4, TRM_FS_SHARED, &err), TRM_OK);
        say_part(self, i);
    }
    wait_ms(self, 1000); /* much longer, by the renames */
    wait_ms(self, 1000);
    assert_true(trm_master_is_over(self->master));
    assert_int_equal(self->end.exit_code, 0);
    end(self);
}

/* It is there, as after a crash of who renamed it, and has another length than the attempt has reported. */
static void a_part_that_somebody_has_changed_is_not_published(void **state)
{
    for (unsigned longer = 0; longer < 2; longer++) {
        trm_err err;
        world *self = begin_with_ranks(1, 0, false, (uint32_t[]){1, 1});
        assert_int_equal(
            trm_fs_write_whole(self->fs, "/out/part-00000", "parts", longer ? 5 : 3, TRM_FS_SHARED, &err),
            TRM_OK);
        say_part(self, 0);
        wait_ms(self, 1000);
        assert_true(trm_master_is_over(self->master));
        assert_int_equal(self->end.exit_code, 3);
        assert_non_null(strstr(self->end.text, "changed"));
        end(self);
    }
}

/* A launch was ended in the middle of a line, behind one, or before it had anything to say. */
static void events_are_whole_lines_behind_those_of_an_earlier_launch(void **state)
{
    static const char path[] = "/out/.trireme/" TRM_EVENTS_NAME;
    static const char *const left[] = {"", "{}\n", "{}\n{\"v\":1,\"event\":\"ran"};
    for (unsigned i = 0; i < 3; i++) {
        trm_err err;
        uint8_t *bytes;
        size_t len, at = strlen(left[i]);
        world *self = begin_with_ranks(1, 0, false, (uint32_t[]){1, 1});
        unmake_master(self);
        assert_int_equal(trm_fs_write_whole(self->fs, path, left[i], at, 0, &err), TRM_OK);
        make_master(self, 0);
        wait_ms(self, SET_UP_MS);
        for (uint32_t rank = 0; rank < RANKS; rank++)
            say_hello(self, rank, 1);
        wait_ms(self, 2 * TRM_EVENTS_FLUSH_MS);
        assert_int_equal(trm_fs_read_whole(self->fs, path, 1u << 20, &bytes, &len, &err), TRM_OK);
        assert_memory_equal(bytes, left[i], at);
        if (at && bytes[at - 1] != '\n')
            assert_int_equal(bytes[at++], '\n');
        assert_true(at < len);
        for (const uint8_t *newline; at < len; at = (size_t)(newline - bytes) + 1) {
            newline = memchr(bytes + at, '\n', len - at);
            assert_true(newline && newline > bytes + at);
            assert_true(bytes[at] == '{' && newline[-1] == '}');
        }
        free(bytes);
        end(self);
    }
}

/* As often as --max-attempts says, and not once more. */
static void a_job_fails_with_the_last_attempt_of_a_task(void **state)
{
    for (unsigned most = 1; most < 4; most++) {
        world *self = begin_with_ranks(1, 1, false, (uint32_t[]){1, 1});
        self->spec.attempts_max = most;
        for (unsigned failures = 0; failures < most; failures++) {
            assert_false(self->failed);
            assert_int_equal(orders_of(self, TRM_STAGE_MAP), failures + 1);
            say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_EKERNEL, 10);
            wait_ms(self, 1000);
        }
        assert_true(self->failed);
        assert_int_equal(orders_of(self, TRM_STAGE_MAP), most);
        end(self);
    }
}

/* The last order that was asked back; NULL: none was. */
static given *recalled(world *self)
{
    for (unsigned i = self->count; i-- > 0;)
        if (self->given[i].recalled)
            return &self->given[i];
    return NULL;
}

/* One long task, and one that waits behind it; all others are done. */
static void what_waits_behind_a_long_task_is_asked_back(void **state)
{
    world *self = begin_with_ranks(4, 1, false, (uint32_t[]){1, 1});
    self->spec.never_twice = true;
    self->runs[0] = 1;
    wait_ms(self, 100);
    for (given *open; (open = open_twin(self)); wait_ms(self, 100))
        say_report(self, open, TRM_OK, 50);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 4);
    assert_null(recalled(self));
    wait_ms(self, 2 * TRM_NS_PER_S / MS);
    given *waits = recalled(self);
    assert_non_null(waits);
    assert_int_equal(waits->to, 0);
    assert_int_equal(waits->began_ns, 0);
    say_report(self, waits, TRM_AGAIN, 0);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 5);
    assert_int_equal(order_of(self, TRM_STAGE_MAP, waits->order.task)->to, 1);
    end(self);
}

/* The probe of a map that a record kills waits behind a long task: it is not the map that comes back. */
static void a_probe_that_waits_is_asked_back(void **state)
{
    world *self = begin_shaped(&(shape){.tasks = 5, .partitions = 1, .ranks = 2, .hosts = 1, .replicas = 1},
                               (uint32_t[]){1, 1});
    self->spec.never_twice = true;
    self->spec.skips_max = 1;
    self->runs[0] = 1;
    wait_ms(self, 100);
    given *dies = order_of(self, TRM_STAGE_MAP, 1);
    assert_int_equal(dies->to, 0);
    say_report(self, dies, TRM_EKERNEL, 50);
    wait_ms(self, 100);
    assert_int_equal(order_of(self, TRM_STAGE_MAP, 1)->to, 0);
    assert_true(order_of(self, TRM_STAGE_MAP, 1)->order.probe);
    for (given *open; (open = open_twin(self)); wait_ms(self, 100))
        say_report(self, open, TRM_OK, 50);
    wait_ms(self, 2 * TRM_NS_PER_S / MS);
    given *waits = recalled(self);
    assert_ptr_equal(waits, order_of(self, TRM_STAGE_MAP, 1));
    say_report(self, waits, TRM_AGAIN, 0);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(order_of(self, TRM_STAGE_MAP, 1)->to, 1);
    assert_true(order_of(self, TRM_STAGE_MAP, 1)->order.probe);
    end(self);
}

/* An executor has hung with all that it was given, before it began any of it: it does not hide that others of
 * its rank, the only one, are idle. */
static void what_a_hung_executor_has_is_done_by_others_of_its_rank(void **state)
{
    world *self = begin_shaped(&(shape){.tasks = 40, .partitions = 1, .ranks = 1, .hosts = 1, .replicas = 1},
                               (uint32_t[]){3});
    unsigned left = 0;
    for (unsigned i = 0; i < self->count; i++) /* more are given meanwhile */
        if (self->given[i].order.task % 8 != 0)
            say_report(self, &self->given[i], TRM_OK, 1), wait_ms(self, 10);
        else
            left++;
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 40);
    assert_true(left > 3); /* than there are executors */
    for (unsigned at = self->count, i = 0; i < 500 && !orders_of(self, TRM_STAGE_REDUCE); i++) {
        wait_ms(self, 100);
        for (; at < self->count && self->given[at].kind == TRM_STAGE_MAP; at++)
            say_report(self, &self->given[at], TRM_OK, 1);
    }
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 1);
    end(self);
}

/* Two ranks run what takes long and have one behind it, the third has nothing. */
static world *begin_unequal(uint64_t took_ms)
{
    world *self =
        begin_shaped(&(shape){.tasks = 6, .partitions = 1, .ranks = 3, .hosts = 3}, (uint32_t[]){1, 1, 1});
    self->spec.never_twice = true;
    self->runs[0] = self->runs[1] = 1;
    wait_ms(self, took_ms);
    for (unsigned i = 0; i < self->count; i++)
        if (self->given[i].to == 2)
            say_report(self, &self->given[i], TRM_OK, took_ms);
    for (unsigned i = 0; i < 200 && !recalled(self); i++)
        wait_ms(self, 10);
    return self;
}

static unsigned give_back(world *self, trm_status status)
{
    unsigned count = 0;
    for (unsigned i = 0; i < self->count; i++) {
        given *at = &self->given[i];
        if (!at->recalled || at->done)
            continue;
        say_report(self, at, status, 0);
        count++;
    }
    wait_ms(self, PAUSE_MS);
    return count;
}

/* Not to another one that has enough in hand. */
static void what_comes_back_goes_to_who_is_idle(void **state)
{
    world *self = begin_unequal(1);
    assert_int_equal(give_back(self, TRM_AGAIN), 2);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 8);
    assert_int_equal(self->given[6].to, 2);
    end(self);
}

/* The others would only change places. */
/* Two of the four reduces prefer a rank with one executor. The other one, which has eight, is asked first,
 * when nobody is busy yet; or the busy one takes no orders at first. */
static void an_idle_rank_does_what_waits_for_a_busy_one(void **state)
{
    for (unsigned late = 0; late < 2; late++) {
        world *self = begin_with_ranks(2, 4, false, (uint32_t[]){8, 1});
        self->spec.never_twice = true;
        self->full = late ? 2 : 0;
        for (uint32_t task = 0; task < 2; task++)
            say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1000);
        wait_ms(self, PAUSE_MS);
        self->full = 0;
        wait_ms(self, PAUSE_MS);
        assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 4);
        unsigned of_busy = 0;
        for (uint32_t task = 0; task < 4; task++)
            of_busy += order_of(self, TRM_STAGE_REDUCE, task)->to == 1;
        assert_int_equal(of_busy, 1);
        end(self);
    }
}

static void no_more_is_asked_back_than_the_idle_can_do(void **state)
{
    world *self = begin_unequal(400);
    assert_int_equal(give_back(self, TRM_AGAIN), 1);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 7);
    assert_int_equal(self->given[6].to, 2);
    end(self);
}

/* The idle rank refuses all that it is given, and has the time to do so. */
static void a_job_does_not_fail_because_tasks_are_asked_back(void **state)
{
    world *self = begin_unequal(1);
    for (unsigned i = 0; i < 110 && !trm_master_is_over(self->master); i++) {
        give_back(self, TRM_AGAIN);
        for (unsigned k = 0; k < self->count; k++)
            if (self->given[k].to == 2 && !self->given[k].done)
                say_report(self, &self->given[k], i ? TRM_EPEER : TRM_AGAIN, 0);
        wait_ms(self, 1000);
    }
    assert_false(trm_master_is_over(self->master));
    end(self);
}

/* A rank's pulse is of what runs; a map that has ended is in the counters. */
static void what_is_read_counts_while_its_map_runs(void **state)
{
    const uint32_t executors[RANKS] = {1, 1};
    trm_progress at;
    world *self = begin_with_ranks(RANKS, 1, false, executors);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), RANKS);
    say_pulse_of(self, 0, &(trm_pulse){.running = 1, .bytes_in = 5000, .records_in = 50});
    trm_master_progress(self->master, &at);
    assert_int_equal(at.bytes_in, 5000);
    assert_int_equal(at.records_in, 50);
    for (uint32_t i = 0; i < RANKS; i++)
        say_report(self, order_of(self, TRM_STAGE_MAP, i), TRM_OK, 10);
    self->dead[0] = self->dead[1] = true; /* they say no more */
    wait_ms(self, 50);
    trm_master_progress(self->master, &at);
    assert_int_equal(at.of[TRM_STAGE_MAP].done, RANKS);
    assert_int_equal(at.bytes_in, 0); /* as reported */
    assert_int_equal(at.records_in, 0);
    end(self);
}

/* Rank 0 holds one of the attempts that were given out before its master died: what runs is not begun anew,
 * also where another has failed before it; of one that has failed only the report is still to come. */
static void what_runs_goes_on_under_the_next_master(void **state)
{
    static const struct {
        unsigned failures, held;
        bool goes_on;
    } cases[] = {{0, 0, true}, {1, 1, true}, {1, 0, false}, {2, 2, true}, {2, 1, false}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        world *self =
            begin_shaped(&(shape){.tasks = 1, .partitions = 1, .ranks = 1, .hosts = 1}, (uint32_t[]){1});
        for (unsigned failed = 0; failed < cases[i].failures; failed++) {
            say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_EKERNEL, 1);
            wait_ms(self, PAUSE_MS);
        }
        unsigned before = self->count;
        assert_int_equal(before, cases[i].failures + 1);
        follow(self);
        wait_ms(self, SET_UP_MS);
        say_hello(self, 0, 1);
        wait_ms(self, SET_UP_MS);
        say_holds(self, 0, &self->given[cases[i].held].order);
        wait_ms(self, PAUSE_MS);
        assert_int_equal(self->count - before, !cases[i].goes_on);
        end(self);
    }
}

/* What a person is told at the end is how long the launch took, not how long its last master. */
static void a_master_that_follows_counts_from_the_launch(void **state)
{
    world *self = begin_with_ranks(1, 1, false, (uint32_t[RANKS]){1, 1});
    trm_progress before, after;
    trm_master_progress(self->master, &before);
    wait_ms(self, 5000);
    follow(self);
    wait_ms(self, SET_UP_MS);
    trm_master_progress(self->master, &after);
    assert_int_equal(after.failovers, 1);
    assert_int_equal(after.epoch, before.epoch);
    assert_int_equal(after.launch_ms - before.launch_ms, 5000 + SET_UP_MS);
    end(self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sample_that_was_not_taken_is_taken_again),
        cmocka_unit_test(a_sample_that_fails_is_left_out),
        cmocka_unit_test(tasks_without_input_are_sampled_once_for_each_partition),
        cmocka_unit_test(what_has_hung_is_left_for_who_will_be_idle),
        cmocka_unit_test(stragglers_of_one_source_wait_for_the_other),
        cmocka_unit_test(what_waits_behind_a_long_task_is_asked_back),
        cmocka_unit_test(a_probe_that_waits_is_asked_back),
        cmocka_unit_test(what_a_hung_executor_has_is_done_by_others_of_its_rank),
        cmocka_unit_test(what_comes_back_goes_to_who_is_idle),
        cmocka_unit_test(an_idle_rank_does_what_waits_for_a_busy_one),
        cmocka_unit_test(no_more_is_asked_back_than_the_idle_can_do),
        cmocka_unit_test(a_job_does_not_fail_because_tasks_are_asked_back),
        cmocka_unit_test(what_is_read_counts_while_its_map_runs),
        cmocka_unit_test(who_dies_when_the_job_is_over_is_not_waited_for),
        cmocka_unit_test(attempts_are_gone_when_all_have_left),
        cmocka_unit_test(the_phase_is_that_of_the_job_that_runs),
        cmocka_unit_test(full_queues_keep_nobody_else_waiting),
        cmocka_unit_test(a_part_that_is_found_in_place_is_synced),
        cmocka_unit_test(a_part_whose_name_is_not_durable_is_not_published),
        cmocka_unit_test(a_slow_file_system_is_waited_for),
        cmocka_unit_test(a_part_that_somebody_has_changed_is_not_published),
        cmocka_unit_test(events_are_whole_lines_behind_those_of_an_earlier_launch),
        cmocka_unit_test(a_job_fails_with_the_last_attempt_of_a_task),
        cmocka_unit_test(many_that_come_at_once_are_set_up_in_steps),
        cmocka_unit_test(what_nobody_has_given_out_does_not_count),
        cmocka_unit_test(what_runs_goes_on_under_the_next_master),
        cmocka_unit_test(a_master_that_follows_counts_from_the_launch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
