/* See whole_array.h. */
#include "workers/input/typed/whole_array.h"

#include "workers/input/typed/typed_names.h"

#include <math.h>
#include <stdlib.h>

typedef struct trm_whole_block {
    struct trm_whole_block *next;
    double data[];
} block;

typedef struct trm_whole {
    struct trm_whole *next;
    uint32_t variable;
    trm_batch batch;
    trm_column column;
} whole;

/* Returns `len` bytes of `from` and then zeros, or NULL. */
static void *keep(trm_whole_arrays *self, const void *from, size_t len, size_t zeros)
{
    block *made = calloc(1, sizeof *made + len + zeros);
    if (!made)
        return NULL;
    made->next = self->blocks;
    self->blocks = made;
    self->bytes += sizeof *made + len + zeros;
    return len ? memcpy(made->data, from, len) : made->data;
}

/* These replace the module's memory by copies, and return false if there is no room. */
static bool keep_text(trm_whole_arrays *self, const char **text)
{
    if (!*text)
        return true;
    *text = keep(self, *text, strlen(*text), 1);
    return *text;
}

static bool keep_attributes(trm_whole_arrays *self, trm_column *column)
{
    size_t texts = 0, numerics = 0;
    while (column->attributes && column->attributes[texts])
        texts++;
    while (column->numeric && column->numeric[numerics].name)
        numerics++;
    const char **text = keep(self, column->attributes, texts * sizeof *text, sizeof *text);
    trm_numeric_attribute *numeric = keep(self, column->numeric, numerics * sizeof *numeric, sizeof *numeric);
    bool well = text && numeric && keep_text(self, &column->units);
    column->attributes = text;
    column->numeric = numeric;
    for (size_t i = 0; well && i < texts; i++)
        well = keep_text(self, &text[i]);
    for (size_t i = 0; well && i < numerics; i++) {
        numeric[i].number = keep(self, numeric[i].number, numeric[i].count * sizeof(double), 0);
        well = numeric[i].number && keep_text(self, &numeric[i].name);
    }
    return well;
}

static double number_at(const trm_column *column, size_t row)
{
    if (column->missing && column->missing[row])
        return NAN;
    if (column->type == TRM_COLUMN_F64)
        return column->f64[row];
    return column->type == TRM_COLUMN_U64 ? (double)column->u64[row] : (double)column->i64[row];
}

static uint64_t position_of(const trm_batch *all, const trm_batch *box, size_t row)
{
    uint64_t position = 0, stride = 1;
    for (size_t a = box->axes; a-- > 0; stride *= all->axis[a].size) {
        position += (box->axis[a].first + row % box->axis[a].count) * stride;
        row /= box->axis[a].count;
    }
    return position;
}

static bool keep_box(trm_whole_arrays *self, const trm_batch *all, void *values, const trm_batch *box)
{
    size_t line = box->axes ? box->axis[box->axes - 1].count : 1;
    for (size_t row = 0; row < box->rows;) {
        for (uint64_t at = position_of(all, box, row), end = at + line; at < end; at++, row++) {
            if (all->column->type == TRM_COLUMN_F64) {
                ((double *)values)[at] = number_at(box->column, row);
                continue;
            }
            trm_string text = box->column->text[row];
            text.data = keep(self, text.data, text.len, 0);
            if (!text.data)
                return false;
            ((trm_string *)values)[at] = text;
        }
    }
    return true;
}

/* Leaves the array without rows if they do not fit. */
static trm_status read_values(trm_whole_arrays *self, whole *array, trm_format_file *file, trm_err *err)
{
    uint64_t bytes_max = file->context->memory_bytes / 2;
    size_t value_bytes = array->column.type == TRM_COLUMN_F64 ? sizeof(double) : sizeof(trm_string);
    double cells = 1;
    for (size_t a = 0; a < array->batch.axes; a++)
        cells *= (double)array->batch.axis[a].size;
    if ((double)self->bytes + cells * (double)value_bytes > (double)bytes_max)
        return TRM_OK;
    void *values = keep(self, NULL, 0, (size_t)cells * value_bytes);
    if (!values)
        return TRM_OK;
    trm_batch box = {0};
    for (uint64_t piece = 0; piece < file->pieces; piece += !box.rows) {
        trm_status status = trm_format_file_read(file, &box, piece, !box.rows, err);
        if (status != TRM_OK)
            return status;
        if (box.rows && (!keep_box(self, &array->batch, values, &box) || self->bytes > bytes_max))
            return TRM_OK;
    }
    array->column.f64 = values;
    array->batch.rows = (size_t)cells;
    return TRM_OK;
}

/* Returns an array without rows that is not yet in the list, or NULL. */
static whole *describe(trm_whole_arrays *self, trm_column column, const trm_format_file *file,
                       uint32_t variable)
{
    const trm_variable *about = &file->contents.variable[variable];
    whole *array = keep(self, NULL, 0, sizeof *array);
    if (!array || !keep_attributes(self, &column))
        return NULL;
    column.name = about->name;
    if (column.type != TRM_COLUMN_TEXT)
        column.type = TRM_COLUMN_F64;
    *array = (whole){.next = self->first, .variable = variable, .column = column};
    array->batch = (trm_batch){.column = &array->column,
                               .count = 1,
                               .axis = about->axis,
                               .axes = about->axes,
                               .whole = about->axis,
                               .path = file->file->path};
    return array;
}

static trm_status no_memory(const trm_format_file *file, trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the grid of input '%s'", file->file->path);
}

static trm_status add(trm_whole_arrays *self, trm_format_file *chosen, const trm_format_file *file,
                      uint32_t variable, trm_err *err)
{
    whole *array = describe(self, *chosen->schema.column, file, variable);
    if (!array)
        return no_memory(file, err);
    trm_status status = read_values(self, array, chosen, err);
    if (status == TRM_OK)
        self->first = array;
    return status;
}

static trm_status borrow(trm_whole_arrays *self, const trm_batch **out, const trm_format_file *file,
                         uint32_t variable, trm_err *err)
{
    uint64_t bytes_max = file->context->memory_bytes / 2, cells_max = 0;
    if (self->bytes < bytes_max) /* the lender has a copy */
        cells_max = (bytes_max - self->bytes) / (2 * sizeof(double));
    trm_column lent = {0};
    trm_status status = file->lend_whole(file->beside, &lent, variable, cells_max, err);
    if (status != TRM_OK || !lent.name)
        return status;
    whole *array = describe(self, lent, file, variable);
    if (!array)
        return no_memory(file, err);
    size_t cells = lent.u64 != NULL;
    for (size_t a = 0; a < array->batch.axes; a++)
        cells *= array->batch.axis[a].size;
    double *values = keep(self, NULL, 0, cells * sizeof *values);
    if (!values)
        return no_memory(file, err);
    for (size_t i = 0; i < cells; i++)
        values[i] = number_at(&lent, i);
    array->column.f64 = values;
    array->column.missing = NULL;
    array->batch.rows = cells;
    self->first = array;
    *out = &array->batch;
    return TRM_OK;
}

static trm_status get_uncut(trm_whole_arrays *self, const trm_batch **out, const trm_format_file *file,
                            uint32_t variable, trm_err *err)
{
    *out = NULL;
    for (const whole *array = self->first; array; array = array->next)
        if (array->variable == variable)
            *out = &array->batch;
    if (*out || variable == TRM_NOT_FOUND || file->contents.variable[variable].unreadable)
        return TRM_OK;
    if (variable >= file->own_variables)
        return borrow(self, out, file, variable, err);
    trm_format_file again = {0};
    trm_status status = trm_format_file_open(&again, file->context, file->file, err);
    if (status == TRM_OK)
        status = trm_format_file_choose(&again, &variable, 1, err);
    if (status == TRM_OK)
        status = add(self, &again, file, variable, err);
    if (status == TRM_OK)
        *out = &self->first->batch;
    trm_format_file_close(&again);
    return status;
}

trm_status trm_whole_arrays_get(trm_whole_arrays *self, const trm_batch **out, const trm_format_file *file,
                                uint32_t variable, trm_err *err)
{
    trm_status status = get_uncut(self, out, file, variable, err);
    if (status == TRM_OK && *out && self->cut)
        status = self->cut(self->context, out, err);
    return status;
}

void trm_whole_arrays_close(trm_whole_arrays *self)
{
    while (self->blocks) {
        block *first = self->blocks;
        self->blocks = first->next;
        free(first);
    }
    *self = (trm_whole_arrays){0};
}
