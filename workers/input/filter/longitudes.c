/* See cut_doubts.h. */
#include "workers/input/filter/cut_doubts.h"

#include "workers/input/columns/time_cast.h"
#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/unit_spellings.h"

#include <math.h>

#define TURN_DEGREES 360.0

static bool wraps_around(const trm_comparison *test, const trm_axis *axis)
{
    if (!trm_is_same_unit(axis->units, "degrees_east"))
        return false;
    const trm_limits grid = trm_extent_of(axis->at, axis->size);
    const double west = grid.high - TURN_DEGREES, east = grid.low + TURN_DEGREES;
    if (trm_extents_meet(grid, (trm_limits){test->low, test->high}))
        return false;
    if (fmod(test->low, TURN_DEGREES / 2) == 0) /* lon<=360 means the end of the grid, not its start */
        return test->low < west || test->low > east;
    return test->low <= west || test->high >= east;
}

static bool divides_day(const trm_comparison *test, const trm_axis *axis)
{
    const trm_column times = trm_axis_as_column(axis);
    const unsigned accepts = test->where->accepts;
    trm_time_units units;
    if (!test->is_by_date || test->where->constant.len != strlen("2000-01-31"))
        return false;
    if (!(accepts & TRM_IS_EQUAL) == !(accepts & TRM_IS_GREATER) || !trm_column_time_units(&units, &times))
        return false;
    const double next_day = test->low + (double)TRM_DAY_NS / units.unit_ns;
    for (uint64_t i = 0; i < axis->size; i++)
        if (axis->at[i] > test->high && axis->at[i] < next_day)
            return true;
    return false;
}

void trm_cut_doubts_add(trm_cut_doubts *self, const trm_comparison *test, const trm_axis *axis)
{
    if (test->how != TRM_COMPARE_DOUBLES || !axis->size)
        return;
    if (wraps_around(test, axis))
        self->wrapping = test->where;
    if (divides_day(test, axis))
        self->midnight = test->where;
}

void trm_cut_doubts_warn(const trm_cut_doubts *self, trm_task *user)
{
    if (self->wrapping)
        trm_warning(user,
                    "--where '%.*s' does not wrap around the input's longitudes: add or subtract 360, "
                    "or shift the grid first if the box crosses its edge [longitudes]",
                    (int)self->wrapping->text.len, self->wrapping->text.data);
    if (self->midnight)
        trm_warning(user,
                    "--where '%.*s' compares with midnight, but that day has later steps: bound whole days "
                    "with >= and <, or add a time such as T00:00 [midnight]",
                    (int)self->midnight->text.len, self->midnight->text.data);
}
