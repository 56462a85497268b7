/* The leader's notes on the attempts at stored cases (jobs/reuse/case_notes.h). They reach the store about
 * once a second. If it is slow or full, they are dropped. */
#ifndef TRM_SCHEDULER_MASTER_REUSE_CASE_JOURNAL_H
#define TRM_SCHEDULER_MASTER_REUSE_CASE_JOURNAL_H

#include "jobs/reuse/case_notes.h"
#include "scheduler/master/tasks/tasks.h"

/* Set the first three, and zero the rest. */
typedef struct trm_case_journal {
    const trm_turn *turn;
    const trm_tasks *tasks;
    const trm_ranks *ranks;
    uint64_t version; /* of the store; 0: nothing is noted */

    trm_writer notes;
    struct trm_notes_writing *writing; /* or NULL */
    uint64_t due_ns, end_ns;
} trm_case_journal;

/* These accept any task. */
void trm_case_journal_began(trm_case_journal *self, uint32_t task, uint32_t rank);
/* `has_failed`: a failure is the task's own. */
void trm_case_journal_ended(trm_case_journal *self, uint32_t rank, const trm_report *report, bool has_failed);
void trm_case_journal_outdated(trm_case_journal *self, uint64_t id);

void trm_case_journal_step(trm_case_journal *self, uint64_t *wake_ns);
/* At the job's end, in place of the step. Returns whether all is written, or has been given up. */
bool trm_case_journal_flush(trm_case_journal *self, uint64_t *wake_ns);
void trm_case_journal_close(trm_case_journal *self);

#endif
