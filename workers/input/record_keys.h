/* Makes the keys and the seeds of the map tasks of one source, which has TRM_NONE or is cut by records.
 *
 *     content    the records' bytes, in their order; for TRM_NONE, the task's index
 *     seed       the content, and how many earlier tasks of the source have the same
 *     key        the seed, the source, and of the records' files: the header, the separator and the decimal
 *                commas, also those of the first file; for TRM_PATH, the size and the time
 *     watched    the key; for TRM_PATH only the files' names, because the watcher lists their content
 *
 * Stored results and users' random numbers rest on these values, so they never change. The functions read the
 * whole source, and fail like the reader, or with TRM_EINPUT if its records are not the planned ones. Any
 * thread. */
#ifndef TRM_WORKERS_INPUT_RECORD_KEYS_H
#define TRM_WORKERS_INPUT_RECORD_KEYS_H

#include "jobs/model/identity/task_key.h"
#include "jobs/plan/record_tasks.h"

/* Both fill an entry for each task of of->source. TRM_EOF: no row has of->absent_column. */
trm_status trm_read_task_keys(const trm_record_cutter *of, trm_task_key *out, trm_err *err);
trm_status trm_read_task_seeds(const trm_record_cutter *of, uint64_t *out, trm_err *err);

/* The same as the entry of a TRM_NONE task. */
uint64_t trm_seed_of_index(uint64_t index);

#endif
