/* Holds a kernel to its share of memory by measuring what its executor uses.
 *
 * RLIMIT_DATA would also count what is only reserved: OpenBLAS takes 128 MiB per thread and touches little of
 * it. So the supervisor measures each executor before it can have reached its limit, more often the nearer it
 * is, and kills one that is above. Each process that a kernel starts has the same limit.
 *
 * A kernel may count on malloc to fail instead. So the rank repeats a killed order under a cap
 * (memory_cap.h), and reports only that outcome.
 *
 * The user's own `ulimit -d` or `-v` still counts reservations, and OpenBLAS retries a refused one for ever.
 * That looks like a slow task, so the watch only warns of it, once per rank. */
#ifndef TRM_WORKERS_MEMORY_WATCH_H
#define TRM_WORKERS_MEMORY_WATCH_H

#include "jobs/model/spec.h"
#include "workers/executor/board.h"

#include <sys/types.h>

/* One per executor process. Set the first five fields, and zero the others. */
typedef struct trm_memory_watch {
    pid_t pid;
    const trm_board *board;
    uint64_t share_bytes;
    uint64_t model_bytes; /* that it shares with the others (model_loader.h) */
    unsigned cores;

    uint64_t used_bytes;            /* at the last measurement, without the model */
    uint64_t due_ns;                /* of the next measurement */
    uint64_t progress, progress_ns; /* a digest of the board, and when it last changed */
} trm_memory_watch;

/* Whether the job's executors are watched. If not, they are capped where trm_spec_limits_memory says so. */
bool trm_memory_watch_applies(const trm_spec *spec);
/* The most that an executor may use; 0: no limit. It depends on the board's reads_formats. */
uint64_t trm_memory_watch_limit_bytes(const trm_board *board, uint64_t share_bytes);
/* Measures the executor if that is due, and moves due_ns past `now_ns`. Returns true if it found the executor
 * above its limit. */
bool trm_memory_watch_finds_excess(trm_memory_watch *self, uint64_t now_ns);

#endif
