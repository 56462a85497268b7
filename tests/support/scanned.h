/* Does the work of the scan stage in one process, for tests that read a plan's tasks themselves. */
#ifndef TRM_TESTS_SUPPORT_SCANNED_H
#define TRM_TESTS_SUPPORT_SCANNED_H

#include "workers/input/reader.h"
#include "workers/input/scan.h"

#include <assert.h>

#define SCANNED_TASKS_MAX 100000u

/* Of the plan that was scanned last, by task. */
static trm_task_start scanned_starts[SCANNED_TASKS_MAX + 1];
static trm_scanned scanned_ranges[SCANNED_TASKS_MAX];
static uint64_t scanned_again_bytes; /* that the sum had to read */

static inline trm_status scan_plan(const trm_plan *plan, trm_err *err)
{
    trm_input_stream stream = {0};
    const trm_scanner scanner = {.plan = plan, .stream = &stream, .bytes_read = &scanned_again_bytes};
    trm_status status = TRM_OK;
    assert(plan->tasks <= SCANNED_TASKS_MAX);
    for (uint32_t task = 0; task <= plan->tasks; task++)
        scanned_starts[task] = trm_plan_start(plan, task);
    for (uint32_t task = plan->scan_end; status == TRM_OK && task-- > plan->scan_first;)
        status = trm_scan_range(&scanner, &scanned_ranges[task], task, err);
    scanned_again_bytes = 0;
    if (status == TRM_OK && plan->scan_end)
        status =
            trm_scan_sum(&scanner, scanned_starts + plan->scan_first, scanned_ranges + plan->scan_first, err);
    trm_input_stream_destroy(&stream);
    return status;
}

static inline trm_status scanned_find(void *context, uint32_t task, trm_task_start starts[2], trm_err *err)
{
    starts[0] = scanned_starts[task];
    starts[1] = scanned_starts[task + 1];
    return TRM_OK;
}

/* Scans the plan if it needs that, and lets `reader` read its tasks. */
static inline trm_status scan_for(trm_record_reader *reader, const trm_plan *plan, trm_err *err)
{
    reader->find_starts = scanned_find;
    return plan->scan_end ? scan_plan(plan, err) : TRM_OK;
}

#endif
