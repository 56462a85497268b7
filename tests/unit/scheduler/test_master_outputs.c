/* scheduler/master_outputs, a master driven by hand: what a neighbour does not find in a store, and what
 * nobody can read any more, is made again: once, and not for ever. */
#include "config.h" /* system extensions, before any header of the system */

#define ORDERS_MAX 40960u
#include "jobs/model/exit_code.h"
#include "tests/support/hand_master.h"

#define MAPS 6u
#define MANY_MAPS 4200u  /* whose outputs take two frames */
#define MOST_MAPS 36000u /* more than a master looks at in one step */
#define SILENT_MS 11000u /* a rank that is silent for so long is given up */
#define LOSSES_MAX 10u   /* of one output; then the job fails */

/* All maps are done, by as many ranks. */
static world *map_all(const shape *of, const uint32_t executors[])
{
    world *self = begin_shaped(of, executors);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    for (uint32_t task = 0; task < MAPS; task++)
        say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    return self;
}

/* … by two of one host. */
static world *begin_mapped(void)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 2, .hosts = 1, .replicas = 1};
    return map_all(&of, (uint32_t[]){MAPS / 2, MAPS / 2});
}

/* Rank 1 is gone, and rank 0 asked for what it had. Returns what that is; `count`: how much. */
static const trm_output_at *leave(world *self, unsigned *count)
{
    static trm_output_at had[MAPS];
    *count = 0;
    for (uint32_t task = 0; task < MAPS; task++)
        if (self->outputs[task].rank == 1)
            had[(*count)++] = self->outputs[task];
    assert_true(*count > 1);
    self->dead[1] = true;
    trm_master_rank_dead(self->master, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->adopting_count, 1);
    assert_int_equal(self->adopting[0].to, 0);
    assert_string_equal(self->adopting[0].store.path, "/scratch/1");
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS); /* it may find all */
    return had;
}

static void what_a_neighbour_does_not_find_is_made_again(void **state)
{
    unsigned count;
    world *self = begin_mapped();
    const trm_output_at *had = leave(self, &count);
    trm_output_at found[MAPS];
    memcpy(found, had, count * sizeof *had);
    found[0].attempt++; /* that of another attempt is not it */
    say_recovered(self, &self->adopting[0], found, count);
    wait_ms(self, PAUSE_MS);
    for (unsigned i = 1; i < count; i++)
        assert_int_equal(self->outputs[had[i].task].rank, 0);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + 1);
    given *again = order_of(self, TRM_STAGE_MAP, had[0].task);
    assert_true(again->to == 0 && again->order.attempt > had[0].attempt);
    say_report(self, again, TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->outputs[had[0].task].rank, 0);
    assert_int_equal(self->outputs[had[0].task].attempt, again->order.attempt);
    end(self);
}

/* There are more than fit a frame. */
static void say_some_recovered(world *self, const adopting *of, const trm_output_at *found, unsigned count)
{
    trm_writer body = {0};
    trm_recovered_encode(&(trm_recovered){.store = of->store}, &body);
    for (unsigned i = 0; i < count; i++)
        trm_output_at_encode(&found[i], &body);
    hear(self, of->to, TRM_WIRE_RECOVERED, &body);
    trm_writer_close(&body);
}

static void step(world *self)
{
    uint64_t wake_ns = UINT64_MAX;
    trm_master_step(self->master, self->now_ns, self->now_ns / MS, &wake_ns);
}

/* The rank dies when it has reported a map, and its neighbour is at that before the log is. */
static void what_is_committed_while_its_store_is_taken_over_is_found(void **state)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 2, .hosts = 1, .replicas = 1};
    world *self = begin_shaped(&of, (uint32_t[]){MAPS / 2, MAPS / 2});
    given *last = NULL;
    for (uint32_t task = 0; task < MAPS; task++)
        last = order_of(self, TRM_STAGE_MAP, task)->to == 1 ? order_of(self, TRM_STAGE_MAP, task) : last;
    for (uint32_t task = 0; task < MAPS; task++)
        if (order_of(self, TRM_STAGE_MAP, task) != last)
            say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    trm_output_at had = {.task = last->order.task, .attempt = last->order.attempt};
    self->dead[1] = true;
    say_report(self, last, TRM_OK, 1);
    trm_master_rank_dead(self->master, 1);
    step(self);
    assert_int_equal(self->adopting_count, 1);
    say_some_recovered(self, &self->adopting[0], self->outputs, MAPS);
    say_some_recovered(self, &self->adopting[0], &had, 1);
    wait_ms(self, PAUSE_MS);
    say_recovered(self, &self->adopting[0], NULL, 0);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->adopting_count, 2);
    say_recovered(self, &self->adopting[1], &had, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->outputs[had.task].rank, 0);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    end(self);
}

/* … and when the neighbour is through already, and one run that it has not found waits for a rank that may
 * have a copy: the store is looked through once more. */
static void what_is_committed_when_its_store_was_taken_over_is_found(void **state)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 3, .hosts = 2, .replicas = 2};
    world *self = begin_shaped(&of, (uint32_t[]){2, 2, 2});
    given *had[2] = {NULL, NULL};
    for (uint32_t task = 0; task < MAPS; task++)
        if (order_of(self, TRM_STAGE_MAP, task)->to == 2)
            had[had[0] != NULL] = order_of(self, TRM_STAGE_MAP, task);
    for (uint32_t task = 0; task < MAPS; task++)
        if (order_of(self, TRM_STAGE_MAP, task) != had[1])
            say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    say_hello(self, 1, 2); /* it is asked what it holds, and does not say so yet */
    trm_log_disk_set_full(self->disk, true);
    say_report(self, had[1], TRM_OK, 1);
    self->dead[2] = true;
    trm_master_rank_dead(self->master, 2);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->adopting_count, 1);
    say_recovered(self, &self->adopting[0], NULL, 0);
    wait_ms(self, PAUSE_MS);
    trm_log_disk_set_full(self->disk, false);
    wait_ms(self, 1000);
    assert_int_equal(self->adopting_count, 2);
    trm_output_at late = {.task = had[1]->order.task, .attempt = had[1]->order.attempt};
    say_recovered(self, &self->adopting[1], &late, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->outputs[late.task].rank, 0);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    say_resync(self, 1); /* it has none */
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + 1);
    end(self);
}

/* A rank takes one store after the other over: it is heard of the first for longer than silence is borne. */
static void a_store_waits_for_a_large_one(void **state)
{
    world *self = begin_mapped();
    trm_output_at had[MAPS];
    memcpy(had, self->outputs, sizeof had);
    unmake_master(self);
    self->count = 0;
    make_master(self, 0);
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < self->ranks; i++)
        say_hello(self, i, MAPS / 2);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    assert_int_equal(self->adopting_count, 2);
    assert_int_equal(self->adopting[0].to, self->adopting[1].to);
    for (unsigned i = 0; i < 4; i++) {
        say_some_recovered(self, &self->adopting[0], NULL, 0);
        wait_ms(self, 30000);
    }
    for (unsigned i = 0; i < 2; i++) {
        say_recovered(self, &self->adopting[i], had, MAPS);
        wait_ms(self, PAUSE_MS);
    }
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 0);
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 2);
    end(self);
}

/* A store that is not there any more is answered with an empty list. */
static void a_store_that_is_gone_is_made_again(void **state)
{
    unsigned count;
    world *self = begin_mapped();
    leave(self, &count);
    say_recovered(self, &self->adopting[0], NULL, 0);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + count);
    assert_int_equal(self->adopting_count, 1); /* nobody is asked again */
    end(self);
}

static unsigned outputs_on(const world *self, uint32_t rank)
{
    unsigned count = 0;
    for (uint32_t task = 0; task < MAPS; task++)
        count += self->outputs[task].rank == rank;
    return count;
}

/* Two stores are told apart by who was asked for them. */
static void a_store_is_taken_over_that_is_called_as_one_of_another_host(void **state)
{
    const shape of = {
        .tasks = MAPS, .partitions = 2, .ranks = 4, .hosts = 2, .replicas = 1, .one_path = true};
    world *self = map_all(&of, (uint32_t[]){1, 1, 1, 3});
    unsigned on[4];
    for (uint32_t rank = 0; rank < 4; rank++)
        on[rank] = outputs_on(self, rank);
    trm_output_at had[MAPS];
    memcpy(had, self->outputs, sizeof had);
    for (uint32_t rank = 2; rank < 4; rank++) {
        self->dead[rank] = true;
        trm_master_rank_dead(self->master, rank);
    }
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->adopting_count, 2);
    for (unsigned i = 2; i-- > 0;)
        say_recovered(self, &self->adopting[i], had,
                      MAPS); /* more than is asked for, as runs of no use are */
    wait_ms(self, PAUSE_MS);
    assert_true(on[2] && on[3]);
    assert_int_equal(outputs_on(self, 0), on[0] + on[2]);
    assert_int_equal(outputs_on(self, 1), on[1] + on[3]);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    end(self);
}

/* What was found goes before it is read: whoever says so is believed. */
static void what_was_found_and_is_gone_then_is_made_again(void **state)
{
    unsigned count;
    world *self = begin_mapped();
    const trm_output_at *had = leave(self, &count);
    say_recovered(self, &self->adopting[0], had, count);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    say_lost(self, 0, &had[0]); /* from rank 1, where it is not any more: it is told where */
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    say_lost(self, 0, &self->outputs[had[0].task]);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + 1);
    end(self);
}

/* All have asked rank 1 for a run, and its neighbour has it when they say that they have got none. */
static void who_misses_what_has_moved_is_told_alone(void **state)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 6, .hosts = 3, .replicas = 1};
    world *self = map_all(&of, (uint32_t[]){1, 1, 1, 1, 1, 1});
    uint32_t task = 0;
    while (self->outputs[task].rank != 1)
        task++;
    trm_output_at had = self->outputs[task];
    self->dead[1] = true;
    trm_master_rank_dead(self->master, 1);
    wait_ms(self, PAUSE_MS);
    say_recovered(self, &self->adopting[0], &had, 1);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->outputs[task].rank, 4);
    self->told = 0;
    for (uint32_t from = 2; from < self->ranks; from++)
        say_lost(self, from, &had);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->told, self->ranks - 2);
    end(self);
}

static void what_many_miss_is_made_again_once(void **state)
{
    world *self = begin_mapped();
    trm_output_at gone = self->outputs[0];
    for (unsigned i = 0; i < 2; i++)
        for (uint32_t from = 0; from < 2; from++)
            say_lost(self, from, &gone);
    wait_ms(self, PAUSE_MS);
    say_lost(self, 0, &gone); /* it is being made */
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + 1);
    say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    trm_output_at made = self->outputs[0];
    assert_true(made.attempt > gone.attempt);
    say_lost(self, 1, &gone); /* late: it has not heard of the other */
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + 1);
    assert_int_equal(self->outputs[0].attempt, made.attempt);
    end(self);
}

static void what_goes_again_and_again_ends_the_job(void **state)
{
    world *self = begin_mapped();
    for (unsigned i = 1; i <= LOSSES_MAX; i++) {
        uint32_t owner = self->outputs[0].rank;
        say_lost(self, 0, &self->outputs[0]);
        wait_ms(self, PAUSE_MS);
        assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + i);
        assert_int_not_equal(order_of(self, TRM_STAGE_MAP, 0)->to, owner); /* its disk may be bad */
        say_report(self, order_of(self, TRM_STAGE_MAP, 0), TRM_OK, 1);
        wait_ms(self, PAUSE_MS);
    }
    assert_int_equal(self->end.exit_code, UINT32_MAX);
    say_lost(self, 0, &self->outputs[0]);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + LOSSES_MAX);
    assert_int_equal(self->end.exit_code, TRM_EXIT_LAUNCH);
    end(self);
}

/* ---- Second events: another trouble while a store is looked after -------------------------------------- */

static void die(world *self, uint32_t rank)
{
    self->dead[rank] = true;
    trm_master_rank_dead(self->master, rank);
    wait_ms(self, PAUSE_MS);
}

/* Who was asked for a store dies before it has answered. */
static void who_is_left_is_asked_for_the_store_again(void **state)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 3, .hosts = 1, .replicas = 1};
    world *self = map_all(&of, (uint32_t[]){2, 2, 2});
    trm_output_at had[MAPS];
    memcpy(had, self->outputs, sizeof had);
    die(self, 2);
    assert_int_equal(self->adopting_count, 1);
    assert_int_equal(self->adopting[0].to, 0);
    die(self, 0);
    assert_int_equal(self->adopting_count, 3); /* for what both had */
    for (unsigned i = 1; i < 3; i++) {
        assert_int_equal(self->adopting[i].to, 1);
        say_recovered(self, &self->adopting[i], had, MAPS);
    }
    wait_ms(self, PAUSE_MS);
    assert_int_equal(outputs_on(self, 1), MAPS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    end(self);
}

static void fall_silent(world *self, uint32_t rank)
{
    self->dead[rank] = true;
    wait_ms(self, SILENT_MS);
}

static void come_back(world *self, uint32_t rank)
{
    self->dead[rank] = false;
    self->setups_max = 0;
    say_pulse(self, rank);
    wait_ms(self, SET_UP_MS);
    assert_true(self->setups_max); /* what it holds is asked for */
    say_resync(self, rank);
}

/* It was silent while there was nobody yet to ask for its store. */
static void a_rank_that_is_back_has_what_it_had(void **state)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 3, .hosts = 3, .replicas = 1};
    world *self = begin(&of);
    self->dead[2] = true; /* it never comes */
    wait_ms(self, SET_UP_MS);
    for (uint32_t rank = 0; rank < 2; rank++)
        say_hello(self, rank, MAPS / 2);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    for (uint32_t task = 0; task < MAPS; task++)
        say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    fall_silent(self, 1);
    come_back(self, 1);
    wait_ms(self, 30000); /* nobody waits for the third any more */
    assert_int_equal(outputs_on(self, 1), MAPS / 2);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    end(self);
}

/* Its neighbour has been asked by then, and cannot read its store. */
static void what_a_neighbour_does_not_find_is_read_where_it_was(void **state)
{
    world *self = begin_mapped();
    fall_silent(self, 1);
    assert_int_equal(self->adopting_count, 1);
    come_back(self, 1);
    say_recovered(self, &self->adopting[0], NULL, 0);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(outputs_on(self, 1), MAPS / 2);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    trm_output_at gone = self->outputs[0];
    say_lost(self, 0, &gone); /* unless it is not */
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + 1);
    end(self);
}

/* … and dies before it has answered: whose store it was has it, and is asked for that of the dead alone. */
static void nobody_is_asked_for_its_own_store(void **state)
{
    world *self = begin_mapped();
    trm_output_at had[MAPS];
    memcpy(had, self->outputs, sizeof had);
    fall_silent(self, 1);
    assert_int_equal(self->adopting_count, 1);
    come_back(self, 1);
    die(self, 0);
    assert_int_equal(self->adopting_count, 2);
    assert_int_equal(self->adopting[1].to, 1);
    assert_string_equal(self->adopting[1].store.path, "/scratch/0");
    say_recovered(self, &self->adopting[1], had, MAPS);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(outputs_on(self, 1), MAPS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    end(self);
}

static void say_cannot_work(world *self, uint32_t from)
{
    static trm_hello hello;
    trm_writer body = {0};
    hello = (trm_hello){.status = TRM_ELAUNCH, .pid = 100 + from, .text = "its supervisor is gone"};
    trm_hello_encode(&hello, &body);
    hear(self, from, TRM_WIRE_HELLO, &body);
    trm_writer_close(&body);
}

/* Its executors are gone, not its runs: each master leaves them there as long as the rank is heard. */
static void a_rank_without_executors_serves_what_it_has(void **state)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 2, .hosts = 2, .replicas = 1};
    world *self = map_all(&of, (uint32_t[]){MAPS / 2, MAPS / 2});
    say_cannot_work(self, 1);
    wait_ms(self, SILENT_MS);
    follow(self);
    wait_ms(self, SET_UP_MS);
    say_hello(self, 0, MAPS / 2);
    say_cannot_work(self, 1);
    wait_ms(self, SET_UP_MS);
    say_resync(self, 0);
    wait_ms(self, SILENT_MS);
    assert_int_equal(outputs_on(self, 1), MAPS / 2);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    fall_silent(self, 1);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + MAPS / 2);
    end(self);
}

static world *map_many(uint32_t maps, uint32_t hosts, uint32_t executors)
{
    const shape of = {.tasks = maps, .partitions = 1, .ranks = 2, .hosts = hosts, .replicas = 1};
    world *self = begin_shaped(&of, (uint32_t[]){executors, executors});
    self->spec.never_twice = true;
    unsigned done = 0;
    for (unsigned turns = 0; turns < maps && done < maps; turns++) {
        for (; done < self->count; done++)
            say_report(self, &self->given[done], TRM_OK, 1);
        wait_ms(self, 10);
    }
    assert_int_equal(done, maps);
    return self;
}

/* Else what it has is told before it is looked for. */
static void a_store_is_asked_for_when_all_is_known_that_was_in_it(void **state)
{
    world *self = map_many(MOST_MAPS, 1, 200);
    wait_ms(self, PAUSE_MS);
    self->dead[1] = true;
    trm_master_rank_dead(self->master, 1);
    step(self);
    assert_int_equal(self->adopting_count, 0);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->adopting_count, 1);
    end(self);
}

/* Who is told of all at once gets several frames: a rank that comes late, or all when another master leads.
 */
static void a_master_that_follows_tells_where_all_outputs_are(void **state)
{
    world *self = map_many(MANY_MAPS, 2, 8);
    follow(self);
    wait_ms(self, SET_UP_MS);
    self->told = 0;
    for (uint32_t i = 0; i < self->ranks; i++)
        say_hello(self, i, 8);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->told, MANY_MAPS); /* only one rank reads them */
    end(self);
}

/* Maps that have emitted nothing were run by ranks that the next launch does not have: no rank is told of one
 * that there is not, and nothing is run again. */
static void what_is_empty_is_told_to_a_smaller_launch(void **state)
{
    const shape of = {.tasks = MAPS, .partitions = 2, .ranks = 3, .hosts = 1, .replicas = 1};
    world *self = begin_shaped(&of, (uint32_t[]){2, 2, 2});
    unsigned elsewhere = 0;
    for (uint32_t task = 0; task < MAPS; task++) {
        const given *at = order_of(self, TRM_STAGE_MAP, task);
        trm_writer body = {0};
        trm_report_encode(&(trm_report){.task = task, .attempt = at->order.attempt}, &body);
        hear(self, at->to, TRM_WIRE_REPORT, &body);
        trm_writer_close(&body);
        elsewhere += at->to > 0;
    }
    assert_true(elsewhere > 0);
    wait_ms(self, PAUSE_MS);
    unmake_master(self);
    self->count = self->told = 0;
    self->ranks = 1;
    make_master(self, 0);
    wait_ms(self, SET_UP_MS);
    say_hello(self, 0, 2);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    for (unsigned i = 0; i < self->adopting_count; i++)
        say_recovered(self, &self->adopting[i], NULL, 0);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->told, MAPS);
    for (uint32_t task = 0; task < MAPS; task++)
        assert_true(self->outputs[task].empty && self->outputs[task].rank < self->ranks);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 0);
    assert_int_equal(orders_of(self, TRM_STAGE_REDUCE), 2);
    end(self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_neighbour_does_not_find_is_made_again),
        cmocka_unit_test(what_is_committed_while_its_store_is_taken_over_is_found),
        cmocka_unit_test(what_is_committed_when_its_store_was_taken_over_is_found),
        cmocka_unit_test(a_store_waits_for_a_large_one),
        cmocka_unit_test(a_store_that_is_gone_is_made_again),
        cmocka_unit_test(a_store_is_taken_over_that_is_called_as_one_of_another_host),
        cmocka_unit_test(what_was_found_and_is_gone_then_is_made_again),
        cmocka_unit_test(who_misses_what_has_moved_is_told_alone),
        cmocka_unit_test(what_many_miss_is_made_again_once),
        cmocka_unit_test(what_goes_again_and_again_ends_the_job),
        cmocka_unit_test(who_is_left_is_asked_for_the_store_again),
        cmocka_unit_test(a_rank_that_is_back_has_what_it_had),
        cmocka_unit_test(what_a_neighbour_does_not_find_is_read_where_it_was),
        cmocka_unit_test(nobody_is_asked_for_its_own_store),
        cmocka_unit_test(a_rank_without_executors_serves_what_it_has),
        cmocka_unit_test(a_store_is_asked_for_when_all_is_known_that_was_in_it),
        cmocka_unit_test(a_master_that_follows_tells_where_all_outputs_are),
        cmocka_unit_test(what_is_empty_is_told_to_a_smaller_launch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
