/* Warns if the result ignores what the first file says of the sizes of its cells. */
#ifndef TRM_COLLAPSE_SIZE_ADVICE_H
#define TRM_COLLAPSE_SIZE_ADVICE_H

#include "reduction.h"

void size_advice_give(trm_task *task);
/* For each batch of map: a file with one month cannot show alone that months differ. */
void size_advice_note(trm_task *task, const trm_batch *batch);

#endif
