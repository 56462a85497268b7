/* What the jobs on tables share; copy it with them. */
#ifndef TRM_KERNELS_FIELDS_H
#define TRM_KERNELS_FIELDS_H

#include <trireme.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

TRM_PARAM(const char *, separator, "",
          "field separator; a space matches any run of blanks; default: tab, or detected with --records csv");

/* Gives the separator to the job's sources. Use it as `configure`, or call it from there. */
static const char *set_separator(trm_job *job)
{
    bool tab = strcmp(separator, "\\t") == 0; /* a literal backslash and t */
    for (trm_source *in = job->in; in->map; in++)
        in->separator = tab ? "\t" : separator;
    return tab || strlen(separator) <= 1 ? NULL : "the separator must be one character";
}

/* Header function for an output of unchanged rows. */
static inline const char *same_header(trm_task *task)
{
    return trm_columns(task, 0)->line;
}

/* Fails unless a parameter names exactly one field of the source. */
static inline int expect_one_field(trm_task *task, unsigned source, const char *parameter)
{
    return trm_columns(task, source)->count == 1
               ? 0
               : trm_fail(task, "-p %s takes one field: a number, or with --header a name", parameter);
}

static inline bool is_same_text(const trm_field *one, const trm_field *other)
{
    return one->len == other->len && memcmp(one->data, other->data, one->len) == 0;
}

/* Returns the header's field of that name, if need be in another case or between spaces; or NULL. */
static inline const trm_field *find_named(const trm_parsed *header, trm_field name)
{
    const trm_field *found = NULL;
    for (size_t i = 0; name.len && i < header->width; i++) {
        trm_field own = header->all[i];
        if (is_same_text(&own, &name))
            return &header->all[i];
        for (; own.len && *own.data == ' '; own.len--)
            own.data++;
        while (own.len && own.data[own.len - 1] == ' ')
            own.len--;
        if (!found && own.len == name.len && strncasecmp(own.data, name.data, name.len) == 0)
            found = &header->all[i];
    }
    return found;
}

/* For a field without a number: ends the task with the library's message, unless it is a missing value. */
static inline void expect_null(trm_task *task, const trm_field *field)
{
    if (!trm_field_is_null(field))
        trm_field_f64(task, field);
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
