/* Decodes Snappy, the usual codec of Parquet. Pages of numbers consist of elements of a few bytes, for each
 * of which a shared libsnappy makes several calls; with it, decompression takes most of the time of reading.
 *
 * A block is its decoded length as a varint, then elements. The low two bits of an element's first byte say
 * whether it is a literal, or a copy of earlier output with an offset of 1, 2 or 4 more bytes. */
#ifndef TRM_SNAPPY_BLOCK_H
#define TRM_SNAPPY_BLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Returns the decoded length, or -1 if no block of `len` bytes can begin like this one. */
int64_t trm_snappy_length(const uint8_t *block, size_t len);

/* Returns false unless the block is valid and decodes to exactly `out_len` bytes. Needs no padding. */
bool trm_snappy_decode(uint8_t *out, size_t out_len, const uint8_t *block, size_t len);

#ifdef __cplusplus
}
#endif

#endif
