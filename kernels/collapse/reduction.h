/* What the job computes: its aggregates, from the parameters, and its axes, from the first file. */
#ifndef TRM_COLLAPSE_REDUCTION_H
#define TRM_COLLAPSE_REDUCTION_H

#include "accumulate.h"
#include "periods.h"

#include <trireme_private.h>

#define AGGREGATES_MAX 200u
#define FACTORS_MAX 8u
#define NAME_BYTES TRM_NETCDF_NAME_BYTES
#define NO_AXIS SIZE_MAX

typedef enum result_format { AS_TABLE, AS_NETCDF, AS_NPY } result_format;

typedef enum weighting { UNWEIGHTED = 0, BY_COSINE, BY_VALUE, BY_SIZE } weighting;

typedef struct reduction {
    result_format format;
    size_t aggregates; /* each reads the column of its own number */
    operation operation[AGGREGATES_MAX];
    weighting weighting; /* the last of these kinds that -p weight has */
    size_t factors;      /* of a weight, besides the size: the columns after those */
    bool is_cosine[FACTORS_MAX];
    const char *named_sizes; /* by size: the array that has them, or NULL */
    trm_periods by;
    bool has_frame;    /* -p cf */
    bool writes_dates; /* -p dates */
    /* The rest is valid for one task. */
    const trm_batch *schema;
    char name[AGGREGATES_MAX][NAME_BYTES]; /* such as mean_tas */
    bool is_collapsed[TRM_AXES_MAX];
    bool joins[TRM_AXES_MAX];             /* files may differ along this axis */
    size_t kept, kept_axis[TRM_AXES_MAX]; /* the axes of the result */
    size_t grouped;     /* the axis of -p by, which is collapsed and also the result's first; or NO_AXIS */
    size_t record_axis; /* NetCDF's unlimited one, which is the result's first if it is kept; or NO_AXIS */
} reduction;

extern reduction wanted;

/* Takes a list of variables per operation, and sets *fields for the source. Returns NULL or a message. */
const char *reduction_configure(const char **fields, const char *const variables[OPERATIONS],
                                const char *weight, const char *format);

/* Begins a task, or refuses the input. `over` lists axes, or is "all" or "none". */
void reduction_begin(trm_task *task, const char *over);

static inline bool takes_weights(operation op)
{
    return op == MEAN || op == SD || op == INTEGRAL;
}

/* Returns the first aggregate with that operation, or that takes weights; else wanted.aggregates. */
size_t reduction_find(operation op);
size_t reduction_find_weighted(void);

/* Returns the axis of the input that has this name, or NO_AXIS. */
size_t reduction_axis(const char *name);

#endif
