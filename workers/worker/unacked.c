/* See unacked.h. Entries are stored in an array and indexed by a chained hash table. */
#include "workers/worker/unacked.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ROOM_FIRST 64u
#define EMPTY ((unacked_list){UNACKED_NONE, UNACKED_NONE})

void trm_unacked_init(trm_unacked *self)
{
    *self = (trm_unacked){.free = UNACKED_NONE};
    self->held = self->due = self->kept = EMPTY;
}

void trm_unacked_close(trm_unacked *self)
{
    unacked_list lists[] = {self->due, self->kept};
    for (unsigned i = 0; i < 2; i++)
        for (uint32_t at = lists[i].first; at != UNACKED_NONE; at = self->entry[at].next)
            free(self->entry[at].bytes);
    free(self->entry);
    free(self->bucket);
    trm_unacked_init(self);
}

/* ---- Lists ------------------------------------------------------------------------------------ */

static void put(trm_unacked *self, unacked_list *list, uint32_t at)
{
    unacked_attempt *entry = &self->entry[at];
    entry->next = UNACKED_NONE;
    entry->previous = list->last;
    *(list->last == UNACKED_NONE ? &list->first : &self->entry[list->last].next) = at;
    list->last = at;
}

static void take(trm_unacked *self, unacked_list *list, uint32_t at)
{
    unacked_attempt *entry = &self->entry[at];
    *(entry->previous == UNACKED_NONE ? &list->first : &self->entry[entry->previous].next) = entry->next;
    *(entry->next == UNACKED_NONE ? &list->last : &self->entry[entry->next].previous) = entry->previous;
}

/* ---- Hash table ------------------------------------------------------------------------------- */

static uint32_t *bucket_of(const trm_unacked *self, const trm_order *order)
{
    uint64_t key = (uint64_t)order->attempt << 32 | order->task;
    return &self->bucket[(uint32_t)((key * 0x9e3779b97f4a7c15u) >> 32) & (self->room - 1)];
}

static bool is_of(const unacked_attempt *entry, const trm_order *order)
{
    return entry->order.task == order->task && entry->order.attempt == order->attempt;
}

static uint32_t find(const trm_unacked *self, const trm_order *order)
{
    if (!self->room)
        return UNACKED_NONE;
    uint32_t at = *bucket_of(self, order);
    while (at != UNACKED_NONE && !is_of(&self->entry[at], order))
        at = self->entry[at].chain;
    return at;
}

static void chain_in(trm_unacked *self, uint32_t at)
{
    uint32_t *bucket = bucket_of(self, &self->entry[at].order);
    self->entry[at].chain = *bucket;
    *bucket = at;
}

static void chain_out(trm_unacked *self, uint32_t at)
{
    uint32_t *link = bucket_of(self, &self->entry[at].order);
    while (*link != at)
        link = &self->entry[*link].chain;
    *link = self->entry[at].chain;
}

/* ---- Adding and removing ----------------------------------------------------------------------- */

static bool grow(trm_unacked *self)
{
    uint32_t room = self->room ? self->room * 2 : ROOM_FIRST, was = self->room;
    unacked_attempt *entry = realloc(self->entry, room * sizeof *entry);
    if (!entry)
        return false;
    self->entry = entry;
    uint32_t *bucket = malloc(room * sizeof *bucket);
    if (!bucket)
        return false;
    free(self->bucket);
    self->bucket = bucket;
    self->room = room;
    memset(bucket, 0xff, room * sizeof *bucket); /* UNACKED_NONE */
    for (uint32_t i = 0; i < was; i++)           /* the array was full, so all are in use */
        chain_in(self, i);
    for (uint32_t i = room; i-- > was;) {
        self->entry[i] = (unacked_attempt){.order = {.task = UNACKED_NONE}, .chain = self->free};
        self->free = i;
    }
    return true;
}

trm_status trm_unacked_add(trm_unacked *self, const trm_order *order)
{
    if (find(self, order) != UNACKED_NONE)
        return TRM_AGAIN;
    if (self->free == UNACKED_NONE && !grow(self))
        return TRM_ENOMEM;
    uint32_t at = self->free;
    self->free = self->entry[at].chain;
    self->entry[at] = (unacked_attempt){.order = *order};
    chain_in(self, at);
    put(self, &self->held, at);
    self->count++;
    return TRM_OK;
}

static void forget(trm_unacked *self, uint32_t at)
{
    unacked_attempt *entry = &self->entry[at];
    chain_out(self, at);
    self->bytes -= entry->len;
    free(entry->bytes);
    *entry = (unacked_attempt){.order = {.task = UNACKED_NONE}, .chain = self->free};
    self->free = at;
    self->count--;
}

bool trm_unacked_report(trm_unacked *self, const trm_order *order, const void *bytes, size_t len)
{
    assert(len > 0 && len <= TRM_MESSAGE_BYTES_MAX);
    uint32_t at = find(self, order);
    if (at == UNACKED_NONE || self->entry[at].len)
        return false;
    unacked_attempt *entry = &self->entry[at];
    take(self, &self->held, at);
    entry->bytes = malloc(len);
    if (!entry->bytes) {
        forget(self, at);
        return false;
    }
    memcpy(entry->bytes, bytes, len);
    entry->len = (uint32_t)len;
    self->bytes += len;
    self->due_bytes += len;
    put(self, &self->due, at);
    return true;
}

bool trm_unacked_remove(trm_unacked *self, const trm_order *order)
{
    uint32_t at = find(self, order);
    if (at == UNACKED_NONE || !self->entry[at].len)
        return false;
    bool sent = self->entry[at].sent;
    take(self, sent ? &self->kept : &self->due, at);
    self->due_bytes -= sent ? 0 : self->entry[at].len;
    forget(self, at);
    return true;
}

bool trm_unacked_cancel(trm_unacked *self, const trm_order *order)
{
    uint32_t at = find(self, order);
    if (at == UNACKED_NONE || self->entry[at].len)
        return false;
    self->entry[at].cancelled = true;
    return true;
}

bool trm_unacked_is_cancelled(const trm_unacked *self, const trm_order *order)
{
    uint32_t at = find(self, order);
    return at != UNACKED_NONE && self->entry[at].cancelled;
}

/* ---- Sending ------------------------------------------------------------------------------------ */

const unacked_attempt *trm_unacked_due(const trm_unacked *self)
{
    return self->due.first == UNACKED_NONE ? NULL : &self->entry[self->due.first];
}

const unacked_attempt *trm_unacked_after(const trm_unacked *self, const unacked_attempt *entry)
{
    return entry->next == UNACKED_NONE ? NULL : &self->entry[entry->next];
}

void trm_unacked_sent(trm_unacked *self, uint32_t count)
{
    while (count-- > 0) {
        uint32_t at = self->due.first;
        assert(at != UNACKED_NONE);
        take(self, &self->due, at);
        self->due_bytes -= self->entry[at].len;
        self->entry[at].sent = true;
        put(self, &self->kept, at);
    }
}

void trm_unacked_send_again(trm_unacked *self)
{
    if (self->kept.first == UNACKED_NONE)
        return;
    for (uint32_t at = self->kept.first; at != UNACKED_NONE; at = self->entry[at].next)
        self->entry[at].sent = false;
    if (self->due.first == UNACKED_NONE) {
        self->due = self->kept;
    } else {
        self->entry[self->kept.last].next = self->due.first;
        self->entry[self->due.first].previous = self->kept.last;
        self->due.first = self->kept.first;
    }
    self->kept = EMPTY;
    self->due_bytes = self->bytes;
}

bool trm_unacked_next(const trm_unacked *self, uint32_t *at, trm_order *out)
{
    while (*at < self->room && self->entry[*at].order.task == UNACKED_NONE)
        ++*at;
    if (*at >= self->room)
        return false;
    *out = self->entry[(*at)++].order;
    return true;
}
