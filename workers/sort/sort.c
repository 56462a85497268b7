#include "workers/sort/sort.h"

#include "workers/sort/digit.h"

#include <assert.h>

#define INSERTION_MAX 16u  /* entries that are sorted by insertion */
#define FEW_MAX 4u         /* tied entries whose keys are compared */
#define CACHED_MAX 16384u  /* entries that fit in the second-level cache, with their scratch */
#define DIGIT_BITS_MAX 11u /* of one pass */
#define KEY_STEP 8u        /* bytes of the key in a prefix */
#define SKIPPED_MAX 64u    /* common bytes skipped at once; bounds the work that a late difference wastes */
#define SQUEEZED_MAX 32u   /* bytes of a key from which one prefix may be taken */
#define SQUEEZE_SAMPLE 32u
#define PREFETCH_AHEAD 16u

typedef trm_sort_entry entry;

/* ---- Digits -------------------------------------------------------------------- */

static bool gathers; /* the processor packs scattered bits in one fast instruction */

void trm_sort_set_portable(bool portable)
{
#if defined(__x86_64__)
    __builtin_cpu_init();
    gathers = !portable && __builtin_cpu_supports("bmi2") && !__builtin_cpu_is("amdfam15h") &&
              !__builtin_cpu_is("amdfam17h"); /* these take hundreds of cycles */
#endif
}

bool trm_sort_gathers(void)
{
    return gathers;
}

__attribute__((constructor)) static void choose_instructions(void)
{
    trm_sort_set_portable(false);
}

/* ---- Prefixes ------------------------------------------------------------------- */

static inline void insertion_sort(entry *e, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        entry moving = e[i];
        size_t j = i;
        for (; j > 0 && moving.prefix < e[j - 1].prefix; j--)
            e[j] = e[j - 1];
        e[j] = moving;
    }
}

static inline void counts_to_starts(uint32_t *counts, size_t n)
{
    uint32_t at = 0;
    for (size_t i = 0; i < n; i++) {
        uint32_t count = counts[i];
        counts[i] = at;
        at += count;
    }
}

/* One pass by the highest digit, then each bucket on its own. */
__attribute__((always_inline)) static inline void sort_from_top(entry *e, entry *scratch, size_t n,
                                                                uint64_t differ, unsigned bits, bool gathered)
{
    uint32_t ends[1u << DIGIT_BITS_MAX];
    trm_digit d = trm_digit_from(differ, bits, gathered);
    size_t buckets = (size_t)1 << d.bits;
    memset(ends, 0, buckets * sizeof *ends);
    for (size_t i = 0; i < n; i++)
        ends[trm_digit_of(d, e[i].prefix, gathered)]++;
    counts_to_starts(ends, buckets);
    for (size_t i = 0; i < n; i++) {
        entry *to = &scratch[ends[trm_digit_of(d, e[i].prefix, gathered)]++];
        *to = e[i];
        __builtin_prefetch(to + 8, 1);
    }
    if (!(differ & ~d.mask)) {
        memcpy(e, scratch, n * sizeof *e);
        return;
    }
    for (size_t i = 0, from = 0; i < buckets; from = ends[i++]) {
        memcpy(e + from, scratch + from, (ends[i] - from) * sizeof *e);
        trm_sort_prefixes(e + from, scratch, ends[i] - from);
    }
}

/* Two passes by the halves of the highest digit, then the ties that are out of order. */
__attribute__((always_inline)) static inline void sort_in_cache(entry *e, entry *scratch, size_t n,
                                                                uint64_t differ, unsigned bits, bool gathered)
{
    uint32_t low[1u << DIGIT_BITS_MAX], high[1u << DIGIT_BITS_MAX];
    trm_digit d = trm_digit_from(differ, bits, gathered);
    unsigned half = d.bits / 2;
    uint32_t lows = 1u << half, highs = 1u << (d.bits - half);
    memset(low, 0, lows * sizeof *low);
    memset(high, 0, highs * sizeof *high);
    for (size_t i = 0; i < n; i++) {
        uint32_t both = trm_digit_of(d, e[i].prefix, gathered);
        low[both & (lows - 1)]++;
        high[both >> half]++;
    }
    counts_to_starts(low, lows);
    counts_to_starts(high, highs);
    for (size_t i = 0; i < n; i++)
        scratch[low[trm_digit_of(d, e[i].prefix, gathered) & (lows - 1)]++] = e[i];
    for (size_t i = 0; i < n; i++)
        e[high[trm_digit_of(d, scratch[i].prefix, gathered) >> half]++] = scratch[i];
    for (size_t i = differ & ~d.mask ? 1 : n; i < n; i++) {
        if (__builtin_expect(e[i].prefix >= e[i - 1].prefix, 1))
            continue;
        uint64_t tie = e[i].prefix & d.mask;
        size_t from = i - 1;
        while (from && (e[from - 1].prefix & d.mask) == tie)
            from--;
        while (i + 1 < n && (e[i + 1].prefix & d.mask) == tie)
            i++;
        trm_sort_prefixes(e + from, scratch, i + 1 - from);
    }
}

__attribute__((always_inline)) static inline void radix_sort(entry *e, entry *scratch, size_t n,
                                                             bool gathered)
{
    uint64_t differ = 0;
    size_t ordered = 1;
    while (ordered < n && e[ordered].prefix >= e[ordered - 1].prefix)
        ordered++;
    if (ordered == n)
        return;
    for (size_t i = 1; i < n; i++)
        differ |= e[i].prefix ^ e[0].prefix;
    unsigned log = 64 - (unsigned)__builtin_clzll(n);
    if (n > CACHED_MAX) /* buckets of about a thousand entries, if the keys are spread evenly */
        sort_from_top(e, scratch, n, differ, log < 18 ? 8 : log < 20 ? log - 10 : 10, gathered);
    else
        sort_in_cache(e, scratch, n, differ, log + 7, gathered);
}
_Static_assert(CACHED_MAX < 1u << (2 * DIGIT_BITS_MAX - 7), "two passes cover 7 bits more than the count");

__attribute__((noinline)) static void sort_gathered(entry *e, entry *scratch, size_t n)
{
    radix_sort(e, scratch, n, true);
}

__attribute__((noinline)) static void sort_shifted(entry *e, entry *scratch, size_t n)
{
    radix_sort(e, scratch, n, false);
}

void trm_sort_prefixes(trm_sort_entry *entries, trm_sort_entry *scratch, size_t count)
{
    assert(count <= UINT32_MAX);
    if (count <= INSERTION_MAX)
        insertion_sort(entries, count);
    else if (gathers)
        sort_gathered(entries, scratch, count);
    else
        sort_shifted(entries, scratch, count);
}

/* ---- Keys ------------------------------------------------------------------------ */

/* Entries whose keys, padded with zeros, agree in their first `depth` bytes. */
typedef struct tied {
    entry *e;
    size_t n, depth;
} tied;

static inline void mark(entry *e, bool same)
{
    e->key.about = (e->key.about & ~TRM_SORT_SAME) | (same ? TRM_SORT_SAME : 0);
}

/* Finishes the keys that end within the depth: they come first, by length. */
static tied drop_ended(tied t, entry *scratch)
{
    size_t ended = 0;
    for (size_t i = 0; i < t.n; i++) {
        size_t len = trm_sort_key_len(t.e[i].key);
        t.e[i].prefix = len <= t.depth ? len : t.depth + 1;
        ended += len <= t.depth;
    }
    trm_sort_prefixes(t.e, scratch, t.n);
    for (size_t i = 0; i < ended; i++)
        mark(&t.e[i], i && t.e[i].prefix == t.e[i - 1].prefix);
    return (tied){t.e + ended, t.n - ended, t.depth};
}

/* Returns the offset, at most `end`, of the first byte in which the keys differ. None is shorter than `end`.
 */
static inline size_t common_bytes(tied t, const uint8_t *base, size_t end)
{
    const uint8_t *first = base + t.e[0].key.place;
    for (size_t i = 1; i < t.n && end > t.depth; i++) {
        const uint8_t *key = base + t.e[i].key.place;
        for (size_t at = t.depth; at < end; at += KEY_STEP) {
            uint64_t differ = trm_load_u64(key + at) ^ trm_load_u64(first + at);
            if (differ) {
                at += (unsigned)__builtin_ctzll(differ) / 8;
                end = at < end ? at : end;
            }
        }
    }
    return end;
}

/* Loads the prefixes at which the keys begin to differ. Returns the entries that are left to sort. */
static inline tied descend(tied t, entry *scratch, const uint8_t *base)
{
    size_t shortest = SIZE_MAX, longest = 0;
    for (size_t i = 0; i < t.n; i++) {
        size_t len = trm_sort_key_len(t.e[i].key);
        shortest = len < shortest ? len : shortest;
        longest = len > longest ? len : longest;
    }
    if (shortest <= t.depth)
        t = drop_ended(t, scratch);
    else
        t.depth = common_bytes(t, base, shortest < t.depth + SKIPPED_MAX ? shortest : t.depth + SKIPPED_MAX);
    if (t.depth == longest) {
        for (size_t i = 0; i < t.n; i++)
            mark(&t.e[i], i > 0);
        t.n = 0;
    }
    for (size_t i = 0; i < t.n; i++) {
        if (i + PREFETCH_AHEAD < t.n)
            __builtin_prefetch(base + t.e[i + PREFETCH_AHEAD].key.place + t.depth);
        t.e[i].prefix =
            trm_sort_prefix(base + t.e[i].key.place + t.depth, trm_sort_key_len(t.e[i].key) - t.depth);
    }
    return t;
}

/* Marks the entries from `i` on whose prefixes show that they repeat a key. Returns the first entry that ties
 * with the one before but may have another key, or `n`. */
static inline size_t mark_until_tie(entry *e, size_t i, size_t n, size_t end)
{
    for (; i < n; i++) {
        bool tie = e[i].prefix == e[i - 1].prefix;
        size_t len = trm_sort_key_len(e[i].key);
        if (tie & ((len > end) | (len != trm_sort_key_len(e[i - 1].key))))
            break;
        mark(&e[i], tie);
    }
    return i;
}

/* Compares two tied keys word by word. */
static inline int compare_rest(trm_sort_key a, trm_sort_key b, const uint8_t *base, size_t at)
{
    size_t a_len = trm_sort_key_len(a), b_len = trm_sort_key_len(b), len = a_len < b_len ? a_len : b_len;
    for (; at < len; at += KEY_STEP) {
        uint64_t x = trm_sort_prefix(base + a.place + at, len - at),
                 y = trm_sort_prefix(base + b.place + at, len - at);
        if (x != y)
            return x < y ? -1 : 1;
    }
    return (a_len > b_len) - (a_len < b_len);
}

/* By insertion. An entry goes behind all that equal it, so the marks of the others stay right. */
static inline void sort_few(tied t, const uint8_t *base)
{
    mark(&t.e[0], false);
    for (size_t i = 1; i < t.n; i++) {
        trm_sort_key moving = t.e[i].key;
        size_t j = i;
        int order = -1;
        for (; j > 0 && (order = compare_rest(moving, t.e[j - 1].key, base, t.depth)) < 0; j--)
            t.e[j].key = t.e[j - 1].key;
        t.e[j].key = moving;
        mark(&t.e[j], order == 0);
    }
}

/* Calls itself only for ties of at most half the entries, so it is never deeper than log2(count). */
static void sort_keys(tied given, entry *scratch, const uint8_t *base)
{
    for (tied all = given, large; all.n; all = large) {
        entry *e = all.e;
        size_t end = all.depth + KEY_STEP, fetched = 0;
        large = (tied){NULL, 0, 0};
        trm_sort_prefixes(e, scratch, all.n);
        for (size_t done = 0; done < all.n;) {
            mark(&e[done], false);
            size_t to = mark_until_tie(e, done + 1, all.n, end), from = to - 1;
            if (to == all.n)
                break;
            uint64_t prefix = e[to].prefix;
            while (from > done && e[from - 1].prefix == prefix)
                from--;
            while (to < all.n && e[to].prefix == prefix)
                to++;
            /* Where there is one tie there are more, and the keys of a spill are all over the memory. */
            for (fetched = fetched > to ? fetched : to; fetched < to + PREFETCH_AHEAD && fetched < all.n;)
                __builtin_prefetch(base + e[fetched++].key.place + end);
            done = to;
            if (to - from <= FEW_MAX) {
                sort_few((tied){e + from, to - from, end}, base);
                continue;
            }
            tied rest = descend((tied){e + from, to - from, end}, scratch, base);
            if (rest.n > all.n / 2)
                large = rest;
            else if (rest.n)
                sort_keys(rest, scratch, base);
        }
    }
}

/* ---- Keys with bits that never vary ---------------------------------------------------- */

/* The bytes from the depth on that all keys have, if by a sample a prefix tells too few keys apart; else 0.
 */
static size_t bytes_to_squeeze(tied t)
{
    if (t.n < 2 * SQUEEZE_SAMPLE || trm_sort_key_len(t.e[0].key) <= t.depth + KEY_STEP)
        return 0;
    uint64_t differ = 0;
    unsigned constant = 0;
    for (size_t i = 0; i < SQUEEZE_SAMPLE; i++)
        differ |= t.e[i * (t.n / SQUEEZE_SAMPLE)].prefix ^ t.e[0].prefix;
    for (unsigned i = 0; i < KEY_STEP; i++)
        constant += !(uint8_t)(differ >> 8 * i);
    if (constant < 2)
        return 0;
    size_t shortest = t.depth + SQUEEZED_MAX;
    for (size_t i = 0; i < t.n; i++)
        if (trm_sort_key_len(t.e[i].key) < shortest)
            shortest = trm_sort_key_len(t.e[i].key);
    return shortest > t.depth + KEY_STEP ? shortest - t.depth : 0;
}

/* Sets the bits in which the first `len` bytes at `base` plus their places differ, and perhaps later ones. */
static void find_varying(uint64_t out[SQUEEZED_MAX / 8], tied t, const uint8_t *base, size_t len)
{
    typedef uint64_t words __attribute__((vector_size(16)));
    const size_t second = len > 16 ? len - 16 : 0;
    words first[2], next[2], differ[2] = {{0}, {0}};
    memcpy(&first[0], base + t.e[0].key.place, 16);
    memcpy(&first[1], base + t.e[0].key.place + second, 16);
    for (size_t i = 1; i < t.n; i++) {
        if (i + PREFETCH_AHEAD < t.n)
            __builtin_prefetch(base + t.e[i + PREFETCH_AHEAD].key.place);
        memcpy(&next[0], base + t.e[i].key.place, 16);
        memcpy(&next[1], base + t.e[i].key.place + second, 16);
        differ[0] |= next[0] ^ first[0];
        differ[1] |= next[1] ^ first[1];
    }
    memcpy(out, &differ[0], 16);
    memcpy((uint8_t *)out + second, &differ[1], 16);
}

/* These make prefixes of the first 64 bits or 8 bytes that vary, and return how many bytes that covers. */
static size_t squeeze_bits(tied t, const uint8_t *base, size_t len, const uint8_t *differ)
{
    uint64_t mask[SQUEEZED_MAX / 8] = {0};
    unsigned bits[SQUEEZED_MAX / 8] = {0}, all = 0;
    size_t end = 0, words = 1;
    for (; end < len && (all += (unsigned)__builtin_popcount(differ[end])) <= 64; end++) {
        mask[end / 8] |= (uint64_t)differ[end] << (56 - end % 8 * 8);
        bits[end / 8] += (unsigned)__builtin_popcount(differ[end]);
        words = differ[end] ? end / 8 + 1 : words;
    }
    for (size_t i = 0; i < t.n; i++) {
        const uint8_t *key = base + t.e[i].key.place;
        uint64_t prefix = trm_bits_gather(t.e[i].prefix, mask[0]);
        if (i + PREFETCH_AHEAD < t.n)
            __builtin_prefetch(base + t.e[i + PREFETCH_AHEAD].key.place + 8);
        for (size_t w = 1; w < words; w++)
            prefix = prefix << bits[w] % 64 |
                     trm_bits_gather(__builtin_bswap64(trm_load_u64(key + 8 * w)), mask[w]);
        t.e[i].prefix = prefix;
    }
    return end;
}

static size_t squeeze_bytes(tied t, const uint8_t *base, size_t len, const uint8_t *differ)
{
    uint8_t pick[KEY_STEP] = {0};
    size_t picks = 0, end = 0;
    for (; end < len && (picks < KEY_STEP || !differ[end]); end++)
        if (differ[end])
            pick[picks++] = (uint8_t)end;
    for (size_t i = 0; i < t.n; i++) {
        const uint8_t *key = base + t.e[i].key.place;
        __builtin_prefetch(base + t.e[i + PREFETCH_AHEAD < t.n ? i + PREFETCH_AHEAD : i].key.place);
        uint64_t prefix =
            (uint32_t)key[pick[0]] << 24 | key[pick[1]] << 16 | key[pick[2]] << 8 | key[pick[3]];
        if (picks > 4)
            prefix = prefix << 32 | (uint32_t)key[pick[4]] << 24 | (uint32_t)key[pick[5]] << 16 |
                     (uint32_t)key[pick[6]] << 8 | key[pick[7]];
        t.e[i].prefix = prefix >> 8 * (-picks % 4);
    }
    return end;
}

/* Rows of numbers are mostly zeros, and identifiers mostly the same letters, so their prefixes tie. This
 * makes prefixes of what varies, and returns the depth that they appear to have: 8 less than where equal ones
 * show the keys to agree. */
static size_t squeeze(tied t, const uint8_t *base, size_t len)
{
    uint64_t differ[SQUEEZED_MAX / 8] = {0};
    find_varying(differ, t, base + t.depth, len);
    return t.depth + (gathers ? squeeze_bits : squeeze_bytes)(t, base + t.depth, len, (uint8_t *)differ) -
           KEY_STEP;
}

void trm_sort(trm_sort_entry *entries, trm_sort_entry *scratch, size_t count, const uint8_t *base,
              size_t depth)
{
    tied all = {entries, count, depth};
    size_t len = bytes_to_squeeze(all);
    if (len)
        all.depth = squeeze(all, base, len);
    sort_keys(all, scratch, base);
}
