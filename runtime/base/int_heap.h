/* A binary heap of integers, whose smallest is at[0]. Zero it to begin. */
#ifndef TRM_RUNTIME_BASE_INT_HEAP_H
#define TRM_RUNTIME_BASE_INT_HEAP_H

#include <stdint.h>

typedef struct trm_int_heap {
    uint64_t *at;
    uint32_t count, capacity;
} trm_int_heap;

/* Frees the memory and leaves an empty heap. */
void trm_int_heap_close(trm_int_heap *self);
/* Returns false, and changes nothing, if out of memory. */
bool trm_int_heap_push(trm_int_heap *self, uint64_t value);
/* Removes and returns the smallest. The heap must not be empty. */
uint64_t trm_int_heap_pop(trm_int_heap *self);

#endif
