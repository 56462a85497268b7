/* Handles a signal to this rank. Either the whole job stops, or only this rank leaves (its host is being
 * drained, or a user wants the core back) and the job continues without it.
 *
 *     signal ─▶ DRAINING to the leader, and to each later leader
 *            ├─ not the leader: it exits when its time is up, or when the leader has ended the job
 *            └─ the leader: all others leave too, or too few stay ─▶ the job ends, resumable
 *                           others stay ─▶ one of them takes over as leader ─▶ this rank exits
 *
 * Part of the control loop; nothing blocks. */
#ifndef TRM_RANK_DRAIN_H
#define TRM_RANK_DRAIN_H

#include "runtime/mpi/transport.h"
#include "rank/node.h"

#define TRM_SIGNAL_WAIT_MS 3000u   /* after a signal, wait for the leader to end the job */
#define TRM_ALONE_MS 500u          /* wait for other ranks to report that they drain too */
#define TRM_HAND_OVER_MS 1000u     /* wait for another rank to become leader */
#define TRM_DRAINING_AGAIN_MS 200u /* resend interval, in case of a full queue or no leader */

typedef enum trm_drain_advice {
    TRM_STAY = 0,
    TRM_END_JOB, /* leader only: stop all ranks */
    TRM_LEAVE    /* leave now; on the leader: the job did not end in time */
} trm_drain_advice;

typedef struct trm_drain {
    trm_transport *transport;
    trm_node *node;
    uint8_t *going;    /* per rank: dead or draining */
    uint64_t until_ns; /* deadline for leaving; 0: no signal received */
    bool led;          /* this rank was the leader at the last step */
    uint64_t alone_ns; /* deadline for other ranks to send DRAINING */
    uint64_t hand_ns;  /* handover deadline; 0: no handover requested */
    bool ending;       /* this rank has decided to end the job */
    uint64_t say_ns;   /* when to resend DRAINING */
} trm_drain;

/* Borrows its arguments. TRM_ENOMEM. */
trm_status trm_drain_init(trm_drain *self, trm_transport *transport, trm_node *node, trm_err *err);
void trm_drain_close(trm_drain *self);

/* Records that this rank received a signal. Only the first counts. */
void trm_drain_signal(trm_drain *self, uint64_t now_ns);
/* Restarts the wait for the leader, which is saving a checkpoint before it ends the job. */
void trm_drain_postpone(trm_drain *self, uint64_t now_ns);
bool trm_drain_is_due(const trm_drain *self); /* a signal was received */
/* Records that a rank is dead or has sent DRAINING. */
void trm_drain_goes(trm_drain *self, uint32_t rank);
/* Returns what this rank should do, and repeats that advice until it is followed. `leads`: this rank is
 * elected; `leader`: the last known leader. Lowers *wake_ns. */
trm_drain_advice trm_drain_step(trm_drain *self, bool leads, uint32_t leader, uint64_t now_ns,
                                uint64_t *wake_ns);

#endif
