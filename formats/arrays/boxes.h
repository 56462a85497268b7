/* Boxes of cells, and how an array is cut into them. The last axis runs fastest. */
#ifndef TRM_FORMATS_BOXES_H
#define TRM_FORMATS_BOXES_H

#include <stdckdint.h>
#include <trireme.h>

typedef struct box {
    size_t axes;
    uint64_t first[TRM_AXES_MAX], count[TRM_AXES_MAX];
} box;

static inline uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Sizes come from files, so these two and shape_cells() stop at UINT64_MAX. */
static inline uint64_t capped_product(uint64_t a, uint64_t b)
{
    uint64_t product;
    return ckd_mul(&product, a, b) ? UINT64_MAX : product;
}

static inline uint64_t capped_sum(uint64_t a, uint64_t b)
{
    return a + least(b, UINT64_MAX - a);
}

uint64_t shape_cells(const uint64_t *shape, size_t axes);

static inline uint64_t box_cells(const box *self)
{
    return shape_cells(self->count, self->axes);
}

/* Multiplies the sides of `shape`, none of which is 0, until it reaches `bound` or would exceed `cells`. It
 * begins with the axis that runs fastest in the file, so that reads are long. */
void shape_grow(uint64_t *shape, const uint64_t *bound, size_t axes, uint64_t cells, bool column_major);

/* Tiles of `shape` cover the array from its origin. Returns how many of them meet the box. */
uint64_t box_tiles(const box *self, const uint64_t *shape);

/* Sets `out` to the part of the box that lies in the `index`th of those tiles. */
void box_tile(const box *self, box *out, const uint64_t *shape, uint64_t index);

/* Sets `out` to the largest box of at most `cells` consecutive cells that begins at the cell `from`. */
void box_slice(const box *self, box *out, uint64_t from, uint64_t cells);

/* A record is all cells along the axes in the mask `whole`. Returns the box with one cell per record. */
box box_records(const box *self, uint64_t whole);

/* `part` lies within the box. Returns the position in the box of the part's `cell`th cell. */
uint64_t box_position(const box *self, const box *part, uint64_t cell);

/* Returns how many cells of the part at a time are consecutive in the box. */
uint64_t box_run(const box *self, const box *part);

#endif
