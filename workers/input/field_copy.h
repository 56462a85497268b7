/* Copies a field into a row, and finds on the way whether it may need quotes. */
#ifndef TRM_WORKERS_INPUT_FIELD_COPY_H
#define TRM_WORKERS_INPUT_FIELD_COPY_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"

/* Returns a word that is not 0 if one of the 8 bytes is the separator, a quote, or at most CR. */
static inline uint64_t trm_special_bytes(uint64_t bytes, char separator)
{
    const uint64_t ones = 0x0101010101010101u;
    uint64_t separators = bytes ^ ((uint8_t)separator * ones), quotes = bytes ^ ('"' * ones);
    return (((separators - ones) & ~separators) | ((quotes - ones) & ~quotes) |
            ((bytes - ('\r' + 1) * ones) & ~bytes)) &
           0x80 * ones;
}

/* Copies by words, without reading beyond the text. Returns 0 if it certainly needs no quotes. */
static inline uint64_t trm_field_copy(char *to, trm_string text, char separator)
{
    uint64_t found = 0, word = UINT64_MAX;
    if (text.len >= 8) {
        for (size_t at = 0; at + 8 < text.len; at += 8) {
            word = trm_load_u64(text.data + at);
            trm_store_u64(to + at, word);
            found |= trm_special_bytes(word, separator);
        }
        word = trm_load_u64(text.data + text.len - 8);
        trm_store_u64(to + text.len - 8, word);
    } else if (text.len >= 4) {
        word = trm_load_u32(text.data) | (uint64_t)trm_load_u32(text.data + text.len - 4) << 32;
        trm_store_u32(to, (uint32_t)word);
        trm_store_u32(to + text.len - 4, (uint32_t)(word >> 32));
    } else {
        for (size_t at = 0; at < text.len; at++) {
            to[at] = text.data[at];
            word = word << 8 | (uint8_t)to[at];
        }
    }
    return found | trm_special_bytes(word, separator);
}

#endif
