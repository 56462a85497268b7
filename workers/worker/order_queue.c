/* A ring of orders. See order_queue.h. */
#include "workers/worker/order_queue.h"

#include <stdlib.h>

static bool order_queue_grow(order_queue *self)
{
    uint32_t room = self->room ? self->room * 2 : 64;
    trm_order *items = malloc(room * sizeof *items);
    if (!items)
        return false;
    for (uint32_t i = 0; i < self->count; i++)
        items[i] = self->items[(self->first + i) & (self->room - 1)];
    free(self->items);
    *self = (order_queue){.items = items, .count = self->count, .room = room};
    return true;
}

bool order_queue_put(order_queue *self, const trm_order *order)
{
    if (self->count == self->room && !order_queue_grow(self))
        return false;
    self->items[(self->first + self->count++) & (self->room - 1)] = *order;
    return true;
}

bool order_queue_put_first(order_queue *self, const trm_order *order)
{
    if (self->count == self->room && !order_queue_grow(self))
        return false;
    self->first = (self->first - 1) & (self->room - 1);
    self->items[self->first] = *order;
    self->count++;
    return true;
}

bool order_queue_take(order_queue *self, trm_order *out)
{
    if (self->count == 0)
        return false;
    *out = self->items[self->first];
    self->first = (self->first + 1) & (self->room - 1);
    self->count--;
    return true;
}

bool order_queue_remove(order_queue *self, const trm_order *order)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const trm_order *at = &self->items[(self->first + i) & (self->room - 1)];
        bool is_it = at->task == order->task && at->attempt == order->attempt;
        if (!is_it)
            self->items[(self->first + kept++) & (self->room - 1)] = *at;
    }
    bool found = kept < self->count;
    self->count = kept;
    return found;
}

void order_queue_close(order_queue *self)
{
    free(self->items);
    *self = (order_queue){0};
}
