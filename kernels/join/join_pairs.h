/* Divides the rows of join's inputs into a key and the other fields. A row of the output is the key, the
 * others of left and the others of right. */
#ifndef TRM_KERNELS_JOIN_PAIRS_H
#define TRM_KERNELS_JOIN_PAIRS_H

#include "../field_values.h"

#define KEY_COLUMNS_MAX 64u
#define JOIN_COPY_BYTES 32u

static_assert(JOIN_COPY_BYTES <= TRM_PAD_BYTES, "lines are copied in such steps");

enum { RIGHT, LEFT }; /* the output has the separator of the last source */

typedef struct key_columns {
    uint32_t at[KEY_COLUMNS_MAX];
    size_t count;
} key_columns;

typedef struct join_layout {
    key_columns keys[2];
    uint64_t by_value; /* bit N: field N of the key holds numbers (join_numbers.h) */
    char between;      /* the output's separator */
    bool matches_nulls;
    bool lacks_header[2]; /* although the other side has one */
    buffer missing[2];    /* the others of an unmatched side: empty columns with --header */
} join_layout;

typedef struct join_pair {
    trm_string key;    /* one field without quotes, or several as a row */
    trm_string others; /* each after a separator */
} join_pair;

static inline bool is_key_column(const key_columns *self, size_t column)
{
    for (size_t i = 0; i < self->count; i++)
        if (self->at[i] == column)
            return true;
    return false;
}

/* Whether a field of a key is empty, or is a missing value such as NA among numbers. */
bool join_has_null_field(const join_layout *self, trm_string key);

static inline bool join_is_null(const join_layout *self, trm_string key)
{
    return !key.len || ((self->keys[LEFT].count > 1 || self->by_value) && join_has_null_field(self, key));
}

/* These append the join fields, or the others, to a list of trm_field, and make a row of such a list. */
void join_list_keys(const key_columns *self, buffer *list, const trm_parsed *row);
void join_list_others(const key_columns *self, buffer *list, const trm_parsed *row);
trm_field join_list(trm_task *task, const buffer *list);

/* Ends the job if a side that has rows, in the file `path`, lacks a header. */
void join_expect_header(const join_layout *self, trm_task *task, unsigned side, const char *path);

/* Sets *pair, which is valid until the next call or trm_join(). Returns as trm_fail does. */
int join_divide(const join_layout *self, trm_task *task, join_pair *pair, unsigned side,
                const trm_parsed *row);

/* Appends a key as the output spells it. It may call trm_join(). */
void join_append_key(const join_layout *self, trm_task *task, buffer *row, trm_string key);

/* A batch whose fields the output spells as they are. */
typedef struct join_plain {
    const trm_string *lines, *keys;
    const trm_string *cells[KEY_COLUMNS_MAX]; /* the join fields, in the order of the line */
    size_t count;
} join_plain;

/* Returns false if the batch must go row by row. */
bool join_take_plain(const join_layout *self, trm_task *task, join_plain *out, const trm_batch *batch);

/* Like mempcpy, but faster for short texts. Reads and writes up to JOIN_COPY_BYTES more. */
static inline char *join_copy(char *to, const char *from, size_t len)
{
    memcpy(to, from, JOIN_COPY_BYTES);
    for (size_t at = JOIN_COPY_BYTES; at < len; at += JOIN_COPY_BYTES)
        memcpy(to + at, from + at, JOIN_COPY_BYTES);
    return to + len;
}

/* Writes a row's others by join_copy. With its key they are as long as the line. */
static inline void join_copy_others(const join_plain *self, char *to, size_t row)
{
    trm_string line = self->lines[row], cell = self->cells[0][row];
    if (cell.data != line.data) {
        *to = cell.data[-1];
        to = join_copy(to + 1, line.data, (size_t)(cell.data - 1 - line.data));
    }
    const char *from = cell.data + cell.len;
    for (size_t i = 1; i < self->count; i++) {
        cell = self->cells[i][row];
        to = join_copy(to, from, (size_t)(cell.data - 1 - from));
        from = cell.data + cell.len;
    }
    join_copy(to, from, (size_t)(line.data + line.len - from));
}

/* Empties the buffer, and returns room in which join_copy can write `len` bytes. */
static inline char *join_room(buffer *self, size_t len)
{
    self->len = 0;
    return extend(self, len + JOIN_COPY_BYTES);
}

#endif
