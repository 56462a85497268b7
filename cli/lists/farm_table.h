/* Reads a list of values as CSV, with the separators and quotes of `--records csv`. Does no I/O. */
#ifndef TRM_CLI_LISTS_FARM_TABLE_H
#define TRM_CLI_LISTS_FARM_TABLE_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

/* `cells` has a zero byte between one cell and the next. `line` counts from 1. */
typedef trm_status trm_farm_row_visitor(void *context, const char *cells, size_t len, uint64_t line,
                                        trm_err *err);

typedef struct trm_farm_table {
    const char *name;     /* for messages */
    const char *encoding; /* the value of --encoding, or NULL */
    char separator;       /* 0: detect it */
    bool has_header;
    trm_farm_row_visitor *visit;
    void *context;

    bool had_empty_row, had_second_header; /* reading sets these for what it leaves out */
} trm_farm_table;

/* Visits each row of any bytes, the header too. All have as many cells as the first. Errors: TRM_EINPUT,
 * TRM_ETEXT, TRM_ENOMEM, and any status of the visitor. */
trm_status trm_farm_table_read(trm_farm_table *self, const void *bytes, size_t len, trm_err *err);

#endif
