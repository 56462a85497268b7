/* The GPUs that this process was given, and how to pass some of them on.
 *
 * They are those that every variable of gpu_list.h allows. If none is set, they are those that a search
 * finds, unless a batch system may have given them to another job. */
#ifndef TRM_RUNTIME_OS_GPUS_H
#define TRM_RUNTIME_OS_GPUS_H

#include "runtime/host/gpu_search.h"

typedef struct trm_gpus_device {
    trm_gpu_item name[TRM_GPU_VARIABLES]; /* in each variable that is set */
    unsigned first_core;
} trm_gpus_device;

/* Points into itself and into the environment: do not copy it. */
typedef struct trm_gpus {
    unsigned count;
    trm_gpus_device device[TRM_GPUS_MAX]; /* by their nearest cores, if those of all are known */
    const char *value[TRM_GPU_VARIABLES]; /* NULL: unset */
    bool is_searched;
    trm_gpu_search search;
} trm_gpus;

/* `host_cores`: of the whole machine. Call it after trm_environment_unpack and before MPI_Init. */
void trm_gpus_init(trm_gpus *self, unsigned host_cores);

/* Sets the variables so that this process and its children have only `count` devices, from `first` on. */
void trm_gpus_select(const trm_gpus *self, unsigned first, unsigned count);
/* The same for the devices whose bits are in `set`, which may be empty. */
void trm_gpus_select_set(const trm_gpus *self, uint64_t set);

#endif
