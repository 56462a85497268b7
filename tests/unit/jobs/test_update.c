/* Updates of a long loop's stages, calls and results. */
#include "jobs/model/stages/update.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

typedef struct lists {
    trm_stages stages;
    trm_calls calls;
    trm_update_mark mark;
} lists;

static lists sender, receiver;
static trm_writer frame;

/* Each round answers the call before its own, except that call 0 never finishes. */
static void run_rounds(uint32_t rounds)
{
    for (uint32_t i = 0; i < rounds; i++) {
        uint32_t call = sender.calls.count;
        double total[TRM_TOTALS_MAX] = {[TRM_TOTALS_MAX - 1] = call - 1};
        assert_true(trm_stages_add_driver(&sender.stages, 0));
        assert_int_equal(trm_calls_add(&sender.calls, &(trm_call){.totals_count = TRM_TOTALS_MAX}), TRM_OK);
        if (call > 1)
            assert_int_equal(trm_calls_answer(&sender.calls, call - 1, total), TRM_OK);
    }
}

static void encode(void)
{
    trm_writer_reset(&frame);
    trm_update_encode(&sender.stages, &sender.calls, &sender.mark, &frame);
    assert_in_range(frame.len, 1, TRM_UPDATE_BYTES_MAX);
}

static trm_status decode(size_t len)
{
    trm_reader in;
    trm_reader_init(&in, frame.data, len);
    return trm_update_decode(&receiver.stages, &receiver.calls, &receiver.mark, &in);
}

static void catch_up(void)
{
    do {
        encode();
        assert_int_equal(decode(frame.len), TRM_OK);
    } while (!receiver.mark.is_whole);
    assert_int_equal(receiver.stages.count, sender.stages.count);
    assert_int_equal(receiver.calls.count, sender.calls.count);
    assert_int_equal(receiver.calls.answers, sender.calls.answers);
    for (uint32_t i = 1; i + 1 < receiver.calls.count; i++)
        assert_true(receiver.calls.total[receiver.calls.at[i].answer + TRM_TOTALS_MAX - 1] == i);
}

static int close_all(void **state)
{
    trm_stages_close(&sender.stages);
    trm_stages_close(&receiver.stages);
    trm_calls_close(&sender.calls);
    trm_calls_close(&receiver.calls);
    trm_writer_close(&frame);
    sender = receiver = (lists){0};
    return 0;
}

static void a_late_receiver_catches_up_and_then_gets_only_what_is_new(void **state)
{
    run_rounds(5000);
    catch_up();
    run_rounds(1);
    catch_up();
    assert_in_range(frame.len, 1, 64 + 8 * TRM_TOTALS_MAX);
    assert_int_equal(trm_stages_number(&receiver.stages, 5000), 5000);
}

static void a_missed_update_is_noticed_and_the_sender_starts_again(void **state)
{
    run_rounds(300);
    catch_up();
    for (unsigned i = 0; i < 2; i++) {
        run_rounds(1);
        encode();
    }
    assert_int_equal(decode(frame.len), TRM_AGAIN);
    sender.mark = (trm_update_mark){0};
    catch_up();
}

static void an_update_that_is_cut_short_changes_nothing(void **state)
{
    run_rounds(3);
    catch_up();
    run_rounds(2);
    encode();
    for (size_t len = 0; len < frame.len; len++) {
        assert_int_equal(decode(len), TRM_ECORRUPT);
        assert_true(receiver.stages.count == 3 && receiver.calls.count == 3 && !receiver.calls.at[2].is_done);
    }
    assert_int_equal(decode(frame.len), TRM_OK);
    catch_up();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_late_receiver_catches_up_and_then_gets_only_what_is_new, close_all),
        cmocka_unit_test_teardown(a_missed_update_is_noticed_and_the_sender_starts_again, close_all),
        cmocka_unit_test_teardown(an_update_that_is_cut_short_changes_nothing, close_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
