/* The launch coordinator. Before there is a leader, rank 0 identifies the job, checks inputs and output,
 * records the launch on disk, and notifies all ranks.
 *
 *     HELLO of the ranks ─▶ plan, identity ─▶ output and state directory ─▶ epoch and voters ─▶ BEGIN
 *        collected          nothing is written until all checks have passed
 *
 * If rank 0's file system fails or hangs meanwhile, the fault may be its host's. It then ends the launch and
 * names a successor on another host, which coordinates the next one. The output lock keeps the two apart,
 * should rank 0's call return.
 *
 * Part of the control loop. File operations run in the background (preparation.h). */
#ifndef TRM_RANK_COORDINATOR_H
#define TRM_RANK_COORDINATOR_H

#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"
#include "rank/platform.h"

#define TRM_REGISTRY_MS 5000u         /* wait for the other ranks after the first HELLO */
#define TRM_REGISTRY_FIRST_MS 120000u /* wait for the first HELLO */
#define TRM_FENCED_WAIT_MS 30000u     /* wait for the previous launch to release its logs */
#define TRM_FENCED_AGAIN_MS 250u      /* retry interval during that wait */
#define TRM_SIGN_MS 10000u            /* heartbeat interval while ranks wait for the launch */
#define TRM_REFUSE_WAIT_MS 2000u      /* wait for BYEs after refusing the job */

typedef struct trm_coordinator trm_coordinator;

/* Borrows its arguments. TRM_ENOMEM. */
trm_status trm_coordinator_create(trm_coordinator **out, const trm_spec *spec, const trm_platform *platform,
                                  trm_err *err);
/* Releases the output directory's lock. Accepts NULL. */
void trm_coordinator_destroy(trm_coordinator *self);

/* Handles HELLO or BYE from a worker that has no epoch yet. */
void trm_coordinator_receive(trm_coordinator *self, uint32_t from, const trm_wire_header *header,
                             trm_reader *body, uint64_t now_ns);
/* Returns whether anything was done; *wake_ns is lowered to when it must be called again. */
bool trm_coordinator_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns);
/* Prevents the launch from beginning. */
void trm_coordinator_interrupt(trm_coordinator *self, const char *why);

/* Returns true once, with this rank's own BEGIN, equivalent to the one sent to the others. */
bool trm_coordinator_begun(trm_coordinator *self, uint64_t *epoch, const trm_begin **begin);
/* Whether the job was refused or is already done, and the other ranks are still being notified. */
bool trm_coordinator_is_refusing(const trm_coordinator *self);
/* Whether the ranks have been notified that the job was refused or is already done. If so, sets `end`. */
bool trm_coordinator_ended(const trm_coordinator *self, trm_end *end);

#endif
