/* What a filter does to each batch: see file_filter.h. */
#include "workers/input/filter/file_filter.h"

#include "workers/input/filter/longitudes.h"

#include <assert.h>
#include <math.h>

typedef uint64_t word __attribute__((may_alias)); /* any number of a column */

/* The memory of a column. For the same number of rows it stays in place. */
typedef struct column_room {
    void *values; /* NULL: out of memory */
    uint32_t *code;
    bool *missing;
} column_room;

static trm_status no_memory(const trm_batch *batch, trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory to filter input '%s'", batch->path);
}

static void *room_in(trm_writer *memory, size_t bytes)
{
    trm_writer_reset(memory);
    return trm_writer_extend(memory, bytes);
}

static column_room room_for(const trm_column *column, trm_writer *memory, size_t rows)
{
    size_t words = column->type == TRM_COLUMN_TEXT ? 2 * rows : rows;
    word *values = room_in(memory, words * sizeof *values + rows * (sizeof(uint32_t) + sizeof(bool)));
    if (!values)
        return (column_room){0};
    uint32_t *code = (uint32_t *)(values + words);
    return (column_room){values, code, (bool *)(code + rows)};
}

/* The values may be in `memory` already, since none moves to a higher address. */
bool trm_column_gather(trm_column *column, trm_writer *memory, const uint32_t *rows, size_t count)
{
    const trm_column from = *column;
    column_room to = room_for(column, memory, count);
    if (!to.values)
        return false;
    for (size_t i = 0; from.type == TRM_COLUMN_TEXT && i < count; i++)
        ((trm_string *)to.values)[i] = from.text[rows[i]];
    for (size_t i = 0; from.type != TRM_COLUMN_TEXT && i < count; i++)
        ((word *)to.values)[i] = ((const word *)from.u64)[rows[i]];
    for (size_t i = 0; from.code && i < count; i++)
        to.code[i] = from.code[rows[i]];
    bool misses = false;
    for (size_t i = 0; from.missing && i < count; i++) {
        to.missing[i] = from.missing[rows[i]];
        misses |= to.missing[i];
    }
    column->text = to.values;
    column->code = from.code ? to.code : NULL;
    column->missing = misses ? to.missing : NULL;
    return true;
}

static bool gather_lists(trm_column *column, trm_writer *memory, const uint32_t *rows, size_t count)
{
    const trm_column from = *column;
    size_t most = from.u64[rows[count - 1] + 1], items = 0;
    trm_column *kept =
        room_in(memory, sizeof *kept + (count + 1) * (sizeof(uint64_t) + sizeof(bool)) + most * sizeof *rows);
    if (!kept || most > UINT32_MAX)
        return false;
    uint64_t *start = (uint64_t *)(kept + 1);
    uint32_t *item = (uint32_t *)(start + count + 1);
    bool *missing = (bool *)(item + most);
    for (size_t i = 0; i < count; i++) {
        start[i] = items;
        missing[i] = from.missing && from.missing[rows[i]];
        for (uint64_t k = from.u64[rows[i]]; k < from.u64[rows[i] + 1]; k++)
            item[items++] = (uint32_t)k;
    }
    start[count] = items;
    *kept = *from.items;
    column->items = kept;
    column->u64 = start;
    column->missing = missing;
    return !items || trm_column_gather(kept, memory + 1, item, items);
}

static trm_status gather(trm_file_filter *self, trm_batch *batch, const uint32_t *rows, size_t count,
                         trm_err *err)
{
    const trm_wanted *wanted = self->of.wanted;
    for (size_t i = 0; i < wanted->count && count && count < batch->rows; i++) {
        trm_column *column = &self->column[wanted->column[i]];
        if (column->text && !(column->type == TRM_COLUMN_LIST ? gather_lists : trm_column_gather)(
                                column, &self->values[2 * i], rows, count))
            return no_memory(batch, err);
    }
    batch->rows = count;
    return TRM_OK;
}

/* Sets self->keep. */
static trm_status compare(trm_file_filter *self, const trm_batch *batch, trm_err *err)
{
    const trm_typed_names *names = self->of.names;
    trm_status status = TRM_OK;
    bool *keep = room_in(&self->keep, batch->rows);
    if (!keep)
        return no_memory(batch, err);
    memset(keep, true, batch->rows);
    if (self->boxed) {
        uint32_t column = names->subject[__builtin_ctz(self->boxed)].column;
        trm_longitudes_apply(self->test, self->boxed, keep, &batch->column[column], batch->rows);
    }
    for (size_t i = 0; i < names->where.count && status == TRM_OK && memchr(keep, true, batch->rows); i++)
        if (self->test[i].where && !(self->boxed >> i & 1))
            status = trm_comparison_apply(&self->test[i], keep, &batch->column[names->subject[i].column],
                                          batch->rows, err);
    return status;
}

/* ---- Rows ---------------------------------------------------------------------------------------------- */

static trm_status drop_rows(trm_file_filter *self, trm_batch *batch, trm_err *err)
{
    trm_status status = compare(self, batch, err);
    if (status != TRM_OK)
        return status;
    const uint8_t *keep = self->keep.data;
    uint32_t *kept = room_in(&self->kept, batch->rows * sizeof *kept);
    size_t count = 0;
    if (!kept)
        return no_memory(batch, err);
    for (uint32_t row = 0; row < batch->rows; row++) {
        kept[count] = row;
        count += keep[row];
    }
    if (!self->of.names->lead) {
        self->first_row = batch->first;
        batch->first += *kept;
    }
    return gather(self, batch, kept, count, err);
}

uint64_t trm_file_filter_row(const trm_file_filter *self, size_t row)
{
    if (self->of.names->lead && !self->drops_cells)
        return row;
    assert(row < self->kept.len / sizeof(uint32_t));
    return self->first_row + ((const uint32_t *)(void *)self->kept.data)[row];
}

/* ---- Arrays -------------------------------------------------------------------------------------------- */

uint64_t trm_file_filter_index(const trm_file_filter *self, size_t axis, uint64_t index)
{
    uint64_t size = self->of.raw->schema.axis[axis].size;
    assert(index < self->whole[axis].size);
    return TRM_BISECT(i, index + 1, size, trm_axis_cut_before(&self->cut[axis], i) <= index) - 1;
}

/* Returns false if out of memory. */
static bool cut_side(trm_file_filter *self, size_t a, const trm_axis *uncut)
{
    trm_axis *axis = &self->axis[a];
    *axis = *uncut;
    axis->size = self->whole[a].size;
    axis->first = trm_axis_cut_before(&self->cut[a], uncut->first);
    axis->count = trm_axis_cut_count(&self->cut[a], uncut);
    if (axis->label)
        axis->label = self->whole[a].label + axis->first;
    if (!axis->count || axis->count == uncut->count)
        return true;
    double *at = room_in(&self->at[a], axis->count * sizeof *at);
    if (at)
        trm_axis_cut_copy(&self->cut[a], at, uncut, uncut->at, sizeof *at);
    axis->at = at;
    return at;
}

static trm_status cut_box(trm_file_filter *self, trm_batch *box, trm_err *err)
{
    const trm_axis *uncut = box->axis;
    size_t cells = 1;
    box->axis = self->axis;
    box->whole = self->whole;
    box->first = 0;
    for (size_t a = 0; a < box->axes && cells; a++) {
        if (!cut_side(self, a, &uncut[a]))
            return no_memory(box, err);
        box->first = box->first * self->axis[a].size + self->axis[a].first;
        cells *= self->axis[a].count;
    }
    if (!cells || cells == box->rows) {
        box->rows = cells;
        return TRM_OK;
    }
    uint32_t *kept = room_in(&self->kept, cells * sizeof *kept);
    if (!kept)
        return no_memory(box, err);
    trm_axis_cuts_list(self->cut, kept, uncut, box->axes);
    return gather(self, box, kept, cells, err);
}

/* The name of a station, a time, or the label of a matrix's row, describes more cells than the one that
 * fails. */
bool trm_file_filter_masks(const trm_file_filter *self, const trm_column *own, uint32_t column)
{
    const trm_typed_names *names = self->of.names;
    if (trm_axis_of_column(names, column) != TRM_NOT_FOUND)
        return false;
    bool is_label = own->type == TRM_COLUMN_TEXT || trm_is_time(own->name, own->units) || names->whole;
    return !is_label || !(self->tested_axes & ~self->of.axes_of[column]);
}

static bool is_masked(const trm_file_filter *self, uint32_t column)
{
    const trm_column *own = &self->column[column];
    return own->text && trm_file_filter_masks(self, own, column);
}

/* The values may be in `memory` already. Returns false if out of memory. */
static bool mask_column(trm_column *column, trm_writer *memory, const uint8_t *keep, size_t rows)
{
    const trm_column from = *column;
    column_room to = room_for(column, memory, rows);
    uint64_t none = 0;
    if (!to.values)
        return false;
    if (from.type == TRM_COLUMN_F64)
        memcpy(&none, &(double){NAN}, sizeof none);
    for (size_t i = 0; from.type == TRM_COLUMN_TEXT && i < rows; i++)
        ((trm_string *)to.values)[i] = keep[i] ? from.text[i] : (trm_string){"", 0};
    for (size_t i = 0; from.type != TRM_COLUMN_TEXT && i < rows; i++) /* a branch would be mispredicted */
        ((word *)to.values)[i] = none ^ (((const word *)from.u64)[i] ^ none) * keep[i];
    for (size_t i = 0; i < rows; i++)
        to.missing[i] = (from.missing && from.missing[i]) || !keep[i];
    column->text = to.values;
    column->missing = to.missing;
    column->code = NULL;
    return true;
}

static trm_status mask_cells(trm_file_filter *self, const trm_batch *box, trm_err *err)
{
    const trm_wanted *wanted = self->of.wanted;
    trm_status status = compare(self, box, err);
    if (status != TRM_OK || !memchr(self->keep.data, false, box->rows))
        return status;
    for (size_t i = 0; i < wanted->count; i++)
        if (is_masked(self, wanted->column[i]) &&
            !mask_column(&self->column[wanted->column[i]], &self->values[2 * i], self->keep.data, box->rows))
            return no_memory(box, err);
    return TRM_OK;
}

trm_status trm_file_filter_apply(trm_file_filter *self, trm_batch *batch, trm_err *err)
{
    const trm_wanted *wanted = self->of.wanted;
    assert(batch->rows);
    for (size_t i = 0; i < wanted->count; i++)
        self->column[wanted->column[i]] = batch->column[wanted->column[i]];
    batch->column = self->column;
    if (!self->of.names->lead)
        return drop_rows(self, batch, err);
    trm_status status = cut_box(self, batch, err);
    if (status != TRM_OK || !batch->rows || !self->has_tests)
        return status;
    return self->drops_cells ? drop_rows(self, batch, err) : mask_cells(self, batch, err);
}
