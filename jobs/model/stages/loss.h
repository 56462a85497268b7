/* The partitions of a loop that have lost their rank, and how to divide their work among the survivors.
 *
 * With one partition per executor, any loss would double every later round. So the tasks of those partitions
 * are computed beforehand in *shares*, by a stage of their own:
 *
 *     inputs ═╦═▶ shares ═╗
 *             ╚═══════════╩▶ the whole stage, with the same tasks and runs as without a loss
 *
 * Of n shares, each calls the kernel for every nth key, and only notes what it emits. The whole task replays
 * those notes in order, so the result keeps its last bits (workers/task/rounds/shares.h).
 *
 * The master tells each attempt of the driver of the loss, and the driver adds the stages. It does so only
 * for a job with .stateless, because nothing shows whether a call leaves state for the next. */
#ifndef TRM_JOBS_MODEL_STAGES_LOSS_H
#define TRM_JOBS_MODEL_STAGES_LOSS_H

#include "jobs/model/stages/stage.h"

#define TRM_LOSS_RANGES_MAX 4u

typedef struct trm_loss {
    uint32_t costly; /* trm_stage_work_bit of the work that is worth dividing; 0: there is no loss */
    uint32_t shares; /* per partition: 2 to TRM_SHARES_MAX */
    uint32_t ranges;
    trm_stage_span range[TRM_LOSS_RANGES_MAX]; /* ascending, and not empty */
} trm_loss;

void trm_loss_encode(const trm_loss *self, trm_writer *out);
/* Marks `in` failed unless the bytes are those of a loss. */
void trm_loss_decode(trm_loss *self, trm_reader *in);

#endif
