/* The memory of an executor's data path: mapped once, used by one stage after the other.
 *
 * A collector and a merge never run at the same time, so they share one arena. This enforces the memory
 * budget without accounting, and page faults occur once per executor instead of once per task. */
#ifndef TRM_WORKERS_ARENA_H
#define TRM_WORKERS_ARENA_H

#include "runtime/base/status.h"

#include <stddef.h>
#include <stdint.h>

#define TRM_ARENA_PAGE_BYTES 4096u

typedef struct trm_arena {
    uint8_t *base; /* page aligned */
    size_t bytes;
} trm_arena;

/* Maps `bytes` (rounded up to pages) of private zeroed memory, using huge pages if available. Pages become
 * resident when touched. Can fail with TRM_ENOMEM. */
trm_status trm_arena_open(trm_arena *self, uint64_t bytes, trm_err *err);
/* Gives its start small pages, for a process that may use only a few bytes: a huge page must be zeroed whole.
 */
void trm_arena_begin_small(const trm_arena *self);
void trm_arena_close(trm_arena *self);

#endif
