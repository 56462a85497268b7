/* The bodies of TRANSFER and TRANSFERRED (wire.h). A *transfer* copies one run from a rank's store to the
 * checkpoint, or back. TRANSFER is a list of requests, and TRANSFERRED repeats one of them with its outcome.
 * The master repeats a request until it has the answer, so a transfer must be harmless the second time.
 *
 * A small run comes back in the answer, and the master appends it to a *bundle*
 * (scheduler/state/run_bundles.h). */
#ifndef TRM_JOBS_PROTOCOL_TRANSFER_H
#define TRM_JOBS_PROTOCOL_TRANSFER_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#define TRM_TRANSFERS_AHEAD_MAX 16u /* unanswered requests to one rank, in each direction */

#define TRM_BUNDLED_BYTES_MAX (32u << 10)
#define TRM_BUNDLE_NAME "bundle-" /* in the stage's directory; its number follows */

typedef struct trm_bundle_place {
    uint64_t bundle, offset;
    uint32_t bytes; /* 0: the run has a file of its own */
} trm_bundle_place;

typedef struct trm_transfer {
    uint32_t stage, task, attempt;
    bool restores;          /* from the checkpoint; otherwise to it */
    trm_bundle_place place; /* of a run to restore */
} trm_transfer;

typedef struct trm_transferred {
    trm_transfer of;
    trm_status status; /* TRM_ELOST: there was nothing to copy */
    trm_err why;
    const uint8_t *run; /* a small run to save, with its trailer; not copied */
    size_t run_len;
} trm_transferred;

static inline bool trm_transfer_is_same(const trm_transfer *a, const trm_transfer *b)
{
    return a->task == b->task && a->attempt == b->attempt && a->restores == b->restores;
}

/* Decoders mark the reader failed on any bad value. */
void trm_transfer_encode(const trm_transfer *self, trm_writer *out);
void trm_transfer_decode(trm_transfer *self, trm_reader *in);
void trm_transferred_encode(const trm_transferred *self, trm_writer *out);
void trm_transferred_decode(trm_transferred *self, trm_reader *in);

#endif
