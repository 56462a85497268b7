/* Tells the user of failed attempts and tasks, and in the end fails the job with the first task's message.
 *
 * A task's final failure is reported immediately, but the job fails only after the other tasks have run.
 * Their output is kept for the next launch, and the user sees all failures at once. A kernel that never
 * works ends the job early, and a changed input ends it immediately. This is soft state: a new master tries
 * a failed task once more. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_FAILURE_NOTICES_H
#define TRM_SCHEDULER_MASTER_TASKS_FAILURE_NOTICES_H

#include "scheduler/master/tasks/dispatch.h"

/* All zero at first, except `on`. */
typedef struct trm_failure_notices {
    const trm_dispatch *on;
    uint64_t fresh_failure_ns; /* set by the caller: when a task last failed as the first of its executor */
    bool wait_said, failure_said, new_process_said, exit_said, cost_said;
    uint32_t failed_tasks;                /* permanently */
    trm_status failed_status;             /* of the first of them */
    char failed_text[TRM_TEXT_BYTES_MAX]; /* likewise */
} trm_failure_notices;

/* Logs the first failure at once, because the last attempt may be hours away. */
void trm_failure_notices_retry(trm_failure_notices *self, uint32_t from, uint32_t task, const char *text,
                               size_t len);
/* Takes a task's last failure, once the job table has it. May fail the job. */
void trm_failure_notices_final(trm_failure_notices *self, const trm_failure *last, const char *why);
/* Advises on the task's process, once for each cause: the task had failed only after other tasks, an exit
 * handler has failed, or processes take most of the time. */
void trm_failure_notices_succeeded(trm_failure_notices *self, const trm_report *report);
/* Says once that a retry waits for a control, which would otherwise look like a hang. */
void trm_failure_notices_say_wait(trm_failure_notices *self);
/* Fails the job if a task has failed permanently and no other can run. */
void trm_failure_notices_end_job(const trm_failure_notices *self);

#endif
