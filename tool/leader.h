/* The leader's extra duties: it runs the master and shows the job's progress. Any rank with a copy of the
 * log can become the leader.
 *
 *     elected ─▶ HELLO of a worker that has loaded the kernel ─▶ master on the replica ─▶ end
 *
 * Part of the control loop: one thread; reading the plan blocks, nothing after it does. */
#ifndef TRM_TOOL_LEADER_H
#define TRM_TOOL_LEADER_H

#include "jobs/spec.h"
#include "jobs/wire.h"
#include "scheduler/master.h"
#include "tool/node.h"

#define TRM_GREET_FIRST_MS                                                                                   \
    3000u /* for the HELLO of all ranks, once one has come: of a launch that begins … */
#define TRM_GREET_WAIT_MS 100u /* … and after another leader, when some rank may be dead */
#define TRM_GREET_NONE_MS                                                                                    \
    15000u /* for the HELLO of a rank that can work: then there is nobody, as far as this rank can tell */

typedef struct trm_leader trm_leader;

/* Borrows its arguments; `node` is elected, and there will be a master as soon as it leads. TRM_ENOMEM. */
trm_status trm_leader_create(trm_leader **out, const trm_spec *spec, const trm_platform *platform,
                             trm_node *node, trm_err *err);
/* The replica stays as it is. NULL is fine. */
void trm_leader_destroy(trm_leader *self);

/* A frame that a worker has sent, opened already. */
void trm_leader_receive(trm_leader *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns);
/* Returns whether anything was done; *wake_ns is lowered to when it must be called again. */
bool trm_leader_step(trm_leader *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns);
/* It cannot have a master here, or not any more; `end` says why. The rank is to make way for another. */
bool trm_leader_failed(const trm_leader *self, trm_end *end);
/* … but none can lead: the master ends the job with that reason. False: there is none, and nobody to tell. */
bool trm_leader_end_here(trm_leader *self);
/* Another rank leads, or is to: it is to be destroyed. `why` is set then. */
bool trm_leader_is_deposed(const trm_leader *self, trm_err *why);
/* Whether the log moves with it; else somebody else must see to that. */
bool trm_leader_has_master(const trm_leader *self);
const trm_master *trm_leader_master(const trm_leader *self); /* NULL: none yet */
/* The process of a rank is gone for good. */
void trm_leader_rank_dead(trm_leader *self, uint32_t rank);
bool trm_leader_rank_lives(const trm_leader *self, uint32_t rank);
/* Ends the job, resumable. */
void trm_leader_interrupt(trm_leader *self, const char *why);
/* The job's end is decided and durable: the log is not needed any more. */
bool trm_leader_is_over(const trm_leader *self);
/* The job is over and everybody has been told; `end` says how. */
bool trm_leader_ended(const trm_leader *self, trm_end *end);

#endif
