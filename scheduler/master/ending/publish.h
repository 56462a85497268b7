/* Decides which parts to publish and when. The renames run in the background (part_files.h), with one
 * directory sync per batch, and PUBLISHED is logged only when they are durable. After a crash, the new
 * leader repeats this for parts that are committed but not logged as published. The manifest comes last.
 *
 *     COMMIT applied ─▶ batch ─▶ [renamed, synced] ─▶ PUBLISHED ─▶ … all parts
 *       ─▶ [inputs compared] ─▶ [kept files, _SUCCESS] ─▶ done */
#ifndef TRM_SCHEDULER_MASTER_ENDING_PUBLISH_H
#define TRM_SCHEDULER_MASTER_ENDING_PUBLISH_H

#include "scheduler/master/proposals.h"

typedef struct trm_publish trm_publish;

/* Creates the publisher for turn->job and queues its committed but unpublished parts. Borrows turn and
 * proposals. TRM_ENOMEM. */
trm_status trm_publish_create(trm_publish **out, const trm_turn *turn, trm_proposals *proposals,
                              trm_err *err);
/* Detaches work in progress; the next leader repeats it. Accepts NULL. */
void trm_publish_destroy(trm_publish *self);

void trm_publish_add(trm_publish *self, uint32_t task); /* call when the task's parts are committed */
/* Call it before a success is proposed. TRM_EREFUSED: its kept files have another task's names. */
trm_status trm_publish_claim_kept(trm_publish *self, const trm_report *report, trm_err *err);
/* Call it when any task is committed, perhaps under another leader. Fails the job if its kept files have
 * another task's names. */
void trm_publish_check_kept(trm_publish *self, uint32_t task);
/* Rewrites _SUCCESS if it is missing although the log says that the job is done. */
void trm_publish_restore(trm_publish *self);
bool trm_publish_step(trm_publish *self, uint64_t *wake_ns);
bool trm_publish_is_idle(const trm_publish *self); /* no work is due or in progress */
bool trm_publish_writes_manifest(const trm_publish *self);
bool trm_publish_is_done(const trm_publish *self); /* the manifest exists */

#endif
