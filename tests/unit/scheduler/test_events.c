/* The event record of a large job stays bounded, and still accounts for every task
 * (docs/reference/events.md). */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/status/events.h"
#include "tests/support/hand_master.h"

#include <stdlib.h>

enum { MAP = 2, REDUCE = 4 }; /* a task of each stage */

static world *job;
static trm_events *events;
static struct {
    uint8_t *data;
    size_t len;
} record; /* the file loaded last */

static int set_up(void **state)
{
    static char directory[] = "/record";
    static trm_spec spec = {.state_dir = directory};
    static trm_master_config config;
    static trm_table_job table;
    static trm_turn turn = {.config = &config, .job = &table, .epoch = 7};
    job = begin(&(shape){.tasks = 3, .partitions = 2, .ranks = 1, .hosts = 1, .replicas = 1});
    config = (trm_master_config){.spec = &spec, .submission = &job->submission, .fs = job->fs};
    table.stages = job->submission.stages;
    record.data = NULL;
    return trm_fs_make_dirs(job->fs, "/record/" TRM_STDERR_NAME, 0, NULL) ||
           trm_events_create(&events, &turn, NULL);
}

static int tear_down(void **state)
{
    trm_events_destroy(events);
    free(record.data);
    end(job);
    return 0;
}

static trm_status load(const char *path)
{
    trm_journal_flush(trm_events_journal(events));
    free(record.data);
    record.data = NULL;
    return trm_fs_read_whole(job->fs, path, 64u << 20, &record.data, &record.len, NULL);
}

static unsigned occurrences(const char *text)
{
    unsigned count = 0;
    size_t len = strlen(text);
    assert_int_equal(load("/record/" TRM_EVENTS_NAME), TRM_OK);
    for (size_t i = 0; i + len <= record.len; i++)
        count += record.data[i] == text[0] && memcmp(record.data + i, text, len) == 0;
    return count;
}

static void finish_tasks(unsigned count, uint32_t task, uint64_t ms)
{
    trm_report report = {.task = task,
                         .started_ms = 5,
                         .ended_ms = 5 + ms,
                         .output = {{.bytes = 3, .records = 1}, {.bytes = 4, .records = 1}}};
    report.counters.value[TRM_COUNTER_MAP_BYTES_IN] = 11;
    while (count--)
        trm_events_prepared(events, 0, &report);
}

static void tasks_beyond_the_limit_are_summed_once(void **state)
{
    finish_tasks(20000 + 10, MAP, 30);
    finish_tasks(1000 + 1, REDUCE, 40);
    trm_events_sums(events, 0, 0);
    trm_events_sums(events, 0, 0);
    assert_int_equal(occurrences("\"task\",\"stage\":\"map\",\"task\":2,"), 20000);
    assert_int_equal(occurrences("\"task\",\"stage\":\"reduce\",\"task\":1,"), 1000);
    assert_int_equal(occurrences("\"event\":\"tasks\""), 2);
    assert_int_equal(
        occurrences("\"map\",\"tasks\":10,\"bytes\":70,\"records\":20,\"ms\":300,\"bytes_in\":110}"), 1);
    assert_int_equal(occurrences("\"reduce\",\"tasks\":1,\"bytes\":7,\"records\":2,\"ms\":40,"), 1);
}

static void slow_tasks_are_listed_beyond_the_limit(void **state)
{
    finish_tasks(20000, MAP, 1);
    finish_tasks(1, MAP, 99); /* too short to matter */
    finish_tasks(1000, REDUCE, 200);
    finish_tasks(1, REDUCE, 400); /* no more than twice the average */
    assert_int_equal(occurrences("\"event\":\"task\""), 21000);
    finish_tasks(1, REDUCE, 402);
    assert_int_equal(occurrences("\"to\":407"), 1);
    finish_tasks(6000, MAP, 100);
    assert_int_equal(occurrences("\"event\":\"task\""), 26000);
}

static void failures_are_bounded(void **state)
{
    trm_report report = {.task = REDUCE, .status = TRM_EKERNEL, .text = "no", .text_len = 2};
    for (; report.attempt < 20002; report.attempt++) {
        trm_events_failure(events, 0, &report, report.attempt % 4 == 1);
        trm_events_abandoned(events, 0, &report, "lost");
    }
    trm_events_trial(events, 0, &report);
    assert_int_equal(occurrences("\"failed\""), 5000);
    assert_int_equal(occurrences("\"returned\""), 15000);
    assert_int_equal(occurrences("\"probe\""), 0);
    assert_int_equal(occurrences("\"abandoned\""), 20000);
    assert_int_equal(load("/record/stderr/reduce-00001.e7.a0"), TRM_ELOST);
    assert_int_equal(load("/record/stderr/reduce-00001.e7.a397"), TRM_OK);
    assert_int_equal(load("/record/stderr/reduce-00001.e7.a401"), TRM_ELOST);
}

static void printed_output_ends_with_one_notice(void **state)
{
    static char text[TRM_EVENT_PRINTED_BYTES_MAX / 64];
    memset(text, 'x', sizeof text);
    for (unsigned i = 0; i < 70; i++) {
        trm_events_printed(events, 0, MAP, i, text, sizeof text);
        trm_journal_flush(trm_events_journal(events));
    }
    assert_int_equal(occurrences("\"printed\""), 64);
    assert_int_equal(occurrences("further output is discarded"), 1);
}

static void only_changes_are_recorded(void **state)
{
    static const char phase[] = "mapping";
    trm_events_sums(events, 2, 30);
    for (unsigned i = 0; i < 2; i++) {
        trm_events_phase(events, phase);
        trm_events_order(events, 0, MAP);
        trm_events_sums(events, 7, 100);
    }
    assert_int_equal(occurrences(phase), 1);
    assert_int_equal(occurrences("first_order"), 1);
    assert_int_equal(occurrences("\"copied\""), 2);
    assert_int_equal(occurrences("\"count\":5,\"bytes\":70"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(tasks_beyond_the_limit_are_summed_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(slow_tasks_are_listed_beyond_the_limit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(failures_are_bounded, set_up, tear_down),
        cmocka_unit_test_setup_teardown(printed_output_ends_with_one_notice, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_changes_are_recorded, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
