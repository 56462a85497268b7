/* Locale-independent conversion of numbers. A user's program may select a locale with a decimal comma, but
 * other programs also use its parameters, its parts and the job's record. Any thread. */
#ifndef TRM_RUNTIME_BASE_DECIMAL_H
#define TRM_RUNTIME_BASE_DECIMAL_H

#include "runtime/base/bytes.h"

#include <locale.h>
#include <stddef.h>

/* The "C" locale, for the functions that end in _l; never freed. */
locale_t trm_plain_locale(void);

/* As strtod. */
double trm_decimal_read(const char *text, char **end);
/* As snprintf of "%.*g". */
int trm_decimal_write(char *out, size_t out_bytes, int digits, double value);

/* The 8 decimal digits of a number below 10^8, the first in the lowest byte. Each step halves all groups of
 * digits at once. */
static inline uint64_t trm_decimal_eight(uint64_t value)
{
    uint64_t fours = value / 10000 | value % 10000 << 32;
    uint64_t high = (fours * 10486 >> 20) & 0x0000007f0000007full;
    uint64_t twos = high | (fours - high * 100) << 16;
    high = (twos * 103 >> 10) & 0x000f000f000f000full;
    return high | (twos - high * 10) << 8;
}

/* Writes the digits and returns their count. May write up to 8 bytes past the digits. */
static inline size_t trm_decimal_u64(uint64_t value, char *out)
{
    const uint64_t zeros = 0x3030303030303030ull, group = 100000000;
    uint64_t rest[2];
    size_t groups = 0;
    for (; value >= group; value /= group)
        rest[groups++] = value % group;
    uint64_t digits = trm_decimal_eight(value);
    unsigned leading = (unsigned)__builtin_ctzll(digits | 1ull << 56) / 8;
    size_t len = 8 - leading;
    trm_store_u64(out, (digits | zeros) >> 8 * leading);
    for (; groups; len += 8)
        trm_store_u64(out + len, trm_decimal_eight(rest[--groups]) | zeros);
    return len;
}

#endif
