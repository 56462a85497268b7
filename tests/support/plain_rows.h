/* Rows as a test understands them, straight from their text, to compare with: letters, each perhaps behind a
 * mark, and no counts. Included after config.h. */
#ifndef TRM_TESTS_SUPPORT_PLAIN_ROWS_H
#define TRM_TESTS_SUPPORT_PLAIN_ROWS_H

#include "tests/support/draw.h"

#include <math.h>
#include <stddef.h>
#include <string.h>

/* A few numbers, with marks on the first `marks` of them, and perhaps bytes. */
static inline void plain_row_draw(trm_draw *r, char *out, unsigned numbers, unsigned marks, bool text)
{
    for (unsigned i = 0; i < numbers; i++) {
        if (i < marks)
            *out++ = "<>"[trm_draw_below(r, 2)];
        *out++ = "uif"[trm_draw_below(r, 3)];
    }
    if (text)
        *out++ = 's';
    *out = 0;
}

/* Small ones, and those with which something is odd. */
static inline uint64_t plain_number_draw(trm_draw *r, char type)
{
    static const uint64_t odd[] = {0,
                                   1,
                                   UINT64_MAX,
                                   1ull << 63,
                                   (1ull << 63) - 1,
                                   0x7ff8000000000000ull,
                                   0xfff0000000000001ull,
                                   0x7ff0000000000000ull,
                                   0xfff0000000000000ull,
                                   255,
                                   256};
    uint64_t kind = trm_draw_below(r, 16), bits;
    if (kind == 0)
        return odd[trm_draw_below(r, sizeof odd / sizeof odd[0])];
    if (kind == 1)
        return trm_draw_next(r);
    int64_t small = (int64_t)trm_draw_below(r, 7) - 3;
    double number = (double)small / 2;
    memcpy(&bits, &number, 8);
    return type == 'f' ? bits : (uint64_t)small;
}

static inline int plain_compare_number(char type, uint64_t a, uint64_t b)
{
    double x, y;
    memcpy(&x, &a, 8);
    memcpy(&y, &b, 8);
    if (type == 'i')
        return ((int64_t)a > (int64_t)b) - ((int64_t)a < (int64_t)b);
    if (type == 'u')
        return (a > b) - (a < b);
    return isnan(x) || isnan(y) ? !!isnan(x) - !!isnan(y) : (x > y) - (x < y);
}

/* The first `count` numbers of a row: -1, 0 or 1. */
static inline int plain_compare_numbers(const char *row, size_t count, const void *a, const void *b)
{
    for (size_t i = 0; i < count; i++, row++) {
        uint64_t x, y;
        int sign = *row == '>' ? -1 : 1;
        row += *row == '<' || *row == '>';
        memcpy(&x, (const char *)a + 8 * i, 8);
        memcpy(&y, (const char *)b + 8 * i, 8);
        int order = plain_compare_number(*row, x, y);
        if (order)
            return sign * order;
    }
    return 0;
}

/* Bytes as memcmp has them, a prefix first: -1, 0 or 1. */
static inline int plain_compare_bytes(const void *a, size_t a_len, const void *b, size_t b_len)
{
    size_t len = a_len < b_len ? a_len : b_len;
    int order = len ? memcmp(a, b, len) : 0;
    return order ? (order > 0) - (order < 0) : (a_len > b_len) - (a_len < b_len);
}

#endif
