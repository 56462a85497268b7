/* See dating.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/dating.h"

#include "jobs/model/tables/civil_dates.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define DAY_S 86400
#define KNOWN_DAYS 16384u

/* No zone changes its clocks and changes them back within a day. */
typedef struct known_day {
    int64_t day;
    int32_t offset_s;
    bool is_set, changes;
} known_day;

static trm_date_choice chosen;
static known_day *known; /* NULL: UTC */
static bool has_doubt;

static trm_status enter_zone(const char *zone, trm_err *err)
{
    known = calloc(KNOWN_DAYS, sizeof *known);
    if (!known || setenv("TZ", zone, 1) != 0)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the time zone");
    tzset();
    return TRM_OK;
}

trm_status trm_dating_begin(const trm_date_choice *choice, trm_err *err)
{
    bool has_zone = strcmp(chosen.zone, choice->zone) == 0;
    chosen.shift_months = choice->shift_months;
    has_doubt = false;
    if (has_zone)
        return TRM_OK;
    trm_status status = trm_date_choice_check(choice, err);
    free(known);
    known = NULL;
    if (status == TRM_OK && *choice->zone && strcmp(choice->zone, "UTC") != 0)
        status = enter_zone(choice->zone, err);
    if (status == TRM_OK)
        chosen = *choice;
    return status;
}

bool trm_dating_is_local(void)
{
    return known;
}

/* For a `zone` other than the process's own, which is NULL, that one is put back afterwards. */
static int32_t ask_library(const char *zone, time_t time)
{
    struct tm local;
    char *own = zone && getenv("TZ") ? strdup(getenv("TZ")) : NULL;
    if (zone) {
        setenv("TZ", zone, 1);
        tzset();
    }
    int32_t offset_s = localtime_r(&time, &local) ? (int32_t)local.tm_gmtoff : 0;
    if (zone) {
        own ? setenv("TZ", own, 1) : unsetenv("TZ");
        tzset();
    }
    free(own);
    return offset_s;
}

static int64_t offset_in(known_day *days, const char *zone, int64_t utc_s)
{
    if (utc_s > INT64_MAX / 2 || utc_s < INT64_MIN / 2)
        return 0;
    int64_t day = trm_take_whole(&(int64_t){utc_s}, DAY_S);
    known_day *slot = &days[(uint64_t)day % KNOWN_DAYS];
    if (!slot->is_set || slot->day != day) {
        *slot = (known_day){.day = day, .offset_s = ask_library(zone, day * DAY_S), .is_set = true};
        slot->changes = slot->offset_s != ask_library(zone, (day + 1) * DAY_S);
    }
    return slot->changes ? ask_library(zone, utc_s) : slot->offset_s;
}

int64_t trm_dating_offset_s(int64_t utc_s)
{
    return known ? offset_in(known, NULL, utc_s) : 0;
}

/* Arrow writes a fixed offset as "+01:00". */
static bool read_offset(int64_t *out_s, const char *zone)
{
    if ((*zone != '+' && *zone != '-') || strlen(zone) != strlen("+01:00") ||
        strspn(zone + 1, "0123456789:") != 5)
        return false;
    int64_t minutes = (zone[1] - '0') * 600 + (zone[2] - '0') * 60 + (zone[4] - '0') * 10 + zone[5] - '0';
    *out_s = (*zone == '-' ? -60 : 60) * minutes;
    return true;
}

/* Returns NULL if this host lacks the zone. Only the last zone is remembered. */
static known_day *days_in(const char *zone)
{
    static trm_date_choice last;
    static known_day *days;
    if (strcmp(last.zone, zone) == 0)
        return days;
    trm_err ignored;
    free(days);
    snprintf(last.zone, sizeof last.zone, "%s", zone);
    days = trm_date_choice_check(&last, &ignored) == TRM_OK ? calloc(KNOWN_DAYS, sizeof *days) : NULL;
    return days;
}

trm_status trm_column_zone(const char **out, const trm_column *column, const char *path, trm_err *err)
{
    *out = NULL;
    if (column->type == TRM_COLUMN_UTC && !*chosen.zone)
        *out = trm_attribute(column->attributes, "zone");
    if (!*out || read_offset(&(int64_t){0}, *out) || days_in(*out))
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "'%.80s' of input '%s' has the time zone '%.80s', which this host lacks: install "
                       "tzdata, or name another zone, as with --dates UTC",
                       column->name, path, *out);
}

int64_t trm_zone_offset_s(const char *zone, int64_t utc_s)
{
    int64_t fixed_s;
    if (!zone)
        return trm_dating_offset_s(utc_s);
    if (read_offset(&fixed_s, zone))
        return fixed_s;
    known_day *days = days_in(zone);
    return days ? offset_in(days, zone, utc_s) : ask_library(zone, utc_s);
}

int64_t trm_zone_offset_of_local_s(const char *zone, int64_t local_s)
{
    int64_t before = trm_zone_offset_s(zone, local_s - DAY_S),
            after = trm_zone_offset_s(zone, local_s + DAY_S);
    bool is_after = trm_zone_offset_s(zone, local_s - before) != before &&
                    trm_zone_offset_s(zone, local_s - after) == after;
    return is_after ? after : before;
}

int64_t trm_dating_offset_of_local_s(int64_t local_s)
{
    return trm_zone_offset_of_local_s(NULL, local_s);
}

trm_date trm_dating_shift(trm_date date)
{
    if (!chosen.shift_months)
        return date;
    date.month += chosen.shift_months - 1;
    date.year += trm_take_whole(&date.month, 12);
    date.month++;
    return date;
}

void trm_dating_doubt(void)
{
    has_doubt = !*chosen.zone;
}

bool trm_dating_is_named(void)
{
    return *chosen.zone;
}

void trm_dating_warn(trm_task *user)
{
    if (has_doubt)
        trm_warning(user, "times with a zone would get the date and hour of UTC in a type without one: name "
                          "their zone, as with --dates Europe/Berlin, or --dates UTC [time-stamps]");
    has_doubt = false;
}
