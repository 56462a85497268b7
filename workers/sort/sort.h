/* A stable radix sort of 16-byte entries, for spills and for the slabs of a merge.
 *
 * A digit consists of the highest bits in which the prefixes differ. One pass from the top cuts a large array
 * into pieces that fit in the cache; two passes from the bottom sort such a piece by a few more bits than its
 * size needs, which leaves few ties. Entries with equal prefixes skip the bytes that their keys share and
 * load the next 8, and so on: the time is bounded by the bytes of the keys, whatever they are. Rows of
 * numbers and the like leave the bits that never vary out of their prefixes. */
#ifndef TRM_WORKERS_SORT_H
#define TRM_WORKERS_SORT_H

#include "workers/sort/key.h"

/* Where a key is, and what is known about it. */
typedef struct trm_sort_key {
    uint32_t place; /* offset of the key from a base address */
    uint32_t about; /* from the lowest bit: 17 key length · 3 head - 2 · 11 records · 1 TRM_SORT_SAME */
} trm_sort_key;

typedef struct trm_sort_entry {
    union {
        uint64_t prefix; /* 8 bytes of the key, as by trm_sort_prefix */
        struct {
            uint32_t source, entries; /* the first entry of a group has their number */
        } listed;                     /* after the sort (slab_groups.h) */
    };
    union {
        trm_sort_key key;
        uint64_t value; /* of a pair that fits in its entry */
    };
} trm_sort_entry;

#define TRM_SORT_BYTES_MAX (UINT32_MAX - 4095ull) /* that places can address */
#define TRM_SORT_RECORDS_MAX 2047u
#define TRM_SORT_RECORD (1u << 20) /* in `about`: one more record */
#define TRM_SORT_SAME (1u << 31)   /* in `about`: the key equals that of the entry before */

/* `head`: the bytes of the record before its key. `records`: how many, from this one on, have the key. */
static inline trm_sort_key trm_sort_key_make(size_t place, size_t len, size_t head, uint32_t records)
{
    return (trm_sort_key){(uint32_t)place, (uint32_t)(len | (head - 2) << 17) | records * TRM_SORT_RECORD};
}
static inline size_t trm_sort_key_len(trm_sort_key key)
{
    return key.about & 0x1ffff;
}
static inline size_t trm_sort_key_head(trm_sort_key key)
{
    return (key.about >> 17 & 7) + 2;
}
static inline uint32_t trm_sort_key_records(trm_sort_key key)
{
    return key.about / TRM_SORT_RECORD & TRM_SORT_RECORDS_MAX;
}
static inline bool trm_sort_key_repeats(trm_sort_key key)
{
    return key.about & TRM_SORT_SAME;
}

/* The first 8 bytes, padded with zeros, as an integer with the same order. Reads 8 bytes whatever the length.
 */
static inline uint64_t trm_sort_prefix(const uint8_t *key, size_t len)
{
    return __builtin_bswap64(trm_load_u64(key) & trm_key_masks[len < 8 ? len : 8][0]);
}

/* Sorts by prefix alone. `scratch` has room for `count` entries, at most UINT32_MAX. */
void trm_sort_prefixes(trm_sort_entry *entries, trm_sort_entry *scratch, size_t count);
/* Sorts by key, sets TRM_SORT_SAME and destroys the prefixes. The keys agree in their first `depth` bytes,
 * the prefixes hold the next 8, and 8 bytes after each key are readable. */
void trm_sort(trm_sort_entry *entries, trm_sort_entry *scratch, size_t count, const uint8_t *base,
              size_t depth);

/* Whether the processor packs scattered bits in one fast instruction. */
bool trm_sort_gathers(void);
/* For tests: whether to do without the instructions that only some processors have. */
void trm_sort_set_portable(bool portable);

#endif
