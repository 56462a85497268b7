/* A job's rows, parsed once into the key and value layouts that the data path uses; and the data sets that
 * the jobs of a program pass to each other. */
#ifndef TRM_JOBS_MODEL_SHAPE_H
#define TRM_JOBS_MODEL_SHAPE_H

#include "jobs/model/row.h"
#include "jobs/model/stages/stage.h"

typedef struct trm_data_set {
    const char *name; /* borrowed from the job */
    trm_row key, value;
    bool is_dense;    /* a dense job writes it, with integer keys */
    uint32_t readers; /* sources and side inputs that read it */
    /* The fold that all readers apply to it without a map, or NULL. If set, one value per key is enough. */
    void (*fold)(void *into, const void *value);
} trm_data_set;

typedef struct trm_data_sets {
    bool has_dense_job; /* then all integer keys are dealt evenly, because jobs share their partitions */
    bool again;         /* with a driver: each may be written several times */
    uint32_t count;
    trm_data_set at[TRM_DATA_SETS_MAX];
} trm_data_sets;

typedef struct trm_shape {
    uint32_t sources, outputs; /* at least 1 each */
    trm_row key;
    trm_row value[TRM_SOURCES_MAX]; /* as the map emits it, or as in a data set read without a map */
    trm_row out_key[TRM_OUTPUTS_MAX], out_value[TRM_OUTPUTS_MAX];
    uint8_t data[TRM_SOURCES_MAX];   /* 1 + the number of the data set that it reads; 0: it reads files */
    uint8_t side[TRM_SIDES_MAX];     /* 1 + the data set of each side input; 0: files */
    bool by_source;                  /* all values of one source arrive before those of the next */
    bool map_only;                   /* what map emits is the output */
    bool reads_pairs;                /* it reads a data set without a map */
    bool writes_data;                /* all its outputs are data sets */
    uint8_t writes[TRM_OUTPUTS_MAX]; /* the indexes of those data sets */
} trm_shape;

/* A job and its shape. */
typedef struct trm_shaped_job {
    const trm_job *job;
    trm_shape shape;
} trm_shaped_job;

/* Validates a job's rows, folds, combiners and outputs, and computes its shape. `data` holds the data sets of
 * earlier jobs, or is NULL; this job's are added, with borrowed names. Returns TRM_EJOB with a message that
 * names the job. */
trm_status trm_shape_of(trm_shape *self, const trm_job *job, trm_data_sets *data, trm_err *err);

/* trm_source had no word left, so .task_records shares that of .whole. No text has so low an address. */
static inline uint32_t trm_source_task_records(const trm_source *in)
{
    return in->task_records <= TRM_TASK_RECORDS_MAX ? (uint32_t)in->task_records : 0;
}

static inline const char *trm_source_whole(const trm_source *in)
{
    return trm_source_task_records(in) ? NULL : in->whole;
}

/* Whether the job writes a data set of that name. */
bool trm_job_writes(const trm_job *job, const char *name);
/* Reorders the jobs so that each follows the writers of the data sets it reads, and otherwise keeps their
 * order. Returns TRM_EJOB for a cycle or a data set that is written twice. With `again` (a driver runs the
 * jobs), one earlier writer per data set is enough. */
trm_status trm_jobs_order(const trm_job **jobs, uint32_t count, bool again, trm_err *err);

/* Whether a name is valid for an input, an output directory or a total: only letters, digits, '_', '-' and
 * '.', starting with a letter or digit, and shorter than `bytes_max`. */
bool trm_is_plain_name(const char *name, size_t bytes_max);

#endif
