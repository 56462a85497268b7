/* Warns if the result ignores what the first file says of the sizes of its cells. */
#ifndef TRM_COLLAPSE_SIZE_ADVICE_H
#define TRM_COLLAPSE_SIZE_ADVICE_H

#include "reduction.h"

void size_advice_give(trm_task *task);

#endif
