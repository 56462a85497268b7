/* Keeps the directory of a case's failed attempt in the store, for inspection. Nothing depends on the copy.
 */
#ifndef TRM_WORKERS_TASK_FILES_FAILED_DIRS_H
#define TRM_WORKERS_TASK_FILES_FAILED_DIRS_H

#include "jobs/model/spec.h"

/* So that failures do not use up the quota that the results need. */
#define TRM_FAILED_DIRS_MAX 1000u
#define TRM_FAILED_DIR_FILES_MAX 200u
#define TRM_FAILED_DIR_BYTES_MAX (64u << 20)

/* Copies the regular files that fit of the directory that the executor has entered last (task_dirs.h), in
 * place of an earlier copy. Any process may call it. Blocks. */
void trm_failed_dir_keep(const trm_spec *spec, const char *run_store, uint32_t executor, uint64_t case_id);

#endif
