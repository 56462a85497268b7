#include "workers/sort/key_ranges.h"

#include <assert.h>

#define WIDE_SHARE 8u    /* the low words count if they alone tell this fraction of the bounds apart */
#define COARSE_SHARE 16u /* a digit may make this fraction of the bounds equal */

trm_range_words trm_key_ranges_outside(const trm_key_ranges *self, const uint8_t *key, size_t len)
{
    if (trm_key_compare(key, len, self->shared, self->depth) < 0)
        return (trm_range_words){0, 0};
    return (trm_range_words){UINT64_MAX, UINT64_MAX};
}

static void find_shared(trm_key_ranges *self, trm_sort_key first, trm_sort_key last, const uint8_t *base)
{
    size_t most = trm_sort_key_len(first);
    if (most == 8 && trm_sort_key_len(last) == 8) /* probably numbers, which one word holds */
        return;
    if (most > TRM_RANGES_SHARED_MAX)
        most = TRM_RANGES_SHARED_MAX;
    while (self->depth < most && base[first.place + self->depth] == base[last.place + self->depth])
        self->depth++;
    memcpy(self->shared, base + first.place, self->depth);
}

/* The node of the i-th bound, from 1 on. */
static size_t node_of(const trm_key_ranges *self, size_t i)
{
    return (((size_t)1 << self->levels) + i) >> (__builtin_ctzll(i) + 1);
}

static uint64_t bits_below(trm_digit digit)
{
    return (digit.mask & -digit.mask) - 1;
}

static bool tells_bounds_apart(const trm_key_ranges *self, trm_digit digit)
{
    size_t ranges = (size_t)1 << self->levels, lost = 0;
    for (size_t i = 2; i < ranges; i++) {
        uint64_t differ = self->high[node_of(self, i)] ^ self->high[node_of(self, i - 1)];
        lost += differ && !(differ & digit.mask);
    }
    return lost * COARSE_SHARE <= ranges;
}

static void fill_table(trm_key_ranges *self, uint16_t *table)
{
    size_t ranges = (size_t)1 << self->levels, at = 0;
    for (size_t i = 1; i < ranges; i++)
        for (size_t last = trm_digit_of(self->digit, self->high[node_of(self, i)], self->is_gathered);
             at <= last; at++)
            table[at] = (uint16_t)(i - 1);
    for (; at < (size_t)1 << self->digit.bits; at++)
        table[at] = (uint16_t)(ranges - 1);
    self->table = table;
}

/* Finds the shortest digit that will do, if any, and rounds the bounds up to it. */
static void try_table(trm_key_ranges *self, uint16_t *table)
{
    size_t ranges = (size_t)1 << self->levels;
    uint64_t differ = 0;
    for (size_t i = 2; i < ranges; i++)
        differ |= self->high[i] ^ self->high[1];
    if (!differ)
        return;
    unsigned bits = self->levels + 2;
    while (!tells_bounds_apart(self, trm_digit_from(differ, bits, true)))
        if (++bits > self->levels + TRM_RANGES_EXTRA_BITS)
            return;
    trm_digit digit = trm_digit_from(differ, bits, true);
    digit.shift = (unsigned)__builtin_ctzll(digit.mask);
    for (size_t i = 1; i < ranges; i++)
        self->high[i] |= bits_below(digit);
    self->digit = digit;
    self->fixed_mask = ~(digit.mask | bits_below(digit));
    self->fixed = self->high[1] & self->fixed_mask;
    self->is_gathered = trm_sort_gathers();
    bool is_adjacent = digit.mask >> digit.shift >> digit.bits == 0;
    if (self->is_gathered || is_adjacent)
        fill_table(self, table);
}

void trm_key_ranges_init(trm_key_ranges *self, uint64_t *tree, unsigned levels, const trm_sort_entry *sorted,
                         size_t count, const uint8_t *base)
{
    size_t ranges = (size_t)1 << levels, told_by_low = 0;
    assert(count >= ranges);
    *self = (trm_key_ranges){.levels = levels};
    self->high = tree;
    self->low = tree + ranges;
    find_shared(self, sorted[0].key, sorted[count - 1].key, base);
    trm_range_words previous = {0, 0};
    for (size_t i = 1; i < ranges; i++) {
        trm_sort_key key = sorted[i * count / ranges].key;
        trm_range_words words =
            trm_key_ranges_words(self, base + key.place, trm_sort_key_len(key), self->depth, true);
        size_t node = node_of(self, i);
        self->high[node] = words.high;
        self->low[node] = words.low;
        told_by_low += words.high == previous.high && words.low != previous.low;
        previous = words;
    }
    self->is_wide = told_by_low * WIDE_SHARE > ranges;
    if (!self->is_wide)
        try_table(self, (uint16_t *)(tree + 2 * ranges));
}

__attribute__((always_inline)) static inline size_t child_for(const uint64_t *high, const uint64_t *low,
                                                              size_t node, trm_range_words key, bool is_wide)
{
    if (!is_wide)
        return 2 * node + (high[node] < key.high);
    return 2 * node + (((__uint128_t)high[node] << 64 | low[node]) < ((__uint128_t)key.high << 64 | key.low));
}

__attribute__((always_inline)) static inline void
find(const trm_key_ranges *self, uint32_t *numbers, const trm_range_words *keys, size_t count, bool is_wide)
{
    const uint64_t *high = self->high, *low = self->low;
    const unsigned levels = self->levels;
    const size_t leaves = (size_t)1 << levels;
    for (size_t i = 0; i < count; i += TRM_RANGES_LANES) {
        size_t a = 1, b = 1, c = 1, d = 1;
        for (unsigned level = levels; level; level--) {
            a = child_for(high, low, a, keys[i], is_wide);
            b = child_for(high, low, b, keys[i + 1], is_wide);
            c = child_for(high, low, c, keys[i + 2], is_wide);
            d = child_for(high, low, d, keys[i + 3], is_wide);
        }
        numbers[i] += (uint32_t)(a - leaves);
        numbers[i + 1] += (uint32_t)(b - leaves);
        numbers[i + 2] += (uint32_t)(c - leaves);
        numbers[i + 3] += (uint32_t)(d - leaves);
    }
}

__attribute__((noinline)) static uint32_t find_one(const trm_key_ranges *self, trm_range_words key)
{
    size_t node = 1;
    for (unsigned level = self->levels; level; level--)
        node = child_for(self->high, self->low, node, key, false);
    return (uint32_t)node - (1u << self->levels);
}

__attribute__((always_inline)) static inline void look_up(const trm_key_ranges *self, uint32_t *numbers,
                                                          const trm_range_words *keys, size_t count,
                                                          bool is_gathered)
{
    const uint16_t *table = self->table;
    const uint64_t fixed_mask = self->fixed_mask, fixed = self->fixed;
    const trm_digit digit = self->digit;
    for (size_t i = 0; i < count; i++)
        if (__builtin_expect((keys[i].high & fixed_mask) == fixed, 1))
            numbers[i] += table[trm_digit_of(digit, keys[i].high, is_gathered)];
        else
            numbers[i] += find_one(self, keys[i]);
}

void trm_key_ranges_find(const trm_key_ranges *self, uint32_t *numbers, const trm_range_words *keys,
                         size_t count)
{
    assert(count % TRM_RANGES_LANES == 0);
    if (self->table && self->is_gathered)
        look_up(self, numbers, keys, count, true);
    else if (self->table)
        look_up(self, numbers, keys, count, false);
    else if (self->is_wide)
        find(self, numbers, keys, count, true);
    else
        find(self, numbers, keys, count, false);
}
