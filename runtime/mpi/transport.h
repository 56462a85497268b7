/* Messages between ranks, as a function table: MPI in transport_mpi.c (the only file that calls it),
 * memory in tests.
 *
 * Datagram-like: a message arrives whole or not at all, in order between two
 * ranks while both live. Nothing here detects a dead peer (see docs: MPI tells
 * nothing); a message to a dead rank is dropped after a bounded time or a bounded
 * queue. Everything received is untrusted bytes.
 * One thread: the control loop. No call blocks.
 */
#ifndef TRM_RUNTIME_MPI_TRANSPORT_H
#define TRM_RUNTIME_MPI_TRANSPORT_H

#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The largest message: a data block of a fetch with its header. */
#define TRM_MESSAGE_BYTES_MAX (256u * 1024u + 512u)

typedef struct trm_transport trm_transport;

typedef struct trm_transport_ops {
    /* Queues a copy of `len` bytes for `to` (which may be the caller's own rank).
     * TRM_AGAIN: the queue to that rank is at its bound; try again after a poll. */
    trm_status (*send)(trm_transport *self, uint32_t to, const void *bytes, size_t len);
    /* The next message that has arrived. On TRM_OK *bytes is valid until the next
     * call of receive or poll. TRM_AGAIN: none. */
    trm_status (*receive)(trm_transport *self, uint32_t *from, const uint8_t **bytes, size_t *len);
    /* Makes progress on sends and receives. Returns how many have completed, so that the loop knows whether
     * it may sleep. */
    unsigned (*poll)(trm_transport *self);
    /* Bytes queued for `to` and not yet taken by the network. */
    size_t (*pending_bytes)(trm_transport *self, uint32_t to);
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

#endif
