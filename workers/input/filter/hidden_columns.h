/* The columns that a source with a format reads, but that its rows do not show: those of --where, parts of
 * dates and lists among its fields, and the dates of any part. They follow the others in trm_typed_names.all.
 */
#ifndef TRM_WORKERS_INPUT_HIDDEN_COLUMNS_H
#define TRM_WORKERS_INPUT_HIDDEN_COLUMNS_H

#include "workers/input/typed/typed_names.h"

/* Follows trm_typed_names_choose, once names->where is set, and fails likewise. */
trm_status trm_hidden_columns_add(trm_typed_names *names, const trm_format_file *file,
                                  const trm_hive_path *hive, const trm_naming *naming, trm_err *err);

/* Sets a mark per column, hidden ones included: whether these fields or the conditions need it. */
void trm_hidden_columns_mark(const trm_typed_names *names, bool *marks, const trm_field *fields,
                             size_t count);

#endif
