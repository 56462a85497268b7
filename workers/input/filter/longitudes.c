/* See longitudes.h. */
#include "workers/input/filter/longitudes.h"

#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/unit_spellings.h"

#include <float.h>
#include <math.h>
#include <strings.h>

#define TURN_DEGREES 360.0

static const trm_comparison *first_of(const trm_comparison *tests, uint32_t chosen)
{
    return &tests[__builtin_ctz(chosen)];
}

bool trm_holds_longitudes(const trm_column *column)
{
    if (column->type != TRM_COLUMN_F64)
        return false;
    if (column->units && strcmp(column->units, "degrees") != 0)
        return trm_is_same_unit(column->units, "degrees_east");
    return !strcasecmp(column->name, "lon") || !strcasecmp(column->name, "longitude");
}

static bool reaches_around(const trm_comparison *test, trm_limits grid)
{
    const double west = grid.high - TURN_DEGREES, east = grid.low + TURN_DEGREES;
    if (trm_extents_meet(grid, (trm_limits){test->low, test->high}) || isinf(test->low))
        return false;
    if (fmod(test->low, TURN_DEGREES / 2) == 0) /* lon<=360 means the end of the grid, not its start */
        return test->low < west || test->low > east;
    return test->low <= west || test->high >= east;
}

bool trm_longitudes_wrap(const trm_comparison *tests, uint32_t chosen, const double *at, uint64_t count)
{
    const trm_limits grid = trm_extent_of(at, count);
    for (; chosen; chosen &= chosen - 1)
        if (reaches_around(first_of(tests, chosen), grid))
            return true;
    return false;
}

bool trm_longitudes_are_boxed(const trm_comparison *tests, uint32_t chosen)
{
    unsigned accepted = TRM_IS_LESS | TRM_IS_GREATER;
    for (; chosen; chosen &= chosen - 1)
        accepted &= first_of(tests, chosen)->where->accepts;
    return !accepted;
}

trm_status trm_longitudes_check(const trm_comparison *tests, uint32_t chosen, trm_err *err)
{
    double west = -INFINITY, east = INFINITY;
    for (; chosen; chosen &= chosen - 1) {
        const trm_comparison *test = first_of(tests, chosen);
        unsigned sides = test->where->accepts & (TRM_IS_LESS | TRM_IS_GREATER);
        if (sides == TRM_IS_GREATER)
            west = fmax(west, test->low);
        if (sides == TRM_IS_LESS)
            east = fmin(east, test->high);
    }
    if (west <= east)
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "no longitude is above %g and below %g: for a box that goes east from the first, "
                       "write the second as %g",
                       west, east, east + TURN_DEGREES * ceil((west - east) / TURN_DEGREES));
}

static bool all_accept(const trm_comparison *tests, uint32_t chosen, double at, double slack)
{
    for (; chosen; chosen &= chosen - 1) {
        const trm_comparison *test = first_of(tests, chosen);
        unsigned relation = 1u << ((at + slack >= test->low) + (at - slack > test->high));
        if (!(relation & test->where->accepts))
            return false;
    }
    return true;
}

void trm_longitudes_apply(const trm_comparison *tests, uint32_t chosen, bool *keep, const trm_column *column,
                          size_t rows)
{
    const double round_off = TURN_DEGREES * (column->is_float32 ? FLT_EPSILON : DBL_EPSILON);
    const bool is_boxed = trm_longitudes_are_boxed(tests, chosen);
    uint32_t exclusions = 0;
    double west = 0;
    for (uint32_t rest = chosen; rest; rest &= rest - 1) {
        const trm_comparison *test = first_of(tests, rest);
        if (test->where->accepts & TRM_IS_LESS && test->where->accepts & TRM_IS_GREATER)
            exclusions |= 1u << (test - tests);
        else if (test->low < 0)
            west = -TURN_DEGREES / 2;
    }
    for (size_t row = 0; row < rows; row++) {
        bool is_inside = false;
        for (int turns = -1; turns <= 1; turns++) {
            double at = column->f64[row] + turns * TURN_DEGREES;
            double slack = turns ? round_off : 0; /* 350.1 - 360 is not quite -9.9 */
            if (is_boxed ? !isnan(at) : at >= west && at < west + TURN_DEGREES)
                is_inside |= all_accept(tests, chosen & ~exclusions, at, slack);
            keep[row] &= all_accept(tests, exclusions, at, slack);
        }
        keep[row] &= is_inside;
    }
}
