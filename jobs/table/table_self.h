/* Internals of the job table: the functions of table_calls.c that table.c uses to apply a commit. */
#ifndef TRM_JOBS_TABLE_TABLE_SELF_H
#define TRM_JOBS_TABLE_TABLE_SELF_H

#include "jobs/table/table.h"

/* Makes room for the largest request of a driver, so that no replica refuses one for lack of memory. Returns
 * false if out of memory. */
bool trm_table_reserve_asked(trm_table_job *job);
/* Decodes a driver attempt's request and appends its calls and stages. Adds nothing, and returns
 * TRM_ECORRUPT, if it is invalid. */
trm_status trm_table_add_asked(trm_calls *calls, trm_stages *stages, const trm_identity *of,
                               const uint8_t *asked, uint32_t len);
/* Call this after the first commit of all tasks of a stage with a call. After the last such stage, it records
 * the call's result. Errors: TRM_ENOMEM. */
trm_status trm_table_answer(trm_table_job *job, uint32_t stage);

#endif
