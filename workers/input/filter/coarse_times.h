/* Hours that are stored as 32-bit days are not exact: 01:00 may read as 00:59:59.8. */
#ifndef TRM_WORKERS_INPUT_COARSE_TIMES_H
#define TRM_WORKERS_INPUT_COARSE_TIMES_H

#include "workers/input/typed/typed_names.h"

/* Warns if that rounding decides a part of a date that the job reads or tests, along an axis of the file. */
void trm_coarse_times_warn(const trm_format_file *file, const trm_typed_names *names, trm_task *user);

#endif
