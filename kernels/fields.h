/* What the jobs on tables share; copy it with them. */
#ifndef TRM_KERNELS_FIELDS_H
#define TRM_KERNELS_FIELDS_H

#include <trireme.h>

#include <stdlib.h>
#include <string.h>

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

static inline exact read_exact(trm_task *task, const trm_field *field)
{
    exact number = {.nearest = trm_field_f64(task, field)};
    double size = number.nearest < 0 ? -number.nearest : number.nearest;
    if (!(size >= 0x1p53 && size <= 0x1p64))
        return number;
    trm_field text = trm_field_number(task, field);
    bool negative = *text.data == '-';
    uint64_t whole;
    if (trm_read_u64(text.data + negative, text.len - negative, &whole))
        number.rest = (int64_t)(whole - (size < 0x1p64 ? (uint64_t)size : 0)) * (negative ? -1 : 1);
    return number;
}

#endif
