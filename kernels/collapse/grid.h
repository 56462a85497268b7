/* The arrays of the first file that say where the result's cells lie: auxiliary coordinates, grid mappings
 * and bounds (CF conventions, chapter 5 and section 7.1). */
#ifndef TRM_COLLAPSE_GRID_H
#define TRM_COLLAPSE_GRID_H

#include "reduction.h"

#define GRID_ARRAYS_MAX 64u
#define NOT_KEPT SIZE_MAX

typedef enum grid_role { AS_COORDINATE, AS_MAPPING, AS_BOUNDS } grid_role;

/* Each has only kept axes, except for the last of bounds. Of a mapping only the attributes count. */
typedef struct grid {
    size_t count;
    const trm_batch *array[GRID_ARRAYS_MAX];
    grid_role role[GRID_ARRAYS_MAX];
} grid;

/* Finds those that hold for the whole result, and warns of others that it needs. Follows coverage_check(). */
void grid_find(grid *self, trm_task *task);
/* Returns the array's index, or NOT_KEPT. */
size_t grid_index(const grid *self, const trm_batch *array);

/* Returns which axis of the result it is, or NOT_KEPT. */
size_t grid_kept_axis(const trm_axis *axis);
size_t grid_kept_axes(const trm_batch *array);

#endif
