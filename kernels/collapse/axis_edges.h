/* Where the cells along an axis begin and end (CF conventions, sections 4 and 7.1). `of` is as in
 * trireme_private.h. */
#ifndef TRM_COLLAPSE_AXIS_EDGES_H
#define TRM_COLLAPSE_AXIS_EDGES_H

#include "reduction.h"

typedef enum axis_kind { LATITUDE, LONGITUDE, TIME, OTHER_AXIS } axis_kind;

/* Of an axis or an array. */
axis_kind kind_of(const char *name, const char *const *attributes);
axis_kind kind_of_axis(const trm_axis *axis);
/* Returns the size of one unit of an angle. `units` may be NULL. */
double radians_of(const char *units);
double turn_of(const trm_axis *axis); /* a full circle, in its unit */

/* Returns the array that this attribute of axis `a` names, if it has two numbers per cell; else NULL. It has
 * no rows if it does not fit the memory. */
const trm_batch *edges_find(trm_task *task, const trm_batch *of, size_t a, const char *attribute);
/* Copies those of `count` cells, from `first` on, in the units of the first file. */
void edges_read(trm_task *task, double (*out)[2], const trm_batch *of, size_t a, const trm_batch *bounds,
                uint64_t first, size_t count);
/* Sets those of cell `i` halfway to its neighbours in the file, which the job may not see. The stored axis
 * has at least two coordinates. */
void edges_guess(trm_task *task, double out[2], const trm_batch *of, size_t a, uint64_t i);
/* Returns the distance between the edges of cell `i`. Longitudes may wrap around. */
double edges_width(const double edges[2], const trm_axis *axis, uint64_t i);

/* Whether the first file has bounds of this time, and dates its steps at their end. */
bool edges_end_at_stamps(trm_task *task, size_t a);

/* Whether the steps of an axis lie a month apart, each in the next calendar month. A single step does. */
bool edges_are_months(const trm_axis *axis);
/* Widens the first and the last time of a period to whole months, if they lie on a first and a last day. */
void edges_fill_months(double edges[2], const trm_axis *axis);

#endif
