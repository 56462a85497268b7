/* Notices a kernel that writes to its batch. The cache copies a batch after map_batch, and would give the
 * changed values to later rounds.
 *
 * The checksum of a batch is the sum of those of its columns, views and matrix, so each can be added when the
 * kernel first gets it. */
#ifndef TRM_WORKERS_TASK_ROUNDS_BATCH_CHECKSUM_H
#define TRM_WORKERS_TASK_ROUNDS_BATCH_CHECKSUM_H

#include "workers/task/tables/batch_state.h"

/* Of all that the kernel has got of the current batch. */
uint64_t trm_checksum_of_batch(const trm_batches *batches);
/* `view` may be NULL. */
uint64_t trm_checksum_of_view(trm_view_kind kind, const void *view, size_t rows);
uint64_t trm_checksum_of_matrix(const trm_matrix *matrix);

#endif
