/* The writers of the result. They get its tiles in order, after one call of `begin`. */
#ifndef TRM_COLLAPSE_RESULT_H
#define TRM_COLLAPSE_RESULT_H

#include "tile.h"

/* For `setup`. Only Parquet has types. */
void table_set_types(trm_task *task);
const char *table_header(trm_task *task);
void table_begin(trm_task *task);
void table_write(trm_task *task, const tile *from);

void array_begin(trm_task *task);
void array_write(trm_task *task, const tile *from);

#endif
