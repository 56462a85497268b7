/* Finds bytes in short texts, where a call of memchr costs more than the search. These functions read up to
 * TRM_SEARCH_BYTES - 1 bytes beyond the text. */
#ifndef TRM_WORKERS_BYTE_SEARCH_H
#define TRM_WORKERS_BYTE_SEARCH_H

#include "runtime/base/bytes.h"

#if defined(__SSE2__)
#include <emmintrin.h>
#elif defined(__AARCH64EL__)
#include <arm_neon.h>
#endif

#define TRM_SEARCH_BYTES 16u

/* Returns one bit for each of TRM_SEARCH_BYTES bytes, set where it equals `byte`. */
static inline uint32_t trm_search_all(const char *at, char byte)
{
#if defined(__SSE2__)
    return (uint32_t)_mm_movemask_epi8(
        _mm_cmpeq_epi8(_mm_loadu_si128((const __m128i *)at), _mm_set1_epi8(byte)));
#elif defined(__AARCH64EL__)
    const uint8x16_t bit = {1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
    uint8x16_t same = vandq_u8(vceqq_u8(vld1q_u8((const uint8_t *)at), vdupq_n_u8((uint8_t)byte)), bit);
    return vaddv_u8(vget_low_u8(same)) | (uint32_t)vaddv_u8(vget_high_u8(same)) << 8;
#else
    const uint64_t ones = 0x0101010101010101u, low = 0x7f * ones;
    uint32_t bits = 0;
    for (unsigned i = 0; i < TRM_SEARCH_BYTES; i += 8) { /* Warren, Hacker's Delight, 6-1 */
        uint64_t other = trm_load_u64(at + i) ^ ((uint8_t)byte * ones);
        uint64_t same = ~(((other & low) + low) | other | low);
        bits |= (uint32_t)((same >> 7) * 0x0102040810204080u >> 56) << i;
    }
    return bits;
#endif
}

/* Returns the bits of such a search that lie within the `left` bytes of the text. */
static inline uint32_t trm_search_within(size_t left)
{
    return left < TRM_SEARCH_BYTES ? (1u << left) - 1 : UINT32_MAX;
}

/* Returns the first `byte` from `at`, or `end`. */
static inline const char *trm_search_first(const char *at, const char *end, char byte)
{
    for (size_t left = (size_t)(end - at); left; left -= TRM_SEARCH_BYTES, at += TRM_SEARCH_BYTES) {
        uint32_t bits = trm_search_all(at, byte) & trm_search_within(left);
        if (bits)
            return at + __builtin_ctz(bits);
        if (left <= TRM_SEARCH_BYTES)
            break;
    }
    return end;
}

#endif
