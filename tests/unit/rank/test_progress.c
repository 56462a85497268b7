/* rank/progress: the line that says how far the job is. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/clock.h"
#include "rank/progress.h"
#include "runtime/os/terminal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

/* The line of a view that is shown `progress` `second` seconds after some moment. */
static const char *line_at(trm_progress_view *view, const trm_progress *progress, uint64_t second)
{
    static char line[TRM_PROGRESS_TEXT_BYTES];
    trm_progress_format(view, progress, (1000 + second) * TRM_NS_PER_S, line);
    return line;
}

static void work_on(trm_progress *progress, const char *phase, trm_stage_kind kind, trm_stage_progress is)
{
    progress->phase = phase;
    progress->working_count = 1;
    progress->working[0] =
        (trm_working){.kind = (uint8_t)kind, .reads_input = progress->bytes_total > 0, .is = is};
}

/* What earlier launches have done took none of this one's time: neither the time left nor the rate may count
 * it. */
static void a_resumed_job_is_measured_from_where_it_was(void **state)
{
    trm_progress_view view = {0};
    trm_progress progress = {.stages = 2, .bytes_in = 800, .bytes_total = 1000};
    work_on(&progress, "mapping", TRM_STAGE_MAP, (trm_stage_progress){.total = 10, .done = 8, .running = 1});
    assert_string_equal(line_at(&view, &progress, 0), "mapping 80%: 8 of 10 tasks, 800 B of 1.0 kB");
    progress.bytes_in = 810;
    assert_string_equal(line_at(&view, &progress, 1), "mapping 81%: 8 of 10 tasks, 10 B/s, 810 B of 1.0 kB");
    progress.bytes_in = 900;
    progress.working[0].is.done = 9;
    assert_string_equal(line_at(&view, &progress, 10),
                        "mapping 90%, next stage in 10 s: 9 of 10 tasks, 10 B/s, 900 B of 1.0 kB");
}

/* Each phase begins anew, and one that reads no input goes by its tasks. */
static void a_phase_is_measured_from_its_own_begin(void **state)
{
    trm_progress_view view = {0};
    trm_progress progress = {.stages = 3, .stages_done = 0};
    work_on(&progress, "sampling", TRM_STAGE_SAMPLE, (trm_stage_progress){.total = 2});
    assert_string_equal(line_at(&view, &progress, 0), "sampling 0%: 0 of 2 tasks");
    progress.stages_done = 2;
    work_on(&progress, "reducing", TRM_STAGE_REDUCE,
            (trm_stage_progress){.total = 100, .done = 50, .running = 4});
    assert_string_equal(line_at(&view, &progress, 500), "reducing 50%: 50 of 100 tasks");
    progress.working[0].is.done = 75;
    assert_string_equal(line_at(&view, &progress, 530),
                        "reducing 75%, 30 s left: 75 of 100 tasks, 50 tasks/min");
    progress.working_count = 0;
    progress.phase = "publishing";
    assert_string_equal(line_at(&view, &progress, 561), "publishing");
}

/* How far the last tasks are is not known, nor what a driver will ask for: then there is no time left. */
static void what_cannot_be_known_is_not_said(void **state)
{
    trm_progress_view view = {0};
    trm_progress progress = {.stages = 2, .stages_done = 1};
    work_on(&progress, "reducing", TRM_STAGE_REDUCE, (trm_stage_progress){.total = 100, .running = 4});
    line_at(&view, &progress, 0);
    progress.working[0].is.done = 95;
    assert_string_equal(line_at(&view, &progress, 19), "reducing 95%, 1 s left: 95 of 100 tasks, 5 tasks/s");
    progress.working[0].is.done = 96;
    assert_string_equal(line_at(&view, &progress, 32), "reducing 96%: 96 of 100 tasks, 3 tasks/s");
    progress.job = "step";
    progress.working[0].is = (trm_stage_progress){.total = 100, .done = 50, .running = 4};
    progress.working[0].call = 7;
    line_at(&view, &progress, 40);
    progress.working[0].is.done = 75;
    assert_string_equal(line_at(&view, &progress, 65),
                        "run 1, step: reducing 75%, next stage in 25 s: 75 of 100 tasks, 60 tasks/min");
}

/* Of gzip more is read than the files have: tasks that have not begun are not done for that. */
static void packed_input_is_not_done_too_soon(void **state)
{
    trm_progress_view view = {0};
    trm_progress progress = {.bytes_in = 3000, .bytes_total = 1000};
    work_on(&progress, "mapping", TRM_STAGE_MAP, (trm_stage_progress){.total = 40, .done = 14, .running = 4});
    assert_string_equal(line_at(&view, &progress, 0),
                        "mapping 45%: 14 of 40 tasks, 3.0 kB (unpacked) of 1.0 kB");
}

static void progress_names_its_job_and_never_goes_backwards(void **state)
{
    trm_progress_view view = {0};
    trm_progress progress = {.working_job = "load", .bytes_in = 690, .bytes_total = 1000};
    work_on(&progress, "mapping", TRM_STAGE_MAP, (trm_stage_progress){.total = 4, .done = 2, .running = 2});
    line_at(&view, &progress, 0);
    progress.bytes_in = 500;
    assert_string_equal(line_at(&view, &progress, 1), "load: mapping 69%: 2 of 4 tasks, 690 B of 1.0 kB");
    progress.job = "step";
    progress.calls = 1;
    progress.working[0].call = 2;
    progress.bytes_in = 1500;
    assert_string_equal(line_at(&view, &progress, 2), "run 2, step: mapping 50%: 2 of 4 tasks");
}

/* A narrow terminal gets whole pieces, as half a number would be a wrong one. */
static void a_line_is_cut_between_its_parts(void **state)
{
    static const char line[] = "mapping 90%, 10 s left: 9 of 10 tasks, 10 B/s\nmore";
    static const struct {
        unsigned columns;
        size_t len;
    } cases[] = {{80, 45}, {45, 45}, {44, 37}, {37, 37}, {36, 22}, {22, 22},
                 {21, 11}, {11, 11}, {10, 10}, {1, 1},   {0, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(trm_terminal_fit(line, cases[i].columns), cases[i].len);
    assert_int_equal(trm_terminal_fit("h\303\266her", 2), 3); /* characters, not bytes */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_resumed_job_is_measured_from_where_it_was),
        cmocka_unit_test(a_phase_is_measured_from_its_own_begin),
        cmocka_unit_test(what_cannot_be_known_is_not_said),
        cmocka_unit_test(progress_names_its_job_and_never_goes_backwards),
        cmocka_unit_test(packed_input_is_not_done_too_soon),
        cmocka_unit_test(a_line_is_cut_between_its_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
