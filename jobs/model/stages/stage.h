/* A program as a sequence of stages.
 *
 * A stage is a set of tasks of one kind. Tasks are numbered across all stages, so one number identifies a
 * task in the log, in messages and in run names. A stage reads files or the output of earlier stages:
 *
 *     files ─▶ map ═╗                                                      a job with two sources
 *     files ─▶ map ═╩▶ reduce ─▶ parts
 *     files ─▶ sample ══▶ split ─▶ map ══▶ reduce ─▶ parts                 a sorted job
 *     files ─▶ scan ══▶ scan ─▶ map ══▶ reduce ─▶ parts                    an input that must be scanned
 *     files ─▶ map ══▶ reduce ══▶ map ══▶ reduce ─▶ parts                  two jobs with a data set between
 *     files ─▶ map ══▶ reduce ═╦▶ reduce ─▶ parts                          … that is read as it is
 *     files ─▶ map ════════════╝
 *     … reduce ══▶ side ─▶ driver, then side ─▶ map ══▶ reduce             a data set that is cut into cases
 *     driver … map ══▶ reduce ─▶ driver … map ══▶ reduce …                 a driver, and what it asks for
 *
 *     ═  by partition: task p reads partition p of each run, or one that lies behind those of other data sets
 *     ─  as a whole
 *
 * A stage's inputs have lower numbers than the stage itself, so one backward pass finds all needed tasks
 * after any loss: trm_table_wants. Stages that write parts have no readers and come last.
 *
 * A driver adds stages while the program runs. Each replay is a one-task stage. It adds the stages of the
 * jobs it requests, and another driver stage that waits for the results it needs (calls.h). If it
 * returns without a job that writes files, one more replay writes its standard output as the only part. */
#ifndef TRM_JOBS_MODEL_STAGES_STAGE_H
#define TRM_JOBS_MODEL_STAGES_STAGE_H

#include "jobs/model/spec.h"
#include "jobs/trireme.h"
#include "runtime/base/array.h"
#include "runtime/base/bytes.h"

#define TRM_STAGES_MAX ((1u << 20) - 1) /* of a program; every rank and executor lists them all */
#define TRM_STAGE_BYTES_MIN 14u         /* encoded */
#define TRM_STAGE_BYTES_MAX (28u + 8u * TRM_SOURCES_MAX + 3u * TRM_SIDES_MAX)
#define TRM_STAGES_JOBS_MAX 64u         /* of all jobs, without a driver's (trm_metadata_add checks) */
#define TRM_TASK_NUMBERS_MAX (1u << 31) /* across all stages */
#define TRM_STAGE_SAMPLES_MAX 64u       /* tasks of a sample stage */
#define TRM_STAGE_SIDE_FILES_MAX 64u    /* of a large data set; each of its readers opens them all */
#define TRM_SHARES_MAX 8u               /* of a task (loss.h); each fetches all its input */
#define TRM_STAGE_SCANS_MAX 4096u       /* tasks of a scan stage: one task reads all their runs */

typedef enum trm_stage_kind {
    TRM_STAGE_SAMPLE = 0, /* samples map output keys from across the input */
    TRM_STAGE_SPLIT,      /* one task: writes the split points to the state directory */
    TRM_STAGE_MAP,        /* one stage for each source */
    TRM_STAGE_REDUCE,
    TRM_STAGE_DRIVER, /* one task: adds stages */
    TRM_STAGE_SIDE,   /* copies a data set to the state directory, for all tasks */
    TRM_STAGE_SCAN,   /* two stages: the first scans the input, the second saves where the maps start */
    TRM_STAGE_FOLD    /* each task folds the runs of a group of maps, for a job's only reduce */
} trm_stage_kind;
#define TRM_STAGE_KINDS 8u
#define TRM_CALL_NONE 0u

/* A stage's dependency on another stage. */
typedef struct trm_edge {
    uint32_t stage : 24;
    uint32_t data : 8;  /* 1 + the source that reads it without a map; 0: own map output */
    uint32_t partition; /* task p reads partition `partition` + p of the runs */
} trm_edge;

typedef struct trm_stage {
    uint8_t kind;
    uint8_t job;
    uint8_t source; /* MAP: the job's source; SIDE: the data set; DRIVER: 1 if it writes the part */
    uint8_t edges;  /* 0: it reads files */
    uint32_t call;  /* 1 + the driver call that added it, or TRM_CALL_NONE */
    trm_edge edge[TRM_SOURCES_MAX];
    uint32_t side[TRM_SIDES_MAX]; /* SIDE stages whose data sets it reads whole */
    uint8_t sides;                /* entries in `side` */
    uint8_t shares;               /* not 0: it has so many shares (loss.h) of each of some partitions */
    uint32_t begin, end;          /* its tasks */
    /* If it reads files: its first task's index in the plan. With shares: their first partition. SIDE: see
     * trm_stage_gathers. */
    uint32_t planned;
    uint32_t names;      /* bit mask of data sets written; later stages supersede them */
    bool is_gone;        /* its runs are never needed again: trm_table_find_use */
    uint32_t partitions; /* of its output runs; 0: it writes parts or split points */
    uint32_t earlier;    /* tasks of its class in earlier stages: trm_stages_count_tasks */
} trm_stage;

/* Stages that map files form one class per job; all others one per kind. */
#define TRM_STAGE_CLASSES (TRM_STAGE_KINDS + TRM_JOBS_MAX)

/* All zero is an empty list. Adding stages may move `at`. */
typedef struct trm_stages {
    uint32_t count;
    trm_stage *at;
    uint32_t room; /* entries allocated; 0: `at` is borrowed, and copied before the list grows */
    uint32_t tasks_of[TRM_STAGE_CLASSES];
} trm_stages;

void trm_stages_close(trm_stages *self); /* leaves an empty list */
/* Makes room for `more` stages, so that adding them cannot fail. Returns false if out of memory. */
bool trm_stages_reserve(trm_stages *self, uint32_t more);
/* Appends the stages of `from` that `self`, an earlier copy of it, lacks. Returns false if out of memory. */
bool trm_stages_extend(trm_stages *self, const trm_stages *from);
/* Removes the stages from `count` on. */
void trm_stages_truncate(trm_stages *self, uint32_t count);
/* Call after appending the stages from `first` on, so that trm_stages_number knows their tasks. */
void trm_stages_count_tasks(trm_stages *self, uint32_t first);

struct trm_loss;
struct trm_plan;
struct trm_metadata;
/* Builds the stages of a planned program; with a driver, only the stage of its first attempt. Returns false
 * if out of memory. */
bool trm_stages_of_plan(trm_stages *self, const struct trm_plan *plan, const struct trm_metadata *metadata);

#define TRM_DATA_SETS_MAX 32u /* of a program */
/* A job to add stages for, with the locations of the data sets that it reads. */
typedef struct trm_stages_job {
    uint8_t job;
    uint32_t call;
    trm_edge data[TRM_DATA_SETS_MAX]; /* updated with the data sets that it writes */
    uint32_t side[TRM_SIDES_MAX];     /* private */
    uint32_t cases[TRM_SOURCES_MAX];  /* the tasks of each source that has `pairs` */
    bool has_large_value; /* its only source folds one large value, which many maps fold in groups first */
    const struct trm_loss *loss; /* for the next two */
    uint8_t divided_maps;        /* the sources whose maps get shares, as bits */
    bool divides_reduces;
} trm_stages_job;
/* Adds the stages of `jobs`, which may read data sets already in `self` but not each other's. Stages that
 * write parts come last. Returns false, and changes nothing, if there is no room. */
bool trm_stages_add(trm_stages *self, const struct trm_plan *plan, const struct trm_metadata *metadata,
                    trm_stages_job *jobs, uint32_t count);
/* For a call whose stages already exist, updates job->data as trm_stages_add did. Searches from stage `first`
 * on, and returns the stage after the call's last. */
uint32_t trm_stages_find_data(const trm_stages *self, uint32_t first, const struct trm_plan *plan,
                              const struct trm_metadata *metadata, trm_stages_job *job);
/* Returns the last stage whose trm_stage.call equals `call`. */
uint32_t trm_stages_of_call(const trm_stages *self, uint32_t call);
/* Finds or adds the SIDE stage for the data set at `from`. Returns its index, or TRM_STAGES_MAX if there is
 * no room. */
uint32_t trm_stages_add_side(trm_stages *self, const struct trm_plan *plan, uint32_t data,
                             const trm_edge *from);
/* Adds a driver stage that waits for stage `after`, or for none if `after` == count. Returns false if there
 * is no room. */
bool trm_stages_add_driver(trm_stages *self, uint32_t after);
/* The same for the replay that writes the part. */
bool trm_stages_add_printing(trm_stages *self);

static inline uint32_t trm_stages_tasks(const trm_stages *self)
{
    return self->count ? self->at[self->count - 1].end : 0;
}
/* Returns the index of a task's stage, or `count` if there is no such task. */
static inline uint32_t trm_stages_find(const trm_stages *self, uint32_t task)
{
    return TRM_BISECT(i, 0, self->count, self->at[i].end <= task);
}
static inline bool trm_stages_has(const trm_stages *self, uint32_t task, trm_stage_kind kind)
{
    uint32_t stage = trm_stages_find(self, task);
    return stage < self->count && self->at[stage].kind == kind;
}
/* Whether the stage reads runs. */
static inline bool trm_stages_reads_runs(const trm_stages *self, uint32_t stage)
{
    const trm_stage *at = &self->at[stage];
    return at->edges && at->kind != TRM_STAGE_DRIVER && self->at[at->edge[0].stage].partitions;
}
/* Whether its tasks are the cases of a data set, which they find in the side stage of their only edge. */
static inline bool trm_stages_has_pair_cases(const trm_stages *self, uint32_t stage)
{
    const trm_stage *at = &self->at[stage];
    return at->kind == TRM_STAGE_MAP && at->edges && self->at[at->edge[0].stage].kind == TRM_STAGE_SIDE;
}
/* Whether a map stage has tasks of the plan. */
static inline bool trm_stages_reads_files(const trm_stages *self, uint32_t stage)
{
    return !trm_stages_reads_runs(self, stage) && !trm_stages_has_pair_cases(self, stage);
}
/* Whether it is a side stage whose first task reads all `planned` partitions of the data set. Any other tasks
 * divide the same partitions among them, and the job table lets either the first or those run. The side
 * stages that 0.3.0 and earlier releases have stored have one task per partition. */
static inline bool trm_stage_gathers(const trm_stage *self)
{
    return self->kind == TRM_STAGE_SIDE && self->planned;
}
typedef struct trm_stage_span {
    uint32_t first, width;
} trm_stage_span;
/* The partitions that a task reads, from the first of each edge, if its stage reads runs. */
static inline trm_stage_span trm_stage_span_of(const trm_stage *self, uint32_t task)
{
    uint64_t number = task - self->begin, others = self->end - self->begin - 1;
    if (self->kind == TRM_STAGE_FOLD)
        return (trm_stage_span){0, 1};
    if (self->shares)
        return (trm_stage_span){self->planned + (uint32_t)number / self->shares, 1};
    if (!trm_stage_gathers(self))
        return (trm_stage_span){(uint32_t)number, 1};
    if (!number)
        return (trm_stage_span){0, self->planned};
    uint32_t first = (uint32_t)((number - 1) * self->planned / others);
    return (trm_stage_span){first, (uint32_t)(number * self->planned / others) - first};
}
/* The tasks whose runs a task of `reader` reads on an edge. */
static inline trm_stage_span trm_stages_sources(const trm_stages *self, const trm_stage *reader,
                                                uint32_t task, uint32_t edge)
{
    const trm_stage *source = &self->at[reader->edge[edge].stage];
    uint64_t maps = source->end - source->begin, group = task - reader->begin,
             groups = reader->end - reader->begin;
    if (reader->kind != TRM_STAGE_FOLD)
        return (trm_stage_span){source->begin, (uint32_t)maps};
    uint32_t first = (uint32_t)(group * maps / groups);
    return (trm_stage_span){source->begin + first, (uint32_t)((group + 1) * maps / groups) - first};
}

/* The shares (loss.h) that a task replays; none if it is not divided. */
trm_stage_span trm_stages_shares_of(const trm_stages *self, uint32_t task);
/* Whether an edge of the stage leads to shares, and so not to its input. */
static inline bool trm_stages_edge_has_shares(const trm_stages *self, const trm_stage *reader, uint32_t edge)
{
    return self->at[reader->edge[edge].stage].shares != 0;
}
/* A bit for all maps of a job, or for its reduces. */
static inline uint32_t trm_stage_work_bit(uint32_t job, unsigned kind)
{
    static_assert(2 * TRM_JOBS_MAX <= 32, "each job has two bits");
    return 1u << (2 * job + (kind == TRM_STAGE_REDUCE));
}

static inline bool trm_stage_prints(const trm_stage *self)
{
    return self->kind == TRM_STAGE_DRIVER && self->source;
}
static inline bool trm_stage_leaves_parts(const trm_stage *self)
{
    if (trm_stage_prints(self))
        return true;
    return !self->partitions && (self->kind == TRM_STAGE_MAP || self->kind == TRM_STAGE_REDUCE);
}
/* Whether both stages map the same records for the same source of a job. */
bool trm_stages_map_the_same(const trm_stages *self, uint32_t one, uint32_t other);
/* Returns the latest such stage among the TRM_ROUND_STAGES_MAX before `stage`, or else `stage`. */
#define TRM_ROUND_STAGES_MAX 128u
uint32_t trm_stages_last_round(const trm_stages *self, uint32_t stage);
/* Whether its executors keep its input for later rounds. Most data sets are read only once. */
static inline bool trm_stages_may_cache(const trm_stages *self, uint32_t stage)
{
    const trm_stage *at = &self->at[stage];
    if (at->call == TRM_CALL_NONE || at->kind != TRM_STAGE_MAP || at->shares)
        return false;
    return !trm_stages_reads_runs(self, stage) || trm_stages_last_round(self, stage) != stage;
}
/* Whether the stage's tasks find something of the last round if they run in the same executors. */
static inline bool trm_stages_repeats(const trm_stages *self, uint32_t stage)
{
    const trm_stage *at = &self->at[stage];
    if (at->kind == TRM_STAGE_DRIVER)
        return at->earlier > 0;
    return at->call != TRM_CALL_NONE && at->kind == TRM_STAGE_MAP &&
           trm_stages_last_round(self, stage) != stage;
}
/* Returns the first stage that writes parts; all later stages do too. */
uint32_t trm_stages_parts(const trm_stages *self);
/* Returns a task's index among the tasks that write parts. */
static inline uint32_t trm_stages_part(const trm_stages *self, uint32_t task)
{
    return task - self->at[trm_stages_parts(self)].begin;
}
/* Returns the job's first task that writes parts, and sets *tasks to the number of such tasks. */
uint32_t trm_stages_parts_of(const trm_stages *self, uint32_t job, uint32_t *tasks);
/* The first task of a kind. */
uint32_t trm_stages_begin(const trm_stages *self, trm_stage_kind kind);
/* Returns the plan's index for a task that reads or samples files. */
uint32_t trm_stages_planned(const trm_stages *self, uint32_t task);
/* The number of a task among those of its kind: "map task 7". */
uint32_t trm_stages_number(const trm_stages *self, uint32_t task);
/* Returns the map task that a sample task samples. */
uint32_t trm_stages_sampled(const trm_stages *self, uint32_t sample);

/* "sample", "split", "map", "reduce". */
const char *trm_stage_kind_name(unsigned kind);
const char *trm_stages_kind_name(const trm_stages *self, uint32_t task);
/* Formats the suffix of "map task 7" in a program of several jobs: " of job 'step'", plus " (run 4)" for a
 * driver's call (trm_stage.call). Empty if `job` is NULL. Returns `out`. */
#define TRM_JOB_LABEL_BYTES 96u
const char *trm_job_label(char out[TRM_JOB_LABEL_BYTES], const char *job, uint32_t call);
/* The same for a task; empty for a single job, and for driver, side and scan tasks, which belong to no job.
 */
const char *trm_stages_job_label(const trm_stages *self, char out[TRM_JOB_LABEL_BYTES],
                                 const struct trm_metadata *metadata, uint32_t task);
static inline bool trm_stage_kind_has_job(unsigned kind)
{
    return kind != TRM_STAGE_DRIVER && kind != TRM_STAGE_SIDE && kind != TRM_STAGE_SCAN;
}

/* Encodes the stages [first, end). */
void trm_stages_encode_range(const trm_stages *self, uint32_t first, uint32_t end, trm_writer *out);
static inline void trm_stages_encode(const trm_stages *self, trm_writer *out)
{
    trm_stages_encode_range(self, 0, self->count, out);
}
/* Decodes a range that begins at stage *at <= count, appends the stages that are new, and advances *at. On
 * TRM_ECORRUPT, TRM_ENOMEM or TRM_EJOB (a known stage has other tasks), marks `in` failed and changes
 * nothing. */
trm_status trm_stages_decode_range(trm_stages *self, uint32_t *at, trm_reader *in);
/* The same for a range that follows the last stage, and for one that replaces all and is not empty. */
trm_status trm_stages_decode_more(trm_stages *self, trm_reader *in);
trm_status trm_stages_decode(trm_stages *self, trm_reader *in);

#endif
