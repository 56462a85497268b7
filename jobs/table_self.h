/* Internals of the job table: the functions of table_calls.c that table.c uses to apply a commit. */
#ifndef TRM_JOBS_TABLE_SELF_H
#define TRM_JOBS_TABLE_SELF_H

#include "jobs/table.h"

/* Adds what an attempt of the driver has asked for, encoded; false: it is not sound, and nothing was added.
 */
bool trm_table_add_asked(trm_calls *calls, trm_stages *stages, const trm_identity *of, const uint8_t *asked,
                         uint32_t len);
/* After each task of a call that counts for the first time: if it was the last one, the call has its answer.
 * TRM_ENOMEM. */
trm_status trm_table_answer(trm_table_job *job, uint32_t call);

#endif
