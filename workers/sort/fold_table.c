#include "workers/sort/fold_table.h"

#include <assert.h>

#define ENTRY_ROOM (2 * sizeof(trm_sort_entry)) /* bytes that a spill needs per key */
_Static_assert(sizeof(trm_fold_slot) == 32, "two slots a cache line");

static size_t slots_of(const trm_fold_table *self)
{
    return self->mask + 1;
}

/* A table's arena offset alternates with its size. Tables of slots_max, 1/4 of it and so on start at 0;
 * tables of 1/2, 1/8 and so on start where the largest would end. */
static uint64_t place_of(const trm_fold_table *self, size_t slots)
{
    unsigned steps = (unsigned)__builtin_ctzll(self->slots_max) - (unsigned)__builtin_ctzll(slots);
    return steps % 2 ? self->slots_max * sizeof(trm_fold_slot) : 0;
}

static size_t fill_max(const trm_fold_table *self, size_t slots)
{
    return slots < self->slots_max ? slots / 2 : slots / 16 * 11;
}

/* Switches to the table with `slots` slots, without clearing its memory. */
static void take_table(trm_fold_table *self, size_t slots)
{
    uint64_t place = place_of(self, slots), end = place + slots * sizeof(trm_fold_slot);
    self->slots = (trm_fold_slot *)(self->arena.base + place);
    self->mask = slots - 1;
    self->shift = 64 - (unsigned)__builtin_ctzll(slots);
    self->used_max = fill_max(self, slots);
    /* The sort space follows a table at offset 0, and precedes any other. */
    self->floor = end;
}

static void begin_small(trm_fold_table *self)
{
    take_table(self, TRM_FOLD_SLOTS_FIRST);
    memset(self->slots, 0, TRM_FOLD_SLOTS_FIRST * sizeof(trm_fold_slot));
}

void trm_fold_table_init(trm_fold_table *self, trm_arena arena, const trm_fold *fold, uint64_t seed)
{
    assert(fold->bytes > 0 && fold->bytes <= TRM_FOLD_BYTES_MAX);
    *self = (trm_fold_table){.fold = fold, .arena = arena, .seed = seed};
    self->state_inline = fold->bytes <= 8;
    self->waits = fold->op > TRM_FOLD_OP_ROW;
    self->slots_max = TRM_FOLD_SLOTS_FIRST;
    while (self->slots_max * 2 * sizeof(trm_fold_slot) <= arena.bytes / 2 && self->slots_max < (size_t)1
                                                                                                   << 31)
        self->slots_max *= 2;
    assert(self->slots_max * sizeof(trm_fold_slot) <= arena.bytes / 2);
    begin_small(self);
    self->free_end = arena.bytes / 8 * 8;
}

void trm_fold_table_clear(trm_fold_table *self)
{
    self->free_end = self->arena.bytes / 8 * 8;
    if (self->used == 0)
        return;
    size_t slots = slots_of(self);
    while (slots > TRM_FOLD_SLOTS_FIRST && self->used < fill_max(self, slots / 2) / 4)
        slots /= 2;
    take_table(self, slots);
    memset(self->slots, 0, slots * sizeof(trm_fold_slot));
    self->used = 0;
}

void trm_fold_table_begin(trm_fold_table *self)
{
    self->waiting = 0;
    self->pairs_in = self->bytes_in = 0;
    trm_fold_table_clear(self);
    if (self->fold->rounds)
        begin_small(self); /* the initial size affects when the table fills up */
}

/* Whether a table of `used` keys and its sort space fit below `free_end`. */
static bool fits(const trm_fold_table *self, uint64_t free_end, size_t used)
{
    bool first = (const uint8_t *)self->slots == self->arena.base;
    return free_end >= self->floor + (first ? used * ENTRY_ROOM : 0);
}

/* Moves everything into a table of twice the slots. False: there is no room for one. */
static bool grow(trm_fold_table *self)
{
    size_t slots = slots_of(self);
    if (slots == self->slots_max)
        return false;
    uint64_t end = place_of(self, slots * 2) + slots * 2 * sizeof(trm_fold_slot);
    if (self->free_end < end + (end == 2 * slots * sizeof(trm_fold_slot) ? (self->used + 1) * ENTRY_ROOM : 0))
        return false;
    const trm_fold_slot *old = self->slots;
    take_table(self, slots * 2);
    memset(self->slots, 0, slots * 2 * sizeof(trm_fold_slot));
    for (size_t i = 0; i < slots; i++) {
        if (old[i].tag == 0)
            continue;
        size_t at = old[i].tag >> self->shift;
        while (self->slots[at].tag)
            at = (at + 1) & self->mask;
        self->slots[at] = old[i];
    }
    return true;
}

/* Inserts a new key at the free slot `at`. `key` points to a long key, and is NULL for a short one. */
__attribute__((noinline)) static trm_status insert(trm_fold_table *self, size_t at, trm_key16 k, uint64_t tag,
                                                   const void *key, const void *value)
{
    if (self->used >= self->used_max) {
        if (!grow(self))
            return TRM_AGAIN;
        for (at = tag >> self->shift; self->slots[at].tag;)
            at = (at + 1) & self->mask;
    }
    uint64_t key_room = key ? (trm_fold_tag_len(tag) + 7) / 8 * 8 : 0;
    uint64_t state_room = self->state_inline ? 0 : self->fold->bytes;
    if (self->free_end < key_room + state_room ||
        !fits(self, self->free_end - key_room - state_room, self->used + 1))
        return TRM_AGAIN;
    trm_fold_slot *slot = &self->slots[at];
    slot->low = k.low;
    slot->high = k.high;
    slot->state = 0;
    if (key_room) {
        self->free_end -= key_room;
        memcpy(self->arena.base + self->free_end, key, trm_fold_tag_len(tag));
        slot->high = self->free_end;
    }
    if (state_room) {
        self->free_end -= state_room;
        slot->state = self->free_end;
    }
    memcpy(state_room ? self->arena.base + self->free_end : (uint8_t *)&slot->state, value,
           self->fold->bytes);
    slot->tag = tag;
    self->used++;
    return TRM_OK;
}

static void update(const trm_fold_table *self, trm_fold_slot *slot, const void *value)
{
    trm_fold_into(self->fold, self->state_inline ? (uint8_t *)&slot->state : self->arena.base + slot->state,
                  value);
}

static trm_status add_short(trm_fold_table *self, const void *key, size_t key_len, const void *value)
{
    trm_key16 k = trm_key16_load(key, key_len);
    uint64_t tag = trm_fold_tag(trm_key16_hash(k, key_len, self->seed), key_len);
    size_t at = tag >> self->shift;
    for (; self->slots[at].tag; at = (at + 1) & self->mask) {
        trm_fold_slot *slot = &self->slots[at];
        if (slot->tag == tag && slot->low == k.low && slot->high == k.high) {
            update(self, slot, value);
            return TRM_OK;
        }
    }
    return insert(self, at, k, tag, NULL, value);
}

static trm_status add_long(trm_fold_table *self, const void *key, size_t key_len, const void *value)
{
    uint64_t tag = trm_fold_tag(trm_key_hash_long(key, key_len, self->seed), key_len);
    trm_key16 k = {.low = trm_load_u64(key)};
    size_t at = tag >> self->shift;
    for (; self->slots[at].tag; at = (at + 1) & self->mask) {
        trm_fold_slot *slot = &self->slots[at];
        if (slot->tag == tag && slot->low == k.low &&
            memcmp(self->arena.base + slot->high, key, key_len) == 0) {
            update(self, slot, value);
            return TRM_OK;
        }
    }
    return insert(self, at, k, tag, key, value);
}

trm_status trm_fold_table_add(trm_fold_table *self, const void *key, size_t key_len, const void *value)
{
    trm_status status = key_len <= TRM_FOLD_KEY_INLINE ? add_short(self, key, key_len, value)
                                                       : add_long(self, key, key_len, value);
    if (status == TRM_OK) {
        self->pairs_in++;
        self->bytes_in += key_len + self->fold->bytes;
    }
    return status;
}

/* Returns a queued pair's slot, or the free slot where it belongs. Uses a single branch, because the first
 * probe nearly always matches. */
static inline trm_fold_slot *find(trm_fold_slot *slots, size_t mask, size_t at, const trm_fold_pair *pair,
                                  bool *found)
{
    for (;; at = (at + 1) & mask) {
        trm_fold_slot *slot = &slots[at];
        *found = ((slot->low ^ pair->low) | (slot->high ^ pair->high) | (slot->tag ^ pair->tag)) == 0;
        if (__builtin_expect(*found || slot->tag == 0, 1))
            return slot;
    }
}

/* Returns the number of pairs added. Inlined per fold to avoid a switch per pair. Caches the table's address
 * and size in locals, because only an insert changes them. */
__attribute__((always_inline)) static inline unsigned settle(trm_fold_table *self, trm_fold_op op)
{
    trm_fold_slot *slots = self->slots;
    size_t mask = self->mask;
    unsigned shift = self->shift, done = 0, waiting = self->waiting;
    uint64_t key_bytes = 0;
    for (; done < waiting; done++) {
        const trm_fold_pair *pair = &self->pair[done];
        bool found;
        trm_fold_slot *slot = find(slots, mask, pair->tag >> shift, pair, &found);
        if (__builtin_expect(found, 1)) {
            slot->state = trm_fold_u64(op, slot->state, pair->value);
            key_bytes += trm_fold_tag_len(pair->tag);
            continue;
        }
        if (insert(self, (size_t)(slot - slots), (trm_key16){pair->low, pair->high}, pair->tag, NULL,
                   &pair->value) != TRM_OK)
            break;
        key_bytes += trm_fold_tag_len(pair->tag);
        slots = self->slots;
        mask = self->mask;
        shift = self->shift;
    }
    self->bytes_in += key_bytes + done * sizeof(uint64_t);
    return done;
}

trm_status trm_fold_table_settle(trm_fold_table *self)
{
    trm_fold_op op = self->fold->op;
    unsigned done = op == TRM_FOLD_OP_SUM_U64 ? settle(self, TRM_FOLD_OP_SUM_U64) : settle(self, op);
    self->pairs_in += done;
    self->waiting -= done;
    memmove(self->pair, self->pair + done, self->waiting * sizeof *self->pair);
    return self->waiting ? TRM_AGAIN : TRM_OK;
}

trm_sort_entry *trm_fold_table_entries(trm_fold_table *self, trm_sort_entry **scratch)
{
    bool first = (uint8_t *)self->slots == self->arena.base;
    trm_sort_entry *entries = (trm_sort_entry *)(self->arena.base + (first ? self->floor : 0));
    size_t n = 0;
    for (size_t i = 0; i <= self->mask; i++) {
        entries[n] = (trm_sort_entry){__builtin_bswap64(self->slots[i].low), i};
        n += self->slots[i].tag != 0;
    }
    assert(n == self->used);
    *scratch = entries + n;
    return entries;
}
