/* Which ranks of this host were given the same GPUs as this one, and so must divide them.
 *
 * All may have the host's list, or srun or a wrapper may have bound each to its own. One list does not tell
 * which, and executors are forked before MPI can be asked. So a rank compares its variables with those that
 * the others were started with. They cannot be missed, because they wait for it in MPI_Init. */
#ifndef TRM_RUNTIME_OS_GPU_SHARERS_H
#define TRM_RUNTIME_OS_GPU_SHARERS_H

#include <stdint.h>

#define TRM_GPU_SHARERS_WAIT_MS 10000u /* for the other ranks to start */

typedef struct trm_gpu_sharers {
    uint32_t count, index; /* this rank included; its place among them */
    uint32_t unseen;       /* ranks that did not show up in time; they are counted as sharers */
} trm_gpu_sharers;

/* The arguments are those of trm_machine_local_rank. Call it before MPI_Init. */
trm_gpu_sharers trm_gpu_sharers_find(uint32_t local_rank, uint32_t local_ranks);

#endif
