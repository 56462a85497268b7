/* Rows: the byte layout of a key or a value, as described in trireme.h. */
#ifndef TRM_JOBS_MODEL_ROW_H
#define TRM_JOBS_MODEL_ROW_H

#include "jobs/trireme.h"
#include "runtime/base/status.h"

#define TRM_ROW_PIECES_MAX 16u
#define TRM_ROW_NUMBERS_MAX (1u << 24)
#define TRM_ROW_OPEN_NUMBERS_MAX (1u << 28) /* of a value whose row is open */
#define TRM_ROW_MARKS_MAX 31u

typedef struct trm_row_piece { /* consecutive numbers of one type */
    uint32_t count;
    char type; /* 'u', 'i' or 'f' */
    bool descending;
} trm_row_piece;

/* Numbers of 8 bytes each, optionally followed by bytes. A zeroed row is "". */
typedef struct trm_row {
    trm_row_piece piece[TRM_ROW_PIECES_MAX];
    uint32_t pieces;
    uint32_t numbers; /* in all pieces */
    uint32_t marks;   /* leading numbers that are marked */
    bool text;        /* variable-length bytes follow the numbers */
    bool open;        /* any count of numbers follows: the last piece, whose count is 0, has their type */
} trm_row;

/* Parses a description such as "<2us". Returns TRM_EJOB with a message that quotes it. */
trm_status trm_row_parse(trm_row *self, const char *text, trm_err *err);
/* Whether the row has doubles, and nothing else. */
bool trm_row_is_doubles(const trm_row *self);
static inline bool trm_row_is_integer(const trm_row *self)
{
    return self->numbers == 1 && !self->text && !self->open && self->piece[0].type != 'f';
}
bool trm_row_same(const trm_row *a, const trm_row *b);
/* Whether the same numbers are marked, in the same way. */
bool trm_row_same_marks(const trm_row *a, const trm_row *b);

/* Whether `len` is a valid length for a key or value of this row. */
static inline bool trm_row_fits(const trm_row *self, size_t len)
{
    size_t numbers = (size_t)self->numbers * 8;
    if (self->open)
        return len >= numbers && len % 8 == 0;
    return self->text ? len >= numbers : len == numbers;
}

/* Returns the row, no longer open, of a value of `len` bytes that fits it and has under 2^32 numbers. */
trm_row trm_row_of_length(const trm_row *self, size_t len);

/* Returns TRM_EREFUSED with a message for an emitted "key" or "value" whose length does not fit. */
trm_status trm_row_refuse(const trm_row *self, const char *what, size_t len, trm_err *err);

/* The type of number `at`, which must be below `numbers`. */
char trm_row_type(const trm_row *self, uint32_t at);

/* Convert between a native number and 8 bytes whose memcmp order is the numeric order. -0 becomes 0, and all
 * NaNs become one value, the largest. */
uint64_t trm_number_encode(char type, bool descending, uint64_t number);
uint64_t trm_number_decode(char type, bool descending, uint64_t bytes);

#endif
