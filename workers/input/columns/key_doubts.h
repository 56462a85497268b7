/* Jobs compare keys as text. These functions warn where that differs from comparing their values. */
#ifndef TRM_WORKERS_INPUT_KEY_DOUBTS_H
#define TRM_WORKERS_INPUT_KEY_DOUBTS_H

#include "workers/input/columns/settled_columns.h"

/* The bits of trm_settled.uses. */
enum {
    TRM_USE_KEY = 1 << 0,
    TRM_USE_MEETS_DOUBLES = 1 << 2, /* it is compared with doubles or text */
    TRM_USE_TEXT_ORDER = 1 << 3
};

/* Whether equal values of the two columns have the same text. */
bool trm_are_written_alike(const trm_column *one, const trm_column *other);
/* Look at a file's types and directories, and at the values of a converted batch. */
void trm_key_doubts_of_file(const trm_settled *columns, const trm_typed_file *own, trm_task *user);
void trm_key_doubts_of_batch(const trm_settled *columns, const trm_batch *batch, trm_task *user);

#endif
