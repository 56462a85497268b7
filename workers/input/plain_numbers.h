/* Reads a column of text straight to numbers, if they are all plain: digits, with a decimal point or none. */
#ifndef TRM_WORKERS_INPUT_PLAIN_NUMBERS_H
#define TRM_WORKERS_INPUT_PLAIN_NUMBERS_H

#include "jobs/trireme.h"

/* Sets the type, scale, values and `missing` of `out`, in the memory of `values` and `missing`, which have
 * room for `rows`. The type is I64; or DECIMAL, with values below 2^53; or F64. Missing is what
 * trm_field_is_null() says. Returns false if a text is anything else, or an integer that the type would
 * round. `uses_vectors` has the needs of short_numbers.h, and changes only the speed. */
bool trm_plain_numbers_read(trm_column *out, void *values, bool *missing, const trm_string *text, size_t rows,
                            bool uses_vectors);

#endif
