/* Finds the starts of tasks that depend on all that precedes them in their file (trm_plan_needs_scan).
 *
 *     planned starts     │            │            │
 *     file               ├──┬──┬──┬──┬──┬──┬──┬──┬──┬──┬──     blocks
 *     ranges             └──────────────┴───────────┴─────     each is scanned on its own, in any order
 *
 * A task's range leads from the previous start in its file to its own. Adding up the ranges of a file gives
 * each task's uncompressed offset and the number of lines before it.
 *
 * In BGZF a range's first block is not known until the range before it has been scanned, so the scan guesses
 * it. The sum accepts a range only if it begins where the previous one ended, and scans it again otherwise. A
 * false header thus costs time, and the result is always that of one pass from the start of the file. */
#ifndef TRM_WORKERS_TASK_SCAN_H
#define TRM_WORKERS_TASK_SCAN_H

#include "workers/input/input_stream.h"

typedef struct trm_scanned {
    uint64_t from, to; /* offsets in the file; both 0 if the range has not been scanned */
    uint64_t bytes;    /* uncompressed */
    uint64_t newlines; /* 0 unless records have several lines */
} trm_scanned;

typedef struct trm_scanner {
    const trm_plan *plan;
    trm_input_stream *stream; /* borrowed; closed between calls */
    uint64_t *bytes_read;     /* progress: grows by the stored bytes of each range, with relaxed atomics */
} trm_scanner;

/* Scans the range of a task that needs a scan. If the guess fails, succeeds and leaves the range to the sum.
 * Errors: those of input_stream.h. */
trm_status trm_scan_range(const trm_scanner *self, trm_scanned *out, uint32_t task, trm_err *err);
/* Turns ranges into starts. Both arrays have an entry per task from plan->scan_first to plan->scan_end. Scans
 * the ranges that are missing or wrong, and can fail like trm_scan_range. */
trm_status trm_scan_sum(const trm_scanner *self, trm_task_start *starts, const trm_scanned *ranges,
                        trm_err *err);

#endif
