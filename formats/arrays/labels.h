/* The labels of an axis: coordinates that are text, such as the names of stations. */
#ifndef TRM_FORMATS_LABELS_H
#define TRM_FORMATS_LABELS_H

#include "array_file.h"

/* Sets the `label` of a whole axis from a described array. Takes their size from *spare_bytes. */
const char *labels_read(array_file *file, const array *from, trm_axis *axis, uint64_t *spare_bytes);

#endif
