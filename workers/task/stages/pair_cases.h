/* The cases of a data set: a source with .task_records reads it from its side stage, so many pairs to a task.
 *
 *     side ─▶ the driver counts the tasks, and lists their keys for the leader (jobs/reuse/case_list.h)
 *          ─▶ the first task on each host indexes the pairs ─▶ each task maps its own
 *
 * A seed and a key are made of the pairs as record_keys.h makes them of records, and never change either. */
#ifndef TRM_WORKERS_TASK_STAGES_PAIR_CASES_H
#define TRM_WORKERS_TASK_STAGES_PAIR_CASES_H

#include "workers/task/part_writer.h"
#include "workers/task/side/side_file.h"

/* In a driver: sets *tasks, which is at least 1. With `lists`, durably saves their list if they are stored.
 * Errors: those of side_cursor.h and fs.h, and TRM_EREFUSED for too many. */
trm_status trm_pair_cases_count(uint32_t *tasks, trm_executor_env *env, uint32_t job, uint32_t source,
                                uint32_t side_stage, bool lists, trm_err *err);

/* These take a task of a stage with trm_stages_has_pair_cases, and fail in the same way. The second sets
 * `out` to its pairs, in a copy that `room` owns. */
trm_status trm_pair_cases_seed(uint64_t *out, trm_executor_env *env, uint32_t task, trm_err *err);
trm_status trm_pair_cases_read(trm_side_piece *out, trm_writer *room, trm_executor_env *env, uint32_t task,
                               trm_err *err);

/* Names a pair by its key, or by its value if the key is empty. `room` holds a number. */
trm_string trm_pair_case_text(char room[TRM_NUMBER_BYTES_MAX], const trm_data_set *of,
                              const trm_record *pair);

#endif
