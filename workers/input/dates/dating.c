/* See dating.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/dating.h"

#include "jobs/model/tables/civil_dates.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define DAY_S 86400
#define KNOWN_DAYS 16384u
#define DOUBT_PATH_BYTES 400u

static struct {
    char column[84], path[DOUBT_PATH_BYTES], zone[TRM_ZONE_NAME_BYTES]; /* zone "": none */
} doubted;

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
    *doubted.zone = 0;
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

bool trm_dating_offset_in(int64_t *out_s, const char *zone, int64_t utc_s)
{
    static trm_date_choice last;
    static known_day *days; /* of that zone; NULL: it is unknown */
    if (strcmp(last.zone, zone) != 0) {
        trm_err ignored;
        free(days);
        snprintf(last.zone, sizeof last.zone, "%s", zone);
        days = trm_date_choice_check(&last, &ignored) == TRM_OK ? calloc(KNOWN_DAYS, sizeof *days) : NULL;
    }
    if (days)
        *out_s = offset_in(days, last.zone, utc_s);
    return days;
}

int64_t trm_dating_offset_of_local_s(int64_t local_s)
{
    int64_t before = trm_dating_offset_s(local_s - DAY_S), after = trm_dating_offset_s(local_s + DAY_S);
    bool is_after =
        trm_dating_offset_s(local_s - before) != before && trm_dating_offset_s(local_s - after) == after;
    return is_after ? after : before;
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

void trm_dating_doubt_column(const char *column, const char *path, const char *zone)
{
    snprintf(doubted.column, sizeof doubted.column, "%s", column);
    snprintf(doubted.path, sizeof doubted.path, "%s", path);
    snprintf(doubted.zone, sizeof doubted.zone, "%s", zone);
}

bool trm_dating_doubts_column(void)
{
    return *doubted.zone;
}

void trm_dating_warn(trm_task *user)
{
    if (has_doubt)
        trm_warning(user, "times with an offset such as +01:00 were dated in UTC: name their zone, as with "
                          "--dates Europe/Berlin, or confirm with --dates UTC [time-stamps]");
    has_doubt = false;
    if (*doubted.zone)
        trm_warning(
            user,
            "'%s' of input '%s' has the time zone %s, but was dated in UTC: give --dates %s, or confirm "
            "with --dates UTC [time-stamps]",
            doubted.column, doubted.path, doubted.zone,
            isalpha((unsigned char)*doubted.zone) ? doubted.zone : "and the zone's name");
    *doubted.zone = 0;
}
