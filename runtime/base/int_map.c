#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/int_map.h"

#include <assert.h>
#include <stdlib.h>

#define CAPACITY_MIN 16u

void trm_int_map_close(trm_int_map *self)
{
    free(self->slot);
    *self = (trm_int_map){0};
}

/* The capacity is mixed in, so that copying a map in the order of its slots forms no clusters. */
static size_t home_of(const trm_int_map *self, uint64_t key)
{
    uint64_t hash = (key + self->capacity) * 0x9e3779b97f4a7c15u;
    hash = (hash ^ hash >> 32) * 0xbf58476d1ce4e5b9u;
    return (hash >> 32) & (self->capacity - 1);
}

/* Returns the key's slot, or the empty one where it belongs. */
static size_t find(const trm_int_map *self, uint64_t key)
{
    size_t at = home_of(self, key);
    while (self->slot[at].key && self->slot[at].key != key)
        at = (at + 1) & (self->capacity - 1);
    return at;
}

uint64_t trm_int_map_get(const trm_int_map *self, uint64_t key)
{
    return self->count ? self->slot[find(self, key)].value : 0;
}

static bool grow(trm_int_map *self)
{
    trm_int_map grown = {.count = self->count,
                         .capacity = self->capacity ? 2 * self->capacity : CAPACITY_MIN};
    grown.slot = calloc(grown.capacity, sizeof *grown.slot);
    if (!grown.slot)
        return false;
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(self, &at, &pair);)
        grown.slot[find(&grown, pair.key)] = pair;
    free(self->slot);
    self->slot = grown.slot;
    self->capacity = grown.capacity;
    return true;
}

bool trm_int_map_put(trm_int_map *self, uint64_t key, uint64_t value)
{
    assert(key);
    if (self->count >= self->capacity / 2 && !grow(self))
        return false;
    trm_int_pair *slot = &self->slot[find(self, key)];
    self->count += !slot->key;
    *slot = (trm_int_pair){key, value};
    return true;
}

void trm_int_map_remove(trm_int_map *self, uint64_t key)
{
    if (!self->count)
        return;
    size_t hole = find(self, key), mask = self->capacity - 1;
    if (!self->slot[hole].key)
        return;
    for (size_t at = (hole + 1) & mask; self->slot[at].key; at = (at + 1) & mask) {
        bool passed_hole = ((at - home_of(self, self->slot[at].key)) & mask) >= ((at - hole) & mask);
        if (!passed_hole)
            continue;
        self->slot[hole] = self->slot[at];
        hole = at;
    }
    self->slot[hole] = (trm_int_pair){0};
    self->count--;
}

bool trm_int_map_next(const trm_int_map *self, size_t *at, trm_int_pair *out)
{
    while (*at < self->capacity) {
        *out = self->slot[(*at)++];
        if (out->key)
            return true;
    }
    return false;
}

static int by_key(const void *a, const void *b)
{
    const trm_int_pair *left = a, *right = b;
    return (left->key > right->key) - (left->key < right->key);
}

trm_int_pair *trm_int_map_sorted(const trm_int_map *self)
{
    trm_int_pair *all = calloc(self->count + 1, sizeof *all);
    if (!all)
        return NULL;
    for (size_t at = 0, i = 0; trm_int_map_next(self, &at, &all[i]);)
        i++;
    qsort(all, self->count, sizeof *all, by_key);
    return all;
}
