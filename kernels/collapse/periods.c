#include "periods.h"

#include <math.h>
#include <string.h>
#include <trireme_private.h>

#define PART_BITS 5u
#define REMEMBERED_STEPS 4096u
#define LEAP_YEARS_APART_MAX 8
#define HOUR_S 3600

/* From the lowest bits of a period upwards. */
static const unsigned place_of[] = {[TRM_DATE_HOUR] = 0,
                                    [TRM_DATE_DAY] = 1,
                                    [TRM_DATE_SEASON] = 2,
                                    [TRM_DATE_MONTH] = 3,
                                    [TRM_DATE_YEAR] = 4};

static struct {
    double time;
    uint64_t period;
} remembered[REMEMBERED_STEPS];

/* A year's DJF is its January, February and December. */
bool grouping_is_consecutive(const trm_periods *self)
{
    const bool *has = self->has;
    if (!has[TRM_DATE_YEAR] || (has[TRM_DATE_HOUR] && !has[TRM_DATE_DAY]))
        return false;
    return has[TRM_DATE_MONTH] || (!has[TRM_DATE_SEASON] && !has[TRM_DATE_DAY]);
}

void periods_begin(void)
{
    for (size_t i = 0; i < REMEMBERED_STEPS; i++)
        remembered[i].time = NAN;
}

static uint64_t period_of_time(const trm_periods *by, trm_task *task, const trm_axis *axis, double time)
{
    uint64_t period = 0;
    int64_t parts[1 + TRM_DATE_PARTS];
    trm_private_date_parts(task, parts, axis, time);
    for (size_t i = 0; i < by->parts; i++) {
        int64_t value = parts[by->part[i]];
        if (value < 0)
            trm_refuse_input(task, "--dates moves a step of '%s' before the year 0: shift it forwards",
                             axis->name);
        period |= (uint64_t)value << PART_BITS * place_of[by->part[i]];
    }
    return period;
}

uint64_t period_of_step(const trm_periods *by, trm_task *task, const trm_axis *axis, uint64_t i)
{
    size_t slot = (axis->first + i) % REMEMBERED_STEPS;
    if (remembered[slot].time != axis->at[i]) {
        remembered[slot].period = period_of_time(by, task, axis, axis->at[i]);
        remembered[slot].time = axis->at[i];
    }
    return remembered[slot].period;
}

int64_t period_part(uint64_t period, trm_date_part part)
{
    period >>= PART_BITS * place_of[part];
    if (part != TRM_DATE_YEAR)
        period %= 1u << PART_BITS;
    return (int64_t)period;
}

trm_string period_season(uint64_t period)
{
    static const char *const names[] = {"DJF", "MAM", "JJA", "SON"};
    return (trm_string){names[period_part(period, TRM_DATE_SEASON)], 3};
}

static int64_t year_with_all_days(const trm_axis *axis, int64_t first)
{
    for (int64_t year = first; year < first + LEAP_YEARS_APART_MAX; year++) {
        double time = trm_private_time_of(axis->attributes, (trm_date){year, 2, 29, 0});
        if (time < trm_private_time_of(axis->attributes, (trm_date){year, 3, 1, 0}))
            return year;
    }
    return first;
}

static trm_date add_months(trm_date date, int months)
{
    int64_t since = (date.year + 1) * 12 + date.month - 1 + months;
    date.year = since / 12 - 1;
    date.month = since % 12 + 1;
    return date;
}

double period_time(const trm_periods *by, trm_task *task, const trm_axis *axis, uint64_t period, double first)
{
    trm_date date = trm_date_of(task, axis->attributes, first);
    const int shift = trm_private_shift_months(task);
    date.second = (double)(period_part(period, TRM_DATE_HOUR) * HOUR_S);
    if (by->has[TRM_DATE_HOUR] && by->parts == 1)
        return trm_private_time_of(axis->attributes, add_months(date, -shift));
    date.year += shift && date.year < 1; /* no time lies before the year 0 */
    if (by->has[TRM_DATE_YEAR])
        date.year = period_part(period, TRM_DATE_YEAR);
    else if (by->has[TRM_DATE_MONTH] && by->has[TRM_DATE_DAY])
        date.year = add_months((trm_date){year_with_all_days(axis, date.year), 2, 1, 0}, shift).year;
    date.month = by->has[TRM_DATE_MONTH] ? period_part(period, TRM_DATE_MONTH)
                                         : 1 + 3 * period_part(period, TRM_DATE_SEASON);
    date.day = by->has[TRM_DATE_DAY] ? period_part(period, TRM_DATE_DAY) : 15;
    if (by->has[TRM_DATE_MONTH])
        date = add_months(date, -shift);
    return trm_private_time_of(axis->attributes, date);
}
