/* The writers of the result. They get its tiles in order, and an array's header comes before the first. */
#ifndef TRM_COLLAPSE_RESULT_H
#define TRM_COLLAPSE_RESULT_H

#include "tile.h"

const char *table_header(trm_task *task);
void table_begin(trm_task *task);
void table_write(trm_task *task, const tile *from);

void netcdf_write_header(trm_task *task);
void netcdf_write(trm_task *task, const tile *from);

void npy_write_header(trm_task *task);
void npy_write(trm_task *task, const tile *from);

#endif
