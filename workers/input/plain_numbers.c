/* See plain_numbers.h. */
#include "workers/input/plain_numbers.h"

#include "workers/input/value_text.h"

#include <math.h>

#define DIGITS_MAX 18u
#define EXACT_MAX ((uint64_t)1 << 53)

typedef struct scaled {
    uint64_t digits;
    unsigned scale;
    bool negative;
} scaled;

static inline bool read_scaled(scaled *out, trm_string text)
{
    if (text.len - 1 >= DIGITS_MAX)
        return false;
    const char *end = text.data + text.len, *first = text.data + (*text.data == '-'), *at = first;
    uint64_t digits = 0;
    for (unsigned digit; at < end && (digit = (unsigned)(*at - '0')) <= 9; at++)
        digits = digits * 10 + digit;
    if (at == first)
        return false;
    at += at < end && *at == '.';
    out->scale = (unsigned)(end - at);
    for (unsigned digit; at < end && (digit = (unsigned)(*at - '0')) <= 9; at++)
        digits = digits * 10 + digit;
    out->digits = digits;
    out->negative = first > text.data;
    return at == end && (digits || !out->negative); /* only a double has -0 */
}

static bool note_missing(trm_column *out, bool *missing, const trm_string *text, size_t row, size_t rows)
{
    if (!trm_field_is_null(&(trm_field){.data = text[row].data, .len = text[row].len}))
        return false;
    if (!out->missing)
        out->missing = memset(missing, 0, rows);
    missing[row] = true;
    return true;
}

static inline bool scale_up(uint64_t *size, unsigned by)
{
    return !__builtin_mul_overflow(*size, (uint64_t)trm_powers_of_ten[by], size) && *size < EXACT_MAX;
}

static bool read_decimals(trm_column *out, int64_t *values, bool *missing, const trm_string *text,
                          size_t rows)
{
    unsigned scale = 0;
    uint64_t largest = 0;
    for (size_t i = 0; i < rows; i++) {
        scaled number;
        if (!read_scaled(&number, text[i])) {
            values[i] = 0;
            if (note_missing(out, missing, text, i, rows))
                continue;
            return false;
        }
        if (number.scale > scale) {
            if (!scale_up(&largest, number.scale - scale))
                return false;
            for (size_t before = 0; before < i; before++)
                values[before] *= trm_powers_of_ten[number.scale - scale];
            scale = number.scale;
        }
        if (scale && !scale_up(&number.digits, scale - number.scale))
            return false;
        if (number.digits > largest)
            largest = number.digits;
        values[i] = number.negative ? -(int64_t)number.digits : (int64_t)number.digits;
    }
    out->type = scale ? TRM_COLUMN_DECIMAL : TRM_COLUMN_I64;
    out->scale = scale;
    return true;
}

static bool read_doubles(trm_column *out, double *values, bool *missing, const trm_string *text, size_t rows)
{
    for (size_t i = 0; i < rows; i++) {
        values[i] = NAN;
        trm_read_f64(text[i].data, text[i].len, &values[i]);
        if (isnan(values[i]) && !note_missing(out, missing, text, i, rows))
            return false;
        if (fabs(values[i]) >= 0x1p53 && fabs(values[i]) <= 0x1p64)
            return false;
    }
    out->type = TRM_COLUMN_F64;
    out->scale = 0;
    return true;
}

bool trm_plain_numbers_read(trm_column *out, void *values, bool *missing, const trm_string *text, size_t rows)
{
    out->i64 = values;
    out->missing = NULL;
    return read_decimals(out, values, missing, text, rows) || read_doubles(out, values, missing, text, rows);
}
