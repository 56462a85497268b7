/* The stored types of columns, and the type that holds the values of two. */
#ifndef TRM_WORKERS_INPUT_COMMON_TYPE_H
#define TRM_WORKERS_INPUT_COMMON_TYPE_H

#include "jobs/output/column_list.h"

/* The result has no name. */
trm_stored_column trm_stored_type_of(const trm_column *column, bool in_array);
bool trm_is_same_type(const trm_stored_column *one, const trm_stored_column *other);
bool trm_is_number_type(const trm_stored_column *type);
/* Widens `self` for the values of `other`. Returns false, and leaves it, if no type holds both. */
bool trm_type_widen(trm_stored_column *self, const trm_stored_column *other);

/* For a decimal, or an integer type of under 64 bits: returns the first row that it cannot hold, or `rows`.
 */
size_t trm_find_wide_integer(const trm_stored_column *type, const uint64_t *values, size_t rows);

#endif
