/* See value_text.h. */
#include "config.h"

#include "workers/input/value_text.h"

#include "runtime/base/decimal.h"

#include <math.h>

#define DAY_S 86400

const int64_t trm_powers_of_ten[19] = {1,
                                       10,
                                       100,
                                       1000,
                                       10000,
                                       100000,
                                       1000000,
                                       10000000,
                                       100000000,
                                       1000000000,
                                       10000000000,
                                       100000000000,
                                       1000000000000,
                                       10000000000000,
                                       100000000000000,
                                       1000000000000000,
                                       10000000000000000,
                                       100000000000000000,
                                       1000000000000000000};

/* ---- Values. Each function returns the end of what it wrote. ------------------------------------------- */

static inline char *put_digits(char *to, uint64_t value, unsigned count)
{
    for (unsigned i = count; i-- > 0; value /= 10)
        to[i] = (char)('0' + value % 10);
    return to + count;
}

static inline uint64_t put_sign(char **to, int64_t value)
{
    **to = '-';
    *to += value < 0;
    return value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
}

static inline char *put_integer(char *to, int64_t value)
{
    uint64_t size = put_sign(&to, value);
    return to + trm_decimal_u64(size, to);
}

static char *put_decimal(char *to, int64_t value, unsigned scale)
{
    uint64_t size = put_sign(&to, value), one = (uint64_t)trm_powers_of_ten[scale];
    to += trm_decimal_u64(size / one, to);
    if (scale)
        *to++ = '.';
    return put_digits(to, size % one, scale);
}

/* Divides, rounding down, and leaves the remainder in *value. */
static inline int64_t take_whole(int64_t *value, int64_t unit)
{
    int64_t whole = *value / unit;
    *value %= unit;
    if (*value >= 0)
        return whole;
    *value += unit;
    return whole - 1;
}

/* Counts eras of 400 years, and years from March, so that a leap day is the last (Hinnant, "chrono-Compatible
 * Low-Level Date Algorithms"). */
static char *put_date(char *to, int64_t days)
{
    const uint32_t era_days = 146097;
    int64_t era = take_whole(&days, era_days);
    uint32_t day = (uint32_t)days + 719468; /* from 1 March of the year 0 to 1970 */
    era += day / era_days;
    day %= era_days;
    uint32_t years = (day - day / 1460 + day / 36524 - day / (era_days - 1)) / 365;
    day -= 365 * years + years / 4 - years / 100;
    uint32_t months = (5 * day + 2) / 153;
    uint64_t year = put_sign(&to, era * 400 + years + (months >= 10));
    if (year > 9999)
        to += trm_decimal_u64(year / 10000, to);
    uint64_t packed =
        year % 10000 * 10000 + (uint64_t)((months + 2) % 12 + 1) * 100 + day - (153 * months + 2) / 5 + 1;
    uint64_t digits = trm_decimal_eight(packed) | 0x3030303030303030u;
    trm_store_u32(to, (uint32_t)digits);
    trm_store_u32(to + 4, (uint32_t)(digits >> 32) << 8 | '-');
    trm_store_u32(to + 7, (uint32_t)(digits >> 48) << 8 | '-');
    return to + 10;
}

static char *put_clock(char *to, uint64_t seconds, uint64_t fraction, unsigned scale)
{
    if (seconds / 3600 < 10)
        *to++ = '0';
    to += trm_decimal_u64(seconds / 3600, to);
    *to++ = ':';
    to = put_digits(to, seconds / 60 % 60, 2);
    *to++ = ':';
    to = put_digits(to, seconds % 60, 2);
    if (!fraction)
        return to;
    for (; fraction % 10 == 0; fraction /= 10)
        scale--;
    *to++ = '.';
    return put_digits(to, fraction, scale);
}

static char *put_time(char *to, int64_t value, unsigned scale)
{
    uint64_t size = put_sign(&to, value), one = (uint64_t)trm_powers_of_ten[scale];
    return put_clock(to, size / one, size % one, scale);
}

static char *put_timestamp(char *to, int64_t value, unsigned scale)
{
    int64_t seconds = take_whole(&value, trm_powers_of_ten[scale]);
    to = put_date(to, take_whole(&seconds, DAY_S));
    *to++ = ' ';
    return put_clock(to, (uint64_t)seconds, (uint64_t)value, scale);
}

static inline char *put_word(char *to, const char *word)
{
    return mempcpy(to, word, strlen(word));
}

__attribute__((always_inline)) static inline char *put_value(char *to, const trm_column *column, size_t row,
                                                             bool in_array)
{
    if (column->missing && column->missing[row])
        return to;
    switch (column->type) {
    case TRM_COLUMN_U64:
        return to + trm_decimal_u64(column->u64[row], to);
    case TRM_COLUMN_F64:
        if (isnan(column->f64[row]))
            return put_word(to, in_array ? "" : "nan");
        return to + trm_write_f64(to, column->f64[row]);
    case TRM_COLUMN_DECIMAL:
        return put_decimal(to, column->i64[row], column->scale);
    case TRM_COLUMN_BOOL:
        return put_word(to, column->i64[row] ? "true" : "false");
    case TRM_COLUMN_DATE:
        return put_date(to, column->i64[row]);
    case TRM_COLUMN_TIME:
        return put_time(to, column->i64[row], column->scale);
    case TRM_COLUMN_TIMESTAMP:
        return put_timestamp(to, column->i64[row], column->scale);
    case TRM_COLUMN_UTC: /* not Z, which sorts after a point */
        return put_word(put_timestamp(to, column->i64[row], column->scale), "+00:00");
    default:
        return put_integer(to, column->i64[row]);
    }
}

size_t trm_value_text(char out[TRM_VALUE_TEXT_BYTES], const trm_column *column, size_t row, bool in_array)
{
    return (size_t)(put_value(out, column, row, in_array) - out);
}

/* ---- Rows ---------------------------------------------------------------------------------------------- */

/* Returns a word that is not 0 if one of the 8 bytes is the separator, a quote, or at most CR. */
static inline uint64_t suspects(uint64_t bytes, char separator)
{
    const uint64_t ones = 0x0101010101010101u;
    uint64_t separators = bytes ^ ((uint8_t)separator * ones), quotes = bytes ^ ('"' * ones);
    return (((separators - ones) & ~separators) | ((quotes - ones) & ~quotes) |
            ((bytes - ('\r' + 1) * ones) & ~bytes)) &
           0x80 * ones;
}

/* Copies by words, without reading beyond the text. Returns 0 if it certainly needs no quotes. */
static inline uint64_t copy_text(char *to, trm_string text, char separator)
{
    uint64_t found = 0, word = UINT64_MAX;
    if (text.len >= 8) {
        for (size_t at = 0; at + 8 < text.len; at += 8) {
            word = trm_load_u64(text.data + at);
            trm_store_u64(to + at, word);
            found |= suspects(word, separator);
        }
        word = trm_load_u64(text.data + text.len - 8);
        trm_store_u64(to + text.len - 8, word);
    } else if (text.len >= 4) {
        word = trm_load_u32(text.data) | (uint64_t)trm_load_u32(text.data + text.len - 4) << 32;
        trm_store_u32(to, (uint32_t)word);
        trm_store_u32(to + text.len - 4, (uint32_t)(word >> 32));
    } else {
        for (size_t at = 0; at < text.len; at++) {
            to[at] = text.data[at];
            word = word << 8 | (uint8_t)to[at];
        }
    }
    return found | suspects(word, separator);
}

static bool quote(trm_row_text *self)
{
    trm_dialect_join((trm_dialect){self->separator, true}, self->fields.field, self->fields.count,
                     &self->quoted);
    self->len = self->quoted.len;
    if (!trm_writer_extend(&self->quoted, TRM_PAD_BYTES + 1))
        return false;
    self->line = (char *)self->quoted.data;
    self->fields.quoted = memchr(self->line, '"', self->len);
    return true;
}

bool trm_row_text_write(trm_row_text *self, const trm_column *column, const uint32_t *shown, size_t count,
                        size_t row)
{
    const char separator = self->separator;
    size_t most = (count + 1) * TRM_VALUE_TEXT_BYTES + TRM_PAD_BYTES;
    for (size_t i = 0; i < count; i++)
        if (column[shown[i]].type == TRM_COLUMN_TEXT)
            most += column[shown[i]].text[row].len;
    if (most > self->plain.capacity) {
        trm_writer_reset(&self->plain);
        if (!trm_writer_extend(&self->plain, most))
            return false;
    }
    char *const line = (char *)self->plain.data, *to = line;
    trm_field *const field = self->fields.field;
    uint64_t doubt = separator != ',' && separator != '\t' && separator != ';'; /* it may occur in a number */
    for (size_t i = 0; i < count; i++) {
        const uint32_t number = shown[i];
        char *begin = to;
        if (column[number].type == TRM_COLUMN_TEXT) {
            trm_string text = column[number].text[row];
            doubt |= copy_text(to, text, separator);
            to += text.len;
        } else {
            to = put_value(to, &column[number], row, self->in_array);
        }
        field[number].data = begin;
        field[number].len = (size_t)(to - begin);
        *to++ = separator;
    }
    self->line = line;
    self->len = (size_t)(to - line) - (count > 0);
    self->fields.quoted = false;
    line[self->len] = 0;
    if (count == self->fields.count && (doubt || (uint8_t)*line <= ' '))
        return quote(self);
    return true;
}

void trm_row_text_close(trm_row_text *self)
{
    trm_splitter_close(&self->fields);
    trm_writer_close(&self->plain);
    trm_writer_close(&self->quoted);
}
