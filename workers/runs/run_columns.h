/* The codec of blocks whose records all have one length: it stores only the bytes in which they differ.
 *
 *     u64 mask of the positions that vary · the first record · each record's bytes at those positions
 *
 * Rows of numbers lose their lengths, their leading zeros and what sorted keys share: often half of a block,
 * for less time than writing and reading those bytes would take. */
#ifndef TRM_WORKERS_RUN_COLUMNS_H
#define TRM_WORKERS_RUN_COLUMNS_H

#include <stddef.h>
#include <stdint.h>

#define TRM_COLUMNS_SLACK 16u /* bytes after each input and output that may be read or overwritten */

/* Returns the packed length, or 0 if the records have no common length of at most 64 bytes, or need more than
 * `room`. */
size_t trm_columns_pack(const uint8_t *raw, size_t raw_len, size_t records, uint8_t *out, size_t room);
/* False: `packed` is not what trm_columns_pack makes of so many bytes and records. */
bool trm_columns_unpack(const uint8_t *packed, size_t packed_len, size_t records, uint8_t *out,
                        size_t raw_len);

/* For tests: whether to do without the instructions that only some processors have. */
void trm_columns_set_portable(bool portable);

#endif
