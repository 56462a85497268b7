/* See shared_lists.h. */
#include "workers/runs/shared_lists.h"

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
