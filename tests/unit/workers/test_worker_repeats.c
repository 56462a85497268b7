/* workers/worker, played by hand: orders that run again after they have run out of memory. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/hand_worker.h"

/* Executor 1 dies in attempt 8.0, while executor 0 is idle. */
static void run_out_of_memory(void)
{
    tell(TRM_WIRE_ORDER, "7.0 8.0");
    finish(0, TRM_OK, .ended_ms = 10000);
    taken(SUBMITTED);
    taken(TRM_WIRE_REPORT);
    temp_tree_text(&w.tree, "own/m8.e5.a0.run", "half");
    die(1, .status = TRM_ELIMIT, .running = true, .is_inconclusive = true);
    expect(TRM_WIRE_REPORT, "");
}

static void a_repeat_is_the_first_order_of_the_replacement(void **state)
{
    run_out_of_memory();
    expect(SUBMITTED, "");
    tell(TRM_WIRE_ORDER, "9.0 10.0");
    expect(SUBMITTED, "9.0");
    ready(1);
    expect(SUBMITTED, "8.0");
    finish(1, TRM_OK);
    expect(TRM_WIRE_REPORT, "8.0:OK");
}

static void a_slow_disk_does_not_remove_what_the_repeat_has_written(void **state)
{
    w.disk_hangs = true;
    run_out_of_memory();
    ready(1);
    temp_tree_text(&w.tree, "own/m8.e5.a0.run", "whole");
    w.disk_hangs = false;
    settle();
    expect_files("m8.e5.a0.run");
}

static void a_pulse_counts_a_waiting_repeat(void **state)
{
    run_out_of_memory();
    pass_ms(TRM_PULSE_MS);
    assert_int_equal(w.pulse.queued, 1);
}

static void a_cancelled_repeat_does_not_run_and_leaves_no_file(void **state)
{
    run_out_of_memory();
    tell(TRM_WIRE_CANCEL, "8.0");
    expect(TRM_WIRE_REPORT, "8.0:EFENCED");
    ready(1);
    expect(SUBMITTED, "");
    expect_files("");
}

static void a_repeat_is_returned_if_the_replacement_cannot_start(void **state)
{
    run_out_of_memory();
    ready(1, .status = TRM_EIO);
    expect(TRM_WIRE_REPORT, "8.0:AGAIN");
    expect_files("");
}

static void a_repeat_is_returned_if_the_supervisor_is_gone(void **state)
{
    run_out_of_memory();
    die(0, .status = TRM_EPEER);
    expect(TRM_WIRE_REPORT, "8.0:AGAIN");
}

static void a_stopped_job_keeps_no_file_of_a_waiting_repeat(void **state)
{
    run_out_of_memory();
    trm_worker_leave(w.worker, &(trm_end){.keep_runs = true});
    settle();
    expect_files("");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(joined, a_repeat_is_the_first_order_of_the_replacement),
        TEST(joined, a_slow_disk_does_not_remove_what_the_repeat_has_written),
        TEST(joined, a_pulse_counts_a_waiting_repeat),
        TEST(joined, a_cancelled_repeat_does_not_run_and_leaves_no_file),
        TEST(joined, a_repeat_is_returned_if_the_replacement_cannot_start),
        TEST(joined, a_repeat_is_returned_if_the_supervisor_is_gone),
        TEST(joined, a_stopped_job_keeps_no_file_of_a_waiting_repeat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
