/* Keys and their accumulators, in an open-addressing hash table with linear probing.
 *
 * A slot is 32 bytes: a key of up to 16 bytes lies in it padded with zeros, so that comparing
 * it is comparing two words and a length; a longer one lies in the arena, its first 8 bytes
 * in the slot. An accumulator of up to 8 bytes lies in the slot, a larger one in the arena.
 *
 *   arena:  [ table │ free          │ … ← keys ]   even generations
 *           [ free  │ table of half │ … ← keys ]   odd generations
 *
 * The table doubles by moving into the other half of its area, so growing allocates no memory. The free
 * space always has room for two sort entries per key, which a spill needs.
 *
 * The table is larger than the cache and accessed at random. For a short key with a built-in fold, an
 * insert therefore prefetches the slot and is deferred until TRM_FOLD_WAITING more pairs have arrived.
 * Cache misses then overlap, and the branches that depend on the slot resolve immediately. */
#ifndef TRM_WORKERS_FOLD_TABLE_H
#define TRM_WORKERS_FOLD_TABLE_H

#include "workers/sort/arena.h"
#include "workers/sort/folds.h"
#include "workers/sort/key.h"
#include "workers/sort/sort.h"

#define TRM_FOLD_SLOTS_FIRST 1024u
#define TRM_FOLD_KEY_INLINE 16u
#define TRM_FOLD_WAITING 64u

typedef struct trm_fold_slot {
    uint64_t low;   /* the key's first 8 bytes, as loaded */
    uint64_t high;  /* the next 8 bytes, or a long key's arena offset */
    uint64_t state; /* the accumulator, or its arena offset */
    uint64_t tag;   /* 32-bit hash << 32 | (key length + 1); 0: free slot */
} trm_fold_slot;

/* Computes the tag of a key for lookup or insertion. */
static inline uint64_t trm_fold_tag(uint64_t hash, size_t key_len)
{
    return (hash & ~(uint64_t)UINT32_MAX) | (key_len + 1);
}
static inline size_t trm_fold_tag_len(uint64_t tag)
{
    return (size_t)(uint32_t)tag - 1;
}

typedef struct trm_fold_pair {
    uint64_t low, high, value, tag;
} trm_fold_pair;

typedef struct trm_fold_table {
    trm_fold_slot *slots;
    unsigned shift; /* slot of a key: tag >> shift */
    size_t mask;    /* slots - 1 */
    size_t used, used_max;
    const trm_fold *fold;
    bool state_inline;
    uint64_t seed;
    uint64_t free_end; /* long keys and accumulators lie from here to the arena's end */
    uint64_t floor;    /* lower bound of free_end, excluding sort space */
    size_t slots_max;
    trm_arena arena;
    uint64_t pairs_in; /* since begin, excluding queued pairs */
    uint64_t bytes_in; /* key and value bytes of those pairs */
    bool waits;        /* queue pairs with short keys before adding them */
    unsigned waiting;  /* queued; below TRM_FOLD_WAITING between calls */
    trm_fold_pair pair[TRM_FOLD_WAITING];
} trm_fold_table;

/* Borrows `fold`. The table has exclusive use of the arena until it is emptied. */
void trm_fold_table_init(trm_fold_table *self, trm_arena arena, const trm_fold *fold, uint64_t seed);
/* Removes all keys, but keeps queued pairs. Shrinks the table to about the size that was needed. */
void trm_fold_table_clear(trm_fold_table *self);

/* Removes all keys and queued pairs, and resets the counters. For a fold that rounds, also resets the table
 * size, so that every attempt of a task produces the same sums. */
void trm_fold_table_begin(trm_fold_table *self);

/* Adds a pair immediately; works for any key and fold. The value is fold->bytes long. Returns TRM_OK, or
 * TRM_AGAIN and adds nothing if the table is full. */
trm_status trm_fold_table_add(trm_fold_table *self, const void *key, size_t key_len, const void *value);

/* Adds the queued pairs. Returns TRM_AGAIN if the table is full and some are still queued. */
trm_status trm_fold_table_settle(trm_fold_table *self);

/* Queues a pair with a key of up to 16 bytes; `waits` must be set. Returns false if the queue is now full:
 * settle before the next call. */
static inline bool trm_fold_table_wait(trm_fold_table *self, const void *key, size_t key_len, uint64_t value)
{
    trm_key16 k = trm_key16_load(key, key_len);
    uint64_t tag = trm_fold_tag(trm_key16_hash(k, key_len, self->seed), key_len);
    __builtin_prefetch(&self->slots[tag >> self->shift], 1);
    self->pair[self->waiting] = (trm_fold_pair){k.low, k.high, value, tag};
    return ++self->waiting < TRM_FOLD_WAITING;
}

/* The key and accumulator of slot `at`. A sort entry's place is such a slot number. */
static inline trm_sort_key trm_fold_table_key(const trm_fold_table *self, size_t at)
{
    const trm_fold_slot *slot = &self->slots[at];
    size_t len = trm_fold_tag_len(slot->tag);
    return (trm_sort_key){
        len <= TRM_FOLD_KEY_INLINE ? (const uint8_t *)&slot->low : self->arena.base + slot->high, len};
}
static inline const void *trm_fold_table_state(const trm_fold_table *self, size_t at)
{
    const trm_fold_slot *slot = &self->slots[at];
    return self->state_inline ? (const void *)&slot->state : self->arena.base + slot->state;
}

/* Builds and returns one sort entry per key, with partition 0; queued pairs are not included. The entries are
 * in free arena memory, valid until the next clear. *scratch has room for as many entries. */
trm_sort_entry *trm_fold_table_entries(trm_fold_table *self, trm_sort_entry **scratch);

#endif
