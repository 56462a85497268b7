/* See cell_text.h. */
#include "jobs/output/cell_text.h"

#include "jobs/model/tables/civil_dates.h"
#include "jobs/model/numbers/decimal_digits.h"

#include <assert.h>
#include <float.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DAY_S 86400
#define YEARS_MAX 1000000000 /* so that no product below overflows; also for hours */

__extension__ typedef __int128 wide;

typedef struct cursor {
    const char *at, *end;
    bool failed;
} cursor;

static bool take(cursor *self, const char *word)
{
    size_t len = strlen(word);
    if ((size_t)(self->end - self->at) < len || memcmp(self->at, word, len) != 0)
        return false;
    self->at += len;
    return true;
}

static bool at_digit(const cursor *self)
{
    return self->at < self->end && (unsigned)(*self->at - '0') <= 9;
}

static wide take_number(cursor *self, const char *before, wide most)
{
    wide number = 0;
    self->failed |= !take(self, before) || !at_digit(self);
    while (at_digit(self) && number <= most)
        number = number * 10 + (*self->at++ - '0');
    self->failed |= number > most;
    return self->failed ? 0 : number;
}

/* Returns `whole` and any decimals that follow, in units of 10^-scale. */
static wide add_fraction(cursor *self, wide whole, uint32_t scale)
{
    int64_t unit = trm_powers_of_ten[scale];
    whole *= unit;
    if (!take(self, "."))
        return whole;
    for (; at_digit(self); self->at++) {
        unit /= 10;
        self->failed |= !unit && *self->at != '0';
        whole += (wide)unit * (*self->at - '0');
    }
    return whole;
}

/* Counts years from March, so that a leap day is the last. */
static int64_t take_days(cursor *self, int sign)
{
    static const int lengths[] = {0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int64_t year = sign * (int64_t)take_number(self, "", YEARS_MAX);
    int64_t month = (int64_t)take_number(self, "-", 12);
    bool has_leap_day = month == 2 && year % 4 == 0 && (year % 100 || year % 400 == 0);
    int64_t day = (int64_t)take_number(self, "-", lengths[month] + has_leap_day);
    self->failed |= !day;
    return trm_civil_days(year, month, day);
}

static wide take_seconds(cursor *self, wide hours_max)
{
    wide seconds = 3600 * take_number(self, "", hours_max);
    seconds += 60 * take_number(self, ":", 59);
    return seconds + take_number(self, ":", 59);
}

static wide take_value(cursor *self, uint32_t type, uint32_t scale)
{
    int sign = take(self, "-") ? -1 : 1;
    if (type == TRM_COLUMN_DATE)
        return take_days(self, sign);
    if (type == TRM_COLUMN_TIME)
        return sign * add_fraction(self, take_seconds(self, YEARS_MAX), scale);
    if (type != TRM_COLUMN_TIMESTAMP && type != TRM_COLUMN_UTC)
        return sign * add_fraction(self, take_number(self, "", UINT64_MAX), scale);
    wide seconds = (wide)take_days(self, sign) * DAY_S;
    if (take(self, " ") || take(self, "T"))
        seconds += take_seconds(self, 23);
    else
        self->failed |= self->at < self->end;
    wide value = add_fraction(self, seconds, scale);
    if (type == TRM_COLUMN_UTC)
        self->failed |= !take(self, "+00:00") && !take(self, "Z");
    return value;
}

bool trm_cell_parse(uint64_t *word, uint32_t type, uint32_t scale, trm_string text)
{
    cursor in = {text.data, text.data + text.len, false};
    assert(type != TRM_COLUMN_TEXT && scale <= 18);
    if (type == TRM_COLUMN_F64) {
        double number = 0;
        bool is_number = trm_read_f64(text.data, text.len, &number);
        memcpy(word, &number, sizeof number);
        return is_number;
    }
    if (type == TRM_COLUMN_I64 && trm_read_i64(text.data, text.len, (int64_t *)word))
        return true;
    if (type == TRM_COLUMN_BOOL) {
        *word = take(&in, "true") || take(&in, "1");
        return (*word || take(&in, "false") || take(&in, "0")) && in.at == in.end;
    }
    wide value = take_value(&in, type, scale);
    *word = (uint64_t)value;
    if (in.failed || in.at < in.end)
        return false;
    return type == TRM_COLUMN_U64 ? value == *word : value == (int64_t)*word;
}

/* Zeros at the end are no digits to lose: 1 followed by 23 of them comes back as it was. */
bool trm_cell_is_too_long_for_double(trm_string text)
{
    char back[DBL_DECIMAL_DIG + 16];
    const char *at = text.data, *end = at + text.len;
    double value;
    if (text.len <= DBL_DIG)
        return false;
    at += *at == '-' || *at == '+';
    for (const char *digit = at; digit < end; digit++)
        if (*digit < '0' || *digit > '9')
            return false;
    while (at < end && *at == '0')
        at++;
    while (at < end && end[-1] == '0')
        end--;
    if (end - at <= DBL_DIG || !trm_read_f64(text.data, text.len, &value))
        return false;
    if (end - at > DBL_DECIMAL_DIG + 3) /* beyond 64 bits */
        return true;
    snprintf(back, sizeof back, "%.*e", (int)(end - at - 1), value < 0 ? -value : value);
    const char *digits = back + 1 + strcspn(back + 1, "0123456789"); /* after the locale's mark */
    return *back != *at || memcmp(digits, at + 1, (size_t)(end - at - 1)) != 0;
}
