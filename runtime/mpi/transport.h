/* Messages between ranks, as a function table: MPI in transport_mpi*.c (the only files that call it),
 * memory in tests.
 *
 * Datagram-like: a message arrives whole or not at all, in order between two
 * ranks while both live. Nothing here detects a dead peer (see docs: MPI tells
 * nothing); a message to a dead rank is dropped after a bounded time or a bounded
 * queue. Everything received is untrusted bytes.
 * One thread: the control loop. No call blocks, unless MPI freezes (call_watchdog.h).
 */
#ifndef TRM_RUNTIME_MPI_TRANSPORT_H
#define TRM_RUNTIME_MPI_TRANSPORT_H

#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/uio.h>

/* The largest message: a data block of a fetch with its header. */
#define TRM_MESSAGE_BYTES_MAX (256u * 1024u + 512u)

#define TRM_PACKET_HEAD_BYTES 8u /* the transport's own, in front of a message */

/* The memory of one message. Packets change hands between the transport and its user, so that file threads
 * read and write large messages in place. Any thread may free() a packet that it owns. */
typedef struct trm_packet {
    struct trm_packet *next; /* these fields are the transport's */
    uint32_t peer;           /* where it came from, or goes to */
    uint32_t room, len;      /* capacity and length of the payload */
    uint32_t skip;           /* unused bytes before the head */
    uint32_t marks;          /* for the length in its head */
    uint32_t attached_len;
    uint8_t *attached; /* the room that its attachment has filled, or NULL */
    uint8_t bytes[];   /* head and payload */
} trm_packet;

/* Allocates a packet whose payload has room for TRM_MESSAGE_BYTES_MAX. NULL: no memory. */
static inline trm_packet *trm_packet_create(void)
{
    trm_packet *made = malloc(sizeof *made + TRM_PACKET_HEAD_BYTES + TRM_MESSAGE_BYTES_MAX);
    if (made)
        *made = (trm_packet){.room = TRM_MESSAGE_BYTES_MAX};
    return made;
}

static inline uint8_t *trm_packet_payload(trm_packet *self)
{
    return self->bytes + TRM_PACKET_HEAD_BYTES;
}

typedef struct trm_transport trm_transport;

/* A message may have an *attachment*, which MPI sends from the sender's own memory and receives into a *room*
 * that the receiver has offered. Such a message may be overtaken, and is dropped if there is no room. */
#define TRM_ATTACHMENT_BYTES_MAX (2u << 20) /* the size of a room */
#define TRM_ATTACHMENT_PIECES_MAX 12u
#define TRM_ATTACHMENT_ROOMS_MAX 32u /* with the transport and its user together */

typedef struct trm_attachment {
    struct iovec piece[TRM_ATTACHMENT_PIECES_MAX];
    unsigned pieces;
    /* Called once for each piece, when MPI has stopped reading it. That may be never, if the receiver dies.
     */
    void (*release)(void *context, struct iovec piece);
    void *context;
} trm_attachment;

/* Releases the pieces from `first` on. */
static inline void trm_attachment_release(const trm_attachment *self, unsigned first)
{
    for (unsigned i = first; i < self->pieces; i++)
        self->release(self->context, self->piece[i]);
}

typedef struct trm_attachment_ops {
    /* Like trm_transport_ops.send, to another rank, for a message of under a kilobyte. It takes the pieces
     * even if it fails. The last of them may be missing from what arrives. */
    trm_status (*send)(trm_transport *self, uint32_t to, const void *bytes, size_t len,
                       const trm_attachment *attachment);
    /* Hands over a room whose pages are resident. One whose sender dies while filling it never comes back. */
    void (*offer)(trm_transport *self, uint8_t *room);
    unsigned (*rooms)(trm_transport *self);    /* that are offered and not in use */
    uint8_t *(*withdraw)(trm_transport *self); /* one of those, or NULL */
    /* Takes the room of the message that receive last gave, and sets *len. NULL: it has no attachment. A room
     * that is not taken is offered again. */
    uint8_t *(*keep)(trm_transport *self, size_t *len);
} trm_attachment_ops;

typedef struct trm_transport_ops {
    /* Queues a copy of `len` bytes for `to` (which may be the caller's own rank).
     * TRM_AGAIN: the queue to that rank is at its bound; try again after a poll. */
    trm_status (*send)(trm_transport *self, uint32_t to, const void *bytes, size_t len);
    /* The next message that has arrived. On TRM_OK *bytes is valid until the next
     * call of receive or poll. TRM_AGAIN: none. */
    trm_status (*receive)(trm_transport *self, uint32_t *from, const uint8_t **bytes, size_t *len);
    /* The next two avoid a copy, and are NULL in a transport that cannot. *packet is a full-sized packet of
     * the caller's; afterwards it may be another one, which the caller owns instead.
     *
     * Like send, for the `len` bytes from byte `at` of the packet's payload. */
    trm_status (*send_packet)(trm_transport *self, uint32_t to, trm_packet **packet, size_t at, size_t len);
    /* Trades *packet for that of the message that receive last gave, whose bytes then stay valid. Returns
     * false and changes nothing if that message is too small to be worth it. */
    bool (*keep_packet)(trm_transport *self, trm_packet **packet);
    const trm_attachment_ops *attachments; /* NULL: it has none */
    /* Makes progress on sends and receives. Returns how many have completed, so that the loop knows whether
     * it may sleep. */
    unsigned (*poll)(trm_transport *self);
    /* Bytes queued for `to` and not yet taken by the network. */
    size_t (*pending_bytes)(trm_transport *self, uint32_t to);
    /* Drops all queued and future messages to a rank that is certainly dead: on some networks, a send to it
     * never returns. NULL in a transport that does not care. */
    void (*forget)(trm_transport *self, uint32_t rank);
    /* Waits up to `linger_ms` for queued messages to be sent, then closes. */
    void (*close)(trm_transport *self, uint64_t linger_ms);
} trm_transport_ops;

struct trm_transport {
    const trm_transport_ops *ops;
    uint32_t rank;
    uint32_t ranks;
};

/* Opens the transport of a job that has one rank and does not use MPI. Errors: TRM_ENOMEM. */
trm_status trm_transport_local_open(trm_transport **out, trm_err *err);

/* Starts MPI with MPI_ERRORS_RETURN. Call once, after forking the pool, from the control loop's thread. Close
 * *out with ops->close, which also calls MPI_Finalize under a watchdog: it may never return once a rank has
 * died. */
trm_status trm_transport_mpi_open(trm_transport **out, trm_err *err);
/* Call before close. The process exits with `status` if MPI_Finalize, which waits for all ranks, takes longer
 * than `wait_s`. Pass a `wait_s` of 0 if other ranks keep running: close then skips MPI_Finalize and exits
 * the process. */
#define TRM_FINALIZE_WAIT_S 10u
void trm_transport_mpi_exit_status(int status, unsigned wait_s);
/* For another thread, when an MPI call is stuck. The first makes the process exit with `status` within
 * TRM_FINALIZE_WAIT_S, whatever blocks; it returns false and does nothing if the exit status is already set.
 * The second exits now, without MPI_Finalize. */
bool trm_transport_mpi_give_up(int status);
_Noreturn void trm_transport_mpi_exit(void);

/* The shared-memory file through which the host's other ranks reach this one; "" if there is none.
 * MPI_Finalize removes it, and so does mpirun if the rank dies. If both processes are killed, the file is
 * left behind. */
#define TRM_SEGMENT_BYTES 512u
const char *trm_transport_mpi_segment(void);

/* Gets the MPI library's version string, truncated to `out_bytes`. May be called before MPI is started. */
#define TRM_MPI_TEXT_BYTES 256u
void trm_transport_mpi_version(char *out, size_t out_bytes);
/* Whether the MPI library has ULFM, which lets ranks survive the death of others if the launcher enables
 * it. */
bool trm_transport_mpi_has_ulfm(void);
/* Whether this is an Open MPI 4 that was built without Slurm's PMI: its MPI_Init ends a process that
 * `srun --mpi=pmi2` has started. False when in doubt. Forks: call it before MPI_Init and any thread. */
bool trm_transport_mpi_lacks_pmi(void);
/* Gets the paths of Open MPI's parameter files, separated by commas, the strongest first; "" if they are
 * unknown. Forks: call it before MPI_Init and any thread. */
void trm_transport_mpi_parameter_files(char *out, size_t out_bytes);

#endif
