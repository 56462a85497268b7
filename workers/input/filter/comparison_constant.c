/* trm_comparison_prepare of comparison.h: reads the constant in the type of its column. */
#include "workers/input/filter/comparison.h"

#include "jobs/model/numbers/decimal_digits.h"
#include "workers/input/dates/dating.h"

#include <math.h>
#include <strings.h>

#define BEYOND_64_BITS 0x1p70
#define HALF_MS_NS 500000

/* The functions that return text return NULL, or what the column holds and needs. */
#define NEEDS_NUMBER "numbers: give one such as 10 or -2.5"
#define NEEDS_DATE "dates: give one such as 2000-01-31 or 2000-01-31T06:30"
#define NEEDS_DAY "dates of a calendar without that day: give another, such as the first of the next month"

static bool is_word(trm_field text, const char *word, size_t len)
{
    return text.len == len && strncasecmp(text.data, word, len) == 0;
}

static bool read_double(trm_comparison *self)
{
    trm_field text = self->where->constant;
    if (!trm_read_f64(text.data, text.len, &self->low) || isnan(self->low))
        return false;
    self->high = self->low;
    return isinf(self->low) || trm_numeral_read(&self->numeral, text);
}

static const char *take_integer(trm_comparison *self, unsigned scale)
{
    if (trm_numeral_read(&self->numeral, self->where->constant))
        trm_numeral_round(&self->numeral, &self->least, &self->most, scale);
    else if (read_double(self))
        self->least = self->most = (trm_i128)copysign(BEYOND_64_BITS, self->low);
    else
        return NEEDS_NUMBER;
    return NULL;
}

static const char *take_double(trm_comparison *self, bool is_float32)
{
    if (!read_double(self))
        return NEEDS_NUMBER;
    float rounded = (float)self->low;
    if (is_float32 && isfinite(rounded) && rounded != 0) {
        self->low = fmin(self->low, rounded);
        self->high = fmax(self->high, rounded);
    }
    return NULL;
}

static void take_quotient(trm_comparison *self, trm_i128 value, trm_i128 unit)
{
    self->least = value / unit + (value % unit > 0);
    self->most = value / unit - (value % unit < 0);
}

/* Returns the nanoseconds from the midnight of the constant's date to the constant, or to `days` later. A day
 * may have 23 or 25 hours. */
static int64_t clock_after(const trm_comparison *self, int days, bool in_utc)
{
    trm_moment moment = self->moment;
    moment.clock_ns += days * TRM_DAY_NS;
    return trm_moment_in_zone(moment, in_utc, self->zone).clock_ns;
}

static const char *take_cf_time(trm_comparison *self, const trm_time_units *units)
{
    long double seconds;
    if (!trm_time_since_origin(&seconds, self->moment.date, units))
        return NEEDS_DAY;
    long double midnight_ns = roundl(seconds * TRM_SECOND_NS);
    long double ns = midnight_ns + (long double)clock_after(self, 0, true);
    long double slack_ns = units->unit_ns >= TRM_SECOND_NS ? HALF_MS_NS : 0;
    take_quotient(self, (trm_i128)ns, (trm_i128)units->unit_ns);
    self->low = (double)((ns - slack_ns) / units->unit_ns);
    self->high = (double)((ns + slack_ns) / units->unit_ns);
    self->is_by_date = true;
    if (!self->is_whole_day)
        return NULL;
    long double end_ns = midnight_ns + (long double)clock_after(self, 1, true);
    self->most = (trm_i128)ceill(end_ns / units->unit_ns) - 1;
    self->high = nextafter((double)((end_ns - slack_ns) / units->unit_ns), -INFINITY);
    return NULL;
}

/* As 2000 or 20000131 do. */
static bool looks_like_date(trm_field text)
{
    uint64_t number;
    return (text.len == 4 || text.len == 8) && trm_read_u64(text.data, text.len, &number);
}

static const char *take_number(trm_comparison *self, const trm_column *column)
{
    trm_time_units units;
    bool is_time = trm_column_time_units(&units, column);
    if (column->type == TRM_COLUMN_F64)
        self->how = TRM_COMPARE_DOUBLES;
    if (trm_moment_read(&self->moment, self->where->constant)) {
        if (is_time)
            return take_cf_time(self, &units);
        return "numbers without units such as 'days since 2000-01-01' in a known calendar: give a number";
    }
    if (is_time && looks_like_date(self->where->constant))
        return "dates: give one such as 2000-01-31, compare its .year, or add .0 to a number in its units";
    const char *wrong =
        column->type == TRM_COLUMN_F64 ? take_double(self, column->is_float32) : take_integer(self, 0);
    return wrong && is_time ? NEEDS_DATE : wrong;
}

static void take_ns(trm_comparison *self, trm_i128 ns)
{
    if (self->type == TRM_COLUMN_DATE)
        take_quotient(self, ns, TRM_DAY_NS);
    else if (self->scale <= 9)
        take_quotient(self, ns, trm_powers_of_ten[9 - self->scale]);
    else
        self->least = self->most = ns * trm_powers_of_ten[self->scale - 9];
}

static const char *take_date(trm_comparison *self)
{
    int64_t days;
    if (!trm_moment_read(&self->moment, self->where->constant))
        return NEEDS_DATE;
    if (!trm_days_since_1970(&days, self->moment.date))
        return NEEDS_DAY;
    const bool in_utc = self->type == TRM_COLUMN_UTC;
    const trm_i128 midnight_ns = (trm_i128)days * TRM_DAY_NS;
    take_ns(self, midnight_ns + clock_after(self, 0, in_utc));
    if (!self->is_whole_day || self->type == TRM_COLUMN_DATE)
        return NULL;
    const trm_i128 least = self->least;
    take_ns(self, midnight_ns + clock_after(self, 1, in_utc));
    self->most = self->least - 1;
    self->least = least;
    return NULL;
}

static const char *take_time_of_day(trm_comparison *self)
{
    int64_t ns;
    if (!trm_time_of_day_read(&ns, self->where->constant))
        return "times of day: give one such as 06:30 or 06:30:15";
    take_ns(self, ns);
    return NULL;
}

static const char *take_truth(trm_comparison *self)
{
    trm_field text = self->where->constant;
    self->least = self->most = is_word(text, "true", 4) || is_word(text, "1", 1);
    if (self->least || is_word(text, "false", 5) || is_word(text, "0", 1))
        return NULL;
    return "booleans: give true or false";
}

static const char *take_part(trm_comparison *self)
{
    self->how = TRM_COMPARE_PARTS;
    self->is_by_date = true;
    if (self->part != TRM_DATE_SEASON)
        return take_integer(self, 0) ? "whole numbers: give one such as 1 for January" : NULL;
    for (int season = 0; season < TRM_SEASONS; season++) {
        trm_string name = trm_date_part_text(self->part, season);
        self->least = self->most = season;
        if (is_word(self->where->constant, name.data, name.len))
            return NULL;
    }
    return "seasons: give DJF, MAM, JJA or SON";
}

static bool take_date_for_text(trm_comparison *self)
{
    trm_field text = self->where->constant;
    bool is_date = trm_comparison_takes_date(self, text) && trm_moment_read(&self->moment, text);
    for (int in_utc = 0; is_date && in_utc < 2; in_utc++) {
        self->for_text[in_utc] = trm_moment_in(self->moment, in_utc);
        is_date = trm_moment_settle(&self->for_text[in_utc]);
    }
    return is_date;
}

static const char *take_text(trm_comparison *self, const trm_column *column)
{
    const trm_where *where = self->where;
    self->has_decimals = trm_column_holds(column, "numbers");
    if (self->has_decimals) {
        self->how = TRM_COMPARE_NUMERALS;
        return take_double(self, false);
    }
    self->how = TRM_COMPARE_BYTES;
    if (where->is_quoted)
        return NULL;
    if (take_date_for_text(self))
        self->how = TRM_COMPARE_DATES;
    else if ((self->is_untyped || trm_where_orders(where)) && read_double(self))
        self->how = TRM_COMPARE_NUMERALS;
    else if (self->is_untyped)
        self->how = TRM_COMPARE_WORDS;
    return NULL;
}

static const char *take_constant(trm_comparison *self, const trm_column *column)
{
    self->how = TRM_COMPARE_INTEGERS;
    if (self->part)
        return take_part(self);
    switch (column->type) {
    case TRM_COLUMN_TEXT:
        return take_text(self, column);
    case TRM_COLUMN_U64:
    case TRM_COLUMN_I64:
    case TRM_COLUMN_F64:
        return take_number(self, column);
    case TRM_COLUMN_DECIMAL:
        return take_integer(self, column->scale);
    case TRM_COLUMN_BOOL:
        return take_truth(self);
    case TRM_COLUMN_TIME:
        return take_time_of_day(self);
    default:
        return take_date(self);
    }
}

trm_status trm_comparison_prepare(trm_comparison *self, const trm_column *column, trm_err *err)
{
    const trm_where *where = self->where;
    self->type = column->type;
    self->scale = column->scale;
    self->how = TRM_COMPARE_NOTHING;
    if (trm_column_holds(column, "nothing"))
        return TRM_OK;
    self->is_whole_day = self->in_array && where->constant.len == strlen("2000-01-31");
    if (trm_column_zone(&self->zone, column, self->path, err) != TRM_OK)
        return TRM_ETEXT;
    const char *wrong = take_constant(self, column);
    if (wrong)
        return trm_err_set(err, TRM_ETEXT, "--where '%.*s': '%.*s' of input '%s' holds %s",
                           (int)where->text.len, where->text.data, (int)where->column.len, where->column.data,
                           self->path, wrong);
    return self->part ? trm_part_reader_init(&self->parts, self->part, column, self->path, err) : TRM_OK;
}
