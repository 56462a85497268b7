/* Copies the cells of a series into the shape of an input's box. */
#ifndef TRM_WORKERS_INPUT_BESIDE_CELLS_H
#define TRM_WORKERS_INPUT_BESIDE_CELLS_H

#include "workers/input/sets/beside_match.h"
#include "workers/input/sets/beside_tiles.h"

typedef struct trm_beside_cells {
    trm_beside_match match;
    trm_tiles *tiles;
    trm_writer memory;
} trm_beside_cells;

/* Sets the values of `out` and which are missing, valid until the next call. The box has the input's axes and
 * at least one cell. `cuts` and failures are those of trm_beside_match_box() and trm_tiles_get(). */
trm_status trm_beside_cells_read(trm_beside_cells *self, trm_column *out, const trm_batch *box,
                                 const trm_axis_cut *cuts, trm_task *user, trm_err *err);

#endif
