/* Short lists of inputs (reduce_inputs.h) in memory that a rank writes and its executors read. A list that
 * has no room here goes into a file, which delays its task by a file thread's turn.
 *
 * All zero is empty. Every function accepts NULL, which has no room. */
#ifndef TRM_WORKERS_RUNS_SHARED_LISTS_H
#define TRM_WORKERS_RUNS_SHARED_LISTS_H

#include "workers/runs/reduce_inputs.h"
#include "runtime/base/int_map.h"

#define TRM_SHARED_LISTS_MAX 256u
#define TRM_SHARED_LIST_BYTES 8192u

typedef struct trm_shared_lists {
    uint64_t owner[TRM_SHARED_LISTS_MAX]; /* 0: the slot is free */
    uint32_t len[TRM_SHARED_LISTS_MAX];
    uint8_t bytes[TRM_SHARED_LISTS_MAX][TRM_SHARED_LIST_BYTES];
    /* The listed skips of all orders so far, each once: task << 32 | record. A job's skips only grow. */
    uint32_t skips_count;
    uint64_t skip[TRM_SKIPS_MAX];
} trm_shared_lists;

/* Rank: returns whether there was room. */
bool trm_shared_lists_put(trm_shared_lists *self, const trm_reduce_list *list);
/* Rank, once no executor has the order: returns whether its list was here. */
bool trm_shared_lists_remove(trm_shared_lists *self, const trm_order *order);
/* Executor: returns the encoded list, which stays until the attempt has ended; or NULL. */
const uint8_t *trm_shared_lists_find(const trm_shared_lists *self, const trm_order *order, size_t *len);

/* Rank: adds a skip unless `known`, which the caller keeps, has it. */
void trm_shared_lists_add_skip(trm_shared_lists *self, trm_int_map *known, uint32_t task, uint32_t record);
/* Executor: sets `out` to all records that the order skips, as ascending uint32_t. Returns false without
 * memory, or if the list here is not the order's. */
bool trm_shared_lists_skips(const trm_shared_lists *self, const trm_order *order, trm_writer *out);

#endif
