/* The lists in which variables name GPUs: "0,2", "GPU-8f1c,MIG-77aa", "0.1". As in CUDA, a list ends at an
 * empty or negative item. NULL is an empty list, and items beyond TRM_GPUS_MAX are ignored. */
#ifndef TRM_RUNTIME_OS_GPU_LIST_H
#define TRM_RUNTIME_OS_GPU_LIST_H

#include "runtime/host/topology.h"

typedef enum trm_gpu_variable {
    TRM_GPU_ROCR, /* first, because ROCm applies it before the others */
    TRM_GPU_CUDA,
    TRM_GPU_ZE,
    TRM_GPU_HIP,
    TRM_GPU_ORDINAL,
    TRM_GPU_VARIABLES
} trm_gpu_variable;

extern const char *const trm_gpu_variables[TRM_GPU_VARIABLES];

#define TRM_GPU_LIST_BYTES 4096u
#define TRM_GPU_NONE TRM_GPUS_MAX /* as a position or a number */

typedef struct trm_gpu_item {
    const char *text; /* borrowed, and not terminated */
    size_t len;
} trm_gpu_item;

typedef struct trm_gpu_list {
    unsigned count;
    trm_gpu_item item[TRM_GPUS_MAX];
} trm_gpu_list;

trm_gpu_list trm_gpu_list_read(const char *text);
/* Returns Slurm's list for this task or batch script. Its numbers are the host's, even where a cgroup makes
 * the other variables count from 0. */
trm_gpu_list trm_gpu_list_of_slurm(void);

/* Returns the position of `item`, or TRM_GPU_NONE. */
unsigned trm_gpu_list_find(const trm_gpu_list *self, trm_gpu_item item);
/* Returns how many items of `other` are in the list. */
unsigned trm_gpu_list_common(const trm_gpu_list *self, const trm_gpu_list *other);
/* Returns TRM_GPU_NONE unless the item is a smaller number. */
unsigned trm_gpu_item_number(trm_gpu_item item);

/* These append an item to the text of a list, unless it does not fit. */
void trm_gpu_list_put(char text[TRM_GPU_LIST_BYTES], trm_gpu_item item);
void trm_gpu_list_put_number(char text[TRM_GPU_LIST_BYTES], unsigned number);

#endif
