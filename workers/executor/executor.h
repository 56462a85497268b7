/* An executor: the process in which user code runs, one order after the other.
 *
 *     open the job → READY → ┌▶ wait for orders ─ run each ─ report each ─┐
 *                            └────────────────────────────────────────────┘ until it retires
 *
 * An executor retires by exit, so that the kernel's exit handlers run: when its rank says so, or to make way
 * for a new one that an order needs. If the rank is gone, it ends without them.
 *
 * Orders run through a function table, so the pool can be tested with kernels that misbehave in every way.
 * executor_job.c has the real implementation.
 */
#ifndef TRM_WORKERS_EXECUTOR_H
#define TRM_WORKERS_EXECUTOR_H

#include "runtime/host/topology.h"
#include "workers/executor/board.h"
#include "workers/executor/pool_wire.h"

#define TRM_EXECUTOR_WAKE_ORDERS 32u /* wake the rank after at most this many finished orders */
#define TRM_EXECUTOR_WAKE_MS 5u      /* or when an order finishes this long after the last wake-up */
/* Limit on the printed output of successful tasks that one executor forwards. Each task that prints counts as
 * at least PRINTED_TASK_BYTES, since it waits for the supervisor. Only a task's last TRM_LAST_WORDS_BYTES are
 * kept. */
#define TRM_EXECUTOR_PRINTED_BYTES_MAX (4u << 20)
#define TRM_EXECUTOR_PRINTED_TASK_BYTES 1024u
/* Memory that an executor may use beyond its share, for code, libraries and the kernel's globals. */
#define TRM_EXECUTOR_SLACK_BYTES (32ull << 20)
#define TRM_EXECUTOR_ORDER_FD 3 /* after trm_executor_prepare */
#define TRM_EXECUTOR_WAKE_FD 4
#define TRM_EXECUTOR_LOADER_FD 5 /* except in TRM_EXECUTOR_PLAIN */
/* The status with which an executor makes way for a new one, after a failure that a leak may explain. */
#define TRM_EXIT_SHORTAGE 114

/* An executor's identity and resources in the pool. */
typedef struct trm_executor_place {
    const trm_spec *spec;
    const char *run_store;
    unsigned executor;
    uint64_t memory_bytes;
    trm_board *board;
    const struct trm_shared_lists *lists;
} trm_executor_place;

typedef struct trm_executor_ops {
    /* Loads the job, once. `place` outlives the job. TRM_AGAIN: it has set only `metadata`, and needs a
     * loader. */
    trm_status (*open)(const trm_executor_place *place, void **job, trm_metadata *metadata, trm_err *err);
    /* Called before the first order and whenever the setup changes. `setup` is the same object in
     * every call, and lives as long as the executor. */
    trm_status (*setup)(void *job, trm_pool_setup_msg *setup, trm_err *err);
    /* As trm_map_task_run, for the order's stage. */
    trm_status (*run)(void *job, const trm_order *order, trm_report *report, trm_err *err);
    /* Whether the order must not run after those that this executor has run. May be NULL. */
    bool (*needs_new_executor)(void *job, const trm_order *order);
    /* In a loader (model_loader.h): does the part of `open` that all executors share. `open` reports its
     * errors.
     */
    void (*load)(const trm_executor_place *place);
} trm_executor_ops;

/* The production implementation. */
const trm_executor_ops *trm_executor_job_ops(void);

typedef enum trm_executor_role {
    TRM_EXECUTOR_PLAIN = 0,
    TRM_EXECUTOR_LOADER, /* this and the next: model_loader.h */
    TRM_EXECUTOR_ASKER
} trm_executor_role;

typedef struct trm_executor_args {
    trm_executor_place place;
    const trm_executor_ops *ops;
    const trm_topology *topology;
    trm_grain grain;
    const struct trm_slots *slots; /* NULL: sets no variables */
    bool is_watched;               /* the supervisor limits its memory (memory_watch.h) */
    void (*when_ready)(void);      /* called once the rank has been told, unless NULL */
    trm_channels channels;
    uint64_t generation;
    int order_fd, wake_fd, output_fd; /* output_fd: the kernels' stdout and stderr */
    int parent;                       /* the supervisor's process id */
    trm_executor_role role;
    int loader_fd;
    char **first_variables; /* of a loader: its environment before it has loaded anything */
} trm_executor_args;

/* The memory limit of an executor with `memory_bytes`; 0 means no limit (sanitizer builds). */
uint64_t trm_executor_data_limit_bytes(uint64_t memory_bytes);

/* The executor's loop; call it once the process is prepared. Only a queue's commands need topology and slots.
 */
_Noreturn void trm_executor_serve(const trm_executor_args *args);

/* In executor_start.c. Sets up the new child as an executor: makes it die with its parent, creates its
 * process group, resets signals, closes all but its three descriptors, sets limits and binds it to a core.
 * Call it before any user code runs. */
void trm_executor_prepare(trm_executor_args *args);
/* The part of that which exec undoes. */
void trm_executor_settle(trm_executor_args *args);
/* Installs handlers that record a fatal signal or exit() in `fault`, and print the stack on a crash. They
 * replace a sanitizer's handlers, so a crash looks the same in every build. */
void trm_executor_watch_faults(trm_fault *fault);

#endif
