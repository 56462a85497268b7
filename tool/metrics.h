/* `--metrics FILE`: writes the job's status in Prometheus text format, for node_exporter's textfile
 * collector. A separate process on the command's host writes the file, so a hung or full disk cannot delay
 * the job, and the file shows if the command was killed. */
#ifndef TRM_TOOL_METRICS_H
#define TRM_TOOL_METRICS_H

#include "tool/job_status.h"

#include <sys/types.h>

#define TRM_METRICS_MS 5000u /* between two writes */

typedef struct trm_metrics { /* zero-initialise */
    pid_t writer;            /* 0: there is none */
    int fd;                  /* what it waits at for the end */
} trm_metrics;

/* `path` NULL: there is nothing to be written. The process has no other thread yet, and calls no MPI. Borrows
 * spec. That the file cannot be written is said once, and costs nothing else. */
void trm_metrics_begin(trm_metrics *self, const char *path, const trm_spec *spec);
/* The command ends with this status. */
void trm_metrics_end(trm_metrics *self, int exit_status);

/* The text. `state`: starting, running, done, failed, interrupted, lost. `at`: of which only the record is
 * looked at. `exit_status` < 0: it has none. */
void trm_metrics_compose(const trm_standing *at, const trm_spec *spec, const char *state, int exit_status,
                         uint64_t begun_ms, FILE *out);

#endif
