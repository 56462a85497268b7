/* Encodes fields so that memcmp gives the order that sort is asked for. No encoding is a prefix of another.
 *
 *     text      its bytes, 0 as 0 1 · 0 0
 *     number    a big-endian word: bit 63 set · 11 bits of exponent · 15 digits in 50 bits · 0 · "more"
 *               with "more": the exponent in 8 bytes, if it is out of range · the other digits · 0
 *     negative  the same, each byte subtracted from 255; likewise for a reversed field
 *
 * So a number may have any length, and nearly all take 8 bytes. */
#ifndef TRM_KERNELS_SORT_KEY_H
#define TRM_KERNELS_SORT_KEY_H

#include "fields.h"
#include "sort_decimal.h"

#include <endian.h>
#include <strings.h>

#define WORD_DIGITS 15
#define EXPONENT_BIAS 1000 /* the field is 1 for all smaller exponents, and 2 * bias for all larger ones */
#define WORD_ZERO (1ull << 63)
#define WORD_INFINITY (UINT64_MAX - 3)

static inline void put_word(buffer *key, uint64_t word)
{
    word = htobe64(word);
    append(key, &word, sizeof word);
}

static inline void flip_from(buffer *key, size_t begin)
{
    for (char *at = key->data + begin, *end = key->data + key->len; at < end; at++)
        *at = (char)~*at;
}

static const uint64_t powers[WORD_DIGITS + 1] = {1,
                                                 10,
                                                 100,
                                                 1000,
                                                 10000,
                                                 100000,
                                                 1000000,
                                                 10000000,
                                                 100000000,
                                                 1000000000,
                                                 10000000000,
                                                 100000000000,
                                                 1000000000000,
                                                 10000000000000,
                                                 100000000000000,
                                                 1000000000000000};

/* The short way for up to WORD_DIGITS digits without a leading zero. Returns false for any other text. */
static inline bool put_whole(buffer *key, const char *text, size_t len)
{
    uint64_t digits = 0;
    if (len - 1 >= WORD_DIGITS || *text == '0')
        return false;
    for (size_t i = 0; i < len; i++) {
        unsigned digit = (unsigned)(text[i] - '0');
        if (digit > 9)
            return false;
        digits = digits * 10 + digit;
    }
    put_word(key,
             WORD_ZERO | (uint64_t)(len + EXPONENT_BIAS) << 52 | digits * powers[WORD_DIGITS - len] << 2);
    return true;
}

static inline void put_size(buffer *key, const decimal *number)
{
    int64_t field = number->exponent + EXPONENT_BIAS;
    bool in_range = field > 1 && field < 2 * EXPONENT_BIAS;
    const char *at = number->first;
    uint64_t digits = 0;
    int count = 0;
    for (; in_range && count < WORD_DIGITS && at < number->last; count++) {
        at += *at == '.'; /* a digit follows, since the last significant one is no point */
        digits = digits * 10 + (uint64_t)(*at++ - '0');
    }
    digits *= powers[WORD_DIGITS - count];
    field = in_range ? field : field <= 1 ? 1 : 2 * EXPONENT_BIAS;
    put_word(key, WORD_ZERO | (uint64_t)field << 52 | digits << 2 | (at < number->last));
    if (at == number->last)
        return;
    if (!in_range)
        put_word(key, (uint64_t)number->exponent + WORD_ZERO);
    for (; at < number->last; at++)
        append(key, at, *at != '.');
    append(key, "", 1);
}

static inline void put_number(buffer *key, const decimal *number)
{
    size_t begin = key->len;
    if (number->first)
        put_size(key, number);
    else
        put_word(key, number->infinite ? WORD_INFINITY : WORD_ZERO);
    if (number->negative)
        flip_from(key, begin);
}

/* `last`: nothing follows in the key and the field is not reversed, so it needs no end. */
static inline void put_text(buffer *key, const char *at, size_t len, bool last)
{
    for (const char *zero; !last && (zero = memchr(at, 0, len)); at = zero + 1) {
        append(key, at, (size_t)(zero - at) + 1);
        append(key, "\1", 1);
        len -= (size_t)(zero - at) + 1;
    }
    append(key, at, len);
    append(key, "\0", last ? 0 : 2);
}

#endif
