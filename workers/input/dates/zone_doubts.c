/* See zone_doubts.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/zone_doubts.h"

#include "jobs/model/numbers/decimal_digits.h"
#include "jobs/model/tables/civil_dates.h"
#include "workers/input/dates/dating.h"

#include <stdckdint.h>
#include <string.h>

bool trm_zone_is_dropped(const trm_column *column)
{
    return column->type == TRM_COLUMN_UTC && !trm_dating_is_named() &&
           trm_attribute(column->attributes, "zone");
}

bool trm_zone_is_in_doubt(const trm_column *column)
{
    return !trm_dating_doubts_column() && trm_zone_is_dropped(column);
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
    return !ckd_add(out, column->i64[row], offset_s * second);
}

void trm_zone_doubt(const trm_column *column, const char *path)
{
    trm_dating_doubt_column(column->name, path, trm_attribute(column->attributes, "zone"));
}
