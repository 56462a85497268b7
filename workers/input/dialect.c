/* See dialect.h. */
#include "config.h"

#include "workers/input/dialect.h"

#include "runtime/base/array.h"
#include "workers/input/byte_search.h"
#include "workers/input/field_copy.h"
#include "workers/input/plain_row.h"

#include <stdlib.h>

static bool is_blank(char byte)
{
    return byte == ' ' || byte == '\t';
}

trm_field trm_field_trim(trm_field field)
{
    for (; field.len && is_blank(*field.data); field.len--)
        field.data++;
    while (field.len && is_blank(field.data[field.len - 1]))
        field.len--;
    return field;
}

bool trm_splitter_reserve(trm_splitter *self, size_t count)
{
    return TRM_RESERVE(self->field, self->room, count);
}

bool trm_splitter_pad(trm_splitter *self, size_t count)
{
    if (!trm_splitter_reserve(self, count))
        return false;
    for (; self->count < count; self->count++)
        self->field[self->count] = (trm_field){.data = "", .column = (uint32_t)self->count, .missing = true};
    return true;
}

void trm_splitter_close(trm_splitter *self)
{
    free(self->field);
    trm_writer_close(&self->unquoted);
    *self = (trm_splitter){0};
}

/* ---- Splitting ---------------------------------------------------------------------------------------- */

/* Returns the first `byte` from `at`, or `end`. */
static inline const char *find(const char *at, const char *end, char byte, bool padded)
{
    if (padded)
        return trm_search_first(at, end, byte);
    const char *found = memchr(at, byte, (size_t)(end - at));
    return found ? found : end;
}

/* Reads the field whose opening quote is at `at`. Returns the position after its closing quote, or NULL. A
 * field with doubled quotes is copied to *spare, which then moves on. */
static inline const char *read_quoted(trm_field *field, const char *at, const char *end, char **spare,
                                      bool padded)
{
    char *copy = *spare;
    for (const char *from = at + 1, *quote; (quote = find(from, end, '"', padded)) < end; from = quote + 2) {
        bool doubled = quote + 1 < end && quote[1] == '"';
        if (!doubled && from == at + 1) {
            *field = (trm_field){.data = from, .len = (size_t)(quote - from)};
            return quote + 1;
        }
        *spare = mempcpy(*spare, from, (size_t)(quote - from) + doubled);
        if (!doubled) {
            *field = (trm_field){.data = copy, .len = (size_t)(*spare - copy)};
            return quote + 1;
        }
    }
    return NULL;
}

static inline const char *find_separator(char separator, const char *at, const char *end, bool padded)
{
    if (separator != ' ')
        return find(at, end, separator, padded);
    while (at < end && !is_blank(*at))
        at++;
    return at;
}

__attribute__((always_inline)) static inline trm_split_result
split_by_field(trm_splitter *self, trm_dialect dialect, const char *row, size_t len, bool padded)
{
    const char *end = row + len;
    char *spare = NULL;
    self->count = 0;
    self->quoted = false;
    for (const char *at = row;; at++) {
        while (dialect.separator == ' ' && at < end && is_blank(*at))
            at++;
        if (dialect.separator == ' ' && at == end && self->count)
            return TRM_SPLIT_DONE;
        if (self->count >= self->room && !trm_splitter_reserve(self, self->count + 1))
            return TRM_SPLIT_NO_MEMORY;
        trm_field *field = &self->field[self->count];
        if (dialect.quotes && at < end && *at == '"') {
            if (!spare) {
                trm_writer_reset(&self->unquoted);
                if (!(spare = (char *)trm_writer_extend(&self->unquoted, len)))
                    return TRM_SPLIT_NO_MEMORY;
            }
            self->quoted = true;
            if (!(at = read_quoted(field, at, end, &spare, padded)))
                return TRM_SPLIT_UNCLOSED;
            if (at < end && *at != dialect.separator && !(dialect.separator == ' ' && is_blank(*at)))
                return TRM_SPLIT_AFTER_QUOTE;
        } else {
            *field = (trm_field){.data = at,
                                 .len = (size_t)(find_separator(dialect.separator, at, end, padded) - at)};
            at += field->len;
        }
        field->column = (uint32_t)self->count++;
        if (at == end)
            return TRM_SPLIT_DONE;
    }
}

trm_split_result trm_splitter_split(trm_splitter *self, trm_dialect dialect, const char *row, size_t len)
{
    return split_by_field(self, dialect, row, len, false);
}

trm_split_result trm_splitter_split_padded(trm_splitter *self, trm_dialect dialect, const char *row,
                                           size_t len)
{
    trm_split_result result = split_by_field(self, dialect, row, len, true);
    size_t room = self->count + TRM_PLAIN_STEP_BYTES + 1; /* so that the next row may take the short way */
    return trm_splitter_reserve(self, room) ? result : TRM_SPLIT_NO_MEMORY;
}

/* ---- Joining ------------------------------------------------------------------------------------------ */

/* Copies a field, and returns whether it needs quotes. */
static bool copy_plain(char *to, trm_dialect dialect, const trm_field *field)
{
    bool special = false, separates = false;
    if (!trm_field_copy(to, (trm_string){field->data, field->len}, dialect.separator))
        return false;
    for (size_t i = 0; i < field->len; i++) {
        char byte = field->data[i];
        separates |= byte == dialect.separator;
        special |= byte == '"' || byte == '\n' || byte == '\r';
    }
    return separates || (dialect.quotes && special);
}

static char *copy_quoted(char *to, const trm_field *field)
{
    *to++ = '"';
    for (size_t i = 0; i < field->len; i++) {
        if (field->data[i] == '"')
            *to++ = '"';
        *to++ = field->data[i];
    }
    *to++ = '"';
    return to;
}

bool trm_dialect_join(trm_dialect dialect, const trm_field *fields, size_t count, trm_writer *out)
{
    size_t most = 1;
    bool fits = true;
    for (size_t i = 0; i < count; i++)
        most += 2 * fields[i].len + 3;
    trm_writer_reset(out);
    char *begin = (char *)trm_writer_extend(out, most), *to = begin;
    if (!begin)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (i)
            *to++ = dialect.separator;
        bool special = copy_plain(to, dialect, &fields[i]);
        bool begins_blank = !fields[i].len || is_blank(*fields[i].data);
        bool blank_row =
            count == 1 && begins_blank && !trm_field_trim(fields[i]).len; /* readers skip those */
        to = dialect.quotes && (special || blank_row) ? copy_quoted(to, &fields[i]) : to + fields[i].len;
        fits &= dialect.quotes || !special;
    }
    *to = 0;
    out->len = (size_t)(to - begin);
    return fits;
}
