/* Shutdown of a master. It repeats END until every live rank has confirmed its clean-up with BYE, for at
 * most TRM_BYE_MS. It removes leftover attempt files from the output directory meanwhile, and again when
 * no rank is writing. */
#ifndef TRM_SCHEDULER_MASTER_ENDING_BYE_H
#define TRM_SCHEDULER_MASTER_ENDING_BYE_H

#include "scheduler/master/ranks/ranks.h"

typedef struct trm_bye { /* zero-initialise */
    uint64_t end_ns, again_ns;
    uint64_t removed_ns; /* deadline for the final removal; 0: not started */
    trm_work *removing;  /* removal of the attempts' leftover files; NULL: none yet */
} trm_bye;

void trm_bye_begin(trm_bye *self, const trm_turn *turn, trm_ranks *ranks);
/* Sets *over to true once the shutdown is complete. Returns whether it sent anything or finished. */
bool trm_bye_step(trm_bye *self, const trm_turn *turn, trm_ranks *ranks, const trm_end *end, bool *over,
                  uint64_t *wake_ns);
void trm_bye_close(trm_bye *self);

#endif
