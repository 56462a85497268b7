/* Serves this rank's runs to other hosts. It reads a few blocks at a time in the background, then sends
 * them. It keeps a few runs open, each with its pending reads. A request that names several small runs is
 * answered with one pack. With `--compress auto`, it compresses the blocks whose request reports a link
 * that is slow enough, so the runs that maps wrote before anything was measured cross it compressed too.
 * A large request for bytes in the run pool is answered from there, without a copy.
 *
 *     FETCH ─▶ queue ─ a block is free, the peer has room ─▶ its run's next ─ read ─▶ BLOCK
 */
#ifndef TRM_WORKERS_FETCH_SERVE_H
#define TRM_WORKERS_FETCH_SERVE_H

#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "workers/runs/run_pool.h"
#include "workers/shuffle/sender.h"

#define TRM_SERVE_OPEN_MAX 32u    /* runs kept open */
#define TRM_SERVE_QUEUE_MAX 4096u /* queued requests; peers resend dropped ones */
#define TRM_SERVE_BLOCKS_MAX 16u  /* being read, or read and not sent */

typedef struct trm_fetch_server trm_fetch_server;

/* Borrows all arguments. Can fail with TRM_ENOMEM. */
trm_status trm_fetch_server_create(trm_fetch_server **out, trm_fs *fs, trm_background *background,
                                   trm_sender *sender, const char *run_store, trm_err *err);
/* Call it before the first request, for `--compress auto`. `now_ns` times the codec, in any thread; NULL: its
 * speed is taken for the usual one. */
void trm_fetch_server_allow_compression(trm_fetch_server *self, uint64_t (*now_ns)(void));
/* Lets it send attachments from this rank's pool, if the transport can. NULL is fine. */
void trm_fetch_server_use_pool(trm_fetch_server *self, trm_run_pool *pool);
void trm_fetch_server_destroy(trm_fetch_server *self);
/* Queues a FETCH. Returns false and drops it if the queue is full or the request is invalid. */
bool trm_fetch_server_request(trm_fetch_server *self, uint32_t from, const trm_fetch *fetch, uint64_t now_ns);
/* Sends the blocks that have been read and starts more reads. Returns whether it made progress. */
bool trm_fetch_server_step(trm_fetch_server *self, uint64_t now_ns);
/* Closes the open runs. Call it before removing the store, or after replacing its runs. */
void trm_fetch_server_reset(trm_fetch_server *self);

#endif
