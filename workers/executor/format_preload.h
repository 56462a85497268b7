/* Loads the modules of a job's formats in the supervisor, so that its executors inherit them. Parquet's has
 * over a hundred libraries, which cost more to load than a small task does to run.
 *
 * The first executor is forked before that, and loads them by itself at the same time. It has told the rank
 * what the kernel is by then, so the job is planned meanwhile.
 *
 * The plan does not exist yet, so the formats are predicted from a few inputs. An executor loads whatever is
 * missing. It also loads all by itself if the kernel has libraries of its own: the loader would otherwise
 * give the kernel those of the module that have the same names. */
#ifndef TRM_WORKERS_EXECUTOR_FORMAT_PRELOAD_H
#define TRM_WORKERS_EXECUTOR_FORMAT_PRELOAD_H

#include "jobs/model/spec.h"

#define TRM_PRELOAD_PROBE_MS 3000u /* for a child that looks at the inputs and the kernel */

/* Call it before the first executor is forked, with SIGCHLD blocked. Returns whether there is anything to
 * load. All failures are left to the tasks. */
bool trm_format_predict(const trm_spec *spec);
void trm_format_preload(void);             /* in the supervisor */
void trm_format_preload_in_executor(void); /* does nothing if it was forked after that */

#endif
