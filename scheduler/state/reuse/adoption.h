/* --adopt: copies the results and saved states of a job's tasks from one version of the store to another, or
 * to their new places in the same one. */
#ifndef TRM_SCHEDULER_STATE_REUSE_ADOPTION_H
#define TRM_SCHEDULER_STATE_REUSE_ADOPTION_H

#include "jobs/reuse/reuse_tasks.h"

typedef struct trm_adopted {
    uint32_t results, states;
} trm_adopted;

/* Adopts what `present` lacks, which has been scanned with its states. The results appear at once, and the
 * version then has work even if there are none. Passes over what is damaged. Blocks. Errors: TRM_ENOMEM, and
 * those of writing. */
trm_status trm_adopt(trm_adopted *out, const trm_reuse_tasks *present, uint64_t from_version, trm_err *err);

#endif
