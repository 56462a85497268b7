/* Merge internals: finds the groups that lie wholly within a slab, and folds their values in place. It takes
 * many in one loop, so that a reduce reads them without a comparison or a call. */
#ifndef TRM_WORKERS_SLAB_GROUPS_H
#define TRM_WORKERS_SLAB_GROUPS_H

#include "workers/sort/folds.h"
#include "workers/sort/group.h"
#include "workers/sort/slab.h"

/* Reads some whole groups from the slab, whose next entry begins a group, and lists their entries where those
 * began. Returns the end of the list. It is empty if the next group may go on in the
 * next slab, or has a value that does not fit its fold. `folds` is by source, none is wide; NULL: none. */
const trm_sort_entry *trm_slab_groups_list(trm_slabs *slabs, const trm_key_order *order,
                                           const trm_fold *const *folds);

/* Moves on to the listed group that begins at group->end. */
static inline void trm_slab_groups_next(trm_group *group, const trm_key_order *order)
{
    trm_sort_entry first = *group->end;
    group->entry = group->end;
    group->end += first.listed.entries;
    group->key = group->base + first.key.place;
    group->key_len = trm_sort_key_len(first.key) - order->tail[first.listed.source];
    trm_group_take_entry(group);
}

#endif
