#include "workers/sort/sort.h"

#include "workers/sort/digit.h"

#include <assert.h>

#define INSERTION_MAX 16u  /* entries that are sorted by insertion */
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
            tied rest = descend((tied){e + from, to - from, end}, scratch, base);
            if (rest.n > all.n / 2)
                large = rest;
            else if (rest.n)
                sort_keys(rest, scratch, base);
            done = to;
        }
    }
}

/* ---- Keys of one length -------------------------------------------------------------- */

/* Whether the keys have one length and, by a sample, a prefix wastes two bytes or more. */
static bool prefixes_are_sparse(tied t)
{
    if (t.n < 2 * SQUEEZE_SAMPLE || trm_sort_key_len(t.e[0].key) <= t.depth + KEY_STEP)
        return false;
    uint64_t differ = 0;
    unsigned constant = 0;
    for (size_t i = 0; i < SQUEEZE_SAMPLE; i++)
        differ |= t.e[i * (t.n / SQUEEZE_SAMPLE)].prefix ^ t.e[0].prefix;
    for (unsigned i = 0; i < KEY_STEP; i++)
        constant += !(uint8_t)(differ >> 8 * i);
    size_t alike = 1;
    while (constant >= 2 && alike < t.n && trm_sort_key_len(t.e[alike].key) == trm_sort_key_len(t.e[0].key))
        alike++;
    return alike == t.n;
}

/* Rows of numbers are mostly zeros, so their prefixes tie. This makes prefixes of the first 8 bytes that
 * vary, and returns the depth that they appear to have: 8 less than where equal ones show the keys to agree.
 */
static size_t squeeze(tied t, const uint8_t *base)
{
    size_t len = trm_sort_key_len(t.e[0].key) - t.depth, picks = 0, end = 0;
    uint64_t differ[SQUEEZED_MAX / 8] = {0};
    uint8_t pick[KEY_STEP] = {0};
    len = len < SQUEEZED_MAX ? len : SQUEEZED_MAX;
    base += t.depth;
    const uint8_t *first = base + t.e[0].key.place;
    for (size_t i = 1; i < t.n; i++) {
        const uint8_t *key = base + t.e[i].key.place;
        __builtin_prefetch(base + t.e[i + PREFETCH_AHEAD < t.n ? i + PREFETCH_AHEAD : i].key.place);
        differ[0] |= trm_load_u64(key) ^ trm_load_u64(first);
        differ[1] |= trm_load_u64(key + 8) ^ trm_load_u64(first + 8);
        differ[2] |= len > 16 ? trm_load_u64(key + 16) ^ trm_load_u64(first + 16) : 0;
        differ[3] |= len > 24 ? trm_load_u64(key + 24) ^ trm_load_u64(first + 24) : 0;
    }
    for (; end < len; end++) {
        bool varies = (uint8_t)(differ[end / 8] >> end % 8 * 8) != 0;
        if (varies && picks == KEY_STEP)
            break;
        if (varies)
            pick[picks++] = (uint8_t)end;
    }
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
    return t.depth + end - KEY_STEP;
}

void trm_sort(trm_sort_entry *entries, trm_sort_entry *scratch, size_t count, const uint8_t *base,
              size_t depth)
{
    tied all = {entries, count, depth};
    if (prefixes_are_sparse(all))
        all.depth = squeeze(all, base);
    sort_keys(all, scratch, base);
}
