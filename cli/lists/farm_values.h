/* A farm's lists of values, and the combination of them that each command gets. Combinations are computed
 * when asked for, so memory grows with the lists, not with their product. */
#ifndef TRM_CLI_FARM_FARM_VALUES_H
#define TRM_CLI_FARM_FARM_VALUES_H

#include "cli/args/farm_options.h"
#include "jobs/queue/queue_result.h"

#include <regex.h>

#define TRM_FARM_LISTS_BYTES_MAX (256ul << 20)

typedef struct trm_span {
    const char *at;
    size_t len;
} trm_span;

/* The values of one command: {1} is at[0]. */
typedef struct trm_farm_row {
    trm_span *at;
    size_t count, room;
} trm_farm_row;

typedef struct trm_farm_values {
    const trm_farm_options *options;
    uint64_t commands;
    trm_farm_row names; /* of the columns, with --header */
    struct {
        bool splits_argument, keeps_argument, keeps_line, cuts_quotes, has_empty_list, drops_values;
        bool drops_empty_row, drops_header;
        uint64_t short_rows, first_short_row; /* the latter counts from 1 in its list */
    } doubts;                                 /* readings that may surprise */

    /* Private. */
    trm_writer text;   /* every value, with a zero byte; with --csv, every cell */
    trm_writer starts; /* a u32 for each: where it begins in `text` */
    struct {
        uint64_t first, count;  /* in `starts` */
        uint64_t period, steps; /* its value changes every `period` combinations, and repeats after `steps` */
    } list[TRM_FARM_SOURCES_MAX];
    uint64_t combinations;
    bool splits;
    regex_t colsep;
    char csv_separator; /* 0: detected */
} trm_farm_values;

/* Reads all lists. Borrows `options`. Errors: TRM_EUSAGE, TRM_EINPUT, TRM_ENOMEM. Close `self` even after
 * one. */
trm_status trm_farm_values_read(trm_farm_values *self, const trm_farm_options *options, trm_err *err);
void trm_farm_values_close(trm_farm_values *self);
/* Gives the named warning of each doubt. */
void trm_farm_values_warn(const trm_farm_values *self);

/* Whether any command may have this many values. True if there are no commands. */
bool trm_farm_values_have_column(const trm_farm_values *self, uint64_t column);

/* Returns the first value, before --colsep splits it, or the first cell of --csv, for which `holds` is true;
 * NULL if there is none.
 */
const char *trm_farm_values_find(const trm_farm_values *self, bool (*holds)(const char *value, void *context),
                                 void *context);

/* Sets `row`, which began as zeros, to the values of a command; they point into `self`. The caller frees
 * row->at. Returns false if out of memory. */
bool trm_farm_values_row(const trm_farm_values *self, uint64_t command, trm_farm_row *row);

#endif
