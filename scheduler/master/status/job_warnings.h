/* The job's named warnings (jobs/model/warnings/warnings.h) on the leader: it logs, shows and judges them.
 *
 * A task's warnings enter the log before its commit, so every later master knows them. Those that follow from
 * the job's counters are not logged: each master derives them once all parts are committed. Under --strict,
 * the first refused warning fails the job. Its commits stay, and publish.h has held back all parts. */
#ifndef TRM_SCHEDULER_MASTER_STATUS_JOB_WARNINGS_H
#define TRM_SCHEDULER_MASTER_STATUS_JOB_WARNINGS_H

#include "scheduler/master/status/events.h"
#include "scheduler/master/proposals.h"

/* Set the first three fields, and zero the others. */
typedef struct trm_job_warnings {
    const trm_turn *turn;
    trm_events *events;
    trm_proposals *proposals;

    trm_warnings all;
    uint32_t judged_len;
    bool has_derived;
} trm_job_warnings;

/* Takes over the table's warnings when the job begins to run. The first master of a launch shows them. */
void trm_job_warnings_begin(trm_job_warnings *self);
/* Takes an encoded list. Call it before proposing the commit that it belongs to. */
void trm_job_warnings_take(trm_job_warnings *self, const void *bytes, size_t len);
/* Call it directly before trm_publish_step. */
void trm_job_warnings_step(trm_job_warnings *self);

#endif
