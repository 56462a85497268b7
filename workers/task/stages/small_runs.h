/* Runs with one partition and few pairs, in no order: many tasks write one each, and one task reads them all.
 * Both functions leave their message in self->err. */
#ifndef TRM_WORKERS_TASK_SMALL_RUNS_H
#define TRM_WORKERS_TASK_SMALL_RUNS_H

#include "workers/runs/run_reader.h"
#include "workers/runs/run_writer.h"
#include "workers/task/task_context.h"

/* Writes the attempt's run and records it in the report. `put` adds the pairs with trm_run_writer_put. After
 * a failure no file remains. */
trm_status trm_small_run_write(trm_attempt *self, trm_report *report,
                               trm_status (*put)(trm_attempt *self, trm_run_writer *writer));

/* Calls `take` for each pair of the runs that the attempt reads. Lists unreadable runs in the report. */
trm_status trm_small_runs_read(trm_attempt *self, trm_report *report,
                               void (*take)(void *context, const trm_segment_reader *pair), void *context);

#endif
