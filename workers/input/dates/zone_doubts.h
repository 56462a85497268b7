/* The warning time-stamps for a column that names a time zone, in a job that has named none and so dates it
 * in UTC. It is due only if that zone would give some row another result. For one thread. */
#ifndef TRM_WORKERS_INPUT_DATES_ZONE_DOUBTS_H
#define TRM_WORKERS_INPUT_DATES_ZONE_DOUBTS_H

#include "jobs/trireme.h"

/* Whether the column has such a zone. */
bool trm_zone_is_dropped(const trm_column *column);
/* The same, while this task has not found a row yet. */
bool trm_zone_is_in_doubt(const trm_column *column);
/* For such a column: gets a row's local time, in the column's unit. Returns false if this host does not know
 * the zone. */
bool trm_zone_local_time(int64_t *out, const trm_column *column, size_t row);
/* Notes that the zone matters. */
void trm_zone_doubt(const trm_column *column, const char *path);

#endif
