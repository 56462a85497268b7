/* Converts the values of a column to another type. */
#ifndef TRM_WORKERS_INPUT_TYPE_CAST_H
#define TRM_WORKERS_INPUT_TYPE_CAST_H

#include "runtime/base/bytes.h"
#include "workers/input/columns/common_type.h"

#define TRM_CAST_EXAMPLE_BYTES 48u

typedef struct trm_type_cast {
    trm_stored_column to;
    bool is_declared; /* by the user: numbers may be rounded to floating point, and -0 becomes 0 */
    bool in_array;
    bool from_milliseconds; /* the numbers are times since 1970 */
    bool from_text_file;    /* TRM_PAD_BYTES follow each cell, and NaN is missing */
    size_t failed_row;      /* after TRM_ETEXT */
    char rounded[TRM_CAST_EXAMPLE_BYTES],
        zero_led[TRM_CAST_EXAMPLE_BYTES]; /* values that lose something, or "" */
    trm_writer values, texts;
} trm_type_cast;

/* Replaces the column's type and values, which are valid until the next call. Returns TRM_ETEXT for a value
 * that the type cannot hold, or TRM_ENOMEM. The width of an integer is left to the output to check. */
trm_status trm_type_cast_apply(trm_type_cast *self, trm_column *column, size_t rows, const char *path,
                               trm_err *err);
/* Warns of digits that a declared type has lost since the last call. Directories such as month=02 lose no
 * zero. */
void trm_type_cast_warn(trm_type_cast *self, trm_task *user, const char *column, bool is_directory);
void trm_type_cast_close(trm_type_cast *self);

#endif
