/* The arithmetic. The state of an aggregate is a few planes, each with a double per cell of the result.
 * NaN is a missing value. Every host adds in the same order, whatever its vectors. */
#ifndef TRM_COLLAPSE_ACCUMULATE_H
#define TRM_COLLAPSE_ACCUMULATE_H

#include "wide_loops.h"

typedef enum operation {
    MEAN,
    SUM,
    MIN,
    MAX,
    COUNT,
    SD,
    INTEGRAL,
    OPERATIONS,
    BARE_SUM /* one plane of a weighted mean */
} operation;

extern const char *const operation_names[OPERATIONS];

/* Puts a loop around the others. `depth` starts as 0. */
void loop_nest_wrap(loop_nest *self, loop outer);

size_t state_planes(operation op);
/* Prepares planes of `cells` zeros. */
void state_begin(operation op, double *state, size_t cells);
/* `state` points at the first value's cell. spread.h adds to an SD, and weights.h to an INTEGRAL. */
void state_add(operation op, double *state, size_t cells, const double *values, const loop_nest *loops);
void state_merge(operation op, double *state, size_t cells, const double *other);
/* Sets the aggregate of each cell, `step` numbers apart. */
void state_results(operation op, double *out, size_t step, const double *state, size_t cells);

#endif
