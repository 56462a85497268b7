/* The times and durations of the sources of a user's job, which get one unit and calendar if the sources
 * differ. With --allow time-units, each source keeps the units of its first file. */
#ifndef TRM_WORKERS_TASK_SOURCE_TIMES_H
#define TRM_WORKERS_TASK_SOURCE_TIMES_H

#include "workers/task/tables/input_table.h"

/* `tables`: by source, with their schemas; NULL for other sources. Ends the attempt on failure. */
void trm_attempt_match_times(trm_attempt *self, trm_typed_table *const tables[TRM_SOURCES_MAX]);
/* Unless `status` is TRM_OK: ends the attempt, and gives up its tables, of which only some may be converted.
 */
void trm_attempt_expect_settled(trm_attempt *self, trm_status status);

#endif
