/* Reads the digits of a decimal number eight at a time, and rounds them to a double. Any thread. */
#ifndef TRM_JOBS_MODEL_NUMBERS_DECIMAL_DIGITS_H
#define TRM_JOBS_MODEL_NUMBERS_DECIMAL_DIGITS_H

#include "runtime/base/bytes.h"

#include <stdckdint.h>

#define TRM_EIGHT_ZEROS 0x3030303030303030u

extern const int64_t trm_powers_of_ten[19] __attribute__((visibility("hidden")));

typedef struct trm_digits {
    uint64_t value; /* without the point */
    uint32_t scale; /* digits after the point */
    bool has_point, is_valid;
} trm_digits;

/* Returns 1 to 8 bytes as the upper ones of a word, after zero bytes, and with digits turned into 0 to 9. */
static inline uint64_t trm_digits_load(const char *text, size_t len)
{
    const uint8_t *bytes = (const uint8_t *)text;
    uint64_t word;
    if (len >= 4)
        word = trm_load_u32(text) | (uint64_t)trm_load_u32(text + len - 4) << 8 * (len - 4);
    else
        word = bytes[0] | (uint64_t)bytes[len / 2] << 8 | (uint64_t)bytes[len - 1] << 16;
    return (word ^ TRM_EIGHT_ZEROS) << (64 - 8 * len);
}

/* Returns 0 if such a word has only digits, else the top bit of each other byte, and perhaps of the next. */
static inline uint64_t trm_digits_others(uint64_t word)
{
    return (word | (word + 0x7676767676767676u)) & 0x8080808080808080u;
}

/* Each step joins neighbouring groups of digits. */
static inline uint64_t trm_digits_value(uint64_t word)
{
    word = (word * (10 << 8 | 1) >> 8) & 0x00ff00ff00ff00ffu;
    word = (word * (100 << 16 | 1) >> 16) & 0x0000ffff0000ffffu;
    return word * (10000ull << 32 | 1) >> 32;
}

/* Reads such a word. It is valid even if it has only a point. */
__attribute__((always_inline)) static inline trm_digits trm_digits_of_word(uint64_t word)
{
    uint64_t others = trm_digits_others(word), unit = others >> 7;
    if (!others)
        return (trm_digits){.value = trm_digits_value(word), .is_valid = true};
    word ^= unit * ('.' ^ '0');
    if ((others & (others - 1)) | (word & unit * 0xff))
        return (trm_digits){0};
    word += (word & (unit - 1)) * 0xff; /* the digits before the point move up by a byte */
    return (trm_digits){trm_digits_value(word), 7 - (unsigned)__builtin_ctzll(others) / 8, true, true};
}

/* trm_digits_read for any text. */
trm_digits trm_digits_read_by_byte(const char *text, size_t len);

/* The result is valid if the text is digits, with at most one point, whose value fits in 64 bits. */
__attribute__((always_inline)) static inline trm_digits trm_digits_read(const char *text, size_t len)
{
    if (len - 1 < 8) {
        trm_digits all = trm_digits_of_word(trm_digits_load(text, len));
        all.is_valid &= len > all.has_point;
        return all;
    }
    if (len - 1 >= 24)
        return trm_digits_read_by_byte(text, len);
    trm_digits all = trm_digits_of_word(trm_digits_load(text, 8));
    size_t left = len - 8;
    uint64_t others = 0;
    if (all.has_point)
        all.scale += (uint32_t)left;
    if (left > 8) {
        uint64_t middle = trm_digits_load(text + 8, 8);
        others = trm_digits_others(middle);
        all.value = all.value * 100000000 + trm_digits_value(middle);
        left -= 8;
    }
    uint64_t last = trm_digits_load(text + len - 8, 8) & UINT64_MAX << (64 - 8 * left), value;
    if (others | trm_digits_others(last) || ckd_mul(&value, all.value, (uint64_t)trm_powers_of_ten[left]) ||
        ckd_add(&value, value, trm_digits_value(last)))
        return trm_digits_read_by_byte(text, len);
    all.value = value;
    return all;
}

/* Returns digits * 10^power, rounded correctly; `digits` is not 0. Returns 0 if that is no normal double, or
 * is within a thousandth of a step from the middle between two. */
double trm_digits_round(uint64_t digits, int64_t power);

#endif
