#include "config.h"

#include "cells.h"

#include "jobs/model/tables/civil_dates.h"

#include <assert.h>
#include <math.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

trm_column_type cell_column_type(const cell_type *type, const cell_rules *rules)
{
    if (cell_is_text(type))
        return TRM_COLUMN_TEXT;
    if (rules->packed || type->kind == CELL_FLOAT)
        return TRM_COLUMN_F64;
    if (type->kind == CELL_BOOL)
        return TRM_COLUMN_BOOL;
    if (type->kind == CELL_SECONDS)
        return TRM_COLUMN_TIMESTAMP;
    if (type->kind == CELL_DAYS || type->kind == CELL_MONTHS)
        return TRM_COLUMN_DATE;
    if (type->kind == CELL_UNSIGNED && type->bytes == 8)
        return TRM_COLUMN_U64;
    return TRM_COLUMN_I64;
}

/* ---- Numbers: loops without branches, which the compiler vectorises ---------------------------------- */

LOOPS void swap_bytes(void *cells, size_t count, size_t bytes)
{
    uint16_t *two = cells;
    uint32_t *four = cells;
    uint64_t *eight = cells;
    if (bytes == 2)
        for (size_t i = 0; i < count; i++)
            two[i] = __builtin_bswap16(two[i]);
    if (bytes == 4)
        for (size_t i = 0; i < count; i++)
            four[i] = __builtin_bswap32(four[i]);
    if (bytes == 8)
        for (size_t i = 0; i < count; i++)
            eight[i] = __builtin_bswap64(eight[i]);
}

/* With a conditional, gcc would widen first and then choose among twice as many vectors. */
LOOPS float hide_f32(float value, bool is_missing)
{
    union {
        float number;
        uint32_t bits;
    } cell = {value}, nan = {NAN};
    cell.bits ^= (cell.bits ^ nan.bits) & -(uint32_t)is_missing;
    return cell.number;
}

LOOPS double hide_f64(double value, bool is_missing)
{
    return is_missing ? NAN : value;
}

/* These loops return the number of values that are no fill, but out of range. */
#define DEFINE_WIDEN_FLOATS(name, type, hide)                                                                \
    LOOPS size_t name(const cell_rules *rules, const type *restrict in, size_t count, double *restrict out)  \
    {                                                                                                        \
        type fill = rules->fills ? (type)rules->fill[0].f : NAN;                                             \
        for (size_t i = 0; i < count; i++)                                                                   \
            out[i] = hide(in[i], in[i] == fill);                                                             \
        for (size_t f = 1; f < rules->fills; f++) {                                                          \
            double other = rules->fill[f].f;                                                                 \
            for (size_t i = 0; i < count; i++)                                                               \
                out[i] = out[i] == other ? NAN : out[i];                                                     \
        }                                                                                                    \
        return keep_range(out, count, (type)rules->low.f, (type)rules->high.f);                              \
    }

#define DEFINE_WIDEN_INTEGERS(name, type)                                                                    \
    LOOPS size_t name(const cell_rules *rules, const type *restrict in, size_t count, void *restrict out,    \
                      uint8_t *restrict missing)                                                             \
    {                                                                                                        \
        type low = (type)rules->low.u, high = (type)rules->high.u;                                           \
        uint16_t removed = 0;                                                                                \
        for (size_t i = 0; i < count; i++)                                                                   \
            missing[i] = (in[i] < low) | (in[i] > high);                                                     \
        if (rules->has_range)                                                                                \
            for (size_t i = 0; i < count; i++)                                                               \
                removed += missing[i];                                                                       \
        for (size_t f = 0; f < rules->fills; f++) {                                                          \
            type fill = (type)rules->fill[f].u;                                                              \
            if (fill >= low && fill <= high)                                                                 \
                for (size_t i = 0; i < count; i++)                                                           \
                    missing[i] |= in[i] == fill;                                                             \
            else if (removed)                                                                                \
                for (size_t i = 0; i < count; i++)                                                           \
                    removed -= in[i] == fill;                                                                \
        }                                                                                                    \
        if (rules->packed)                                                                                   \
            for (size_t i = 0; i < count; i++)                                                               \
                ((double *)out)[i] = (double)in[i] + (missing[i] ? NAN : 0);                                 \
        else                                                                                                 \
            for (size_t i = 0; i < count; i++)                                                               \
                ((int64_t *)out)[i] = (int64_t)(in[i] & (type)(missing[i] - 1));                             \
        return removed;                                                                                      \
    }
static_assert(TRM_BATCH_ROWS_MAX <= UINT16_MAX, "16 bits count the cells of a batch");

LOOPS size_t keep_range(double *values, size_t count, double low, double high)
{
    size_t removed = 0;
    if (low == -INFINITY && high == INFINITY)
        return 0;
    for (size_t i = 0; i < count; i++)
        removed += (values[i] < low) | (values[i] > high);
    if (!removed)
        return 0;
    for (size_t i = 0; i < count; i++)
        values[i] = ((values[i] < low) | (values[i] > high)) ? NAN : values[i];
    return removed;
}

DEFINE_WIDEN_FLOATS(widen_f32, float, hide_f32)
DEFINE_WIDEN_FLOATS(widen_f64, double, hide_f64)
DEFINE_WIDEN_INTEGERS(widen_i8, int8_t)
DEFINE_WIDEN_INTEGERS(widen_i16, int16_t)
DEFINE_WIDEN_INTEGERS(widen_i32, int32_t)
DEFINE_WIDEN_INTEGERS(widen_i64, int64_t)
DEFINE_WIDEN_INTEGERS(widen_u8, uint8_t)
DEFINE_WIDEN_INTEGERS(widen_u16, uint16_t)
DEFINE_WIDEN_INTEGERS(widen_u32, uint32_t)
DEFINE_WIDEN_INTEGERS(widen_u64, uint64_t)

LOOPS size_t widen_f16(const cell_rules *rules, const uint16_t *in, size_t count, double *out)
{
    static float single[TRM_BATCH_ROWS_MAX];
    for (size_t i = 0; i < count; i++) {
        uint32_t bits = (uint32_t)(in[i] & 0x8000) << 16 | (uint32_t)(in[i] & 0x7fff) << 13;
        if ((in[i] & 0x7c00) == 0x7c00)
            bits |= 0x7f800000;
        float value;
        memcpy(&value, &bits, sizeof value);
        single[i] = value * 0x1p112f; /* the difference between the exponents' biases */
    }
    return widen_f32(rules, single, count, out);
}

LOOPS size_t unpack(const cell_rules *rules, double *values, size_t count)
{
    double scale = rules->scale, offset = rules->offset;
    for (size_t i = 0; i < count; i++)
        values[i] = values[i] * scale + offset;
    return keep_range(values, count, rules->unpacked_low, rules->unpacked_high);
}

LOOPS size_t widen(const cell_type *type, const cell_rules *rules, void *cells, size_t count,
                   const cell_values *room)
{
    uint8_t *missing = (uint8_t *)room->missing;
    size_t removed;
    bool is_float = type->kind == CELL_FLOAT, is_unsigned = type->kind == CELL_UNSIGNED;
    if (type->swapped)
        swap_bytes(cells, count, type->bytes);
    if (is_float && type->bytes == 2)
        removed = widen_f16(rules, cells, count, room->value);
    else if (is_float && type->bytes == 4)
        removed = widen_f32(rules, cells, count, room->value);
    else if (is_float)
        removed = widen_f64(rules, cells, count, room->value);
    else if (is_unsigned && type->bytes == 1)
        removed = widen_u8(rules, cells, count, room->value, missing);
    else if (is_unsigned && type->bytes == 2)
        removed = widen_u16(rules, cells, count, room->value, missing);
    else if (is_unsigned && type->bytes == 4)
        removed = widen_u32(rules, cells, count, room->value, missing);
    else if (is_unsigned)
        removed = widen_u64(rules, cells, count, room->value, missing);
    else if (type->bytes == 1)
        removed = widen_i8(rules, cells, count, room->value, missing);
    else if (type->bytes == 2)
        removed = widen_i16(rules, cells, count, room->value, missing);
    else if (type->bytes == 4)
        removed = widen_i32(rules, cells, count, room->value, missing);
    else
        removed = widen_i64(rules, cells, count, room->value, missing);
    if (rules->packed)
        removed += unpack(rules, room->value, count);
    return removed;
}

WIDE_VECTORS static size_t widen_wide(const cell_type *type, const cell_rules *rules, void *cells,
                                      size_t count, const cell_values *room)
{
    return widen(type, rules, cells, count, room);
}

/* ---- Times and text ---------------------------------------------------------------------------------- */

/* Returns the first day of a month; both count from 1970. */
static int64_t first_day(int64_t month)
{
    int64_t years = trm_take_whole(&month, 12);
    return trm_civil_days(1970 + years, month + 1, 1);
}

static const char *scale_times(const cell_type *type, int64_t *times, const bool *missing, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ckd_mul(&times[i], times[i], type->factor))
            return "a time that is out of range";
        if (type->kind != CELL_SECONDS && times[i] != (int32_t)times[i])
            return "a date that is out of range";
        if (type->kind == CELL_MONTHS && !missing[i])
            times[i] = first_day((int32_t)times[i]);
    }
    return NULL;
}

/* Converts a cell from UTF-32 to UTF-8 in place: no character grows. */
static bool recode(const cell_type *type, void *cell, size_t *len)
{
    static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
    const uint32_t *in = cell;
    uint8_t *out = cell;
    if (type->swapped)
        swap_bytes(cell, type->bytes / 4, 4);
    for (size_t i = 0; i < type->bytes / 4; i++) {
        uint32_t code = in[i];
        if (code > 0x10ffff)
            return false;
        unsigned more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
        *out++ = (uint8_t)(lead[more] | code >> 6 * more);
        while (more--)
            *out++ = 0x80 | (code >> 6 * more & 0x3f);
    }
    *len = (size_t)(out - (uint8_t *)cell);
    return true;
}

void cells_release(const cell_type *type, void *cells, uint64_t count)
{
    char **strings = cells;
    for (uint64_t i = 0; strings && type->kind == CELL_POINTER && i < count; i++) {
        free(strings[i]);
        strings[i] = NULL;
    }
}

/* The fill value of NetCDF's characters is one of them. */
static bool is_fill(const cell_type *type, const char *fill, const char *text, size_t len)
{
    size_t fill_len = strlen(fill);
    if (fill_len == 1 && type->kind == CELL_TERMINATED && len == type->bytes)
        return *text == *fill && !memcmp(text, text + 1, len - 1);
    return len == fill_len && !memcmp(text, fill, len);
}

static const char *convert_text(const cell_type *type, const char *fill, char *cell, size_t count,
                                trm_string *out)
{
    for (size_t i = 0; i < count; i++, cell += type->bytes) {
        const char *text = cell;
        size_t len = type->bytes;
        if (type->kind == CELL_POINTER) {
            memcpy(&text, cell, sizeof text);
            if (!text)
                text = "";
            len = strlen(text);
        }
        if (type->kind == CELL_TERMINATED)
            len = strnlen(text, len);
        if (type->kind == CELL_UTF32 && !recode(type, cell, &len))
            return "text that is not Unicode";
        while (len && (!text[len - 1] || (type->kind == CELL_SPACED && text[len - 1] == ' ')))
            len--;
        if (fill && is_fill(type, fill, text, len))
            len = 0;
        out[i] = (trm_string){text, len};
    }
    return NULL;
}

const char *cells_convert(const cell_type *type, const cell_rules *rules, void *cells, size_t count,
                          const cell_values *room, trm_column *out)
{
    assert(count <= TRM_BATCH_ROWS_MAX);
    out->i64 = room->value;
    out->missing = NULL;
    if (cell_is_text(type))
        return convert_text(type, rules->text_fill, cells, count, room->value);
    if (type->kind == CELL_BOOL) {
        int64_t *truth = room->value;
        for (size_t i = 0; i < count; i++)
            truth[i] = ((const uint8_t *)cells)[i] != 0;
        return NULL;
    }
    if (HAS_WIDE_VECTORS())
        out->out_of_range += widen_wide(type, rules, cells, count, room);
    else
        out->out_of_range += widen(type, rules, cells, count, room);
    if (cell_column_type(type, rules) != TRM_COLUMN_F64 && memchr(room->missing, true, count))
        out->missing = room->missing;
    if (!cell_is_number(type))
        return scale_times(type, room->value, room->missing, count);
    return NULL;
}

bool cell_make_missing(const cell_type *type, const cell_rules *rules, void *out)
{
    if (cell_is_text(type)) {
        memset(out, 0, type->bytes);
        return true;
    }
    if (type->kind == CELL_FLOAT) {
        memset(out, 0xff, type->bytes); /* a NaN of any size and byte order */
        return true;
    }
    if (!rules->fills)
        return false;
    bool big_endian = type->swapped != HOST_IS_BIG_ENDIAN;
    for (size_t i = 0; i < type->bytes; i++)
        ((uint8_t *)out)[big_endian ? type->bytes - 1 - i : i] = (uint8_t)(rules->fill[0].u >> 8 * i);
    return true;
}
