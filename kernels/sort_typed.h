/* Encodes the values of a typed column in the order that sort_key.h gives their text.
 *
 *     number    a big-endian word; after the word 0 a byte tells null, NaN and the least number apart */
#ifndef TRM_KERNELS_SORT_TYPED_H
#define TRM_KERNELS_SORT_TYPED_H

#include "sort_key.h"

#include <math.h>

static inline bool is_null_at(const trm_column *column, size_t row)
{
    return column->missing && column->missing[row];
}

static inline bool is_nan_at(const trm_column *column, size_t row)
{
    return column->type == TRM_COLUMN_F64 && isnan(column->f64[row]) && !is_null_at(column, row);
}

/* fastparquet stores durations as times of day, so hours may be negative or have more than two digits.
 * Returns the seconds of such a time, and 0 for any other text. */
static inline int64_t far_seconds_of(const char *time, size_t len)
{
    const char *colon = memchr(time, ':', len);
    size_t sign = len && *time == '-';
    int64_t hours;
    if (!colon || colon == time + 2 || time + len < colon + strlen(":00:00"))
        return 0;
    if (!trm_read_i64(time + sign, (size_t)(colon - time) - sign, &hours))
        return 0;
    int64_t minutes = hours * 60 + (colon[1] - '0') * 10LL + colon[2] - '0';
    int64_t seconds = minutes * 60 + (colon[4] - '0') * 10LL + colon[5] - '0';
    return sign ? -seconds - 1 : seconds;
}

/* Goes before the text of a typed date or time. */
static inline void put_far_year(buffer *key, const char *date, size_t len)
{
    int64_t year = far_year_of(date, len);
    if (!year)
        year = far_seconds_of(date, len);
    if (!year)
        return;
    *extend(key, 1) = year < 0 ? '0' - 1 : '9' + 1;
    put_word(key, (uint64_t)year);
}

/* The column is not text. With `null_is_zero`, null sorts as an empty field does in `sort -n`. */
static inline void put_typed(buffer *key, const trm_column *column, size_t row, bool null_is_zero)
{
    bool is_null = is_null_at(column, row), is_nan = is_nan_at(column, row);
    bool has_number = !is_nan && (!is_null || null_is_zero);
    uint64_t word = is_null ? 0 : column->u64[row];
    if (column->type == TRM_COLUMN_F64 && word & WORD_ZERO)
        word = 0 - word; /* -0 equals 0 */
    else if (column->type != TRM_COLUMN_U64)
        word ^= WORD_ZERO;
    put_word(key, has_number ? word : 0);
    if (!has_number || !word)
        *extend(key, 1) = (char)(2 * has_number + is_nan);
}

#endif
