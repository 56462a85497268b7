/* HDF5's filters deflate and shuffle, undone faster than libhdf5 does. */
#ifndef TRM_FORMATS_DEFLATED_H
#define TRM_FORMATS_DEFLATED_H

#include "cells.h"

/* Returns whether `in` is a zlib stream of exactly `out_len` bytes with the right checksum. */
bool deflated_expand(void *out, size_t out_len, const void *in, size_t in_len);

/* A shuffled chunk has a plane with the first bytes of its `plane_cells` cells, one with the second bytes,
 * and so on. Restores `count` cells, the first of which begins at `in`. */
void deflated_unshuffle(uint8_t *out, const uint8_t *in, size_t count, size_t cell_bytes, size_t plane_cells);

#endif
