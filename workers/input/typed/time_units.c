/* See time_units.h. */
#include "workers/input/typed/time_units.h"

#include "jobs/model/tables/civil_dates.h"

#include <assert.h>
#include <math.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#define DIGITS_MAX 9
#define YEARS_MAX (1 << 30)
#define MS_PER_DAY 86400000
#define NS_PER_S 1e9L

trm_calendar trm_calendar_named(const char *name)
{
    static const char *const names[][3] = {{"standard", "gregorian", "utc"},
                                           {"proleptic_gregorian"},
                                           {"julian"},
                                           {"365_day", "noleap"},
                                           {"366_day", "all_leap"},
                                           {"360_day"}};
    for (trm_calendar calendar = 0; calendar < TRM_CALENDAR_UNKNOWN; calendar++)
        for (int i = 0; i < 3 && names[calendar][i]; i++)
            if (!name || strcasecmp(name, names[calendar][i]) == 0)
                return calendar;
    return TRM_CALENDAR_UNKNOWN;
}

bool trm_calendars_agree(trm_calendar one, trm_calendar other)
{
    return one == other || (one <= TRM_CALENDAR_PROLEPTIC && other <= TRM_CALENDAR_PROLEPTIC);
}

/* Years begin in March here, so that a leap day is the last. */
static int64_t day_number(trm_calendar calendar, int64_t year, int64_t month, int64_t day)
{
    if (calendar == TRM_CALENDAR_360_DAYS)
        return year * 360 + month * 30 + day;
    bool is_reformed = year * 10000 + month * 100 + day >= 15821015;
    bool is_proleptic = calendar == TRM_CALENDAR_PROLEPTIC || calendar == TRM_CALENDAR_UNKNOWN;
    if (is_proleptic || (calendar == TRM_CALENDAR_STANDARD && is_reformed))
        return trm_civil_days(year + 400, month, day) + TRM_DAYS_UNTIL_1970 + 1;
    year += 400 - (month <= 2);
    int64_t days = year * 365 + trm_days_from_march(month) + day;
    if (calendar == TRM_CALENDAR_365_DAYS)
        return days;
    if (calendar == TRM_CALENDAR_366_DAYS)
        return days + year;
    return days + year / 4 - 5; /* 4 October 1582 is then the day before the Gregorian 15 October */
}

static bool skip(const char **at, const char *word)
{
    if (strncasecmp(*at, word, strlen(word)) != 0)
        return false;
    *at += strlen(word);
    return true;
}

static void skip_blanks(const char **at)
{
    *at += strspn(*at, " ");
}

/* Returns the number of digits. */
static int read_number(const char **at, int64_t *out)
{
    int digits = 0;
    for (*out = 0; digits < DIGITS_MAX && **at >= '0' && **at <= '9'; digits++)
        *out = *out * 10 + (*(*at)++ - '0');
    return digits;
}

/* Returns 0 for an unknown unit, and for years and months, except for the 30 days of 360_day. */
static double read_unit_ns(const char **at, trm_calendar calendar)
{
    static const struct {
        const char *name;
        double ns;
    } units[] = {{"nanosecond", 1},    {"ns", 1},        {"microsecond", 1e3}, {"us", 1e3},
                 {"millisecond", 1e6}, {"ms", 1e6},      {"second", 1e9},      {"sec", 1e9},
                 {"s", 1e9},           {"minute", 60e9}, {"min", 60e9},        {"hour", 3600e9},
                 {"hr", 3600e9},       {"h", 3600e9},    {"day", 86400e9},     {"d", 86400e9}};
    if (calendar == TRM_CALENDAR_360_DAYS && (skip(at, "month ") || skip(at, "months ")))
        return 30 * 86400e9;
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        const char *after = *at;
        if (skip(&after, units[i].name) && (skip(&after, " ") || skip(&after, "s "))) {
            *at = after;
            return units[i].ns;
        }
    }
    return 0;
}

/* Reads nothing, 6, 0630, 6:30 or 6:30:15.5, as seconds. */
static long double read_clock_s(const char **at)
{
    int64_t hours, minutes = 0, seconds = 0, digits = 0;
    long double unit = 1;
    if (read_number(at, &hours) > 2) {
        minutes = hours % 100;
        hours /= 100;
    }
    if (skip(at, ":"))
        read_number(at, &minutes);
    if (skip(at, ":"))
        read_number(at, &seconds);
    if (skip(at, "."))
        for (int count = read_number(at, &digits); count; count--)
            unit *= 10;
    return (long double)(hours * 3600 + minutes * 60 + seconds) + (long double)digits / unit;
}

static long double read_zone_s(const char **at)
{
    skip_blanks(at);
    if (skip(at, "Z") || skip(at, "UTC") || skip(at, "GMT"))
        return 0;
    if (skip(at, "-"))
        return -read_clock_s(at);
    skip(at, "+");
    return read_clock_s(at);
}

bool trm_time_units_parse(trm_time_units *self, const char *units, trm_calendar calendar)
{
    const char *at = units;
    int64_t year, month, day;
    skip_blanks(&at);
    double unit_ns = read_unit_ns(&at, calendar);
    skip_blanks(&at);
    if (unit_ns == 0 || !skip(&at, "since ") || calendar == TRM_CALENDAR_UNKNOWN)
        return false;
    skip_blanks(&at);
    if (!read_number(&at, &year) || !skip(&at, "-") || !read_number(&at, &month) || !skip(&at, "-") ||
        !read_number(&at, &day))
        return false;
    skip_blanks(&at);
    skip(&at, "T");
    long double clock_s = read_clock_s(&at);
    long double zone_s = read_zone_s(&at);
    skip_blanks(&at);
    if (*at || month < 1 || month > 12 || day < 1 || day > 31 || clock_s > 86400)
        return false;
    int64_t day_s = day_number(calendar, year, month, day) * 86400;
    *self = (trm_time_units){calendar, unit_ns, (long double)day_s + clock_s - zone_s};
    return true;
}

double trm_time_convert(double time, const trm_time_units *from, const trm_time_units *to)
{
    assert(trm_calendars_agree(from->calendar, to->calendar));
    return (double)(((long double)time * from->unit_ns + (from->origin_s - to->origin_s) * NS_PER_S) /
                    to->unit_ns);
}

/* Searches with day_number(), so that the calendars are defined once. */
bool trm_time_date(trm_date *out, double time, const trm_time_units *units)
{
    trm_calendar calendar = units->calendar;
    long double ms = roundl(((long double)time * units->unit_ns / NS_PER_S + units->origin_s) * 1000);
    long double days = floorl(ms / MS_PER_DAY);
    if (!(days >= day_number(calendar, 0, 1, 1) && days < day_number(calendar, YEARS_MAX, 1, 1)))
        return false;
    int64_t number = (int64_t)days;
    int64_t zero = day_number(calendar, 0, 1, 1), span = day_number(calendar, YEARS_MAX, 1, 1) - zero;
    *out = (trm_date){.month = 12, .day = 31, .second = (double)(ms - days * MS_PER_DAY) / 1000};
    out->year = (int64_t)((double)(number - zero) / (double)span * YEARS_MAX) + 1;
    while (day_number(calendar, out->year, 1, 1) > number)
        out->year--;
    while (day_number(calendar, out->year, out->month, 1) > number)
        out->month--;
    while (day_number(calendar, out->year, out->month, out->day) > number)
        out->day--;
    return true;
}

bool trm_time_since_origin(long double *seconds, trm_date date, const trm_time_units *units)
{
    trm_calendar calendar = units->calendar;
    int64_t number = day_number(calendar, date.year, date.month, date.day);
    bool is_reform = calendar == TRM_CALENDAR_STANDARD && date.year == 1582 && date.month == 10;
    *seconds = (long double)(number * 86400) - units->origin_s;
    if (is_reform && date.day > 4 && date.day < 15)
        return false;
    return number < day_number(calendar, date.year + date.month / 12, date.month % 12 + 1, 1);
}

bool trm_days_since_1970(int64_t *days, trm_date date)
{
    const trm_time_units units = {.calendar = TRM_CALENDAR_PROLEPTIC};
    long double seconds;
    bool exists = trm_time_since_origin(&seconds, date, &units);
    *days = (int64_t)seconds / 86400 - day_number(units.calendar, 1970, 1, 1);
    return exists;
}
