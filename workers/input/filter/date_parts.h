/* Parts of dates, as in time.month: of dates and timestamps, of CF times, and of ISO dates in text. */
#ifndef TRM_WORKERS_INPUT_DATE_PARTS_H
#define TRM_WORKERS_INPUT_DATE_PARTS_H

#include "runtime/base/bytes.h"
#include "jobs/trireme_private.h"
#include "runtime/base/status.h"
#include "workers/input/filter/constants.h"
#include "workers/input/typed/time_units.h"

#define TRM_DERIVED_MAX 128u /* parts and lists that one source reads */
#define TRM_DERIVED_NAME_BYTES 272u
#define TRM_SEASONS 4
#define TRM_DATE_MISSING INT64_MIN /* two results in place of a part */
#define TRM_DATE_INVALID (INT64_MIN + 1)

/* A column that exists because the job names it: a part of the dates in `base`, or without a part, a list. */
typedef struct trm_derived {
    char name[TRM_DERIVED_NAME_BYTES];
    trm_date_part part;
    uint32_t column, base;
} trm_derived;

/* Removes an ending such as ".month" from a name that fits a trm_derived, and returns its part. */
trm_date_part trm_date_part_take(trm_field *name);

/* Moves the Gregorian date, so that the clock is within the day. Returns false if that takes a day that does
 * not exist. */
bool trm_moment_settle(trm_moment *self);
/* Converts to UTC, or else to the local time of dating.h. A moment without a zone is local. */
trm_moment trm_moment_in(trm_moment moment, bool in_utc);
trm_moment trm_moment_in_zone(trm_moment moment, bool in_utc, const char *zone); /* of trm_column_zone */
/* Converts to the zone that the job names, or else to the moment's own. */
trm_moment trm_moment_as_dated(trm_moment moment);
/* Like trm_time_date, in local time. Other calendars get the offset of the same Gregorian date. */
bool trm_time_local_date(trm_date *out, double time, const trm_time_units *units);
void trm_date_parts_of(int64_t out[1 + TRM_DATE_PARTS], trm_date local); /* by trm_date_part */
int64_t trm_date_part_of_text(trm_date_part part, trm_field text);
/* Spells a season, or a valid result of that function. The text is static, and followed by TRM_PAD_BYTES. For
 * one thread. */
trm_string trm_date_part_text(trm_date_part part, int64_t value);

/* Whether the column has numbers with CF units of time. */
bool trm_column_time_units(trm_time_units *out, const trm_column *column);

/* Reads one part from the batches of one column. */
typedef struct trm_part_reader {
    trm_date_part part;
    const char *path, *zone;
    trm_time_units units;
} trm_part_reader;

/* Returns TRM_ETEXT if the column cannot hold dates, or as trm_column_zone does. Borrows `path`. */
trm_status trm_part_reader_init(trm_part_reader *self, trm_date_part part, const trm_column *column,
                                const char *path, trm_err *err);
int64_t trm_part_reader_at(const trm_part_reader *self, const trm_column *column, size_t row);
/* Returns TRM_ETEXT for a row whose part is TRM_DATE_INVALID. */
trm_status trm_part_reader_refuse(const trm_part_reader *self, const trm_column *column, size_t row,
                                  trm_err *err);
/* Sets the values of `out`, in `memory`: text for seasons, else integers. Returns TRM_ETEXT or TRM_ENOMEM. */
trm_status trm_part_reader_fill(const trm_part_reader *self, trm_column *out, trm_writer *memory,
                                const trm_column *column, size_t rows, trm_err *err);

/* For a conversion that drops the column's own zone: notes a doubt (dating.h) if a row gets another part. */
void trm_date_part_doubt_zone(trm_date_part part, const trm_column *column, size_t rows, const char *path);

/* Whether the column's attribute `content` says this (formats/README.md). */
bool trm_column_holds(const trm_column *column, const char *content);

/* Whether it is a column of a text file that was given no type. */
static inline bool trm_column_is_untyped(const trm_column *column)
{
    return trm_attribute(column->attributes, "_Untyped");
}

#endif
