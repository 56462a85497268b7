/* A bounded hash table from strings of bytes to numbers. A zeroed one must be cleared before use. */
#ifndef TRM_KERNELS_KEY_INDEX_H
#define TRM_KERNELS_KEY_INDEX_H

#include "field_values.h"

#define INDEX_KEYS_MAX (32u << 10)
#define INDEX_BYTES_MAX (1u << 20) /* of all keys */
#define INDEX_BITS_FIRST 13u
#define INDEX_BITS_MAX 18u
#define INDEX_SLOTS_PER_KEY 8u /* a collision costs a mispredicted branch */
#define INDEX_PROBES_MAX 64u   /* so that no choice of keys makes it slow */
#define INDEX_HEAD_BYTES 16u
#define INDEX_PAGE_BYTES 4096u

typedef struct index_entry {
    uint64_t head[2]; /* the key's first bytes, padded with zeros */
    uint32_t len, at; /* in `bytes` */
    uint32_t hash, number;
} index_entry;

typedef struct key_index {
    uint32_t count, used, bits;
    /* 1 + an entry, or 0. Probes never wrap around. */
    uint16_t slots[(1u << INDEX_BITS_MAX) + INDEX_KEYS_MAX];
    index_entry entries[INDEX_KEYS_MAX];
    char bytes[INDEX_BYTES_MAX];
} key_index;

typedef uint64_t loose_word __attribute__((aligned(1), may_alias));

/* Reads past a short key, though never into another page: a branch on its length is hard to predict. */
__attribute__((no_sanitize_address)) static inline void index_load(uint64_t out[2], const char *key,
                                                                   size_t len)
{
    static const uint64_t masks[4] = {UINT64_MAX, UINT64_MAX, 0, 0};
    char copy[INDEX_HEAD_BYTES];
    if (len > INDEX_HEAD_BYTES)
        len = INDEX_HEAD_BYTES;
    if (__builtin_expect(!len || (uintptr_t)key % INDEX_PAGE_BYTES > INDEX_PAGE_BYTES - INDEX_HEAD_BYTES, 0))
        key = memcpy(memset(copy, 0, sizeof copy), key, len);
    const loose_word *mask = (const loose_word *)((const char *)masks + INDEX_HEAD_BYTES - len);
    out[0] = ((const loose_word *)key)[0] & mask[0];
    out[1] = ((const loose_word *)key)[1] & mask[1];
}

static inline uint64_t index_mix(const uint64_t words[2], uint64_t hash)
{
    __uint128_t product =
        (__uint128_t)(words[0] ^ 0x2545f4914f6cdd1du) * (words[1] ^ hash ^ 0xd1342543de82ef95u);
    return ((uint64_t)product ^ (uint64_t)(product >> 64)) * 0x9e3779b97f4a7c15u;
}

/* An entry for the key, without its place and number. */
__attribute__((always_inline)) static inline index_entry index_describe(const char *key, size_t len)
{
    index_entry entry = {.len = (uint32_t)len};
    index_load(entry.head, key, len);
    uint64_t hash = index_mix(entry.head, len), more[2];
    for (size_t at = INDEX_HEAD_BYTES; at < len; at += INDEX_HEAD_BYTES) {
        index_load(more, key + at, len - at);
        hash = index_mix(more, hash);
    }
    entry.hash = (uint32_t)(hash >> 32);
    return entry;
}

/* Returns the key's entry, or NULL. */
__attribute__((always_inline)) static inline const index_entry *index_find(const key_index *self,
                                                                           const char *key, size_t len)
{
    index_entry wanted = index_describe(key, len);
    for (const uint16_t *slot = &self->slots[wanted.hash >> (32 - self->bits)]; *slot; slot++) {
        const index_entry *it = &self->entries[*slot - 1];
        if (it->head[0] == wanted.head[0] && it->head[1] == wanted.head[1] && it->len == len &&
            (len <= INDEX_HEAD_BYTES || memcmp(self->bytes + it->at, key, len) == 0))
            return it;
    }
    return NULL;
}

static inline uint32_t index_free_slot(const key_index *self, uint32_t hash)
{
    uint32_t at = hash >> (32 - self->bits);
    while (self->slots[at])
        at++;
    return at;
}

static inline void index_resize(key_index *self, uint32_t bits)
{
    size_t slots = (size_t)1 << bits;
    self->bits = bits;
    memset(self->slots, 0, (slots + slots / INDEX_SLOTS_PER_KEY) * sizeof *self->slots);
    for (uint32_t i = 0; i < self->count; i++)
        self->slots[index_free_slot(self, self->entries[i].hash)] = (uint16_t)(i + 1);
}

static inline void index_clear(key_index *self)
{
    self->count = self->used = 0;
    index_resize(self, INDEX_BITS_FIRST);
}

/* Adds a new key. Returns false if there is no room for it. */
static inline bool index_add(key_index *self, const char *key, size_t len, uint32_t number)
{
    if (self->count == INDEX_KEYS_MAX || len > INDEX_BYTES_MAX - self->used)
        return false;
    if (self->count * INDEX_SLOTS_PER_KEY == 1u << self->bits)
        index_resize(self, self->bits + 1);
    index_entry entry = index_describe(key, len);
    uint32_t slot = index_free_slot(self, entry.hash);
    if (slot - (entry.hash >> (32 - self->bits)) > INDEX_PROBES_MAX)
        return false;
    entry.at = self->used;
    entry.number = number;
    memcpy(self->bytes + self->used, key, len);
    self->used += entry.len;
    self->entries[self->count++] = entry;
    self->slots[slot] = (uint16_t)self->count;
    return true;
}

#endif
