#include "config.h" /* system extensions, before any header of the system */

#include "inspect/export/trace_lane.h"

#include "runtime/base/min_max.h"

static bool is_free(const trm_trace_lane *self, trm_lane_slice slice)
{
    TRM_FOR_EACH (earlier, &self->recent)
        if (slice.from_ms < earlier->to_ms && earlier->from_ms < slice.to_ms)
            return false;
    return slice.from_ms >= self->forgotten_ms;
}

static bool is_repeated(const trm_trace_lane *self, trm_lane_slice slice)
{
    if (!slice.attempt || slice.to_ms > self->end_ms)
        return false;
    TRM_FOR_EACH (earlier, &self->recent)
        if (earlier->attempt == slice.attempt && earlier->to_ms == slice.to_ms)
            return true;
    return false;
}

trm_status trm_trace_lane_add(trm_trace_lane *self, trm_lane_slice *slice)
{
    slice->to_ms = trm_larger(slice->to_ms, slice->from_ms);
    if (is_repeated(self, *slice))
        return TRM_AGAIN;
    bool fills_gap = slice->to_ms <= self->end_ms && is_free(self, *slice);
    if (!fills_gap && slice->to_ms < self->end_ms)
        return TRM_AGAIN;
    if (!fills_gap)
        slice->from_ms = trm_larger(slice->from_ms, self->end_ms);
    if (self->count < TRM_LANE_RECENT_MAX) {
        TRM_PUSH(&self->recent, *slice);
    } else {
        trm_lane_slice *oldest = self->recent.at + self->count % TRM_LANE_RECENT_MAX;
        self->forgotten_ms = trm_larger(self->forgotten_ms, oldest->to_ms);
        *oldest = *slice;
    }
    if (self->recent.failed)
        return TRM_ENOMEM;
    self->count++;
    self->end_ms = trm_larger(self->end_ms, slice->to_ms);
    return TRM_OK;
}

void trm_trace_lane_close(trm_trace_lane *self)
{
    TRM_VEC_CLOSE(&self->recent);
}
