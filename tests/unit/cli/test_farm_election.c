/* cli/farm/farm_election: when a farm's output writer counts as dead, and who takes its place. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_election.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define LAST_MS 1700000000000ull
#define HOUR_MS 3600000u

typedef enum writer_state { ABSENT, STARTING, RUNNING, CONCLUDING } writer_state;

/* The first allocation only serves. The table is valid until the next call. */
static const trm_queue_table *table_with(writer_state writer)
{
    static trm_queue_allocation all[2];
    static trm_queue_table table;
    all[0] = (trm_queue_allocation){.by = {.allocation = 1, .epoch = 1}};
    all[1] = (trm_queue_allocation){.by = {.allocation = 2, .epoch = writer != STARTING},
                                    .profile.writes_output = writer != ABSENT,
                                    .last_ms = LAST_MS};
    table.allocations = (trm_queue_allocations){.at = all, .count = 2};
    table.submissions.count = writer != CONCLUDING;
    return &table;
}

static trm_owner_verdict judge_unlocked(writer_state writer, uint64_t wall_ms, uint64_t doubted_ms)
{
    trm_farm_writer_signs signs = {.life = TRM_QUEUE_ELSEWHERE, .wall_ms = wall_ms, .doubted_ms = doubted_ms};
    return trm_farm_judge_writer(table_with(writer), signs);
}

static void a_starting_writer_has_a_minute_to_take_the_lock(void **state)
{
    assert_int_equal(judge_unlocked(STARTING, LAST_MS - HOUR_MS, 0), TRM_OWNER_UNPROVEN);
    assert_int_equal(judge_unlocked(STARTING, LAST_MS + 60000, HOUR_MS), TRM_OWNER_UNPROVEN);
    assert_int_equal(judge_unlocked(STARTING, LAST_MS + 60001, 0), TRM_OWNER_LOST);
}

static void a_running_writer_without_the_lock_is_lost_at_once(void **state)
{
    assert_int_equal(judge_unlocked(RUNNING, LAST_MS, 0), TRM_OWNER_LOST);
}

static void a_concluding_writer_has_five_seconds_to_leave(void **state)
{
    assert_int_equal(judge_unlocked(CONCLUDING, LAST_MS + HOUR_MS, 0), TRM_OWNER_IN_DOUBT);
    assert_int_equal(judge_unlocked(CONCLUDING, LAST_MS, 5000), TRM_OWNER_IN_DOUBT);
    assert_int_equal(judge_unlocked(CONCLUDING, LAST_MS, 5001), TRM_OWNER_LOST);
}

static void the_lock_and_a_process_id_outweigh_the_clocks(void **state)
{
    for (writer_state writer = STARTING; writer <= CONCLUDING; writer++) {
        for (trm_queue_life life = TRM_QUEUE_ELSEWHERE; life <= TRM_QUEUE_DEAD; life++) {
            trm_farm_writer_signs signs = {life, true, LAST_MS + HOUR_MS, HOUR_MS};
            assert_int_equal(trm_farm_judge_writer(table_with(writer), signs), TRM_OWNER_HOLDS);
            signs.is_locked = false;
            if (life != TRM_QUEUE_ELSEWHERE)
                assert_int_equal(trm_farm_judge_writer(table_with(writer), signs), TRM_OWNER_UNPROVEN);
        }
    }
}

static void every_situation_has_its_role(void **state)
{
    static const struct {
        bool has_begun, has_ended;
        trm_farm_role with_writer, with_only_a_lock;
    } rows[] = {
        {false, false, TRM_FARM_AWAIT_START, TRM_FARM_WRITE},
        {true, false, TRM_FARM_SERVE, TRM_FARM_SERVE},
        {true, true, TRM_FARM_AWAIT_OUTPUT, TRM_FARM_AWAIT_OUTPUT},
        {false, true, TRM_FARM_AWAIT_OUTPUT, TRM_FARM_AWAIT_OUTPUT},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        trm_queue_summary latest = {.has_begun = rows[i].has_begun, .has_ended = rows[i].has_ended};
        assert_int_equal(trm_farm_choose_role(table_with(RUNNING), &latest, false), rows[i].with_writer);
        assert_int_equal(trm_farm_choose_role(table_with(RUNNING), &latest, true), rows[i].with_writer);
        assert_int_equal(trm_farm_choose_role(table_with(ABSENT), &latest, true), rows[i].with_only_a_lock);
        assert_int_equal(trm_farm_choose_role(table_with(ABSENT), &latest, false), TRM_FARM_WRITE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_starting_writer_has_a_minute_to_take_the_lock),
        cmocka_unit_test(a_running_writer_without_the_lock_is_lost_at_once),
        cmocka_unit_test(a_concluding_writer_has_five_seconds_to_leave),
        cmocka_unit_test(the_lock_and_a_process_id_outweigh_the_clocks),
        cmocka_unit_test(every_situation_has_its_role),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
