/* See constants.h. */
#include "workers/input/filter/constants.h"

#define EXPONENT_MAX 1000000000
#define WHOLE_DIGITS_MAX 30

typedef struct scanner {
    const char *at, *end;
} scanner;

static bool take(scanner *self, char byte)
{
    bool is_next = self->at < self->end && *self->at == byte;
    self->at += is_next;
    return is_next;
}

static bool has_digit(const scanner *self)
{
    return self->at < self->end && *self->at >= '0' && *self->at <= '9';
}

static int take_sign(scanner *self)
{
    if (take(self, '-'))
        return -1;
    take(self, '+');
    return 1;
}

/* ---- Numbers ------------------------------------------------------------------------------------------- */

static bool take_digits(scanner *self, trm_numeral *number, bool is_fraction)
{
    bool has_any = has_digit(self);
    for (; has_digit(self); self->at++) {
        if (*self->at != '0')
            number->end = self->at + 1;
        if (*self->at != '0' && !number->digits)
            number->digits = self->at;
        number->exponent += (number->digits != NULL) - is_fraction;
    }
    return has_any;
}

bool trm_numeral_read(trm_numeral *self, trm_field text)
{
    scanner rest = {text.data, text.data + text.len};
    *self = (trm_numeral){.sign = take_sign(&rest)};
    bool is_valid = take_digits(&rest, self, false);
    self->is_integer = rest.at == rest.end;
    if (take(&rest, '.'))
        is_valid |= take_digits(&rest, self, true);
    if (take(&rest, 'e') || take(&rest, 'E')) {
        int64_t sign = take_sign(&rest), power = 0;
        is_valid &= has_digit(&rest);
        while (has_digit(&rest) && power < EXPONENT_MAX)
            power = power * 10 + (*rest.at++ - '0');
        self->exponent += sign * power;
    }
    if (!self->digits)
        *self = (trm_numeral){.digits = rest.at, .end = rest.at, .is_integer = self->is_integer};
    return is_valid && rest.at == rest.end;
}

/* Zeros follow the last. */
static int next_digit(scanner *digits)
{
    take(digits, '.');
    return has_digit(digits) ? *digits->at++ - '0' : 0;
}

int trm_numeral_compare(const trm_numeral *one, const trm_numeral *other)
{
    scanner own = {one->digits, one->end}, others = {other->digits, other->end};
    int64_t more = one->exponent - other->exponent;
    if (one->sign != other->sign)
        return one->sign < other->sign ? -1 : 1;
    while (!more && (own.at < own.end || others.at < others.end))
        more = next_digit(&own) - next_digit(&others);
    return one->sign * ((more > 0) - (more < 0));
}

void trm_numeral_round(const trm_numeral *self, trm_i128 *up, trm_i128 *down, unsigned scale)
{
    scanner digits = {self->digits, self->end};
    trm_i128 whole = 0;
    for (int64_t i = 0; i < self->exponent + scale && i < WHOLE_DIGITS_MAX; i++)
        whole = whole * 10 + next_digit(&digits);
    bool has_rest = digits.at < digits.end;
    *up = self->sign * whole + (has_rest && self->sign > 0);
    *down = *up - has_rest;
}

/* ---- Dates --------------------------------------------------------------------------------------------- */

static inline bool take_number(scanner *self, int64_t *out, int digits, int64_t most)
{
    int64_t number = 0;
    for (; digits && has_digit(self); digits--)
        number = number * 10 + (*self->at++ - '0');
    *out = number;
    return !digits && number <= most;
}

static bool take_clock(scanner *self, int64_t *ns)
{
    int64_t hours, minutes, seconds;
    if (!take_number(self, &hours, 2, 24) || !take(self, ':') || !take_number(self, &minutes, 2, 59))
        return false;
    *ns = (hours * 60 + minutes) * 60 * TRM_SECOND_NS;
    if (!take(self, ':'))
        return true;
    if (!take_number(self, &seconds, 2, 60))
        return false;
    *ns += seconds * TRM_SECOND_NS;
    if (take(self, '.'))
        for (int64_t unit = TRM_SECOND_NS / 10; has_digit(self); unit /= 10)
            *ns += unit * (*self->at++ - '0');
    return true;
}

static bool take_zone(scanner *self, trm_moment *out)
{
    int64_t hours, minutes = 0;
    out->has_zone = self->at < self->end;
    if (!out->has_zone || take(self, 'Z'))
        return true;
    if (take(self, ' '))
        return take(self, 'U') && take(self, 'T') && take(self, 'C');
    if (has_digit(self))
        return false;
    int sign = take_sign(self);
    if (!take_number(self, &hours, 2, 23))
        return false;
    if ((take(self, ':') || has_digit(self)) && !take_number(self, &minutes, 2, 59))
        return false;
    out->offset_ns = sign * (hours * 60 + minutes) * 60 * TRM_SECOND_NS;
    out->clock_ns -= out->offset_ns;
    return true;
}

static bool take_short_number(scanner *self, int64_t *out, int64_t most)
{
    int digits = self->end - self->at > 1 && (unsigned)(self->at[1] - '0') <= 9 ? 2 : 1;
    return take_number(self, out, digits, most);
}

/* Takes 2024-01-31, 2024/1/31 or 31.1.2024. With the year last, only points prove that the day is first. */
static bool take_date(scanner *self, trm_date *out)
{
    const scanner start = *self;
    if (!take_number(self, &out->year, 4, 9999)) {
        *self = start;
        return take_short_number(self, &out->day, 31) && take(self, '.') &&
               take_short_number(self, &out->month, 12) && take(self, '.') &&
               take_number(self, &out->year, 4, 9999);
    }
    if (take(self, '/'))
        return take_short_number(self, &out->month, 12) && take(self, '/') &&
               take_short_number(self, &out->day, 31);
    return take(self, '-') && take_number(self, &out->month, 2, 12) && take(self, '-') &&
           take_number(self, &out->day, 2, 31);
}

bool trm_moment_read(trm_moment *self, trm_field text)
{
    scanner rest = {text.data, text.data + text.len};
    trm_date *date = &self->date;
    *self = (trm_moment){0};
    if (!take_date(&rest, date))
        return false;
    bool has_clock = take(&rest, 'T') || take(&rest, ' ');
    if (has_clock && !(take_clock(&rest, &self->clock_ns) && take_zone(&rest, self)))
        return false;
    return date->month && date->day && rest.at == rest.end;
}

bool trm_time_of_day_read(int64_t *ns, trm_field text)
{
    scanner rest = {text.data, text.data + text.len};
    return take_clock(&rest, ns) && rest.at == rest.end;
}
