/* Conditions on longitudes, which wrap around: -10 is the 350 of a grid from 0 to 360. The comparisons are
 * prepared, and a bit of `chosen` stands for each that applies to the column. */
#ifndef TRM_WORKERS_INPUT_LONGITUDES_H
#define TRM_WORKERS_INPUT_LONGITUDES_H

#include "workers/input/filter/comparison.h"

bool trm_holds_longitudes(const trm_column *column);
/* Whether a constant lies outside these longitudes, which are a whole axis, but reaches them by a turn. */
bool trm_longitudes_wrap(const trm_comparison *tests, uint32_t chosen, const double *at, uint64_t count);
/* Whether the conditions limit both the west and the east. */
bool trm_longitudes_are_boxed(const trm_comparison *tests, uint32_t chosen);
/* TRM_ETEXT: the western limit is above the eastern one, which some tools wrap and others do not. */
trm_status trm_longitudes_check(const trm_comparison *tests, uint32_t chosen, trm_err *err);
/* Clears `keep` for the longitudes that match at no turn. A single limit reaches to the end of its own
 * convention: to 180 or -180 if it is negative, and else to 360 or 0. */
void trm_longitudes_apply(const trm_comparison *tests, uint32_t chosen, bool *keep, const trm_column *column,
                          size_t rows);

#endif
