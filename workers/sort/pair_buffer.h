/* The pairs of one data set between two spills, as records of run.h in the order in which they came.
 *
 *     arena:  [ records → … │ room for two sort entries per record │ … ← hash tables │ trace ]
 *
 * With a fold, a hash table finds the record of a key, and a value is folded into it in place. The table
 * grows only while it finds keys. Otherwise pairs bypass it until the next spill, which folds equal keys
 * after sorting them. A look-up waits in a queue, so that the cache misses of many overlap.
 *
 * Pairs that are not looked up move on to bins (pair_bins.h), once there are enough for a sample. The records
 * at the start of the arena are then only the last few hundred.
 *
 * The buffer uses only the start of a large arena, which stays in the processor's caches and needs no fresh
 * pages. It takes more if that saves output, if there are many partitions, or after several spills.
 *
 * The task of a loop often emits the same keys in the same order in every round. So it may keep a *trace*:
 * the record of each pair. The next task finds the records still there and *replays* the trace: it compares
 * each key with its record, and needs neither the table nor a sort. At the first other key it builds the
 * table that it would have had by then.
 *
 * Apart from that, which changes no result, every decision depends on the pairs and the options alone, so
 * sums of doubles are the same in each attempt. */
#ifndef TRM_WORKERS_PAIR_BUFFER_H
#define TRM_WORKERS_PAIR_BUFFER_H

#include "workers/runs/record.h"
#include "workers/sort/arena.h"
#include "workers/sort/folds.h"
#include "workers/sort/key.h"
#include "workers/sort/pair_bins.h"

#include <stddef.h>

#define TRM_PAIR_KEY_SHORT 16u /* keys up to this length are handled as two words */
#define TRM_PAIR_QUEUE 64u
#define TRM_PAIR_REPLAY_AHEAD 16u /* pairs whose records are prefetched */
#define TRM_PAIR_QUEUE_KEY_BYTES 8192u
/* What a record costs beyond its key and value: its lengths and its sort entries. */
#define TRM_PAIR_OVERHEAD (8u + 2 * sizeof(trm_sort_entry))

typedef struct trm_queued_pair {
    union {
        trm_key16 words;
        const uint8_t *bytes; /* of a key that is not short */
    } key;
    uint32_t tag; /* from the hash; never 0 */
    uint32_t key_len;
    uint64_t value; /* if it is one number */
} trm_queued_pair;

/* What a task has left in a buffer's arena. Zero it whenever anything else writes there. */
typedef struct trm_pair_trace {
    size_t pairs;
    bool sorted; /* the spill has left its order too */
} trm_pair_trace;

typedef struct trm_pair_buffer {
    uint8_t *at; /* where the next record goes */
    size_t room; /* left of `limit`, or before records move to bins */
    size_t count, count_max;
    uint64_t bytes_in; /* of keys and values since begin */
    bool looks_up;     /* pairs go to the queue; if not, the queue is empty */
    unsigned queued, queued_max;
    uint64_t *slots; /* tag << 32 | offset of the record; 0: free */
    unsigned shift;  /* the first slot to try: tag >> shift */
    uint64_t seed;
    const trm_fold *fold; /* NULL: none */
    uint32_t *trace;      /* NULL: none is kept */
    size_t traced;        /* pairs so far, while `traces` */
    bool traces, replays;
    size_t replay_now_end; /* pairs for which trm_pair_buffer_replay_now applies, while `replays` */

    uint8_t *records;
    uint64_t *tables_end;
    size_t limit, limit_first, capacity;
    size_t keys, keys_max, slots_max;
    uint64_t hits, hits_before; /* since the spill; up to the table's last growth */
    size_t keys_before;
    bool at_once;
    bool trusts; /* the last spill showed that keys repeat */
    uint32_t spills;
    uint64_t pairs_spilled; /* since begin */
    size_t withheld;        /* from `room`, so that it ends with the sample for bins */
    bool may_bin;           /* in this attempt */
    uint32_t hashed_partitions;
    trm_dealing dealing;
    size_t tail;
    trm_pair_bins bins;
    size_t trace_room;
    trm_pair_trace before; /* that is replayed */
    size_t key_bytes_queued;
    trm_queued_pair queue[TRM_PAIR_QUEUE];
    uint64_t found[TRM_PAIR_QUEUE]; /* while settling: the first slot with the pair's tag, or 0 */
    uint64_t values[TRM_PAIR_QUEUE][TRM_FOLD_NUMBERS_MAX + 1]; /* of several numbers */
    uint8_t long_keys[TRM_PAIR_QUEUE_KEY_BYTES];
} trm_pair_buffer;

typedef struct trm_pair_buffer_options {
    trm_arena arena;      /* at least 64 KiB */
    const trm_fold *fold; /* NULL: none */
    uint64_t seed;
    uint32_t partitions;
    bool hashes; /* to find a key's partition */
    trm_dealing dealing;
    size_t tail;  /* of every key (key_order.h) */
    bool at_once; /* no pair waits in the queue */
    bool loops;   /* with a fold: keep a trace, and therefore spill as late as possible */
} trm_pair_buffer_options;

/* Borrows the arena and the fold. */
void trm_pair_buffer_init(trm_pair_buffer *self, const trm_pair_buffer_options *options);
/* Forgets all pairs and all that was learnt from them. Call it before the first pair. `before` is what a
 * buffer with the same arena and fold has left, or zero. */
void trm_pair_buffer_begin(trm_pair_buffer *self, trm_pair_trace before);
/* Forgets the records, of which a spill has left `written`. Keeps the queue. */
void trm_pair_buffer_spilled(trm_pair_buffer *self, size_t written);
/* Call after trm_pair_buffer_init has given another arena to a buffer that has just spilled. */
void trm_pair_buffer_moved(trm_pair_buffer *self);

/* Stores a pair, unless `looks_up`. False: spill first. An empty buffer takes a quarter of its arena. */
bool trm_pair_buffer_append(trm_pair_buffer *self, const void *key, size_t key_len, const void *value,
                            size_t value_len);
/* Queues a pair, if `looks_up`. False: settle before the next pair, and before `key` changes. */
bool trm_pair_buffer_queue(trm_pair_buffer *self, const void *key, size_t key_len, const void *value);
/* Empties the queue. False: spill, then call it again. */
bool trm_pair_buffer_settle(trm_pair_buffer *self);

/* For trm_pair_buffer_add_short, when no pair may wait. False: nothing was added. */
bool trm_pair_buffer_fold_now(trm_pair_buffer *self, trm_key16 key, size_t key_len, const void *value);

/* The room for 2 * count sort entries. */
static inline trm_sort_entry *trm_pair_buffer_entries(const trm_pair_buffer *self)
{
    return (trm_sort_entry *)(self->at + (-(uintptr_t)self->at & 63));
}

static inline uint32_t trm_pair_tag(const trm_pair_buffer *self, const trm_queued_pair *pair, size_t len)
{
    uint64_t hash = len <= TRM_PAIR_KEY_SHORT ? trm_key16_hash(pair->key.words, len, self->seed)
                                              : trm_key_hash_long(pair->key.bytes, len, self->seed);
    return (uint32_t)(hash >> 32) | 1;
}

/* Prefetches both ends of a record. A comparison reads two words of the key, however short it is. */
__attribute__((always_inline)) static inline void trm_pair_prefetch(const uint8_t *record, size_t pair_len)
{
    __builtin_prefetch(record, 1);
    __builtin_prefetch(record + 1 + (pair_len > TRM_PAIR_KEY_SHORT ? pair_len : TRM_PAIR_KEY_SHORT), 1);
}

/* Queues the pair whose key the caller has stored at the end of the queue. */
__attribute__((always_inline)) static inline void trm_pair_buffer_push(trm_pair_buffer *self, size_t key_len,
                                                                       const void *value, size_t value_len)
{
    unsigned i = self->queued;
    trm_queued_pair *pair = &self->queue[i];
    pair->value = trm_load_u64(value);
    pair->key_len = (uint32_t)key_len;
    if (self->replays) {
        trm_pair_prefetch(self->records + self->trace[self->traced + i], key_len + value_len);
    } else {
        uint32_t tag = pair->tag = trm_pair_tag(self, pair, key_len);
        __builtin_prefetch(&self->slots[tag >> self->shift]);
    }
    self->queued = i + 1;
    if (value_len > 8)
        trm_copy_words(self->values[i], value, value_len);
}

/* Replays a pair with a short key whose fold is a built-in one of one number. The trace says which records
 * come next, so the pair need not wait in the queue. False: nothing was added. */
__attribute__((always_inline)) static inline bool
trm_pair_buffer_replay_now(trm_pair_buffer *self, trm_key16 key, size_t key_len, uint64_t value)
{
    if (self->queued || self->traced >= self->replay_now_end)
        return false;
    const uint32_t *trace = self->trace + self->traced;
    const uint64_t *mask = trm_key_masks[key_len];
    uint8_t *record = self->records + trace[0], *into = record + 2 + key_len;
    __builtin_prefetch(trace + 8 * TRM_PAIR_REPLAY_AHEAD);
    trm_pair_prefetch(self->records + trace[TRM_PAIR_REPLAY_AHEAD], key_len + sizeof value);
    if (((trm_load_u64(record + 2) & mask[0]) ^ key.low) |
        ((trm_load_u64(record + 10) & mask[1]) ^ key.high) | (record[0] ^ key_len))
        return false;
    self->traced++;
    self->bytes_in += key_len + sizeof value;
    if (into < self->at) {
        self->hits++;
        trm_fold_number(self->fold->op, into, &value);
    } else {
        self->count++;
        self->at = into + sizeof value;
        trm_store_u64(into, value);
    }
    return true;
}

/* Returns the place for the key of a record with short lengths, or NULL if there is no room. */
__attribute__((always_inline)) static inline uint8_t *
trm_pair_buffer_begin_record(trm_pair_buffer *self, size_t key_len, size_t value_len)
{
    size_t len = key_len + value_len;
    uint8_t *at = self->at;
    if (self->room < len + TRM_PAIR_OVERHEAD || self->count == self->count_max)
        return NULL;
    self->at = at + 2 + len;
    self->room -= len + TRM_PAIR_OVERHEAD;
    self->count++;
    self->bytes_in += len;
    at[0] = (uint8_t)key_len;
    at[1] = (uint8_t)value_len;
    return at + 2;
}

/* Copies up to TRM_RECORD_SHORT_MAX bytes, and may write 16 more. */
__attribute__((always_inline)) static inline void trm_pair_copy(uint8_t *to, const void *from, size_t len)
{
    if (len == 8) {
        trm_store_u64(to, trm_load_u64(from));
    } else if (len > 16) {
        trm_copy_short(to, from, len);
    } else if (len) {
        trm_key16 words = trm_key16_load(from, len);
        trm_store_u64(to, words.low);
        trm_store_u64(to + 8, words.high);
    }
}

/* The fast way to add a pair with a short key, whose value fits the fold and has at most TRM_RECORD_SHORT_MAX
 * bytes. False: nothing was added; take the general way. */
__attribute__((always_inline)) static inline bool trm_pair_buffer_add_short(trm_pair_buffer *self,
                                                                            trm_key16 key, size_t key_len,
                                                                            const void *value,
                                                                            size_t value_len)
{
    if (self->looks_up) {
        if (value_len == 8 && self->replays &&
            trm_pair_buffer_replay_now(self, key, key_len, trm_load_u64(value)))
            return true;
        if (self->queued + 1 >= self->queued_max)
            return value_len > 8 && self->queued_max == 1 &&
                   trm_pair_buffer_fold_now(self, key, key_len, value);
        if (key_len > TRM_PAIR_KEY_SHORT)
            unreachable();
        self->queue[self->queued].key.words = key;
        trm_pair_buffer_push(self, key_len, value, value_len);
        return true;
    }
    uint8_t *at = trm_pair_buffer_begin_record(self, key_len, value_len);
    if (!at)
        return false;
    trm_store_u64(at, key.low);
    trm_store_u64(at + 8, key.high);
    trm_pair_copy(at + key_len, value, value_len);
    return true;
}

/* The same for an encoded key of up to TRM_RECORD_SHORT_MAX bytes. */
static inline bool trm_pair_buffer_add_medium(trm_pair_buffer *self, const void *key, size_t key_len,
                                              const void *value, size_t value_len)
{
    uint8_t *at = self->looks_up ? NULL : trm_pair_buffer_begin_record(self, key_len, value_len);
    if (!at)
        return false;
    trm_pair_copy(at, key, key_len);
    trm_pair_copy(at + key_len, value, value_len);
    return true;
}

#endif
