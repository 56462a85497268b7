/* Merge internals: adds up the counts of short keys through a hash table before their slab is sorted, which
 * then has far fewer entries. It may miss some. That is harmless only for integers, whose sums are exact. */
#ifndef TRM_WORKERS_SLAB_SUMS_H
#define TRM_WORKERS_SLAB_SUMS_H

#include "workers/sort/folds.h"
#include "workers/sort/key_order.h"
#include "workers/sort/sort.h"

typedef struct trm_slab_sums {
    bool applies;
    uint32_t pause; /* slabs to leave alone, because too few keys repeated */
} trm_slab_sums;

/* Whether each key's values are integers that fold into one sum. `fold` may be NULL. */
static inline bool trm_slab_sums_apply(const trm_key_order *order, const trm_fold *fold)
{
    return !order->ordered && fold && !fold->wide && fold->op == TRM_FOLD_OP_SUM_U64;
}

/* Takes entries as trm_sort does, with their scratch behind them. Changes the values of their records, and
 * returns the end of the entries that are left. */
trm_sort_entry *trm_slab_sums_add(trm_slab_sums *self, trm_sort_entry *entries, trm_sort_entry *end,
                                  uint8_t *base, size_t depth);

#endif
