/* runtime/replog/disk_lag. */
#include "config.h"

#include "runtime/base/clock.h"
#include "runtime/replog/disk_lag.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void add(trm_disk_lag *lag, uint64_t sequence, uint32_t bytes, bool awaits)
{
    trm_raft_entry entry = {.index = 10 * sequence, .term = 1, .len = bytes};
    trm_raft_update update = {.persist_sequence = sequence, .entries = &entry, .entries_len = 1};
    assert_true(trm_disk_lag_add(lag, &update, awaits, 0));
}

static void an_awaited_update_holds_back_those_behind_it(void **state)
{
    trm_disk_lag lag = {.sync_ns = 5};
    uint64_t wake_ns = UINT64_MAX;
    add(&lag, 1, 1, false);
    assert_int_equal(trm_disk_lag_persisted(&lag, 0), 1);
    assert_false(trm_disk_lag_take_sync(&lag, 0, &wake_ns));
    assert_int_equal(wake_ns, 5);
    add(&lag, 2, 1, true);
    add(&lag, 3, 1, false);
    assert_true(trm_disk_lag_take_sync(&lag, 0, &wake_ns));
    trm_disk_lag_synced(&lag, 1);
    assert_int_equal(trm_disk_lag_persisted(&lag, 0), 1);
    trm_disk_lag_synced(&lag, 2);
    assert_int_equal(trm_disk_lag_persisted(&lag, 0), 3);
    assert_int_equal(lag.durable.index, 20);
    trm_disk_lag_close(&lag);
}

static void the_lead_is_bounded_in_time_and_in_bytes(void **state)
{
    trm_disk_lag lag = {0};
    add(&lag, 1, TRM_LAG_BYTES_MAX, false);
    assert_int_equal(trm_disk_lag_persisted(&lag, TRM_LAG_MS_MAX * TRM_NS_PER_MS), 1);
    assert_int_equal(trm_disk_lag_persisted(&lag, TRM_LAG_MS_MAX * TRM_NS_PER_MS + 1), 0);
    add(&lag, 2, 1, false);
    assert_int_equal(trm_disk_lag_persisted(&lag, 0), 0);
    trm_disk_lag_close(&lag);
}

static uint64_t stable_after(trm_disk_lag *lag, uint64_t node, trm_log_position durable)
{
    trm_raft_members members = {.count = 4};
    for (uint32_t i = 0; i < members.count; i++)
        members.member[i] = (trm_raft_member){.node = i, .voter = i < 3};
    trm_disk_lag_hear(lag, node, durable);
    trm_disk_lag_count(lag, &members, 2, 50);
    return lag->stable;
}

static void only_a_majority_of_voters_in_the_leaders_term_makes_an_entry_stable(void **state)
{
    trm_disk_lag lag = {0};
    assert_int_equal(stable_after(&lag, 0, (trm_log_position){30, 1}), 0);
    assert_int_equal(stable_after(&lag, 1, (trm_log_position){30, 1}), 0);
    assert_int_equal(stable_after(&lag, 0, (trm_log_position){60, 2}), 0);
    assert_int_equal(stable_after(&lag, 3, (trm_log_position){60, 2}), 0);
    assert_int_equal(stable_after(&lag, 2, (trm_log_position){45, 1}), 0);
    assert_int_equal(stable_after(&lag, 1, (trm_log_position){40, 2}), 40);
    assert_int_equal(stable_after(&lag, 2, (trm_log_position){60, 2}), 50);
    trm_disk_lag_close(&lag);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_awaited_update_holds_back_those_behind_it),
        cmocka_unit_test(the_lead_is_bounded_in_time_and_in_bytes),
        cmocka_unit_test(only_a_majority_of_voters_in_the_leaders_term_makes_an_entry_stable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
