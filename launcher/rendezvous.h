/* Passes one message from the first process that mpirun has started to all others, before MPI has started.
 *
 *     PLACE/.trireme-launch-ID/message    the first process writes it, in the first place that it can
 *     PLACE/.trireme-launch-ID/NUMBER     each other process creates its receipt
 *     PLACE/.trireme-launch-ID.alive/beat a counter, while the first process takes long to prepare
 *
 * The first process removes the directory once it has all receipts. MPI cannot carry the message, because a
 * rank needs it for its executors, which it forks before MPI_Init. The directory is private, and one that
 * belongs to another user is ignored. */
#ifndef TRM_LAUNCHER_RENDEZVOUS_H
#define TRM_LAUNCHER_RENDEZVOUS_H

#include "runtime/os/child.h"
#include "runtime/os/fs.h"

#define TRM_RENDEZVOUS_PLACES 3u
#define TRM_RENDEZVOUS_BYTES_MAX (4u << 20)

typedef struct trm_rendezvous {
    const char *places[TRM_RENDEZVOUS_PLACES]; /* directories; borrowed */
    uint64_t id;                               /* of the launch */
    unsigned number, count;                    /* this process; all processes */
    uint64_t timeout_ms;
    trm_child heartbeat; /* pid 0: none */
} trm_rendezvous;

/* Whether the launcher that has started this process tells `count` and `id`. Not while a rank runs. */
bool trm_rendezvous_is_possible(void);
/* In the first process: keeps the others waiting until it sends or dies, as while it reads a slow pipe. If
 * that fails, they wait only for the timeout. */
void trm_rendezvous_begin(trm_rendezvous *self);
/* In the first process. Errors: TRM_ELAUNCH after the timeout, or if no place can be written. */
trm_status trm_rendezvous_send(trm_rendezvous *self, const void *bytes, size_t len, trm_err *err);
/* In every other. The caller frees *bytes, which have a NUL after them. Errors: TRM_ELAUNCH after the
 * timeout without a heartbeat. */
trm_status trm_rendezvous_receive(const trm_rendezvous *self, uint8_t **bytes, size_t *len, trm_err *err);

#endif
