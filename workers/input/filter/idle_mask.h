/* A condition on a variable makes values missing in the cells that fail. That would change nothing for a job
 * that reads only coordinates and labels, so such a job loses those cells, or is refused. */
#ifndef TRM_WORKERS_INPUT_IDLE_MASK_H
#define TRM_WORKERS_INPUT_IDLE_MASK_H

#include "workers/input/filter/file_filter.h"

/* Whether the filter has such a condition, but masks none of the columns that the job reads for itself.
 * `is_used` marks those among the columns of `schema`, which describes the filter's file of arrays. */
bool trm_mask_is_idle(const trm_file_filter *filter, const trm_batch *schema, const bool *is_used);
/* For such a filter. Returns TRM_ETEXT. */
trm_status trm_idle_mask_refuse(const trm_file_filter *filter, const trm_batch *schema, trm_err *err);

#endif
