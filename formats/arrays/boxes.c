#include "boxes.h"

#include <assert.h>

uint64_t shape_cells(const uint64_t *shape, size_t axes)
{
    uint64_t cells = 1;
    for (size_t a = 0; a < axes; a++)
        cells = capped_product(cells, shape[a]);
    return cells;
}

void shape_grow(uint64_t *shape, const uint64_t *bound, size_t axes, uint64_t cells, bool column_major)
{
    for (size_t step = 0; step < axes; step++) {
        size_t a = column_major ? step : axes - 1 - step;
        uint64_t factor = most(1, cells / most(1, shape_cells(shape, axes)));
        uint64_t needed = (most(1, bound[a]) - 1) / shape[a] + 1;
        shape[a] *= least(factor, needed);
    }
}

static uint64_t tiles_along(const box *self, const uint64_t *shape, size_t a)
{
    return (self->first[a] + self->count[a] - 1) / shape[a] - self->first[a] / shape[a] + 1;
}

uint64_t box_tiles(const box *self, const uint64_t *shape)
{
    if (!box_cells(self))
        return 0;
    uint64_t tiles = 1;
    for (size_t a = 0; a < self->axes; a++)
        tiles *= tiles_along(self, shape, a);
    return tiles;
}

void box_tile(const box *self, box *out, const uint64_t *shape, uint64_t index)
{
    out->axes = self->axes;
    for (size_t a = self->axes; a-- > 0;) {
        uint64_t tiles = tiles_along(self, shape, a);
        uint64_t begin = (self->first[a] / shape[a] + index % tiles) * shape[a];
        out->first[a] = most(begin, self->first[a]);
        out->count[a] = least(begin + shape[a], self->first[a] + self->count[a]) - out->first[a];
        index /= tiles;
    }
    assert(index == 0);
}

void box_slice(const box *self, box *out, uint64_t from, uint64_t cells)
{
    out->axes = self->axes;
    for (size_t a = self->axes; a-- > 0;) {
        uint64_t index = from % self->count[a];
        from /= self->count[a];
        out->first[a] = self->first[a] + index;
        out->count[a] = least(cells, self->count[a] - index);
        if (out->count[a] == self->count[a])
            cells /= self->count[a];
        else
            cells = 1;
    }
    assert(from == 0);
}

box box_records(const box *self, uint64_t whole)
{
    box records = *self;
    for (size_t a = 0; a < self->axes; a++)
        if (whole >> a & 1)
            records.count[a] = least(1, self->count[a]);
    return records;
}

uint64_t box_position(const box *self, const box *part, uint64_t cell)
{
    uint64_t position = 0, stride = 1;
    for (size_t a = self->axes; a-- > 0;) {
        position += (part->first[a] - self->first[a] + cell % part->count[a]) * stride;
        cell /= part->count[a];
        stride *= self->count[a];
    }
    return position;
}

uint64_t box_run(const box *self, const box *part)
{
    uint64_t run = 1;
    for (size_t a = self->axes; a-- > 0;) {
        run *= part->count[a];
        if (part->count[a] != self->count[a])
            break;
    }
    return run;
}
