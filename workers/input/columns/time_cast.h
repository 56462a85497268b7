/* Converts times and durations between units and calendars, so that equal ones get equal numbers. */
#ifndef TRM_WORKERS_INPUT_TIME_CAST_H
#define TRM_WORKERS_INPUT_TIME_CAST_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "workers/input/typed/time_units.h"

#define TRM_UNITS_BYTES 96u

typedef enum trm_time_kind { TRM_NO_TIME = 0, TRM_INSTANT, TRM_DURATION } trm_time_kind;

typedef struct trm_time_scale {
    trm_time_kind kind;
    trm_time_units parsed;
    char units[TRM_UNITS_BYTES], calendar[sizeof "proleptic_gregorian"];
} trm_time_scale;

/* Accepts any column. */
trm_time_scale trm_time_scale_of(const trm_column *column);
trm_time_scale trm_time_scale_of_timestamps(void); /* milliseconds since 1970 */
/* Returns an axis's `count` coordinates as a column. */
trm_column trm_axis_as_column(const trm_axis *axis);
bool trm_is_same_scale(const trm_time_scale *one, const trm_time_scale *other);
/* Takes `other` if its calendar has more days, or else its unit is finer. `self` may be zeroed. */
void trm_time_scale_widen(trm_time_scale *self, const trm_time_scale *other);

/* Replaces the values of a column of the same kind as `to` by ones in `memory`. Integers stay so if the
 * units allow it. Returns TRM_ETEXT for a value that `to` lacks, or TRM_ENOMEM. */
trm_status trm_time_cast(trm_column *column, trm_writer *memory, size_t rows, const trm_time_scale *to,
                         const char *path, trm_err *err);

#endif
