/* Handles a launch's time limit (--time-left, or the limit of its batch job):
 *
 *     a task would not finish in time ─▶ it is not started ─▶ no task is running ─┐
 *     a few seconds before the deadline ──────────────────────────────────────────┴▶ stop
 *
 * The job stops as if the user had requested it, and the same command resumes it.
 *
 * The estimated task duration is the mean of the tasks that this master has seen finish. Until there is
 * one, it keeps starting tasks, so every launch makes progress and a wrong estimate costs only one launch.
 * There is no safety margin: a task that is cut off wastes only an executor that would have been idle.
 *
 * If a launch with the full time finishes no task, the next would not either, and the batch system would
 * requeue the job for ever. The job therefore fails and tells the user what to change.
 *
 * A task that saves itself always starts, and a save counts as progress. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_TIME_LIMIT_H
#define TRM_SCHEDULER_MASTER_TASKS_TIME_LIMIT_H

#include "scheduler/master/tasks/attempts.h"
#include "jobs/model/stages/save_interval.h"
#include "scheduler/master/tasks/tasks.h"

#define TRM_FLUSH_MS 5000u /* how long an interrupted job waits for its log */
#define TRM_BYE_MS 10000u  /* how long an ended job waits for its ranks */

/* How many tasks of the stage one executor can finish before the launch must end; UINT64_MAX if that is
 * unknown or does not matter. */
uint64_t trm_time_limit_tasks(const trm_turn *turn, const trm_tasks *tasks, uint32_t stage);
/* May end the job. late[i]: stage i has waiting tasks that cannot finish in time. The caller zero-initialises
 * `late` and keeps it between calls. */
void trm_time_limit_step(const trm_turn *turn, trm_ranks *ranks, const trm_tasks *tasks,
                         const trm_attempts *attempts, trm_stage_set *late, uint64_t *wake_ns);

/* The number of tasks that have ever finished. A launch that does not raise it has only repeated work. */
uint64_t trm_time_limit_progress(const trm_turn *turn);

/* When work must stop so that the launch ends in time; 0: never. */
uint64_t trm_time_limit_ns(const trm_spec *spec);

/* The time until the job is stopped. Only for a job that has a deadline. */
uint64_t trm_time_limit_left_ns(const trm_turn *turn);

#endif
