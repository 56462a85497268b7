/* Collects the small runs that ranks send for a checkpoint, and has a file thread append them to the bundles.
 */
#ifndef TRM_SCHEDULER_MASTER_DATA_BUNDLER_H
#define TRM_SCHEDULER_MASTER_DATA_BUNDLER_H

#include "scheduler/master/turn.h"
#include "scheduler/state/run_bundles.h"

/* Set `turn`, and zero the rest. */
typedef struct trm_bundler {
    const trm_turn *turn;
    trm_bundle_work *filling, *writing; /* either may be NULL */
    uint64_t bundle, due_ns;
} trm_bundler;

void trm_bundler_close(trm_bundler *self);

/* Returns the work to add a run to. NULL: there is no room now, and the request will be repeated. */
trm_bundle_work *trm_bundler_room(trm_bundler *self);

/* Starts to write if it is time. Returns finished work, which the caller detaches, or NULL. */
trm_bundle_work *trm_bundler_step(trm_bundler *self, bool expects_more, uint64_t *wake_ns);

static inline bool trm_bundler_is_idle(const trm_bundler *self)
{
    return !self->filling && !self->writing;
}

#endif
