/* One attempt's part of an output with arrays (jobs/output/cell_parts.h).
 *
 *     .arrays and the sources ─▶ layout (array_part.c); the first task adds coordinates (array_grid.c)
 *     a box (array_calls.c) ─▶ runs of blocks, in the array's type ─▶ sorted by block (array_cells.c) ─▶ part
 *
 * Without a format for arrays, each cell is a line of text. The functions run under a guard, and end the
 * attempt on failure. */
#ifndef TRM_WORKERS_TASK_OUTPUTS_ARRAY_PART_H
#define TRM_WORKERS_TASK_OUTPUTS_ARRAY_PART_H

#include "jobs/output/array_list.h"
#include "workers/task/outputs/joined_axes.h"

/* The variable of a source that an array is like. */
typedef struct trm_array_model {
    const trm_column *column; /* NULL: none */
    unsigned source;
} trm_array_model;

typedef struct trm_array_part {
    trm_attempt *attempt;
    trm_array_layout *layout; /* that of `list` */
    trm_array_list list;
    trm_joined_axis joined[TRM_STORED_AXES_MAX];
    bool is_open[TRM_STORED_AXES_MAX]; /* the axis takes its size from the boxes */
    trm_array_model model[TRM_STORED_ARRAYS_MAX];

    /* Of array_grid.c: */
    trm_writer scratch;
    char losses[256]; /* what the output lacks of the input */

    /* Of array_cells.c: */
    trm_writer runs, pieces, head;
    size_t last_run; /* its offset in `runs` */
} trm_array_part;

/* Cells within a larger box. */
typedef struct trm_cell_box {
    uint32_t array;
    uint64_t first[TRM_AXES_MAX], count[TRM_AXES_MAX];
    const uint64_t *shape; /* of the larger box */
    const double *cells;   /* the first of this one; characters too are doubles here */
} trm_cell_box;

/* Returns the arrays of output 0, which last until the attempt ends. */
trm_array_part *trm_array_part_of(trm_attempt *attempt);

/* The others need the attempt's part open. array_cells.c: writes a box that is not empty, and lies within the
 * axes. All but the array's first axis have their final sizes. */
void trm_array_part_put(trm_array_part *self, const trm_cell_box *box);
void trm_array_part_finish(trm_array_part *self);

/* array_grid.c: adds and writes what the sources say of the arrays: attributes, coordinates, bounds and grid
 * mappings (CF conventions, chapter 5 and section 7.1). Warns of what it must leave out. */
void trm_array_part_describe(trm_array_part *self);

#endif
