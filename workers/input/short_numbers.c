/* See short_numbers.h. Each 64-bit lane holds eight bytes of one number, as in decimal_digits.h. A shift by
 * 64 bits or more, or by a negative count, gives 0. */
#include "workers/input/short_numbers.h"

#include "jobs/model/numbers/decimal_digits.h"
#include "workers/input/text_vectors.h"

#ifdef TRM_USES_AVX2
#include <immintrin.h>

#define SCALE_MAX 7u
#define INLINE TRM_USES_AVX2 __attribute__((always_inline)) static inline

INLINE __m256i load_both(const void *low, const void *high)
{
    return _mm256_inserti128_si256(_mm256_castsi128_si256(_mm_loadu_si128(low)), _mm_loadu_si128(high), 1);
}

/* Sets bits in *wrong for a byte that is no digit. */
INLINE __m256i value_of(__m256i digits, __m256i *wrong)
{
    *wrong |= _mm256_subs_epu8(digits, _mm256_set1_epi8(9));
    __m256i twos = _mm256_maddubs_epi16(digits, _mm256_set1_epi16(1 << 8 | 10));
    __m256i fours = _mm256_madd_epi16(twos, _mm256_set1_epi32(1 << 16 | 100));
    return _mm256_mul_epu32(fours, _mm256_set1_epi64x(10000)) + _mm256_srli_epi64(fours, 32);
}

/* Returns the bits before the first point, or all `bits` of the text if its first word has none. */
INLINE __m256i bits_before_point(__m256i first, __m256i bits)
{
    const __m256i all = _mm256_set1_epi8(-1), none = _mm256_setzero_si256();
    __m256i points = _mm256_cmpeq_epi8(first, _mm256_set1_epi8('.' ^ '0')) & ~_mm256_sllv_epi64(all, bits);
    __m256i before = _mm256_sad_epu8(_mm256_add_epi64(points, all) & ~points & _mm256_set1_epi8(8), none);
    return _mm256_blendv_epi8(before, bits, _mm256_cmpeq_epi64(points, none));
}

/* `are_long`: they are integers of up to two words. */
INLINE bool read_four(int64_t *values, const trm_string *text, unsigned scale, __m256i one, bool are_long)
{
    const __m256i zeros = _mm256_set1_epi8('0');
    __m256i even = load_both(text[0].data, text[2].data), odd = load_both(text[1].data, text[3].data);
    __m256i lens = _mm256_unpackhi_epi64(load_both(&text[0], &text[2]), load_both(&text[1], &text[3]));
    __m256i first = _mm256_unpacklo_epi64(even, odd) ^ zeros, bits = _mm256_slli_epi64(lens, 3);
    __m256i negative = (first & 0xff) == ('-' ^ '0');
    first ^= negative & ('-' ^ '0');
    __m256i whole_bits = scale ? bits_before_point(first, bits) : bits;
    __m256i wrong = (whole_bits > (are_long ? 128 : 64)) | (whole_bits == (negative & 8));
    __m256i second = _mm256_unpackhi_epi64(even, odd) ^ zeros,
            low = _mm256_sllv_epi64(first, 64 - whole_bits);
    __m256i size = _mm256_setzero_si256();
    if (are_long) {
        low |= _mm256_srlv_epi64(first, bits - 64) | _mm256_sllv_epi64(second, 128 - bits);
        size = _mm256_mul_epu32(value_of(_mm256_sllv_epi64(first, 128 - bits), &wrong),
                                _mm256_set1_epi64x(100000000));
    }
    size += value_of(low, &wrong);
    if (scale) {
        __m256i skipped = whole_bits + 8;
        __m256i fraction = _mm256_srlv_epi64(first, skipped) | _mm256_sllv_epi64(second, 64 - skipped);
        __m256i fraction_bits = bits - skipped, lacking_bits = 8 * (long long)scale - fraction_bits;
        fraction = _mm256_srlv_epi64(_mm256_sllv_epi64(fraction, 64 - fraction_bits), lacking_bits);
        wrong |= lacking_bits < 0;
        size = _mm256_mul_epu32(size, one) + value_of(fraction, &wrong);
    }
    wrong |= negative & (size == 0);
    _mm256_storeu_si256((__m256i *)values, (size ^ negative) - negative);
    return _mm256_testz_si256(wrong, wrong);
}

INLINE size_t read_all(int64_t *values, const trm_string *text, size_t rows, unsigned scale, bool are_long)
{
    const __m256i one = _mm256_set1_epi64x(trm_powers_of_ten[scale]);
    size_t row = 0;
    while (row + TRM_SHORT_NUMBERS_STEP <= rows && read_four(values + row, text + row, scale, one, are_long))
        row += TRM_SHORT_NUMBERS_STEP;
    return row;
}

TRM_USES_AVX2 size_t trm_short_numbers_read(int64_t *values, const trm_string *text, size_t rows,
                                            unsigned scale)
{
    if (scale > SCALE_MAX)
        return 0;
    if (scale) /* constants give each case a loop of its own */
        return read_all(values, text, rows, scale, false);
    size_t row = read_all(values, text, rows, 0, false);
    return row + read_all(values + row, text + row, rows - row, 0, true);
}
#else
size_t trm_short_numbers_read(int64_t *values, const trm_string *text, size_t rows, unsigned scale)
{
    return 0;
}
#endif
