/* Runs a kernel's `load` once for all executors of a rank. They become forks of one process, the *loader*.
 *
 *     an executor finds `load` ─▶ describes the job ─▶ demands a loader, and ends; the rank sees no death
 *     the supervisor starts one executor anew, unbound ─▶ it loads ─▶ sends a trm_model_size ─▶ serves
 *     each later executor is prepared as usual ─ asks ─▶ a fork of the loader takes its place
 *
 * So the rank registers at once, however long `load` takes, and its orders wait.
 *
 * The fork gets the asker's descriptors, cores and variables, and is a child of the supervisor. The asker
 * writes the fork's pid into its channel before it lets the fork go on, so the supervisor never misses an
 * executor. */
#ifndef TRM_WORKERS_EXECUTOR_MODEL_LOADER_H
#define TRM_WORKERS_EXECUTOR_MODEL_LOADER_H

#include "workers/executor/executor.h"

typedef struct trm_model_size {
    uint64_t used_bytes;  /* each fork seems to have these too */
    uint64_t share_bytes; /* what is left of an executor's share */
} trm_model_size;

/* The most that the loader may use, of a rank whose executors each have `share_bytes`. */
static inline uint64_t trm_model_bytes_max(uint64_t share_bytes, unsigned executors)
{
    return share_bytes / 8 * 7 * executors;
}

[[noreturn]] void trm_model_loader_demand(trm_board *board);

/* In the loader, once it has loaded. Returns only in its forks, with `args` changed to those of the asker. */
void trm_model_loader_serve(trm_executor_args *args);

/* After trm_executor_prepare. */
[[noreturn]] void trm_model_loader_ask(const trm_executor_args *args);

#endif
