#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/upkeep/queue_past.h"

#include <assert.h>
#include <stdlib.h>

void trm_queue_past_close(trm_queue_past *self)
{
    trm_int_map_close(&self->repeats);
    TRM_VEC_CLOSE(&self->removed);
    TRM_VEC_CLOSE(&self->keys);
    trm_int_map_close(&self->retired);
}

/* ---- Repeats ---- */

bool trm_queue_past_link(trm_queue_past *self, uint64_t id, uint64_t repeat, trm_queue_link link)
{
    assert(id < repeat && !trm_queue_past_next(self, id));
    return trm_int_map_put(&self->repeats, id, repeat * TRM_LINKS + link);
}

uint64_t trm_queue_past_next(const trm_queue_past *self, uint64_t id)
{
    return trm_int_map_get(&self->repeats, id) / TRM_LINKS;
}

/* One repair makes the whole chain count, but nothing replaces a success. */
uint64_t trm_queue_past_latest(const trm_queue_past *self, uint64_t id, trm_queue_link least)
{
    uint64_t latest = id;
    bool follows = false;
    for (uint64_t item; (item = trm_int_map_get(&self->repeats, latest)); latest = item / TRM_LINKS) {
        if (item % TRM_LINKS == TRM_LINK_REST && least != TRM_LINK_REST)
            break;
        follows |= item % TRM_LINKS >= least;
    }
    return follows ? latest : id;
}

bool trm_queue_past_originals(const trm_queue_past *self, trm_int_map *out)
{
    trm_int_pair *links = trm_int_map_sorted(&self->repeats);
    bool has_memory = links;
    for (size_t i = 0; has_memory && i < self->repeats.count; i++) {
        uint64_t original = trm_int_map_get(out, links[i].key);
        if (!original)
            original = links[i].key;
        has_memory = trm_int_map_put(out, links[i].value / TRM_LINKS, original);
    }
    free(links);
    return has_memory;
}

/* ---- Removals ---- */

static int by_id(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a / 2, right = *(const uint64_t *)b / 2;
    return (left > right) - (left < right);
}

/* Searches the first `count`. */
static const uint64_t *find_removed(const trm_queue_past *self, size_t count, uint64_t id)
{
    if (!count)
        return NULL;
    return bsearch(&(uint64_t){2 * id}, self->removed.at, count, sizeof id, by_id);
}

bool trm_queue_past_is_removed(const trm_queue_past *self, uint64_t id)
{
    return find_removed(self, trm_queue_past_count_removed(self), id);
}

bool trm_queue_past_is_removed_failure(const trm_queue_past *self, uint64_t id)
{
    const uint64_t *item = find_removed(self, trm_queue_past_count_removed(self), id);
    return item && *item % 2;
}

bool trm_queue_past_remove(trm_queue_past *self, trm_reader removals, trm_int_map *failures)
{
    size_t before = trm_queue_past_count_removed(self);
    for (trm_queue_removal one; trm_queue_removal_next(&one, &removals);) {
        if (find_removed(self, before, one.id))
            continue;
        bool is_replaced = trm_int_map_get(&self->repeats, one.id) % TRM_LINKS != TRM_LINK_REST;
        bool has_failed = is_replaced || trm_int_map_get(failures, one.id);
        TRM_PUSH(&self->removed, 2 * one.id + has_failed);
        trm_int_map_remove(failures, one.id);
        if (trm_queue_key_is_set(one.once))
            TRM_PUSH(&self->keys, one);
    }
    if (trm_queue_past_count_removed(self) > before)
        TRM_VEC_SORT(&self->removed, by_id);
    return !self->removed.failed && !self->keys.failed;
}

uint64_t trm_queue_past_owner_of(const trm_queue_past *self, trm_queue_key once)
{
    TRM_FOR_EACH (key, &self->keys)
        if (memcmp(&key->once, &once, sizeof once) == 0)
            return key->id;
    return 0;
}

/* ---- As bytes: two maps and the steps between removed IDs, each ending with 0, and then the keys ---- */

static void put_pairs(const trm_int_map *map, trm_writer *out)
{
    trm_int_pair *all = trm_int_map_sorted(map);
    out->failed |= !all;
    for (size_t i = 0; all && i < map->count; i++) {
        trm_put_varint(out, all[i].key);
        trm_put_varint(out, all[i].value);
    }
    trm_put_varint(out, 0);
    free(all);
}

void trm_queue_past_encode(const trm_queue_past *self, trm_writer *out)
{
    const uint64_t *removed = self->removed.at;
    uint64_t before = 0;
    if (!self->repeats.count && !self->removed.count && !self->retired.count)
        return;
    put_pairs(&self->repeats, out);
    put_pairs(&self->retired, out);
    for (size_t i = 0; i < trm_queue_past_count_removed(self); before = removed[i++])
        trm_put_varint(out, removed[i] - before);
    trm_put_varint(out, 0);
    TRM_FOR_EACH (key, &self->keys)
        trm_queue_removal_encode(key, out);
}

bool trm_queue_past_decode(trm_queue_past *self, trm_reader in)
{
    if (self->removed.count) /* a second field would break their order */
        return false;
    for (uint64_t id; (id = trm_get_varint(&in));) {
        uint64_t item = trm_get_varint_max(&in, TRM_LINKS * TRM_QUEUE_NUMBER_MAX);
        if (item / TRM_LINKS <= id || !trm_int_map_put(&self->repeats, id, item))
            return false;
    }
    for (uint64_t allocation; (allocation = trm_get_varint(&in));)
        if (trm_get_varint(&in) != 1 || !trm_int_map_put(&self->retired, allocation, 1))
            return false;
    for (uint64_t item = 0, step; (step = trm_get_varint_max(&in, 2 * TRM_QUEUE_NUMBER_MAX - item));
         item += step)
        TRM_PUSH(&self->removed, item + step);
    for (trm_queue_removal one; trm_queue_removal_next(&one, &in);)
        TRM_PUSH(&self->keys, one);
    return trm_reader_done(&in) && !self->removed.failed && !self->keys.failed;
}
