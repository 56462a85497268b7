/* Loads the modules of a job's formats in the supervisor, so that its executors inherit them. Parquet's has
 * over a hundred libraries, which cost more to load than a small task does to run.
 *
 * The plan does not exist yet, so the formats are predicted from a few inputs. An executor loads whatever is
 * missing. It also loads all by itself if the kernel has libraries of its own: the loader would otherwise
 * give the kernel those of the module that have the same names. */
#ifndef TRM_WORKERS_EXECUTOR_FORMAT_PRELOAD_H
#define TRM_WORKERS_EXECUTOR_FORMAT_PRELOAD_H

#include "jobs/model/spec.h"

#define TRM_PRELOAD_PROBE_MS 3000u /* for a child that looks at the inputs and the kernel */

/* Call it before the first executor is forked, with SIGCHLD blocked. Failures are left to the executors. */
void trm_format_preload(const trm_spec *spec);

#endif
