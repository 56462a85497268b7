/* The slices of one executor in a trace, which must not overlap. Attempts are reported when their output is
 * synced, so they arrive only roughly in order. */
#ifndef TRM_INSPECT_TRACE_LANE_H
#define TRM_INSPECT_TRACE_LANE_H

#include "runtime/base/array.h"
#include "runtime/base/status.h"

#define TRM_LANE_RECENT_MAX 1024u /* slices that may overtake another */

typedef struct trm_lane_slice {
    uint64_t from_ms, to_ms;
    uint64_t attempt; /* the same in two reports of one attempt; 0: it is never reported twice */
} trm_lane_slice;

/* Zero it to begin. */
typedef struct trm_trace_lane {
    TRM_VEC(trm_lane_slice) recent; /* a ring */
    uint64_t count;
    uint64_t forgotten_ms, end_ms; /* the latest end of those that have left the ring, and of all */
} trm_trace_lane;

/* Adds a slice, and shortens it if the clock was set back. TRM_AGAIN: its time is taken, or another leader
 * has reported the same attempt. TRM_ENOMEM. */
trm_status trm_trace_lane_add(trm_trace_lane *self, trm_lane_slice *slice);
void trm_trace_lane_close(trm_trace_lane *self);

#endif
