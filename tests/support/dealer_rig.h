/* Real dealers on one queue, without faults and in virtual time. Their ranks only count cores and use no
 * files, so there can be thousands. A file call takes 0.5 ms, a sync 2 ms, and a dealer hears of an end
 * within 1 ms. */
#ifndef TRM_TESTS_DEALER_RIG_H
#define TRM_TESTS_DEALER_RIG_H

#include "scheduler/queue/dealer.h"

#define TRM_RIG_ALLOCATIONS_MAX 16u
#define TRM_RIG_SUBMISSIONS_MAX 4u

/* Times count from the start of the run. */
typedef struct trm_rig_submission {
    uint64_t at_ms; /* ascending */
    uint32_t count; /* 0: the end of the list */
    int32_t cores, priority;
    uint32_t takes_s;
    uint64_t least_ms, most_ms; /* of a command */
    uint64_t first_ms;          /* of the first one instead, unless 0 */

    /* Results. */
    uint64_t started, first_start_ms, last_start_ms;
} trm_rig_submission;

typedef struct trm_dealer_rig {
    uint32_t allocations, hosts; /* in all */
    int32_t cores;               /* per host */
    uint64_t deadline_ms;        /* 0: none */
    bool starts_all;
    bool is_farm; /* of the first submission */
    uint64_t idle_ms;
    uint64_t from_ms, until_ms; /* the measurement; the run ends with it */
    trm_rig_submission submission[TRM_RIG_SUBMISSIONS_MAX];

    /* Results. */
    uint64_t calls, busy_core_ms; /* during the measurement */
    trm_dealing state;            /* of the last dealer to end */
    uint64_t ended_ms;
} trm_dealer_rig;

/* Aborts on any error. */
void trm_dealer_rig_run(trm_dealer_rig *self);

#endif
