/* See time_cast.h. */
#include "workers/input/columns/time_cast.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdio.h>

#define SECOND_NS 1e9L

trm_time_scale trm_time_scale_of(const trm_column *column)
{
    trm_time_scale self = {0};
    char since[2 * TRM_UNITS_BYTES];
    if (!column->units || strlen(column->units) >= sizeof self.units || column->type == TRM_COLUMN_TEXT ||
        column->type > TRM_COLUMN_I64)
        return self;
    const char *calendar = trm_attribute(column->attributes, "calendar");
    snprintf(self.units, sizeof self.units, "%s", column->units);
    snprintf(self.calendar, sizeof self.calendar, "%s", calendar ? calendar : "standard");
    snprintf(since, sizeof since, "%s since 1970-01-01", self.units);
    if (trm_time_units_parse(&self.parsed, self.units, trm_calendar_named(calendar)))
        self.kind = TRM_INSTANT;
    else if (trm_time_units_parse(&self.parsed, since, TRM_CALENDAR_STANDARD))
        self.kind = TRM_DURATION;
    return self;
}

trm_time_scale trm_time_scale_of_timestamps(void)
{
    static const char *const proleptic[] = {"calendar", "proleptic_gregorian", NULL};
    return trm_time_scale_of(&(trm_column){
        .type = TRM_COLUMN_I64, .units = "milliseconds since 1970-01-01", .attributes = proleptic});
}

trm_column trm_axis_as_column(const trm_axis *axis)
{
    return (trm_column){.name = axis->name,
                        .type = TRM_COLUMN_F64,
                        .f64 = axis->at,
                        .units = axis->has_coordinates ? axis->units : NULL,
                        .attributes = axis->attributes,
                        .is_float32 = axis->is_float32};
}

bool trm_is_same_scale(const trm_time_scale *one, const trm_time_scale *other)
{
    return one->kind == other->kind && trm_calendars_agree(one->parsed.calendar, other->parsed.calendar) &&
           one->parsed.unit_ns == other->parsed.unit_ns && one->parsed.origin_s == other->parsed.origin_s;
}

void trm_time_scale_widen(trm_time_scale *self, const trm_time_scale *other)
{
    static const int days_in_400_years[TRM_CALENDAR_UNKNOWN] = {
        [TRM_CALENDAR_STANDARD] = 146097, [TRM_CALENDAR_PROLEPTIC] = 146097,
        [TRM_CALENDAR_JULIAN] = 146100,   [TRM_CALENDAR_365_DAYS] = 146000,
        [TRM_CALENDAR_366_DAYS] = 146400, [TRM_CALENDAR_360_DAYS] = 144000};
    assert(other->kind);
    int more = days_in_400_years[other->parsed.calendar] - days_in_400_years[self->parsed.calendar];
    if (!self->kind || more > 0 || (more == 0 && other->parsed.unit_ns < self->parsed.unit_ns))
        *self = *other;
}

/* An hour is no exact fraction of a day. Returns the roundest time that the stored number can stand for. */
static long double undo_rounding(long double ns, bool is_float32)
{
    static const long double steps[] = {3600e9L, 60e9L, 1e9L, 1e6L, 1e3L};
    long double error = fabsl(ns) * (is_float32 ? FLT_EPSILON / 2 : DBL_EPSILON);
    if (rintl(ns / SECOND_NS) * SECOND_NS == ns)
        return ns;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        if (fabsl(rintl(ns / steps[i]) * steps[i] - ns) <= error)
            return rintl(ns / steps[i]) * steps[i];
    return ns;
}

static long double value_at(const trm_column *column, size_t row)
{
    if (column->type == TRM_COLUMN_F64)
        return column->f64[row];
    return column->type == TRM_COLUMN_U64 ? (long double)column->u64[row] : (long double)column->i64[row];
}

/* Between calendars a time keeps its date. Returns false if `to` lacks that. */
static bool move_origin(long double *ns, const trm_time_units *from, const trm_time_units *to)
{
    trm_date date;
    long double midnight_s[] = {-from->origin_s, -to->origin_s};
    if (!trm_calendars_agree(from->calendar, to->calendar) && isfinite(*ns)) {
        if (!trm_time_date(&date, (double)(*ns / from->unit_ns), from))
            return false;
        trm_time_since_origin(&midnight_s[0], date, from);
        if (!trm_time_since_origin(&midnight_s[1], date, to))
            return false;
    }
    *ns += (midnight_s[1] - midnight_s[0]) * SECOND_NS;
    return true;
}

static bool keeps_integers(const trm_time_units *from, const trm_time_units *to)
{
    return trm_calendars_agree(from->calendar, to->calendar) && fmod(from->unit_ns, to->unit_ns) == 0 &&
           fmodl((from->origin_s - to->origin_s) * SECOND_NS, to->unit_ns) == 0;
}

trm_status trm_time_cast(trm_column *column, trm_writer *memory, size_t rows, const trm_time_scale *to,
                         const char *path, trm_err *err)
{
    const trm_time_scale from = trm_time_scale_of(column);
    assert(from.kind && from.kind == to->kind);
    bool is_whole = column->type != TRM_COLUMN_F64 && keeps_integers(&from.parsed, &to->parsed);
    trm_writer_reset(memory);
    union {
        int64_t whole;
        double real;
    } *out = (void *)trm_writer_extend(memory, (rows + 1) * sizeof *out);
    if (!out)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the times of input '%s'", path);
    long double before = NAN, time = NAN; /* the times of an array repeat */
    for (size_t row = 0; row < rows; row++) {
        bool is_missing = column->missing && column->missing[row];
        if (!is_missing && value_at(column, row) != before) {
            before = value_at(column, row);
            time = before * from.parsed.unit_ns;
            if (column->type == TRM_COLUMN_F64)
                time = undo_rounding(time, column->is_float32);
            bool exists = move_origin(&time, &from.parsed, &to->parsed);
            time /= to->parsed.unit_ns;
            if (!exists || (is_whole && fabsl(time) >= 0x1p63L))
                return trm_err_set(
                    err, TRM_ETEXT,
                    "'%.80s' of input '%s' has the time %.15Lg %s (%s calendar), which does not "
                    "exist in %s (%s calendar): leave it out with --where",
                    column->name, path, before, from.units, from.calendar, to->units, to->calendar);
        }
        if (is_whole)
            out[row].whole = is_missing ? 0 : llrintl(time);
        else
            out[row].real = is_missing ? NAN : (double)time;
    }
    column->type = is_whole ? TRM_COLUMN_I64 : TRM_COLUMN_F64;
    column->i64 = &out->whole;
    column->is_float32 = false;
    return TRM_OK;
}
