/* Finds the fields of many rows in one pass over the text, 64 bytes at a time. Does no I/O.
 *
 * It takes only regular rows, for which it agrees with dialect.h. Such a row is one line with its newline and
 * has `width` fields. Its quotes enclose whole fields or are doubled within them, and a CR can only precede
 * the newline. */
#ifndef TRM_WORKERS_INPUT_ROW_BLOCK_H
#define TRM_WORKERS_INPUT_ROW_BLOCK_H

#include "workers/input/dialect.h"
#include "workers/input/text_vectors.h"

#define TRM_BLOCK_SPARE_ENDS 132u /* the last step may list, and write, more than was asked for */
#define TRM_BLOCK_BYTES_MAX (1u << 30)

typedef struct trm_row_block {
    /* The caller sets these. */
    trm_dialect dialect; /* trm_row_block_reads it */
    size_t width;
    trm_text_vectors vectors;
    /* Has room for rows * width + TRM_BLOCK_SPARE_ENDS. Field i, counted over all rows, is the text after
     * offset ends[i] and before ends[i + 1], with any quotes and CR. */
    int32_t *ends;

    /* Of the rows that were found. These may also be true because of later text. */
    bool has_quotes, has_doubled_quotes, has_crs;
} trm_row_block;

static inline bool trm_row_block_reads(trm_dialect dialect)
{
    return !strchr(" \"\r\n", dialect.separator);
}

/* Returns how many regular rows the text begins with, up to `rows`. TRM_PAD_BYTES after it must be readable.
 */
size_t trm_row_block_find(trm_row_block *self, const char *text, size_t len, size_t rows);

static inline trm_string trm_cell_unquoted(trm_string cell)
{
    size_t quote = *cell.data == '"';
    return (trm_string){cell.data + quote, cell.len - 2 * quote};
}

/* Gets a column of the rows that were found in `text`. Quotes within a cell stay doubled. */
static inline void trm_row_block_cells(const trm_row_block block, trm_string *cells, const char *text,
                                       size_t rows, size_t column)
{
    const int32_t *ends = block.ends + column;
#pragma GCC unroll 4
    for (size_t i = 0; i < rows; i++, ends += block.width) {
        ptrdiff_t begin = (ptrdiff_t)ends[0] + 1;
        cells[i] = (trm_string){text + begin, (size_t)(ends[1] - begin)};
    }
    for (size_t i = 0; block.has_crs && column + 1 == block.width && i < rows; i++)
        cells[i].len -= *(cells[i].data + cells[i].len - 1) == '\r';
    for (size_t i = 0; block.has_quotes && i < rows; i++)
        cells[i] = trm_cell_unquoted(cells[i]);
}

/* `copy` has room for the cell. */
static inline trm_string trm_cell_undouble(char *copy, trm_string cell)
{
    char *to = copy;
    for (const char *at = cell.data; at < cell.data + cell.len; at += 1 + (*at == '"'))
        *to++ = *at;
    return (trm_string){copy, (size_t)(to - copy)};
}

#endif
