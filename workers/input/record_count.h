/* Reads a source for the planner, which cuts it by records. It runs no user code and no format module. */
#ifndef TRM_WORKERS_INPUT_RECORD_COUNT_H
#define TRM_WORKERS_INPUT_RECORD_COUNT_H

#include "jobs/plan/record_tasks.h"

/* For trm_capacity. Any thread. */
trm_status trm_read_records_to_cut(trm_record_cutter *cutter, trm_err *err);

/* Returns a reader at the start of the source, or NULL without memory. The caller closes and frees it. */
struct trm_record_reader *trm_record_reader_of_source(const trm_record_cutter *cutter);

#endif
