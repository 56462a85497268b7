/* Finds the first file of arrays that --where leaves anything of. That may take opening thousands, so one
 * executor per host does it for all. */
#ifndef TRM_WORKERS_TASK_FIRST_MATCH_H
#define TRM_WORKERS_TASK_FIRST_MATCH_H

#include "workers/input/typed/typed_table.h"

/* A trm_first_finder, for a context whose `owner` is the trm_executor_env. */
trm_status trm_find_first_match(const trm_format_context *context, uint32_t *file, uint32_t source,
                                const trm_naming *naming, trm_err *err);

#endif
