/* A whole job in this process, without MPI, master and log: plan → maps → reduce → result. Tasks run one
 * after the other, with the code that executors run.
 *
 * A trial's *rigour* determines whether it exercises all of a kernel's functions or as few as possible:
 *
 *              tasks per input   order      combiners
 *     strict   several           forward    after a few pairs, then after twice as many, …
 *     plain    one               backward   never; without a reduce, once at the end with all values
 *
 * In plain mode, driver attempts run in separate processes, as in a real job. A correct kernel gives the
 * same result in both modes. */
#ifndef TRM_TOOL_TRIAL_H
#define TRM_TOOL_TRIAL_H

#include "jobs/spec.h"
#include "workers/task/attempt.h"

#define TRM_TRIAL_TASKS 5u /* about so many in a strict trial; --split-size says otherwise */

typedef struct trm_trial {
    /* Set by the caller. */
    const trm_spec *spec;
    const char *dir; /* an empty directory: result and totals are left there */
    bool plain;
    trm_board *board; /* says where user code is */

    uint32_t tasks; /* how many maps there were */
    bool has_driver;
    bool has_doubles; /* in output that is not text: their last bits depend on the order of adding */
} trm_trial;

/* DIR/result: all that the job has put out, in order; with several outputs a line "==> NAME <==" in front of
 * each. DIR/totals: "NAME TAB NUMBER" for each total of the job. The kernel stays loaded. Statuses are those
 * of the kernel, the plan and the tasks. */
trm_status trm_trial_run(trm_trial *self, trm_err *err);

#endif
