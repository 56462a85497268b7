/* Weighted means and integrals. Their state is the sum of value times weight, and the sum or the count of
 * those weights. */
#ifndef TRM_COLLAPSE_WEIGHTS_H
#define TRM_COLLAPSE_WEIGHTS_H

#include "reduction.h"

/* Multiplies `weights`, or ones if it is NULL, by a factor whose column has these numbers. The result is
 * valid until the next call. */
const double *weights_multiply(trm_task *task, const trm_batch *batch, const double *weights, size_t factor,
                               const double *numbers);
/* Like state_add() for a MEAN or an INTEGRAL. A value without a weight is left out. */
void weights_add(operation op, double *state, size_t cells, const double *values, const double *weights,
                 const loop_nest *loops);

#endif
