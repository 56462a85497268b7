/* join without a shuffle. One executor per host reads all of right into a table that all map, and the maps of
 * left write the output in the order of their input. The maps of right only check and count its rows. */
#ifndef TRM_KERNELS_JOIN_LOOKUP_H
#define TRM_KERNELS_JOIN_LOOKUP_H

#include "join_pairs.h"

/* Makes the job map-only, with its own totals. The job's setup must fill `layout`, which this borrows. The
 * other two choose the lines of left that are written. */
void join_lookup_configure(trm_job *job, const join_layout *layout, bool writes_matched,
                           bool writes_unmatched);

#endif
