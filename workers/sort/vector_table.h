/* One value per key, aligned and of any length, between two spills. It takes the place of pair_buffer.h for
 * wide folds, and for values that a kernel updates in place.
 *
 *     arena:  [ values → … │ room for two sort entries per key │ … ← keys │ buckets ]
 *
 * Keys lie apart from their values, so that look-ups stay in the cache however long the values are. The table
 * uses its whole arena, because the keys of an array repeat only after a whole step of it. Whether it is full
 * depends on the lengths alone, never on the seed. */
#ifndef TRM_WORKERS_VECTOR_TABLE_H
#define TRM_WORKERS_VECTOR_TABLE_H

#include "workers/sort/arena.h"
#include "workers/sort/sort.h"

/* Follows each value, to show a histogram's bin one past the end. As a double it is tiny, so any sum changes
 * it. */
#define TRM_VECTOR_GUARD 0x0123456789abcdefu

typedef struct trm_vector_entry {
    uint8_t *value;
    size_t len;
    uint32_t next; /* in its bucket, as a distance below `buckets`; 0: none */
    uint32_t key_len;
    uint8_t key[]; /* padded with zeros to whole words, at least two */
} trm_vector_entry;

typedef struct trm_vector_table {
    uint32_t *buckets;
    unsigned shift; /* a key's bucket is its hash >> shift */
    uint64_t seed;
    size_t count, buckets_max;
    uint8_t *values, *values_end, *entries;
} trm_vector_table;

/* Makes an empty table in a borrowed arena of at least 64 KiB. */
void trm_vector_table_init(trm_vector_table *self, trm_arena arena, uint64_t seed);
void trm_vector_table_clear(trm_vector_table *self);

/* Returns the key's entry, or NULL. */
trm_vector_entry *trm_vector_table_find(const trm_vector_table *self, const void *key, size_t key_len);
/* Adds a new key, with an uninitialised value of `len` bytes, a multiple of 8. NULL: it does not fit. */
trm_vector_entry *trm_vector_table_insert(trm_vector_table *self, const void *key, size_t key_len,
                                          size_t len);
/* Returns `len` unused, aligned bytes, valid until the next insert or sort; or NULL. */
void *trm_vector_table_spare(const trm_vector_table *self, size_t len);

/* The table's `count` entries follow each other from `entries` on. Returns the end of this one. */
const trm_vector_entry *trm_vector_entry_after(const trm_vector_entry *entry);

/* Returns `count` sort entries in key order, followed by room for as many. */
trm_sort_entry *trm_vector_table_sort(const trm_vector_table *self);
static inline const trm_vector_entry *trm_vector_table_at(const trm_vector_table *self, trm_sort_key key)
{
    return (const trm_vector_entry *)(self->entries + key.place - offsetof(trm_vector_entry, key));
}

static inline trm_vector_entry *trm_vector_table_follow(const trm_vector_table *self, uint32_t link)
{
    return (trm_vector_entry *)((uint8_t *)self->buckets - link);
}

static inline uint32_t *trm_vector_table_bucket(const trm_vector_table *self, uint64_t hash)
{
    return &self->buckets[hash * TRM_KEY_HASH_B >> self->shift];
}

/* trm_vector_table_find for a key of at most 16 bytes. */
static inline trm_vector_entry *trm_vector_table_find_short(const trm_vector_table *self, trm_key16 key,
                                                            size_t key_len)
{
    uint32_t link = *trm_vector_table_bucket(self, trm_key16_hash(key, key_len, self->seed));
    while (link) {
        trm_vector_entry *entry = trm_vector_table_follow(self, link);
        if (trm_load_u64(entry->key) == key.low && trm_load_u64(entry->key + 8) == key.high &&
            entry->key_len == key_len)
            return entry;
        link = entry->next;
    }
    return NULL;
}

/* For an entry whose guard was overwritten. */
static inline trm_status trm_vector_refuse_overrun(const trm_vector_entry *entry, trm_err *err)
{
    return trm_err_set(err, TRM_EREFUSED,
                       "the kernel wrote outside a vector of %zu numbers: check its indexes",
                       (size_t)entry->len / 8);
}

#endif
