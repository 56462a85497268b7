/* Decides whether a module writes the output, and whether it is compressed, from the options or a name such
 * as x.parquet. Tasks follow the names of text formats themselves (jobs/model/output_name.h).
 *
 * That depends on the kernel, for one that writes raw bytes may write the format itself. So the launcher
 * loads it in a child process, and passes the findings to its ranks in TRIREME_WRITES. */
#ifndef TRM_CLI_ARGS_OUTPUT_FORMAT_H
#define TRM_CLI_ARGS_OUTPUT_FORMAT_H

#include "jobs/protocol/launch_options.h"

/* May set spec.written, spec.pack and `single`. Leaves spec.array_format only to a kernel that takes
 * it as a parameter. Fails with TRM_EUSAGE. Main thread. */
trm_status trm_output_format_choose(trm_options *options, trm_err *err);

#endif
