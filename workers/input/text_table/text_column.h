/* One column of a text file: turns its cells into values of the type that --column-types gives it. */
#ifndef TRM_WORKERS_INPUT_TEXT_TABLE_TEXT_COLUMN_H
#define TRM_WORKERS_INPUT_TEXT_TABLE_TEXT_COLUMN_H

#include "workers/input/columns/type_cast.h"
#include "workers/input/file_head.h"

/* It starts zeroed, and must not move. */
typedef struct trm_text_column {
    uint32_t in_file;
    /* Private. */
    trm_type_cast cast;
    char decimal;    /* of --decimal, or 0 */
    bool has_commas; /* by the file's first rows */
    bool is_unsure;  /* 1.250 may be a whole number */
    char type_name[TRM_TYPE_NAME_BYTES];
    const char *attributes[5];
    trm_writer number, numbers, missing;
} trm_text_column;

/* Completes `described`, which has its name. Without a `type`, the column stays text. */
void trm_text_column_init(trm_text_column *self, trm_column *described, const trm_stored_column *type,
                          const trm_file_head *head, char decimal);
/* Gives a copy of that description its values, until the next call. It may overwrite `cells`, each of which
 * TRM_PAD_BYTES follow. Returns TRM_ENOMEM, or TRM_EREFUSED with the row that does not fit in *rows. */
trm_status trm_text_column_read(trm_text_column *self, trm_column *out, trm_string *cells, size_t *rows,
                                trm_err *err);
void trm_text_column_close(trm_text_column *self);

#endif
