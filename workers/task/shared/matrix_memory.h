/* The limit of a side matrix, whether it comes from files or from a data set. */
#ifndef TRM_WORKERS_TASK_SHARED_MATRIX_MEMORY_H
#define TRM_WORKERS_TASK_SHARED_MATRIX_MEMORY_H

#include "jobs/model/spec.h"
#include "runtime/host/machine.h"

#define TRM_MATRIX_MEMORY_SHARE 2u /* a matrix may take this fraction of --memory, or else of the host's */

static inline uint64_t trm_matrix_bytes_max(const trm_spec *spec)
{
    return (spec->memory_bytes ? spec->memory_bytes : trm_machine_memory_bytes()) / TRM_MATRIX_MEMORY_SHARE;
}

/* Returns the --memory that a matrix of this size needs. */
static inline uint64_t trm_matrix_memory_mib(uint64_t bytes)
{
    return (TRM_MATRIX_MEMORY_SHARE * bytes >> 20) + 1;
}

#endif
