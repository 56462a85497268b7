/* Four functions of trm_file_format, for a file from array_file_open(). A piece is a box of whole chunks,
 * which is read at once. A batch is a run of its records, which is converted while it fits the cache. */
#ifndef TRM_FORMATS_PIECES_H
#define TRM_FORMATS_PIECES_H

#include "array_file.h"

const char *pieces_choose(void *context, const trm_choice *choice, trm_batch *schema, uint64_t *count);
const char *pieces_read(void *context, uint64_t piece, bool begin, trm_batch *batch);
const char *pieces_bounds(void *context, uint64_t piece, size_t column, trm_batch *bounds);
void pieces_close(void *context);

#endif
