/* The hash of join's keys. It decides which keys are shared, so a change needs a new revision of the kernel.
 */
#ifndef TRM_KERNELS_JOIN_HASH_H
#define TRM_KERNELS_JOIN_HASH_H

#include <trireme.h>

#include <string.h>

#define JOIN_HASH_EXACT_BYTES 8u /* up to this, keys of the same length and hash are equal */

/* A bijection. */
static inline uint64_t join_mix(uint64_t word)
{
    word *= 0x9e3779b97f4a7c15u;
    return (word ^ word >> 32) * 0xd1342543de82ef95u;
}

/* Its high bits are the best. */
static inline uint64_t join_hash(trm_string key)
{
    const unsigned char *at = (const unsigned char *)key.data;
    uint64_t hash = key.len * 0x2545f4914f6cdd1du, word = 0;
    if (key.len >= sizeof word) {
        for (size_t i = 0; i + sizeof word < key.len; i += sizeof word) {
            memcpy(&word, at + i, sizeof word);
            hash = join_mix(hash ^ word);
        }
        memcpy(&word, at + key.len - sizeof word, sizeof word);
    } else if (key.len >= sizeof(uint32_t)) {
        uint32_t first, last;
        memcpy(&first, at, sizeof first);
        memcpy(&last, at + key.len - sizeof last, sizeof last);
        word = (uint64_t)last << 32 | first;
    } else if (key.len) {
        word = (uint64_t)at[0] << 16 | (uint64_t)at[key.len / 2] << 8 | at[key.len - 1];
    }
    return join_mix(hash ^ word);
}

#endif
