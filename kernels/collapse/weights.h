/* Weighted means and integrals. Their state is the sum of value times weight, and the sum or the count of
 * those weights. */
#ifndef TRM_COLLAPSE_WEIGHTS_H
#define TRM_COLLAPSE_WEIGHTS_H

#include "reduction.h"

/* Turns the numbers of the batch's last column into weights, which are valid until the next call. */
const double *weights_of(trm_task *task, const trm_batch *batch, const double *numbers);
/* Like state_add() for a MEAN or an INTEGRAL. A value without a weight is left out. */
void weights_add(operation op, double *state, size_t cells, const double *values, const double *weights,
                 const loop_nest *loops);

#endif
