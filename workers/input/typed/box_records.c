/* See box_records.h. */
#include "workers/input/typed/box_records.h"

#include <assert.h>

uint64_t trm_box_cells(const trm_batch *box, uint64_t axes)
{
    uint64_t cells = 1;
    for (size_t a = 0; a < box->axes; a++)
        if (axes >> a & 1)
            cells *= box->axis[a].count;
    return cells;
}

static uint64_t number_of_cell(const trm_batch *box, size_t cell)
{
    uint64_t number = box->first, stride = 1;
    uint32_t left = (uint32_t)cell;
    for (size_t i = box->axes; i > 1 && left; i--) {
        const trm_axis *axis = &box->axis[i - 1];
        number += left % (uint32_t)axis->count * stride;
        left /= (uint32_t)axis->count;
        stride *= axis->size;
    }
    return number + left * stride;
}

uint64_t trm_box_record_of(const trm_batch *box, uint64_t whole, size_t cell)
{
    uint64_t number = 0, stride = 1;
    if (!whole)
        return number_of_cell(box, cell);
    for (size_t a = box->axes; a-- > 0; cell /= box->axis[a].count) {
        if (whole >> a & 1)
            continue;
        number += (box->axis[a].first + cell % box->axis[a].count) * stride;
        stride *= box->axis[a].size;
    }
    return number;
}

size_t trm_box_cell_along(const trm_batch *box, uint64_t axes, size_t index)
{
    size_t cell = 0, stride = 1;
    if (!box->axes)
        return index;
    for (size_t a = box->axes; a-- > 0 && index; stride *= box->axis[a].count) {
        if (!(axes >> a & 1))
            continue;
        cell += index % box->axis[a].count * stride;
        index /= box->axis[a].count;
    }
    return cell;
}

/* ---- Cutting ------------------------------------------------------------------------------------------- */

void trm_box_cutter_begin(trm_box_cutter *self, const trm_batch *box, trm_cut cut, uint64_t whole)
{
    assert(box->axes && cut != TRM_CUT_NONE);
    self->box = *box;
    self->cut = cut;
    self->whole = cut == TRM_CUT_LINES ? 1ull << (box->axes - 1) : whole;
    self->cells_left = box->rows;
    self->parts_done = 0;
}

/* Sets the axes of the next part, and returns its first cell. */
static size_t place_part(trm_box_cutter *self)
{
    const trm_batch *box = &self->box;
    size_t first = box->rows - self->cells_left;
    if (self->cut == TRM_CUT_RECORDS)
        first = trm_box_cell_along(box, ~self->whole, self->parts_done);
    for (size_t a = box->axes, cell = first; a-- > 0; cell /= box->axis[a].count) {
        trm_axis *axis = &self->axis[a];
        size_t index = cell % box->axis[a].count;
        *axis = box->axis[a];
        axis->first += index;
        axis->count -= index;
        if (axis->at)
            axis->at += index;
        if (!(self->whole >> a & 1))
            axis->count = 1;
        else if (self->cut == TRM_CUT_LINES && !index && axis->count > 1)
            axis->count = 1 + self->parts_done / 2 % (axis->count - 1);
    }
    return first;
}

/* `room` has a string and a flag for each cell. */
static void gather(const trm_box_cutter *self, trm_column *column, void *room, size_t first, size_t cells)
{
    bool *missing = (bool *)((trm_string *)room + cells);
    for (size_t i = 0; i < cells; i++) {
        size_t cell = first + trm_box_cell_along(&self->box, self->whole, i);
        if (column->type == TRM_COLUMN_TEXT)
            ((trm_string *)room)[i] = column->text[cell];
        else
            memcpy((int64_t *)room + i, column->i64 + cell, sizeof(int64_t));
        missing[i] = column->missing && column->missing[cell];
    }
    column->text = room;
    column->code = NULL;
    if (column->missing)
        column->missing = missing;
}

bool trm_box_cutter_next(trm_box_cutter *self, trm_batch *out)
{
    assert(self->cells_left);
    size_t first = place_part(self);
    *out = self->box;
    out->axis = self->axis;
    out->rows = trm_box_cells(out, UINT64_MAX);
    out->first = number_of_cell(&self->box, first);
    size_t strings = out->rows + out->rows / sizeof(trm_string) + 1; /* with the flags */
    trm_writer_reset(&self->memory);
    trm_column *column = (void *)trm_writer_extend(
        &self->memory, out->count * (sizeof *column + strings * sizeof(trm_string)));
    if (!column)
        return false;
    for (size_t i = 0; i < out->count; i++) {
        column[i] = self->box.column[i];
        gather(self, &column[i], (trm_string *)(column + out->count) + i * strings, first, out->rows);
    }
    out->column = column;
    self->cells_left -= out->rows;
    self->parts_done++;
    return true;
}
