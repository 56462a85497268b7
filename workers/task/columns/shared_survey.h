/* One executor per host takes the survey of a source's columns for all. */
#ifndef TRM_WORKERS_TASK_SHARED_SURVEY_H
#define TRM_WORKERS_TASK_SHARED_SURVEY_H

#include "workers/input/columns/column_survey.h"

/* A trm_surveyor, for a context whose `owner` is the trm_executor_env. */
trm_status trm_shared_survey(const trm_format_context *context, trm_survey *out, uint32_t source,
                             const trm_typed_names *names, trm_err *err);

#endif
