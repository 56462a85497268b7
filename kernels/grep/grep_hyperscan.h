/* Searches with Hyperscan or Vectorscan. Loading the library takes milliseconds, so the kernel does not link
 * it, and a host may lack it. */
#ifndef TRM_KERNELS_GREP_HYPERSCAN_H
#define TRM_KERNELS_GREP_HYPERSCAN_H

#include "grep_translate.h"

typedef struct grep_hyperscan grep_hyperscan;

/* Returns NULL if the build or the host lacks the library, or if the library refuses the expressions. */
grep_hyperscan *grep_hyperscan_create(const grep_translation *translation);
void grep_hyperscan_destroy(grep_hyperscan *self); /* NULL is allowed */

/* Sets *matches for a line without its newline. Returns false if the search failed. */
bool grep_hyperscan_line(grep_hyperscan *self, bool *matches, const char *line, size_t len);

/* Writes a bit for each offset from 0 to `len`: whether a match ends there. Returns false if the search
 * failed, or if matches are so dense that going line by line is faster. */
bool grep_hyperscan_block(grep_hyperscan *self, uint64_t *ends, const char *lines, size_t len);

#endif
