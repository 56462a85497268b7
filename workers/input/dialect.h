/* Splits a row into fields, and joins fields into a row. Does no I/O. */
#ifndef TRM_WORKERS_DIALECT_H
#define TRM_WORKERS_DIALECT_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"

typedef struct trm_dialect {
    char separator; /* ' ' stands for any run of spaces and tabs */
    bool quotes;    /* as in RFC 4180; a quote is special only at the start of a field */
} trm_dialect;

/* The fields of the last row. Zero-initialise; the memory is reused. */
typedef struct trm_splitter {
    trm_field *field; /* they point into the row, or into `unquoted` */
    size_t count, room;
    bool quoted; /* some field was in quotes */
    trm_writer unquoted;
} trm_splitter;

typedef enum trm_split_result {
    TRM_SPLIT_DONE = 0,
    TRM_SPLIT_NO_MEMORY,
    TRM_SPLIT_UNCLOSED,   /* field `count` + 1 has no closing quote … */
    TRM_SPLIT_AFTER_QUOTE /* … or text after it */
} trm_split_result;

/* A row has at least one field. */
trm_split_result trm_splitter_split(trm_splitter *self, trm_dialect dialect, const char *row, size_t len);
/* The same, but faster. TRM_PAD_BYTES after the row must be readable. */
trm_split_result trm_splitter_split_padded(trm_splitter *self, trm_dialect dialect, const char *row,
                                           size_t len);
/* Makes room for `count` fields, and keeps those that are there. Returns false if out of memory. */
bool trm_splitter_reserve(trm_splitter *self, size_t count);
/* Appends missing, empty fields until there are `count`. Returns false if out of memory. */
bool trm_splitter_pad(trm_splitter *self, size_t count);
void trm_splitter_close(trm_splitter *self);

/* Replaces the content of `out` by the row, with quotes only where they are needed. A zero byte follows,
 * which out->len does not count. Returns false if `out` has failed, or if the dialect has no quotes and a
 * field contains its separator; the row is then written all the same. */
bool trm_dialect_join(trm_dialect dialect, const trm_field *fields, size_t count, trm_writer *out);

/* Returns the field without spaces and tabs around it. */
trm_field trm_field_trim(trm_field field);

#endif
