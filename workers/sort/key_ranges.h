/* Divides all keys into ranges that share a sample equally. A greater key is never in a lower range.
 *
 * The bounds are the 8 or 16 bytes after those that the whole sample shares. They form a tree that several
 * keys descend at once, without a branch (Sanders and Winkel, "Super Scalar Sample Sort", 2004). If the first
 * bits in which the sample varies are enough to choose a range, a table has the answers of the tree. */
#ifndef TRM_WORKERS_KEY_RANGES_H
#define TRM_WORKERS_KEY_RANGES_H

#include "workers/sort/digit.h"
#include "workers/sort/sort.h"

#define TRM_RANGES_SHARED_MAX 256u
#define TRM_RANGES_LANES 4u
#define TRM_RANGES_EXTRA_BITS 6u /* of the table's digit beyond the levels, at most */
/* The memory per range. */
#define TRM_RANGES_BYTES (2 * sizeof(uint64_t) + (sizeof(uint16_t) << TRM_RANGES_EXTRA_BITS))

/* What is compared of a key, as numbers in its order. */
typedef struct trm_range_words {
    uint64_t high, low;
} trm_range_words;

typedef struct trm_key_ranges {
    unsigned levels; /* there are 2^levels ranges */
    bool is_wide;    /* the low words count */
    size_t depth;
    uint64_t *high, *low; /* node i has the children 2i and 2i + 1 */
    uint16_t *table;      /* by digit, for the high words that have the fixed bits; or NULL */
    trm_digit digit;
    bool is_gathered;
    uint64_t fixed_mask, fixed;
    uint8_t shared[TRM_RANGES_SHARED_MAX];
} trm_key_ranges;

/* `sorted` has at least 2^levels keys, in order; 16 bytes after each are readable. Borrows `tree`, which has
 * TRM_RANGES_BYTES per range. The ranges do not depend on the processor. */
void trm_key_ranges_init(trm_key_ranges *self, uint64_t *tree, unsigned levels, const trm_sort_entry *sorted,
                         size_t count, const uint8_t *base);

/* The words of a key that lacks the shared bytes. */
trm_range_words trm_key_ranges_outside(const trm_key_ranges *self, const uint8_t *key, size_t len);

/* Reads up to 16 bytes after the key. `depth` is that of `self`, and without `is_wide` the low word is 0. */
__attribute__((always_inline)) static inline trm_range_words
trm_key_ranges_words(const trm_key_ranges *self, const uint8_t *key, size_t len, size_t depth, bool is_wide)
{
    bool shares = len >= depth;
    if (depth > 8)
        shares = shares && memcmp(key, self->shared, depth) == 0;
    else if (depth)
        shares &= !((trm_load_u64(key) ^ trm_load_u64(self->shared)) & trm_key_masks[depth][0]);
    if (__builtin_expect(!shares, 0))
        return trm_key_ranges_outside(self, key, len);
    const uint64_t *mask = trm_key_masks[len - depth < 16 ? len - depth : 16];
    trm_range_words words = {__builtin_bswap64(trm_load_u64(key + depth) & mask[0]), 0};
    if (is_wide)
        words.low = __builtin_bswap64(trm_load_u64(key + depth + 8) & mask[1]);
    return words;
}

/* Adds the range of each key to its number. `count` is a multiple of TRM_RANGES_LANES. */
void trm_key_ranges_find(const trm_key_ranges *self, uint32_t *numbers, const trm_range_words *keys,
                         size_t count);

#endif
