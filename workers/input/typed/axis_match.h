/* Whether the axes and units of a file continue the first one of its source. */
#ifndef TRM_WORKERS_INPUT_AXIS_MATCH_H
#define TRM_WORKERS_INPUT_AXIS_MATCH_H

#include "workers/input/typed/format_file.h"
#include "jobs/trireme_private.h"
#include "workers/input/typed/time_units.h"

#define TRM_NO_AXIS SIZE_MAX

typedef struct trm_axis_shift {
    trm_time_units from, to;
    bool converts; /* the coordinates are times in other units than the first file's */
    bool differs; /* files may differ along this axis, and its size or coordinates are not the first file's */
    bool adopts;  /* the first file's coordinates replace this file's, which differ only by rounding */
    bool is_doubted; /* its coordinates in a group differ, which matters only to some uses */
} trm_axis_shift;

/* Compares two files in which the same names were chosen in the same order, and sets one shift per axis.
 * Returns TRM_ETEXT, with both files' names, if they differ in more than trm_schema() of trireme.h allows. */
trm_status trm_axes_match(trm_axis_shift *shift, const trm_format_file *first, const trm_format_file *own,
                          trm_err *err);

/* Likewise for the units and calendar of a column that both have. */
trm_status trm_units_match(const trm_format_file *first, const trm_column *one, const trm_format_file *own,
                           const trm_column *other, trm_err *err);

/* Likewise for those of two axes. Sets only the conversion in *shift. */
trm_status trm_axis_units_match(trm_axis_shift *shift, const trm_format_file *first, const trm_axis *one,
                                const trm_format_file *own, const trm_axis *other, trm_err *err);
/* The same for two arrays of times that the caller converts. */
trm_status trm_times_match(trm_axis_shift *shift, const trm_format_file *first, const trm_column *one,
                           const trm_format_file *own, const trm_column *other, trm_err *err);

typedef struct trm_limits {
    double low, high; /* without any number, `low` is the greater */
} trm_limits;

/* NaN does not count. */
trm_limits trm_extent_of(const double *at, uint64_t count);

static inline bool trm_extents_meet(trm_limits one, trm_limits other)
{
    return one.low <= other.high && other.low <= one.high;
}

/* Returns how far round-off may have moved a coordinate of a whole axis that is no time. */
double trm_coordinate_tolerance(const trm_axis *axis, uint64_t index);
/* Likewise for a time, in the precision of floats or doubles. */
double trm_time_tolerance(const trm_axis *axis, uint64_t index, bool as_float32);

bool trm_is_same_coordinate(double one, double other, bool as_float32);
/* Compares their sizes, and exactly the labels and coordinates that both have. */
bool trm_is_same_axis(const trm_axis *one, const trm_axis *other);
/* Whether two coordinates are at most `tolerance` apart. Different integers never are: they may be names. */
bool trm_is_near_coordinate(double one, double other, double tolerance);

#define TRM_ROUND_OFF 1e-13 /* of coordinates that were computed in doubles, as a share of their size */

/* For a use that needs the coordinates of an axis that `is_doubted`. Returns TRM_ETEXT. */
trm_status trm_refuse_doubted(const trm_format_file *first, const trm_format_file *own, size_t a,
                              trm_err *err);

#endif
