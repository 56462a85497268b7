/* The supervisor of a pool: a small process between the rank and the executors that never
 * touches MPI and never runs user code.
 *
 *     executor:  alive ── death ──▶ dead ── DIED is sent ──▶ told ── RESPAWN ──▶ waiting ── time ──▶ alive
 *
 * If the kernel has `load`, an executor also waits for the loader (model_loader.h).
 *
 * As the executors' parent, it alone reaps them, and they die with it. It reads their kernels' output,
 * kills attempts that take too long or too much memory, and adopts processes that kernels leave running. It
 * exits on STOP, or when its socket closes because the rank is gone. It first kills all its descendants and
 * removes the scratch directory, unless that must be kept. On SIGUSR2 it kills the executors at once.
 * After that or SIGTERM, it gives the rank time to stop before it reports their deaths.
 */
#ifndef TRM_WORKERS_SUPERVISOR_H
#define TRM_WORKERS_SUPERVISOR_H

#include "workers/executor/executor.h"
#include "workers/runs/scratch.h"

#define TRM_OUTPUT_FILE_BYTES_MAX (1u << 20) /* printed output saved on disk, per executor */
#define TRM_RESPAWN_DELAY_MS_MAX 1000u       /* back-off limit for an executor that keeps dying */

typedef struct trm_supervisor_args {
    const trm_spec *spec;
    const trm_executor_ops *ops;
    const trm_topology *topology;
    const struct trm_slots *slots;
    const trm_scratch *scratch;
    trm_channels channels;
    unsigned executors;
    uint64_t executor_memory_bytes;
    int rank_fd;          /* to the rank */
    const int *order_fds; /* the executors' ends */
    int wake_fd;
    unsigned awake; /* the later executors wait for a RESPAWN */
} trm_supervisor_args;

/* The supervisor's main function; call it in the rank's newly forked child. It closes the rank's ends of all
 * sockets. */
_Noreturn void trm_supervisor_main(const trm_supervisor_args *args);

/* In diagnosis.c: turns the result of wait4 and the channel into a status and a one-line message. The
 * status is TRM_OK if the executor has retired without trouble. */
typedef struct trm_diagnosis {
    unsigned executor;
    int pid;
    int wait_status;
    uint64_t peak_bytes;   /* resident */
    uint64_t memory_bytes; /* the executor's memory share; 0: it has no limit */
    uint64_t model_bytes;  /* that it shares with the others (model_loader.h) */
    bool is_watched;       /* that limit is on memory in use, not on reservations */
    bool over_memory;      /* killed for exceeding it */
    uint64_t timeout_ms;   /* not 0: killed for exceeding this task timeout */
    uint64_t exit_ms;      /* the time that its exit handlers had */
    const char *condemned; /* not NULL: why the rank had it killed */
} trm_diagnosis;
trm_status trm_diagnosis_write(const trm_diagnosis *self, const trm_channel *channel, trm_err *err);

#endif
