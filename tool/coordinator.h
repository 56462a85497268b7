/* The launch coordinator. Before there is a leader, rank 0 identifies the job, checks inputs and output,
 * records the launch on disk, and notifies all ranks.
 *
 *     HELLO of the ranks ─▶ plan, identity ─▶ output and state directory ─▶ epoch and voters ─▶ BEGIN
 *        collected          nothing is written until all checks have passed
 *
 * Part of the control loop. File operations run in the background (preparation.h). */
#ifndef TRM_TOOL_COORDINATOR_H
#define TRM_TOOL_COORDINATOR_H

#include "jobs/spec.h"
#include "jobs/wire.h"
#include "tool/platform.h"

#define TRM_REGISTRY_MS 5000u         /* after the first HELLO, for that of other ranks */
#define TRM_REGISTRY_FIRST_MS 120000u /* for the first */
#define TRM_FENCED_WAIT_MS 30000u     /* for ranks of the launch before to leave their logs … */
#define TRM_FENCED_AGAIN_MS 250u      /* … looked at so often */
#define TRM_SIGN_MS 10000u            /* between two signs of life to ranks that wait for the launch */
#define TRM_REFUSE_WAIT_MS 2000u      /* for BYE, when the job was refused */
#define TRM_PREPARE_SILENT_MS 120000u /* a file system that has not answered one call by then never does */

typedef struct trm_coordinator trm_coordinator;

/* Borrows its arguments. TRM_ENOMEM. */
trm_status trm_coordinator_create(trm_coordinator **out, const trm_spec *spec, const trm_platform *platform,
                                  trm_err *err);
/* Lets go of the output directory's lock. NULL is fine. */
void trm_coordinator_destroy(trm_coordinator *self);

/* HELLO, or BYE, of a worker that knows of no launch. */
void trm_coordinator_receive(trm_coordinator *self, uint32_t from, const trm_wire_header *header,
                             trm_reader *body, uint64_t now_ns);
/* Returns whether anything was done; *wake_ns is lowered to when it must be called again. */
bool trm_coordinator_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns);
/* Nothing is begun any more. */
void trm_coordinator_interrupt(trm_coordinator *self, const char *why);

/* What this rank itself is to take as BEGIN, once: as the others get it. */
bool trm_coordinator_begun(trm_coordinator *self, uint64_t *epoch, const trm_begin **begin);
/* The job was refused or is done already, and others are being told. */
bool trm_coordinator_is_refusing(const trm_coordinator *self);
/* … and everybody has been told; `end` says how. */
bool trm_coordinator_ended(const trm_coordinator *self, trm_end *end);

#endif
