/* The pairs of one data set between two spills, as records of run.h in the order in which they came.
 *
 *     arena:  [ … ← hash tables │ records → … │ room for two sort entries per record ]
 *
 * With a fold, a hash table finds the record of a key, and a value is folded into it in place. The table
 * grows only while it finds keys. Otherwise pairs bypass it until the next spill, which folds equal keys
 * after sorting them. A look-up waits in a queue, so that the cache misses of many overlap.
 *
 * The buffer uses only the start of a large arena, which stays in the processor's caches and needs no fresh
 * pages. It takes more if that saves output, if there are many partitions, or after several spills.
 *
 * Every decision depends on the pairs and the options alone, so sums of doubles are the same in each
 * attempt. */
#ifndef TRM_WORKERS_PAIR_BUFFER_H
#define TRM_WORKERS_PAIR_BUFFER_H

#include "workers/runs/record.h"
#include "workers/sort/arena.h"
#include "workers/sort/folds.h"
#include "workers/sort/sort.h"

#define TRM_PAIR_KEY_SHORT 16u /* keys up to this length are handled as two words */
#define TRM_PAIR_QUEUE 64u
#define TRM_PAIR_QUEUE_KEY_BYTES 8192u
/* What a record costs beyond its key and value: its lengths and its sort entries. */
#define TRM_PAIR_OVERHEAD (8u + 2 * sizeof(trm_sort_entry))

typedef struct trm_queued_pair {
    union {
        trm_key16 words;
        const uint8_t *bytes; /* of a key that is not short */
    } key;
    uint32_t tag; /* 27 bits of the hash, then the key's length up to 31 */
    uint32_t key_len;
    uint64_t value; /* if it is one number */
} trm_queued_pair;

typedef struct trm_pair_buffer {
    uint8_t *at; /* where the next record goes */
    size_t room; /* left of `limit` */
    size_t count, count_max;
    uint64_t bytes_in; /* of keys and values since begin */
    bool looks_up;     /* pairs go to the queue; if not, the queue is empty */
    unsigned queued, queued_max;
    uint64_t *slots; /* tag << 32 | offset of the record; 0: free */
    unsigned shift;  /* the first slot to try: tag >> shift */
    uint64_t seed;
    const trm_fold *fold; /* NULL: none */

    uint8_t *records;
    size_t limit, limit_first, capacity;
    size_t keys, keys_max, slots_max;
    uint64_t hits, hits_before; /* since the spill; up to the table's last growth */
    size_t keys_before;
    bool trusts; /* the last spill showed that keys repeat */
    uint32_t spills;
    uint64_t pairs_spilled; /* since begin */
    size_t key_bytes_queued;
    trm_queued_pair queue[TRM_PAIR_QUEUE];
    uint64_t values[TRM_PAIR_QUEUE][TRM_FOLD_NUMBERS_MAX + 1]; /* of several numbers */
    uint8_t long_keys[TRM_PAIR_QUEUE_KEY_BYTES];
} trm_pair_buffer;

/* Borrows the arena, of at least 64 KiB, and `fold`. With `at_once` no pair waits in the queue. */
void trm_pair_buffer_init(trm_pair_buffer *self, trm_arena arena, const trm_fold *fold, uint64_t seed,
                          uint32_t partitions, bool at_once);
/* Forgets all pairs and all that was learnt from them. Call it before the first pair. */
void trm_pair_buffer_begin(trm_pair_buffer *self);
/* Forgets the records, of which a spill has left `written`. Keeps the queue. */
void trm_pair_buffer_spilled(trm_pair_buffer *self, size_t written);

/* Stores a pair, unless `looks_up`. False: spill first. An empty buffer takes a quarter of its arena. */
bool trm_pair_buffer_append(trm_pair_buffer *self, const void *key, size_t key_len, const void *value,
                            size_t value_len);
/* Queues a pair, if `looks_up`. False: settle before the next pair, and before `key` changes. */
bool trm_pair_buffer_queue(trm_pair_buffer *self, const void *key, size_t key_len, const void *value);
/* Empties the queue. False: spill, then call it again. */
bool trm_pair_buffer_settle(trm_pair_buffer *self);

/* The room for 2 * count sort entries. */
static inline trm_sort_entry *trm_pair_buffer_entries(const trm_pair_buffer *self)
{
    return (trm_sort_entry *)(self->at + (-(uintptr_t)self->at & 63));
}

/* Queues a pair, except for its key, which the caller stores. */
static inline trm_queued_pair *trm_pair_buffer_push(trm_pair_buffer *self, uint64_t hash, size_t key_len,
                                                    const void *value, size_t value_len)
{
    unsigned i = self->queued++;
    uint32_t tag = ((uint32_t)(hash >> 32) & ~31u) | (uint32_t)(key_len < 30 ? key_len + 1 : 31);
    trm_queued_pair *pair = &self->queue[i];
    __builtin_prefetch(&self->slots[tag >> self->shift]);
    pair->tag = tag;
    pair->key_len = (uint32_t)key_len;
    pair->value = trm_load_u64(value);
    if (value_len > 8)
        trm_copy_words(self->values[i], value, value_len);
    return pair;
}

/* The fast way to add a pair with a short key, whose value fits the fold and has at most TRM_RECORD_SHORT_MAX
 * bytes. False: nothing was added; take the general way. */
__attribute__((always_inline)) static inline bool trm_pair_buffer_add_short(trm_pair_buffer *self,
                                                                            trm_key16 key, size_t key_len,
                                                                            const void *value,
                                                                            size_t value_len)
{
    if (self->looks_up) {
        if (self->queued + 1 >= self->queued_max)
            return false;
        uint64_t hash = trm_key16_hash(key, key_len, self->seed);
        trm_pair_buffer_push(self, hash, key_len, value, value_len)->key.words = key;
        return true;
    }
    size_t len = key_len + value_len;
    uint8_t *at = self->at;
    if (self->room < len + TRM_PAIR_OVERHEAD || self->count == self->count_max)
        return false;
    self->at = at + 2 + len;
    self->room -= len + TRM_PAIR_OVERHEAD;
    self->count++;
    self->bytes_in += len;
    at[0] = (uint8_t)key_len;
    at[1] = (uint8_t)value_len;
    trm_store_u64(at + 2, key.low);
    trm_store_u64(at + 10, key.high);
    at += 2 + key_len;
    if (value_len == 8) {
        trm_store_u64(at, trm_load_u64(value));
    } else if (value_len > 16) {
        memcpy(at, value, value_len);
    } else if (value_len) {
        trm_key16 words = trm_key16_load(value, value_len);
        trm_store_u64(at, words.low);
        trm_store_u64(at + 8, words.high);
    }
    return true;
}

#endif
