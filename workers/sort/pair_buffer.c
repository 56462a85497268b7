#include "workers/sort/pair_buffer.h"

#include <assert.h>

#define LIMIT_FIRST (32u << 20)
#define PARTITION_BYTES (256u << 10) /* the least limit per partition, so that segments are worth a read */
#define SPILLS_PER_DOUBLING 4u
#define SLACK 256u /* for aligning the entries, and for copies of whole words */
#define SLOTS_FIRST 1024u
#define SLOTS_SPARSE (32u << 10) /* smaller tables are kept nearly empty, which avoids collisions */
#define SLOTS_MAX (256u << 20)
#define KEYS_ON_TRIAL (64u << 10)     /* from here on a table must earn its growth … */
#define KEYS_PER_HIT 7u               /* … with a hit for so many new keys */
#define KEYS_WORTH_FINDING (1u << 20) /* … or with hits which show that there are no more keys than this */
#define SAMPLE_SHARE 32u              /* of the limit: the pairs that choose the bins */
#define STAGED_BYTES (24u << 10)

/* ---- Bins ------------------------------------------------------------------------ */

/* From now on pairs are only appended. */
static void await_sample(trm_pair_buffer *self)
{
    size_t after_sample = self->limit - self->limit / SAMPLE_SHARE;
    if (!self->may_bin)
        return;
    self->withheld = self->room < after_sample ? self->room : after_sample;
    self->room -= self->withheld;
}

static void open_bins(trm_pair_buffer *self)
{
    trm_pair_bins_options options = {.base = self->records,
                                     .capacity = self->capacity,
                                     .wanted_bytes = self->limit,
                                     .partitions = self->hashed_partitions,
                                     .dealing = self->dealing,
                                     .tail = self->tail};
    if (options.wanted_bytes > self->capacity / 2)
        options.wanted_bytes = self->capacity / 2;
    self->room += self->withheld;
    self->withheld = 0;
    if (self->count && self->count_max == SIZE_MAX)
        trm_pair_bins_open(&self->bins, &options, self->at, self->count);
}

/* Moves the records to their bins. False: the bins are full, or cannot take a pair of this cost. */
static bool scatter(trm_pair_buffer *self, size_t cost)
{
    trm_pair_bins_scatter(&self->bins, self->at);
    self->at = self->records;
    self->room = trm_pair_bins_room(&self->bins);
    if (self->room > cost + STAGED_BYTES)
        self->room = cost + STAGED_BYTES;
    if (self->bins.bytes >= self->limit)
        self->room = 0;
    return self->room >= cost;
}

/* ---- The table ------------------------------------------------------------------- */

static size_t slots_of(const trm_pair_buffer *self)
{
    return (size_t)1 << (32 - self->shift);
}

/* Each size of table has a place of its own, before that of the next smaller one. */
static void take_table(trm_pair_buffer *self, size_t slots)
{
    self->slots = self->tables_end - 2 * slots;
    self->shift = 32 - (unsigned)__builtin_ctzll(slots);
    self->keys_max = slots < SLOTS_SPARSE && slots < self->slots_max ? slots / 8 : slots / 2;
    /* A small table has no misses to wait for, and queueing several numbers costs a copy. */
    bool is_direct = slots < SLOTS_SPARSE && self->fold->bytes > 8 && !self->trace;
    self->queued_max = self->at_once || is_direct ? 1 : TRM_PAIR_QUEUE;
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

/* A task that has spilled many pairs is likely to have as many more, in which even more keys repeat. */
static uint64_t keys_worth_finding(const trm_pair_buffer *self)
{
    uint64_t keys = self->pairs_spilled < self->slots_max ? self->pairs_spilled : self->slots_max;
    return keys > KEYS_WORTH_FINDING ? keys : KEYS_WORTH_FINDING;
}

/* For a full table: grows it or gives it up. False: it is useful but cannot grow. */
static bool review_table(trm_pair_buffer *self)
{
    bool largest = slots_of(self) == self->slots_max;
    uint64_t hits = self->hits - self->hits_before, fresh = self->keys - self->keys_before;
    bool finds = hits * KEYS_PER_HIT >= fresh;
    /* With k of all K keys in the table, a pair finds its key with a chance of k / K. */
    bool will_find = !finds && hits * keys_worth_finding(self) >= (hits + fresh) * (self->keys - fresh / 2);
    if (!finds && (largest || (self->keys >= KEYS_ON_TRIAL && !self->trusts && !will_find))) {
        self->looks_up = self->traces = false;
        await_sample(self);
    } else if (largest) {
        return false;
    } else {
        grow(self);
    }
    return true;
}

/* ---- Spills ---------------------------------------------------------------------- */

void trm_pair_buffer_init(trm_pair_buffer *self, const trm_pair_buffer_options *options)
{
    trm_arena arena = options->arena;
    size_t slots = options->fold ? SLOTS_FIRST : 0;
    size_t trace_bytes = options->fold && options->loops ? arena.bytes / 32 * 8 : 0;
    arena.bytes -= trace_bytes;
    self->trace = trace_bytes ? (uint32_t *)(arena.base + arena.bytes) : NULL;
    self->trace_room = trace_bytes / sizeof *self->trace;
    while (slots && slots < SLOTS_MAX && 4 * slots * sizeof *self->slots <= arena.bytes / 5 * 2)
        slots *= 2;
    size_t tables = 2 * slots * sizeof *self->slots, wanted = (size_t)options->partitions * PARTITION_BYTES;
    assert(tables + SLACK <= arena.bytes / 2);
    self->fold = options->fold;
    self->seed = options->seed;
    self->at_once = options->at_once;
    self->hashed_partitions = options->hashes ? options->partitions : 1;
    self->tail = options->tail;
    self->dealing = options->dealing;
    self->slots_max = slots;
    self->records = arena.base;
    self->tables_end = (uint64_t *)(arena.base + arena.bytes);
    self->capacity = arena.bytes - tables - SLACK;
    self->capacity = self->capacity < TRM_SORT_BYTES_MAX ? self->capacity : TRM_SORT_BYTES_MAX;
    wanted = wanted > LIMIT_FIRST ? wanted : LIMIT_FIRST;
    self->limit_first = wanted < self->capacity && !self->trace ? wanted : self->capacity;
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
    self->traced = 0;
    self->looks_up = self->fold != NULL;
    self->withheld = 0;
    self->bins.count = 0;
    if (self->fold)
        take_table(self, SLOTS_FIRST);
    else
        await_sample(self);
}

void trm_pair_buffer_begin(trm_pair_buffer *self, trm_pair_trace before)
{
    self->limit = self->limit_first;
    self->count_max = SIZE_MAX;
    self->queued = self->spills = 0;
    self->key_bytes_queued = 0;
    self->bytes_in = self->pairs_spilled = 0;
    self->trusts = self->traces = self->trace != NULL;
    self->replays = self->traces && before.pairs;
    self->before = before;
    self->replay_now_end = 0;
    if (self->replays && self->fold->op > TRM_FOLD_OP_ROW && before.pairs > TRM_PAIR_REPLAY_AHEAD)
        self->replay_now_end = before.pairs - TRM_PAIR_REPLAY_AHEAD;
    self->may_bin = !self->trace;
    clear(self);
}

void trm_pair_buffer_spilled(trm_pair_buffer *self, size_t written)
{
    uint64_t pairs = self->count + self->hits;
    self->pairs_spilled += pairs;
    self->traces = self->replays = false;
    self->trusts = written <= pairs / 4 * 3;
    if (++self->spills % SPILLS_PER_DOUBLING == 0 || self->trusts)
        extend(self);
    clear(self);
}

void trm_pair_buffer_moved(trm_pair_buffer *self)
{
    self->limit = self->capacity;
    clear(self);
}

/* ---- Adding ---------------------------------------------------------------------- */

/* False: spill first. */
__attribute__((noinline)) static bool make_room(trm_pair_buffer *self, size_t cost)
{
    if (self->withheld)
        open_bins(self);
    if (self->bins.count)
        return scatter(self, cost);
    while (self->room < cost) {
        bool has_earned =
            self->looks_up && self->keys > KEYS_ON_TRIAL && self->hits * KEYS_PER_HIT >= self->keys;
        bool pays = self->hits >= self->count || has_earned || cost > self->limit / 16;
        if (!pays || !extend(self))
            return false;
    }
    return true;
}

bool trm_pair_buffer_append(trm_pair_buffer *self, const void *key, size_t key_len, const void *value,
                            size_t value_len)
{
    size_t cost = key_len + value_len + TRM_PAIR_OVERHEAD;
    if (self->room < cost && !make_room(self, cost))
        return false;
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
    trm_queued_pair *pair = &self->queue[self->queued];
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
    trm_pair_buffer_push(self, key_len, value, self->fold->bytes);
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

/* Whether a record has the pair's key. `head` is what precedes a short key. */
__attribute__((always_inline)) static inline bool has_key(const uint8_t *record, const trm_queued_pair *pair,
                                                          size_t head)
{
    if (__builtin_expect(pair->key_len <= TRM_PAIR_KEY_SHORT, 1)) {
        const uint64_t *mask = trm_key_masks[pair->key_len];
        return !(((trm_load_u64(record + head) ^ pair->key.words.low) & mask[0]) |
                 ((trm_load_u64(record + head + 8) ^ pair->key.words.high) & mask[1]) |
                 (record[0] ^ pair->key_len));
    }
    trm_stored_pair stored = trm_record_load(record);
    return stored.key_len == pair->key_len && memcmp(stored.key, pair->key.bytes, pair->key_len) == 0;
}

static inline uint8_t *value_of(uint8_t *record, const trm_queued_pair *pair, size_t head)
{
    if (__builtin_expect(pair->key_len > TRM_PAIR_KEY_SHORT, 0))
        head += trm_varint_bytes(pair->key_len) - 1;
    return record + head + pair->key_len;
}

__attribute__((always_inline)) static inline void fold_into(const trm_pair_buffer *self, trm_fold_op op,
                                                            uint8_t *into, unsigned i)
{
    if (op > TRM_FOLD_OP_ROW)
        trm_store_u64(into, trm_fold_u64(op, trm_load_u64(into), self->queue[i].value));
    else
        trm_fold_into(self->fold, into, queued_value(self, i));
}

/* Returns the slot of the pair's key, or 0. */
__attribute__((always_inline)) static inline uint64_t find(const trm_pair_buffer *self,
                                                           const trm_queued_pair *pair, size_t head)
{
    size_t mask = slots_of(self) - 1, at = pair->tag >> self->shift;
    for (; self->slots[at]; at = (at + 1) & mask)
        if (self->slots[at] >> 32 == pair->tag &&
            has_key(self->records + (uint32_t)self->slots[at], pair, head))
            break;
    return self->slots[at];
}

bool trm_pair_buffer_fold_now(trm_pair_buffer *self, trm_key16 key, size_t key_len, const void *value)
{
    trm_queued_pair pair = {.key.words = key, .key_len = (uint32_t)key_len};
    if (key_len > TRM_PAIR_KEY_SHORT || self->traces)
        return false;
    pair.tag = trm_pair_tag(self, &pair, key_len);
    uint64_t slot = self->slots[pair.tag >> self->shift];
    if (__builtin_expect(!slot || !has_key(self->records + (uint32_t)slot, &pair, 2), 0))
        slot = find(self, &pair, 2);
    if (!slot)
        return false;
    self->hits++;
    self->bytes_in += key_len + self->fold->bytes;
    trm_fold_into(self->fold, self->records + (uint32_t)slot + 2 + key_len, value);
    return true;
}

/* The first step, when the slots have arrived: finds each pair's likely record and prefetches it. */
static void find_slots(trm_pair_buffer *self, size_t bytes)
{
    const uint64_t *slots = self->slots;
    const uint8_t *records = self->records;
    size_t mask = slots_of(self) - 1;
    for (unsigned i = 0, queued = self->queued, shift = self->shift; i < queued; i++) {
        uint32_t tag = self->queue[i].tag;
        size_t at = tag >> shift;
        at += (slots[at] >> 32 != tag) & (slots[at] != 0); /* too often for a branch */
        while (slots[at & mask] >> 32 != tag && slots[at & mask])
            at++;
        uint64_t slot = self->found[i] = slots[at & mask];
        trm_pair_prefetch(records + (uint32_t)slot, self->queue[i].key_len + bytes);
    }
}

/* The second step: folds or inserts the pairs in order, and returns how many. */
__attribute__((always_inline)) static inline unsigned look_up(trm_pair_buffer *self, trm_fold_op op,
                                                              size_t bytes, size_t head)
{
    uint32_t unused[TRM_PAIR_QUEUE], *trace = self->traces ? self->trace + self->traced : unused;
    uint8_t *records = self->records;
    size_t key_bytes = 0, hits = 0;
    unsigned i = 0, queued = self->queued;
    for (bool looks_up = true; i < queued; i++) {
        const trm_queued_pair *pair = &self->queue[i];
        uint64_t slot = self->found[i];
        bool found = slot && looks_up && has_key(records + (uint32_t)slot, pair, head);
        if (__builtin_expect(!found, 0) && !(looks_up && (slot = find(self, pair, head)))) {
            self->hits += hits;
            self->bytes_in += key_bytes + hits * bytes;
            hits = key_bytes = 0;
            trace[i] = (uint32_t)(self->at - records);
            if (!insert(self, i))
                break;
            looks_up = self->looks_up;
            continue;
        }
        trace[i] = (uint32_t)slot;
        hits++;
        key_bytes += pair->key_len;
        fold_into(self, op, value_of(records + (uint32_t)slot, pair, head), i);
    }
    self->hits += hits;
    self->bytes_in += key_bytes + hits * bytes;
    self->traced += i;
    return i;
}

/* ---- Replaying ------------------------------------------------------------------- */

/* Folds the pairs into the records that the trace names, as long as those have their keys. Returns how many.
 */
__attribute__((always_inline)) static inline unsigned replay(trm_pair_buffer *self, trm_fold_op op,
                                                             size_t bytes, size_t head)
{
    const uint32_t *trace = self->trace + self->traced;
    uint8_t *records = self->records, *at = self->at;
    size_t key_bytes = 0, fresh = 0, left = self->before.pairs - self->traced;
    unsigned i = 0, end = left < self->queued ? (unsigned)left : self->queued;
    for (; i < end && has_key(records + trace[i], &self->queue[i], head); i++) {
        uint8_t *into = value_of(records + trace[i], &self->queue[i], head);
        key_bytes += self->queue[i].key_len;
        if (into < at) {
            fold_into(self, op, into, i);
        } else {
            trm_copy_words(into, bytes == 8 ? &self->queue[i].value : self->values[i], bytes);
            at = into + bytes;
            fresh++;
        }
    }
    self->at = at;
    self->count += fresh;
    self->hits += i - fresh;
    self->bytes_in += key_bytes + i * bytes;
    self->traced += i;
    return i;
}

/* Builds the table as the pairs so far would have. They have all been through it before, without a spill. */
static void stop_replaying(trm_pair_buffer *self)
{
    const uint8_t *next = self->records;
    self->replays = false;
    self->hits = 0;
    for (size_t i = 0; i < self->traced; i++) {
        if (self->records + self->trace[i] != next) {
            self->hits++;
            continue;
        }
        trm_stored_pair stored = trm_record_load(next);
        trm_queued_pair pair = {.key.bytes = stored.key, .key_len = (uint32_t)stored.key_len};
        if (stored.key_len <= TRM_PAIR_KEY_SHORT)
            pair.key.words = trm_key16_load(stored.key, stored.key_len);
        bool fits = self->keys < self->keys_max || (review_table(self) && self->looks_up);
        assert(fits);
        place(self->slots, slots_of(self) - 1, self->shift,
              (uint64_t)trm_pair_tag(self, &pair, stored.key_len) << 32 | self->trace[i]);
        self->keys++;
        self->room -= stored.key_len + stored.value_len + TRM_PAIR_OVERHEAD;
        next = stored.value + stored.value_len;
    }
    for (unsigned i = 0; i < self->queued; i++)
        self->queue[i].tag = trm_pair_tag(self, &self->queue[i], self->queue[i].key_len);
}

/* ---- Settling -------------------------------------------------------------------- */

/* Returns how many pairs it has added. Inlined per fold, to avoid a switch per pair. */
__attribute__((always_inline)) static inline unsigned add_queued(trm_pair_buffer *self, trm_fold_op op)
{
    size_t bytes = op > TRM_FOLD_OP_ROW ? 8 : self->fold->bytes, head = bytes > TRM_RECORD_SHORT_MAX ? 3 : 2;
    if (self->replays)
        return replay(self, op, bytes, head);
    self->traces &= self->traced + 2 * TRM_PAIR_QUEUE <= self->trace_room;
    find_slots(self, bytes);
    return look_up(self, op, bytes, head);
}

bool trm_pair_buffer_settle(trm_pair_buffer *self)
{
    while (self->queued) {
        trm_fold_op op = self->fold->op;
        unsigned done = op == TRM_FOLD_OP_SUM_U64   ? add_queued(self, TRM_FOLD_OP_SUM_U64)
                        : op == TRM_FOLD_OP_SUM_F64 ? add_queued(self, TRM_FOLD_OP_SUM_F64)
                                                    : add_queued(self, op);
        self->queued -= done;
        if (!self->queued)
            break;
        memmove(self->queue, self->queue + done, self->queued * sizeof *self->queue);
        memmove(self->values, self->values + done, self->queued * sizeof *self->values);
        if (!self->replays)
            return false;
        stop_replaying(self);
    }
    self->key_bytes_queued = 0;
    return true;
}
