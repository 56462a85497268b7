/* See shared_lists.h. */
#include "workers/runs/shared_lists.h"

#include <stdlib.h>

#define FREE 0u
#define NO_SLOT TRM_SHARED_LISTS_MAX

static uint64_t owner_of(uint32_t task, uint32_t attempt)
{
    return (task + 1ull) << 32 | attempt;
}

static unsigned find_slot(const trm_shared_lists *self, uint64_t owner)
{
    for (unsigned slot = 0; self && slot < TRM_SHARED_LISTS_MAX; slot++)
        if (__atomic_load_n(&self->owner[slot], __ATOMIC_ACQUIRE) == owner)
            return slot;
    return NO_SLOT;
}

bool trm_shared_lists_put(trm_shared_lists *self, const trm_reduce_list *list)
{
    unsigned slot = find_slot(self, FREE);
    if (slot == NO_SLOT)
        return false;
    self->len[slot] = (uint32_t)trm_reduce_list_copy(list, self->bytes[slot], TRM_SHARED_LIST_BYTES);
    if (!self->len[slot])
        return false;
    __atomic_store_n(&self->owner[slot], owner_of(list->task, list->attempt), __ATOMIC_RELEASE);
    return true;
}

bool trm_shared_lists_remove(trm_shared_lists *self, const trm_order *order)
{
    unsigned slot = find_slot(self, owner_of(order->task, order->attempt));
    if (slot == NO_SLOT)
        return false;
    __atomic_store_n(&self->owner[slot], FREE, __ATOMIC_RELEASE);
    return true;
}

const uint8_t *trm_shared_lists_find(const trm_shared_lists *self, const trm_order *order, size_t *len)
{
    unsigned slot = find_slot(self, owner_of(order->task, order->attempt));
    if (slot == NO_SLOT)
        return NULL;
    *len = self->len[slot];
    return self->bytes[slot];
}

void trm_shared_lists_add_skip(trm_shared_lists *self, trm_int_map *known, uint32_t task, uint32_t record)
{
    uint64_t skip = (uint64_t)task << 32 | record;
    if (!self || self->skips_count == TRM_SKIPS_MAX || trm_int_map_get(known, skip + 1))
        return;
    if (!trm_int_map_put(known, skip + 1, 1))
        return;
    self->skip[self->skips_count] = skip;
    __atomic_store_n(&self->skips_count, self->skips_count + 1, __ATOMIC_RELEASE);
}

static int compare_records(const void *one, const void *other)
{
    const uint32_t *a = one, *b = other;
    return (*a > *b) - (*a < *b);
}

bool trm_shared_lists_skips(const trm_shared_lists *self, const trm_order *order, trm_writer *out)
{
    uint32_t shared = self && order->listed_skips ? __atomic_load_n(&self->skips_count, __ATOMIC_ACQUIRE) : 0;
    trm_writer_reset(out);
    for (uint32_t i = 0; i < order->skips_count; i++)
        trm_put_bytes(out, &order->skip[i], sizeof(uint32_t));
    for (uint32_t i = 0; i < shared; i++)
        if (self->skip[i] >> 32 == order->task)
            trm_put_bytes(out, &(uint32_t){(uint32_t)self->skip[i]}, sizeof(uint32_t));
    size_t count = out->len / sizeof(uint32_t);
    if (count)
        qsort(out->data, count, sizeof(uint32_t), compare_records);
    return count == (size_t)order->skips_count + order->listed_skips;
}
