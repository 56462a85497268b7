/* Some rows of a column as the numbers that read_exact would give for their text, whatever its type. */
#ifndef TRM_KERNELS_EXACT_COLUMN_H
#define TRM_KERNELS_EXACT_COLUMN_H

#include "field_values.h"

#include <math.h>

#define ROUNDER 0x1.8p52 /* adding it leaves a number below 2^51 in the low bits, as an integer */
#define ROUNDER_BITS 0x4338000000000000u

__extension__ typedef __int128 wide __attribute__((aligned(8)));
typedef double two_doubles __attribute__((vector_size(16), aligned(8), may_alias));
typedef uint64_t two_words __attribute__((vector_size(16), aligned(8), may_alias));

typedef struct exact_column {
    const double *nearest; /* NaN: missing */
    bool has_rests;        /* if not, all are 0 and `rest` is not set */
    double converted[TRM_BATCH_ROWS_MAX];
    int64_t rest[TRM_BATCH_ROWS_MAX];
} exact_column;

/* Like trm_column_numbers, but dates, times and truth values are text, as in a CSV file. */
static inline const trm_column *plain_numbers(trm_task *task, const trm_column *column)
{
    return column->type <= TRM_COLUMN_DECIMAL ? trm_column_numbers(task, column) : NULL;
}

/* Whether an `exact` tells a plain number from all others of its length. */
static inline bool has_few_digits(trm_string text)
{
    const char *at = text.data, *end = at + text.len, *point = memchr(at, '.', text.len);
    while (at < end && *at <= '0') /* also the sign and the point */
        at++;
    while (point && end > point && end[-1] <= '0')
        end--;
    if (!point || end == point)
        return end - at <= 19;
    return end - at - (at < point) <= 15;
}

/* Decimals of more than 18 digits come as text. */
static inline void warn_of_long_decimals(trm_task *task, const trm_column *column, size_t rows)
{
    if (column->type != TRM_COLUMN_TEXT || !trm_attribute(column->attributes, "content"))
        return;
    size_t row = 0;
    while (row < rows && has_few_digits(column->text[row]))
        row++;
    if (row < rows)
        trm_warning(task,
                    "'%s' has decimals such as %.*s, which were rounded to doubles: sort orders them exactly "
                    "[note]",
                    column->name, (int)column->text[row].len, column->text[row].data);
}

/* The integer that stands for 1. */
static inline int64_t unit_of(const trm_column *numbers)
{
    int64_t unit = 1;
    for (uint32_t i = 0; numbers->type == TRM_COLUMN_DECIMAL && i < numbers->scale; i++)
        unit *= 10;
    return unit;
}

static inline exact exact_at(const exact_column *self, size_t i)
{
    return (exact){self->nearest[i], self->has_rests ? self->rest[i] : 0};
}

/* Returns false unless all integers are below 2^51 in size. */
static inline bool convert_small(double *out, const trm_column *numbers, size_t first, size_t count)
{
    const uint64_t *in = numbers->u64 + first, half = 1ull << 51;
    double unit = (double)unit_of(numbers);
    two_words shifted = {in[count - 1] + half, 0}, signs = {in[count - 1], 0};
    for (size_t i = 0; i + 1 < count; i += 2) {
        two_words two = *(const two_words *)(in + i);
        two_doubles converted = (two_doubles)(two + ROUNDER_BITS) - ROUNDER;
        shifted |= two + half;
        signs |= two;
        if (unit > 1)
            converted /= unit;
        *(two_doubles *)(out + i) = converted;
    }
    out[count - 1] = (double)(int64_t)in[count - 1] / unit;
    if (numbers->type == TRM_COLUMN_U64 && (signs[0] | signs[1]) >= half)
        return false;
    return (shifted[0] | shifted[1]) < 2 * half;
}

static inline exact convert_one(trm_task *task, const trm_column *column, const trm_column *numbers,
                                size_t row)
{
    exact number = {NAN, 0};
    if (numbers->type == TRM_COLUMN_DECIMAL) { /* a division would round twice */
        trm_field field = trm_batch_field(task, column, row);
        read_exact(task, &field, &number);
        return number;
    }
    wide whole = numbers->type == TRM_COLUMN_U64 ? (wide)numbers->u64[row] : (wide)numbers->i64[row];
    number.nearest = (double)whole;
    number.rest = (int64_t)(whole - (wide)number.nearest);
    return number;
}

/* Takes `count` rows, at least one, from `first` on. `numbers` is plain_numbers of the batch's `column`. */
static inline void exact_column_take(exact_column *self, trm_task *task, const trm_column *column,
                                     const trm_column *numbers, size_t first, size_t count)
{
    self->has_rests = false;
    if (numbers->type == TRM_COLUMN_F64) {
        self->nearest = numbers->f64 + first;
        return;
    }
    self->nearest = self->converted;
    self->has_rests = !convert_small(self->converted, numbers, first, count);
    if (self->has_rests && column->type == TRM_COLUMN_DECIMAL && column->scale)
        trm_warning(task, "'%s' has decimals of more than 15 digits, which were rounded to doubles [note]",
                    column->name);
    for (size_t i = 0; self->has_rests && i < count; i++) {
        exact number = convert_one(task, column, numbers, first + i);
        self->converted[i] = number.nearest;
        self->rest[i] = number.rest;
    }
    for (size_t i = 0; numbers->missing && i < count; i++)
        if (numbers->missing[first + i])
            self->converted[i] = NAN;
}

#endif
