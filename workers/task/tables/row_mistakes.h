/* Notices pairs whose bytes are not what the rows of a text output say. C cannot check a row against a type,
 * and such a mistake shows in nearly every pair, so only the first of each part are examined. */
#ifndef TRM_WORKERS_ROW_MISTAKES_H
#define TRM_WORKERS_ROW_MISTAKES_H

#include "workers/task/task_context.h"

#define TRM_PAIRS_EXAMINED 1000u

/* Returns 0 for binary outputs, and for bundled jobs, which write whatever bytes their input has. */
uint32_t trm_pairs_to_examine(const trm_attempt *self, uint32_t output);

/* Ignores a key or value whose length does not fit its row. */
void trm_warn_of_row_mistakes(trm_attempt *self, uint32_t output, const void *key, size_t key_len,
                              const void *value, size_t value_len);

#endif
