/* Describes a file of text: guesses the options that a job needs, then reads its start as that job would. */
#ifndef TRM_CLI_DESCRIBE_DESCRIBE_TEXT_H
#define TRM_CLI_DESCRIBE_DESCRIBE_TEXT_H

#include "jobs/plan/plan.h"

#define TRM_SKIP_GUESSED UINT32_MAX /* as trm_spec.skip_lines */

/* Appends the entries (description.h) of the plan's only file, and sets the plan's form of records. Fails
 * like trm_record_reader_next. */
trm_status trm_describe_text(trm_writer *out, trm_plan *plan, const trm_spec *spec, trm_err *err);

#endif
