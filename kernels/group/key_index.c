/* See key_index.h.
 *
 *     a slot         the key's number << TAG_BITS | the low bits of its hash; 0: free
 *     a short key    head: its bytes, padded with zeros · size: its length
 *     a long key     head: its hash and its length · size: SIZE_LONG + where it begins in `text`
 *
 * Probing is linear, and never wraps around. */
#include "key_index.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define HEAD_BYTES 16u
#define SIZE_LONG (HEAD_BYTES + 1)
#define TAG_BITS 8u
#define BITS_FIRST 12u
#define BITS_SPARSE 15u      /* up to here a table is nearly empty, as a collision costs more than a miss */
#define SLOTS_PER_KEY_MAX 4u /* of a larger table, which doubles when half full */
#define PROBES_MAX 128u      /* so that no choice of keys makes it slow */
#define TEXT_SHARE 4u
#define MEMORY_BYTES_MAX (1u << 30)
#define LINE_BYTES 64u
#define PAGE_BYTES 4096u
#define HUGE_PAGE_BYTES (2u << 20)
#define HUGE_FROM_BYTES (32u << 20) /* of memory, from which the waste of huge pages does not matter */
#define NO_ROOM UINT32_MAX
#define INLINE __attribute__((always_inline)) static inline

static_assert(INDEX_KEYS_MAX < 1u << (32 - TAG_BITS), "a slot holds any number");

/* ---- Keys ---------------------------------------------------------------------------------------------- */

typedef uint64_t loose_word __attribute__((aligned(1), may_alias));

typedef struct probe {
    uint64_t head[2];
    uint32_t hash;
} probe;

static inline uint64_t mix(uint64_t one, uint64_t other, uint64_t hash)
{
    one ^= 0x2545f4914f6cdd1du;
    other ^= hash ^ 0xd1342543de82ef95u;
    return one * other ^ (uint64_t)((__uint128_t)one * other >> 64); /* gcc keeps a whole product in memory */
}

static inline uint32_t hash_of(const uint64_t head[2])
{
    return (uint32_t)(mix(head[0], head[1], 0) * 0x9e3779b97f4a7c15u >> 32) | 1; /* so no slot in use is 0 */
}

static inline uint64_t hash_long(trm_string key)
{
    uint64_t hash = 0;
    const loose_word *last = (const loose_word *)(key.data + key.len - HEAD_BYTES);
    for (const loose_word *at = (const loose_word *)key.data; at < last; at += 2)
        hash = mix(at[0], at[1], hash);
    return mix(last[0], last[1], hash);
}

/* The loop is volatile, so that it does not become a call. */
static inline const char *copy_short(trm_string key)
{
    static char copy[HEAD_BYTES];
    for (size_t i = 0; i < key.len; i++)
        ((volatile char *)copy)[i] = key.data[i];
    return copy;
}

/* Reads past a short key, though never into another page: a branch on its length is hard to predict. */
__attribute__((no_sanitize_address)) static inline void load_short(uint64_t head[2], trm_string key)
{
    static const uint64_t masks[4] = {UINT64_MAX, UINT64_MAX, 0, 0};
    size_t before = ((uintptr_t)key.data - 1) % PAGE_BYTES; /* an empty key may point just past a page */
    if (__builtin_expect(before >= PAGE_BYTES - HEAD_BYTES, 0))
        key.data = copy_short(key);
    const loose_word *mask = (const loose_word *)((const char *)masks + HEAD_BYTES - key.len);
    head[0] = ((const loose_word *)key.data)[0] & mask[0];
    head[1] = ((const loose_word *)key.data)[1] & mask[1];
}

INLINE void describe(probe *out, trm_string key)
{
    if (__builtin_expect(key.len <= HEAD_BYTES, 1)) {
        load_short(out->head, key);
    } else {
        out->head[0] = hash_long(key);
        out->head[1] = key.len;
    }
    out->hash = hash_of(out->head);
}

INLINE bool has_key(const key_index *self, const index_entry *it, const probe *wanted, trm_string key)
{
    if (it->head[0] != wanted->head[0] || it->head[1] != wanted->head[1])
        return false;
    if (__builtin_expect(key.len <= HEAD_BYTES, 1))
        return it->size == key.len;
    return it->size >= SIZE_LONG && memcmp(self->text + (it->size - SIZE_LONG), key.data, key.len) == 0;
}

trm_string index_key(const key_index *self, size_t number)
{
    const index_entry *it = index_at(self, number);
    if (it->size < SIZE_LONG)
        return (trm_string){(const char *)it->head, it->size};
    return (trm_string){self->text + (it->size - SIZE_LONG), it->head[1]};
}

/* ---- Slots --------------------------------------------------------------------------------------------- */

static inline uint32_t *first_slot(const key_index *self, uint32_t hash)
{
    return &self->slots[hash >> (32 - self->bits)];
}

static inline uint32_t number_in(uint32_t slot)
{
    return slot >> TAG_BITS;
}

static inline bool has_tag(uint32_t slot, uint32_t hash)
{
    return (uint8_t)slot == (uint8_t)hash;
}

static inline uint32_t slot_for(size_t number, uint32_t hash)
{
    return (uint32_t)number << TAG_BITS | (uint8_t)hash;
}

/* No key gets further from its first slot than in the smaller table, because they come in the same order. */
static void resize(key_index *self, unsigned bits)
{
    self->bits = bits;
    memset(self->slots, 0, (((size_t)1 << bits) + PROBES_MAX) * sizeof *self->slots);
    for (size_t i = 0; i < self->count; i++) {
        enum { AHEAD = 16 };
        if (i + AHEAD < self->count)
            __builtin_prefetch(first_slot(self, hash_of(index_at(self, i + AHEAD)->head)));
        uint32_t hash = hash_of(index_at(self, i)->head), *slot = first_slot(self, hash);
        while (*slot)
            slot++;
        assert(slot < self->slots + ((size_t)1 << bits) + PROBES_MAX);
        *slot = slot_for(i, hash);
    }
}

static inline uint32_t add(key_index *self, uint32_t *slot, const probe *wanted, trm_string key)
{
    bool is_long = key.len > HEAD_BYTES;
    if (self->count >= self->limit || key.len > TRM_KEY_BYTES_MAX ||
        (is_long && key.len > self->text_bytes_max - self->text_bytes))
        return NO_ROOM;
    __builtin_prefetch(index_at(self, self->count + 4), 1);
    index_entry *it = memset(index_at(self, self->count), 0, self->entry_bytes);
    *it = (index_entry){.head = {wanted->head[0], wanted->head[1]}, .size = (uint32_t)key.len};
    if (is_long) {
        it->size = (uint32_t)(SIZE_LONG + self->text_bytes);
        memcpy(self->text + self->text_bytes, key.data, key.len);
        self->text_bytes += key.len;
    }
    *slot = slot_for(self->count++, wanted->hash);
    if (self->count << (self->bits <= BITS_SPARSE ? 4 : 1) > (size_t)1 << self->bits)
        resize(self, self->bits + 1);
    return (uint32_t)self->count - 1;
}

__attribute__((noinline)) static uint32_t find_or_add(key_index *self, trm_string key)
{
    probe wanted;
    describe(&wanted, key);
    for (uint32_t *slot = first_slot(self, wanted.hash), *end = slot + PROBES_MAX; slot < end; slot++) {
        if (!*slot)
            return add(self, slot, &wanted, key);
        if (has_tag(*slot, wanted.hash) && has_key(self, index_at(self, number_in(*slot)), &wanted, key))
            return number_in(*slot);
    }
    return NO_ROOM;
}

/* ---- Many keys ----------------------------------------------------------------------------------------- */

/* The loops below only try the likeliest entry of each key, and list the rows for which it is wrong. So they
 * make no call, and a copy of the index stays in registers. */
INLINE bool is_found(const key_index *self, uint32_t number, const probe *wanted, trm_string key,
                     bool has_long)
{
    const index_entry *it = index_at(self, number);
    if (has_long)
        return has_key(self, it, wanted, key);
    return !((it->head[0] ^ wanted->head[0]) | (it->head[1] ^ wanted->head[1]) | (it->size ^ key.len));
}

/* Without long keys in the index, none can be found, and so needs no hash. */
INLINE void describe_for(probe *out, trm_string key, bool has_long)
{
    if (!has_long && key.len > HEAD_BYTES)
        key.len = HEAD_BYTES;
    describe(out, key);
}

INLINE uint16_t *try_in_turn(const key_index self, uint32_t *numbers, uint16_t *missed,
                             const trm_string *keys, size_t count, bool has_long)
{
    for (size_t i = 0; i < count; i++) {
        probe wanted;
        trm_string key = keys[i];
        describe_for(&wanted, key, has_long);
        numbers[i] = number_in(*first_slot(&self, wanted.hash));
        if (__builtin_expect(!is_found(&self, numbers[i], &wanted, key, has_long), 0))
            *missed++ = (uint16_t)i;
    }
    return missed;
}

/* Without a branch, as the second slot is right too often. */
static inline uint32_t likely_slot(const key_index *self, uint32_t hash)
{
    const uint32_t *slot = first_slot(self, hash);
    slot += !has_tag(*slot, hash);
    slot += !has_tag(*slot, hash);
    return *slot;
}

/* Each pass prefetches what the next one reads. */
INLINE uint16_t *try_in_passes(const key_index self, uint32_t *numbers, uint16_t *missed,
                               const trm_string *keys, size_t count, bool has_long)
{
    static probe probes[INDEX_LOOKUPS_MAX];
    for (size_t i = 0; i < count; i++) {
        describe_for(&probes[i], keys[i], has_long);
        __builtin_prefetch(first_slot(&self, probes[i].hash));
    }
    for (size_t i = 0; i < count; i++) {
        numbers[i] = number_in(likely_slot(&self, probes[i].hash));
        __builtin_prefetch(index_at(&self, numbers[i]));
    }
    for (size_t i = 0; has_long && i < count; i++) {
        trm_string key = index_key(&self, numbers[i]);
        __builtin_prefetch(key.data);
        __builtin_prefetch(key.data + key.len / 2);
        __builtin_prefetch(key.data + key.len);
    }
    for (size_t i = 0; i < count; i++) {
        *missed = (uint16_t)i;
        missed += !is_found(&self, numbers[i], &probes[i], keys[i], has_long);
    }
    return missed;
}

/* Returns the end of the list. Constants give each case loops of its own. */
__attribute__((noinline)) static uint16_t *try_all(const key_index *self, uint32_t *numbers, uint16_t *missed,
                                                   const trm_string *keys, size_t count)
{
    if (self->bits <= BITS_SPARSE && self->text_bytes)
        return try_in_turn(*self, numbers, missed, keys, count, true);
    if (self->bits <= BITS_SPARSE)
        return try_in_turn(*self, numbers, missed, keys, count, false);
    if (self->text_bytes)
        return try_in_passes(*self, numbers, missed, keys, count, true);
    return try_in_passes(*self, numbers, missed, keys, count, false);
}

size_t index_look_up(key_index *self, uint32_t *numbers, const trm_string *keys, size_t count)
{
    static uint16_t missed[INDEX_LOOKUPS_MAX];
    assert(count && count <= INDEX_LOOKUPS_MAX && self->limit <= self->keys_max);
    if (!self->count && find_or_add(self, *keys) == NO_ROOM) /* a free slot leads to entry 0 */
        return 0;
    for (const uint16_t *row = missed, *end = try_all(self, numbers, missed, keys, count); row < end; row++) {
        numbers[*row] = find_or_add(self, keys[*row]);
        if (numbers[*row] == NO_ROOM)
            return *row;
    }
    return count;
}

/* ---- Memory -------------------------------------------------------------------------------------------- */

void index_clear(key_index *self)
{
    self->count = self->text_bytes = 0;
    resize(self, BITS_FIRST);
}

/* Keeps the memory of an earlier task, whose pages are resident. */
static void map_memory(key_index *self, size_t bytes)
{
    if (bytes == self->mapped_bytes)
        return;
    if (self->mapped_bytes)
        munmap(self->entries, self->mapped_bytes);
    self->entries =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (self->entries == MAP_FAILED)
        abort();
    self->mapped_bytes = bytes;
    if (bytes >= HUGE_FROM_BYTES)
        madvise(self->entries, bytes, MADV_HUGEPAGE); /* only a hint */
}

static size_t round_up(size_t bytes, size_t unit)
{
    return (bytes + unit - 1) / unit * unit;
}

void index_open(key_index *self, size_t memory_bytes, size_t words, size_t extra_bytes)
{
    const size_t slot_bytes = SLOTS_PER_KEY_MAX * sizeof *self->slots;
    if (memory_bytes > MEMORY_BYTES_MAX)
        memory_bytes = MEMORY_BYTES_MAX;
    self->entry_bytes = round_up(sizeof(index_entry) + words * sizeof(uint64_t), LINE_BYTES / 2);
    self->text_bytes_max = memory_bytes / TEXT_SHARE;
    self->keys_max =
        (memory_bytes - self->text_bytes_max) / (self->entry_bytes + extra_bytes + slot_bytes) + 1;
    if (self->keys_max > INDEX_KEYS_MAX)
        self->keys_max = INDEX_KEYS_MAX;
    self->limit = self->keys_max;
    size_t extra_at = round_up(self->keys_max * self->entry_bytes, LINE_BYTES);
    size_t slots_at = round_up(extra_at + self->keys_max * extra_bytes, LINE_BYTES);
    size_t text_at =
        slots_at + self->keys_max * slot_bytes + ((2u << BITS_SPARSE) + PROBES_MAX) * sizeof *self->slots;
    size_t bytes = text_at + self->text_bytes_max;
    map_memory(self,
               bytes < HUGE_FROM_BYTES ? bytes : round_up(bytes, HUGE_PAGE_BYTES)); /* Linux aligns that */
    self->extra = self->entries + extra_at;
    self->slots = (uint32_t *)(void *)(self->entries + slots_at);
    self->text = self->entries + text_at;
    index_clear(self);
}
