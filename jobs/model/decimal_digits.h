/* Reads the digits of a decimal number eight at a time, and rounds them to a double. Any thread. */
#ifndef TRM_JOBS_MODEL_DECIMAL_DIGITS_H
#define TRM_JOBS_MODEL_DECIMAL_DIGITS_H

#include "runtime/base/bytes.h"

#define TRM_EIGHT_ZEROS 0x3030303030303030u

extern const int64_t trm_powers_of_ten[19] __attribute__((visibility("hidden")));

typedef struct trm_digits {
    uint64_t value; /* without the point */
    size_t scale;   /* digits after the point */
    bool has_point;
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

/* Appends the `count` bytes of such a word, after which the text has `left` more. */
__attribute__((always_inline)) static inline bool trm_digits_append(trm_digits *self, uint64_t word,
                                                                    size_t count, size_t left)
{
    uint64_t others = (word | (word + 0x7676767676767676u)) & 0x8080808080808080u;
    if (others) {
        uint64_t unit = others >> 7;
        word ^= unit * ('.' ^ '0');
        if (self->has_point || ((others & (others - 1)) | (word & unit * 0xff)))
            return false;
        word += (word & (unit - 1)) * 0xff; /* the digits before the point move up by a byte */
        self->has_point = true;
        self->scale = left + 7 - (unsigned)__builtin_ctzll(others) / 8;
        count--;
    }
    word = (word * (10 << 8 | 1) >> 8) & 0x00ff00ff00ff00ffu; /* each step joins neighbouring groups */
    word = (word * (100 << 16 | 1) >> 16) & 0x0000ffff0000ffffu;
    word = word * (10000ull << 32 | 1) >> 32;
    return !__builtin_mul_overflow(self->value, (uint64_t)trm_powers_of_ten[count], &self->value) &&
           !__builtin_add_overflow(self->value, word, &self->value);
}

/* Returns false unless the text is digits, with at most one point, whose value fits in 64 bits. */
__attribute__((always_inline)) static inline bool trm_digits_read(trm_digits *out, const char *text,
                                                                  size_t len)
{
    *out = (trm_digits){0};
    if (len <= 8)
        return len && trm_digits_append(out, trm_digits_load(text, len), len, 0) && len > out->has_point;
    size_t left = len - 8;
    if (!trm_digits_append(out, trm_load_u64(text) ^ TRM_EIGHT_ZEROS, 8, left))
        return false;
    for (; left > 8; left -= 8)
        if (!trm_digits_append(out, trm_load_u64(text + len - left) ^ TRM_EIGHT_ZEROS, 8, left - 8))
            return false;
    uint64_t last = (trm_load_u64(text + len - 8) ^ TRM_EIGHT_ZEROS) & UINT64_MAX << (64 - 8 * left);
    return trm_digits_append(out, last, left, 0);
}

/* Returns digits * 10^power, rounded correctly; `digits` is not 0. Returns 0 if that is no normal double, or
 * is within a thousandth of a step from the middle between two. */
double trm_digits_round(uint64_t digits, int64_t power);

#endif
