/* Tracks the location of each task's run, and recovers runs that are lost.
 *
 *     committed ─▶ OUTPUTS to all ranks, in commit order; each rank has its own position in that list
 *     LOST from a rank ─▶ LOST command ─▶ the task runs again
 *     runs of an earlier launch or a silent rank ─▶ RECOVER to a rank on the same host ─▶ RECOVERED
 *          ├─ found:   MOVE command ─▶ OUTPUTS
 *          └─ missing: MOVE command to the holder of a replica (replicas.h), or LOST command
 *
 * The module ignores runs that are no longer needed (trm_table_of_use). */
#ifndef TRM_SCHEDULER_OUTPUTS_H
#define TRM_SCHEDULER_OUTPUTS_H

#include "scheduler/proposals.h"
#include "scheduler/replicas.h"

typedef struct trm_outputs trm_outputs;
typedef struct trm_left_store trm_left_store; /* a store whose runs are being taken over */

/* Before EPOCH is applied, which forgets ranks of earlier launches whose runs do not count: all that they
 * have left is to be taken over, and so removed. Borrows the others. TRM_ENOMEM. */
trm_status trm_outputs_create(trm_outputs **out, const trm_turn *turn, trm_events *events,
                              trm_proposals *proposals, trm_ranks *ranks, trm_err *err);
void trm_outputs_destroy(trm_outputs *self); /* NULL is fine */
/* turn->job begins. TRM_ENOMEM. */
trm_status trm_outputs_begin(trm_outputs *self, trm_tasks *tasks, trm_replicas *replicas, trm_err *err);

/* A rank cannot read a run that it was told of. */
void trm_outputs_complaint(trm_outputs *self, uint32_t from, const trm_output_at *at);
/* A rank has taken over the runs of a store, or some of them: which store that is, NULL if it was not asked
 * to; each run; and that it was the last. */
trm_left_store *trm_outputs_store(trm_outputs *self, uint32_t from, const trm_store *what);
void trm_outputs_found(trm_outputs *self, trm_left_store *store, uint32_t from, const trm_output_at *at);
void trm_outputs_store_done(trm_outputs *self, trm_left_store *store);

/* The table says that the task's run is on this rank. */
void trm_outputs_committed(trm_outputs *self, uint32_t task, uint32_t rank);
void trm_outputs_adopted(trm_outputs *self, uint32_t rank, const trm_output_ref *ref, bool accepted);
/* The job has got more stages; false: no memory. */
bool trm_outputs_grow(trm_outputs *self);
void trm_outputs_lost(trm_outputs *self, const trm_output_ref *ref);

void trm_outputs_rank_left(trm_outputs *self, uint32_t rank);
void trm_outputs_tell_again(trm_outputs *self, uint32_t rank);
bool trm_outputs_are_told(const trm_outputs *self, uint32_t rank); /* all of them */
/* Whether it is known where the runs are: none is looked for. */
bool trm_outputs_are_settled(const trm_outputs *self);
uint64_t trm_outputs_replicas_used(const trm_outputs *self);
bool trm_outputs_step(trm_outputs *self, uint64_t *wake_ns);

#endif
