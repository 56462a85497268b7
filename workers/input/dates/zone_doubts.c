/* See zone_doubts.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/zone_doubts.h"

#include "jobs/model/numbers/decimal_digits.h"
#include "jobs/model/tables/civil_dates.h"
#include "workers/input/dates/dating.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define DOUBT_BYTES 400u

static bool has_choice;
static struct {
    char column[84], path[DOUBT_BYTES], zone[TRM_ZONE_NAME_BYTES]; /* zone "": none */
} doubt;

void trm_zone_doubts_begin(const trm_date_choice *choice)
{
    has_choice = *choice->zone;
    *doubt.zone = 0;
}

void trm_zone_doubts_warn(trm_task *user)
{
    if (*doubt.zone)
        trm_warning(
            user,
            "'%s' of input '%s' has the time zone %s, but was dated in UTC: give --dates %s, or confirm "
            "with --dates UTC [time-stamps]",
            doubt.column, doubt.path, doubt.zone,
            isalpha((unsigned char)*doubt.zone) ? doubt.zone : "and the zone's name");
    *doubt.zone = 0;
}

bool trm_zone_is_dropped(const trm_column *column)
{
    return column->type == TRM_COLUMN_UTC && !has_choice && trm_attribute(column->attributes, "zone");
}

bool trm_zone_is_in_doubt(const trm_column *column)
{
    return !*doubt.zone && trm_zone_is_dropped(column);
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

bool trm_zone_local_time(int64_t *out, const trm_column *column, size_t row)
{
    const char *zone = trm_attribute(column->attributes, "zone");
    int64_t second = trm_powers_of_ten[column->scale], offset_s;
    int64_t utc_s = trm_take_whole(&(int64_t){column->i64[row]}, second);
    if (!read_offset(&offset_s, zone) && !trm_dating_offset_in(&offset_s, zone, utc_s))
        return false;
    return !__builtin_add_overflow(column->i64[row], offset_s * second, out);
}

void trm_zone_doubt(const trm_column *column, const char *path)
{
    snprintf(doubt.column, sizeof doubt.column, "%s", column->name);
    snprintf(doubt.path, sizeof doubt.path, "%s", path);
    snprintf(doubt.zone, sizeof doubt.zone, "%s", trm_attribute(column->attributes, "zone"));
}
