/* See text_column.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/text_table/text_column.h"

#include "workers/input/columns/common_type.h"
#include "workers/input/table_cells.h"

#include <string.h>

#define SHOWN_BYTES 80

void trm_text_column_init(trm_text_column *self, trm_column *described, const trm_stored_column *type,
                          const trm_file_head *head, char decimal)
{
    const uint64_t bit = trm_column_bit(self->in_file);
    self->decimal = decimal;
    self->has_commas = decimal ? decimal == ',' : head->commas & bit;
    self->is_unsure = self->has_commas || (!decimal && (head->unsure | head->doubtful) & bit);
    described->attributes = self->attributes;
    self->attributes[0] = type ? "type" : "_Untyped";
    self->attributes[1] = type ? trm_column_type_name(self->type_name, type) : "";
    if (!type)
        return;
    self->attributes[2] = type->digits ? "content" : NULL;
    self->attributes[3] = "numbers";
    self->cast = (trm_type_cast){.to = *type, .is_declared = true, .from_text_file = true};
    described->type = type->type;
    described->scale = type->type == TRM_COLUMN_TEXT ? 0 : type->scale;
    described->is_float32 = type->type == TRM_COLUMN_F64 && type->bits == 32;
}

void trm_text_column_close(trm_text_column *self)
{
    trm_type_cast_close(&self->cast);
    trm_writer_close(&self->number);
    trm_writer_close(&self->numbers);
    trm_writer_close(&self->missing);
}

static trm_field bare(trm_string cell)
{
    return trm_cell_bare((trm_field){.data = cell.data, .len = cell.len});
}

/* ---- These return the first row that fails, or `rows`. ---- */

/* The job would read such a number with a decimal point. */
static size_t check_untyped(const trm_string *cells, size_t rows)
{
    for (size_t row = 0; row < rows; row++)
        if (trm_number_marked(bare(cells[row]), '.') == TRM_MARKED_EITHER ||
            trm_cell_has_decimal_comma(bare(cells[row])))
            return row;
    return rows;
}

/* Only --decimal allows thousands separators. `to` has room for all cells. */
static size_t make_plain(trm_text_column *self, char *to, trm_string *cells, size_t rows)
{
    for (size_t row = 0; row < rows; row++) {
        const trm_field cell = bare(cells[row]);
        bool is_grouped, has_comma = self->has_commas;
        if (!self->decimal && trm_number_marked(cell, '.') == TRM_MARKED_EITHER)
            return row;
        has_comma |= !self->decimal && trm_number_marked(cell, ',') == TRM_MARKED_FRACTION;
        bool is_number = trm_number_rewrite(&self->number, cell, has_comma ? ',' : '.', &is_grouped);
        if (self->decimal ? !is_number && !trm_field_is_null(&cell) : is_grouped)
            return row;
        if (!is_number)
            continue;
        cells[row] = (trm_string){memcpy(to, self->number.data, self->number.len), self->number.len};
        to += self->number.len;
    }
    return rows;
}

static size_t check_width(const trm_stored_column *type, const trm_column *column, size_t rows)
{
    bool is_narrow = type->type != TRM_COLUMN_TEXT && type->type != TRM_COLUMN_F64 && type->bits < 64;
    return is_narrow ? trm_find_wide_integer(type, column->u64, rows) : rows;
}

/* ---- A batch ---- */

static const char *example_of(uint32_t type)
{
    if (type == TRM_COLUMN_DATE)
        return " like 2000-01-31";
    return type >= TRM_COLUMN_TIMESTAMP ? " like 2000-01-31 06:30" : "";
}

static trm_status refuse(const trm_text_column *self, const char *name, trm_string cell, bool is_marked,
                         trm_err *err)
{
    int len = cell.len < SHOWN_BYTES ? (int)cell.len : SHOWN_BYTES;
    if (!self->cast.is_declared)
        return trm_err_set(
            err, TRM_EREFUSED,
            "\"%.*s\" may have a decimal comma or thousands separators, so its column needs a type: give "
            "--decimal, and add '%.80s:double' to --column-types, or ':text' if it is no number",
            len, cell.data, name);
    is_marked |= !trm_read_f64(bare(cell).data, bare(cell).len, &(double){0});
    if (is_marked && trm_is_number_type(&self->cast.to) && trm_cell_of(bare(cell)) == TRM_CELL_NUMBER)
        return trm_err_set(
            err, TRM_EREFUSED,
            "'%.80s' has \"%.*s\": say which mark is the decimal one with --decimal . or --decimal ,", name,
            len, cell.data);
    return trm_err_set(
        err, TRM_EREFUSED,
        "'%.80s' is read as %s%s, which cannot hold \"%.*s\": correct it, give another type in "
        "--column-types, or leave out its row with --skip-bad-records",
        name, self->type_name, example_of(self->cast.to.type), len, cell.data);
}

static void *room_in(trm_writer *memory, size_t bytes, trm_err *err)
{
    trm_writer_reset(memory);
    void *room = trm_writer_extend(memory, bytes + TRM_PAD_BYTES);
    if (!room)
        trm_err_set(err, TRM_ENOMEM, "no memory for the columns of an input");
    return room;
}

static trm_status mark_empty(trm_text_column *self, trm_column *out, size_t rows, trm_err *err)
{
    bool *missing = room_in(&self->missing, rows, err);
    if (!missing)
        return TRM_ENOMEM;
    for (size_t row = 0; row < rows; row++)
        missing[row] = !out->text[row].len;
    out->missing = memchr(missing, true, rows) ? missing : NULL;
    return TRM_OK;
}

static trm_status take_marks(trm_text_column *self, trm_string *cells, size_t *rows, trm_err *err)
{
    size_t bytes = 0;
    if (!self->cast.is_declared && self->is_unsure)
        *rows = check_untyped(cells, *rows);
    if (!trm_is_number_type(&self->cast.to) || !(self->decimal || self->is_unsure))
        return TRM_OK;
    for (size_t row = 0; row < *rows; row++)
        bytes += cells[row].len;
    char *room = room_in(&self->numbers, bytes, err);
    if (!room)
        return TRM_ENOMEM;
    *rows = make_plain(self, room, cells, *rows);
    return TRM_OK;
}

trm_status trm_text_column_read(trm_text_column *self, trm_column *out, trm_string *cells, size_t *rows,
                                trm_err *err)
{
    const size_t all = *rows;
    trm_status status = take_marks(self, cells, rows, err);
    if (status != TRM_OK)
        return status;
    if (*rows < all)
        return refuse(self, out->name, cells[*rows], true, err);
    out->type = TRM_COLUMN_TEXT;
    out->text = cells;
    if (self->cast.to.type == TRM_COLUMN_TEXT && !self->cast.to.digits)
        return mark_empty(self, out, all, err);
    status = trm_type_cast_apply(&self->cast, out, all, "", err);
    if (status == TRM_ENOMEM)
        return status;
    *rows = status == TRM_OK ? check_width(&self->cast.to, out, all) : self->cast.failed_row;
    return *rows < all ? refuse(self, out->name, cells[*rows], false, err) : TRM_OK;
}
