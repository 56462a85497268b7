/* What the job computes: its aggregates, from the parameters, and its axes, from the first file. */
#ifndef TRM_COLLAPSE_REDUCTION_H
#define TRM_COLLAPSE_REDUCTION_H

#include "accumulate.h"

#define AGGREGATES_MAX 200u
#define NAME_BYTES 257u /* NetCDF's limit, and a zero byte */

typedef enum result_format { AS_TABLE, AS_NETCDF, AS_NPY } result_format;

typedef enum weighting { UNWEIGHTED = 0, BY_VALUE, BY_COSINE } weighting;

typedef struct reduction {
    result_format format;
    size_t aggregates; /* each reads the column of its own number */
    operation operation[AGGREGATES_MAX];
    weighting weighting; /* of means, by the column after those */
    /* The rest is valid for one task. */
    const trm_batch *schema;
    char name[AGGREGATES_MAX][NAME_BYTES]; /* such as mean_tas */
    bool is_collapsed[TRM_AXES_MAX];
    bool joins[TRM_AXES_MAX];             /* files may differ along this axis */
    size_t kept, kept_axis[TRM_AXES_MAX]; /* the axes of the result */
} reduction;

extern reduction wanted;

/* Takes a list of variables per operation, and sets *fields for the source. Returns NULL or a message. */
const char *reduction_configure(const char **fields, const char *const variables[OPERATIONS],
                                const char *weight, const char *format);

/* Begins a task, or refuses the input. `over` lists axes, or is "all" or "none". */
void reduction_begin(trm_task *task, const char *over);

/* As trm_schema() means it. `units` may be NULL. */
bool is_time(const char *name, const char *units);

#endif
