/* Finds the digits and the exponent of a number of any length. */
#ifndef TRM_KERNELS_SORT_DECIMAL_H
#define TRM_KERNELS_SORT_DECIMAL_H

#include <trireme.h>

#include <strings.h>

typedef struct decimal {
    const char *first, *last; /* the significant digits, which may have the point between them */
    const char *end;          /* where the number ends; its text's start if there is none */
    int64_t exponent;         /* the number is 0.DIGITS * 10^exponent */
    bool negative, infinite;
} decimal;

static inline bool is_digit(const char *at, const char *end)
{
    return at < end && (unsigned)(*at - '0') <= 9;
}

static inline const char *read_exponent(decimal *number, const char *at, const char *end)
{
    if (end - at < 2 || (*at | 0x20) != 'e')
        return at;
    const char *digit = at + 1 + (at[1] == '-' || at[1] == '+');
    int64_t size = 0;
    if (!is_digit(digit, end))
        return at;
    for (; is_digit(digit, end); digit++)
        size = size < INT32_MAX ? size * 10 + (*digit - '0') : size;
    number->exponent += at[1] == '-' ? -size : size;
    return digit;
}

/* Reads the number at the start of the text as `sort -n` does, or if `general` as `sort -g`. */
static inline decimal read_decimal(const char *at, const char *end, bool general)
{
    decimal number = {.end = at};
    const char *point = NULL;
    while (at < end && (*at == ' ' || *at == '\t'))
        at++;
    number.negative = at < end && *at == '-';
    at += number.negative || (general && at < end && *at == '+');
    const char *begin = at;
    for (; is_digit(at, end) || (at < end && *at == '.' && !point); at++)
        point = *at == '.' ? at : point;
    const char *first = begin, *last = at;
    while (first < last && *first <= '0') /* a zero or the point */
        first++;
    while (first < last && last[-1] <= '0')
        last--;
    number.first = first < last ? first : NULL;
    number.last = last;
    if (number.first)
        number.exponent = (point ? point : at) - number.first + (point && point < number.first);
    if (at - begin > (point != NULL)) {
        number.end = general ? read_exponent(&number, at, end) : at;
    } else if (general && end - begin >= 3 && strncasecmp(begin, "inf", 3) == 0) {
        number.infinite = true;
        number.end = begin + (end - begin >= 8 && strncasecmp(begin, "infinity", 8) == 0 ? 8 : 3);
    }
    number.negative &= number.first || number.infinite;
    return number;
}

#endif
