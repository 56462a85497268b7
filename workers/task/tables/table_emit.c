/* trm_emit_record and trm_emit_row of trireme.h. */
#include "workers/task/tables/input_table.h"

void trm_emit_record(trm_task *task, const void *data, size_t len)
{
    trm_attempt *self = trm_attempt_of(task);
    if (self->mode != TRM_EMIT_PART || self->job->out[0].format != TRM_RECORDS)
        trm_attempt_reject(self,
                           "trm_emit_record and trm_emit_row need an output with .format = TRM_RECORDS, and "
                           "work only in reduce, or in the map of a map-only job");
    trm_status status = trm_attempt_emit_record(self, data, len);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
}

void trm_emit_row(trm_task *task, const trm_field *fields, size_t count)
{
    trm_field row = trm_join(task, fields, count);
    trm_emit_record(task, row.data, row.len);
}
