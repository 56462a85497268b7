#include "workers/sort/vector_table.h"

#include <assert.h>

#define BUCKETS_FIRST 512u
#define BUCKETS_MAX (16u << 20)
#define BUCKETS_PER_KEY 4u /* collisions cost mispredicted branches */
#define BUCKETS_SHARE 32u  /* of the arena, at most */
#define ENTRIES_BYTES_MAX (1u << 30)
#define SORT_BYTES (2 * sizeof(trm_sort_entry))

static size_t entry_bytes(size_t key_len)
{
    if (key_len < sizeof(trm_key16))
        key_len = sizeof(trm_key16);
    return sizeof(trm_vector_entry) + (key_len + 7) / 8 * 8;
}

const trm_vector_entry *trm_vector_entry_after(const trm_vector_entry *entry)
{
    return (const trm_vector_entry *)((const uint8_t *)entry + entry_bytes(entry->key_len));
}

static uint32_t link_to(const trm_vector_table *self, const void *entry)
{
    return (uint32_t)((const uint8_t *)self->buckets - (const uint8_t *)entry);
}

static void link_entry(trm_vector_table *self, trm_vector_entry *entry)
{
    uint32_t *bucket =
        trm_vector_table_bucket(self, trm_key_hash_seeded(entry->key, entry->key_len, self->seed));
    entry->next = *bucket;
    *bucket = link_to(self, entry);
}

static void rehash(trm_vector_table *self, size_t buckets)
{
    self->shift = 64 - (unsigned)__builtin_ctzll(buckets);
    memset(self->buckets, 0, buckets * sizeof *self->buckets);
    uint8_t *at = self->entries;
    for (size_t i = 0; i < self->count; i++) {
        trm_vector_entry *entry = (trm_vector_entry *)at;
        link_entry(self, entry);
        at += entry_bytes(entry->key_len);
    }
    assert(at == (uint8_t *)self->buckets);
}

void trm_vector_table_init(trm_vector_table *self, trm_arena arena, uint64_t seed)
{
    size_t buckets = BUCKETS_FIRST, most = arena.bytes / BUCKETS_SHARE / sizeof *self->buckets;
    assert(buckets <= most && arena.bytes % 8 == 0);
    while (buckets < BUCKETS_MAX && 2 * buckets <= most)
        buckets *= 2;
    *self = (trm_vector_table){.buckets = (uint32_t *)(arena.base + arena.bytes) - buckets,
                               .seed = seed,
                               .buckets_max = buckets,
                               .values = arena.base};
    trm_vector_table_clear(self);
}

void trm_vector_table_clear(trm_vector_table *self)
{
    self->count = 0;
    self->values_end = self->values;
    self->entries = (uint8_t *)self->buckets;
    rehash(self, BUCKETS_FIRST);
}

trm_vector_entry *trm_vector_table_find(const trm_vector_table *self, const void *key, size_t key_len)
{
    if (key_len <= sizeof(trm_key16))
        return trm_vector_table_find_short(self, trm_key16_load(key, key_len), key_len);
    uint32_t link = *trm_vector_table_bucket(self, trm_key_hash_long(key, key_len, self->seed));
    while (link) {
        trm_vector_entry *entry = trm_vector_table_follow(self, link);
        if (entry->key_len == key_len && memcmp(entry->key, key, key_len) == 0)
            return entry;
        link = entry->next;
    }
    return NULL;
}

void *trm_vector_table_spare(const trm_vector_table *self, size_t len)
{
    return len <= (size_t)(self->entries - self->values_end) ? self->values_end : NULL;
}

trm_vector_entry *trm_vector_table_insert(trm_vector_table *self, const void *key, size_t key_len, size_t len)
{
    size_t bytes = entry_bytes(key_len), buckets = (size_t)1 << (64 - self->shift);
    assert(len % 8 == 0 && key_len < ENTRIES_BYTES_MAX);
    if (!trm_vector_table_spare(self, len + sizeof(uint64_t) + bytes + (self->count + 1) * SORT_BYTES) ||
        link_to(self, self->entries) > ENTRIES_BYTES_MAX)
        return NULL;
    if (self->count * BUCKETS_PER_KEY >= buckets && buckets < self->buckets_max)
        rehash(self, 2 * buckets);
    self->entries -= bytes;
    trm_vector_entry *entry = memset(self->entries, 0, bytes);
    entry->value = self->values_end;
    entry->len = len;
    entry->key_len = (uint32_t)key_len;
    memcpy(entry->key, key, key_len);
    link_entry(self, entry);
    trm_store_u64(self->values_end + len, TRM_VECTOR_GUARD);
    self->values_end += len + sizeof(uint64_t);
    self->count++;
    return entry;
}

trm_sort_entry *trm_vector_table_sort(const trm_vector_table *self)
{
    trm_sort_entry *sorted = trm_vector_table_spare(self, self->count * SORT_BYTES);
    const uint8_t *at = self->entries;
    assert(sorted);
    for (size_t i = 0; i < self->count; i++) {
        const trm_vector_entry *entry = (const trm_vector_entry *)at;
        sorted[i].prefix = trm_sort_prefix(entry->key, entry->key_len);
        sorted[i].key = trm_sort_key_make((size_t)(entry->key - self->entries), entry->key_len, 2, 1);
        at += entry_bytes(entry->key_len);
    }
    trm_sort(sorted, sorted + self->count, self->count, self->entries, 0);
    return sorted;
}
