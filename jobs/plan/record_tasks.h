/* Cuts sources into tasks of so many records. The tasks' own reader counts them
 * (workers/input/record_count.h), so headers, comments and quoted newlines count as they will there. Tasks
 * are still ranges of bytes, so no count can lose or repeat a record. */
#ifndef TRM_JOBS_PLAN_RECORD_TASKS_H
#define TRM_JOBS_PLAN_RECORD_TASKS_H

#include "jobs/plan/plan.h"

typedef struct trm_record_cutter {
    const trm_spec *spec;
    const trm_metadata *metadata;
    const trm_plan *plan;
    uint32_t source;
    uint64_t memory_bytes;       /* of an executor */
    uint32_t absent_column;      /* for keys: as if a table lacked this column, from 1; or 0 */
    bool is_rest_absent;         /* and all after it */
    struct trm_case_list *texts; /* for keys: if not NULL, gets the records' texts */
    /* Private. */
    uint64_t records;
    trm_writer begin, unpacked; /* uint64_t by task */
} trm_record_cutter;

/* Takes the source's next record, which begins at this offset of the unpacked file. TRM_EUSAGE: too many
 * tasks. */
trm_status trm_record_cutter_take(trm_record_cutter *self, const trm_plan_file *file, uint64_t offset,
                                  trm_err *err);

/* Replaces the tasks of the sources that have `task_records`. Errors: those of reading; TRM_EUSAGE, also for
 * files with a format; TRM_ENOMEM. */
trm_status trm_plan_cut_by_records(trm_plan *plan, const trm_spec *spec, const trm_metadata *metadata,
                                   const trm_capacity *capacity, trm_err *err);

#endif
