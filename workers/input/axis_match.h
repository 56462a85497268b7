/* Whether an array file continues the first one of its source. */
#ifndef TRM_WORKERS_INPUT_AXIS_MATCH_H
#define TRM_WORKERS_INPUT_AXIS_MATCH_H

#include "workers/input/format_file.h"
#include "workers/input/time_units.h"

typedef struct trm_axis_shift {
    bool converts; /* the coordinates are times in other units than the first file's */
    trm_time_units from, to;
} trm_axis_shift;

/* Compares two files in which the same names were chosen in the same order, and sets one shift per axis.
 * Returns TRM_ETEXT, with both files' names, if they differ in more than trm_schema() of trireme.h allows. */
trm_status trm_axes_match(trm_axis_shift *shift, const trm_format_file *first, const trm_format_file *own,
                          trm_err *err);

#endif
