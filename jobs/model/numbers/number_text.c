/* Numbers from and to text: trm_read_… and trm_write_… of trireme.h. They ignore the locale. */
#include "config.h"

#include "jobs/model/numbers/decimal_digits.h"
#include "jobs/trireme.h"
#include "runtime/base/decimal.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define FEW_DIGITS 100000000000000u /* far below 2^53, so that a column of full doubles takes one branch */
#define EXPONENT_BYTES_MAX 5u       /* e-308 */
#define EXACT_POWER 22              /* the largest power of ten that a double holds exactly */
#define SHORT_BYTES 64u

/* ---- Reading ------------------------------------------------------------------------------------------ */

__attribute__((always_inline)) static inline bool read_digits(const char *at, const char *end, uint64_t *out)
{
    trm_digits digits = trm_digits_read(at, (size_t)(end - at));
    if (!digits.is_valid || digits.has_point)
        return false;
    *out = digits.value;
    return true;
}

bool trm_read_u64(const char *text, size_t len, uint64_t *out)
{
    return read_digits(text + (len && *text == '+'), text + len, out);
}

bool trm_read_i64(const char *text, size_t len, int64_t *out)
{
    bool negative = len && *text == '-';
    uint64_t size;
    if (!read_digits(text + (negative || (len && *text == '+')), text + len, &size) ||
        size > (uint64_t)INT64_MAX + negative)
        return false;
    *out = (int64_t)(negative ? 0 - size : size);
    return true;
}

__attribute__((noinline)) static bool read_with_strtod(const char *text, size_t len, double *out)
{
    char room[SHORT_BYTES], *end;
    if (!len || (unsigned char)*text <= ' ')
        return false;
    char *copy = len < sizeof room ? room : malloc(len + 1);
    if (!copy)
        return false;
    memcpy(copy, text, len);
    copy[len] = 0;
    double value = trm_decimal_read(copy, &end);
    bool good = end == copy + len && (!isinf(value) || strpbrk(copy, "iI"));
    if (copy != room)
        free(copy);
    if (good)
        *out = value;
    return good;
}

/* If the digits and the power of ten are both exact doubles, one operation rounds correctly (Clinger, "How to
 * Read Floating Point Numbers Accurately", 1990). */
__attribute__((always_inline)) static inline bool read_mantissa(const char *text, size_t len, int64_t power,
                                                                double *out)
{
    static const double powers[EXACT_POWER + 1] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                   1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                                   1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    uint64_t sign = *text == '-', bits;
    trm_digits digits = trm_digits_read(text + sign, len - sign);
    double size = 0;
    if (!digits.is_valid)
        return false;
    power -= (int64_t)digits.scale;
    if (digits.value < FEW_DIGITS && power >= -EXACT_POWER && power <= EXACT_POWER && FLT_EVAL_METHOD != 2) {
        size = (double)(int64_t)digits.value;
        size = power >= 0 ? size * powers[power] : size / powers[-power];
    } else if (digits.value) {
        size = trm_digits_round(digits.value, power);
        if (size == 0)
            return false;
    }
    memcpy(&bits, &size, sizeof bits);
    bits |= sign << 63; /* a branch on the sign is hard to predict */
    memcpy(out, &bits, sizeof bits);
    return true;
}

__attribute__((noinline)) static bool read_with_exponent(const char *text, size_t len, double *out)
{
    int64_t power;
    for (size_t tail = 2; tail <= EXPONENT_BYTES_MAX && tail < len; tail++)
        if ((text[len - tail] | 0x20) == 'e' && trm_read_i64(text + len - tail + 1, tail - 1, &power) &&
            read_mantissa(text, len - tail, power, out))
            return true;
    return read_with_strtod(text, len, out);
}

/* A long number with an exponent like e-05 is recognised first, so that it is read only once. */
bool trm_read_f64(const char *text, size_t len, double *out)
{
    if (len > 8 && text[len - 4] > '9')
        return read_with_exponent(text, len, out);
    return len && (read_mantissa(text, len, 0, out) || read_with_exponent(text, len, out));
}

/* ---- Writing ------------------------------------------------------------------------------------------ */

size_t trm_write_u64(char out[TRM_NUMBER_BYTES], uint64_t value)
{
    size_t len = trm_decimal_u64(value, out);
    out[len] = 0;
    return len;
}

size_t trm_write_i64(char out[TRM_NUMBER_BYTES], int64_t value)
{
    if (value >= 0)
        return trm_write_u64(out, (uint64_t)value);
    size_t len = trm_decimal_u64(0 - (uint64_t)value, out + 1);
    *out = '-';
    out[len + 1] = 0;
    return len + 1;
}

static size_t write_with_printf(char out[TRM_NUMBER_BYTES], double value)
{
    int len = 0;
    for (int digits = 15; digits <= 17; digits++) {
        len = trm_decimal_write(out, TRM_NUMBER_BYTES, digits, value);
        if (trm_decimal_read(out, NULL) == value)
            break;
    }
    return (size_t)len;
}

#ifdef __SIZEOF_INT128__
__extension__ typedef unsigned __int128 wide;

static wide power_of_five(int power)
{
    int half = power / 2, rest = power - half;
    return (wide)(uint64_t)(trm_powers_of_ten[half] >> half) * (uint64_t)(trm_powers_of_ten[rest] >> rest);
}

/* Rounds a value in [1e-15, 1e15) to 15, 16 or 17 digits, the first that read back as the value. Returns them
 * padded to 17 digits, and sets the decimal exponent of the first. In this range mantissa * 5^k fits in 128
 * bits, so all steps are exact. */
static uint64_t round_to_digits(double value, int *exponent)
{
    const uint64_t hidden = 1ull << 52, beyond = 100000000000000000u;
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    uint64_t mantissa = (bits & (hidden - 1)) | hidden;
    int binary = (int)(bits >> 52) - 1075, k = 16 - (((binary + 52 + 4096) * 1233 >> 12) - 1233);
    wide step = power_of_five(k > 31 ? k = 31 : k); /* the distance to the next double */
    if ((mantissa * step) >> -(binary + k) >= beyond)
        step = power_of_five(--k);
    int shift = -(binary + k);
    wide exact = mantissa * step;
    uint64_t floor = (uint64_t)(exact >> shift), digits = 0;
    const uint64_t kept[] = {floor / 100, floor / 10, floor}, units[] = {100, 10, 1};
    for (unsigned i = 0; i < 3; i++) {
        wide below = exact - ((wide)(kept[i] * units[i]) << shift), above = ((wide)units[i] << shift) - below;
        bool up = above < below || (above == below && kept[i] & 1);
        wide twice_off = up ? 2 * above : (mantissa == hidden ? 4 : 2) * below;
        digits = (kept[i] + up) * units[i];
        if (twice_off < step) /* never equal: step is odd */
            break;
    }
    *exponent = 16 - k + (digits == beyond);
    return digits == beyond ? digits / 10 : digits;
}

/* The layout of printf's %g. */
static size_t write_exactly(char out[TRM_NUMBER_BYTES], double value)
{
    char digits[TRM_NUMBER_BYTES], *at = out;
    int exponent;
    size_t count = trm_write_u64(digits, round_to_digits(fabs(value), &exponent));
    size_t whole = exponent < -4 ? 1 : exponent < 0 ? 0 : (size_t)exponent + 1;
    while (count > whole && digits[count - 1] == '0')
        count--;
    *at = '-';
    at += value < 0;
    if (whole) {
        at = mempcpy(at, digits, whole);
        *at = '.';
        at += count > whole;
    } else {
        at = mempcpy(at, "0.000", (size_t)(1 - exponent));
    }
    at = mempcpy(at, digits + whole, count - whole);
    if (exponent < -4)
        at = mempcpy(at, (char[]){'e', '-', (char)('0' + -exponent / 10), (char)('0' + -exponent % 10)}, 4);
    *at = 0;
    return (size_t)(at - out);
}
#else
#define write_exactly write_with_printf
#endif

size_t trm_write_f64(char out[TRM_NUMBER_BYTES], double value)
{
    double size = fabs(value);
    if (size < 1e15 && value == (double)(int64_t)value && !(value == 0 && signbit(value)))
        return trm_write_i64(out, (int64_t)value);
    if (size > 1e-15 && size < 1e15)
        return write_exactly(out, value);
    return write_with_printf(out, value);
}
