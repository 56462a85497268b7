/* The `columns` of an output, and the names of types: "id:int32,price:decimal(9,2),note". */
#ifndef TRM_JOBS_OUTPUT_COLUMN_LIST_H
#define TRM_JOBS_OUTPUT_COLUMN_LIST_H

#include "jobs/trireme_writer.h"
#include "runtime/base/status.h"

#define TRM_TYPE_NAME_BYTES 32u

typedef struct trm_listed_column {
    trm_string name; /* within the list */
    bool has_type;
    trm_stored_column type;
} trm_listed_column;

/* Sets all but the name. Returns false if the text names no type. */
bool trm_column_type_parse(trm_stored_column *out, const char *text, size_t len);
/* The inverse. Returns `out`. */
const char *trm_column_type_name(char out[TRM_TYPE_NAME_BYTES], const trm_stored_column *column);

/* Reads the column at *list, and moves *list to the next one, or to NULL. Fails with TRM_EJOB. */
trm_status trm_column_list_next(trm_listed_column *out, const char **list, trm_err *err);

#endif
