/* See type_cast.h. Except between binary numbers, a value goes through its text. */
#include "workers/input/columns/type_cast.h"

#include "jobs/model/tables/civil_dates.h"
#include "jobs/output/cell_text.h"
#include "workers/input/columns/cell_values.h"
#include "workers/input/dates/dating.h"
#include "workers/input/filter/date_parts.h"
#include "workers/input/plain_numbers.h"
#include "workers/input/table_cells.h"
#include "workers/input/text_vectors.h"
#include "workers/input/typed/value_text.h"

#include <ctype.h>
#include <float.h>
#include <math.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>

#define TEXT_BYTES 128u

static_assert(TEXT_BYTES >= TRM_VALUE_TEXT_BYTES, "it holds any value");

/* Returns the double with the fewest digits that is this float, so that 10.1 stays 10.1. */
static double shortest_of(float number)
{
    if (!isfinite(number) || number == 0)
        return number;
    int whole_digits = (int)floor(log10(fabs((double)number))) + 1;
    for (int places = FLT_DIG - whole_digits; places <= 18; places++) {
        double one = (double)trm_powers_of_ten[places > 0 ? places : 0], near = rint(number * one) / one;
        if ((float)near == number)
            return near;
    }
    return number;
}

/* An exact type needs digits without an exponent. */
static size_t write_fixed(char room[TEXT_BYTES], const trm_column *column, size_t row, uint32_t scale)
{
    double number = column->f64[row], back;
    if (column->is_float32 && (float)number == number)
        number = shortest_of((float)number);
    for (int places = 0; places <= (int)scale; places++) {
        size_t len = (size_t)snprintf(room, TEXT_BYTES, "%.*f", places, number + 0.0);
        if (len < TEXT_BYTES && trm_read_f64(room, len, &back) && back == number)
            return len;
    }
    return trm_value_text(room, column, row, false);
}

static size_t write_timestamp(char room[TEXT_BYTES], int64_t time, uint32_t scale, bool is_utc, uint32_t as)
{
    int64_t second = trm_powers_of_ten[scale], seconds = trm_take_whole(&(int64_t){time}, second),
            offset_s = 0;
    if (is_utc != (as == TRM_COLUMN_UTC))
        offset_s = is_utc ? trm_dating_offset_s(seconds) : -trm_dating_offset_of_local_s(seconds);
    int64_t moved;
    if (!ckd_add(&moved, time, offset_s * second))
        time = moved;
    trm_column one = {.type = as == TRM_COLUMN_UTC ? as : TRM_COLUMN_TIMESTAMP, .scale = scale, .i64 = &time};
    size_t len = trm_value_text(room, &one, 0, false);
    room[len] = 0;
    return as == TRM_COLUMN_DATE ? strcspn(room, " ") : len;
}

static trm_string text_of(const trm_type_cast *self, char room[TEXT_BYTES], const trm_column *column,
                          size_t row)
{
    uint32_t to = self->to.type;
    bool is_real = column->type == TRM_COLUMN_F64;
    size_t len;
    if (column->type == TRM_COLUMN_TEXT)
        return column->text[row];
    if (self->from_milliseconds && !is_real)
        len = write_timestamp(room, column->i64[row], 3, true, to);
    else if (self->from_milliseconds && fabs(column->f64[row]) < 0x1p62)
        len = write_timestamp(room, llrint(column->f64[row]), 3, true, to);
    else if (column->type >= TRM_COLUMN_TIMESTAMP && to >= TRM_COLUMN_DATE && self->is_declared)
        len = write_timestamp(room, column->i64[row], column->scale, column->type == TRM_COLUMN_UTC, to);
    else if (is_real && to != TRM_COLUMN_F64 && trm_is_number_type(&self->to))
        len = write_fixed(room, column, row, self->to.scale);
    else if (column->type == TRM_COLUMN_BOOL && trm_is_number_type(&self->to))
        len = trm_write_u64(room, column->u64[row]);
    else
        len = trm_value_text(room, column, row, false);
    return (trm_string){room, len};
}

/* Appends a plain number with exactly `scale` decimals. Returns false for any other text. */
static bool put_decimal(trm_writer *out, trm_string text, uint32_t scale)
{
    const char *at = text.data + (*text.data == '-'), *end = text.data + text.len, *point = at;
    while (point < end && isdigit((unsigned char)*point))
        point++;
    if (point == at || (point < end && *point != '.'))
        return false;
    while (at + 1 < point && *at == '0')
        at++;
    trm_put_bytes(out, "-", *text.data == '-');
    trm_put_bytes(out, at, (size_t)(point - at));
    trm_put_bytes(out, ".", scale > 0);
    for (at = point + (point < end); at < end || scale; scale -= scale > 0) {
        const char *digit = at < end ? at++ : "0";
        if (!isdigit((unsigned char)*digit) || (!scale && *digit != '0'))
            return false;
        trm_put_bytes(out, digit, scale > 0);
    }
    return true;
}

static bool cast_number(uint64_t *word, uint32_t type, uint32_t scale, trm_string text)
{
    char plain[TRM_FORTRAN_BYTES];
    if (trm_cell_value(word, type, scale, text))
        return true;
    size_t len = trm_cell_from_fortran(plain, trm_cell_bare((trm_field){.data = text.data, .len = text.len}));
    return len && trm_cell_value(word, type, scale, (trm_string){plain, len});
}

/* These return false if the type cannot hold the value. A text gets only its length. */
static bool cast_to_text(trm_type_cast *self, trm_string *out, const trm_column *column, size_t row)
{
    char room[TEXT_BYTES];
    trm_string text = text_of(self, room, column, row);
    size_t begin = self->texts.len;
    if (!self->to.digits)
        trm_put_bytes(&self->texts, text.data, text.len);
    else if (!put_decimal(&self->texts, text, self->to.scale))
        return false;
    out->len = self->texts.len - begin;
    return true;
}

static bool cast_to_real(const trm_type_cast *self, double *out, const trm_column *column, size_t row)
{
    char room[TEXT_BYTES];
    bool is_exact = true;
    if (column->type == TRM_COLUMN_F64) {
        *out = column->f64[row];
    } else if (column->type == TRM_COLUMN_I64) {
        *out = (double)column->i64[row];
        is_exact = *out < 0x1p63 && (int64_t)*out == column->i64[row];
    } else if (column->type == TRM_COLUMN_U64) {
        *out = (double)column->u64[row];
        is_exact = *out < 0x1p64 && (uint64_t)*out == column->u64[row];
    } else {
        trm_string text = text_of(self, room, column, row);
        uint64_t word;
        if (!cast_number(&word, TRM_COLUMN_F64, 0, text))
            return false;
        memcpy(out, &word, sizeof word);
    }
    if (!self->is_declared)
        return is_exact;
    if (self->to.bits == 32 && isfinite(*out) && isinf((float)*out))
        return false;
    if (self->to.bits == 32)
        *out = shortest_of((float)*out);
    *out += 0.0;
    return true;
}

static bool cast_to_word(const trm_type_cast *self, uint64_t *out, const trm_column *column, size_t row)
{
    char room[TEXT_BYTES];
    if (column->type == TRM_COLUMN_TEXT)
        return cast_number(out, self->to.type, self->to.scale, column->text[row]);
    return trm_cell_parse(out, self->to.type, self->to.scale, text_of(self, room, column, row));
}

static bool is_null(const trm_type_cast *self, trm_string text)
{
    if (!trm_field_is_null(&(trm_field){.data = text.data, .len = text.len}))
        return false;
    bool keeps_nan = self->to.type == TRM_COLUMN_F64 && !self->from_text_file;
    return !keeps_nan || !trm_read_f64(text.data, text.len, &(double){0});
}

static bool is_missing(const trm_type_cast *self, const trm_column *column, size_t row)
{
    if (column->missing && column->missing[row])
        return true;
    if (column->type == TRM_COLUMN_TEXT)
        return is_null(self, column->text[row]);
    return self->in_array && column->type == TRM_COLUMN_F64 && isnan(column->f64[row]);
}

/* The short way for a column of plain numbers. Returns false if it does not apply. */
static bool cast_plain(const trm_type_cast *self, void *values, bool *missing, const trm_column *column,
                       size_t rows)
{
    trm_column read;
    bool wants_doubles = self->to.type == TRM_COLUMN_F64 && self->to.bits == 64;
    if (!self->from_text_file ||
        !(wants_doubles || self->to.type == TRM_COLUMN_I64 || self->to.type == TRM_COLUMN_DECIMAL))
        return false;
    memset(missing, false, rows);
    if (!trm_plain_numbers_read(&read, values, missing, column->text, rows,
                                trm_text_vectors_best() >= TRM_VECTORS_AVX2))
        return false;
    if (!wants_doubles)
        return read.type != TRM_COLUMN_F64 && read.scale == self->to.scale;
    const double one = (double)trm_powers_of_ten[read.scale];
    for (size_t row = 0; row < rows; row++) {
        double number = read.type == TRM_COLUMN_F64 ? read.f64[row] + 0.0 : (double)read.i64[row] / one;
        memcpy((double *)values + row, missing[row] ? &(double){NAN} : &number, sizeof number);
    }
    return true;
}

/* Returns the first row that fails, or `rows`. `values` are zeroed. */
static size_t cast_rows(trm_type_cast *self, void *values, bool *missing, const trm_column *column,
                        size_t rows)
{
    for (size_t row = 0; row < rows; row++) {
        bool is_done = missing[row] = is_missing(self, column, row);
        if (is_done && self->to.type == TRM_COLUMN_F64)
            ((double *)values)[row] = NAN;
        if (is_done)
            continue;
        if (self->to.type == TRM_COLUMN_TEXT)
            is_done = cast_to_text(self, (trm_string *)values + row, column, row);
        else if (self->to.type == TRM_COLUMN_F64)
            is_done = cast_to_real(self, (double *)values + row, column, row);
        else
            is_done = cast_to_word(self, (uint64_t *)values + row, column, row);
        if (!is_done)
            return row;
    }
    return rows;
}

static bool has_leading_zero(trm_field cell)
{
    size_t digits = 0;
    while (digits < cell.len && isdigit((unsigned char)cell.data[digits]))
        digits++;
    return digits == cell.len && digits > 1 && *cell.data == '0';
}

static void keep_example(char out[TRM_CAST_EXAMPLE_BYTES], trm_string text)
{
    snprintf(out, TRM_CAST_EXAMPLE_BYTES, "%.*s", (int)text.len, text.data);
}

static void find_losses_of_text(trm_type_cast *self, const trm_string *cells, size_t rows)
{
    for (size_t row = 0; row < rows; row++) {
        trm_string cell = cells[row];
        if (cell.len < 2 || (cell.len <= DBL_DIG && *cell.data > '0'))
            continue;
        trm_field bare = trm_cell_bare((trm_field){.data = cell.data, .len = cell.len});
        cell = (trm_string){bare.data, bare.len};
        if (!*self->zero_led && has_leading_zero(bare))
            keep_example(self->zero_led, cell);
        if (!*self->rounded && self->to.type == TRM_COLUMN_F64 && trm_cell_is_too_long_for_double(cell))
            keep_example(self->rounded, cell);
    }
}

static void find_losses_of_integers(trm_type_cast *self, const trm_column *column, size_t rows)
{
    for (size_t row = 0; row < rows && !*self->rounded; row++) {
        char room[TEXT_BYTES];
        if (llabs(column->i64[row] / 2) <= 1LL << 52 &&
            (column->type != TRM_COLUMN_U64 || column->i64[row] >= 0))
            continue;
        trm_string text = text_of(self, room, column, row);
        if (!is_missing(self, column, row) && trm_cell_is_too_long_for_double(text))
            keep_example(self->rounded, text);
    }
}

static void find_losses(trm_type_cast *self, const trm_column *column, size_t rows)
{
    if (column->type == TRM_COLUMN_TEXT && !column->missing)
        find_losses_of_text(self, column->text, rows);
    for (size_t row = 0; column->type == TRM_COLUMN_TEXT && column->missing && row < rows; row++)
        find_losses_of_text(self, &column->text[row], !column->missing[row]);
    bool has_integers = column->type == TRM_COLUMN_I64 || column->type == TRM_COLUMN_U64 ||
                        (column->type == TRM_COLUMN_DECIMAL && !column->scale);
    if (has_integers && self->to.type == TRM_COLUMN_F64 && !column->units) /* an identifier has no unit */
        find_losses_of_integers(self, column, rows);
}

void trm_type_cast_warn(trm_type_cast *self, trm_task *user, const char *column, bool is_directory)
{
    if (*self->rounded)
        trm_warning(user,
                    "integers such as %s in column '%.80s' were rounded to doubles: if they are identifiers, "
                    "give it the type int64 or text [note]",
                    self->rounded, column);
    if (*self->zero_led && !is_directory)
        trm_warning(user,
                    "cells such as %s in column '%.80s' lose their leading zeros: if they are codes, give it "
                    "the type text [note]",
                    self->zero_led, column);
    *self->rounded = *self->zero_led = 0;
}

static bool keeps_values(const trm_type_cast *self, const trm_column *column)
{
    if (column->type != self->to.type)
        return false;
    if (column->type == TRM_COLUMN_TEXT)
        return !self->to.digits;
    return column->type == TRM_COLUMN_F64 ? !self->is_declared : column->scale == self->to.scale;
}

static trm_status refuse(const trm_type_cast *self, const trm_column *column, size_t row, const char *path,
                         trm_err *err)
{
    char room[TEXT_BYTES], type[TRM_TYPE_NAME_BYTES];
    trm_string text = text_of(self, room, column, row);
    if (self->to.type >= TRM_COLUMN_DATE && column->units && strstr(column->units, " since "))
        return trm_err_set(
            err, TRM_ETEXT,
            "'%.80s' of input '%s' has no dates, because its unit '%.100s' or its calendar is not "
            "understood: give it one such as 'days since 1950-01-01 00:00:00 -06:00'",
            column->name, path, column->units);
    return trm_err_set(
        err, TRM_ETEXT,
        "'%.80s' is read as %s, which cannot hold \"%.*s\" of input '%s': give it a wider type "
        "with --column-types",
        column->name, trm_column_type_name(type, &self->to), text.len < 80 ? (int)text.len : 80, text.data,
        path);
}

trm_status trm_type_cast_apply(trm_type_cast *self, trm_column *column, size_t rows, const char *path,
                               trm_err *err)
{
    if (column->type == TRM_COLUMN_LIST || keeps_values(self, column))
        return TRM_OK;
    if (self->to.type >= TRM_COLUMN_DATE && self->to.type != TRM_COLUMN_UTC)
        trm_date_part_doubt_zone(self->to.type == TRM_COLUMN_DATE ? TRM_DATE_DAY : TRM_DATE_HOUR, column,
                                 rows, path);
    bool is_text = self->to.type == TRM_COLUMN_TEXT;
    size_t bytes = (rows + 1) * (is_text ? sizeof(trm_string) : sizeof(uint64_t));
    trm_writer_reset(&self->values);
    trm_writer_reset(&self->texts);
    trm_string *values = (void *)trm_writer_extend(&self->values, bytes + rows);
    if (!values)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of input '%s'", path);
    bool *missing = (bool *)values + bytes;
    self->failed_row = rows;
    if (!cast_plain(self, values, missing, column, rows))
        self->failed_row = cast_rows(self, memset(values, 0, bytes), missing, column, rows);
    if (self->failed_row < rows)
        return refuse(self, column, self->failed_row, path, err);
    if (self->is_declared && trm_is_number_type(&self->to))
        find_losses(self, column, rows);
    if (!trm_writer_extend(&self->texts, TRM_PAD_BYTES))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of input '%s'", path);
    const char *at = (const char *)self->texts.data;
    for (size_t row = 0; is_text && row < rows; at += values[row++].len)
        values[row].data = at;
    column->type = self->to.type;
    column->scale = is_text ? 0 : self->to.scale;
    column->text = values;
    column->missing = memchr(missing, true, rows) ? missing : NULL;
    return TRM_OK;
}

void trm_type_cast_close(trm_type_cast *self)
{
    trm_writer_close(&self->values);
    trm_writer_close(&self->texts);
}
