/* Names an executor's memory limit in messages, with where it comes from. */
#ifndef TRM_WORKERS_EXECUTOR_MEMORY_LIMIT_H
#define TRM_WORKERS_EXECUTOR_MEMORY_LIMIT_H

#include <stdint.h>

#define TRM_MEMORY_LIMIT_BYTES 112u
#define TRM_EXECUTOR_MEMORY_REMEDY " (raise --memory, or lower --executors)"

/* The origin is as in trm_memory_bound, or "" for --memory. The rank sets it before it forks. */
void trm_memory_limit_set_origin(const char *origin);
const char *trm_memory_limit_origin(void);

/* Writes "its memory limit of 140 MiB, a share of SLURM_MEM_PER_NODE=400", and returns `out`. */
const char *trm_memory_limit_name(char out[TRM_MEMORY_LIMIT_BYTES], uint64_t bytes);

#endif
