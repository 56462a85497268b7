#include "workers/sort/pair_buffer.h"

#include <assert.h>

#define LIMIT_FIRST (32u << 20)
#define PARTITION_BYTES (256u << 10) /* the least limit per partition, so that segments are worth a read */
#define SPILLS_PER_DOUBLING 4u
#define SLACK 256u /* for aligning the entries, and for copies of whole words */
#define SLOTS_FIRST 1024u
#define SLOTS_SPARSE (32u << 10) /* smaller tables are kept nearly empty, which avoids collisions */
#define SLOTS_MAX (8u << 20)
#define KEYS_ON_TRIAL (64u << 10) /* from here on a table must earn its growth … */
#define KEYS_PER_HIT 7u           /* … with a hit for so many new keys */
#define KEYS_CACHED 4096u         /* so many records need no prefetch */

/* ---- The table ------------------------------------------------------------------- */

static size_t slots_of(const trm_pair_buffer *self)
{
    return (size_t)1 << (32 - self->shift);
}

/* Each size of table has a place of its own, before that of the next smaller one. */
static void take_table(trm_pair_buffer *self, size_t slots)
{
    self->slots = (uint64_t *)self->records - 2 * slots;
    self->shift = 32 - (unsigned)__builtin_ctzll(slots);
    self->keys_max = slots < SLOTS_SPARSE && slots < self->slots_max ? slots / 8 : slots / 2;
    self->hits_before = self->hits;
    self->keys_before = self->keys;
    memset(self->slots, 0, slots * sizeof *self->slots);
}

static inline void place(uint64_t *slots, size_t mask, unsigned shift, uint64_t slot)
{
    size_t at = slot >> 32 >> shift;
    while (slots[at])
        at = (at + 1) & mask;
    slots[at] = slot;
}

static void grow(trm_pair_buffer *self)
{
    uint64_t *old = self->slots;
    size_t slots = slots_of(self), used = 0;
    take_table(self, 2 * slots);
    for (size_t i = 0; i < slots; i++) { /* a branch would be mispredicted half the time */
        old[used] = old[i];
        used += old[i] != 0;
    }
    for (size_t i = 0; i < used; i++)
        place(self->slots, 2 * slots - 1, self->shift, old[i]);
}

/* For a full table: grows it or gives it up. False: it is useful but cannot grow. */
static bool review_table(trm_pair_buffer *self)
{
    bool largest = slots_of(self) == self->slots_max;
    bool finds = (self->hits - self->hits_before) * KEYS_PER_HIT >= self->keys - self->keys_before;
    if (!finds && (largest || (self->keys >= KEYS_ON_TRIAL && !self->trusts)))
        self->looks_up = false;
    else if (largest)
        return false;
    else
        grow(self);
    return true;
}

/* ---- Spills ---------------------------------------------------------------------- */

void trm_pair_buffer_init(trm_pair_buffer *self, trm_arena arena, const trm_fold *fold, uint64_t seed,
                          uint32_t partitions, bool at_once)
{
    size_t slots = fold ? SLOTS_FIRST : 0;
    while (fold && slots < SLOTS_MAX && 4 * slots * sizeof *self->slots <= arena.bytes / 3)
        slots *= 2;
    size_t tables = 2 * slots * sizeof *self->slots, wanted = (size_t)partitions * PARTITION_BYTES;
    assert(tables + SLACK <= arena.bytes / 2);
    self->fold = fold;
    self->seed = seed;
    self->queued_max = at_once ? 1 : TRM_PAIR_QUEUE;
    self->slots_max = slots;
    self->records = arena.base + tables;
    self->capacity = arena.bytes - tables - SLACK;
    self->capacity = self->capacity < TRM_SORT_BYTES_MAX ? self->capacity : TRM_SORT_BYTES_MAX;
    wanted = wanted > LIMIT_FIRST ? wanted : LIMIT_FIRST;
    self->limit_first = wanted < self->capacity ? wanted : self->capacity;
}

static bool extend(trm_pair_buffer *self)
{
    size_t more = self->limit < self->capacity - self->limit ? self->limit : self->capacity - self->limit;
    self->limit += more;
    self->room += more;
    return more > 0;
}

static void clear(trm_pair_buffer *self)
{
    self->at = self->records;
    self->room = self->limit;
    self->count = self->keys = 0;
    self->hits = 0;
    self->looks_up = self->fold != NULL;
    if (self->fold)
        take_table(self, SLOTS_FIRST);
}

void trm_pair_buffer_begin(trm_pair_buffer *self)
{
    self->limit = self->limit_first;
    self->count_max = SIZE_MAX;
    self->queued = self->spills = 0;
    self->key_bytes_queued = 0;
    self->bytes_in = self->pairs_spilled = 0;
    self->trusts = false;
    clear(self);
}

void trm_pair_buffer_spilled(trm_pair_buffer *self, size_t written)
{
    uint64_t pairs = self->count + self->hits;
    self->pairs_spilled += pairs;
    self->trusts = written <= pairs / 4 * 3;
    if (++self->spills % SPILLS_PER_DOUBLING == 0 || self->trusts)
        extend(self);
    clear(self);
}

/* ---- Adding ---------------------------------------------------------------------- */

bool trm_pair_buffer_append(trm_pair_buffer *self, const void *key, size_t key_len, const void *value,
                            size_t value_len)
{
    size_t cost = key_len + value_len + TRM_PAIR_OVERHEAD;
    while (self->room < cost) {
        bool pays = self->hits >= self->count || cost > self->limit / 16;
        if (!pays || !extend(self))
            return false;
    }
    if (self->count == self->count_max)
        return false;
    uint8_t *at = trm_varint_store(trm_varint_store(self->at, key_len), value_len);
    if (key_len > TRM_PAIR_KEY_SHORT) {
        memcpy(at, key, key_len);
    } else if (key_len) {
        trm_key16 words = trm_key16_load(key, key_len);
        trm_store_u64(at, words.low);
        trm_store_u64(at + 8, words.high);
    }
    at += key_len;
    if (value_len == 8)
        trm_store_u64(at, trm_load_u64(value));
    else if (value_len)
        memcpy(at, value, value_len);
    self->at = at + value_len;
    self->room -= cost;
    self->count++;
    self->bytes_in += key_len + value_len;
    return true;
}

bool trm_pair_buffer_queue(trm_pair_buffer *self, const void *key, size_t key_len, const void *value)
{
    uint64_t hash = trm_key_hash_seeded(key, key_len, self->seed);
    trm_queued_pair *pair = trm_pair_buffer_push(self, hash, key_len, value, self->fold->bytes);
    bool copied = true;
    if (key_len <= TRM_PAIR_KEY_SHORT) {
        pair->key.words = trm_key16_load(key, key_len);
    } else if (key_len <= sizeof self->long_keys - self->key_bytes_queued) {
        pair->key.bytes = memcpy(self->long_keys + self->key_bytes_queued, key, key_len);
        self->key_bytes_queued += key_len;
    } else {
        pair->key.bytes = key;
        copied = false;
    }
    return copied && self->queued < self->queued_max;
}

static inline const void *queued_value(const trm_pair_buffer *self, unsigned i)
{
    return self->fold->bytes == 8 ? &self->queue[i].value : self->values[i];
}

/* Makes a record of a queued pair, whose key the table does not have. */
__attribute__((noinline)) static bool insert(trm_pair_buffer *self, unsigned i)
{
    const trm_queued_pair *pair = &self->queue[i];
    if (self->looks_up && self->keys == self->keys_max && !review_table(self))
        return false;
    uint64_t slot = (uint64_t)pair->tag << 32 | (uint64_t)(self->at - self->records);
    const void *key = pair->key_len <= TRM_PAIR_KEY_SHORT ? (const void *)&pair->key.words : pair->key.bytes;
    if (!trm_pair_buffer_append(self, key, pair->key_len, queued_value(self, i), self->fold->bytes))
        return false;
    if (self->looks_up) {
        place(self->slots, slots_of(self) - 1, self->shift, slot);
        self->keys++;
    }
    return true;
}

/* Returns the value of a record if it has the pair's key, or NULL. Their tags are equal. */
__attribute__((always_inline)) static inline uint8_t *value_if_same(uint8_t *record,
                                                                    const trm_queued_pair *pair, size_t head)
{
    if (__builtin_expect(pair->key_len <= TRM_PAIR_KEY_SHORT, 1)) {
        const uint64_t *mask = trm_key_masks[pair->key_len];
        uint64_t differ = ((trm_load_u64(record + head) ^ pair->key.words.low) & mask[0]) |
                          ((trm_load_u64(record + head + 8) ^ pair->key.words.high) & mask[1]);
        return differ ? NULL : record + head + pair->key_len;
    }
    trm_stored_pair stored = trm_record_load(record);
    bool same = stored.key_len == pair->key_len && memcmp(stored.key, pair->key.bytes, pair->key_len) == 0;
    return same ? record + (stored.value - record) : NULL;
}

/* Folds queued pairs into their records, from `i` on, and returns the first that has none. Inlined per fold,
 * to avoid a switch per pair. */
__attribute__((always_inline)) static inline unsigned fold_known(trm_pair_buffer *self, unsigned i,
                                                                 trm_fold_op op)
{
    const uint64_t *slots = self->slots;
    uint8_t *records = self->records;
    size_t mask = slots_of(self) - 1, bytes = op > TRM_FOLD_OP_ROW ? 8 : self->fold->bytes, key_bytes = 0;
    size_t head = bytes > TRM_RECORD_SHORT_MAX ? 3 : 2;
    unsigned first = i, shift = self->shift, queued = self->queued;
    for (; i < queued; i++) {
        const trm_queued_pair *pair = &self->queue[i];
        uint8_t *into = NULL;
        for (size_t at = pair->tag >> shift; slots[at]; at = (at + 1) & mask)
            if (slots[at] >> 32 == pair->tag &&
                (into = value_if_same(records + (uint32_t)slots[at], pair, head)))
                break;
        if (!into)
            break;
        key_bytes += pair->key_len;
        if (op > TRM_FOLD_OP_ROW)
            trm_store_u64(into, trm_fold_u64(op, trm_load_u64(into), pair->value));
        else
            trm_fold_slowly(self->fold, into, queued_value(self, i));
    }
    self->hits += i - first;
    self->bytes_in += key_bytes + (i - first) * bytes;
    return i;
}

__attribute__((always_inline)) static inline unsigned settle(trm_pair_buffer *self, trm_fold_op op)
{
    unsigned i = 0;
    while ((i = self->looks_up ? fold_known(self, i, op) : i) < self->queued && insert(self, i))
        i++;
    return i;
}

/* The slots have arrived by now. A key is nearly always in its first slot or the next. */
__attribute__((always_inline)) static inline void prefetch_records(const trm_pair_buffer *self)
{
    size_t mask = slots_of(self) - 1;
    for (unsigned i = 0; i < self->queued; i++) {
        uint32_t tag = self->queue[i].tag;
        size_t at = tag >> self->shift;
        at = (at + (self->slots[at] >> 32 != tag)) & mask;
        const uint8_t *record = self->records + (uint32_t)self->slots[at];
        __builtin_prefetch(record, 1);
        __builtin_prefetch(record + 2 + self->queue[i].key_len + 7, 1);
    }
}

bool trm_pair_buffer_settle(trm_pair_buffer *self)
{
    if (!self->queued)
        return true;
    if (self->keys > KEYS_CACHED)
        prefetch_records(self);
    trm_fold_op op = self->fold->op;
    unsigned done = op == TRM_FOLD_OP_SUM_U64   ? settle(self, TRM_FOLD_OP_SUM_U64)
                    : op == TRM_FOLD_OP_SUM_F64 ? settle(self, TRM_FOLD_OP_SUM_F64)
                                                : settle(self, op);
    self->queued -= done;
    if (self->queued) {
        memmove(self->queue, self->queue + done, self->queued * sizeof *self->queue);
        memmove(self->values, self->values + done, self->queued * sizeof *self->values);
        return false;
    }
    self->key_bytes_queued = 0;
    return true;
}
