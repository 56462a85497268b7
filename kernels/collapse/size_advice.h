/* Stops the job if the result would ignore what the first file says of the sizes of its cells. */
#ifndef TRM_COLLAPSE_SIZE_ADVICE_H
#define TRM_COLLAPSE_SIZE_ADVICE_H

#include "reduction.h"

void size_advice_begin(void); /* once per task */
/* For each batch of map, so that a stop comes before most of the work. */
void size_advice_note(trm_task *task, const trm_batch *batch);

#endif
