/* See beside_cells.h. A *line* is the cells of a box along its last axis. */
#include "workers/input/sets/beside_cells.h"

#include <assert.h>

typedef struct copying {
    const trm_axis_pair *pair;
    size_t axes;                 /* of the series */
    size_t running;              /* its axis along a line, or TRM_NO_AXIS */
    uint64_t cell[TRM_AXES_MAX]; /* the next one, in the series */
    uint64_t *value;             /* where it goes */
    bool *missing;
} copying;

/* Returns false if the series lacks the cell, which --where then removes. */
static bool aim(copying *self, const uint64_t *index)
{
    for (size_t a = 0; a < self->axes; a++) {
        self->cell[a] = trm_position_of(&self->pair[a], index[self->pair[a].along]);
        if (self->cell[a] == TRM_NO_POSITION)
            return false;
    }
    return true;
}

/* Returns how many cells of the line, at most `count`, follow each other in the tile too. */
static uint64_t measure_run(const copying *self, const trm_tile *tile, uint64_t index, uint64_t count)
{
    size_t a = self->running;
    if (a == TRM_NO_AXIS)
        return count;
    const uint64_t *position = self->pair[a].position;
    uint64_t room = tile->first[a] + tile->count[a] - self->cell[a], run = 1;
    if (count > room)
        count = room;
    if (!position)
        return count;
    while (run < count && position[index + run] == self->cell[a] + run)
        run++;
    return run;
}

static void copy_run(const copying *self, const trm_tile *tile, uint64_t count)
{
    uint64_t at = 0, stride = self->running == TRM_NO_AXIS ? 0 : tile->stride[self->running];
    for (size_t a = 0; a < self->axes; a++)
        at += (self->cell[a] - tile->first[a]) * tile->stride[a];
    if (stride == 1) {
        memcpy(self->value, tile->value + at, count * sizeof *self->value);
        memcpy(self->missing, tile->missing + at, count);
        return;
    }
    for (uint64_t i = 0; i < count; i++, at += stride) {
        self->value[i] = tile->value[at];
        self->missing[i] = tile->missing[at];
    }
}

static void advance(uint64_t *index, const trm_batch *box, uint64_t count)
{
    for (size_t a = box->axes; a-- > 0; count = 1) {
        index[a] += count;
        if (index[a] < box->axis[a].first + box->axis[a].count)
            return;
        index[a] = box->axis[a].first;
    }
}

static trm_status copy_box(trm_beside_cells *self, copying *copy, const trm_batch *box, trm_task *user,
                           trm_err *err)
{
    uint64_t index[TRM_AXES_MAX] = {0}, line_end = 1;
    size_t last = 0;
    for (size_t a = 0; a < box->axes; a++) {
        last = a;
        index[a] = box->axis[a].first;
        line_end = index[a] + box->axis[a].count;
    }
    for (size_t a = 0; a < copy->axes; a++)
        if (copy->pair[a].along == last)
            copy->running = a;
    for (const uint64_t *end = copy->value + box->rows; copy->value < end;) {
        uint64_t count = 1;
        *copy->value = 0;
        *copy->missing = true;
        if (aim(copy, index)) {
            trm_tile *tile;
            trm_status status = trm_tiles_get(self->tiles, &tile, self->match.series, copy->cell, user, err);
            if (status != TRM_OK)
                return status;
            count = measure_run(copy, tile, index[last], line_end - index[last]);
            copy_run(copy, tile, count);
            self->tiles->cells_taken += count;
            if (copy->axes == box->axes) /* otherwise its cells repeat */
                tile->cells_left -= (int64_t)count;
        }
        copy->value += count;
        copy->missing += count;
        advance(index, box, count);
    }
    return TRM_OK;
}

trm_status trm_beside_cells_read(trm_beside_cells *self, trm_column *out, const trm_batch *box,
                                 const trm_axis_cut *cuts, trm_task *user, trm_err *err)
{
    const trm_format_file *first = &self->match.series->first;
    assert(box->rows && box->axes == self->match.input->schema.axes);
    trm_status status = trm_beside_match_box(&self->match, box->axis, cuts, user, err);
    if (status != TRM_OK)
        return status;
    trm_writer_reset(&self->memory);
    uint64_t *value =
        (void *)trm_writer_extend(&self->memory, box->rows * (sizeof *value + sizeof(bool)) + TRM_PAD_BYTES);
    if (!value)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read '%s'", first->file->path);
    bool *missing = (bool *)(value + box->rows);
    copying copy = {.pair = self->match.pair,
                    .axes = first->schema.axes,
                    .running = TRM_NO_AXIS,
                    .value = value,
                    .missing = missing};
    status = copy_box(self, &copy, box, user, err);
    if (status != TRM_OK)
        return status;
    out->u64 = value;
    out->missing = memchr(missing, true, box->rows) ? missing : NULL;
    return TRM_OK;
}
