/* Counts the values of a file that only a valid range has made missing. */
#ifndef TRM_WORKERS_INPUT_RANGE_LOSSES_H
#define TRM_WORKERS_INPUT_RANGE_LOSSES_H

#include "jobs/trireme.h"

/* Of the first column that has any. It starts zeroed. */
typedef struct trm_range_losses {
    uint64_t values;
    size_t column;
} trm_range_losses;

/* These take a batch and the schema as the module gave them. `user` may be NULL. */
void trm_range_losses_add(trm_range_losses *self, const trm_batch *batch);
void trm_range_losses_warn(const trm_range_losses *self, trm_task *user, const trm_batch *schema,
                           const char *path);

#endif
