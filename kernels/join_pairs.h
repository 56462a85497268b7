/* Divides the rows of join's inputs into a key and the other fields. A row of the output is the key, the
 * others of left and the others of right. */
#ifndef TRM_KERNELS_JOIN_PAIRS_H
#define TRM_KERNELS_JOIN_PAIRS_H

#include "field_values.h"

#define KEY_COLUMNS_MAX 64u
#define JOIN_COPY_BYTES 32u

_Static_assert(JOIN_COPY_BYTES <= TRM_PAD_BYTES, "lines are copied in such steps");

enum { RIGHT, LEFT }; /* the output has the separator of the last source */

typedef struct key_columns {
    uint32_t at[KEY_COLUMNS_MAX];
    size_t count;
} key_columns;

typedef struct join_layout {
    key_columns keys[2];
    char between;         /* the output's separator */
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

/* Returns the batch's lines if the keys are its first column, and the output spells all fields as they are.
 * Otherwise returns NULL. */
const trm_string *join_plain_lines(const join_layout *self, trm_task *task);

/* Like mempcpy, but faster for short texts. Reads and writes up to JOIN_COPY_BYTES more. */
static inline char *join_copy(char *to, const char *from, size_t len)
{
    memcpy(to, from, JOIN_COPY_BYTES);
    for (size_t at = JOIN_COPY_BYTES; at < len; at += JOIN_COPY_BYTES)
        memcpy(to + at, from + at, JOIN_COPY_BYTES);
    return to + len;
}

/* Writes the others of a plain line by join_copy, and returns their end. They have line.len - key.len bytes.
 */
static inline char *join_copy_others(char *to, trm_string line, trm_string key)
{
    size_t before = (size_t)(key.data - line.data);
    if (before) {
        *to = key.data[-1];
        to = join_copy(to + 1, line.data, before - 1);
    }
    return join_copy(to, key.data + key.len, line.len - before - key.len);
}

/* Empties the buffer, and returns room in which join_copy can write `len` bytes. */
static inline char *join_room(buffer *self, size_t len)
{
    self->len = 0;
    return extend(self, len + JOIN_COPY_BYTES);
}

#endif
