/* The stop time-stamps, for files whose times may belong to another date than the job takes:
 *
 *  - a model dates January's mean on 1 February, the end of its bounds;
 *  - as a 32-bit number of days, 01:00 may read as 00:59:59.8. */
#ifndef TRM_WORKERS_INPUT_DATES_DATE_DOUBTS_H
#define TRM_WORKERS_INPUT_DATES_DATE_DOUBTS_H

#include "workers/input/typed/typed_file.h"

/* Of one source. It starts zeroed. */
typedef struct trm_date_doubts {
    bool has_examined;     /* the first file */
    uint64_t dated_at_end; /* a bit for each of its axes, and one for all variables */
} trm_date_doubts;

/* Stops the job if that decides a part of a date that the job reads, or a condition. Both files are bound.
 * Fails as format_file.h says. */
trm_status trm_date_doubts_warn(trm_date_doubts *self, const trm_typed_file *own, const trm_typed_file *first,
                                trm_task *user, trm_err *err);

#endif
