/* See date_parts.h. */
#include "workers/input/filter/date_parts.h"

#include "workers/input/dates/dating.h"
#include "workers/input/table_cells.h"
#include "jobs/model/tables/civil_dates.h"
#include "workers/input/typed/value_text.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>

#define DAY_S 86400
#define SPELLED_MIN (-1) /* a time zone or a shift may move a year of four digits by one */
#define SPELLED_MAX 10000

trm_date_part trm_date_part_take(trm_field *name)
{
    for (trm_date_part part = TRM_DATE_YEAR; part <= TRM_DATE_SEASON; part++) {
        size_t len = strlen(trm_date_part_ending(part));
        if (name->len <= len || name->len >= TRM_DERIVED_NAME_BYTES ||
            memcmp(name->data + name->len - len, trm_date_part_ending(part), len) != 0)
            continue;
        name->len -= len;
        return part;
    }
    return TRM_DATE_WHOLE;
}

static int64_t part_of(trm_date_part part, trm_date date, int64_t clock_s)
{
    switch (part) {
    case TRM_DATE_YEAR:
        return trm_dating_shift(date).year;
    case TRM_DATE_MONTH:
        return trm_dating_shift(date).month;
    case TRM_DATE_DAY:
        return date.day;
    case TRM_DATE_HOUR:
        return clock_s / 3600;
    default:
        return date.month % 12 / 3;
    }
}

/* ---- Text ---------------------------------------------------------------------------------------------- */

bool trm_moment_settle(trm_moment *self)
{
    int64_t days, more = trm_take_whole(&self->clock_ns, TRM_DAY_NS);
    if (!more)
        return true;
    if (!trm_days_since_1970(&days, self->date))
        return false;
    self->date = trm_civil_date(days + more);
    return true;
}

static int64_t seconds_of(trm_moment moment)
{
    int64_t days = trm_civil_days(moment.date.year, moment.date.month, moment.date.day);
    return days * DAY_S + trm_take_whole(&moment.clock_ns, TRM_SECOND_NS);
}

trm_moment trm_moment_in_zone(trm_moment moment, bool in_utc, const char *zone)
{
    if ((!zone && !trm_dating_is_local()) || moment.has_zone == in_utc)
        return moment;
    if (in_utc)
        moment.clock_ns -= trm_zone_offset_of_local_s(zone, seconds_of(moment)) * TRM_SECOND_NS;
    else
        moment.clock_ns += trm_zone_offset_s(zone, seconds_of(moment)) * TRM_SECOND_NS;
    moment.has_zone = in_utc;
    return moment;
}

trm_moment trm_moment_in(trm_moment moment, bool in_utc)
{
    return trm_moment_in_zone(moment, in_utc, NULL);
}

trm_moment trm_moment_as_dated(trm_moment moment)
{
    if (!moment.has_zone)
        return moment;
    if (trm_dating_is_named())
        moment = trm_moment_in(moment, false);
    else
        moment.clock_ns += moment.offset_ns;
    moment.has_zone = false;
    return moment;
}

int64_t trm_date_part_of_text(trm_date_part part, trm_field text)
{
    trm_moment moment;
    if (!trm_moment_read(&moment, trm_cell_bare(text)))
        return trm_field_is_null(&text) ? TRM_DATE_MISSING : TRM_DATE_INVALID;
    moment = trm_moment_as_dated(moment);
    if (!trm_moment_settle(&moment))
        return TRM_DATE_INVALID;
    return part_of(part, moment.date, moment.clock_ns / TRM_SECOND_NS);
}

trm_string trm_date_part_text(trm_date_part part, int64_t value)
{
    static const char seasons[3 * TRM_SEASONS + TRM_PAD_BYTES] = "DJFMAMJJASON", nothing[TRM_PAD_BYTES];
    static struct spelled {
        char text[7];
        uint8_t len;
    } numbers[SPELLED_MAX - SPELLED_MIN + TRM_PAD_BYTES];
    if (value == TRM_DATE_MISSING)
        return (trm_string){nothing, 0};
    assert(value >= SPELLED_MIN && value <= SPELLED_MAX);
    if (part == TRM_DATE_SEASON)
        return (trm_string){seasons + 3 * value, 3};
    struct spelled *number = &numbers[value - SPELLED_MIN];
    if (!number->len)
        number->len = (uint8_t)snprintf(number->text, sizeof number->text, "%d", (int16_t)value);
    return (trm_string){number->text, number->len};
}

/* ---- Columns ------------------------------------------------------------------------------------------- */

bool trm_column_holds(const trm_column *column, const char *content)
{
    const char *own = trm_attribute(column->attributes, "content");
    return own && strcmp(own, content) == 0;
}

bool trm_column_time_units(trm_time_units *out, const trm_column *column)
{
    if (column->type == TRM_COLUMN_TEXT || column->type > TRM_COLUMN_I64 || !column->units)
        return false;
    return trm_time_units_parse(out, column->units,
                                trm_calendar_named(trm_attribute(column->attributes, "calendar")));
}

trm_status trm_part_reader_init(trm_part_reader *self, trm_date_part part, const trm_column *column,
                                const char *path, trm_err *err)
{
    assert(part != TRM_DATE_WHOLE);
    *self = (trm_part_reader){.part = part, .path = path};
    bool has_part = column->type == TRM_COLUMN_TEXT || column->type >= TRM_COLUMN_DATE;
    if (column->type == TRM_COLUMN_TIME)
        has_part = part == TRM_DATE_HOUR;
    if (has_part || trm_column_time_units(&self->units, column) || trm_column_holds(column, "nothing"))
        return trm_column_zone(&self->zone, column, path, err);
    return trm_err_set(err, TRM_ETEXT,
                       "'%.100s' of input '%s' has no %s: that needs dates, or units such as 'days since "
                       "2000-01-01' in a known calendar",
                       column->name, path, trm_date_part_ending(part));
}

bool trm_time_local_date(trm_date *out, double time, const trm_time_units *units)
{
    if (!trm_time_date(out, time, units))
        return false;
    if (!trm_dating_is_local())
        return true;
    trm_time_units local = *units;
    local.origin_s +=
        trm_dating_offset_s(trm_civil_days(out->year, out->month, out->day) * DAY_S + (int64_t)out->second);
    return trm_time_date(out, time, &local);
}

void trm_date_parts_of(int64_t out[1 + TRM_DATE_PARTS], trm_date local)
{
    for (trm_date_part part = TRM_DATE_YEAR; part <= TRM_DATE_SEASON; part++)
        out[part] = part_of(part, local, (int64_t)local.second);
}

static int64_t part_of_time(const trm_part_reader *self, double time)
{
    trm_date date;
    if (isnan(time))
        return TRM_DATE_MISSING;
    if (!trm_time_local_date(&date, time, &self->units))
        return TRM_DATE_INVALID;
    return part_of(self->part, date, (int64_t)date.second);
}

static int64_t part_of_timestamp(trm_date_part part, int64_t value, const trm_column *column,
                                 const char *zone)
{
    int64_t seconds = trm_take_whole(&value, trm_powers_of_ten[column->scale]);
    if (column->type == TRM_COLUMN_UTC)
        seconds += trm_zone_offset_s(zone, seconds);
    int64_t days = trm_take_whole(&seconds, DAY_S);
    return part_of(part, trm_civil_date(days), seconds);
}

int64_t trm_part_reader_at(const trm_part_reader *self, const trm_column *column, size_t row)
{
    if (column->missing && column->missing[row])
        return TRM_DATE_MISSING;
    switch (column->type) {
    case TRM_COLUMN_TEXT:
        return trm_date_part_of_text(
            self->part, (trm_field){.data = column->text[row].data, .len = column->text[row].len});
    case TRM_COLUMN_U64:
        return part_of_time(self, (double)column->u64[row]);
    case TRM_COLUMN_I64:
        return part_of_time(self, (double)column->i64[row]);
    case TRM_COLUMN_F64:
        return part_of_time(self, column->f64[row]);
    case TRM_COLUMN_DATE:
        return part_of(self->part, trm_civil_date(column->i64[row]), 0);
    default:
        return part_of_timestamp(self->part, column->i64[row], column, self->zone);
    }
}

trm_status trm_part_reader_refuse(const trm_part_reader *self, const trm_column *column, size_t row,
                                  trm_err *err)
{
    char digits[TRM_VALUE_TEXT_BYTES];
    trm_string text = {digits, 0};
    if (column->type == TRM_COLUMN_TEXT)
        text = column->text[row];
    else
        text.len = trm_value_text(digits, column, row, false);
    return trm_err_set(err, TRM_ETEXT,
                       "'%.100s' of input '%s' has \"%.*s\", which is no date like 2000-01-31, so it has no "
                       "%s: correct the input, or name another column",
                       column->name, self->path, text.len < 80 ? (int)text.len : 80, text.data,
                       trm_date_part_ending(self->part));
}

/* Many cells in turn have the same time. */
static bool repeats(const trm_column *column, size_t row)
{
    if (!row || column->missing || column->type == TRM_COLUMN_TEXT)
        return false;
    return memcmp(column->i64 + row, column->i64 + row - 1, sizeof(int64_t)) == 0;
}

void trm_date_part_doubt_zone(trm_date_part part, const trm_column *column, size_t rows, const char *path)
{
    const char *zone;
    trm_err ignored;
    bool is_unknown = trm_column_zone(&zone, column, path, &ignored) != TRM_OK;
    for (size_t row = 0; zone && row < rows; row++) {
        int64_t time = column->i64[row];
        if ((column->missing && column->missing[row]) || repeats(column, row))
            continue;
        if (is_unknown ||
            part_of_timestamp(part, time, column, zone) != part_of_timestamp(part, time, column, NULL)) {
            trm_dating_doubt();
            return;
        }
    }
}

trm_status trm_part_reader_fill(const trm_part_reader *self, trm_column *out, trm_writer *memory,
                                const trm_column *column, size_t rows, trm_err *err)
{
    trm_writer_reset(memory);
    void *values = trm_writer_extend(memory, rows * (sizeof(trm_string) + sizeof(bool)));
    if (!values)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the dates of input '%s'", self->path);
    bool *missing = (bool *)((trm_string *)values + rows), misses = false;
    int64_t value = 0;
    for (size_t row = 0; row < rows; row++) {
        if (!repeats(column, row))
            value = trm_part_reader_at(self, column, row);
        if (value == TRM_DATE_INVALID)
            return trm_part_reader_refuse(self, column, row, err);
        missing[row] = value == TRM_DATE_MISSING;
        misses |= missing[row];
        if (self->part == TRM_DATE_SEASON)
            ((trm_string *)values)[row] = trm_date_part_text(self->part, value);
        else
            ((int64_t *)values)[row] = missing[row] ? 0 : value;
    }
    out->text = values;
    out->missing = misses ? missing : NULL;
    return TRM_OK;
}
