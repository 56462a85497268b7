#include "workers/sort/slab_sums.h"

#define ENTRIES_MIN 1024u
#define PAUSE_SLABS 32u
#define BATCH 256u

/* The key of a record whose value is to be added to that of another. */
typedef struct addition {
    uint32_t from, into;
} addition;

/* The caller has checked that both records have short heads, and that the value of `from` is a number. */
static void add_all(uint8_t *base, const addition *all, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const uint8_t *from = base + all[i].from;
        uint8_t *into = base + all[i].into;
        if (into[-1] == sizeof(uint64_t)) /* otherwise the merge reports it */
            trm_fold_number(TRM_FOLD_OP_SUM_U64, into + from[-2], from + from[-2]);
    }
}

trm_sort_entry *trm_slab_sums_add(trm_slab_sums *self, trm_sort_entry *entries, trm_sort_entry *end,
                                  uint8_t *base, size_t depth)
{
    size_t count = (size_t)(end - entries), kept = 1;
    if (self->pause || count < ENTRIES_MIN) {
        self->pause -= self->pause > 0;
        return end;
    }
    const unsigned shift = (unsigned)__builtin_clzll(count);
    const uint32_t empty = trm_sort_key_make(0, 0, 2, 1).about;
    uint32_t *slots = memset(end, 0, sizeof *slots << (64 - shift));
    for (const trm_sort_entry *at = entries + 1; at < end;) {
        addition additions[BATCH];
        size_t added = 0;
        for (const trm_sort_entry *stop = end - at < BATCH ? end : at + BATCH; at < stop; at++) {
            uint32_t *slot = &slots[at->prefix * TRM_KEY_HASH_A >> shift];
            const trm_sort_entry *seen = &entries[*slot];
            bool repeats = seen->prefix == at->prefix && seen->key.about == at->key.about;
            if (repeats && at->key.about - empty <= depth + 8 &&
                base[at->key.place - 1] == sizeof(uint64_t)) {
                additions[added++] = (addition){at->key.place, seen->key.place};
            } else {
                *slot = (uint32_t)kept;
                entries[kept++] = *at;
            }
        }
        add_all(base, additions, added);
    }
    if (kept > count / 2)
        self->pause = PAUSE_SLABS;
    return entries + kept;
}
