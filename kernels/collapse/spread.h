/* The sample standard deviation, by Welford's update and Chan's merge, which subtract no large sums.
 * With weights w the divisor n - 1 becomes sum(w) - sum(w * w) / sum(w), so their scale does not matter. */
#ifndef TRM_COLLAPSE_SPREAD_H
#define TRM_COLLAPSE_SPREAD_H

#include "wide_loops.h"

#define SPREAD_PLANES 4u

/* As their namesakes in accumulate.h. `weights` may be NULL; a value without a positive one is left out. */
void spread_add(double *state, size_t cells, const double *values, const double *weights,
                const loop_nest *loops);
void spread_merge(double *state, size_t cells, const double *other);
double spread_result(const double *state, size_t cells);

#endif
