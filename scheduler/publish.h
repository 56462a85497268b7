/* Decides which parts to publish and when. The renames run in the background (part_files.h), with one
 * directory sync per batch, and PUBLISHED is logged only when they are durable. After a crash, the new
 * leader repeats this for parts that are committed but not logged as published. The manifest comes last.
 *
 *     COMMIT applied ─▶ batch ─▶ [renamed, synced] ─▶ PUBLISHED ─▶ … all parts ─▶ [_SUCCESS] ─▶ done */
#ifndef TRM_SCHEDULER_PUBLISH_H
#define TRM_SCHEDULER_PUBLISH_H

#include "scheduler/proposals.h"

typedef struct trm_publish trm_publish;

/* For turn->job; what is committed and not published is put into place. Borrows both. TRM_ENOMEM. */
trm_status trm_publish_create(trm_publish **out, const trm_turn *turn, trm_proposals *proposals,
                              trm_err *err);
/* What is on its way ends without this master: whoever leads next does it again. NULL is fine. */
void trm_publish_destroy(trm_publish *self);

void trm_publish_add(trm_publish *self, uint32_t task); /* its parts are committed */
/* The log says that the job is done, and there may be no _SUCCESS. */
void trm_publish_restore(trm_publish *self);
bool trm_publish_step(trm_publish *self, uint64_t *wake_ns);
bool trm_publish_is_idle(const trm_publish *self); /* nothing is to be put into place, or on its way */
bool trm_publish_writes_manifest(const trm_publish *self);
bool trm_publish_is_done(const trm_publish *self); /* the manifest is there */

#endif
