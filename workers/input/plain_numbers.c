/* See plain_numbers.h. */
#include "workers/input/plain_numbers.h"

#include "jobs/model/numbers/decimal_digits.h"
#include "workers/input/short_numbers.h"

#include <math.h>
#include <stdckdint.h>
#include <stdlib.h>

#define DIGITS_MAX 18u
#define EXACT_MAX ((uint64_t)1 << 53)

/* Sets *sign to 1 for a negative number, else to 0. */
static inline bool read_scaled(trm_digits *out, uint64_t *sign, trm_string text)
{
    if (text.len - 1 >= DIGITS_MAX)
        return false;
    *sign = *text.data == '-';
    *out = trm_digits_read(text.data + *sign, text.len - *sign);
    return out->is_valid && text.data[*sign] != '.' && out->value >= *sign; /* only a double has -0 */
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
    return !ckd_mul(size, *size, (uint64_t)trm_powers_of_ten[by]) && *size < EXACT_MAX;
}

static bool scale_all_up(int64_t *values, size_t count, unsigned by)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t size = (uint64_t)llabs(values[i]);
        if (!scale_up(&size, by))
            return false;
        values[i] *= trm_powers_of_ten[by];
    }
    return true;
}

/* Raises out->scale, and the values before the row, if it has more decimals. */
static inline bool read_decimal(trm_column *out, int64_t *values, bool *missing, const trm_string *text,
                                size_t row, size_t rows)
{
    trm_digits number;
    uint64_t sign;
    if (!read_scaled(&number, &sign, text[row])) {
        values[row] = 0;
        return note_missing(out, missing, text, row, rows);
    }
    unsigned scale = number.scale;
    if (scale > out->scale) {
        if (!scale_all_up(values, row, scale - out->scale))
            return false;
        out->scale = scale;
    }
    if (out->scale && !scale_up(&number.value, out->scale - scale))
        return false;
    values[row] = (int64_t)((number.value ^ (0 - sign)) + sign);
    return true;
}

static bool read_decimals(trm_column *out, int64_t *values, bool *missing, const trm_string *text,
                          size_t rows, bool uses_vectors)
{
    out->scale = 0;
    for (size_t row = 0, singly = TRM_SHORT_NUMBERS_STEP / 2; row < rows;) {
        size_t read = 0;
        if (uses_vectors)
            read = trm_short_numbers_read(values + row, text + row, rows - row, out->scale);
        row += read;
        singly = read ? TRM_SHORT_NUMBERS_STEP : 2 * singly; /* a column of long numbers is seldom tried */
        for (size_t end = row + singly; row < end && row < rows; row++)
            if (!read_decimal(out, values, missing, text, row, rows))
                return false;
    }
    out->type = out->scale ? TRM_COLUMN_DECIMAL : TRM_COLUMN_I64;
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

bool trm_plain_numbers_read(trm_column *out, void *values, bool *missing, const trm_string *text, size_t rows,
                            bool uses_vectors)
{
    out->i64 = values;
    out->missing = NULL;
    return read_decimals(out, values, missing, text, rows, uses_vectors) ||
           read_doubles(out, values, missing, text, rows);
}
