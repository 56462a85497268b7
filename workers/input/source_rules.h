/* How a source is read, by its description and the command line. */
#ifndef TRM_WORKERS_INPUT_SOURCE_RULES_H
#define TRM_WORKERS_INPUT_SOURCE_RULES_H

#include "workers/input/reader.h"

/* `source` is the number of `in` in the plan. Uses the spec, the plan and the metadata of `of`, and borrows
 * the texts of `in`. */
trm_text_rules trm_text_rules_of(const trm_source *in, const trm_format_context *of, uint32_t source,
                                 uint32_t job_rules);

/* The same for the files of a source that `types_text`. The others are then for the rows that the job gets.
 */
trm_text_rules trm_text_rules_of_cells(const trm_source *in, const trm_format_context *of, uint32_t source,
                                       uint32_t job_rules);

#endif
