/* The job's pairs. A tile is a run of the result's cells, and keys sort in the order in which the result is
 * written, so that reduce holds one tile at a time. A key is a row of big-endian words:
 *
 *     SECTION_SEVERAL                     there is more than one file, with an empty tile
 *     SECTION_SEVERAL, axis, interval     what a cell of a new axis covers (intervals.h), likewise
 *     SECTION_EXTENTS, SECTION_OVERLAPS   which coordinates a file covers (coverage.h), with an empty tile
 *     SECTION_AXES + k, place             for NetCDF, coordinates of the result's axis k, without cells
 *     SECTION_CELLS + aggregate, places   cells. In NetCDF each aggregate has its own tiles
 *     SECTION_CELLS, place, SECTION_CELLS + aggregate, places      the same, along a record axis
 *
 * A tile has one index of each leading axis of the result, a range of the next, which is the cut axis, and
 * all of the other axes. A place is such an index or range, after the file's span if the axis joins files.
 * Along the axis of -p by, the place and the coordinate are one period. */
#ifndef TRM_COLLAPSE_TILE_H
#define TRM_COLLAPSE_TILE_H

#include "reduction.h"

#include <endian.h>

#define TILE_CELLS 4096u

enum {
    SECTION_SEVERAL,
    SECTION_EXTENTS,
    SECTION_OVERLAPS,
    SECTION_AXES,
    SECTION_CELLS = SECTION_AXES + TRM_AXES_MAX
};

typedef struct tile_shape {
    uint32_t leading, range; /* it has that many coordinates: of the leading axes, and along the cut one */
    uint32_t cells, first_aggregate, aggregates;
} tile_shape;

typedef struct tile {
    tile_shape shape;
    uint32_t disagrees; /* files gave it different coordinates */
    double number[];    /* the coordinates, then each aggregate's state */
} tile;

/* Returns the key's tile, to be updated until the next call. */
tile *tile_find(trm_task *task, const void *key, size_t key_len, tile_shape shape);

void tile_set_coordinates(tile *self, size_t first, const double *at, size_t count);

/* Returns where in `number` the first state begins. */
static inline size_t tile_states(const tile_shape *shape)
{
    return shape->leading + shape->range;
}

/* Sets the aggregates of each cell in turn, and returns the number of all. */
size_t tile_results(const tile *self, double out[TILE_CELLS]);

void tile_fold(void *into, const void *value);

#endif
