/* Holds back _SUCCESS until the executors have run the kernel's exit handlers, in which libraries complete
 * their files.
 *
 *     all parts are committed ─▶ RETIRE, until each rank has answered ─▶ RETIRED … ─▶ the manifest
 *
 * No task runs after that commit, so the executors are not replaced. A rank that has left is not waited for.
 * A handler that fails costs one line of advice, and never the job. A new master asks again. */
#ifndef TRM_SCHEDULER_MASTER_ENDING_RETIREMENT_H
#define TRM_SCHEDULER_MASTER_ENDING_RETIREMENT_H

#include "scheduler/master/ranks/ranks.h"

/* All zero at first. */
typedef struct trm_retirement {
    trm_int_map answered; /* by 1 + rank */
    uint32_t first;       /* no rank before it is waited for */
    uint64_t again_ns;    /* when to ask again */
    uint64_t until_ns;    /* when to stop waiting; 0: it has not begun */
    bool has_advised;
} trm_retirement;

/* Call it while the job runs. Returns whether the manifest must still wait. */
bool trm_retirement_step(trm_retirement *self, const trm_turn *turn, trm_ranks *ranks, uint64_t *wake_ns);
/* Takes the body of a RETIRED. Returns false if it is malformed. */
bool trm_retirement_answered(trm_retirement *self, uint32_t from, trm_reader *body);
void trm_retirement_close(trm_retirement *self);

#endif
