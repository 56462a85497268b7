/* Loads format modules into this process, each once and for good. For an executor's task thread only. */
#ifndef TRM_WORKERS_INPUT_FORMAT_LOADER_H
#define TRM_WORKERS_INPUT_FORMAT_LOADER_H

#include "jobs/plan/signatures.h"
#include "workers/input/typed/format_file.h"

/* Gets the module for the recognised input at `path`. Returns TRM_EINPUT or TRM_EJOB if there is none, if it
 * does not load, or if it has changed since the plan was made. */
trm_status trm_format_load(const trm_file_format **out, const trm_recognised *format,
                           const trm_format_context *context, const char *path, trm_err *err);

/* Returns a handle for dlsym, or NULL with the loader's message. */
void *trm_module_open(const char *path, trm_err *err);

#endif
