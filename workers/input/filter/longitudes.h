/* Conditions on an axis that often mean something else to the user, as they do in CDO or xarray. */
#ifndef TRM_WORKERS_INPUT_CUT_DOUBTS_H
#define TRM_WORKERS_INPUT_CUT_DOUBTS_H

#include "workers/input/filter/comparison.h"

/* It starts zeroed, and borrows the conditions. */
typedef struct trm_cut_doubts {
    const trm_where *wrapping; /* has a longitude such as -10 for a grid from 0 to 360 */
    const trm_where *midnight; /* has a date alone, and parts its midnight from later steps of that day */
} trm_cut_doubts;

/* The comparison is prepared for this whole axis. */
void trm_cut_doubts_add(trm_cut_doubts *self, const trm_comparison *test, const trm_axis *axis);
void trm_cut_doubts_warn(const trm_cut_doubts *self, trm_task *user);

#endif
