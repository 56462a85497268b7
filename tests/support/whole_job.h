/* A whole job without a master, for tests: plan → [samples → split points] → maps → lists → reduces →
 * parts, one attempt after the other, in this process or by a real pool.
 *
 * TREE/state, TREE/runs, TREE/scratch and TREE/out are made; parts are moved to
 * TREE/out/part-NNNNN, those of an output with a name to TREE/out/NAME/part-NNNNN.
 */
#ifndef TRM_TESTS_WHOLE_JOB_H
#define TRM_TESTS_WHOLE_JOB_H

#include "jobs/model/stages/split_points.h"
#include "jobs/model/results/total.h"
#include "workers/executor/pool.h"
#include "workers/task/attempt.h"
#include "workers/task/kernel.h"

#define WHOLE_JOB_EPOCH 7u

/* How a trm_job begins that is no constant: (trm_job){WHOLE_JOB("name"), .in = …}. */
#define WHOLE_JOB(id) .abi = TRM_ABI, .bytes = sizeof(trm_job), .name = id

typedef struct whole_job {
    trm_spec spec;         /* the caller fills in the job, inputs, params and limits between init and open */
    uint64_t memory_bytes; /* of the executor, in this process */
    bool through_pool;     /* spec.executors, spec.memory_bytes count */
    uint32_t attempt;      /* the number of every attempt */
    void (*mapped)(void); /* called between maps and reduces, which then run as in a fresh process; or NULL */
    trm_order records;    /* what orders for maps say of records: none, as a rule */
    uint32_t pairs_first; /* as in `trireme test`: early spills, and a driver runs in this process */
    void (*before)(uint32_t task); /* whole_job_run calls it when a task is ready; or NULL */

    trm_metadata metadata;
    trm_plan plan;
    trm_stages stages;
    trm_calls calls;   /* of a driver; not through a pool */
    char printed[256]; /* by the driver */
    trm_split_points split_points;
    trm_counters counters;                  /* of all attempts that went well */
    trm_exact_total totals[TRM_TOTALS_MAX]; /* the same */
    trm_report report;                      /* of the last attempt … */
    trm_status status;                      /* … and how it ended: `err` says why */
    trm_err err;
    bool died; /* it took its executor with it */

    /* Private. */
    char path[6][768];
    char run_store[1024];
    uint64_t *run_bytes; /* by task: 0, it has left none */
    trm_kernel kernel;
    trm_executor_env env;
    trm_board board;
    trm_pool *pool;
    trm_setup setup;
    trm_peer peer;
    uint32_t turn;
    uint32_t retired; /* the set of the executors whose replacement is not ready yet */
    uint8_t unreadable[TRM_UNREADABLE_BYTES_MAX];
} whole_job;

/* `tree` is an empty directory. */
void whole_job_init(whole_job *self, const char *tree);
/* The job is this one, which must outlive it, instead of spec.kernel_path. Parameters of its own are declared
 * after it, by trm_declare(). */
void whole_job_declare(whole_job *self, const trm_job *job);
/* Loads the job and makes its plan. */
trm_status whole_job_open(whole_job *self);
/* One attempt of a task, by its number among those of its kind. */
trm_status whole_job_order(whole_job *self, trm_stage_kind kind, uint32_t number);
/* An attempt that is not committed, of a task as numbered across all stages. */
trm_status whole_job_attempt(whole_job *self, uint32_t task);
/* Samples, and split points: nothing for a job that has none. */
trm_status whole_job_sample(whole_job *self);
/* The list of what a reduce, or a split task, reads: of all that has run. */
trm_status whole_job_list(whole_job *self, trm_stage_kind kind, uint32_t number);
/* open, then everything to the end. */
trm_status whole_job_run(whole_job *self);
/* Removes what is in the tree. */
void whole_job_close(whole_job *self);

/* Of output 0, or any; "" when the part does not exist. Freed by the caller. */
uint8_t *whole_job_part(const whole_job *self, uint32_t task, size_t *len);
uint8_t *whole_job_part_of(const whole_job *self, uint32_t output, uint32_t task, size_t *len);
/* How many files the run store and the state directory's attempts hold. */
unsigned whole_job_runs(const whole_job *self);
unsigned whole_job_attempts(const whole_job *self);
const char *whole_job_run_path(const whole_job *self, uint32_t map);

#endif
