/* One attempt of one task, inside an executor: the entry points for the executor's loop, and the state
 * that the stages of the data path share.
 *
 * map_task.c and reduce_task.c follow the data path from top to bottom; only they include the stages.
 */
#ifndef TRM_WORKERS_ATTEMPT_H
#define TRM_WORKERS_ATTEMPT_H

#include "jobs/model/results/counters.h"
#include "jobs/model/metadata.h"
#include "jobs/model/options/params.h"
#include "jobs/plan/plan.h"
#include "jobs/model/shape.h"
#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"
#include "runtime/os/fs.h"
#include "workers/input/progress_record.h"
#include "workers/runs/run_store.h"
#include "workers/task/files/task_files.h"
#include "workers/task/rounds/input_cache.h"
#include "workers/task/shared/task_arrays.h"
#include "workers/task/side/side_copies.h"
#include "workers/task/shared/mapped_files.h"

/* How a trial treats tasks that save themselves. */
typedef struct trm_saving_trial {
    const char *state_dir; /* NULL: no state is kept */
    uint64_t progress;     /* not 0: from there on a save is due, and the process exits with 0 after it */
    uint64_t whole;        /* the progress of `task` in an undisturbed run; 0: unknown */
    uint32_t task;         /* the first that has made progress */
    uint64_t reached;      /* its progress; 0: there is no such task */
} trm_saving_trial;

/* The context of all attempts. Created once per executor, before the first order. */
typedef struct trm_executor_env {
    trm_fs *fs;
    const trm_spec *spec;
    const trm_shaped_job *jobs; /* in metadata order */
    const trm_data_sets *data;  /* data sets passed between the jobs */
    const trm_metadata *metadata;
    const trm_plan *plan;
    trm_stages *stages;                          /* of the program; a driver appends to them while it runs */
    trm_calls *calls;                            /* the driver's calls; NULL: no driver */
    trm_params *params;                          /* NULL: parameters never change */
    const struct trm_split_points *split_points; /* for range partitioning; NULL: none (yet) */
    const char *run_store;                       /* this rank's directory of runs (private, local) */
    const char *host_store;                      /* that of the host's first rank; NULL: the same */
    uint64_t epoch;                              /* makes attempts' file names unique per launch */
    uint64_t memory_bytes;                       /* of this executor: the stages share it */
    uint32_t rules;                              /* jobs/model/options/job_rules.h */
    bool is_bundled;                             /* the kernel needs no memory set aside for it */
    bool logs_runs;                              /* reports may carry small runs */
    uint32_t executor;
    uint32_t host_count; /* hosts of the job, for the compression policy */
    bool (*partition_is_remote)(const struct trm_executor_env *env, uint32_t partition); /* may be NULL */
    uint32_t pairs_first;                  /* see trm_collector_options; usually 0 */
    bool varies_boxes;                     /* for a trial: cuts the boxes of a source without .whole */
    bool watches_place;                    /* the next attempt is a stored case with a process of its own */
    bool has_met_boxes;                    /* map_batch has had such a box */
    struct trm_saving_trial *saving_trial; /* NULL outside a trial */
    struct trm_version_watch *versions;    /* may be NULL */
    struct trm_task_watch *watch;          /* NULL: there is no user code */
    trm_board *board;
    const struct trm_shared_lists *lists; /* may be NULL */
    trm_side_copies sides;                /* initially zero */
    trm_input_cache inputs;               /* initially zero */
    trm_task_arrays arrays;               /* initially zero */
    trm_mapped_files mapped;              /* initially zero */
    trm_task_files files;                 /* of the running attempt; initially zero */
    struct trm_reuser *reuser;            /* made for the first order with a key, and never freed */
    struct trm_attempt *attempt;          /* state reused across attempts; initially NULL */
} trm_executor_env;

static inline const char *trm_executor_host_store(const trm_executor_env *env)
{
    return env->host_store ? env->host_store : env->run_store;
}

static inline bool trm_has_trait(const trm_executor_env *env, uint32_t trait)
{
    return env->metadata->traits & trait;
}

static inline bool trm_env_runs_user_code(const trm_executor_env *env)
{
    return !env->is_bundled || env->spec->has_commands;
}

/* Has the rank warn that the running map task `what`. Unlike a kernel's warning, this appears at once, and
 * says nothing about the result. */
void trm_board_tell_trouble(trm_board *board, const char *what, const char *why);

/* An executor prints a line to standard error and exits with this status if user code emits outside a task:
 * after the task's end, from another thread, or from an exit handler. */
#define TRM_EXIT_EMIT_AFTER_END 113

/* Frees the state that this executor reuses across attempts. Not needed before _exit. */
void trm_executor_env_close(trm_executor_env *env);

/* Runs the attempt to completion. On TRM_OK, `report` describes the prepared output: a run in the run store
 * under trm_run_name, or an unsynced part under trm_part_attempt_name. If output[0].bytes is 0, there was
 * nothing to write and there is no file. On failure, `err` has the reason and no files remain.
 *
 * The caller sets task and attempt in `report`; this function fills in counters, output and unreadable. After
 * TRM_ELOST or TRM_ECORRUPT, unreadable lists the inputs that could not be read, and is valid until the next
 * attempt. The caller maintains the board's task, attempt, began_ns and orders_done. An attempt allocates and
 * opens only what it needs.
 *
 * With --skip-bad-records, a map skips the records that its order lists, saves them (skipped.h), and on
 * failure reports the current record. A trial run leaves no files. */
trm_status trm_map_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);
trm_status trm_reduce_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err);
trm_status trm_sample_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err);
trm_status trm_split_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                              trm_err *err);
trm_status trm_scan_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);
trm_status trm_side_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);
trm_status trm_fold_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);
trm_status trm_driver_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err);
/* Calls whichever of the above matches the order's stage, and records the task's kind and number on the
 * board, which must exist. Also takes the attempt's kept files, whose list is valid until the next call. */
trm_status trm_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err);

#endif
