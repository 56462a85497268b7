/* Reads short decimal numbers four at a time. */
#ifndef TRM_WORKERS_INPUT_SHORT_NUMBERS_H
#define TRM_WORKERS_INPUT_SHORT_NUMBERS_H

#include "jobs/trireme.h"

#define TRM_SHORT_NUMBERS_STEP 4u

/* Sets values in units of 10^-scale, and returns for how many of the first rows. It stops up to a step before
 * the end, or before -0 or a text that is not short. With a scale of 0, short is an integer of 16 bytes. With
 * a scale up to 7, it has 8 bytes up to and including its point and `scale` after it, so it is below 2^53.
 *
 * Needs TRM_VECTORS_AVX2, and TRM_PAD_BYTES of readable memory after each text. */
size_t trm_short_numbers_read(int64_t *values, const trm_string *text, size_t rows, unsigned scale);

#endif
