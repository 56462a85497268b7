/* Reads the dates of a table as people write them, so that jobs can compare them by value. */
#ifndef TRM_KERNELS_CELL_TIMES_H
#define TRM_KERNELS_CELL_TIMES_H

#include <trireme.h>

#include <string.h>
#include <strings.h>

typedef struct instant {
    int64_t seconds; /* from an arbitrary day on; a time without a zone counts as UTC */
    uint32_t nanoseconds;
} instant;

typedef struct time_text {
    const char *at, *end;
} time_text;

static inline bool take_mark(time_text *self, const char *marks)
{
    bool is_there = self->at < self->end && *self->at && strchr(marks, *self->at);
    self->at += is_there;
    return is_there;
}

/* Returns how many digits it has read. */
static inline int take_digits(time_text *self, int *value, int most)
{
    int count = 0;
    for (*value = 0; count < most && self->at < self->end && (unsigned)(*self->at - '0') <= 9; count++)
        *value = *value * 10 + (*self->at++ - '0');
    return count;
}

/* With the year last, only points prove that the day comes first. */
static inline bool take_day(time_text *self, int64_t *days)
{
    int first, month, last;
    int first_digits = take_digits(self, &first, 4);
    bool has_year_first = first_digits == 4;
    const char *marks = has_year_first ? "-/." : ".";
    if (!first_digits || first_digits == 3 || !take_mark(self, marks) || !take_digits(self, &month, 2))
        return false;
    if (!take_mark(self, marks) ||
        take_digits(self, &last, has_year_first ? 2 : 4) < (has_year_first ? 1 : 4))
        return false;
    int64_t year = (has_year_first ? first : last) + 400 - (month <= 2), day = has_year_first ? last : first;
    *days = year * 365 + year / 4 - year / 100 + year / 400 + (153 * ((month + 9) % 12) + 2) / 5 + day;
    return month >= 1 && month <= 12 && day >= 1 && day <= 31;
}

static inline bool take_clock(time_text *self, instant *out)
{
    int hour, minute, second = 0, fraction = 0, digits = 0, rest;
    if (!take_digits(self, &hour, 2) || !take_mark(self, ":") || take_digits(self, &minute, 2) != 2)
        return false;
    if (take_mark(self, ":") && take_digits(self, &second, 2) != 2)
        return false;
    if (take_mark(self, "."))
        digits = take_digits(self, &fraction, 9);
    take_digits(self, &rest, 9);
    for (; digits < 9; digits++)
        fraction *= 10;
    out->seconds += hour * 3600 + minute * 60 + second;
    out->nanoseconds = (uint32_t)fraction;
    return true;
}

static inline void take_zone(time_text *self, instant *out)
{
    int hours, minutes;
    take_mark(self, " ");
    if (self->end - self->at == 3 && memcmp(self->at, "UTC", 3) == 0)
        self->at = self->end;
    if (take_mark(self, "Z") || !take_mark(self, "+-"))
        return;
    int64_t sign = self->at[-1] == '+' ? 1 : -1;
    take_digits(self, &hours, 2);
    take_mark(self, ":");
    take_digits(self, &minutes, 2);
    out->seconds -= sign * (hours * 3600 + minutes * 60);
}

/* Takes 2024-01-15, 2024/1/15 or 15.1.2024, perhaps with a time and its zone. Returns false for other text.
 */
static inline bool read_instant(instant *out, const char *text, size_t len)
{
    time_text self = {text, text + len};
    int64_t days;
    if (!take_day(&self, &days))
        return false;
    *out = (instant){days * 86400, 0};
    if (self.at == self.end)
        return true;
    if (!take_mark(&self, " T") || !take_clock(&self, out))
        return false;
    take_zone(&self, out);
    return self.at == self.end;
}

/* Takes a time of day alone, such as 9:15. */
static inline bool read_clock(instant *out, const char *text, size_t len)
{
    time_text self = {text, text + len};
    *out = (instant){};
    return take_clock(&self, out) && self.at == self.end;
}

static inline int compare_instants(instant one, instant other)
{
    if (one.seconds != other.seconds)
        return one.seconds < other.seconds ? -1 : 1;
    return (one.nanoseconds > other.nanoseconds) - (one.nanoseconds < other.nanoseconds);
}

/* Whether a date such as 3/4/2024 has its year last, so that day and month could swap. */
static inline bool has_doubtful_day(const char *text, size_t len)
{
    time_text self = {text, text + len};
    int number;
    for (int i = 0; i < 2; i++)
        if (!take_digits(&self, &number, 2) || !take_mark(&self, "/-"))
            return false;
    int year_digits = take_digits(&self, &number, 4);
    bool is_year = year_digits == 4 || (year_digits == 2 && self.at[-3] == '/');
    return is_year && (self.at == self.end || *self.at == ' ');
}

/* Whether it is like 15-Jan-2024 or 9:30 PM. */
static inline bool is_time_in_words(const char *text, size_t len)
{
    time_text self = {text, text + len};
    int number;
    if (!take_digits(&self, &number, 2))
        return false;
    if (len > 5 && memchr(text, ':', len) && (self.end[-3] == ' ' || (unsigned)(self.end[-3] - '0') <= 9))
        if (strncasecmp(self.end - 2, "am", 2) == 0 || strncasecmp(self.end - 2, "pm", 2) == 0)
            return true;
    if (!take_mark(&self, "-/") || self.end - self.at < 6 || self.at[3] != self.at[-1])
        return false;
    for (const char *month = "janfebmaraprmayjunjulaugsepoctnovdec"; *month; month += 3)
        if (strncasecmp(self.at, month, 3) == 0)
            return true;
    return false;
}

#endif
