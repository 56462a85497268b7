/* The times of an array's steps. They replace the coordinates of its axis, and the values of a variable of
 * times, as soon as the file is chosen, so that
 * --where, --beside, the check of overlaps and the job all see the same:
 *
 *     the axis's own, or those of the auxiliary coordinate that the job's periods name ─▶ [the middles of
 * their bounds] */
#ifndef TRM_WORKERS_INPUT_DATES_STEP_TIMES_H
#define TRM_WORKERS_INPUT_DATES_STEP_TIMES_H

#include "jobs/trireme_private.h"
#include "workers/input/typed/whole_array.h"

/* As trm_private_periods. Accepts any text. */
const char *trm_periods_parse(trm_periods *self, const char *list);
/* For a chosen file: returns the axis of the job's periods, or TRM_NO_AXIS. Sets *variable to their auxiliary
 * coordinate, or TRM_NOT_FOUND. */
size_t trm_periods_find(const trm_format_file *file, trm_periods *periods, uint32_t *variable);

/* These fail as format_file.h says. This is trm_format_file_choose, with those times. */
trm_status trm_step_times_choose(trm_format_file *file, const uint32_t *variables, size_t count,
                                 trm_err *err);

/* Returns TRM_ETEXT if --dates middle has found no bounds in an input, or if it has lost an axis that
 * conditions test, as in this mask. */
trm_status trm_step_times_check(const trm_format_file *file, uint64_t tested_axes, trm_err *err);

#endif
