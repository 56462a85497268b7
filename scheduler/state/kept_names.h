/* Finds a name of a kept file that two tasks use, as soon as the second is done. Otherwise one file would
 * replace the other, or the job would fail only at its end. It holds a hash of each name and folder. */
#ifndef TRM_SCHEDULER_STATE_KEPT_NAMES_H
#define TRM_SCHEDULER_STATE_KEPT_NAMES_H

#include "jobs/model/results/kept_files.h"
#include "jobs/model/stages/stage.h"
#include "runtime/base/int_map.h"

#define TRM_KEPT_NAMES_MAX 2000000u /* files and folders of a job, because every voter holds their lists */

/* All zero is empty. */
typedef struct trm_kept_names {
    trm_int_map users; /* by hash: 2 * (1 + the first task that has used it), plus 1 for a file */
} trm_kept_names;

/* Adds the names of a task, which may have been added before. TRM_EREFUSED: one is another task's file, or
 * another task's folder, or there are too many; the message names tasks by `stages`. Also TRM_ENOMEM. */
trm_status trm_kept_names_add(trm_kept_names *self, const trm_kept_list *list, const trm_stages *stages,
                              trm_err *err);
void trm_kept_names_close(trm_kept_names *self);

#endif
