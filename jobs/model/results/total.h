/* Exact sums of doubles, for trm_add().
 *
 * A total is a whole number of 2176 bits in units of 2^-1074, the smallest double (a Kulisch accumulator).
 * Adding is exact, so the order of tasks does not matter, and equal totals have equal bytes. It is rounded
 * once, when somebody reads it. 2^63 doubles of any size fit.
 *
 * The encoding is sparse: varint count of non-zero totals, then for each, in ascending order, varint index
 * delta (at least 1; the first is relative to -1) · u8 first word · u8 words (at least 1) · the words.
 * Words below the first are 0, and words above the last are its sign extension. The encoding uses as few
 * words as possible. */
#ifndef TRM_JOBS_MODEL_RESULTS_TOTAL_H
#define TRM_JOBS_MODEL_RESULTS_TOTAL_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"

#define TRM_TOTAL_WORDS 34u
#define TRM_TOTAL_TEXT_BYTES 40u
#define TRM_TOTALS_BYTES_MAX (3u + TRM_TOTALS_MAX * (4u + 8u * TRM_TOTAL_WORDS)) /* of an encoded list */

typedef struct trm_exact_total {
    uint64_t word[TRM_TOTAL_WORDS]; /* the lowest first; two's complement; a zeroed total is 0 */
} trm_exact_total;

/* `amount` must be finite. */
void trm_total_add(trm_exact_total *self, double amount);
void trm_total_merge(trm_exact_total *self, const trm_exact_total *other);
void trm_total_subtract(trm_exact_total *self, const trm_exact_total *other);
bool trm_total_is_zero(const trm_exact_total *self);
/* Rounds to the nearest double, ties to even. Returns an infinity on overflow. */
double trm_total_round(const trm_exact_total *self);
/* In decimal: all digits of a whole number that fits 64 bits, else the fewest that read back as the rounded
 * double. */
void trm_total_text(const trm_exact_total *self, char out[TRM_TOTAL_TEXT_BYTES]);

void trm_totals_encode(const trm_exact_total *totals, uint32_t count, trm_writer *out);
/* Adds a list to `totals`; with `totals` NULL only checks it. Marks `in` failed on anything that encode does
 * not write. */
void trm_totals_decode(trm_exact_total *totals, uint32_t count, trm_reader *in);

#endif
