/* How this process takes dates (--dates). The C library has one time zone per process, and so has this.
 * Until trm_dating_begin, it is UTC without a shift. For one thread. */
#ifndef TRM_WORKERS_INPUT_DATES_DATING_H
#define TRM_WORKERS_INPUT_DATES_DATING_H

#include "jobs/model/tables/date_choice.h"
#include "jobs/trireme.h"

/* For each task. Sets TZ if a zone is named. Fails like trm_date_choice_check, or with TRM_ENOMEM. */
trm_status trm_dating_begin(const trm_date_choice *choice, trm_err *err);
bool trm_dating_is_local(void); /* the zone is not UTC */
bool trm_dating_is_named(void); /* the job names a zone, which may be UTC */

/* Return by how many seconds local time is ahead of UTC, at a time in seconds since 1970. Where the clocks
 * are changed, a local time may occur twice or never: it then has the offset from before. */
int64_t trm_dating_offset_s(int64_t utc_s);
int64_t trm_dating_offset_of_local_s(int64_t local_s);

/* Gets the zone in which a column of timestamps is dated: its own, or NULL for that of the job. Returns
 * TRM_ETEXT if this host lacks it. */
trm_status trm_column_zone(const char **out, const trm_column *column, const char *path, trm_err *err);
/* The two offsets above, in such a zone. */
int64_t trm_zone_offset_s(const char *zone, int64_t utc_s);
int64_t trm_zone_offset_of_local_s(const char *zone, int64_t local_s);

/* Shifts the year and the month. */
trm_date trm_dating_shift(trm_date date);

/* Notes that a conversion to a type without a zone has given a time another date or hour than it states. */
void trm_dating_doubt(void);
/* Warns if that has happened since the last call, and no zone is named. */
void trm_dating_warn(trm_task *user);

#endif
