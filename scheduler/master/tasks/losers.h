/* The attempts of user code that were cancelled in favour of another, until their ranks have said whether
 * they had written files of their own. A heartbeat is too old for that: a licence server releases both
 * attempts of a task at once, and the loser may truncate the winner's file in its last moment. So the
 * winner's report waits here, but not for a loser that does not die. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_LOSERS_H
#define TRM_SCHEDULER_MASTER_TASKS_LOSERS_H

#include "scheduler/master/tasks/attempts.h"

#define TRM_LOSER_WAIT_MS 2000u

typedef struct trm_loser {
    uint32_t task, attempt;
    uint64_t until_ns;
    uint32_t winner_rank;
    trm_writer winner; /* its report; empty while it runs */
} trm_loser;

/* All zero at first. Each loser had an executor, so their number is bounded by the size of the launch. */
typedef struct trm_losers {
    trm_loser *at;
    uint32_t count;
} trm_losers;

void trm_losers_close(trm_losers *self);
bool trm_losers_add(trm_losers *self, const trm_running *loser, uint64_t now_ns); /* false: no memory */
bool trm_losers_have(const trm_losers *self, uint32_t task);
/* Keeps a copy of a result. Returns false if its task has no loser to wait for, or if out of memory. */
bool trm_losers_hold(trm_losers *self, uint32_t from, const trm_report *result, uint64_t now_ns);
/* Ends the wait for the attempt. Returns false if it is no loser. */
bool trm_losers_ended(trm_losers *self, const trm_report *report);
/* Removes a loser whose wait is over, or returns false. The caller closes out->winner. */
bool trm_losers_take(trm_losers *self, uint64_t now_ns, trm_loser *out);

#endif
