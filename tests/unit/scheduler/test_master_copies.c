/* scheduler/master_copies, a master driven by hand: second copies of map outputs are asked for on other
 * hosts, and take the place of the first ones. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/hand_master.h"

#define MAPS 6u
#define COPIES_SILENT_MS 71000u
#define COPY_PAUSED_MS 11000u /* a rank that could not make a copy is left alone for ten seconds */

/* All maps are done. */
static world *map_all(const shape *of)
{
    uint32_t each = MAPS / of->ranks;
    world *self = begin_shaped(of, (uint32_t[]){each, each, each});
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    for (uint32_t task = 0; task < MAPS; task++)
        say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    return self;
}

static world *begin_mapped(uint32_t ranks, uint32_t hosts, uint32_t replicas)
{
    return map_all(
        &(shape){.tasks = MAPS, .partitions = 2, .ranks = ranks, .hosts = hosts, .replicas = replicas});
}

/* What was to be copied last. */
static const asked *copy_of(const world *self, uint32_t task)
{
    for (unsigned i = self->asked_count; i-- > 0;)
        if (self->asked[i].at.task == task)
            return &self->asked[i];
    return NULL;
}

static void copy_all(world *self, uint64_t epoch)
{
    for (uint32_t task = 0; task < MAPS; task++)
        say_copied(self, copy_of(self, task), epoch, TRM_OK);
    wait_ms(self, PAUSE_MS);
}

static void die(world *self, uint32_t rank)
{
    self->dead[rank] = true;
    trm_master_rank_dead(self->master, rank);
    wait_ms(self, PAUSE_MS);
}

static void a_host_goes_and_its_outputs_are_read_from_their_copies(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    assert_int_equal(self->asked_count, MAPS);
    for (uint32_t task = 0; task < MAPS; task++) {
        assert_int_equal(copy_of(self, task)->at.rank, self->outputs[task].rank);
        assert_true(copy_of(self, task)->to != self->outputs[task].rank);
    }
    copy_all(self, trm_master_epoch(self->master));
    trm_output_at before[MAPS];
    memcpy(before, self->outputs, sizeof before);
    die(self, 1);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    for (uint32_t task = 0; task < MAPS; task++) {
        uint32_t kept = before[task].rank == 1 ? copy_of(self, task)->at.rank : before[task].rank;
        assert_true(self->outputs[task].rank != 1);
        assert_int_equal(self->outputs[task].rank, kept);
        assert_int_equal(self->outputs[task].attempt, before[task].attempt);
    }
    /* What has lost one of its two is copied again, to where there is none of it. */
    for (uint32_t task = 0; task < MAPS; task++) {
        assert_true(copy_of(self, task)->to != 1);
        assert_true(copy_of(self, task)->to != self->outputs[task].rank);
    }
    copy_all(self, trm_master_epoch(self->master));
    die(self, 2);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    for (uint32_t task = 0; task < MAPS; task++)
        assert_int_equal(self->outputs[task].rank, 0);
    end(self);
}

static void without_copies_they_are_made_again(void **state)
{
    world *self = begin_mapped(3, 3, 1);
    assert_int_equal(self->asked_count, 0);
    unsigned lost = 0;
    for (uint32_t task = 0; task < MAPS; task++)
        lost += self->outputs[task].rank == 1;
    assert_true(lost > 0);
    die(self, 1);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS + lost);
    end(self);
}

/* Of another launch the number of the attempt says nothing. */
static void a_copy_of_another_launch_is_none(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    copy_all(self, trm_master_epoch(self->master) + 1);
    die(self, 1);
    assert_true(orders_of(self, TRM_STAGE_MAP) > MAPS);
    end(self);
}

/* The run was made again while it was copied: the new one is to be copied, too. */
static void a_copy_of_another_attempt_is_none(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    for (uint32_t task = 0; task < MAPS; task++) {
        asked older = *copy_of(self, task);
        older.at.attempt++;
        say_copied(self, &older, trm_master_epoch(self->master), TRM_OK);
    }
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->asked_count, 2 * MAPS);
    die(self, 1);
    assert_true(orders_of(self, TRM_STAGE_MAP) > MAPS);
    end(self);
}

/* It is told before the log has it that the run is lost: what is made again then has no copy yet. */
static void a_copy_of_a_lost_run_is_none_of_the_next(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    for (uint32_t task = 0; task < MAPS; task++) {
        say_lost(self, copy_of(self, task)->to, &self->outputs[task]);
        say_copied(self, copy_of(self, task), trm_master_epoch(self->master), TRM_OK);
    }
    wait_ms(self, PAUSE_MS);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 2 * MAPS);
    for (uint32_t task = 0; task < MAPS; task++)
        say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, PAUSE_MS);
    for (uint32_t task = 0; task < MAPS; task++)
        assert_int_equal(copy_of(self, task)->at.attempt, order_of(self, TRM_STAGE_MAP, task)->order.attempt);
    end(self);
}

static void a_copy_that_cannot_be_made_is_tried_elsewhere_and_given_up(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    uint64_t epoch = trm_master_epoch(self->master);
    uint32_t first = copy_of(self, 0)->to;
    say_copied(self, copy_of(self, 0), epoch, TRM_ENOSPACE);
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->asked_count, MAPS + 1);
    assert_true(copy_of(self, 0)->to != first);
    for (unsigned i = 0; i < 5; i++) {
        say_copied(self, copy_of(self, 0), epoch, TRM_ENOSPACE);
        wait_ms(self, COPY_PAUSED_MS);
    }
    assert_int_equal(self->asked_count, MAPS + 2); /* three times in all */
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    assert_true(orders_of(self, TRM_STAGE_REDUCE) > 0);
    end(self);
}

/* A reduce complains of the first one, which is there but damaged. */
static void an_output_that_cannot_be_read_is_read_from_its_copy(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    copy_all(self, trm_master_epoch(self->master));
    trm_writer body = {0};
    trm_output_at damaged = self->outputs[0];
    trm_output_at_encode(&damaged, &body);
    hear(self, copy_of(self, 0)->to, TRM_WIRE_LOST, &body);
    trm_writer_close(&body);
    uint32_t holder = copy_of(self, 0)->to;
    wait_ms(self, PAUSE_MS);
    assert_int_equal(self->outputs[0].rank, holder);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    end(self);
}

/* It lives, and cannot follow its set-up. Perhaps it has copies; without any the maps are made again. */
static void who_never_says_what_it_holds_is_waited_for_no_longer(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    say_hello(self, 2, MAPS / 3);
    die(self, 1);
    wait_ms(self, 1000);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), MAPS);
    wait_ms(self, 30000);
    assert_true(orders_of(self, TRM_STAGE_MAP) > MAPS);
    end(self);
}

/* The host of rank 2 is lost, and its number goes to a rank of the first host in the next launch. That says
 * nothing of where the outputs of the last one lie: a copy there is as good as any. */
static void use_copies_of_the_last_launch(bool storeless)
{
    trm_output_at had[MAPS];
    asked copies[MAPS];
    world *self = map_all(&(shape){
        .tasks = MAPS, .partitions = 2, .ranks = 3, .hosts = 3, .replicas = 2, .storeless = storeless});
    uint64_t epoch = trm_master_epoch(self->master);
    copy_all(self, epoch);
    memcpy(had, self->outputs, sizeof had);
    for (uint32_t task = 0; task < MAPS; task++)
        copies[task] = *copy_of(self, task);
    unmake_master(self);
    self->count = self->adopting_count = 0;
    self->hosts = 2;
    make_master(self, 0);
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < self->ranks; i++)
        say_hello(self, i, 2);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    assert_int_equal(self->adopting_count, storeless ? 2 : 3);
    for (uint32_t task = 0; task < MAPS; task++)
        if (copies[task].to != 2)
            say_copied(self, &copies[task], epoch, TRM_OK);
    for (unsigned i = 0; i < self->adopting_count; i++) {
        const adopting *at = &self->adopting[i];
        say_recovered(self, at, had, strcmp(at->store.path, "/scratch/2") == 0 ? 0 : MAPS);
    }
    wait_ms(self, PAUSE_MS);
    unsigned on_first = 0;
    for (uint32_t task = 0; task < MAPS; task++) {
        on_first += had[task].rank == 2 && copies[task].to == 0;
        assert_int_equal(self->outputs[task].rank, had[task].rank == 2 ? copies[task].to : had[task].rank);
    }
    assert_true(on_first > 0);
    assert_int_equal(orders_of(self, TRM_STAGE_MAP), 0);
    end(self);
}

static void copies_are_used_by_the_next_launch(void **state)
{
    use_copies_of_the_last_launch(false);
}

/* The table forgets stores in which nothing is of use, and something there may be again. */
static void copies_are_used_of_what_lay_nobody_knows_where(void **state)
{
    use_copies_of_the_last_launch(true);
}

/* It is heard, and its copies are not: others are asked for them. */
static void who_says_nothing_of_its_copies_is_passed_over(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    uint32_t mute = copy_of(self, 0)->to;
    for (uint32_t task = 0; task < MAPS; task++)
        if (copy_of(self, task)->to != mute)
            say_copied(self, copy_of(self, task), trm_master_epoch(self->master), TRM_OK);
    wait_ms(self, COPIES_SILENT_MS);
    assert_true(copy_of(self, 0)->to != mute);
    end(self);
}

static void ranks_of_one_host_copy_nothing(void **state)
{
    world *self = begin_mapped(2, 1, 2);
    wait_ms(self, COPY_PAUSED_MS);
    assert_int_equal(self->asked_count, 0);
    assert_true(orders_of(self, TRM_STAGE_REDUCE) > 0);
    end(self);
}

/* A rank goes between COPY and COPIED: others are asked. */
static void who_goes_before_it_has_copied_is_not_waited_for(void **state)
{
    world *self = begin_mapped(3, 3, 2);
    unsigned of_it = 0;
    for (uint32_t task = 0; task < MAPS; task++)
        of_it += copy_of(self, task)->to == 1;
    assert_true(of_it > 0);
    die(self, 1);
    for (unsigned i = 0; i < 40; i++)
        wait_ms(self, 1000);
    for (uint32_t task = 0; task < MAPS; task++)
        if (self->outputs[task].rank != 1)
            assert_true(copy_of(self, task)->to != 1);
    end(self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_host_goes_and_its_outputs_are_read_from_their_copies),
        cmocka_unit_test(without_copies_they_are_made_again),
        cmocka_unit_test(who_goes_before_it_has_copied_is_not_waited_for),
        cmocka_unit_test(a_copy_of_another_launch_is_none),
        cmocka_unit_test(a_copy_of_another_attempt_is_none),
        cmocka_unit_test(a_copy_of_a_lost_run_is_none_of_the_next),
        cmocka_unit_test(a_copy_that_cannot_be_made_is_tried_elsewhere_and_given_up),
        cmocka_unit_test(an_output_that_cannot_be_read_is_read_from_its_copy),
        cmocka_unit_test(who_never_says_what_it_holds_is_waited_for_no_longer),
        cmocka_unit_test(copies_are_used_by_the_next_launch),
        cmocka_unit_test(copies_are_used_of_what_lay_nobody_knows_where),
        cmocka_unit_test(who_says_nothing_of_its_copies_is_passed_over),
        cmocka_unit_test(ranks_of_one_host_copy_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
