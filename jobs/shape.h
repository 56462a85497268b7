/* A job's rows, parsed once into the key and value layouts that the data path uses; and the data sets that
 * the jobs of a program pass to each other. */
#ifndef TRM_JOBS_SHAPE_H
#define TRM_JOBS_SHAPE_H

#include "jobs/row.h"
#include "jobs/stage.h"

typedef struct trm_data_set {
    const char *name; /* the job's */
    trm_row key, value;
    uint32_t readers; /* sources and side inputs that are it */
    /* With which all of them fold it as it is, so that it need not keep more than one value a key; or NULL.
     */
    void (*fold)(void *into, const void *value);
} trm_data_set;

typedef struct trm_data_sets {
    bool again; /* with a driver: each may be written several times */
    uint32_t count;
    trm_data_set at[TRM_DATA_SETS_MAX];
} trm_data_sets;

typedef struct trm_shape {
    uint32_t sources, outputs; /* at least 1 each */
    trm_row key;
    trm_row value[TRM_SOURCES_MAX]; /* of what the maps emit, or of a data set that is read as it is */
    trm_row out_key[TRM_OUTPUTS_MAX], out_value[TRM_OUTPUTS_MAX];
    uint8_t data[TRM_SOURCES_MAX];   /* 1 + the number of the data set that it reads; 0: it reads files */
    uint8_t side[TRM_SIDES_MAX];     /* 1 + the data set that its side input is; 0: it is files */
    bool by_source;                  /* all values of one source arrive before those of the next */
    bool map_only;                   /* what map emits is the output */
    bool reads_pairs;                /* of a data set as they are … */
    bool writes_data;                /* all its outputs are data sets … */
    uint8_t writes[TRM_OUTPUTS_MAX]; /* … with these numbers */
} trm_shape;

/* A job, with what is known of it. */
typedef struct trm_shaped_job {
    const trm_job *job;
    trm_shape shape;
} trm_shaped_job;

/* Checks everything that a description says of pairs: rows, folds, combiners, outputs. `data`: what the jobs
 * before this one leave, to which it adds what this one does, borrowing its names; NULL: there are none.
 * TRM_EJOB in a sentence that names the job. */
trm_status trm_shape_of(trm_shape *self, const trm_job *job, trm_data_sets *data, trm_err *err);

/* Whether the name is that of a data set which the job writes. */
bool trm_job_writes(const trm_job *job, const char *name);
/* Puts the jobs of a program into an order in which each comes after those whose data sets it reads; else
 * they stay in theirs. TRM_EJOB: there is none, or a data set is written twice. `again`: a driver runs them,
 * and it is enough that one has written each data set before. */
trm_status trm_jobs_order(const trm_job **jobs, uint32_t count, bool again, trm_err *err);

/* Whether a name will do for an input, an output directory or a total: letters, digits, '_', '-' and '.',
 * none of them in front but a letter or a digit; shorter than `bytes_max`. */
bool trm_is_plain_name(const char *name, size_t bytes_max);

#endif
