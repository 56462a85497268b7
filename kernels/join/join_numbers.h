/* Gives equal numbers among the keys of a join one spelling: 1.0 and 1e0 become 1. Codes such as 007 are
 * text. */
#ifndef TRM_KERNELS_JOIN_NUMBERS_H
#define TRM_KERNELS_JOIN_NUMBERS_H

#include "../sort_decimal.h"

#define JOIN_NUMBER_BYTES 128u
#define JOIN_ZEROS_MAX 40

/* Never false for a key that join_respell would change. */
static inline bool join_may_respell(trm_string key)
{
    bool has_point = false, is_odd = key.len == 2 && key.data[0] == '-';
    for (size_t i = 0; i < key.len; i++) {
        has_point |= key.data[i] == '.';
        is_odd |= (key.data[i] | 0x20) == 'e';
    }
    return is_odd || (has_point && key.data[key.len - 1] == '0');
}

/* Returns the key, or its other spelling in `out`. */
static inline trm_string join_respell(char out[JOIN_NUMBER_BYTES], trm_string key)
{
    if (!join_may_respell(key) || key.len > JOIN_NUMBER_BYTES - JOIN_ZEROS_MAX - sizeof "-0.")
        return key;
    const char *end = key.data + key.len, *digits = key.data + (key.data[0] == '-');
    decimal number = read_decimal(key.data, end, true);
    bool is_code = !is_digit(digits, end) || (*digits == '0' && is_digit(digits + 1, end));
    if (is_code || number.end != end)
        return key;
    if (!number.first)
        return (trm_string){"0", 1};
    if (number.exponent > JOIN_ZEROS_MAX || number.exponent < -JOIN_ZEROS_MAX)
        return key;
    char *to = out;
    if (number.negative)
        *to++ = '-';
    if (number.exponent <= 0)
        *to++ = '0';
    const char *at = number.first;
    for (int64_t place = number.exponent < 0 ? 0 : number.exponent; place > 0 || at < number.last; place--) {
        if (place == 0)
            *to++ = '.';
        bool is_zero = place > number.exponent || at == number.last;
        at += !is_zero && *at == '.';
        *to++ = (char)(is_zero ? '0' : *at++);
    }
    return (trm_string){out, (size_t)(to - out)};
}

#endif
