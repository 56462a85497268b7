/* Internals of the job table: the functions of table_calls.c that table.c uses to apply a commit. */
#ifndef TRM_JOBS_TABLE_TABLE_SELF_H
#define TRM_JOBS_TABLE_TABLE_SELF_H

#include "jobs/table/table.h"

/* Decodes a driver attempt's request and appends its calls and stages. Adds nothing on TRM_ENOMEM, or
 * on TRM_ECORRUPT if it is invalid. */
trm_status trm_table_add_asked(trm_calls *calls, trm_stages *stages, const trm_identity *of,
                               const uint8_t *asked, uint32_t len);
/* Call this after the first commit of each task of a call. After the last one, it records the call's result.
 * Errors: TRM_ENOMEM. */
trm_status trm_table_answer(trm_table_job *job, uint32_t call);

#endif
