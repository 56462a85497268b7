/* What a working rank and its lenders (runtime/host/team.h) tell each other. A lender sends no MPI message
 * while it sleeps.
 *
 *     asleep ── the job ends ──▶ it exits as its working rank does
 *        ├───── its working rank dies, leaves, or loses its executors ──▶ it joins as an ordinary rank
 *        └───── it alone gets a signal ──▶ it leaves */
#ifndef TRM_RANK_LENDING_H
#define TRM_RANK_LENDING_H

#include "jobs/protocol/wire.h"
#include "runtime/host/team.h"
#include "runtime/mpi/transport.h"

#include <signal.h>

/* How a rank has ended. */
typedef struct trm_rank_outcome {
    uint8_t exit_code;
    bool knows; /* it is the job's result */
} trm_rank_outcome;

/* Set up `team`, and zero the rest. */
typedef struct trm_lending {
    trm_team team;
    trm_writer begin; /* the launch's BEGIN, encoded */
    uint64_t epoch;   /* 0: not told yet */
    bool is_stopping; /* the working rank has got a signal */
} trm_lending;

void trm_lending_close(trm_lending *self); /* on a working rank, wakes the lenders that have no outcome */

/* ---- A working rank; these do nothing on other ranks ---- */

/* Gets the lenders that are alive. */
void trm_lending_list(const trm_lending *self, trm_lenders *out);
void trm_lending_keep_begin(trm_lending *self, const trm_begin *begin);
/* Only the first call of each counts. */
void trm_lending_tell_epoch(trm_lending *self, uint64_t epoch);
void trm_lending_tell_stopping(trm_lending *self);
void trm_lending_tell_outcome(const trm_lending *self, trm_rank_outcome outcome);
void trm_lending_tell_finalize(const trm_lending *self);

/* ---- A lender ---- */

/* Returns false if the rank must wake. Otherwise it has ended with *out. */
bool trm_lending_sleep(trm_lending *self, trm_transport *transport, const volatile sig_atomic_t *signalled,
                       trm_rank_outcome *out);
/* After an outcome: waits for the working rank, and returns whether all ranks call MPI_Finalize. */
bool trm_lending_await_finalize(const trm_lending *self);

#endif
