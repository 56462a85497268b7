/* Reads a source for the planner, which cuts it by records. It runs no user code and no format module. */
#ifndef TRM_WORKERS_INPUT_RECORD_COUNT_H
#define TRM_WORKERS_INPUT_RECORD_COUNT_H

#include "jobs/plan/record_tasks.h"

/* For trm_capacity. Any thread. */
trm_status trm_read_records_to_cut(trm_record_cutter *cutter, trm_err *err);

#endif
