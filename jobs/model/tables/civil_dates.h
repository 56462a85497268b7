/* Days since 1970 as dates of the proleptic Gregorian calendar, and back. All is inline, because a format
 * module uses it too. */
#ifndef TRM_JOBS_MODEL_TABLES_CIVIL_DATES_H
#define TRM_JOBS_MODEL_TABLES_CIVIL_DATES_H

#include "jobs/trireme.h"

#define TRM_ERA_DAYS 146097        /* of 400 years */
#define TRM_DAYS_UNTIL_1970 719468 /* from 1 March of the year 0 */

/* Divides, rounding down, and leaves the remainder in *value. */
static inline int64_t trm_take_whole(int64_t *value, int64_t unit)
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
static inline trm_date trm_civil_date(int64_t days)
{
    const uint32_t era_days = TRM_ERA_DAYS;
    int64_t era = trm_take_whole(&days, era_days);
    uint32_t day = (uint32_t)days + TRM_DAYS_UNTIL_1970;
    era += day / era_days;
    day %= era_days;
    uint32_t years = (day - day / 1460 + day / 36524 - day / (era_days - 1)) / 365;
    day -= 365 * years + years / 4 - years / 100;
    uint32_t months = (5 * day + 2) / 153;
    return (trm_date){.year = era * 400 + years + (months >= 10),
                      .month = (months + 2) % 12 + 1,
                      .day = day - (153 * months + 2) / 5 + 1};
}

/* Returns the days from 1 March to the next beginning of a month, which is 1 to 12. */
static inline int64_t trm_days_from_march(int64_t month)
{
    return (153 * ((month + 9) % 12) + 2) / 5;
}

/* The inverse of trm_civil_date. A day beyond its month lies in the next one. */
static inline int64_t trm_civil_days(int64_t year, int64_t month, int64_t day)
{
    year -= month <= 2;
    int64_t era = trm_take_whole(&year, 400);
    int64_t in_era = year * 365 + year / 4 - year / 100 + trm_days_from_march(month) + day - 1;
    return era * TRM_ERA_DAYS + in_era - TRM_DAYS_UNTIL_1970;
}

#endif
