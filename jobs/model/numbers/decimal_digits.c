/* See decimal_digits.h. The rounding is the first step of Lemire, "Number Parsing at a Gigabyte per Second",
 * 2021: one multiplication by the leading bits of the power of ten. */
#include "jobs/model/numbers/decimal_digits.h"

#include <pthread.h>
#include <stdckdint.h>

#define POWER_MIN (-327) /* beyond these, no digits give a normal double */
#define POWER_MAX 308
#define LIMBS 20u /* of 64 bits: 2^1216 / 10^327 still has more than one */

const int64_t trm_powers_of_ten[19] = {1,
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
                                       1000000000000000,
                                       10000000000000000,
                                       100000000000000000,
                                       1000000000000000000};

trm_digits trm_digits_read_by_byte(const char *text, size_t len)
{
    uint64_t value = 0;
    size_t point = len;
    for (size_t at = 0; at < len; at++) {
        unsigned digit = (unsigned char)text[at] - (unsigned)'0';
        if (digit > 9 && text[at] == '.' && point == len && len - at < UINT32_MAX)
            point = at;
        else if (digit > 9 || ckd_mul(&value, value, 10) || ckd_add(&value, value, digit))
            return (trm_digits){0};
    }
    bool has_point = point < len;
    return (trm_digits){value, (uint32_t)(len - point - has_point), has_point, len > has_point};
}

/* The power is at least bits * 2^exponent, and less than (bits + 1) * 2^exponent. The top bit is set. */
typedef struct leading {
    uint64_t bits;
    int exponent;
} leading;

static leading powers[POWER_MAX - POWER_MIN + 1];
static bool has_powers;

/* Of a number that has `point` limbs after its binary point. */
static leading leading_of(const uint64_t limb[LIMBS], int point)
{
    int top = LIMBS - 1;
    while (top > 1 && !limb[top])
        top--;
    int zeros = __builtin_clzll(limb[top]);
    __uint128_t both = (__uint128_t)limb[top] << 64 | limb[top - 1];
    return (leading){(uint64_t)(both << zeros >> 64), 64 * (top - point) - zeros};
}

static void compute_powers(void)
{
    uint64_t large[LIMBS] = {[1] = 1}, small[LIMBS] = {[LIMBS - 1] = 1};
    for (int power = 0; power <= POWER_MAX; power++) {
        powers[power - POWER_MIN] = leading_of(large, 1);
        __uint128_t carry = 0;
        for (unsigned i = 0; i < LIMBS; i++, carry >>= 64) {
            carry += (__uint128_t)large[i] * 10;
            large[i] = (uint64_t)carry;
        }
    }
    for (int power = -1; power >= POWER_MIN; power--) {
        __uint128_t rest = 0;
        for (unsigned i = LIMBS; i-- > 0; rest %= 10) {
            rest = rest << 64 | small[i];
            small[i] = (uint64_t)(rest / 10);
        }
        powers[power - POWER_MIN] = leading_of(small, LIMBS - 1);
    }
    __atomic_store_n(&has_powers, true, __ATOMIC_RELEASE);
}

double trm_digits_round(uint64_t digits, int64_t power)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (power < POWER_MIN || power > POWER_MAX)
        return 0;
    if (__builtin_expect(!__atomic_load_n(&has_powers, __ATOMIC_ACQUIRE), 0))
        pthread_once(&once, compute_powers);
    const leading *ten = &powers[power - POWER_MIN];
    int zeros = __builtin_clzll(digits);
    /* Both truncations lose less than 1, so the true product lies in [product, product + 2). */
    uint64_t product = (uint64_t)((__uint128_t)(digits << zeros) * ten->bits >> 64);
    int dropped = 10 + (int)(product >> 63), biased = ten->exponent - zeros + 64 + dropped + 1075;
    uint64_t half = 1ull << (dropped - 1), rest = product & (2 * half - 1);
    if (half - rest <= 1 || biased < 1 || biased > 2045)
        return 0;
    /* The mantissa's leading bit adds 1 to the exponent, and so does a carry. */
    uint64_t bits = ((uint64_t)(biased - 1) << 52) + (product >> dropped) + (rest > half);
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}
