/* The map of a data set by blocks of decoded pairs, for map_batch and for the input cache.
 *
 *     merge ─▶ a block ─▶ map or map_batch
 *                 └─▶ cache ─▶ the same blocks in later rounds
 *
 * A block's values are equally long, and lie side by side. Where a block ends depends on the pairs alone.
 * Call these functions under a guard. They return TRM_EOF on success, or the errors of the merge and the
 * kernel. */
#ifndef TRM_WORKERS_TASK_ROUNDS_PAIR_BLOCKS_H
#define TRM_WORKERS_TASK_ROUNDS_PAIR_BLOCKS_H

#include "workers/task/task_context.h"

#define TRM_PAIR_BLOCK_BYTES (256u << 10) /* a block ends when it has reached this size */

typedef struct trm_pair_block {
    size_t rows, value_len;
    const uint8_t *values, *keys;
    const uint32_t *key_end;
} trm_pair_block;

/* Zero it to begin. */
typedef struct trm_pair_blocks {
    trm_writer values, keys, key_ends; /* of the block that is being gathered */
    trm_writer shown;                  /* to the kernel: a copy of a value, or a column of keys */
    trm_pair_block block;              /* that the kernel has; without rows: none */
    size_t row;                        /* in it */
    trm_matrix matrix;
} trm_pair_blocks;

/* Maps all pairs of the attempt's open merge, and keeps them if the cache is being filled. */
trm_status trm_pair_blocks_map_merge(trm_pair_blocks *self, trm_attempt *attempt);
trm_status trm_pair_blocks_map_cached(trm_pair_blocks *self, trm_attempt *attempt,
                                      const trm_cached_input *input);
/* Adds the key at which `map` has failed, if any, to the attempt's message. */
void trm_pair_blocks_say_key(const trm_pair_blocks *self, trm_attempt *attempt);
void trm_pair_blocks_close(trm_pair_blocks *self, trm_attempt *attempt);

#endif
