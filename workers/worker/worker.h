/* The worker of a rank: between the master's orders and the pool's executors, and the
 * shuffle between hosts. Part of the control loop: one thread, nothing blocks.
 *
 *   ORDER → queue → [reduce: wait until every segment is on this host] → executor
 *         → REPORT (batched) → kept until ACK
 *   another master: HELLO → SETUP → RESYNC of all that is held, and its reports again
 *   OUTPUTS → for each run on another host: FETCH with credits → BLOCK → fetched run
 *   FETCH from a peer → a range of one of this rank's runs → BLOCK
 */
#ifndef TRM_WORKERS_WORKER_H
#define TRM_WORKERS_WORKER_H

#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"
#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "runtime/mpi/transport.h"
#include "workers/executor/pool.h"

typedef struct trm_worker trm_worker;

/* Takes ownership of `pool` and `background`, even on failure, and destroys them with the worker; all
 * blocking file operations run in `background`. Borrows the other arguments, which must outlive the worker.
 * If `pool` is NULL, the worker only reports `why_not` and `why_not_status` to the master. The master is rank
 * 0 until trm_worker_set_master changes it; frames before SETUP carry epoch 0. Can fail with TRM_ENOMEM. */
trm_status trm_worker_create(trm_worker **out, const trm_spec *spec, trm_fs *fs, trm_background *background,
                             trm_transport *transport, trm_pool *pool, trm_status why_not_status,
                             const char *why_not, trm_err *err);
/* Stops the pool if END has not. NULL is fine. */
void trm_worker_destroy(trm_worker *self);
/* Sets the rank that receives HELLO and reports. Call it when the replicated log, or a PULSE of this epoch
 * with a term above trm_worker_term, shows a new leader. Running tasks continue. Does nothing for an older
 * term or for the current master and term. */
void trm_worker_set_master(trm_worker *self, uint32_t master, uint64_t epoch, uint64_t term);

/* The current master's term and epoch; 0 before the first SETUP. */
uint64_t trm_worker_term(const trm_worker *self);
uint64_t trm_worker_epoch(const trm_worker *self);

/* Handles a frame from the master or a peer, whose header is already decoded. Drops and counts invalid
 * frames. */
void trm_worker_receive(trm_worker *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns);
/* Handles pool events, starts ready tasks, and sends reports, fetches and the PULSE. Returns whether it made
 * progress, so that the loop knows whether it may sleep. Lowers *wake_ns to the deadline for the next call.
 * During shutdown it stops the pool, which takes a while. */
bool trm_worker_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns);
/* How long an executor has waited for a task without any news of the job; UINT64_MAX: all executors are busy.
 * `now_ns` is not before that of the last step. */
uint64_t trm_worker_idle_ns(const trm_worker *self, uint64_t now_ns);
/* Whether all executors are busy with a driver's job, and no run has been fetched or served lately. */
bool trm_worker_only_computes(const trm_worker *self);
bool trm_worker_shuffles(const trm_worker *self); /* it has just been asked for a block, or got one */
/* Descriptors for the loop's poll, as trm_pool_fds. */
unsigned trm_worker_fds(const trm_worker *self, int *out, unsigned max);
/* Leaves the job as if the master had sent `end`. */
void trm_worker_leave(trm_worker *self, const trm_end *end);
/* Whether END has arrived, the executors have stopped and BYE is sent. If so, sets *end to the outcome. */
bool trm_worker_ended(const trm_worker *self, trm_end *end);

/* Gets this host's name, on which all ranks of the host must agree: TRIREME_HOST from the environment, else
 * the system's host name. `out` holds TRM_HOST_NAME_BYTES. */
void trm_worker_host(char *out);

/* Call before the first step, on a patron. */
void trm_worker_set_lenders(trm_worker *self, const trm_lenders *lenders);
/* Whether the rank has no executors, and will never have any. */
bool trm_worker_is_unfit(const trm_worker *self);

#endif
