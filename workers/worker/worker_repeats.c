/* Orders that wait for a new executor. See worker_repeats.h. */
#include "workers/worker/worker_repeats.h"

#include "runtime/base/diag.h"

#include <assert.h>

static void warn_of_cap(trm_worker *self, const char *death)
{
    if (self->has_warned_of_repeat)
        return;
    self->has_warned_of_repeat = true;
    trm_warn("%s; such a task runs again with a malloc that fails at the limit, as all tasks do with "
             "--memory-overcommit off",
             death);
}

bool worker_repeats_add(trm_worker *self, const trm_pool_event *death)
{
    assert(death->running && death->is_inconclusive);
    trm_order order = death->lost[0];
    order.executor = (uint16_t)death->executor;
    if (order.is_capped)
        warn_of_cap(self, death->err.text);
    trm_debug("%s; the task runs again in a new executor", death->err.text);
    return order_queue_put(&self->repeats, &order);
}

bool worker_repeats_feed(trm_worker *self)
{
    bool any = false;
    trm_order order;
    for (uint32_t left = self->repeats.count; left && order_queue_take(&self->repeats, &order); left--) {
        if (trm_pool_submit(self->pool, order.executor, &order, 1) == TRM_OK)
            any = true;
        else
            order_queue_put(&self->repeats, &order); /* cannot fail: reuses the slot just freed */
    }
    return any;
}
