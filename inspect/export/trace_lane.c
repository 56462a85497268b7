#include "config.h" /* system extensions, before any header of the system */

#include "inspect/export/trace_lane.h"

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool is_free(const trm_trace_lane *self, trm_lane_slice slice)
{
    const trm_lane_slice *recent = TRM_ITEMS(&self->recent, trm_lane_slice);
    for (size_t i = 0; i < TRM_ITEMS_COUNT(&self->recent, trm_lane_slice); i++)
        if (slice.from_ms < recent[i].to_ms && recent[i].from_ms < slice.to_ms)
            return false;
    return slice.from_ms >= self->forgotten_ms;
}

static bool is_repeated(const trm_trace_lane *self, trm_lane_slice slice)
{
    if (!slice.attempt || slice.to_ms > self->end_ms)
        return false;
    const trm_lane_slice *recent = TRM_ITEMS(&self->recent, trm_lane_slice);
    for (size_t i = 0; i < TRM_ITEMS_COUNT(&self->recent, trm_lane_slice); i++)
        if (recent[i].attempt == slice.attempt && recent[i].to_ms == slice.to_ms)
            return true;
    return false;
}

trm_status trm_trace_lane_add(trm_trace_lane *self, trm_lane_slice *slice)
{
    slice->to_ms = later(slice->to_ms, slice->from_ms);
    if (is_repeated(self, *slice))
        return TRM_AGAIN;
    bool fills_gap = slice->to_ms <= self->end_ms && is_free(self, *slice);
    if (!fills_gap && slice->to_ms < self->end_ms)
        return TRM_AGAIN;
    if (!fills_gap)
        slice->from_ms = later(slice->from_ms, self->end_ms);
    if (self->count < TRM_LANE_RECENT_MAX) {
        trm_put_bytes(&self->recent, slice, sizeof *slice);
    } else {
        trm_lane_slice *oldest = TRM_ITEMS(&self->recent, trm_lane_slice) + self->count % TRM_LANE_RECENT_MAX;
        self->forgotten_ms = later(self->forgotten_ms, oldest->to_ms);
        *oldest = *slice;
    }
    if (!trm_writer_ok(&self->recent))
        return TRM_ENOMEM;
    self->count++;
    self->end_ms = later(self->end_ms, slice->to_ms);
    return TRM_OK;
}

void trm_trace_lane_close(trm_trace_lane *self)
{
    trm_writer_close(&self->recent);
}
