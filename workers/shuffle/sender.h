/* Sends a worker's frames. It builds one at a time, with the worker's current epoch and term, and passes
 * it to the transport. */
#ifndef TRM_WORKERS_SENDER_H
#define TRM_WORKERS_SENDER_H

#include "jobs/protocol/wire.h"
#include "runtime/mpi/transport.h"

typedef struct trm_sender {
    trm_transport *transport;
    uint64_t epoch, term;
    trm_writer frame; /* the frame being built; its buffer is reused */
} trm_sender;

/* Starts a frame. Write the body to the returned writer, then call trm_sender_send. */
trm_writer *trm_sender_begin(trm_sender *self, trm_wire_type type);
/* Returns TRM_AGAIN and drops the frame if the transport is full. Can also fail with TRM_ENOMEM. */
trm_status trm_sender_send(trm_sender *self, uint32_t to);
/* The same for a frame that ends with the `len` bytes at byte TRM_BLOCK_HEAD_BYTES of the packet's payload.
 * The writer's bytes are put in front of them. *packet may be traded for another (transport.h). */
trm_status trm_sender_send_packet(trm_sender *self, uint32_t to, trm_packet **packet, size_t len);
/* The same for a frame with an attachment, whose pieces it takes in any case. */
trm_status trm_sender_send_attached(trm_sender *self, uint32_t to, const trm_attachment *attachment);
void trm_sender_close(trm_sender *self);

#endif
