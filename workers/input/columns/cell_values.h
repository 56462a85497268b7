/* Values in text as other programs write them, such as R's 1e+05 and TRUE, or 2024-01-31 06:30+01:00. */
#ifndef TRM_WORKERS_INPUT_COLUMNS_CELL_VALUES_H
#define TRM_WORKERS_INPUT_COLUMNS_CELL_VALUES_H

#include "jobs/trireme.h"

/* Like trm_cell_parse, for all those spellings. Times follow dating.h.
 * Accepts any bytes. */
bool trm_cell_value(uint64_t *word, uint32_t type, uint32_t scale, trm_string text);

#endif
