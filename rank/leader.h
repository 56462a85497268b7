/* The leader's extra duties: it runs the master and shows the job's progress. Any rank with a copy of the
 * log can become the leader.
 *
 *     elected ─▶ HELLO of a worker that has loaded the kernel ─▶ master on the replica ─▶ end
 *
 * Part of the control loop: one thread; reading the plan blocks, nothing after it does. */
#ifndef TRM_RANK_LEADER_H
#define TRM_RANK_LEADER_H

#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"
#include "scheduler/master/master.h"
#include "rank/node.h"

#define TRM_GREET_FIRST_MS 3000u /* a launch's first leader waits this long for the remaining HELLOs */
#define TRM_GREET_WAIT_MS 100u   /* the same after a failover, when ranks may be dead */
#define TRM_GREET_NONE_MS 15000u /* timeout for the first HELLO from a rank that can run tasks */

typedef struct trm_leader trm_leader;

/* Borrows its arguments. `node` must be elected; the master is created once it leads. Errors: TRM_ENOMEM. */
trm_status trm_leader_create(trm_leader **out, const trm_spec *spec, const trm_platform *platform,
                             trm_node *node, trm_err *err);
/* Leaves the replica unchanged. Accepts NULL. */
void trm_leader_destroy(trm_leader *self);

/* Handles a frame from a worker; the header is already decoded. */
void trm_leader_receive(trm_leader *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns);
/* Returns whether anything was done; *wake_ns is lowered to when it must be called again. */
bool trm_leader_step(trm_leader *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns);
/* Whether this rank cannot run a master, or no longer can; `end` gets the reason. The rank should step
 * down. */
bool trm_leader_failed(const trm_leader *self, trm_end *end);
/* For a failed leader that no rank can replace: makes the master end the job with that failure. Returns false
 * if there is no master, and so no rank to notify. */
bool trm_leader_end_here(trm_leader *self);
/* Whether another rank leads or is about to. If so, sets `why`, and the caller must destroy this leader. */
bool trm_leader_is_deposed(const trm_leader *self, trm_err *why);
/* Whether there is a master, which drives the log. Otherwise the caller must drive it. */
bool trm_leader_has_master(const trm_leader *self);
const trm_master *trm_leader_master(const trm_leader *self); /* NULL: none yet */
/* Reports that a rank's process has died. */
void trm_leader_rank_dead(trm_leader *self, uint32_t rank);
bool trm_leader_rank_lives(const trm_leader *self, uint32_t rank);
/* Stops the job so that it can be resumed. */
void trm_leader_interrupt(trm_leader *self, const char *why);
/* The job's end is decided and durable: the log is not needed any more. */
bool trm_leader_is_over(const trm_leader *self);
/* Whether the job has ended and all ranks were notified; `end` gets the outcome. */
bool trm_leader_ended(const trm_leader *self, trm_end *end);

#endif
