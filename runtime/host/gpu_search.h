/* Finds the GPUs that this process can use, as their runtime numbers them.
 *
 * A container or a cgroup sees the whole PCI bus, but the runtime has only the permitted devices and counts
 * them from 0. So the driver decides where there is one. */
#ifndef TRM_RUNTIME_OS_GPU_SEARCH_H
#define TRM_RUNTIME_OS_GPU_SEARCH_H

#include "runtime/host/gpu_list.h"

typedef struct trm_gpu_search {
    trm_gpu_variable variable;     /* the one that selects among them */
    char list[TRM_GPU_LIST_BYTES]; /* its value for all of them */
    bool is_confined;              /* the bus has more */
    bool has_tiles;                /* some card counts as two */
    unsigned located;              /* how many numbers have a `first_core` */
    unsigned first_core[TRM_GPUS_MAX];
} trm_gpu_search;

/* Lists all that are on the bus. */
void trm_gpu_search_bus(trm_gpu_search *out);
/* Lists those that can be used. May run nvidia-smi, so call it before MPI_Init. */
void trm_gpu_search_usable(trm_gpu_search *out);

#endif
