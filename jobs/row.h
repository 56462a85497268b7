/* Rows: the byte layout of a key or a value, as described in trireme.h. */
#ifndef TRM_JOBS_ROW_H
#define TRM_JOBS_ROW_H

#include "jobs/trireme.h"
#include "runtime/status.h"

#define TRM_ROW_PIECES_MAX 16u
#define TRM_ROW_NUMBERS_MAX (1u << 24)
#define TRM_ROW_MARKS_MAX 31u

typedef struct trm_row_piece { /* numbers of one type, side by side */
    uint32_t count;
    char type; /* 'u', 'i' or 'f' */
    bool descending;
} trm_row_piece;

/* Numbers of 8 bytes each, then perhaps bytes. A zeroed row is "". */
typedef struct trm_row {
    trm_row_piece piece[TRM_ROW_PIECES_MAX];
    uint32_t pieces;
    uint32_t numbers; /* in all pieces */
    uint32_t marks;   /* how many of them, from the first on, are marked */
    bool text;        /* bytes up to the end follow them */
} trm_row;

/* Reads a description such as "<2us". TRM_EJOB in a sentence that quotes it. */
trm_status trm_row_parse(trm_row *self, const char *text, trm_err *err);
bool trm_row_same(const trm_row *a, const trm_row *b);
/* Whether the same numbers are marked, in the same way. */
bool trm_row_same_marks(const trm_row *a, const trm_row *b);

/* Whether a key or value may have so many bytes. */
static inline bool trm_row_fits(const trm_row *self, size_t len)
{
    size_t numbers = (size_t)self->numbers * 8;
    return self->text ? len >= numbers : len == numbers;
}

/* The type of number `at`, which must be below `numbers`. */
char trm_row_type(const trm_row *self, uint32_t at);

/* A native number as 8 bytes that sort, by memcmp, as the numbers do, and back. -0 becomes 0, and every NaN
 * the same one, which is the largest. */
uint64_t trm_number_encode(char type, bool descending, uint64_t number);
uint64_t trm_number_decode(char type, bool descending, uint64_t bytes);

#endif
