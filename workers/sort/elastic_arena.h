/* A part of the executor's arena that a larger mapping can replace for a while, for values that do not fit.
 * The part gives up its pages meanwhile, so the two never count together, not even under `ulimit -d`. */
#ifndef TRM_WORKERS_ELASTIC_ARENA_H
#define TRM_WORKERS_ELASTIC_ARENA_H

#include "workers/sort/arena.h"

typedef struct trm_elastic_arena {
    trm_arena current; /* the memory to use */
    trm_arena borrowed;
    size_t bytes_max; /* at least borrowed.bytes */
} trm_elastic_arena;

/* Borrows `arena`. It never grows if `bytes_max` is no larger than that. */
void trm_elastic_arena_init(trm_elastic_arena *self, trm_arena arena, size_t bytes_max);
/* Makes `current` at least `bytes` large, or bytes_max if that is less. Its contents are then undefined.
 * After TRM_ENOMEM it is the borrowed arena. */
trm_status trm_elastic_arena_grow(trm_elastic_arena *self, size_t bytes, trm_err *err);
/* Undoes all growth. Call it before anything else uses the borrowed arena. A zeroed `self` is fine. */
void trm_elastic_arena_shrink(trm_elastic_arena *self);

#endif
