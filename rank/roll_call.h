/* Decides whether the ranks of an ended job call MPI_Finalize, which never returns if one is missing.
 *
 *     every rank                     the leader
 *       │ ── present ───────────────▶ │   it has left its control loop
 *       │ ── closed ────────────────▶ │   it has closed its files
 *       │ ◀────────────── finalize ── │   all ranks are present, or
 *       │ ◀─────────────── dismiss ── │   some are missing, and the others have closed
 *
 * The master has already waited for each living rank to clean up, so a rank that is not present soon
 * afterwards is missing. If that is wrong, all ranks merely exit without MPI_Finalize. If the leader dies
 * meanwhile, the others time out. For the thread that calls MPI. */
#ifndef TRM_RANK_ROLL_CALL_H
#define TRM_RANK_ROLL_CALL_H

#include "jobs/protocol/wire.h"
#include "runtime/mpi/transport.h"

#define TRM_ROLL_QUIET_MS 200u    /* without news, until the leader counts the rest as missing */
#define TRM_ROLL_CLOSING_MS 5000u /* the same, for ranks that are present but have not closed */
#define TRM_ROLL_VERDICT_MS (TRM_FINALIZE_WAIT_S * 1000u) /* the others wait so long for the leader */

typedef enum trm_roll_verdict {
    TRM_ROLL_OPEN,     /* not decided yet */
    TRM_ROLL_FINALIZE, /* every rank calls MPI_Finalize */
    TRM_ROLL_DISMISS,  /* exit without it: only missing ranks may have files open */
    TRM_ROLL_TIMEOUT   /* exit without it: the leader or another rank may still be closing */
} trm_roll_verdict;

typedef struct trm_roll_call {
    trm_transport *transport;
    uint8_t *said; /* per rank: its latest word */
    uint32_t leader, present, closed;
    uint64_t news_ns;
    trm_roll_verdict verdict;
    uint8_t lenders; /* living ranks that this one answers for; set it before trm_roll_call_present */
    uint32_t lent;   /* the sum of those of the present ranks */
} trm_roll_call;

/* Borrows `transport`. Errors: TRM_ENOMEM. */
trm_status trm_roll_call_init(trm_roll_call *self, trm_transport *transport, trm_err *err);
void trm_roll_call_close(trm_roll_call *self); /* also accepts a zeroed one */

/* Takes the body of a ROLL frame that the control loop has received. Ignores a malformed one. */
void trm_roll_call_receive(trm_roll_call *self, uint32_t from, trm_reader *body, uint64_t now_ns);
/* Call these two in order, after the control loop. `leader` has sent END, and may be this rank. */
void trm_roll_call_present(trm_roll_call *self, uint32_t leader, uint64_t now_ns);
void trm_roll_call_closed(trm_roll_call *self, uint64_t now_ns);
/* Then call this until it has a verdict. It polls the transport and drops all other messages. Never blocks.
 */
trm_roll_verdict trm_roll_call_step(trm_roll_call *self, uint64_t now_ns);

#endif
