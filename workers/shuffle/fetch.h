/* Fetches partition slices of runs (run.h) from other hosts into the local store, while maps still run.
 * fetch_serve.h is the server side.
 *
 *     want ─▶ waiting at its peer ─▶ FETCH, the first block ─▶ FETCH …, those behind it, several
 *             at once ─▶ all bytes written ─▶ taken by trm_fetcher_next
 *
 * Each outstanding FETCH uses a credit: as many per peer as its window allows (fetch_window.h), and
 * TRM_FETCH_CREDITS_ALL in total. The credit returns when the block has been written in the background, so a
 * slow disk slows the senders but never the control loop. A request is resent once its peer has delivered no
 * block at all for TRM_FETCH_TIMEOUT_MS, and the slice fails after TRM_FETCH_TRIES. Unrequested blocks are
 * dropped.
 *
 * While a peer's slices are small, one FETCH names several of those that wait. They arrive as one pack
 * (run_pack.h), in one BLOCK and one file.
 *
 * On a fast link, a request for a large slice takes up to TRM_FETCH_BYTES_MAX. MPI then receives its bytes
 * into a page of the run pool, which becomes a part of the file.
 *
 * No clock: time is passed in. Files are not synced, because lost data can be fetched or computed again. */
#ifndef TRM_WORKERS_FETCH_H
#define TRM_WORKERS_FETCH_H

#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "workers/runs/run_pool.h"
#include "workers/shuffle/fetch_window.h"
#include "workers/shuffle/sender.h"

#define TRM_FETCH_CREDITS_ALL 64u
#define TRM_FETCH_TIMEOUT_MS 5000u
#define TRM_FETCH_TRIES 4u
#define TRM_FETCH_PATH_BYTES (TRM_STORE_PATH_BYTES + 128u)

typedef struct trm_fetcher trm_fetcher;

/* Partitions [first, last) of the run of (task, attempt). */
typedef struct trm_slice_id {
    uint32_t task, attempt, first, last;
} trm_slice_id;

/* Borrows all arguments. `ranks` is the job's rank count. `kind` is the first letter of the fetcher's file
 * names, so that two fetchers can share a store. Can fail with TRM_ENOMEM. */
trm_status trm_fetcher_create(trm_fetcher **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                              const char *run_store, uint32_t ranks, char kind, trm_err *err);
/* Lets it receive attachments into this rank's pool. Only one fetcher of a transport may. NULL is fine. */
void trm_fetcher_use_pool(trm_fetcher *self, trm_run_pool *pool);
/* Removes partly fetched files in the background. Accepts NULL. */
void trm_fetcher_destroy(trm_fetcher *self);

/* Writes the slice's path, <store>/<kind><task>.e<epoch>.a<attempt>.p<first>-<last>.run, to `out`, which must
 * hold TRM_FETCH_PATH_BYTES. */
void trm_fetcher_path(const trm_fetcher *self, const trm_slice_id *id, char *out);
/* Asks `from` for a slice, behind what it was asked for before. One that is being fetched
 * from there already goes on; one from elsewhere begins again. TRM_ENOMEM. */
trm_status trm_fetcher_want(trm_fetcher *self, const trm_slice_id *id, uint32_t from);
/* The same for a slice that may arrive in a pack. Only one fetcher of a store may use this. */
trm_status trm_fetcher_want_packed(trm_fetcher *self, const trm_slice_id *id, uint32_t from);
/* Discards a slice; trm_fetcher_next will not report it. Removes its file, complete or not, before writing
 * another of the same name. */
void trm_fetcher_forget(trm_fetcher *self, const trm_slice_id *id);

/* Handles a BLOCK, which must be the message that the transport last gave: the fetcher may keep its packet.
 * Returns false if it was not requested. */
bool trm_fetcher_take(trm_fetcher *self, uint32_t from, const trm_block *block, uint64_t now_ns);
/* Sends as many requests as the credits allow. Returns whether it made progress. */
bool trm_fetcher_step(trm_fetcher *self, uint64_t now_ns, uint64_t *wake_ns);

/* Gets the next finished slice and its status. TRM_OK: its file is complete (the content is not checked).
 * TRM_ELOST: the peer does not have it or does not answer. TRM_ECORRUPT: the peer cannot read it or sent an
 * invalid reply. TRM_EIO, TRM_ENOSPACE: the local write failed. */
bool trm_fetcher_next(trm_fetcher *self, trm_slice_id *id, trm_status *status, trm_err *err);
/* The number (trm_pack_name) of the pack that holds the slice that trm_fetcher_next gave last, or 0 if it has
 * its own file. The slices of a pack come one after the other, and the caller removes the pack. */
uint32_t trm_fetcher_pack(const trm_fetcher *self);

uint64_t trm_fetcher_bytes(const trm_fetcher *self); /* total bytes of accepted blocks */
uint32_t trm_fetcher_open(const trm_fetcher *self);  /* requested slices that are unfinished */
const trm_link *trm_fetcher_link(const trm_fetcher *self);

#endif
