/* See loss.h. */
#include "jobs/model/stages/loss.h"

#include <assert.h>

void trm_loss_encode(const trm_loss *self, trm_writer *out)
{
    assert(self->costly && self->ranges <= TRM_LOSS_RANGES_MAX);
    trm_put_u32(out, self->costly);
    trm_put_varint(out, self->shares);
    trm_put_varint(out, self->ranges);
    for (uint32_t i = 0; i < self->ranges; i++) {
        trm_put_varint(out, self->range[i].first);
        trm_put_varint(out, self->range[i].width);
    }
}

void trm_loss_decode(trm_loss *self, trm_reader *in)
{
    *self = (trm_loss){.costly = trm_get_u32(in)};
    self->shares = (uint32_t)trm_get_varint_max(in, TRM_SHARES_MAX);
    self->ranges = (uint32_t)trm_get_varint_max(in, TRM_LOSS_RANGES_MAX);
    if (!self->costly || self->shares < 2 || !self->ranges)
        trm_reader_fail(in);
    for (uint32_t i = 0, end = 0; i < self->ranges; i++) {
        trm_stage_span *range = &self->range[i];
        range->first = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
        range->width = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX - range->first);
        if (range->first < end || !range->width)
            trm_reader_fail(in);
        end = range->first + range->width;
    }
}
