/* What gzip, bgzip, zstd, xz and bzip2 would make of some bytes: one member, or some blocks, with a checksum.
 */
#ifndef TRM_TESTS_PACK_H
#define TRM_TESTS_PACK_H

#include "jobs/plan/input_file.h"

#define TRM_TEST_BLOCK_BYTES 5u /* what a block of BGZF holds */

/* The bytes written; asserts that there is room. 0: this build does not read the format. */
size_t trm_test_pack(trm_compression format, const void *bytes, size_t len, void *out, size_t room);

#endif
