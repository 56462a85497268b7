/* Internals of the job table: what its files share. */
#ifndef TRM_JOBS_TABLE_TABLE_SELF_H
#define TRM_JOBS_TABLE_TABLE_SELF_H

#include "jobs/table/table.h"

static inline trm_status malformed(trm_err *err, const char *what)
{
    return trm_err_set(err, TRM_ECORRUPT, "job table: a malformed %s command", what);
}

/* The job takes no more commands about its tasks, or the epoch is over. */
static inline bool job_is_closed(const trm_table *self, const trm_table_job *job, uint64_t epoch)
{
    return epoch != self->epoch || job->state != TRM_JOB_RUNNING;
}

/* Whether the driver has yet to return, and so may still request any data set. */
bool trm_table_is_driven(const trm_table_job *job);
/* Brings job->use and job->active up to date. */
void trm_table_update_use(trm_table_job *job);
/* The same, and drops the runs of a driver's inactive stages. Call it only at the end of a command, so that
 * all replicas drop the same runs. */
void trm_table_drop_unused(trm_table_job *job, uint64_t epoch);
/* Applies LOST, MOVE, FOUND, SAVED, HOLD, CHECKPOINT or FORGET to job `number`. Errors: TRM_ECORRUPT. */
trm_status trm_table_apply_to_runs(trm_table *self, trm_command_type type, uint32_t number, trm_reader *body,
                                   const trm_table_watch *watch, trm_err *err);

/* Makes room for the largest request of a driver, so that no replica refuses one for lack of memory. Returns
 * false if out of memory. */
bool trm_table_reserve_asked(trm_table_job *job);
/* Decodes a driver attempt's request and appends its calls and stages. Adds nothing, and returns
 * TRM_ECORRUPT, if it is invalid. */
trm_status trm_table_add_asked(trm_calls *calls, trm_stages *stages, const trm_identity *of,
                               const uint8_t *asked, uint32_t len);
/* Call this after the first commit of all tasks of a stage with a call. After the last such stage, it records
 * the call's result. Errors: TRM_ENOMEM. */
trm_status trm_table_answer(trm_table_job *job, uint32_t stage);
/* Call this when the first commit of a task has been counted. */
void trm_table_choose_side_tasks(trm_table_job *job, uint32_t stage, const trm_commit *commit,
                                 uint64_t epoch);

/* Records the kept files of a commit that is about to be accepted. Returns false if out of memory. */
bool trm_table_keep(trm_table_job *job, const trm_commit *commit, uint64_t epoch);
/* Reads what trm_table_kept_encode has written. Errors: TRM_ECORRUPT, TRM_ENOMEM. */
trm_status trm_table_kept_decode(trm_table_job *job, trm_reader *in);
void trm_table_kept_close(trm_table_job *job);

/* Makes a committed task pending, and fences its attempt. */
void trm_table_reopen(trm_table_job *job, uint32_t stage, uint32_t task, uint64_t epoch);

typedef struct trm_table_change {
    uint32_t task;
    uint64_t epoch;
    const trm_table_watch *watch; /* may be NULL */
} trm_table_change;
/* Takes back the task's totals, so that its next commit adds them again, unless a driver has them. */
void trm_table_uncount(trm_table_job *job, uint32_t stage, uint32_t task);
/* Withdraws the task's totals and all that derives from its stage, for TRM_COMMIT_REPLACES. */
void trm_table_replace(trm_table_job *job, const trm_table_change *by);
/* Records the checksum and share of a commit that is about to be accepted. Returns false if out of memory. */
bool trm_table_note_version(trm_table_job *job, uint32_t stage, const trm_commit *commit);

/* table_versions.c. Functions that return false are out of memory. */
uint32_t trm_table_checksum(const trm_table_job *job, uint32_t stage, uint32_t task); /* 0: none */
/* The sum that the stage would have if `task` had this checksum. It has TRM_CHECKSUM_MARK. */
uint32_t trm_table_checksum_with(const trm_table_job *job, uint32_t stage, uint32_t task, uint32_t checksum);
bool trm_table_set_checksum(trm_table_job *job, uint32_t stage, uint32_t task, uint32_t checksum);
bool trm_table_keep_share(trm_table_job *job, uint32_t task, const uint8_t *totals, uint32_t len);
/* Subtracts it from the totals. The stage's call must not be done. */
void trm_table_take_back_share(trm_table_job *job, uint32_t stage, uint32_t task);
void trm_table_versions_forget(trm_table_job *job, uint32_t stage);
void trm_table_versions_close(trm_table_job *job);
void trm_table_versions_encode(const trm_table_job *job, trm_writer *out);
/* Errors: TRM_ECORRUPT, TRM_ENOMEM. */
trm_status trm_table_versions_decode(trm_table_job *job, trm_reader *in);
/* Skips what a snapshot of version 11 has in their place. */
void trm_table_skip_digests(const trm_table_job *job, trm_reader *in);

/* Like trm_table_job_make, but leaves the new rows zero. */
bool trm_table_job_allocate(trm_table_job *job);

/* Forgets those of the stages that may be forgotten. */
void trm_table_forget(trm_table_job *job, const trm_stage_set *stages);
/* Brings back the rows of all forgotten stages that are active. */
void trm_table_recall(trm_table_job *job, uint64_t epoch);

#endif
