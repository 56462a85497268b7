/* What a cell or a line looks like, judged by its text alone. */
#ifndef TRM_WORKERS_TABLE_CELLS_H
#define TRM_WORKERS_TABLE_CELLS_H

#include "workers/input/dialect.h"

/* How a number with one `mark` between its digits reads. */
typedef enum trm_marked {
    TRM_MARKED_NOT = 0,  /* it is no such number */
    TRM_MARKED_FRACTION, /* 12,5 */
    TRM_MARKED_EITHER    /* 1,250: the mark may also separate thousands */
} trm_marked;
trm_marked trm_number_marked(trm_field number, char mark);

typedef enum trm_cell {
    TRM_CELL_NULL,
    TRM_CELL_NUMBER, /* with either decimal mark, or thousands separators */
    TRM_CELL_DATE,   /* it begins like 2025-03 or 12:30 */
    TRM_CELL_TEXT,
    TRM_CELL_KINDS
} trm_cell;
trm_cell trm_cell_of(trm_field field);

/* Returns the field without blanks around it, and without the quotes that it keeps outside CSV. */
trm_field trm_cell_bare(trm_field field);

/* Whether the cell is a number like 2,50 or 1.250,50. */
bool trm_cell_has_decimal_comma(trm_field field);

#define TRM_JSON_ADVICE "the input looks like JSON Lines: choose its fields with --map, such as with jq -r"
bool trm_line_is_json(const char *line, size_t len);

/* For text that could not be split: returns the cause and its remedy if it has a known other format, else
 * `otherwise`. */
const char *trm_line_advice(const char *line, size_t len, const char *otherwise);

#define TRM_FORTRAN_BYTES 64u

/* Copies a number with Fortran's exponent, such as 1.5D+02, with an E in its place. Returns its length, or 0
 * for any other text, such as the names 1D66 and 3D-1, which have no decimal mark. */
size_t trm_cell_from_fortran(char out[TRM_FORTRAN_BYTES], trm_field cell);

/* Rewrites a number whose decimal mark is `decimal`. Sets *grouped if it had thousands separators. Returns
 * whether the result is a number. */
bool trm_number_rewrite(trm_writer *out, trm_field number, char decimal, bool *grouped);

#endif
