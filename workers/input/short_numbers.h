/* Reads short decimal numbers four at a time. */
#ifndef TRM_WORKERS_INPUT_SHORT_NUMBERS_H
#define TRM_WORKERS_INPUT_SHORT_NUMBERS_H

#include "jobs/trireme.h"

#define TRM_SHORT_NUMBERS_STEP 4u

/* Sets values in units of 10^-scale, and returns for how many of the first rows. It stops up to a step before
 * the end, or before a text that is -0 or not like -123.45, with at most 8 bytes up to and including the
 * point and at most `scale` after it. It reads none if `scale` exceeds 7, so values are below 2^53.
 *
 * Needs TRM_VECTORS_AVX2, and TRM_PAD_BYTES of readable memory after each text. */
size_t trm_short_numbers_read(int64_t *values, const trm_string *text, size_t rows, unsigned scale);

#endif
