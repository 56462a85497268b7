/* Buffers, and the numbers in a table's cells. Unlike fields.h, several files of a kernel may include it. */
#ifndef TRM_KERNELS_FIELD_VALUES_H
#define TRM_KERNELS_FIELD_VALUES_H

#include <trireme.h>

#include <stdlib.h>
#include <string.h>

static inline bool is_same_text(const trm_field *one, const trm_field *other)
{
    return one->len == other->len && memcmp(one->data, other->data, one->len) == 0;
}

/* For a field without a number: ends the task with the library's message, unless it is a missing value. */
static inline void expect_null(trm_task *task, const trm_field *field)
{
    if (!trm_field_is_null(field))
        trm_field_f64(task, field);
}

/* The text of a typed date has its order only from the year 0 to 9999. Returns any other year, or 0. */
static inline int64_t far_year_of(const char *date, size_t len)
{
    int64_t year;
    if (len < strlen("2000-01-01") || date[4] == '-')
        return 0;
    const char *end = memchr(date + 1, '-', len - 1);
    return end && trm_read_i64(date, (size_t)(end - date), &year) ? year : 0;
}

typedef struct buffer {
    char *data;
    size_t len, room;
} buffer;

/* Makes room for `len` more bytes. Returns false if out of memory. */
static inline bool reserve(buffer *self, size_t len)
{
    if (self->len + len < self->room)
        return true;
    size_t room = 2 * (self->len + len) + 64;
    char *data = realloc(self->data, room);
    if (!data)
        return false;
    self->data = data;
    self->room = room;
    return true;
}

/* Appends `len` bytes and returns where they go. Without memory the process ends, and the task is retried; so
 * call reserve first for a buffer that may hold many records. */
static inline char *extend(buffer *self, size_t len)
{
    if (!reserve(self, len))
        abort();
    self->len += len;
    return self->data + self->len - len;
}

static inline void append(buffer *self, const void *bytes, size_t len)
{
    memcpy(extend(self, len), bytes, len);
}

/* A number that keeps all digits of a 64-bit integer. Such numbers order by `nearest`, then by `rest`. */
typedef struct exact {
    double nearest;
    int64_t rest; /* the integer minus `nearest`, which is 0 below 2^53 */
} exact;

static inline bool is_less(exact one, exact other)
{
    return one.nearest < other.nearest || (one.nearest == other.nearest && one.rest < other.rest);
}

/* Returns false for a missing value and for text. */
static inline bool read_exact(trm_task *task, const trm_field *field, exact *number)
{
    if (!trm_field_try_f64(task, field, &number->nearest))
        return false;
    number->rest = 0;
    double size = number->nearest < 0 ? -number->nearest : number->nearest;
    if (!(size >= 0x1p53 && size <= 0x1p64))
        return true;
    trm_field text = trm_field_number(task, field);
    bool negative = *text.data == '-';
    size_t len = text.len;
    while (text.data[len - 1] == '0')
        len--;
    if (text.data[len - 1] == '.') /* data frames write whole numbers as 12.0 */
        text.len = len - 1;
    uint64_t whole;
    if (trm_read_u64(text.data + negative, text.len - negative, &whole))
        number->rest = (int64_t)(whole - (size < 0x1p64 ? (uint64_t)size : 0)) * (negative ? -1 : 1);
    return true;
}

#endif
