/* Reads the heads of the parts of an array file (jobs/output/cell_parts.h). Damage is TRM_EIO. */
#ifndef TRM_LAUNCHER_TYPED_CELL_INDEX_H
#define TRM_LAUNCHER_TYPED_CELL_INDEX_H

#include "jobs/output/array_layout.h"
#include "launcher/result_parts.h"
#include "runtime/base/array.h"

#define TRM_CELL_PLACES_MAX (1u << 20) /* in memory at once, unless one block has half as many */

/* Where a segment lies. */
typedef struct trm_cell_place {
    uint64_t key; /* trm_block_key */
    uint64_t offset;
    uint32_t part, bytes, crc;
} trm_cell_place;

/* Orders the blocks of all arrays. */
static inline uint64_t trm_block_key(uint32_t array, uint64_t block)
{
    return array * TRM_ARRAY_CELLS_MAX + block;
}

/* Set `parts`, and zero the rest. */
typedef struct trm_cell_index {
    const trm_result_parts *parts;
    trm_array_layout layout; /* of the file */
    /* Sorted: those of all blocks whose keys lie from `begin` to below `end`. */
    TRM_VEC(trm_cell_place) places;
    uint64_t begin, end;
    trm_writer head; /* private */
} trm_cell_index;

/* Gets the places from self->end on, as many as fit; `end` is UINT64_MAX after the last. The first call also
 * gets the layout, and returns TRM_EREFUSED if the tasks disagree on a size. */
trm_status trm_cell_index_advance(trm_cell_index *self, trm_err *err);
void trm_cell_index_close(trm_cell_index *self);

/* Reads bytes of a part whose checksum is known. Any thread. */
trm_status trm_cell_index_read(const trm_cell_index *self, void *out, trm_file *file,
                               const trm_cell_place *place, trm_err *err);

#endif
