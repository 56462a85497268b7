/* A program as a sequence of stages.
 *
 * A stage is a set of tasks of one kind. Tasks are numbered across all stages, so one number identifies a
 * task in the log, in messages and in run names. A stage reads files or the output of earlier stages:
 *
 *     files ─▶ map ═╗                                                      a job with two sources
 *     files ─▶ map ═╩▶ reduce ─▶ parts
 *     files ─▶ sample ══▶ split ─▶ map ══▶ reduce ─▶ parts                 a sorted job
 *     files ─▶ map ══▶ reduce ══▶ map ══▶ reduce ─▶ parts                  two jobs with a data set between
 *     files ─▶ map ══▶ reduce ═╦▶ reduce ─▶ parts                          … that is read as it is
 *     files ─▶ map ════════════╝
 *     driver … map ══▶ reduce ─▶ driver … map ══▶ reduce …                 a driver, and what it asks for
 *
 *     ═  by partition: task p reads partition p of each run, or one that lies behind those of other data sets
 *     ─  as a whole
 *
 * A stage's inputs have lower numbers than the stage itself, so one backward pass finds all needed tasks
 * after any loss: trm_table_wants. Stages that write parts have no readers and come last.
 *
 * A driver adds stages while the program runs. Each replay is a one-task stage. It adds the stages of the
 * jobs it requests, and another driver stage that waits for the results it needs (calls.h). */
#ifndef TRM_JOBS_STAGE_H
#define TRM_JOBS_STAGE_H

#include "jobs/spec.h"
#include "jobs/trireme.h"
#include "runtime/bytes.h"

#define TRM_STAGES_MAX 1024u                                                  /* of a program */
#define TRM_STAGE_BYTES_MAX (28u + 6u * TRM_SOURCES_MAX + 2u * TRM_SIDES_MAX) /* encoded */
#define TRM_STAGES_JOBS_MAX 64u         /* … without its driver's: none has more (trm_metadata_add) */
#define TRM_TASK_NUMBERS_MAX (1u << 31) /* through all stages */
#define TRM_STAGE_SAMPLES_MAX 64u       /* tasks of a sample stage */

typedef enum trm_stage_kind {
    TRM_STAGE_SAMPLE = 0, /* keys that the maps will emit, from places all over the input */
    TRM_STAGE_SPLIT,      /* one task: it leaves the split points of the partitions in the state directory */
    TRM_STAGE_MAP,        /* one stage for each source */
    TRM_STAGE_REDUCE,
    TRM_STAGE_DRIVER, /* one task: it leaves stages */
    TRM_STAGE_SIDE    /* it leaves a data set in the state directory, where all tasks can read it whole */
} trm_stage_kind;
#define TRM_STAGE_KINDS 6u
#define TRM_CALL_NONE 0u

/* What a stage reads of another one. */
typedef struct trm_edge {
    uint16_t stage;
    uint8_t data;       /* 1 + the source of the job that reads it as it is; 0: pairs of the job's own maps */
    uint32_t partition; /* of its runs: task p reads the one that is p behind it */
} trm_edge;

typedef struct trm_stage {
    uint8_t kind;
    uint8_t job;
    uint8_t source; /* of a map: that of the job; of a SIDE: the data set */
    uint8_t edges;  /* 0: it reads files */
    uint16_t call;  /* 1 + that of the driver which has asked for it; TRM_CALL_NONE: none has */
    trm_edge edge[TRM_SOURCES_MAX];
    uint16_t side[TRM_SIDES_MAX]; /* SIDE stages whose data sets it reads besides, as a whole … */
    uint8_t sides;                /* … so many */
    uint32_t begin, end;          /* its tasks */
    uint32_t planned;             /* of what reads files: the first of them in the plan */
    uint32_t names;      /* data sets that it leaves, as bits: those of a later stage take their place */
    bool is_gone;        /* nobody can want its runs any more: trm_table_find_use */
    uint32_t partitions; /* of the runs that it leaves; 0: it leaves parts, or split points */
} trm_stage;

typedef struct trm_stages {
    uint32_t count;
    trm_stage at[TRM_STAGES_MAX];
} trm_stages;

struct trm_plan;
struct trm_metadata;
/* The stages of a program that is planned; with a driver, that is its first attempt. */
void trm_stages_of_plan(trm_stages *self, const struct trm_plan *plan, const struct trm_metadata *metadata);

#define TRM_DATA_SETS_MAX 32u /* of a program */
/* A job that is to have stages, and where the data sets lie that it reads. */
typedef struct trm_stages_job {
    uint8_t job;
    uint16_t call;
    trm_edge data[TRM_DATA_SETS_MAX]; /* … and, afterwards, those that it writes */
    uint16_t side[TRM_SIDES_MAX];     /* private */
} trm_stages_job;
/* Adds the stages of jobs of which none reads what another one writes, but what `self` has already: those
 * that leave parts last. False: there is no room for them, and nothing is changed. */
bool trm_stages_add(trm_stages *self, const struct trm_plan *plan, const struct trm_metadata *metadata,
                    trm_stages_job *jobs, uint32_t count);
/* Sets `data` as adding the job's stages has done, of a job whose call has them. */
void trm_stages_find_data(const trm_stages *self, const struct trm_plan *plan,
                          const struct trm_metadata *metadata, trm_stages_job *job);
/* The last stage of a call, by its number there (trm_stage.call). */
uint32_t trm_stages_of_call(const trm_stages *self, uint32_t call);
/* The SIDE stage of a data set that lies there, if need be a new one; TRM_STAGES_MAX: there is no room. */
uint32_t trm_stages_add_side(trm_stages *self, const struct trm_plan *plan, uint32_t data,
                             const trm_edge *from);
/* Adds an attempt of the driver, which waits for a stage; `after` == count: for none. False: no room. */
bool trm_stages_add_driver(trm_stages *self, uint32_t after);

static inline uint32_t trm_stages_tasks(const trm_stages *self)
{
    return self->count ? self->at[self->count - 1].end : 0;
}
/* The number of a task's stage; `count`: there is no such task. */
static inline uint32_t trm_stages_find(const trm_stages *self, uint32_t task)
{
    uint32_t low = 0, high = self->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (task < self->at[middle].end)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}
static inline bool trm_stages_has(const trm_stages *self, uint32_t task, trm_stage_kind kind)
{
    uint32_t stage = trm_stages_find(self, task);
    return stage < self->count && self->at[stage].kind == kind;
}
/* Whether it reads runs, of which each of its tasks has a partition. */
static inline bool trm_stages_reads_runs(const trm_stages *self, uint32_t stage)
{
    const trm_stage *at = &self->at[stage];
    return at->edges && at->kind != TRM_STAGE_DRIVER && self->at[at->edge[0].stage].partitions;
}
static inline bool trm_stage_leaves_parts(const trm_stage *self)
{
    return !self->partitions && (self->kind == TRM_STAGE_MAP || self->kind == TRM_STAGE_REDUCE);
}
/* The first stage that leaves parts; all behind it do, too. */
uint32_t trm_stages_parts(const trm_stages *self);
/* The number of a task among those that leave parts. */
static inline uint32_t trm_stages_part(const trm_stages *self, uint32_t task)
{
    return task - self->at[trm_stages_parts(self)].begin;
}
/* Where those of a job begin, and how many there are. */
uint32_t trm_stages_parts_of(const trm_stages *self, uint32_t job, uint32_t *tasks);
/* The first task of a kind. */
uint32_t trm_stages_begin(const trm_stages *self, trm_stage_kind kind);
/* The number of a task that reads files, or takes samples of them, in the plan. */
uint32_t trm_stages_planned(const trm_stages *self, uint32_t task);
/* The number of a task among those of its kind: "map task 7". */
uint32_t trm_stages_number(const trm_stages *self, uint32_t task);
/* The map task that a sample task takes keys of. */
uint32_t trm_stages_sampled(const trm_stages *self, uint32_t sample);

/* "sample", "split", "map", "reduce". */
const char *trm_stage_kind_name(unsigned kind);
const char *trm_stages_kind_name(const trm_stages *self, uint32_t task);
/* What follows "map task 7" in a program of several jobs: " of job 'step'", and " (run 4)" if a driver has
 * asked for it (trm_stage.call). Empty if `job` is NULL. Returns `out`. */
#define TRM_JOB_LABEL_BYTES 96u
const char *trm_job_label(char out[TRM_JOB_LABEL_BYTES], const char *job, uint32_t call);
/* The same for a task; empty for a single job, and for driver and side tasks, which belong to no job. */
const char *trm_stages_job_label(const trm_stages *self, char out[TRM_JOB_LABEL_BYTES],
                                 const struct trm_metadata *metadata, uint32_t task);
static inline bool trm_stage_kind_has_job(unsigned kind)
{
    return kind != TRM_STAGE_DRIVER && kind != TRM_STAGE_SIDE;
}

/* Those from `first` on. */
void trm_stages_encode_from(const trm_stages *self, uint32_t first, trm_writer *out);
static inline void trm_stages_encode(const trm_stages *self, trm_writer *out)
{
    trm_stages_encode_from(self, 0, out);
}
/* Adds them to those that there are. Marks `in` failed on anything that encode does not write, and changes
 * nothing then. */
void trm_stages_decode_more(trm_stages *self, trm_reader *in);
void trm_stages_decode(trm_stages *self, trm_reader *in);

#endif
