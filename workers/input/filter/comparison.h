/* One condition, prepared for one column of one file. docs/data/filters.md has the rules.
 *
 * For numbers and times, the constant becomes the range of stored values that equal it. The range is empty
 * for 1.5 among integers, and has several doubles for a CF time, which is rounded to milliseconds. */
#ifndef TRM_WORKERS_INPUT_COMPARISON_H
#define TRM_WORKERS_INPUT_COMPARISON_H

#include "jobs/plan/conditions.h"
#include "workers/input/filter/date_parts.h"

typedef enum trm_compared {
    TRM_COMPARE_NOTHING, /* the column is always null */
    TRM_COMPARE_INTEGERS,
    TRM_COMPARE_DOUBLES,
    TRM_COMPARE_PARTS,
    TRM_COMPARE_BYTES, /* this and the following are for text */
    TRM_COMPARE_WORDS, /* as bytes, unless a cell suggests that the constant is a mistyped number or date */
    TRM_COMPARE_NUMERALS,
    TRM_COMPARE_DATES
} trm_compared;

typedef struct trm_comparison {
    /* The caller sets these. */
    const trm_where *where;
    trm_date_part part;
    bool is_untyped; /* text that may stand for any type, as in a text file or a directory's name */
    bool in_array;   /* so a date without a time stands for its whole day, as in CDO and xarray */
    const char *path;

    trm_compared how;
    uint32_t type, scale; /* of the column */
    bool is_by_date;      /* so it does not depend on the units of a CF time */
    bool is_whole_day;
    bool has_decimals;    /* text whose fractions are exact */
    const char *zone;     /* as trm_column_zone gives it */
    trm_i128 least, most; /* the range for integers and parts */
    double low, high;     /* and for doubles and numerals */
    trm_numeral numeral;
    trm_moment moment;      /* as it is written */
    trm_moment for_text[2]; /* settled, for cells without and with a zone */
    trm_part_reader parts;
} trm_comparison;

/* Text such as 6.1.7601 may be a version, so it counts as a date only for an order, or beside a sure date. */
static inline bool trm_comparison_takes_date(const trm_comparison *self, trm_field text)
{
    return trm_where_orders(self->where) || (text.len > 4 && text.data[4] == '-');
}

/* Needs only the column's description. Returns TRM_ETEXT if the constant or the part does not suit it. */
trm_status trm_comparison_prepare(trm_comparison *self, const trm_column *column, trm_err *err);

/* Clears `keep` for the rows that do not match. Returns TRM_ETEXT if a row that is still kept has a value
 * that cannot be compared. */
trm_status trm_comparison_apply(trm_comparison *self, bool *keep, const trm_column *column, size_t rows,
                                trm_err *err);

/* Whether a value from row 0 to row 1 of `bounds` may match. */
bool trm_comparison_may_match(const trm_comparison *self, const trm_column *bounds);

/* For one cell of a column of text. */
trm_relation trm_comparison_of_text(const trm_comparison *self, trm_field cell);
/* Says why that was TRM_IS_INCOMPARABLE, and returns TRM_ETEXT. */
trm_status trm_comparison_refuse(const trm_comparison *self, trm_field cell, trm_err *err);

/* For integers and parts. */
static inline trm_relation trm_comparison_of_integer(const trm_comparison *self, trm_i128 value)
{
    return (trm_relation)(1u << ((value >= self->least) + (value > self->most)));
}

#endif
