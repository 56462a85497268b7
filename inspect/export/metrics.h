/* `--metrics FILE`: writes the job's status in Prometheus text format, for node_exporter's textfile
 * collector. A separate process on the command's host writes the file, so a hung or full disk cannot delay
 * the job, and the file shows if the command was killed. */
#ifndef TRM_INSPECT_METRICS_H
#define TRM_INSPECT_METRICS_H

#include "inspect/status/job_status.h"

#include <sys/types.h>

#define TRM_METRICS_MS 5000u /* interval between writes */

typedef struct trm_metrics { /* zero-initialise */
    pid_t writer;            /* 0: no writer process */
    int fd;                  /* pipe that tells the writer the exit status */
} trm_metrics;

/* Forks the writer; does nothing if `path` is NULL. Call it before starting any thread or using MPI. Borrows
 * `spec`. An unwritable file causes one warning and does not affect the job. */
void trm_metrics_begin(trm_metrics *self, const char *path, const trm_spec *spec);
/* Passes the command's exit status to the writer and waits a bounded time for its last write. */
void trm_metrics_end(trm_metrics *self, int exit_status);

/* Writes the metrics to `out`. `state` is starting, running, done, failed, interrupted or lost. Uses only the
 * record of `at`. A negative `exit_status` means there is none. */
void trm_metrics_compose(const trm_standing *at, const trm_spec *spec, const char *state, int exit_status,
                         uint64_t begun_ms, FILE *out);

#endif
