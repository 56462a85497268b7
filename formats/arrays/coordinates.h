/* The coordinates of an axis as doubles: all, or for a long axis a window that follows the batches. */
#ifndef TRM_FORMATS_COORDINATES_H
#define TRM_FORMATS_COORDINATES_H

#include "array_file.h"

typedef struct coordinates {
    array *from;   /* described; NULL if the axis has none */
    bool is_whole; /* every batch has all of them */
    uint64_t first, count;
    double *at;
    void *cells;
    int64_t last; /* the integer that was converted last */
} coordinates;

/* Returns the array with the coordinates or labels of an axis of `owner`, or NULL. */
array *coordinates_find(const array_file *file, const array *owner, const trm_axis *axis);

/* Returns the memory that coordinates_read() will allocate. */
uint64_t coordinates_bytes(const coordinates *self);

/* Sets the axis's `at` for its `first` and `count`: those of a batch, or of a whole axis of at most
 * TRM_COORDINATES_MAX. On such an axis it stays valid, and on a longer one until the next call. */
const char *coordinates_read(coordinates *self, array_file *file, trm_axis *axis);

#endif
