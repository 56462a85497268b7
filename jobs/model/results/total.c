#include "jobs/model/results/total.h"

#include "runtime/base/decimal.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>

#define UNIT_BITS 1074u /* position of the bit with value 1 */
#define MANTISSA_BITS 52u
#define TOP (TRM_TOTAL_WORDS - 1u)

static bool is_negative(const trm_exact_total *self)
{
    return self->word[TOP] >> 63;
}

/* Adds `amount` at words `at` and `at` + 1, or subtracts it if `minus`. */
static void add_words(trm_exact_total *self, unsigned at, unsigned __int128 amount, bool minus)
{
    uint64_t *word = self->word + at;
    unsigned __int128 before = (unsigned __int128)word[1] << 64 | word[0];
    unsigned __int128 after = minus ? before - amount : before + amount;
    word[0] = (uint64_t)after;
    word[1] = (uint64_t)(after >> 64);
    bool carry = minus ? after > before : after < before;
    for (at += 2; carry && at < TRM_TOTAL_WORDS; at++)
        carry = minus ? self->word[at]-- == 0 : ++self->word[at] == 0;
}

void trm_total_add(trm_exact_total *self, double amount)
{
    uint64_t bits;
    memcpy(&bits, &amount, sizeof bits);
    assert(isfinite(amount));
    unsigned exponent = (unsigned)(bits >> MANTISSA_BITS) & 0x7ff;
    uint64_t mantissa = bits & ((1ull << MANTISSA_BITS) - 1);
    if (exponent)
        mantissa |= 1ull << MANTISSA_BITS;
    unsigned shift = exponent ? exponent - 1 : 0; /* bit position of the mantissa */
    add_words(self, shift / 64, (unsigned __int128)mantissa << shift % 64, bits >> 63);
}

void trm_total_merge(trm_exact_total *self, const trm_exact_total *other)
{
    unsigned __int128 sum = 0;
    for (unsigned i = 0; i < TRM_TOTAL_WORDS; i++) {
        sum = (sum >> 64) + self->word[i] + other->word[i];
        self->word[i] = (uint64_t)sum;
    }
}

void trm_total_subtract(trm_exact_total *self, const trm_exact_total *other)
{
    unsigned __int128 sum = (unsigned __int128)1 << 64; /* two's complement: ~other + 1 */
    for (unsigned i = 0; i < TRM_TOTAL_WORDS; i++) {
        sum = (sum >> 64) + self->word[i] + ~other->word[i];
        self->word[i] = (uint64_t)sum;
    }
}

bool trm_total_is_zero(const trm_exact_total *self)
{
    uint64_t any = 0;
    for (unsigned i = 0; i < TRM_TOTAL_WORDS; i++)
        any |= self->word[i];
    return any == 0;
}

static trm_exact_total magnitude(const trm_exact_total *self)
{
    trm_exact_total out = *self;
    uint64_t carry = 1;
    for (unsigned i = 0; i < TRM_TOTAL_WORDS && is_negative(self); i++) {
        out.word[i] = ~self->word[i] + carry;
        carry = carry && out.word[i] == 0;
    }
    return out;
}

/* `count` bits from bit `at` on, at most 64. */
static uint64_t bits_at(const trm_exact_total *self, unsigned at, unsigned count)
{
    unsigned word = at / 64, bit = at % 64;
    uint64_t low = self->word[word] >> bit;
    if (bit && word + 1 < TRM_TOTAL_WORDS)
        low |= self->word[word + 1] << (64 - bit);
    return count < 64 ? low & ((1ull << count) - 1) : low;
}

static bool any_below(const trm_exact_total *self, unsigned bit)
{
    for (unsigned i = 0; i < bit / 64; i++)
        if (self->word[i])
            return true;
    return bit % 64 && bits_at(self, bit / 64 * 64, bit % 64);
}

double trm_total_round(const trm_exact_total *self)
{
    trm_exact_total size = magnitude(self);
    unsigned top = TRM_TOTAL_WORDS;
    while (top && !size.word[top - 1])
        top--;
    if (!top)
        return 0;
    unsigned bits = top * 64 - (unsigned)__builtin_clzll(size.word[top - 1]);
    unsigned drop = bits > MANTISSA_BITS + 1 ? bits - MANTISSA_BITS - 1 : 0;
    uint64_t mantissa = bits_at(&size, drop, MANTISSA_BITS + 1);
    if (drop && bits_at(&size, drop - 1, 1) && (mantissa & 1 || any_below(&size, drop - 1)))
        mantissa++;
    double value = ldexp((double)mantissa, (int)drop - (int)UNIT_BITS);
    return is_negative(self) ? -value : value;
}

void trm_total_text(const trm_exact_total *self, char out[TRM_TOTAL_TEXT_BYTES])
{
    trm_exact_total size = magnitude(self);
    uint64_t whole = bits_at(&size, UNIT_BITS, 64);
    trm_exact_total rest = size;
    add_words(&rest, UNIT_BITS / 64, (unsigned __int128)whole << UNIT_BITS % 64, true);
    const char *sign = is_negative(self) ? "-" : "";
    if (trm_total_is_zero(&rest)) {
        snprintf(out, TRM_TOTAL_TEXT_BYTES, "%s%llu", sign, (unsigned long long)whole);
        return;
    }
    double value = trm_total_round(self);
    for (int digits = 15; digits <= 17; digits++) {
        trm_decimal_write(out, TRM_TOTAL_TEXT_BYTES, digits, value);
        if (trm_decimal_read(out, NULL) == value)
            break;
    }
}

/* ---- Encoding -------------------------------------------------------------------------- */

/* The words that must be written: [*first, *end). */
static void find_words(const trm_exact_total *self, unsigned *first, unsigned *end)
{
    uint64_t sign = is_negative(self) ? UINT64_MAX : 0;
    *first = 0;
    *end = TRM_TOTAL_WORDS;
    while (self->word[*first] == 0)
        ++*first;
    while (*end > *first + 1 && self->word[*end - 1] == sign && self->word[*end - 2] >> 63 == (sign & 1))
        --*end;
}

void trm_totals_encode(const trm_exact_total *totals, uint32_t count, trm_writer *out)
{
    uint32_t listed = 0, next = 0; /* index of the previous total + 1 */
    for (uint32_t i = 0; i < count; i++)
        listed += !trm_total_is_zero(&totals[i]);
    trm_put_varint(out, listed);
    for (uint32_t i = 0; listed && i < count; i++) {
        unsigned first, end;
        if (trm_total_is_zero(&totals[i]))
            continue;
        find_words(&totals[i], &first, &end);
        trm_put_varint(out, i - next + 1);
        trm_put_u8(out, (uint8_t)first);
        trm_put_u8(out, (uint8_t)(end - first));
        for (unsigned word = first; word < end; word++)
            trm_put_u64(out, totals[i].word[word]);
        next = i + 1;
    }
}

static trm_exact_total decode_one(trm_reader *in)
{
    trm_exact_total total = {{0}};
    unsigned first = trm_get_u8(in), count = trm_get_u8(in), found_first, found_end;
    if (count == 0 || first >= TRM_TOTAL_WORDS || count > TRM_TOTAL_WORDS - first) {
        trm_reader_fail(in);
        return total;
    }
    for (unsigned i = 0; i < count; i++)
        total.word[first + i] = trm_get_u64(in);
    if (total.word[first + count - 1] >> 63)
        memset(&total.word[first + count], 0xff, (TRM_TOTAL_WORDS - first - count) * sizeof total.word[0]);
    if (trm_total_is_zero(&total)) {
        trm_reader_fail(in);
        return total;
    }
    find_words(&total, &found_first, &found_end);
    if (found_first != first || found_end != first + count)
        trm_reader_fail(in);
    return total;
}

void trm_totals_decode(trm_exact_total *totals, uint32_t count, trm_reader *in)
{
    uint32_t listed = (uint32_t)trm_get_varint_max(in, count), next = 0;
    for (uint32_t i = 0; i < listed && trm_reader_ok(in); i++) {
        uint32_t distance = (uint32_t)trm_get_varint_max(in, count - next);
        trm_exact_total total = decode_one(in);
        if (!distance)
            trm_reader_fail(in);
        next += distance;
        if (totals && trm_reader_ok(in))
            trm_total_merge(&totals[next - 1], &total);
    }
}
