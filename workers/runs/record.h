/* A record of run.h in memory that has been checked, or that this process wrote. */
#ifndef TRM_WORKERS_RECORD_H
#define TRM_WORKERS_RECORD_H

#include "runtime/base/bytes.h"

#define TRM_RECORD_SHORT_MAX 127u /* a length up to this takes one byte */

typedef struct trm_stored_pair {
    const uint8_t *key, *value; /* the next record follows the value */
    size_t key_len, value_len;
} trm_stored_pair;

static inline const uint8_t *trm_record_length(const uint8_t *at, size_t *len)
{
    unsigned shift = 0;
    for (*len = 0; *at & 0x80; at++, shift += 7)
        *len |= (size_t)(*at & 0x7f) << shift;
    *len |= (size_t)*at << shift;
    return at + 1;
}

static inline trm_stored_pair trm_record_load(const uint8_t *at)
{
    trm_stored_pair pair = {.key = at + 2, .key_len = at[0], .value_len = at[1]};
    if (__builtin_expect((pair.key_len | pair.value_len) > TRM_RECORD_SHORT_MAX, 0))
        pair.key = trm_record_length(trm_record_length(at, &pair.key_len), &pair.value_len);
    pair.value = pair.key + pair.key_len;
    return pair;
}

/* Like memcpy for 16 to 128 bytes, without a call. */
__attribute__((always_inline)) static inline void trm_copy_short(void *to, const void *from, size_t len)
{
    uint8_t *out = to;
    const uint8_t *in = from;
    if (len <= 32) {
        memcpy(out, in, 16);
        memcpy(out + len - 16, in + len - 16, 16);
    } else if (len <= 64) {
        memcpy(out, in, 32);
        memcpy(out + len - 32, in + len - 32, 32);
    } else {
        memcpy(out, in, 64);
        memcpy(out + len - 64, in + len - 64, 64);
    }
}

#define TRM_COPY_SLACK 32u
/* Like memcpy, but may read and write up to TRM_COPY_SLACK bytes more. */
static inline void trm_copy_padded(void *to, const void *from, size_t len)
{
    memcpy(to, from, TRM_COPY_SLACK);
    if (len <= TRM_COPY_SLACK)
        return;
    if (len <= 2 * TRM_COPY_SLACK)
        memcpy((uint8_t *)to + TRM_COPY_SLACK, (const uint8_t *)from + TRM_COPY_SLACK, TRM_COPY_SLACK);
    else if (len <= 128)
        trm_copy_short(to, from, len);
    else
        memcpy(to, from, len);
}

__attribute__((always_inline)) static inline void trm_copy_word(void *to, const void *from, size_t at)
{
    uint64_t word = trm_load_u64((const uint8_t *)from + at);
    __asm__("" : "+r"(word)); /* or the compiler calls memcpy */
    trm_store_u64((uint8_t *)to + at, word);
}

/* Copies a multiple of 8 bytes, at least 8. The source has usually just been stored word by word, and a wider
 * load would wait for those stores. */
__attribute__((always_inline)) static inline void trm_copy_words(void *to, const void *from, size_t len)
{
    trm_copy_word(to, from, 0);
    trm_copy_word(to, from, len - 8);
    for (size_t at = 8; at + 8 < len; at += 16) {
        trm_copy_word(to, from, at);
        trm_copy_word(to, from, at + 8);
    }
}

#endif
