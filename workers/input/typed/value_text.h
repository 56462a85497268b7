/* Typed values and rows as the text of a CSV file. Equal times have equal text whatever their scale, and
 * from the year 0 to 9999 it sorts as they do. For one thread. */
#ifndef TRM_WORKERS_INPUT_VALUE_TEXT_H
#define TRM_WORKERS_INPUT_VALUE_TEXT_H

#include "jobs/model/numbers/decimal_digits.h"
#include "workers/input/dialect.h"

#define TRM_VALUE_TEXT_BYTES 64u

/* Writes a value of any type but text, without a zero byte, and returns its length: 0 if it is missing. */
size_t trm_value_text(char out[TRM_VALUE_TEXT_BYTES], const trm_column *column, size_t row, bool in_array);

/* Stands for an empty text in a job that must tell it from null, which is an empty field. It is no UTF-8,
 * needs no quotes, and sorts before all printable text. */
#define TRM_EMPTY_MARK "\x01\xfe\xc0\xf8\xc1\xf5\xfd\xf9\xc0\xfb\xf6\xfc"

static inline bool trm_is_empty_mark(const char *text, size_t len)
{
    return len == sizeof TRM_EMPTY_MARK - 1 && memcmp(text, TRM_EMPTY_MARK, sizeof TRM_EMPTY_MARK - 1) == 0;
}

static inline trm_string trm_text_or_mark(const trm_column *column, size_t row, bool marks_empty)
{
    if (column->text[row].len || !marks_empty || (column->missing && column->missing[row]))
        return column->text[row];
    return (trm_string){TRM_EMPTY_MARK, sizeof TRM_EMPTY_MARK - 1};
}

/* One row. Set the first two fields and zero the rest; the memory is reused. */
typedef struct trm_row_text {
    char separator;
    bool in_array;
    bool marks_empty;    /* may be set too */
    trm_splitter fields; /* one per column of the table */
    char *line;          /* followed by a zero byte and TRM_PAD_BYTES */
    size_t len;
    trm_writer plain, quoted;
} trm_row_text;

/* Writes the columns that `shown` lists. self->fields must have all columns, and the others keep their
 * content. Returns false if out of memory. */
bool trm_row_text_write(trm_row_text *self, const trm_column *column, const uint32_t *shown, size_t count,
                        size_t row);
void trm_row_text_close(trm_row_text *self);

#endif
