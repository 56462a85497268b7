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

#endif
