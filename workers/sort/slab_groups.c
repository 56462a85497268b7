#include "workers/sort/slab_groups.h"

/* Entries, and the rest of their group. Their records stay in the first-level cache. */
#define LISTED_MAX 64u
#define PREFETCH_AHEAD 12u /* entries */

static inline bool same_bytes(const uint8_t *a, const uint8_t *b, size_t len)
{
    if (__builtin_expect(len > 16, 0))
        return trm_load_u64(a + len - 8) == trm_load_u64(b + len - 8) && memcmp(a, b, len) == 0;
    const uint64_t *mask = trm_key_masks[len];
    return !(((trm_load_u64(a) ^ trm_load_u64(b)) & mask[0]) |
             ((trm_load_u64(a + 8) ^ trm_load_u64(b + 8)) & mask[1]));
}

static inline const uint8_t *record_of(const uint8_t *base, trm_sort_key key)
{
    return base + key.place - trm_sort_key_head(key);
}

static inline bool fits_fold(const uint8_t *base, trm_sort_key key, const trm_fold *fold)
{
    return !fold ||
           (trm_sort_key_records(key) == 1 && trm_record_load(record_of(base, key)).value_len == fold->bytes);
}

/* Sets `listed` for the next groups, and returns the end of those that are whole. Whether an
 * entry begins a group is too random for a branch. */
__attribute__((always_inline)) static inline trm_sort_entry *
count_entries(const trm_slabs *slabs, const trm_key_order *order, const trm_fold *const *folds, bool ordered)
{
    const uint8_t *base = slabs->base, *previous = base;
    trm_sort_entry *entries = slabs->at;
    size_t count = (size_t)(slabs->end - entries), first = 0, previous_len = 0;
    for (size_t i = 0; i < count && first < LISTED_MAX; i++) {
        trm_sort_key key = entries[i].key;
        const uint8_t *bytes = base + key.place;
        bool continues = trm_sort_key_repeats(key);
        uint32_t source = 0;
        if (i + PREFETCH_AHEAD < count) {
            const uint8_t *ahead = base + entries[i + PREFETCH_AHEAD].key.place;
            __builtin_prefetch(ahead - 2);
            __builtin_prefetch(ahead + slabs->prefetched / 2);
            __builtin_prefetch(ahead + slabs->prefetched);
        }
        if (ordered) {
            size_t len = trm_sort_key_len(key);
            source = bytes[(ptrdiff_t)len - 1] % TRM_SOURCES_MAX;
            if (len < order->tail[source])
                break;
            len -= order->tail[source];
            continues =
                (len == previous_len) & same_bytes(bytes, previous, len < previous_len ? len : previous_len);
            previous = bytes;
            previous_len = len;
        }
        first = i - ((i - first) & -(size_t)continues);
        if (folds && !fits_fold(base, key, folds[source]))
            break;
        entries[i].listed.source = source;
        entries[first].listed.entries = (uint32_t)(i + 1 - first);
    }
    return entries + first;
}

/* Folds each repeated key into its first record, and closes the gaps in the list. Returns its new end. */
static trm_sort_entry *fold_entries(uint8_t *base, trm_sort_entry *at, const trm_sort_entry *end,
                                    const trm_fold *const *folds)
{
    trm_sort_entry *to = at;
    while (at < end) {
        const trm_sort_entry *group_end = at + at->listed.entries;
        trm_sort_entry *first = to;
        *to++ = *at++;
        for (; at < group_end; at++) {
            const trm_fold *fold = folds[at->listed.source];
            size_t len = trm_sort_key_len(at->key);
            if (fold && trm_sort_key_repeats(at->key))
                trm_fold_into(fold, base + to[-1].key.place + len, base + at->key.place + len);
            else
                *to++ = *at;
        }
        first->listed.entries = (uint32_t)(to - first);
    }
    return to;
}

/* Both steps at once and without a branch, for counts and other sums of one integer under plain keys. */
static const trm_sort_entry *list_sums(trm_slabs *slabs)
{
    uint8_t *base = slabs->base;
    trm_sort_entry *entries = slabs->at;
    size_t count = (size_t)(slabs->end - entries), listed = 0, read = 0;
    uint64_t sums[LISTED_MAX] = {0}, sum = 0;
    uint32_t ends[LISTED_MAX] = {0};
    for (size_t i = 0; i + 1 < count && listed < LISTED_MAX; i++) {
        trm_sort_key key = entries[i].key;
        const uint8_t *bytes = base + key.place;
        uint64_t goes_on = trm_sort_key_repeats(entries[i + 1].key);
        if (i + PREFETCH_AHEAD < count)
            __builtin_prefetch(base + entries[i + PREFETCH_AHEAD].key.place);
        if (trm_sort_key_records(key) != 1 || bytes[-1] != sizeof sum || bytes[-2] > TRM_RECORD_SHORT_MAX)
            break;
        sum += trm_load_u64(bytes + trm_sort_key_len(key));
        sums[listed] = sum;
        ends[listed] = (uint32_t)i + 1;
        sum &= -goes_on;
        listed += 1 - goes_on;
    }
    for (size_t i = 0; i < listed; i++) {
        trm_sort_key key = entries[read].key;
        trm_store_u64(base + key.place + trm_sort_key_len(key), sums[i]);
        entries[i] = (trm_sort_entry){.listed = {0, 1}, .key = key};
        read = ends[i];
    }
    slabs->at += read;
    return entries + listed;
}

const trm_sort_entry *trm_slab_groups_list(trm_slabs *slabs, const trm_key_order *order,
                                           const trm_fold *const *folds)
{
    trm_sort_entry *first = slabs->at;
    if (order->ordered)
        slabs->at = count_entries(slabs, order, folds, true);
    else if (folds && trm_slab_sums_apply(order, folds[0]))
        return list_sums(slabs);
    else
        slabs->at = count_entries(slabs, order, folds, false);
    return folds ? fold_entries(slabs->base, first, slabs->at, folds) : slabs->at;
}
