/* See value_text.h. */
#include "config.h"

#include "workers/input/typed/value_text.h"

#include "runtime/base/decimal.h"
#include "workers/input/field_copy.h"
#include "jobs/model/tables/civil_dates.h"

#include <math.h>
#include <stdckdint.h>

#define DAY_S 86400
#define RECENT_DAYS 8192u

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

static char *put_date(char *to, int64_t days)
{
    trm_date date = trm_civil_date(days);
    uint64_t year = put_sign(&to, date.year);
    if (year > 9999)
        to += trm_decimal_u64(year / 10000, to);
    uint64_t packed = year % 10000 * 10000 + (uint64_t)(date.month * 100 + date.day);
    uint64_t digits = trm_decimal_eight(packed) | 0x3030303030303030u;
    trm_store_u32(to, (uint32_t)digits);
    trm_store_u32(to + 4, (uint32_t)(digits >> 32) << 8 | '-');
    trm_store_u32(to + 7, (uint32_t)(digits >> 48) << 8 | '-');
    return to + 10;
}

/* A table has few different days. */
static inline char *put_recent_date(char *to, int64_t days)
{
    static struct written {
        char text[11];
        uint8_t len;
        int32_t days;
    } recent[RECENT_DAYS];
    struct written *slot = &recent[(uint64_t)days % RECENT_DAYS];
    if (slot->days == days && slot->len) {
        memcpy(to, slot, sizeof *slot);
        return to + slot->len;
    }
    char *end = put_date(to, days);
    if (end <= to + sizeof slot->text) {
        slot->len = (uint8_t)(end - to);
        slot->days = (int32_t)days;
        memcpy(slot->text, to, slot->len);
    }
    return end;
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
    int64_t seconds = trm_take_whole(&value, trm_powers_of_ten[scale]);
    to = put_recent_date(to, trm_take_whole(&seconds, DAY_S));
    *to++ = ' ';
    return put_clock(to, (uint64_t)seconds, (uint64_t)value, scale);
}

static inline char *put_word(char *to, const char *word)
{
    return mempcpy(to, word, strlen(word));
}

static char *put_value(char *to, const trm_column *column, size_t row, bool in_array)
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
        return put_recent_date(to, column->i64[row]);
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

/* Returns false, without a row, if the texts need more than `spare` bytes. Sets fields.quoted if the row may
 * need quotes. */
static inline bool write_plain(trm_row_text *self, const trm_column *columns, const uint32_t *shown,
                               size_t count, size_t row, size_t spare)
{
    const char separator = self->separator;
    char *const line = (char *)self->plain.data, *to = line;
    trm_field *const fields = self->fields.field;
    uint64_t doubt = separator != ','; /* another one may occur in a number */
    for (const uint32_t *end = shown + count; shown < end; shown++) {
        const trm_column *column = &columns[*shown];
        trm_field *field = &fields[*shown];
        size_t len;
        if (column->type == TRM_COLUMN_I64 && !column->missing && column->i64[row] >= 0) {
            len = trm_decimal_u64(column->u64[row], to);
        } else if (column->type == TRM_COLUMN_TEXT) {
            trm_string text = trm_text_or_mark(column, row, self->marks_empty);
            len = text.len;
            if (ckd_sub(&spare, spare, len))
                return false;
            doubt |= trm_field_copy(to, text, separator);
        } else {
            len = trm_value_text(to, column, row, self->in_array);
        }
        field->data = to;
        field->len = len;
        to[len] = separator;
        to += len + 1;
    }
    to -= count > 0;
    *to = 0;
    self->line = line;
    self->len = (size_t)(to - line);
    self->fields.quoted = count == self->fields.count && (doubt || (uint8_t)*line <= ' ');
    return true;
}

bool trm_row_text_write(trm_row_text *self, const trm_column *column, const uint32_t *shown, size_t count,
                        size_t row)
{
    const size_t least = (count + 1) * TRM_VALUE_TEXT_BYTES + TRM_PAD_BYTES;
    trm_writer *plain = &self->plain;
    while (plain->capacity < least ||
           !write_plain(self, column, shown, count, row, plain->capacity - least)) {
        trm_writer_reset(plain);
        if (!trm_writer_extend(plain, plain->capacity + least))
            return false;
    }
    return !self->fields.quoted || quote(self);
}

void trm_row_text_close(trm_row_text *self)
{
    trm_splitter_close(&self->fields);
    trm_writer_close(&self->plain);
    trm_writer_close(&self->quoted);
}
