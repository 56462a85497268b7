#include "tile.h"

#include <assert.h>
#include <math.h>
#include <string.h>

tile *tile_find(trm_task *task, const void *key, size_t key_len, tile_shape shape)
{
    const operation *op = wanted.operation + shape.first_aggregate;
    size_t numbers = tile_states(&shape);
    for (size_t i = 0; i < shape.aggregates; i++)
        numbers += state_planes(op[i]) * shape.cells;
    tile *self = trm_vector(task, key, key_len, sizeof *self / sizeof(double) + numbers);
    if (self->shape.range || self->shape.cells)
        return self;
    self->shape = shape;
    double *next = self->number;
    while (next < self->number + tile_states(&shape))
        *next++ = NAN;
    for (size_t i = 0; i < shape.aggregates; i++) {
        state_begin(op[i], next, shape.cells);
        next += state_planes(op[i]) * shape.cells;
    }
    return self;
}

void tile_set_coordinates(tile *self, size_t first, const double *at, size_t count)
{
    assert(first + count <= tile_states(&self->shape));
    for (size_t i = 0; i < count; i++) {
        if (isnan(at[i]))
            continue;
        self->disagrees |= islessgreater(self->number[first + i], at[i]);
        self->number[first + i] = at[i];
    }
}

size_t tile_results(const tile *self, double out[TILE_CELLS])
{
    const operation *op = wanted.operation + self->shape.first_aggregate;
    size_t at = tile_states(&self->shape), count = (size_t)self->shape.cells * self->shape.aggregates;
    assert(count <= TILE_CELLS);
    for (size_t i = 0; i < self->shape.aggregates; i++) {
        state_results(op[i], out + i, self->shape.aggregates, self->number + at, self->shape.cells);
        at += state_planes(op[i]) * self->shape.cells;
    }
    return count;
}

void tile_fold(void *into, const void *value)
{
    tile *self = into;
    const tile *other = value;
    assert(!memcmp(&self->shape, &other->shape, sizeof self->shape));
    const operation *op = wanted.operation + self->shape.first_aggregate;
    size_t at = tile_states(&self->shape);
    self->disagrees |= other->disagrees;
    tile_set_coordinates(self, 0, other->number, at);
    for (size_t i = 0; i < self->shape.aggregates; i++) {
        state_merge(op[i], self->number + at, self->shape.cells, other->number + at);
        at += state_planes(op[i]) * self->shape.cells;
    }
}
