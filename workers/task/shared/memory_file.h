/* A trm_file in this process's memory. It has only write_at, read_at, size and truncate. */
#ifndef TRM_WORKERS_TASK_SHARED_MEMORY_FILE_H
#define TRM_WORKERS_TASK_SHARED_MEMORY_FILE_H

#include "runtime/os/fs.h"

typedef struct trm_memory_file {
    trm_file base;
    uint8_t *bytes; /* moves when the file grows; NULL if `len` is 0. The owner frees it with munmap. */
    size_t len;
} trm_memory_file;

void trm_memory_file_init(trm_memory_file *self);

#endif
