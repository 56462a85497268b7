/* The description of a file is a list of entries. Files are alike if theirs differ only in their rows, and
 * along the axes on which a job joins files. Encoded entries pass only between processes of one command. */
#ifndef TRM_CLI_DESCRIBE_DESCRIPTION_H
#define TRM_CLI_DESCRIBE_DESCRIPTION_H

#include "runtime/base/array.h"
#include "runtime/base/bytes.h"

typedef enum trm_entry_kind {
    TRM_ENTRY_FACT,   /* `name` has `value` */
    TRM_ENTRY_FLAG,   /* likewise, "yes" or "no" */
    TRM_ENTRY_ROWS,   /* `low` is their number, or NaN */
    TRM_ENTRY_OPTION, /* `value` is one word of a command line */
    TRM_ENTRY_NOTE,
    TRM_ENTRY_ERROR,
    TRM_ENTRY_AXIS,   /* `value` is its type */
    TRM_ENTRY_COLUMN, /* likewise */
    TRM_ENTRY_ALONG   /* an axis of the last column */
} trm_entry_kind;

typedef struct trm_extent {
    uint64_t size_min, size_max; /* in one file */
    double low, high;            /* the least and the greatest coordinate, or NaN */
    bool is_date;                /* these are trm_time_units.origin_s of the entry's calendar */
    bool is_float32;
    bool may_differ; /* between files that are alike */
    bool is_inexact; /* rows are estimated; the units of dates are only those of the first file */
    uint32_t cells;  /* of a column of text: cell_types.h */
} trm_extent;

typedef struct trm_file_entry {
    trm_entry_kind kind;
    const char *name, *value, *units, *calendar; /* NULL is decoded as "" */
    trm_extent extent;
} trm_file_entry;

/* These append to an encoded description. */
void trm_description_add(trm_writer *out, trm_file_entry entry);
void trm_description_say(trm_writer *out, trm_entry_kind kind, const char *name, const char *value);
void trm_description_rows(trm_writer *out, double rows, bool is_estimate);

/* Of files that are alike. It starts zeroed. */
typedef struct trm_description {
    trm_writer encoded;
    TRM_VEC(trm_file_entry) entries; /* they point into `encoded` */
    trm_writer key;                  /* the same bytes for files that are alike */
    TRM_VEC(const char *) paths;     /* borrowed */
    uint64_t bytes;
} trm_description;

/* Sets `entries` and `key` from `encoded`. Returns false if that is malformed, or if out of memory. */
bool trm_description_decode(trm_description *self);
/* Adds the files of a description with the same key. Returns false if out of memory. */
bool trm_description_merge(trm_description *self, const trm_description *other);
/* Returns the next entry of that kind after `last`, which is NULL at first; or NULL. */
const trm_file_entry *trm_description_next(const trm_description *self, const trm_file_entry *last,
                                           trm_entry_kind kind);
void trm_description_close(trm_description *self);

#endif
