/* What a program's outputs declare, and whether they suit the format that was asked for. */
#ifndef TRM_JOBS_OUTPUT_OUTPUT_CHECK_H
#define TRM_JOBS_OUTPUT_OUTPUT_CHECK_H

#include "jobs/model/metadata.h"

/* The launcher passes these letters to its ranks. */
typedef enum trm_offer {
    TRM_OFFERS_BYTES = 'b', /* which may have any format already */
    TRM_OFFERS_TABLE = 't',
    TRM_OFFERS_TABLES = 's',
    TRM_OFFERS_ARRAYS = 'a'
} trm_offer;

/* `jobs` are in the order of `metadata`. */
trm_offer trm_outputs_offer(const trm_shaped_job *jobs, const trm_metadata *metadata);
/* Returns TRM_EJOB for wrong .columns, .arrays or .chunks, TRM_EUSAGE if the outputs cannot have the format,
 * and TRM_EOUTPUT if this build cannot write it. */
trm_status trm_outputs_check(const trm_shaped_job *jobs, const trm_metadata *metadata, trm_written format,
                             trm_err *err);

/* Whether the pairs of an output can have so many columns. */
bool trm_output_takes_columns(const trm_shape *shape, uint32_t output, size_t count);
/* Returns the type of one of those columns: 'u', 'i', 'f' or 's'. */
char trm_output_field_type(const trm_shape *shape, uint32_t output, size_t column);

#endif
