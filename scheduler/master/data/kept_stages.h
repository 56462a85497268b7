/* The stages of a loop whose runs the ranks keep: all that have been active since the last stable entry of
 * the log. The next launch may start from any entry since then. */
#ifndef TRM_SCHEDULER_MASTER_DATA_KEPT_STAGES_H
#define TRM_SCHEDULER_MASTER_DATA_KEPT_STAGES_H

#include "scheduler/master/ranks/ranks.h"

/* All zero at first. */
typedef struct trm_kept_stages {
    trm_stage_set all, recent; /* `recent` have been active since the entry `since` */
    uint64_t since;
    uint64_t applied, stable; /* at the last change */
} trm_kept_stages;

/* Call in every step of a running job, before that of the ranks. */
void trm_kept_stages_step(trm_kept_stages *self, const trm_turn *turn, trm_ranks *ranks);

#endif
