/* Days since 1970 as dates of the proleptic Gregorian calendar. */
#ifndef TRM_WORKERS_INPUT_CIVIL_DATES_H
#define TRM_WORKERS_INPUT_CIVIL_DATES_H

#include "jobs/trireme.h"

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
    const uint32_t era_days = 146097;
    int64_t era = trm_take_whole(&days, era_days);
    uint32_t day = (uint32_t)days + 719468; /* from 1 March of the year 0 to 1970 */
    era += day / era_days;
    day %= era_days;
    uint32_t years = (day - day / 1460 + day / 36524 - day / (era_days - 1)) / 365;
    day -= 365 * years + years / 4 - years / 100;
    uint32_t months = (5 * day + 2) / 153;
    return (trm_date){.year = era * 400 + years + (months >= 10),
                      .month = (months + 2) % 12 + 1,
                      .day = day - (153 * months + 2) / 5 + 1};
}

#endif
