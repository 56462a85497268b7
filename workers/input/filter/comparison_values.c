/* Compares values with a prepared constant: see comparison.h. */
#include "workers/input/filter/comparison.h"

#include "jobs/model/numbers/decimal_digits.h"
#include "workers/input/dates/dating.h"
#include "workers/input/table_cells.h"

#include <assert.h>
#include <ctype.h>
#include <math.h>

static trm_relation of_difference(int64_t more)
{
    return (trm_relation)(1u << ((more >= 0) + (more > 0)));
}

static inline trm_relation of_double(const trm_comparison *self, double value)
{
    return (trm_relation)((unsigned)!isnan(value) << ((value >= self->low) + (value > self->high)));
}

static trm_relation of_part(const trm_comparison *self, int64_t value)
{
    if (value == TRM_DATE_MISSING)
        return TRM_IS_MISSING;
    return value == TRM_DATE_INVALID ? TRM_IS_INCOMPARABLE : trm_comparison_of_integer(self, value);
}

/* ---- Text ---------------------------------------------------------------------------------------------- */

static trm_relation of_bytes(const trm_comparison *self, trm_field cell)
{
    trm_field constant = self->where->constant;
    int more = memcmp(cell.data, constant.data, cell.len < constant.len ? cell.len : constant.len);
    return of_difference(more ? more : (int64_t)cell.len - (int64_t)constant.len);
}

static bool is_number(trm_field cell)
{
    return trm_numeral_read(&(trm_numeral){0}, cell);
}

static bool is_date(const trm_comparison *self, trm_field cell)
{
    return trm_comparison_takes_date(self, cell) && trm_moment_read(&(trm_moment){0}, cell);
}

static trm_relation of_word(const trm_comparison *self, trm_field cell)
{
    bool orders = trm_where_orders(self->where);
    if (orders && is_number(cell))
        return TRM_IS_INCOMPARABLE;
    if ((orders || isdigit((unsigned char)*self->where->constant.data)) && is_date(self, cell))
        return TRM_IS_INCOMPARABLE;
    return of_bytes(self, cell);
}

/* Numbers may share a column with words, as chromosomes 1 and X do, but hardly with dates. */
static trm_relation of_other_kind(const trm_comparison *self, trm_field cell)
{
    if (trm_field_is_null(&cell))
        return TRM_IS_MISSING;
    if (trm_where_orders(self->where) || is_date(self, cell))
        return TRM_IS_INCOMPARABLE;
    if (self->how == TRM_COMPARE_DATES && isdigit((unsigned char)*cell.data))
        return TRM_IS_INCOMPARABLE;
    return TRM_IS_UNEQUAL;
}

/* A fraction in text is usually a printed double, so 0.10000000000000001 equals 0.1. */
static trm_relation of_numeral(const trm_comparison *self, trm_field cell)
{
    double value;
    trm_numeral exact;
    if (!trm_read_f64(cell.data, cell.len, &value)) {
        cell = trm_cell_bare(cell);
        if (!trm_read_f64(cell.data, cell.len, &value))
            return of_other_kind(self, cell);
    }
    if (value != self->low || isinf(value) || !trm_numeral_read(&exact, trm_cell_bare(cell)))
        return of_double(self, value);
    if (!exact.is_integer && !self->has_decimals)
        return TRM_IS_EQUAL;
    return of_difference(trm_numeral_compare(&exact, &self->numeral));
}

static int64_t rank_of(trm_date date)
{
    return date.year * 10000 + date.month * 100 + date.day;
}

static trm_relation of_date(const trm_comparison *self, trm_field cell)
{
    trm_moment moment;
    cell = trm_cell_bare(cell);
    if (!trm_moment_read(&moment, cell))
        return of_other_kind(self, cell);
    if (self->is_whole_day || (!self->moment.has_zone && !trm_dating_is_named()))
        moment = trm_moment_as_dated(moment);
    if (!trm_moment_settle(&moment))
        return of_other_kind(self, cell);
    const trm_moment *constant = &self->for_text[moment.has_zone];
    int64_t more = rank_of(moment.date) - rank_of(constant->date);
    return of_difference(more || self->is_whole_day ? more : moment.clock_ns - constant->clock_ns);
}

trm_relation trm_comparison_of_text(const trm_comparison *self, trm_field cell)
{
    if (self->is_untyped && !cell.len)
        return TRM_IS_MISSING;
    switch (self->how) {
    case TRM_COMPARE_PARTS:
        return of_part(self, trm_date_part_of_text(self->part, cell));
    case TRM_COMPARE_WORDS:
        return of_word(self, cell);
    case TRM_COMPARE_NUMERALS:
        return of_numeral(self, cell);
    case TRM_COMPARE_DATES:
        return of_date(self, cell);
    default:
        assert(self->how == TRM_COMPARE_BYTES);
        return of_bytes(self, cell);
    }
}

trm_status trm_comparison_refuse(const trm_comparison *self, trm_field cell, trm_err *err)
{
    const char *cause = "the value is no date like 2000-01-31";
    if (self->how == TRM_COMPARE_NUMERALS)
        cause = "only the constant is a number";
    const char *remedy =
        "correct one of them, or first leave that value out with --where 'COLUMN!=\"VALUE\"'";
    if (self->how == TRM_COMPARE_WORDS) {
        cause = is_date(self, cell) ? "the constant is no such date" : "the constant is no number";
        remedy = "write the constant like 1000.5 or 2000-01-31";
    }
    return trm_err_set(err, TRM_ETEXT, "--where '%.*s' cannot compare \"%.*s\", because %s: %s",
                       (int)self->where->text.len, self->where->text.data, cell.len < 80 ? (int)cell.len : 80,
                       cell.data, cause, remedy);
}

/* ---- Columns ------------------------------------------------------------------------------------------- */

static trm_field cell_at(const trm_column *column, size_t row)
{
    return (trm_field){.data = column->text[row].data, .len = column->text[row].len};
}

static trm_status apply_to_text(const trm_comparison *self, bool *keep, const trm_column *column, size_t rows,
                                trm_err *err)
{
    trm_field last = {.data = "", .len = SIZE_MAX};
    trm_relation relation = TRM_IS_MISSING;
    for (size_t row = 0; row < rows; row++) {
        trm_field cell = cell_at(column, row);
        if (!keep[row])
            continue;
        if (cell.data != last.data || cell.len != last.len) /* a directory gives all rows the same */
            relation = trm_comparison_of_text(self, cell);
        if (relation == TRM_IS_INCOMPARABLE) {
            trm_comparison_refuse(self, cell, err);
            trm_err_wrap(err, "input '%s'", self->path);
            return TRM_ETEXT;
        }
        keep[row] = relation & self->where->accepts;
        last = cell;
    }
    return TRM_OK;
}

static trm_status apply_to_parts(const trm_comparison *self, bool *keep, const trm_column *column,
                                 size_t rows, trm_err *err)
{
    for (size_t row = 0; row < rows; row++) {
        if (!keep[row])
            continue;
        trm_relation relation = of_part(self, trm_part_reader_at(&self->parts, column, row));
        if (relation == TRM_IS_INCOMPARABLE)
            return trm_part_reader_refuse(&self->parts, column, row, err);
        keep[row] = relation & self->where->accepts;
    }
    return TRM_OK;
}

static inline trm_relation of_number(const trm_comparison *self, const trm_column *column, size_t row)
{
    if (column->type == TRM_COLUMN_F64)
        return of_double(self, column->f64[row]);
    if (column->type == TRM_COLUMN_U64)
        return trm_comparison_of_integer(self, column->u64[row]);
    return trm_comparison_of_integer(self, column->i64[row]);
}

static void apply_to_numbers(const trm_comparison *self, bool *restrict keep, const trm_column *column,
                             size_t rows)
{
    const unsigned accepts = self->where->accepts;
    for (size_t row = 0; row < rows; row++)
        keep[row] &= (of_number(self, column, row) & accepts) != 0;
}

static bool has_type_of(const trm_comparison *self, const trm_column *column)
{
    return column->type == self->type && column->scale == self->scale;
}

trm_status trm_comparison_apply(trm_comparison *self, bool *keep, const trm_column *column, size_t rows,
                                trm_err *err)
{
    trm_status status = has_type_of(self, column) ? TRM_OK : trm_comparison_prepare(self, column, err);
    if (status != TRM_OK)
        return status;
    for (size_t row = 0; column->missing && row < rows; row++)
        keep[row] &= !column->missing[row];
    if (self->how == TRM_COMPARE_NOTHING)
        memset(keep, false, rows);
    else if (column->type == TRM_COLUMN_TEXT)
        status = apply_to_text(self, keep, column, rows, err);
    else if (self->part)
        status = apply_to_parts(self, keep, column, rows, err);
    else
        apply_to_numbers(self, keep, column, rows);
    return status;
}

/* Returns TRM_IS_MISSING unless the comparison follows the order of the stored values. */
static trm_relation of_bound(const trm_comparison *self, const trm_column *bounds, size_t row)
{
    if (self->how == TRM_COMPARE_INTEGERS || self->how == TRM_COMPARE_DOUBLES)
        return of_number(self, bounds, row);
    if (self->how == TRM_COMPARE_BYTES)
        return of_bytes(self, cell_at(bounds, row));
    if (self->how == TRM_COMPARE_PARTS && self->part == TRM_DATE_YEAR && bounds->type != TRM_COLUMN_TEXT)
        return of_part(self, trm_part_reader_at(&self->parts, bounds, row));
    return TRM_IS_MISSING;
}

bool trm_comparison_may_match(const trm_comparison *self, const trm_column *bounds)
{
    if (!has_type_of(self, bounds))
        return true;
    unsigned low = of_bound(self, bounds, 0), high = of_bound(self, bounds, 1);
    if (low == TRM_IS_MISSING || low > high || high > TRM_IS_GREATER)
        return true;
    return (2 * high - low) & self->where->accepts; /* all relations from `low` to `high` */
}
