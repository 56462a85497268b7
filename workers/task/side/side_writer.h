/* Merges the partitions of a data set, one after the other, into a value (side_file.h).
 *
 * The only reduce of a job can spare the side task. Its attempts may differ, but only the value of the first
 * commit counts. */
#ifndef TRM_WORKERS_TASK_SIDE_SIDE_WRITER_H
#define TRM_WORKERS_TASK_SIDE_SIDE_WRITER_H

#include "workers/runs/reduce_inputs.h"
#include "workers/task/task_context.h"

#define TRM_SIDE_EARLY_BYTES_MAX (4ul << 20) /* of a data set that its reduce saves */
#define TRM_SIDE_SEGMENTS_MAX 16384u         /* that a side task looks up at a time */

/* In a side task: saves its partitions durably, and sets *bytes. The task's merge must exist. */
trm_status trm_side_save(trm_attempt *self, uint64_t *bytes, trm_reduce_inputs *inputs);
/* In a reduce that has finished its run: if it is the only one, saves the small data sets that a side stage
 * is likely to ask for. Returns those, as bits. A failure only leaves the work to the side task. */
uint32_t trm_side_save_early(trm_attempt *self, bool has_run);

#endif
