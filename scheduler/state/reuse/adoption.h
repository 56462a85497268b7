/* --adopt: copies the results and saved states of a job's tasks from one version of the store to another, or
 * to their new keys, places and inputs in the same one.
 *
 * The user's word covers a changed input only if all tasks have it. What an adoption leaves out, no later one
 * takes. */
#ifndef TRM_SCHEDULER_STATE_REUSE_ADOPTION_H
#define TRM_SCHEDULER_STATE_REUSE_ADOPTION_H

#include "jobs/reuse/reuse_tasks.h"

typedef struct trm_adoption {
    const trm_reuse_tasks *present; /* scanned, with its states */
    uint64_t from_version;
    const trm_task_key *from_keys; /* of the same tasks, if they differ (new_columns.h); or NULL */
    const trm_use_world *world;
    const char *old_settings; /* if a parameter names another file, the readers of the old one depend on it */
    bool by_content;
    bool takes_any_change;  /* if there is none that all tasks have */
    bool takes_unlisted;    /* other jobs' results without a list, although `present` has them */
    bool asks_about_inputs; /* the user vouches for another change, and may not know that an input has changed
                               too */
} trm_adoption;

typedef struct trm_adopted {
    uint32_t results, states;
} trm_adopted;

/* Adopts what `present` lacks. The results appear at once, and the
 * version then has work even if there are none. Passes over what is damaged. Blocks. Errors: TRM_EOUTPUT for
 * `asks_about_inputs`, before it has written anything; TRM_ENOMEM, and those of writing. */
trm_status trm_adopt(trm_adopted *out, const trm_adoption *how, trm_err *err);

#endif
