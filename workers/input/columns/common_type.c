/* See common_type.h. */
#include "workers/input/columns/common_type.h"

#include "jobs/model/numbers/decimal_digits.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define DIGITS_MAX 38u /* most readers of Parquet take no more */

static const trm_stored_column doubles = {.type = TRM_COLUMN_F64, .bits = 64};

trm_stored_column trm_stored_type_of(const trm_column *column, bool in_array)
{
    trm_stored_column type = {.type = column->type, .bits = 64};
    const char *named = trm_attribute(column->attributes, "type");
    if (named && !in_array && trm_column_type_parse(&type, named, strlen(named)))
        return type;
    if (column->type == TRM_COLUMN_TEXT)
        return (trm_stored_column){0};
    if (column->type == TRM_COLUMN_DECIMAL)
        return (trm_stored_column){.type = column->type, .scale = column->scale, .digits = 18};
    if (column->type == TRM_COLUMN_BOOL)
        type.bits = 1;
    if (column->type == TRM_COLUMN_DATE)
        type.bits = 32;
    if (column->type > TRM_COLUMN_DATE)
        type.scale = column->scale > 6 ? 9 : 6;
    return type;
}

bool trm_is_same_type(const trm_stored_column *one, const trm_stored_column *other)
{
    return one->type == other->type && one->scale == other->scale && one->bits == other->bits &&
           one->digits == other->digits && one->spelling == other->spelling;
}

bool trm_is_number_type(const trm_stored_column *type)
{
    return type->digits || (type->type != TRM_COLUMN_TEXT && type->type <= TRM_COLUMN_I64);
}

static uint32_t digits_before_point(const trm_stored_column *exact)
{
    if (exact->digits)
        return exact->digits - exact->scale;
    return (exact->bits - (exact->type == TRM_COLUMN_I64)) * 3 / 10 + 1;
}

static uint32_t bits_with_sign(const trm_stored_column *integer)
{
    return integer->bits << (integer->type == TRM_COLUMN_U64);
}

static trm_stored_column common_number(const trm_stored_column *one, const trm_stored_column *other)
{
    if (one->type == TRM_COLUMN_F64 || other->type == TRM_COLUMN_F64)
        return doubles;
    uint32_t bits = MAX(bits_with_sign(one), bits_with_sign(other));
    if (!one->digits && !other->digits && bits <= 64)
        return (trm_stored_column){.type = TRM_COLUMN_I64, .bits = bits};
    uint32_t scale = MAX(one->scale, other->scale);
    uint32_t digits = scale + MAX(digits_before_point(one), digits_before_point(other));
    digits = MIN(digits, MAX(DIGITS_MAX, MAX(one->digits, other->digits)));
    char name[TRM_TYPE_NAME_BYTES];
    trm_stored_column decimal = doubles;
    trm_column_type_parse(&decimal, name,
                          (size_t)snprintf(name, sizeof name, "decimal(%u,%u)", digits, scale));
    return decimal;
}

static bool is_string(const trm_stored_column *type)
{
    return type->type == TRM_COLUMN_TEXT && !type->digits;
}

bool trm_type_widen(trm_stored_column *self, const trm_stored_column *other)
{
    if (trm_is_same_type(self, other) ||
        (self->type == TRM_COLUMN_TIMESTAMP && other->type == TRM_COLUMN_DATE))
        return true;
    if (self->type == TRM_COLUMN_DATE && other->type == TRM_COLUMN_TIMESTAMP) {
        *self = *other;
    } else if (is_string(self) && is_string(other)) {
        bool has_bytes = self->spelling == TRM_SPELLS_BYTES || other->spelling == TRM_SPELLS_BYTES;
        self->spelling = has_bytes ? TRM_SPELLS_BYTES : TRM_SPELLS_UTF8;
    } else if (self->type == other->type && self->bits) {
        self->bits = MAX(self->bits, other->bits);
        self->scale = MAX(self->scale, other->scale);
    } else if (trm_is_number_type(self) && trm_is_number_type(other)) {
        *self = common_number(self, other);
    } else {
        return false;
    }
    return true;
}

size_t trm_find_wide_integer(const trm_stored_column *type, const uint64_t *values, size_t rows)
{
    uint64_t below = 0, span; /* the values run from -below to span - below */
    if (type->type == TRM_COLUMN_DECIMAL) {
        below = (uint64_t)trm_powers_of_ten[type->digits] - 1;
        span = 2 * below;
    } else {
        span = (1ull << type->bits) - 1;
        if (type->type != TRM_COLUMN_U64 && type->type != TRM_COLUMN_BOOL)
            below = span / 2 + 1;
    }
    size_t row = 0;
    while (row < rows && values[row] + below <= span)
        row++;
    return row;
}
