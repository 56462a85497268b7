/* See array.h. */
#include "runtime/base/array.h"

#include <sys/param.h>

#define FIRST_BYTES 256u

bool trm_array_reserve(void **items, size_t *room, size_t count, size_t item_bytes)
{
    size_t wanted = MAX(count, MAX(2 * *room, FIRST_BYTES / item_bytes));
    if (wanted > PTRDIFF_MAX / item_bytes)
        return false;
    void *grown = realloc(*items, wanted * item_bytes);
    if (!grown)
        return false;
    *items = grown;
    *room = wanted;
    return true;
}

bool trm_array_reserve32(void **items, uint32_t *room, size_t count, size_t item_bytes)
{
    size_t wide = *room;
    if (count > UINT32_MAX || !trm_array_reserve(items, &wide, count, item_bytes))
        return false;
    *room = (uint32_t)MIN(wide, UINT32_MAX);
    return true;
}

int trm_compare_u64(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}
