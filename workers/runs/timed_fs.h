/* Wraps an executor's file system (pooled_fs.h) to measure I/O time. Calls are large, so two clock reads per
 * call are negligible. Code that reads files directly, or compresses or decompresses runs, adds its own time.
 */
#ifndef TRM_WORKERS_TIMED_FS_H
#define TRM_WORKERS_TIMED_FS_H

#include "runtime/os/fs.h"

typedef struct trm_fs_times {
    uint64_t read_ns, write_ns, sync_ns, compress_ns; /* since the process began */
} trm_fs_times;

/* Per-process singletons; use them from one thread only. */
trm_fs *trm_timed_fs(void);
trm_fs_times *trm_timed_fs_times(void);

#endif
