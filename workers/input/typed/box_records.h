/* The records of a batch, and cutting its box into smaller ones.
 *
 * `whole` is a mask of axes, as in trm_choice. A record is all cells along those, so with 0 it is one cell,
 * or one row of a table. Records are numbered row-major along the other axes. */
#ifndef TRM_WORKERS_INPUT_BOX_RECORDS_H
#define TRM_WORKERS_INPUT_BOX_RECORDS_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"

/* Returns the product of the box's counts along the axes of a mask. */
uint64_t trm_box_cells(const trm_batch *box, uint64_t axes);
/* Returns the number in its file of the record that has this cell of the batch. */
uint64_t trm_box_record_of(const trm_batch *box, uint64_t whole, size_t cell);
/* Returns the batch's cell that comes `index`th along the axes of a mask, and first along the others. */
size_t trm_box_cell_along(const trm_batch *box, uint64_t axes, size_t index);

typedef enum trm_cut {
    TRM_CUT_NONE = 0,
    TRM_CUT_RECORDS, /* one record each */
    TRM_CUT_LINES    /* each line of the last axis in two, at varying places; the cells keep their order */
} trm_cut;

/* It starts zeroed. */
typedef struct trm_box_cutter {
    trm_batch box;
    trm_cut cut;
    uint64_t whole;
    size_t cells_left, parts_done;
    trm_axis axis[TRM_AXES_MAX];
    trm_writer memory; /* the owner closes it */
} trm_box_cutter;

/* Borrows what `box` points to. It has axes, and their sizes. */
void trm_box_cutter_begin(trm_box_cutter *self, const trm_batch *box, trm_cut cut, uint64_t whole);
/* While cells are left, gives the next part, valid until the next call. Returns false if out of memory. */
bool trm_box_cutter_next(trm_box_cutter *self, trm_batch *out);

#endif
