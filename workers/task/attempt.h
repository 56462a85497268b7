/* One attempt of one task, inside an executor: the entry points for the executor's loop, and the state
 * that the stages of the data path share.
 *
 * map_task.c and reduce_task.c follow the data path from top to bottom; only they include the stages.
 */
#ifndef TRM_WORKERS_ATTEMPT_H
#define TRM_WORKERS_ATTEMPT_H

#include "jobs/counters.h"
#include "jobs/metadata.h"
#include "jobs/params.h"
#include "jobs/plan.h"
#include "jobs/shape.h"
#include "jobs/spec.h"
#include "jobs/wire.h"
#include "runtime/fs.h"
#include "workers/runs/run_store.h"

/* In shared memory, one an executor: written by the executor with relaxed atomics,
 * read by rank and supervisor without a system call. */
typedef struct trm_board {
    uint64_t generation;
    uint64_t task;         /* of the running attempt, as numbered through all stages; UINT64_MAX: idle … */
    uint32_t kind, number; /* … and as people name it: trm_stage_kind, and its number among those */
    uint64_t attempt;
    uint64_t began_ns;             /* trm_clock_now_ns at the begin of the running attempt; 0: idle */
    uint64_t orders_done;          /* since this generation began */
    uint64_t bytes_in, records_in; /* of the running attempt */
    uint64_t record;               /* 1 + the number of the record that map was given last; 0: none (yet), or
                                      records are not counted (--skip-bad-records) */
    uint64_t place_offset;         /* where the record being mapped begins, uncompressed */
    char place[512];               /* the file that it is in, set when the file changes; "": none. A
                                      message says "FILE at byte place_offset", best effort */
} trm_board;

/* Everything that an attempt may know. Made once an executor, before the first order. */
typedef struct trm_executor_env {
    trm_fs *fs;
    const trm_spec *spec;
    const trm_shaped_job *jobs; /* as the metadata has them … */
    const trm_data_sets *data;  /* … and what they pass to each other */
    const trm_metadata *metadata;
    const trm_plan *plan;
    const trm_stages *stages; /* of the plan, and what a driver … */
    const trm_calls *calls;   /* … has asked for; NULL: there is none */
    trm_params *params;       /* NULL: they stay as they are */
    const struct trm_split_points
        *split_points;     /* range partitioning: the split points; NULL before or without */
    const char *run_store; /* this rank's directory of runs (private, local) */
    uint64_t epoch;        /* in the names of attempts' files, so that launches never meet */
    uint64_t memory_bytes; /* of this executor: the stages share it */
    uint32_t executor;
    uint32_t host_count; /* hosts of the job, for the compression policy */
    bool (*partition_is_remote)(const struct trm_executor_env *env, uint32_t partition); /* may be NULL */
    uint32_t pairs_first; /* as the collector has it; 0, as a rule */
    trm_board *board;
    struct trm_attempt *attempt; /* NULL to begin with: what the attempts of this executor reuse */
} trm_executor_env;

/* What an executor exits with, after a line on standard error, when user code emits where no
 * task is running: after its end, from another thread, from an exit handler. */
#define TRM_EXIT_EMIT_AFTER_END 113

/* Frees what the attempts of this executor have reused. Not needed before _exit. */
void trm_executor_env_close(trm_executor_env *env);

/* Runs the attempt to its end. On TRM_OK `report` says what is prepared (a run in the
 * run store under trm_run_name, or a part, synced, under
 * trm_part_attempt_name; output[0].bytes 0: there was nothing to write, and there is no file); otherwise err
 * says why and nothing is left. `report` has task and attempt set by the caller; counters, output and
 * unreadable are filled in (unreadable is valid until the next attempt): which inputs could not be read, if
 * that is why it has failed (TRM_ELOST, TRM_ECORRUPT). An attempt allocates and opens nothing that it does
 * not need. The caller keeps task, attempt, began_ns and orders_done of the board. With --skip-bad-records a
 * map leaves out what its order names, writes it aside (skipped.h), and on failure names the record that it
 * was at; a probe leaves nothing behind. */
trm_status trm_map_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);
trm_status trm_reduce_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err);
trm_status trm_sample_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err);
trm_status trm_split_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                              trm_err *err);
trm_status trm_side_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);
trm_status trm_driver_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err);
/* That one of them for which the order is, by its stage; names it on the board, which must be there. */
trm_status trm_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);

#endif
