/* The small data sets of side tasks, in memory. A driver's replay repeats every earlier trm_read, so without
 * this a loop would open more files in each round than in the one before. */
#ifndef TRM_WORKERS_TASK_SIDE_CACHE_H
#define TRM_WORKERS_TASK_SIDE_CACHE_H

#include "runtime/base/bytes.h"

#define TRM_SIDE_CACHE_FILE_BYTES_MAX (16u * 1024u)
#define TRM_SIDE_CACHE_MEMORY_SHARE 16u /* it takes at most this fraction of the executor's memory */

/* All zero is an empty cache. */
typedef struct trm_side_cache {
    trm_writer pairs; /* as in the files (side_file.h), without their ends */
    struct trm_side_cached {
        size_t begin, end;
        bool is_there;
    } * stage;
    uint32_t stages; /* entries of `stage` */
} trm_side_cache;

struct trm_executor_env;
/* Reads the data sets that have been completed since the last call. It leaves out those that it cannot read
 * or hold; their readers open the files, and report any error. */
void trm_side_cache_fill(trm_side_cache *self, const struct trm_executor_env *env);
void trm_side_cache_close(trm_side_cache *self); /* leaves an empty cache */

#endif
