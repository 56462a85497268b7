/* The times of a chosen file's steps, with the middles of their bounds. Functions fail as format_file.h says.
 */
#ifndef TRM_WORKERS_INPUT_DATES_STEPS_H
#define TRM_WORKERS_INPUT_DATES_STEPS_H

#include "workers/input/typed/whole_array.h"

/* It starts zeroed, and must be closed in any case. */
typedef struct trm_steps {
    trm_axis times;       /* without `at` if they are no dates */
    size_t along;         /* their axis, or TRM_NO_AXIS for a scalar */
    double *middle;       /* NULL without bounds that fit the memory */
    bool is_dated_at_end; /* the last step is */
    trm_whole_arrays memory;
} trm_steps;

/* Returns the file's own readable array of that name, or TRM_NOT_FOUND. */
uint32_t trm_steps_find_array(const trm_format_file *file, const char *name, size_t len);
/* Returns which axis of the schema is the only one of that array, or TRM_NO_AXIS. */
size_t trm_steps_axis_of(const trm_format_file *file, uint32_t variable);

/* Reads those of the auxiliary coordinate `name`, or if that is NULL, of an axis. */
trm_status trm_steps_read(trm_steps *self, const trm_format_file *file, const char *name, size_t axis,
                          trm_err *err);
void trm_steps_close(trm_steps *self);

#endif
