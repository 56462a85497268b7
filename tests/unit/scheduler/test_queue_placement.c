/* Which commands a placer offers after earlier attempts. The table passes through a snapshot after each
 * entry. */
#include "runtime/base/clock.h"
#include "scheduler/queue/placer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { OWN = 1, OTHER, PATIENCE_S = TRM_RETRY_PATIENCE_MS / 1000, LONG_S = 9000 };

static const trm_needs core = {.cores = 1};
static trm_queue_table table;
static trm_placer placer;
static trm_writer list, lanes;
static trm_working_ranks ranks;
static trm_placed_offers offers;

static void apply(uint64_t allocation, trm_queue_entry entry)
{
    entry.by.allocation = allocation;
    entry.joins = true;
    entry.profile = (trm_queue_profile){.hosts = 1, .cores = 1, .shapes = 1, .shape = {core}};
    assert_int_equal(trm_queue_table_check(&table, &entry), TRM_OK);
    assert_true(trm_queue_table_apply(&table, &entry, NULL));
    trm_writer_reset(&list);
    trm_queue_table_encode(&table, &list);
    trm_queue_table_close(&table);
    assert_true(trm_queue_table_decode(&table, trm_queue_bytes(&list)));
    trm_writer_close(&list);
    trm_writer_close(&lanes);
}

static trm_queue_ref submit(uint32_t count)
{
    trm_queue_group_encode(&(trm_queue_group){count, core}, &list);
    apply(OWN, (trm_queue_entry){.request = {.terms.list = 1, .groups = trm_queue_bytes(&list)}});
    return trm_queue_ref_of(table.applied, 0);
}

/* Returns the command that goes first, or 0. */
static trm_queue_ref first_at(uint64_t second, uint32_t seconds_left)
{
    placer.now_ns = (second + 1) * TRM_NS_PER_S;
    TRM_VEC_RESET(&offers);
    trm_placer_list_offers(&placer, seconds_left, core, &offers);
    return offers.count ? offers.at->is.oldest : 0;
}

static trm_queue_ref claim_first(uint64_t allocation)
{
    trm_queue_ref ref = first_at(0, LONG_S);
    assert_true(ref);
    trm_queue_claim_encode(&(trm_queue_claim){.needs = core, .count = 1}, &list);
    trm_put_varint(&lanes, offers.at->is.lane);
    apply(allocation, (trm_queue_entry){.claims = trm_queue_bytes(&list), .lanes = trm_queue_bytes(&lanes)});
    return ref;
}

static void attempt_first(uint8_t cause, uint64_t seconds)
{
    trm_queue_result record = {
        .ref = claim_first(OWN), .cause = cause, .took_us = 1000000 * seconds, .host = "n1"};
    trm_queue_result_encode(&record, &list);
    apply(OWN, (trm_queue_entry){.attempts = trm_queue_bytes(&list)});
}

static int set_up(void **state)
{
    placer = (trm_placer){.table = &table, .allocation = OWN, .ranks = &ranks};
    TRM_PUSH(&ranks, (trm_working_rank){trm_queue_host_key("n1"), core});
    apply(OTHER, (trm_queue_entry){0});
    return 0;
}

static int tear_down(void **state)
{
    trm_placer_close(&placer);
    trm_queue_table_close(&table);
    TRM_VEC_CLOSE(&ranks);
    TRM_VEC_CLOSE(&offers);
    return 0;
}

static void a_retry_waits_a_minute_for_another_host(void **state)
{
    trm_queue_ref ref = submit(1);
    attempt_first(TRM_CAUSE_FAILED, 0);
    assert_int_equal(first_at(0, LONG_S), 0);
    assert_int_equal(first_at(PATIENCE_S - 1, LONG_S), 0);
    assert_true(placer.awaits_host);
    assert_int_equal(first_at(PATIENCE_S, LONG_S), ref);
    assert_false(placer.awaits_host);
    assert_false(trm_placer_place(&placer, ref, core).may_move);
}

static void a_retry_is_left_to_a_host_that_has_begun(void **state)
{
    trm_queue_ref ref = submit(2);
    attempt_first(TRM_CAUSE_FAILED, 0);
    assert_int_equal(claim_first(OTHER), ref + 1);
    for (unsigned second = 0; second < 2 * PATIENCE_S; second++)
        assert_int_equal(first_at(second, LONG_S), 0);
    assert_false(placer.awaits_host);
}

static void an_unfit_host_gets_commands_only_as_the_last_one(void **state)
{
    trm_queue_ref ref = submit(2);
    attempt_first(TRM_CAUSE_UNFIT, 0);
    assert_int_equal(first_at(0, LONG_S), 0);
    assert_int_equal(first_at(LONG_S, LONG_S), 0);
    apply(OTHER, (trm_queue_entry){.evicts = 1});
    assert_int_equal(first_at(LONG_S, LONG_S), ref);
}

static void a_command_goes_last_if_it_has_outrun_the_time_left(void **state)
{
    trm_queue_ref ref = submit(2);
    attempt_first(TRM_CAUSE_STOPPED, 100);
    assert_int_equal(first_at(0, 101), ref);
    assert_int_equal(first_at(0, 100), ref + 1);
    assert_int_equal(offers.count, 2);
}

static void a_command_goes_last_after_two_interruptions(void **state)
{
    trm_queue_ref ref = submit(2);
    attempt_first(TRM_CAUSE_DIED, 7);
    attempt_first(TRM_CAUSE_EVICTED, 5);
    assert_int_equal(first_at(0, LONG_S), ref + 1);
    trm_queue_history history = trm_queue_history_of(trm_queue_table_find(&table, trm_queue_ref_id(ref)), 0);
    assert_int_equal(history.attempts, 2);
    assert_int_equal(history.deaths, 1);
    assert_int_equal(history.longest_s, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_retry_waits_a_minute_for_another_host, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_retry_is_left_to_a_host_that_has_begun, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unfit_host_gets_commands_only_as_the_last_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_command_goes_last_if_it_has_outrun_the_time_left, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_command_goes_last_after_two_interruptions, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
