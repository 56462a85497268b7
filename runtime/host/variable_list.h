/* A list of "NAME=VALUE" entries, in the form of `environ`, that one process of a host can hand to another.
 * As bytes, it is its entries one after the other, each with its NUL. */
#ifndef TRM_RUNTIME_HOST_VARIABLE_LIST_H
#define TRM_RUNTIME_HOST_VARIABLE_LIST_H

#include "runtime/base/bytes.h"

/* Appends `variable` to the bytes of a list. */
void trm_variable_list_put(trm_writer *out, const char *variable);

/* Returns the entries, which end with NULL, in one allocation with their text; the caller frees it. Returns
 * NULL without memory, or if the last entry is cut off. */
char **trm_variable_list_create(const void *bytes, size_t len);

/* Returns an entry that only one of the lists has, or NULL if they have the same in any order. */
const char *trm_variable_list_difference(char *const *self, char *const *other);

#endif
