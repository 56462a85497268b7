/* Tells the user, once, if a few long map tasks leave most executors idle, and how to cut them finer. */
#ifndef TRM_SCHEDULER_MASTER_STATUS_IDLE_ADVICE_H
#define TRM_SCHEDULER_MASTER_STATUS_IDLE_ADVICE_H

#include "scheduler/master/tasks/dispatch.h"

/* All zero at first. */
typedef struct trm_idle_advice {
    uint64_t due_ns; /* 0: the executors are busy */
    bool is_given;
} trm_idle_advice;

void trm_idle_advice_step(trm_idle_advice *self, const trm_dispatch *on);

#endif
