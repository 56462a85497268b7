/* SipHash-2-4 with 128 bits of output (Aumasson and Bernstein), for names that must not collide. Its values
 * are stored, so they never change. */
#ifndef TRM_RUNTIME_BASE_SIPHASH_H
#define TRM_RUNTIME_BASE_SIPHASH_H

#include <stddef.h>
#include <stdint.h>

typedef struct trm_hash {
    uint64_t low, high;
} trm_hash;

/* Hashes the bytes with `so_far` as the key. So a chain of calls tells "ab", "c" from "a", "bc". */
trm_hash trm_hash_more(trm_hash so_far, const void *bytes, size_t len);

static inline trm_hash trm_hash_number(trm_hash so_far, uint64_t number)
{
    return trm_hash_more(so_far, &number, sizeof number);
}

/* NULL counts as "". */
trm_hash trm_hash_text(trm_hash so_far, const char *text);

static inline bool trm_hash_equal(trm_hash one, trm_hash other)
{
    return one.low == other.low && one.high == other.high;
}

#endif
