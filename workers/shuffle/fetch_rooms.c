/* See fetch_rooms.h. */
#include "workers/shuffle/fetch_rooms.h"

#include "jobs/protocol/wire.h"
#include "runtime/base/clock.h"
#include "runtime/base/min_max.h"

#define FULL_MS 50u

static_assert(TRM_POOL_PAGE_BYTES == TRM_ATTACHMENT_BYTES_MAX, "a page is a room");
static_assert(TRM_FETCH_BYTES_MAX == TRM_ATTACHMENT_BYTES_MAX, "every reply fits a room");

typedef struct refill {
    trm_work work;
    trm_run_pool *pool;
    unsigned wanted, count;
    uint8_t *page[TRM_FETCH_ROOMS_SPARE];
} refill;

static void take_pages(trm_work *work)
{
    refill *self = (refill *)work;
    while (self->count < self->wanted && (self->page[self->count] = trm_run_pool_take_page(self->pool)))
        self->count++;
}

static void destroy_refill(trm_work *work)
{
    refill *self = (refill *)work;
    while (self->count)
        trm_run_pool_give(self->pool, self->page[--self->count], TRM_POOL_PAGE_BYTES);
    free(self);
}

void trm_fetch_rooms_open(trm_fetch_rooms *self, trm_run_pool *pool, trm_transport *transport,
                          trm_background *background)
{
    if (!self->pool && transport->ops->attachments)
        *self = (trm_fetch_rooms){.pool = pool, .transport = transport, .background = background};
}

unsigned trm_fetch_rooms_unused(const trm_fetch_rooms *self)
{
    return self->pool ? self->transport->ops->attachments->rooms(self->transport) : 0;
}

static void give_back(trm_fetch_rooms *self, unsigned kept)
{
    for (; trm_fetch_rooms_unused(self) > kept; self->out--)
        trm_run_pool_give(self->pool, self->transport->ops->attachments->withdraw(self->transport),
                          TRM_POOL_PAGE_BYTES);
}

void trm_fetch_rooms_close(trm_fetch_rooms *self)
{
    give_back(self, 0);
    if (self->refill)
        trm_work_detach(&self->refill->work);
    *self = (trm_fetch_rooms){0};
}

static void end_refill(trm_fetch_rooms *self, uint64_t now_ns)
{
    refill *done = self->refill;
    if (done->count < done->wanted)
        self->refill_ns = now_ns + FULL_MS * TRM_NS_PER_MS;
    for (; done->count; self->out++)
        self->transport->ops->attachments->offer(self->transport, done->page[--done->count]);
    destroy_refill(&done->work);
    self->refill = NULL;
}

static void begin_refill(trm_fetch_rooms *self, unsigned count)
{
    self->refill = malloc(sizeof *self->refill);
    if (!self->refill)
        return;
    *self->refill =
        (refill){.work = {.run = take_pages, .destroy = destroy_refill}, .pool = self->pool, .wanted = count};
    trm_background_submit(self->background, &self->refill->work);
}

bool trm_fetch_rooms_step(trm_fetch_rooms *self, unsigned wanted, uint64_t now_ns)
{
    bool is_refilled = self->refill && trm_work_is_done(&self->refill->work);
    if (is_refilled)
        end_refill(self, now_ns);
    give_back(self, wanted);
    unsigned lacking = wanted - trm_fetch_rooms_unused(self);
    lacking = (unsigned)trm_smaller(lacking, TRM_ATTACHMENT_ROOMS_MAX - self->out);
    if (lacking && self->pool && !self->refill && now_ns >= self->refill_ns)
        begin_refill(self, (unsigned)trm_smaller(lacking, TRM_FETCH_ROOMS_SPARE));
    return is_refilled;
}

uint8_t *trm_fetch_rooms_keep(trm_fetch_rooms *self, size_t *len)
{
    uint8_t *page = self->pool ? self->transport->ops->attachments->keep(self->transport, len) : NULL;
    self->out -= page != NULL;
    return page;
}
