/* The fetcher's table of slices, and the lists that run through it. */
#include "workers/shuffle/fetch_self.h"

#include <assert.h>
#include <stdlib.h>

static list *list_of(trm_fetcher *self, const slice *of)
{
    return of->place == IN_DONE      ? &self->done
           : of->place == IN_REMOVAL ? &self->removals
           : of->place == IN_WAITING ? &self->peers[of->from].waiting
                                     : &self->peers[of->from].more;
}

void fetch_list_add(trm_fetcher *self, uint32_t number, place where)
{
    slice *added = &self->slices[number];
    assert(added->place == IN_NO_LIST);
    added->place = (uint8_t)where;
    list *to = list_of(self, added);
    added->next = NONE;
    added->previous = to->last;
    *(to->last == NONE ? &to->first : &self->slices[to->last].next) = number;
    to->last = number;
}

void fetch_list_remove(trm_fetcher *self, uint32_t number)
{
    slice *gone = &self->slices[number];
    if (gone->place == IN_NO_LIST)
        return;
    list *from = list_of(self, gone);
    *(gone->previous == NONE ? &from->first : &self->slices[gone->previous].next) = gone->next;
    *(gone->next == NONE ? &from->last : &self->slices[gone->next].previous) = gone->previous;
    gone->place = IN_NO_LIST;
}

static uint32_t hash(const trm_slice_id *id)
{
    uint64_t z = ((uint64_t)id->task << 32 | id->attempt) * 0x9e3779b97f4a7c15ull;
    z ^= ((uint64_t)id->first << 32 | id->last) * 0xbf58476d1ce4e5b9ull;
    return (uint32_t)((z ^ (z >> 29)) * 0x94d049bb133111ebull >> 32);
}

static bool same(const trm_slice_id *a, const trm_slice_id *b)
{
    return a->task == b->task && a->attempt == b->attempt && a->first == b->first && a->last == b->last;
}

uint32_t fetch_find(const trm_fetcher *self, const trm_slice_id *id)
{
    uint32_t at = self->buckets[hash(id) & (self->buckets_count - 1)];
    while (at != NONE && !same(&self->slices[at].id, id))
        at = self->slices[at].next_hashed;
    return at;
}

static void hash_in(trm_fetcher *self, uint32_t number)
{
    uint32_t *bucket = &self->buckets[hash(&self->slices[number].id) & (self->buckets_count - 1)];
    self->slices[number].next_hashed = *bucket;
    *bucket = number;
}

static void hash_out(trm_fetcher *self, uint32_t number)
{
    uint32_t *at = &self->buckets[hash(&self->slices[number].id) & (self->buckets_count - 1)];
    while (*at != number)
        at = &self->slices[*at].next_hashed;
    *at = self->slices[number].next_hashed;
}

bool fetch_grow(trm_fetcher *self)
{
    uint32_t room = self->room ? self->room * 2 : BUCKETS_MIN;
    slice *slices = realloc(self->slices, room * sizeof *slices);
    if (!slices)
        return false;
    self->slices = slices;
    uint32_t *buckets = malloc(room * sizeof *buckets);
    if (!buckets)
        return false;
    free(self->buckets);
    self->buckets = buckets;
    self->buckets_count = self->room = room;
    for (uint32_t i = 0; i < room; i++)
        buckets[i] = NONE;
    for (uint32_t i = 0; i < self->count; i++)
        if (slices[i].used)
            hash_in(self, i);
    return true;
}

static uint32_t slice_make(trm_fetcher *self)
{
    uint32_t number = self->free;
    if (number != NONE) {
        self->free = self->slices[number].next;
        return number;
    }
    return self->count == self->room && !fetch_grow(self) ? NONE : self->count++;
}

bool fetch_slice_add(trm_fetcher *self, const slice *what, uint32_t *number)
{
    *number = slice_make(self);
    if (*number == NONE)
        return false;
    self->slices[*number] = *what;
    hash_in(self, *number);
    return true;
}

void fetch_slice_free(trm_fetcher *self, uint32_t number)
{
    slice *gone = &self->slices[number];
    assert(!gone->file);
    fetch_list_remove(self, number);
    hash_out(self, number);
    free(gone->why);
    *gone = (slice){.next = self->free};
    self->free = number;
}
