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
    uint64_t high;  /* … the next 8, or where a longer key lies in the arena */
    uint64_t state; /* the accumulator, or where it lies in the arena */
    uint64_t tag;   /* the hash, of 32 bits, and below it the key's length plus 1; 0: the slot is free */
} trm_fold_slot;

/* Of a key that is to be found or added. */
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
    uint64_t floor;    /* the lower bound of free_end without the room for sorting */
    size_t slots_max;
    trm_arena arena;
    uint64_t pairs_in; /* since begin, but for those that wait … */
    uint64_t bytes_in; /* … and the bytes of their keys and values */
    bool waits;        /* pairs of short keys do; else they are added at once */
    unsigned waiting;  /* below TRM_FOLD_WAITING between calls */
    trm_fold_pair pair[TRM_FOLD_WAITING];
} trm_fold_table;

/* `fold` is borrowed. The arena is the table's until it is emptied. */
void trm_fold_table_init(trm_fold_table *self, trm_arena arena, const trm_fold *fold, uint64_t seed);
/* Forgets all keys, but not the pairs that wait; keeps a table about as large as was of use. */
void trm_fold_table_clear(trm_fold_table *self);

/* Forgets everything, and begins to count what comes in. Of a fold that rounds, nothing depends on what was
 * in the table before: each attempt of a task leaves the same sums. */
void trm_fold_table_begin(trm_fold_table *self);

/* Adds a pair at once, of any key and fold; the value has fold->bytes. TRM_OK; TRM_AGAIN: it is full, nothing
 * was added. */
trm_status trm_fold_table_add(trm_fold_table *self, const void *key, size_t key_len, const void *value);

/* Adds the pairs that wait. TRM_AGAIN: the table is full, and some wait still. */
trm_status trm_fold_table_settle(trm_fold_table *self);

/* Lets a pair of a key of up to 16 bytes wait, in a table that `waits`. False: no more may wait, settle
 * before the next call. */
static inline bool trm_fold_table_wait(trm_fold_table *self, const void *key, size_t key_len, uint64_t value)
{
    trm_key16 k = trm_key16_load(key, key_len);
    uint64_t tag = trm_fold_tag(trm_key16_hash(k, key_len, self->seed), key_len);
    __builtin_prefetch(&self->slots[tag >> self->shift], 1);
    self->pair[self->waiting] = (trm_fold_pair){k.low, k.high, value, tag};
    return ++self->waiting < TRM_FOLD_WAITING;
}

/* The key and accumulator of a slot by its number, which is an entry's place. */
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

/* Makes one entry a key of those that do not wait, with partition 0, in memory of the arena that is free
 * until the next clear. Returns them; *scratch has room for as many. */
trm_sort_entry *trm_fold_table_entries(trm_fold_table *self, trm_sort_entry **scratch);

#endif
