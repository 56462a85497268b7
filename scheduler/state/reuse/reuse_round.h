/* A leader's file operations for --reuse, as one work item (runtime/os/background.h) that runs many times:
 *
 *     write this launch's claims ─▶ read those of the others ─▶ scan the new results ─▶ note their inputs
 *
 * In this order, two launches that claim a task at once cannot both overlook it, and a task that another
 * launch has finished shows either its claim or its result. */
#ifndef TRM_SCHEDULER_STATE_REUSE_REUSE_ROUND_H
#define TRM_SCHEDULER_STATE_REUSE_REUSE_ROUND_H

#include "jobs/reuse/case_list.h"
#include "jobs/reuse/job_uses.h"
#include "jobs/reuse/launch_list.h"
#include "jobs/reuse/reuse_note.h"
#include "jobs/reuse/reuse_tasks.h"
#include "runtime/base/array.h"
#include "runtime/os/background.h"

/* It serves `count` tasks, which it numbers from 0: those of a case list from `first` on. */
typedef struct trm_reuse_round {
    trm_work work;
    uint32_t step, first, count; /* the caller sets these before the first round */
    trm_launch_claims claims;    /* the caller sets its ids */
    bool drops_results;          /* the caller sets it once it needs `stored` no more, which is large */
    /* Results. `keys` stays as it is after the first round. */
    trm_status status; /* TRM_EUSAGE: tasks are in conflict */
    trm_err err;
    const trm_task_key *keys; /* NULL: the list is another job's */
    trm_reuse_tasks stored;
    trm_u32_vec news;      /* as in trm_reuse_tasks; the caller empties it */
    uint8_t *is_claimed;   /* by task: by another live launch of this version */
    uint32_t others;       /* such launches */
    trm_wanted_job wanted; /* for this launch's output */
    /* Private. */
    const trm_spec *spec;
    trm_reuse_dir dir;
    trm_case_list list;
    trm_int_map over, recent;
    trm_use_check check;
    trm_job_uses accepted;
} trm_reuse_round;

/* Borrows its arguments. Returns NULL without memory. */
trm_reuse_round *trm_reuse_round_create(const trm_spec *spec, trm_fs *fs);

#endif
