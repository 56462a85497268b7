/* Columns that a file stores as decimals. Their aggregates count whole units of 10^-places, so no digit is
 * lost. Extremes do so only for an output with types: in text they are numbers like any other. */
#ifndef TRM_KERNELS_GROUP_DECIMALS_H
#define TRM_KERNELS_GROUP_DECIMALS_H

#include "group_table.h"

#include <stdckdint.h>

#define PLACES_MIN 6u /* those of SCALE */
#define PLACES_MAX 30u
#define NO_DECIMAL UINT32_MAX

/* Returns a column's digits after the point, or NO_DECIMAL. */
uint32_t decimal_scale_of(const trm_column *column);
/* Adds a slice of any column to an aggregate that has `places`. Returns how many values were missing. */
size_t decimals_add(trm_task *task, const aggregate *to, const slice *rows, const trm_column *column);
/* Its digits do not depend on places that the sum does not use. */
double decimal_mean(total all, double count, uint32_t places);
/* Writes so many units without trailing zeros, and returns the length. */
size_t decimal_write(char out[SUM_BYTES], wide units, uint32_t places);

static inline wide power_of_ten(uint32_t exponent)
{
    wide power = 1;
    while (exponent-- > 0)
        power *= 10;
    return power;
}

/* As fold_total, for any aggregate's `places`. Whole numbers that would overflow go on as a double. */
static inline void fold_units(total *all, const total *more, uint32_t places)
{
    wide sum;
    if (ckd_add(&sum, all->millionths, more->millionths)) {
        wide unit = power_of_ten(places ? places : PLACES_MIN);
        wide whole = all->millionths / unit + more->millionths / unit;
        all->others += (double)whole;
        sum = all->millionths % unit + more->millionths % unit;
    }
    all->millionths = sum;
    all->others += more->others;
}

#endif
