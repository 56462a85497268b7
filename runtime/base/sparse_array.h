/* Arrays that grow at their end, and in which long stretches of zeros take no memory. They hold a row for
 * every task of a loop, of which only the last rounds matter. NULL is an empty array. */
#ifndef TRM_RUNTIME_BASE_SPARSE_ARRAY_H
#define TRM_RUNTIME_BASE_SPARSE_ARRAY_H

#include <stddef.h>

/* Makes room for `count` items; new ones are zero. Returns false, and changes nothing, if out of memory. */
bool trm_sparse_array_grow(void **items, size_t count, size_t item_bytes);
/* Zeroes the items [begin, end), and gives their memory back. */
void trm_sparse_array_clear(void *items, size_t begin, size_t end, size_t item_bytes);
void trm_sparse_array_free(void *items);

#endif
