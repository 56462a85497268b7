/* What attributes mean, by the NetCDF User's Guide and the CF conventions. */
#ifndef TRM_FORMATS_CONVENTIONS_H
#define TRM_FORMATS_CONVENTIONS_H

#include "array_file.h"

/* Sets the array's `rules`, `units`, `texts` and `numeric` from its attributes, and applies _Unsigned to its
 * type. */
const char *conventions_apply(array_file *file, array *self);

/* Returns the number that NetCDF stores in unwritten cells, or NaN if that does not mean a missing value. */
long double conventions_default_fill(const cell_type *type);

/* Whether its units are those of a time or a duration. */
bool conventions_is_time(const array *self);

/* The attributes that name arrays which describe their owner, up to a NULL. */
extern const char *const conventions_references[];

/* Returns the array of that name in the owner's group or in one above it, or NULL. */
array *conventions_find_beside(const array_file *file, const array *owner, const char *name, size_t len);

/* Marks the arrays in such an attribute as auxiliary, unless they can be columns beside their owner. */
void conventions_mark_auxiliary(array_file *file, const array *owner, const char *names);

#endif
