/* Keys in hot loops: their first bytes as numbers, their order, their hash.
 *
 * The hash multiplies 64 by 64 bits and folds the 128-bit product, sixteen bytes per step (the
 * construction of wyhash). trm_key_hash decides partitions, so its seed is the same in every process and
 * never changes. Hash tables use their own unpredictable seed, so no choice of keys makes them slow.
 */
#ifndef TRM_WORKERS_KEY_H
#define TRM_WORKERS_KEY_H

#include "config.h"
#include "runtime/base/bytes.h"

/* The first 16 bytes of a key, padded with zeros. */
typedef struct trm_key16 {
    uint64_t low, high; /* as loaded: byte 0 is the lowest of `low` */
} trm_key16;

extern const uint64_t trm_key_masks[17][2] __attribute__((visibility("hidden")));

#define TRM_KEY_PAGE_BYTES 4096u

/* Slow path: never reads past the key. */
trm_key16 trm_key16_load_exactly(const void *key, size_t len);

/* Whether trm_key16_load is quick at this address. After this test it compiles to no call. */
static inline bool trm_key16_in_page(const void *key)
{
    return __builtin_expect(((uintptr_t)key & (TRM_KEY_PAGE_BYTES - 1)) <= TRM_KEY_PAGE_BYTES - 16, 1);
}

/* Loads up to 16 bytes. Reads past the key's end, but never into another page. */
__attribute__((always_inline)) static inline trm_key16 trm_key16_load(const void *key, size_t len)
{
#ifndef TRM_SANITIZED
    if (trm_key16_in_page(key)) {
        __asm__("" : "+r"(key)); /* the compiler must not know where the key ends */
        const uint64_t *mask = trm_key_masks[len < 16 ? len : 16];
        return (trm_key16){trm_load_u64(key) & mask[0], trm_load_u64((const uint8_t *)key + 8) & mask[1]};
    }
#endif
    return trm_key16_load_exactly(key, len);
}

/* Whether one of the first `len` bytes, at most 16, is zero (Warren, Hacker's Delight, 6-1). */
__attribute__((always_inline)) static inline bool trm_key16_has_zero(trm_key16 k, size_t len)
{
    const uint64_t ones = 0x0101010101010101ull, *mask = trm_key_masks[len];
    return (((k.low - ones) & ~k.low & mask[0]) | ((k.high - ones) & ~k.high & mask[1])) & ones << 7;
}

/* Whether two keys of the same length are equal. Compares short keys inline, which is cheaper than a call. */
static inline bool trm_key_same(const void *a, const void *b, size_t len)
{
    if (__builtin_expect(len > 16, 0))
        return memcmp(a, b, len) == 0;
    trm_key16 x = trm_key16_load(a, len), y = trm_key16_load(b, len);
    return ((x.low ^ y.low) | (x.high ^ y.high)) == 0;
}

/* Compares as unsigned bytes; a prefix sorts first. */
static inline int trm_key_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    size_t n = a_len < b_len ? a_len : b_len;
    int order = n ? memcmp(a, b, n) : 0;
    return order ? order : (a_len > b_len) - (a_len < b_len);
}

static inline uint64_t trm_key_mix(uint64_t a, uint64_t b)
{
    __uint128_t product = (__uint128_t)a * b;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

#define TRM_KEY_HASH_A 0x9e3779b97f4a7c15ull
#define TRM_KEY_HASH_B 0xd1342543de82ef95ull
#define TRM_KEY_HASH_SEED 0x2545f4914f6cdd1dull

/* Enters the second factor of each product, which a key could otherwise make 0 under every seed. It is 0 for
 * the seed of partitions. */
static inline uint64_t trm_key_salt(uint64_t seed)
{
    return seed ^ TRM_KEY_HASH_SEED;
}

/* Hashes a key of at most 16 bytes. */
static inline uint64_t trm_key16_hash(trm_key16 k, size_t len, uint64_t seed)
{
    return trm_key_mix(k.low ^ seed, k.high ^ trm_key_salt(seed) ^ TRM_KEY_HASH_A ^ (uint64_t)len << 56);
}

/* Hashes a key of more than 16 bytes. */
uint64_t trm_key_hash_long(const void *key, size_t len, uint64_t seed);

static inline uint64_t trm_key_hash_seeded(const void *key, size_t len, uint64_t seed)
{
    return len <= 16 ? trm_key16_hash(trm_key16_load(key, len), len, seed)
                     : trm_key_hash_long(key, len, seed);
}

/* Maps a hash's upper 32 bits to [0, partitions). */
static inline uint32_t trm_hash_partition(uint64_t hash, uint32_t partitions)
{
    return (uint32_t)(((hash >> 32) * partitions) >> 32);
}

static inline uint32_t trm_key_hash_partition(uint64_t hash, uint32_t partitions)
{
    return trm_hash_partition(trm_key_mix(hash ^ TRM_KEY_HASH_SEED, TRM_KEY_HASH_B), partitions);
}

/* The partition that hashing gives a key: the same in every process and version of a job. */
static inline uint32_t trm_key_partition(const void *key, size_t key_len, uint32_t partitions)
{
    return trm_key_hash_partition(trm_key_hash_seeded(key, key_len, TRM_KEY_HASH_SEED), partitions);
}

/* The same, if 16 bytes are readable at the key. */
__attribute__((always_inline)) static inline uint32_t trm_key_partition_padded(const uint8_t *key, size_t len,
                                                                               uint32_t partitions)
{
    if (len > 16)
        return trm_key_hash_partition(trm_key_hash_long(key, len, TRM_KEY_HASH_SEED), partitions);
    trm_key16 words = {trm_load_u64(key) & trm_key_masks[len][0],
                       trm_load_u64(key + 8) & trm_key_masks[len][1]};
    return trm_key_hash_partition(trm_key16_hash(words, len, TRM_KEY_HASH_SEED), partitions);
}

/* How encoded integers are dealt over the partitions in a program with a dense job. */
typedef struct trm_dealing {
    bool is_even;  /* otherwise keys are hashed */
    uint64_t zero; /* encoded */
} trm_dealing;

/* Each round of `partitions` numbers gives every partition one, and the first gives partition i the number i.
 * Later rounds begin anywhere, so that multiples of a number are spread too. */
static inline uint32_t trm_dealt_partition(trm_dealing dealing, const void *key, uint32_t partitions)
{
    uint64_t number = __builtin_bswap64(trm_load_u64(key) ^ dealing.zero);
    uint32_t first = trm_hash_partition(number / partitions * 0x9e3779b97f4a7c15u, partitions);
    return (first + (uint32_t)(number % partitions)) % partitions;
}

#endif
