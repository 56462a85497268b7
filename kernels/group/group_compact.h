/* The compact state of a group: a count of rows and one word per aggregate, in the cache line of its key.
 *
 * It takes batches of small integers and decimals without missing values. Their sums and extremes are exact,
 * so it does not matter which rows were added here and which to the group's value. */
#ifndef TRM_KERNELS_GROUP_COMPACT_H
#define TRM_KERNELS_GROUP_COMPACT_H

#include "group_plan.h"
#include "key_index.h"

/* Begins a task. */
void group_compact_begin(void);
/* Returns whether compact states can take the batch. `numbers` has the plain_numbers of each aggregate or
 * NULL, and is borrowed for the batch. */
bool group_compact_takes(const trm_column *const *numbers, size_t rows);
/* Adds `count` rows of that batch, from `first` on, to these entries of the index. */
void group_compact_add(const key_index *index, const uint32_t *groups, size_t first, size_t count);
/* Adds an entry's state to the value of its group. */
void group_compact_fold(uint64_t *value, const index_entry *entry);

#endif
