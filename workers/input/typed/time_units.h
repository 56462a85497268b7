/* Units of time as in the CF conventions, section 4.4: "days since 1850-01-01 00:00:00". */
#ifndef TRM_WORKERS_INPUT_TIME_UNITS_H
#define TRM_WORKERS_INPUT_TIME_UNITS_H

#include "jobs/trireme.h"

typedef enum trm_calendar {
    TRM_CALENDAR_STANDARD = 0, /* Julian until 1582 */
    TRM_CALENDAR_PROLEPTIC,
    TRM_CALENDAR_JULIAN,
    TRM_CALENDAR_365_DAYS,
    TRM_CALENDAR_366_DAYS,
    TRM_CALENDAR_360_DAYS,
    TRM_CALENDAR_UNKNOWN
} trm_calendar;

typedef struct trm_time_units {
    trm_calendar calendar;
    double unit_ns;
    long double origin_s; /* comparable in calendars that agree */
} trm_time_units;

/* NULL is the default calendar. */
trm_calendar trm_calendar_named(const char *name);
/* Whether both count the same days, even if they give some of them different dates. */
bool trm_calendars_agree(trm_calendar one, trm_calendar other);

/* Accepts any text. Returns false unless it has a unit of fixed length and a date of a known calendar. */
bool trm_time_units_parse(trm_time_units *self, const char *units, trm_calendar calendar);

/* Returns a time of `from` in the units of `to`. */
double trm_time_convert(double time, const trm_time_units *from, const trm_time_units *to);

/* Returns by how much the same time may differ after conversions: a millisecond, in these units. Returns 0
 * for seconds and less, whose steps may be so short, and for zeroed units. */
static inline double trm_time_grain(const trm_time_units *units)
{
    return units->unit_ns > 1e9 ? 1e6 / units->unit_ns : 0;
}

/* Returns false for NaN, and for a time before the year 0 or after a billion years. */
bool trm_time_date(trm_date *out, double time, const trm_time_units *units);

/* These take the midnight of a date from the year 0, and return false if the calendar lacks that day. */
bool trm_time_since_origin(long double *seconds, trm_date date, const trm_time_units *units);
bool trm_days_since_1970(int64_t *days, trm_date date); /* proleptic Gregorian */

#endif
