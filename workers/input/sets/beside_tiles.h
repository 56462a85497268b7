/* Reads a series (beside_series.h) at any cell. A *tile* is a decoded piece of one of its files. It stays
 * until all its cells have been taken, or until it is the least recently used and memory is short. */
#ifndef TRM_WORKERS_INPUT_BESIDE_TILES_H
#define TRM_WORKERS_INPUT_BESIDE_TILES_H

#include "runtime/base/array.h"
#include "workers/input/sets/beside_series.h"

typedef struct trm_tile {
    uint64_t first[TRM_AXES_MAX], count[TRM_AXES_MAX], stride[TRM_AXES_MAX]; /* `first` has positions */
    uint64_t *value;                                                         /* of any type of numbers */
    bool *missing;
    int64_t cells_left; /* the caller subtracts those that it will not need again */
    /* Private. */
    uint64_t cells_max, used;
    trm_range_losses losses;
    uint32_t file;
    uint64_t task; /* that has warned of them */
} trm_tile;

/* It starts zeroed. */
typedef struct trm_tiles {
    uint64_t bytes_max;   /* the caller sets it */
    uint64_t cells_taken; /* in this task; the caller counts them */
    /* Private. */
    TRM_VEC(trm_tile) all;
    size_t last;
    uint64_t bytes, uses, task, cells_read;
} trm_tiles;

void trm_tiles_begin_task(trm_tiles *self);
/* Gets the tile with a cell, given by a position per axis. It is valid until the next call. Fails like the
 * series, also if the same pieces have to be read over and over. */
trm_status trm_tiles_get(trm_tiles *self, trm_tile **out, trm_series *series, const uint64_t *cell,
                         trm_task *user, trm_err *err);
void trm_tiles_close(trm_tiles *self);

#endif
