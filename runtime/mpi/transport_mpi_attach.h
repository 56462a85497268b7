/* The attachments of transport.h, for transport_mpi.c.
 *
 *     sender:    MPI_Isend of each piece, with a tag of their own ─▶ the message, which ends with a trailer
 *     receiver:  the message ─▶ MPI_Irecv of each piece into a room ─▶ all have arrived ─▶ the message is
 * ready
 *
 *     trailer    u32 tag · u32 length of each of TRM_ATTACHMENT_PIECES_MAX pieces, or 0
 *
 * A transfer with a rank that dies never ends, and keeps its entry and its memory. */
#ifndef TRM_RUNTIME_MPI_TRANSPORT_MPI_ATTACH_H
#define TRM_RUNTIME_MPI_TRANSPORT_MPI_ATTACH_H

#include "runtime/mpi/transport.h"

#define TRM_TRAILER_BYTES (4u + 4u * TRM_ATTACHMENT_PIECES_MAX)

typedef struct trm_attachments trm_attachments;

trm_attachments *trm_attachments_create(void); /* NULL: no memory */
/* Memory that MPI may still use stays. NULL is fine. */
void trm_attachments_destroy(trm_attachments *self);

/* Starts the pieces up to the first that MPI refuses, and releases the others. Returns false if that is all
 * of them; otherwise it has written the trailer. */
bool trm_attachments_send(trm_attachments *self, uint32_t to, const trm_attachment *what,
                          uint8_t trailer[TRM_TRAILER_BYTES]);

/* Takes a message that ends with a trailer, and removes that. Returns false, and leaves the message to the
 * caller, if the trailer is invalid or too many transfers are under way. */
bool trm_attachments_expect(trm_attachments *self, trm_packet *message);
/* Returns how many pieces have ended. */
unsigned trm_attachments_poll(trm_attachments *self);
/* Returns a message whose transfer has ended, or NULL. If that has failed, it has no `attached`. */
trm_packet *trm_attachments_next(trm_attachments *self);

void trm_attachments_offer(trm_attachments *self, uint8_t *room);
unsigned trm_attachments_rooms(const trm_attachments *self);
uint8_t *trm_attachments_withdraw(trm_attachments *self);

#endif
