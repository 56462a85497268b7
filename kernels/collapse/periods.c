#define _GNU_SOURCE
#include "periods.h"

#include <math.h>
#include <string.h>
#include <trireme_private.h>

#define PART_BITS 5u
#define REMEMBERED_STEPS 4096u
#define LEAP_YEARS_APART_MAX 8
#define HOUR_S 3600

const char *const date_part_names[DATE_PARTS] = {"year", "month", "season", "day", "hour"};

static struct {
    double time;
    uint64_t period;
} remembered[REMEMBERED_STEPS];

static date_part part_named(const char *name, size_t len)
{
    date_part part = 0;
    while (part < DATE_PARTS &&
           (strlen(date_part_names[part]) != len || memcmp(date_part_names[part], name, len) != 0))
        part++;
    return part;
}

const char *grouping_configure(grouping *self, const char *by)
{
    *self = (grouping){0};
    while (*by) {
        by += *by == '/';
        const char *end = by + strcspn(by, ","), *dot = memrchr(by, '.', (size_t)(end - by));
        date_part part = dot ? part_named(dot + 1, (size_t)(end - dot - 1)) : DATE_PARTS;
        if (part == DATE_PARTS)
            return "-p by takes time.year, time.season, time.month, time.day or time.hour: for other keys "
                   "use the job group";
        trm_string axis = {by, (size_t)(dot - by)};
        if (self->parts && (axis.len != self->axis.len || memcmp(axis.data, self->axis.data, axis.len) != 0))
            return "-p by takes parts of one axis: for several use the job group";
        if (self->has[part])
            return "-p by names a part twice: name it once";
        self->axis = axis;
        self->has[part] = true;
        self->part[self->parts++] = part;
        by = end + strspn(end, ", ");
    }
    return NULL;
}

/* A year's DJF is its January, February and December. */
bool grouping_is_consecutive(const grouping *self)
{
    const bool *has = self->has;
    if (!has[YEAR] || (has[HOUR] && !has[DAY]))
        return false;
    return has[MONTH] || (!has[SEASON] && !has[DAY]);
}

void periods_begin(void)
{
    for (size_t i = 0; i < REMEMBERED_STEPS; i++)
        remembered[i].time = NAN;
}

uint64_t period_of_date(const grouping *by, trm_date date)
{
    const int64_t value[DATE_PARTS] = {date.year, date.month, date.month % 12 / 3, date.day,
                                       (int64_t)date.second / HOUR_S};
    uint64_t period = 0;
    for (date_part part = 0; part < DATE_PARTS; part++) {
        period <<= PART_BITS;
        if (by->has[part])
            period |= (uint64_t)value[part];
    }
    return period;
}

uint64_t period_of_step(const grouping *by, trm_task *task, const trm_axis *axis, uint64_t i)
{
    size_t slot = (axis->first + i) % REMEMBERED_STEPS;
    if (remembered[slot].time != axis->at[i]) {
        remembered[slot].period = period_of_date(by, trm_date_of(task, axis->attributes, axis->at[i]));
        remembered[slot].time = axis->at[i];
    }
    return remembered[slot].period;
}

int64_t period_part(uint64_t period, date_part part)
{
    period >>= PART_BITS * (HOUR - part);
    if (part != YEAR)
        period %= 1u << PART_BITS;
    return (int64_t)period;
}

trm_string period_season(uint64_t period)
{
    static const char *const names[] = {"DJF", "MAM", "JJA", "SON"};
    return (trm_string){names[period_part(period, SEASON)], 3};
}

static int64_t year_with_all_days(trm_task *task, const trm_axis *axis, int64_t first)
{
    for (int64_t year = first; year < first + LEAP_YEARS_APART_MAX; year++) {
        double time = trm_private_time_of(axis->attributes, (trm_date){year, 2, 29, 0});
        if (trm_date_of(task, axis->attributes, time).month == 2)
            return year;
    }
    return first;
}

double period_time(const grouping *by, trm_task *task, const trm_axis *axis, uint64_t period, double first)
{
    trm_date date = trm_date_of(task, axis->attributes, first);
    date.second = (double)(period_part(period, HOUR) * HOUR_S);
    if (by->has[HOUR] && by->parts == 1)
        return trm_private_time_of(axis->attributes, date);
    if (by->has[YEAR])
        date.year = period_part(period, YEAR);
    else if (by->has[MONTH] && by->has[DAY])
        date.year = year_with_all_days(task, axis, date.year);
    date.month = by->has[MONTH] ? period_part(period, MONTH) : 1 + 3 * period_part(period, SEASON);
    date.day = by->has[DAY] ? period_part(period, DAY) : 15;
    return trm_private_time_of(axis->attributes, date);
}
