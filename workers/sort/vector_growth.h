/* Decides when a vector table outgrows the sort buffer and takes memory that is otherwise the kernel's.
 *
 * It does so if one value does not fit, or if long vectors keep coming back after they were spilled. A kernel
 * may change one number per call, so such spills could write thousands of times the input. Both conditions
 * depend only on the attempt's keys and lengths. */
#ifndef TRM_WORKERS_VECTOR_GROWTH_H
#define TRM_WORKERS_VECTOR_GROWTH_H

#include "workers/sort/elastic_arena.h"
#include "workers/sort/vector_table.h"

#define TRM_VECTOR_SPILLS_SAMPLED 16u /* together they hold more than the largest table */

typedef struct trm_vector_growth {
    trm_elastic_arena arena;                     /* the owner shrinks it when the table is no longer used */
    uint64_t sampled[TRM_VECTOR_SPILLS_SAMPLED]; /* of recent spills: the least hash of a long vector's key */
    uint32_t spills, repeats;                    /* with long vectors; those that had a sampled key again */
} trm_vector_growth;

/* For a new table in `arena`, which may grow to `bytes_max`. */
void trm_vector_growth_init(trm_vector_growth *self, trm_arena arena, size_t bytes_max);
/* Empties a table that has refused a value, and enlarges it if the rules above say so. Can fail with
 * TRM_ENOMEM, which leaves the table empty. */
trm_status trm_vector_growth_renew(trm_vector_growth *self, trm_vector_table *table, trm_err *err);

static inline bool trm_vector_growth_has_ended(const trm_vector_growth *self)
{
    return self->arena.current.bytes >= self->arena.bytes_max;
}

#endif
