/* Arrays that grow at their end. */
#ifndef TRM_RUNTIME_BASE_ARRAY_H
#define TRM_RUNTIME_BASE_ARRAY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Grows *items, which is from malloc or NULL, from `before` to `count` items, and zeroes the new ones.
 * Returns false, and changes nothing, if out of memory. */
static inline bool trm_array_grow(void **items, size_t before, size_t count, size_t item_bytes)
{
    uint8_t *grown = realloc(*items, (count + 1) * item_bytes);
    if (!grown)
        return false;
    memset(grown + before * item_bytes, 0, (count + 1 - before) * item_bytes);
    *items = grown;
    return true;
}

#endif
