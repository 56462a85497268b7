/* Finds out on a file thread whether two paths are on one file system. */
#ifndef TRM_RUNTIME_OS_SAME_DISK_H
#define TRM_RUNTIME_OS_SAME_DISK_H

#include "runtime/os/background.h"

typedef struct trm_same_disk {
    trm_work work;
    const char *one, *other;
    bool is_same; /* once the work is done; false if a path is missing */
} trm_same_disk;

/* Returns NULL if out of memory. The paths must outlive the work. */
trm_same_disk *trm_same_disk_create(const char *one, const char *other);

#endif
