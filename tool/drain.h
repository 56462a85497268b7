/* Handles a signal to this rank. Either the whole job stops, or only this rank leaves (its host is being
 * drained, or a user wants the core back) and the job continues without it.
 *
 *     signal ─▶ DRAINING to the leader, and to each later leader
 *            ├─ not the leader: it exits when its time is up, or when the leader has ended the job
 *            └─ the leader: all others leave too, or too few stay ─▶ the job ends, resumable
 *                           others stay ─▶ one of them takes over as leader ─▶ this rank exits
 *
 * Part of the control loop; nothing blocks. */
#ifndef TRM_TOOL_DRAIN_H
#define TRM_TOOL_DRAIN_H

#include "runtime/transport.h"
#include "tool/node.h"

#define TRM_SIGNAL_WAIT_MS 3000u   /* for the leader to end the job, at a signal to this rank */
#define TRM_ALONE_MS 500u          /* for other ranks to say that they leave too */
#define TRM_HAND_OVER_MS 1000u     /* for another rank to take the lead */
#define TRM_DRAINING_AGAIN_MS 200u /* DRAINING is said again: it may find no room, or nobody who leads */

typedef enum trm_drain_advice {
    TRM_STAY = 0,
    TRM_END_JOB, /* of the rank that leads: everybody is to stop */
    TRM_LEAVE    /* time is over: of the rank that leads, the job has not ended in time */
} trm_drain_advice;

typedef struct trm_drain {
    trm_transport *transport;
    trm_node *node;
    uint8_t *going;    /* one a rank: it is dead, or leaves */
    uint64_t until_ns; /* this rank leaves by then; 0: no signal has come */
    bool led;          /* when it was asked last … */
    uint64_t alone_ns; /* … and by then all that leave have said so */
    uint64_t hand_ns;  /* by then another rank leads; 0: none has been asked to */
    bool ending;       /* the job is to end */
    uint64_t say_ns;   /* when DRAINING is said again */
} trm_drain;

/* Borrows its arguments. TRM_ENOMEM. */
trm_status trm_drain_init(trm_drain *self, trm_transport *transport, trm_node *node, trm_err *err);
void trm_drain_close(trm_drain *self);

/* A signal has come to this rank; only the first counts. */
void trm_drain_signal(trm_drain *self, uint64_t now_ns);
bool trm_drain_is_due(const trm_drain *self); /* one has come */
/* A rank is dead, or has said DRAINING. */
void trm_drain_goes(trm_drain *self, uint32_t rank);
/* What this rank is to do. `leads`: it has been elected; `leader`: who leads, as far as is known. The
 * advice is given again until it is followed. *wake_ns is lowered. */
trm_drain_advice trm_drain_step(trm_drain *self, bool leads, uint32_t leader, uint64_t now_ns,
                                uint64_t *wake_ns);

#endif
