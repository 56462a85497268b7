/* A ring of orders that grows as needed. One that is all zeros is empty. */
#ifndef TRM_WORKERS_ORDER_QUEUE_H
#define TRM_WORKERS_ORDER_QUEUE_H

#include "jobs/protocol/wire.h"

typedef struct order_queue {
    trm_order *items;
    uint32_t first, count, room; /* room: a power of two, or 0 */
} order_queue;

bool order_queue_put(order_queue *self, const trm_order *order); /* false: no memory */
bool order_queue_put_first(order_queue *self, const trm_order *order);
bool order_queue_remove(order_queue *self, const trm_order *order); /* false: not found */
bool order_queue_take(order_queue *self, trm_order *out);
static inline const trm_order *order_queue_at(const order_queue *self, uint32_t place)
{
    return &self->items[(self->first + place) & (self->room - 1)];
}
void order_queue_close(order_queue *self);

#endif
