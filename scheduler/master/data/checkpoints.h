/* Saves the runs that all remaining work starts from (trm_table_frontier) in the state directory, so that
 * finished work outlives scratch. outputs.h restores them. No task waits for a checkpoint.
 *
 *     IDLE ─ HOLD ─▶ COPYING ─ SAVED, CHECKPOINT ─▶ RECORDING ─▶ SWEEPING the old one ─▶ IDLE
 *                       └─ the disk is full ───────────────────▶ SWEEPING the new one ─▶ IDLE
 *
 * A checkpoint begins whenever saving pays (checkpoint_cost.h), also when the job stops or fails. It copies
 * only the runs that the last one lacks. The last one stays until the log has the new one, so a leader's
 * death costs only the checkpoint in progress.
 *
 * A run that is out of reach, unreadable or slow to copy does not hold back the others. They are recorded as
 * a *part*, beside the last whole checkpoint. outputs.h replaces an unreadable run at once.
 *
 * A failure is a warning. If the job itself runs out of space on that disk, the checkpoint is removed. But at
 * a full quota the last one stays: others may share the quota, and keep it full whatever this job frees. */
#ifndef TRM_SCHEDULER_MASTER_CHECKPOINTS_H
#define TRM_SCHEDULER_MASTER_CHECKPOINTS_H

#include "scheduler/master/tasks/dispatch.h"
#include "scheduler/master/data/outputs.h"
#include "scheduler/master/data/transfers.h"

typedef struct trm_checkpoints trm_checkpoints;

/* Borrows its arguments. TRM_ENOMEM. */
trm_status trm_checkpoints_create(trm_checkpoints **out, const trm_dispatch *on, const trm_replicas *replicas,
                                  trm_outputs *outputs, trm_err *err);
void trm_checkpoints_destroy(trm_checkpoints *self); /* NULL is fine */

/* Call it when the table has accepted a commit. */
void trm_checkpoints_committed(trm_checkpoints *self, uint32_t task);
/* Call it when the master has accepted a report. */
void trm_checkpoints_task_ended(trm_checkpoints *self, uint32_t from, const trm_report *report);
/* Call it when a task has found no space. */
void trm_checkpoints_note_full(trm_checkpoints *self, bool is_over_quota);
/* Handles the answer to a request to save. Returns false if there was no such request. */
bool trm_checkpoints_answered(trm_checkpoints *self, uint32_t from, const trm_transferred *answer);
/* For a running job. Returns whether it did anything. */
bool trm_checkpoints_step(trm_checkpoints *self, uint64_t *wake_ns);
/* Whether tasks must wait, because the disk is full and a checkpoint is being removed. */
bool trm_checkpoints_are_making_room(const trm_checkpoints *self);

/* For a job that is stopping, in place of trm_checkpoints_step. Returns whether it is still saving.
 * Afterwards, the proposals have all that it has saved. */
bool trm_checkpoints_stop(trm_checkpoints *self, bool is_out_of_time, uint64_t *wake_ns);
/* Whether this master has saved anything that lets the next launch start further on. */
bool trm_checkpoints_keep_progress(const trm_checkpoints *self);

#endif
