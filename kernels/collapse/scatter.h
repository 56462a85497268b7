/* The map: adds each batch to the tiles that it meets. */
#ifndef TRM_COLLAPSE_SCATTER_H
#define TRM_COLLAPSE_SCATTER_H

#include <trireme.h>

/* The source's `setup`, which follows reduction_begin(). */
int scatter_begin(trm_task *task);
int scatter_batch(trm_task *task, const trm_batch *batch);

#endif
