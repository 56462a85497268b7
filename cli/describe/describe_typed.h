/* Describes a file that a format module reads. It loads the module into this process. */
#ifndef TRM_CLI_DESCRIBE_DESCRIBE_TYPED_H
#define TRM_CLI_DESCRIBE_DESCRIBE_TYPED_H

#include "jobs/plan/plan.h"

/* Appends the entries (description.h) of the plan's only file. Fails as format_file.h says. */
trm_status trm_describe_typed(trm_writer *out, const trm_plan *plan, const trm_spec *spec, trm_err *err);

#endif
