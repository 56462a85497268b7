/* See group_decimals.h. */
#include "group_decimals.h"

#define EXTREME_MAX 0x1p107 /* below it, the rest fits an extreme's state */

uint32_t decimal_scale_of(const trm_column *column)
{
    const char *type = trm_attribute(column->attributes, "type");
    if (column->type == TRM_COLUMN_DECIMAL)
        return column->scale;
    if (column->type != TRM_COLUMN_TEXT || !type || strncmp(type, "decimal(", strlen("decimal(")) != 0 ||
        !strchr(type, ','))
        return NO_DECIMAL;
    unsigned long scale = strtoul(strchr(type, ',') + 1, NULL, 10);
    return scale <= PLACES_MAX ? (uint32_t)scale : NO_DECIMAL;
}

/* Returns false unless the text is a plain number of whole units, with up to 37 digits. */
static bool read_units(wide *out, trm_field text, uint32_t places)
{
    const wide most = (wide)1000000000000000000 * 1000000000000000000;
    const char *at = text.data + (*text.data == '-'), *end = text.data + text.len;
    wide units = 0;
    bool in_fraction = false;
    if (at == end)
        return false;
    while (at < end || places) {
        int digit = at < end ? *at++ - '0' : 0;
        if (digit == '.' - '0' && !in_fraction) {
            in_fraction = true;
        } else if (digit < 0 || digit > 9 || units >= most || (!places && digit)) {
            return false;
        } else if (places) {
            units = units * 10 + digit;
            places -= in_fraction;
        }
        in_fraction |= at == end;
    }
    *out = *text.data == '-' ? -units : units;
    return true;
}

static void warn_of_rounding(trm_task *task, const trm_column *column)
{
    trm_warning(task,
                "'%s' has numbers with too many digits to be exact, which were rounded to doubles [note]",
                column->name);
}

static void add_extreme(trm_task *task, uint64_t *state, const aggregate *to, const total *one,
                        const trm_column *column)
{
    exact number = exact_of(one->millionths);
    if (one->others != 0)
        trm_refuse_input(task,
                         "'%s' has the value %g, which the decimals of the output cannot hold: read it as "
                         "a double with --column-types, or write CSV",
                         column->name, one->others);
    if (fabs(number.nearest) >= EXTREME_MAX) {
        char text[SUM_BYTES];
        trm_refuse_input(task,
                         "'%s' has the value %.*s, too many digits for an exact min or max: write CSV, which "
                         "has it rounded",
                         column->name, (int)decimal_write(text, one->millionths, to->places), text);
    }
    fold_extreme_number(state, number, to->what == MIN);
}

/* Returns false if the value is missing. */
static bool read_cell(trm_task *task, total *out, const aggregate *to, const trm_column *column, size_t row)
{
    trm_field cell = trm_batch_field(task, column, row);
    if (trm_field_is_null(&cell))
        return false;
    if (!read_units(&out->millionths, cell, to->places)) {
        out->others = trm_field_f64(task, &cell);
        if (column->type != TRM_COLUMN_F64)
            warn_of_rounding(task, column);
    }
    return true;
}

size_t decimals_add(trm_task *task, const aggregate *to, const slice *rows, const trm_column *column)
{
    bool is_narrow = column->type == TRM_COLUMN_DECIMAL && to->places - column->scale <= 18;
    int64_t factor = is_narrow ? (int64_t)power_of_ten(to->places - column->scale) : 0;
    size_t missing = 0;
    for (size_t i = 0, row = rows->first; i < rows->count; i++, row++) {
        uint64_t *state = rows->values + rows->at[i] + to->at;
        total one = {0};
        if (is_narrow)
            one.millionths = (wide)column->i64[row] * factor;
        if ((column->missing && column->missing[row]) ||
            !(is_narrow || read_cell(task, &one, to, column, row))) {
            missing++;
        } else if (is_extreme(to->what)) {
            add_extreme(task, state, to, &one, column);
        } else {
            fold_units((total *)state, &one, to->places);
            if (to->what == MEAN)
                state[TOTAL_WORDS]++;
        }
    }
    return missing;
}

double decimal_mean(total all, double count, uint32_t places)
{
    for (; places > PLACES_MIN && all.millionths % 10 == 0; places--)
        all.millionths /= 10;
    return mean_of(&all, count, (double)power_of_ten(places));
}

size_t decimal_write(char out[SUM_BYTES], wide units, uint32_t places)
{
    char digits[SUM_BYTES], *end = digits + sizeof digits, *first = end, *point = end - places;
    size_t len = units < 0;
    __extension__ unsigned __int128 size = len ? -(unsigned __int128)units : (unsigned __int128)units;
    for (; size > UINT64_MAX; size /= 10)
        *--first = (char)('0' + size % 10);
    for (uint64_t rest = (uint64_t)size; rest || first >= point; rest /= 10)
        *--first = (char)('0' + rest % 10);
    while (end > point && end[-1] == '0')
        end--;
    for (*out = '-'; first < end; out[len++] = *first++)
        if (first == point)
            out[len++] = '.';
    return len;
}
