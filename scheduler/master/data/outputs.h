/* Tracks the location of each task's run, and recovers runs that are lost.
 *
 *     committed ─▶ OUTPUTS to its readers (locations.h)
 *     LOST from a rank ─▶ LOST command ─▶ the task runs again
 *     runs of an earlier launch or a silent rank ─▶ RECOVER to a rank on the same host ─▶ RECOVERED
 *          ├─ found:   MOVE command ─▶ OUTPUTS
 *          └─ missing: MOVE command to the holder of a replica (replicas.h) or to a rank that has restored it
 *                      (restores.h), or LOST command
 *     a dropped run is needed again ─▶ restored, or LOST command
 *
 * The module ignores runs that are no longer needed (trm_table_of_use). */
#ifndef TRM_SCHEDULER_MASTER_OUTPUTS_H
#define TRM_SCHEDULER_MASTER_OUTPUTS_H

#include "scheduler/master/proposals.h"
#include "scheduler/master/data/locations.h"
#include "scheduler/master/data/replicas.h"
#include "scheduler/master/data/restores.h"

typedef struct trm_outputs trm_outputs;
typedef struct trm_left_store trm_left_store; /* a store whose runs are being taken over */

/* Call before EPOCH is applied. EPOCH forgets the ranks of earlier launches whose runs no longer count, but
 * their stores must still be taken over so that they get removed. Borrows the other modules. TRM_ENOMEM. */
trm_status trm_outputs_create(trm_outputs **out, const trm_turn *turn, trm_events *events,
                              trm_proposals *proposals, trm_ranks *ranks, trm_err *err);
void trm_outputs_destroy(trm_outputs *self); /* NULL is fine */
/* Call when turn->job begins. TRM_ENOMEM. */
trm_status trm_outputs_begin(trm_outputs *self, trm_tasks *tasks, trm_replicas *replicas, trm_err *err);

/* Handles a rank's report that it cannot read an announced run. */
void trm_outputs_complaint(trm_outputs *self, uint32_t from, const trm_output_at *at);
/* Handles a rank's failure to read its own run for a checkpoint. Returns whether the run is now being
 * replaced, which the caller must tell the user. */
bool trm_outputs_unreadable(trm_outputs *self, uint32_t from, const trm_transfer *run);
/* These handle RECOVERED, which lists runs that a rank has taken over. trm_outputs_store finds the store
 * (NULL if the rank was not asked to take it over). Call trm_outputs_found for each run, and
 * trm_outputs_store_done after the last. */
trm_left_store *trm_outputs_store(trm_outputs *self, uint32_t from, const trm_store *what);
void trm_outputs_found(trm_outputs *self, trm_left_store *store, uint32_t from, const trm_output_at *at);
void trm_outputs_store_done(trm_outputs *self, trm_left_store *store);

/* Handles the answer to a request to restore. Returns false if there was no such request. */
bool trm_outputs_restored(trm_outputs *self, uint32_t from, const trm_transferred *answer);

/* Call when the table has recorded that the task's run is on `rank`. */
void trm_outputs_committed(trm_outputs *self, uint32_t task, uint32_t rank);
void trm_outputs_adopted(trm_outputs *self, uint32_t rank, const trm_output_ref *ref, bool accepted);
/* Call after stages were added. */
void trm_outputs_grow(trm_outputs *self);
void trm_outputs_lost(trm_outputs *self, const trm_output_ref *ref);
/* Call when the table has made `task` pending, because task `repeat` has made another run. */
void trm_outputs_withdrawn(trm_outputs *self, uint32_t task, uint32_t repeat);

void trm_outputs_rank_left(trm_outputs *self, uint32_t rank);
trm_locations *trm_outputs_locations(const trm_outputs *self);
/* Whether all run locations are known, with no scan or takeover pending. */
bool trm_outputs_are_settled(const trm_outputs *self);
/* Whether this launch has had to restore runs, or to repeat the tasks of an earlier one. */
bool trm_outputs_were_missing(const trm_outputs *self);
uint64_t trm_outputs_replicas_used(const trm_outputs *self);
bool trm_outputs_step(trm_outputs *self, uint64_t *wake_ns);

#endif
