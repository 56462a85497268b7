/* A whole job in this process, without MPI, master and log: plan → maps → reduce → result. Tasks run one
 * after the other, with the code that executors run.
 *
 * A trial's *rigour* determines whether it exercises all of a kernel's functions or as few as possible:
 *
 *              tasks per input   order      combiners
 *     strict   several           forward    after a few pairs, then after twice as many, …
 *     plain    one               backward   never; without a reduce, once at the end with all values
 *
 * Plain mode also cuts the boxes of arrays, unless their source has .whole.
 * In plain mode, driver attempts run in separate processes, as in a real job. A correct kernel gives the
 * same result in both modes. */
#ifndef TRM_CLI_DEVELOP_TRIAL_H
#define TRM_CLI_DEVELOP_TRIAL_H

#include "jobs/model/spec.h"
#include "workers/task/attempt.h"

#define TRM_TRIAL_TASKS 5u /* approximate maps in a strict trial, without --split-size */

#define TRM_TRIAL_PARTITIONS 3u

typedef struct trm_trial {
    /* Set by the caller. */
    const trm_spec *spec;
    const char *dir; /* an empty directory for the result and totals */
    bool plain;
    uint32_t partitions; /* 0: one */
    trm_saving_trial saving;
    trm_board *board; /* records the current position of user code */

    uint32_t tasks; /* how many maps there were */
    bool has_driver;
    bool keeps_tasks;     /* a plain trial has the same */
    bool sees_partitions; /* user code may read a data set as a whole */
    bool is_binary;       /* the result does not consist of lines */
    bool has_boxes;       /* of arrays, which a plain trial cuts */
    bool has_doubles;     /* in binary output; the low bits depend on summation order */
} trm_trial;

/* Runs the job. DIR/result gets all its output, in order; if there are several outputs, a line "==> NAME <=="
 * precedes each. DIR/totals gets "NAME TAB NUMBER" for each total, and DIR/files a line for each kept file.
 * The kernel stays loaded. Passes on errors from the kernel, the plan and the tasks. */
trm_status trm_trial_run(trm_trial *self, trm_err *err);

#endif
