/* How the store of --reuse knows a command's output. The functions block. */
#ifndef TRM_CLI_RUN_REUSE_OUTPUT_H
#define TRM_CLI_RUN_REUSE_OUTPUT_H

#include "jobs/model/spec.h"
#include "jobs/reuse/reuse_dir.h"

/* An output that is a single file has no state that says who made it, so the store remembers its stamp. Call
 * `note` once it is published. `is_own` then tells whether it is still that file; false for other outputs. */
void trm_reuse_output_note(const trm_spec *spec, const trm_reuse_dir *dir);
bool trm_reuse_output_is_own(const trm_spec *spec, const trm_reuse_dir *dir);

#endif
