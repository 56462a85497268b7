/* A condition on an array masks values, and drops no cell. So it changes nothing for a job that reads only
 * coordinates and labels, although the user expects fewer rows. */
#ifndef TRM_WORKERS_INPUT_IDLE_MASK_H
#define TRM_WORKERS_INPUT_IDLE_MASK_H

#include "workers/input/filter/file_filter.h"

/* In a job with one source, warns if the filter masks none of the columns that the job reads for itself.
 * `is_used` marks those among the columns of `schema`, which describes the filter's file. `settled`
 * has the same columns, with the types that the job sees. */
void trm_idle_mask_warn(const trm_file_filter *filter, const trm_batch *schema, const trm_batch *settled,
                        const bool *is_used, trm_task *user);

#endif
