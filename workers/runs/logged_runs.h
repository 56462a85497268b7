/* The file system through which a task writes and reads runs. It has the runs that travel in messages and in
 * the log (jobs/protocol/partition_set.h) in memory, hands out the inputs that are open already, and passes
 * all other paths on. It offers only the calls that runs need. */
#ifndef TRM_WORKERS_RUNS_LOGGED_RUNS_H
#define TRM_WORKERS_RUNS_LOGGED_RUNS_H

#include "runtime/os/fs.h"
#include "workers/runs/reduce_inputs.h"

typedef struct trm_logged_runs {
    trm_fs fs;
    trm_fs *real;
    const trm_reduce_inputs *inputs;  /* the caller sets it while they are open, else NULL */
    char path[TRM_FS_PATH_BYTES_MAX]; /* of the attempt's own run */
    size_t bytes_max;                 /* 0: that run is, or will be, a file */
    bool may_be_volatile;             /* that file gets TRM_FS_VOLATILE; the caller sets it */
    bool is_volatile;                 /* it has been made so; the caller clears it */
    trm_writer own;
} trm_logged_runs;

void trm_logged_runs_init(trm_logged_runs *self, trm_fs *real);
void trm_logged_runs_close(trm_logged_runs *self);

/* The run that is written to `path` next gets a file only if it exceeds `bytes_max`. */
void trm_logged_runs_expect(trm_logged_runs *self, const char *path, size_t bytes_max);
/* Sets *out to that run unless it has a file. It is valid until the next one is expected. */
void trm_logged_runs_take(const trm_logged_runs *self, trm_partition_set *out);

#endif
