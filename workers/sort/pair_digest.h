/* The digest of a map's pairs, which shows that a repeat of the map differs (jobs/table/table_digests.c).
 *
 * It is a sum of hashes, so the order of the pairs does not matter. Spills must not matter either:
 *
 *     no fold            each pair counts when it is spilled, before a combiner sees it
 *     a sum of integers  likewise, as hash(key) * number, which folding does not change
 *     any other fold     each pair counts when it is emitted, on the slow way; trm_vector does not count
 *
 * If all pairs are in one partition, the digest says only which: one reduce cannot mix two versions.
 *
 * Hashing gets a small share of the time for which the map has run. A map that emits faster has no digest. So
 * time decides whether there is a digest, but never its value. Digests are stored, so the hashes must stay.
 */
#ifndef TRM_WORKERS_SORT_PAIR_DIGEST_H
#define TRM_WORKERS_SORT_PAIR_DIGEST_H

#include "workers/runs/record.h"
#include "workers/sort/folds.h"
#include "workers/sort/key.h"

#define TRM_DIGEST_TIME_SHARE 64u
#define TRM_DIGEST_FREE_NS 64000u /* that even the shortest map may spend */
/* Estimated costs. */
#define TRM_DIGEST_SPILLED_PAIR_NS 6u
#define TRM_DIGEST_EMITTED_PAIR_NS 25u
#define TRM_DIGEST_BYTES_PER_NS 8u

typedef enum trm_digest_way {
    TRM_DIGEST_NONE = 0,
    TRM_DIGEST_SPILLED,
    TRM_DIGEST_SUMS,
    TRM_DIGEST_EMITTED
} trm_digest_way;

/* All zero makes no digest. */
typedef struct trm_pair_digest {
    trm_digest_way way;
    uint64_t sum;
    uint32_t partition; /* 1 + the last one with pairs; 0: none */
    bool has_several_partitions;
    uint64_t (*now_ns)(void);
    uint64_t begun_ns, spent_ns, allowed_ns;
} trm_pair_digest;

/* `fold` may be NULL. */
static inline void trm_pair_digest_begin(trm_pair_digest *self, const trm_fold *fold,
                                         uint64_t (*now_ns)(void))
{
    *self = (trm_pair_digest){.way = TRM_DIGEST_EMITTED, .now_ns = now_ns, .begun_ns = now_ns()};
    if (!fold)
        self->way = TRM_DIGEST_SPILLED;
    else if (trm_fold_sums_integers(fold))
        self->way = TRM_DIGEST_SUMS;
}

static inline bool trm_pair_digest_spend(trm_pair_digest *self, uint64_t pairs_ns, size_t bytes)
{
    assert(self->way != TRM_DIGEST_NONE);
    self->spent_ns += pairs_ns + bytes / TRM_DIGEST_BYTES_PER_NS;
    if (self->spent_ns > self->allowed_ns)
        self->allowed_ns = TRM_DIGEST_FREE_NS + (self->now_ns() - self->begun_ns) / TRM_DIGEST_TIME_SHARE;
    if (self->spent_ns > self->allowed_ns)
        self->way = TRM_DIGEST_NONE;
    return self->way != TRM_DIGEST_NONE;
}

/* Whether the caller must add these pairs, which it spills. `self` may be NULL. */
static inline bool trm_pair_digest_takes_spill(trm_pair_digest *self, size_t pairs, size_t bytes)
{
    if (!self || self->way == TRM_DIGEST_NONE || self->way == TRM_DIGEST_EMITTED)
        return false;
    return trm_pair_digest_spend(self, pairs * TRM_DIGEST_SPILLED_PAIR_NS, bytes);
}

static inline uint64_t trm_pair_digest_hash(const void *bytes, size_t len, uint64_t seed)
{
    if (!len)
        bytes = ""; /* it may be NULL */
    return trm_key_mix(trm_key_hash_seeded(bytes, len, seed), TRM_KEY_HASH_B);
}

static inline void trm_pair_digest_add(trm_pair_digest *self, trm_stored_pair pair)
{
    uint64_t hash = trm_pair_digest_hash(pair.key, pair.key_len, TRM_KEY_HASH_SEED);
    if (self->way != TRM_DIGEST_SUMS) {
        self->sum += trm_pair_digest_hash(pair.value, pair.value_len, hash);
        return;
    }
    hash |= 1;
    for (size_t at = 0; at < pair.value_len; at += sizeof hash, hash *= TRM_KEY_HASH_B)
        self->sum += hash * trm_load_u64(pair.value + at);
}

static inline void trm_pair_digest_add_records(trm_pair_digest *self, const uint8_t *records, size_t len)
{
    for (const uint8_t *at = records; at < records + len;) {
        trm_stored_pair pair = trm_record_load(at);
        trm_pair_digest_add(self, pair);
        at = pair.value + pair.value_len;
    }
}

/* For TRM_DIGEST_EMITTED. Returns false if the digest has given up. */
static inline bool trm_pair_digest_add_emitted(trm_pair_digest *self, trm_stored_pair pair)
{
    if (!trm_pair_digest_spend(self, TRM_DIGEST_EMITTED_PAIR_NS, pair.key_len + pair.value_len))
        return false;
    trm_pair_digest_add(self, pair);
    return true;
}

static inline void trm_pair_digest_note_partition(trm_pair_digest *self, uint32_t partition)
{
    self->has_several_partitions |= self->partition && self->partition != partition + 1;
    self->partition = partition + 1;
}

/* Returns the digest, or 0 if there is none. */
static inline uint32_t trm_pair_digest_value(const trm_pair_digest *self)
{
    if (self->way == TRM_DIGEST_NONE)
        return 0;
    if (!self->has_several_partitions)
        return 1 + self->partition;
    return (uint32_t)trm_key_mix(self->sum, TRM_KEY_HASH_A) | 1u << 31;
}

#endif
