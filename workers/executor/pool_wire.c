/* See pool_wire.h. */
#include "workers/executor/pool_wire.h"

#include <assert.h>

_Static_assert(TRM_LAST_WORDS_BYTES + TRM_ERR_TEXT_BYTES < TRM_TEXT_BYTES_MAX, "both fit into a report");
_Static_assert(TRM_UPDATE_BYTES_MAX + TRM_POOL_NEAR_MAX * 10 + TRM_STORE_PATH_BYTES + 64 <
                   TRM_POOL_DATAGRAM_BYTES_MAX,
               "the largest update fits into a datagram");
_Static_assert(TRM_POOL_QUEUE_MAX *TRM_ORDER_BYTES_MAX + 16 < TRM_POOL_DATAGRAM_BYTES_MAX,
               "a full queue fits into a datagram");

static trm_status get_status(trm_reader *in)
{
    uint64_t value = trm_get_varint(in);
    if (value <= UINT32_MAX && trm_status_valid((uint32_t)value))
        return (trm_status)value;
    trm_reader_fail(in);
    return TRM_ECORRUPT;
}

void trm_pool_setup_encode(const trm_pool_setup_msg *self, trm_update_mark *sent, trm_writer *out)
{
    trm_put_u8(out, TRM_POOL_KIND_SETUP);
    trm_put_u32(out, self->plan_crc);
    trm_put_u32(out, self->rules);
    trm_put_u32(out, self->split_points_crc);
    trm_put_u64(out, self->epoch);
    trm_put_u64(out, self->mark);
    trm_put_varint(out, self->hosts);
    trm_put_varint(out, self->ranks);
    trm_put_varint(out, self->near_count);
    for (uint32_t i = 0; i < self->near_count; i++) {
        trm_put_varint(out, self->near[i].first);
        trm_put_varint(out, self->near[i].end);
    }
    trm_put_string(out, self->host_store);
    trm_update_encode(&self->stages, &self->calls, sent, out);
}

static void decode_place(trm_pool_setup_msg *self, trm_reader *in)
{
    self->plan_crc = trm_get_u32(in);
    self->rules = trm_get_u32(in);
    self->split_points_crc = trm_get_u32(in);
    self->epoch = trm_get_u64(in);
    self->mark = trm_get_u64(in);
    self->hosts = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX);
    self->ranks = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX);
    self->near_count = (uint32_t)trm_get_varint_max(in, TRM_POOL_NEAR_MAX);
    for (uint32_t i = 0, before = 0; i < self->near_count; i++) {
        trm_pool_ranks *range = &self->near[i];
        range->first = (uint32_t)trm_get_varint_max(in, self->ranks);
        range->end = (uint32_t)trm_get_varint_max(in, self->ranks);
        if (range->first >= range->end || (i && range->first <= before))
            trm_reader_fail(in);
        before = range->end;
    }
    trm_get_string(in, self->host_store, sizeof self->host_store);
}

trm_status trm_pool_setup_decode(trm_pool_setup_msg *self, trm_reader *in)
{
    trm_pool_setup_msg found;
    decode_place(&found, in);
    trm_status status = trm_update_decode(&self->stages, &self->calls, &self->received, in);
    found.stages = self->stages;
    found.calls = self->calls;
    found.received = self->received;
    if (status == TRM_OK)
        *self = found;
    return status;
}

void trm_pool_orders_encode(uint64_t generation, const trm_order *orders, unsigned count, trm_writer *out)
{
    assert(count <= TRM_POOL_QUEUE_MAX);
    trm_put_u8(out, TRM_POOL_KIND_ORDERS);
    trm_put_u64(out, generation);
    trm_put_varint(out, count);
    for (unsigned i = 0; i < count; i++)
        trm_order_encode(&orders[i], out);
}

void trm_pool_orders_decode(uint64_t *generation, trm_order *orders, unsigned max, unsigned *count,
                            trm_reader *in)
{
    *generation = trm_get_u64(in);
    unsigned want = (unsigned)trm_get_varint_max(in, max);
    for (unsigned i = 0; i < want; i++)
        trm_order_decode(&orders[i], in);
    *count = trm_reader_done(in) ? want : 0;
}

void trm_pool_ready_encode(const trm_pool_ready *self, trm_writer *out)
{
    trm_put_u8(out, TRM_POOL_KIND_READY);
    trm_put_u64(out, self->generation);
    trm_put_varint(out, self->status);
    trm_put_string(out, self->err.text);
    trm_put_u8(out, self->awaits_model);
    if (self->status == TRM_OK)
        trm_metadata_encode(&self->metadata, out);
}

void trm_pool_ready_decode(trm_pool_ready *self, trm_reader *in)
{
    self->generation = trm_get_u64(in);
    self->status = get_status(in);
    trm_get_string(in, self->err.text, sizeof self->err.text);
    self->awaits_model = trm_get_varint_max(in, 1);
    if (self->status == TRM_OK)
        trm_metadata_decode(&self->metadata, in);
}

void trm_pool_report_encode(uint64_t generation, const trm_report *report, trm_writer *out)
{
    trm_put_u8(out, TRM_POOL_KIND_REPORT);
    trm_put_u64(out, generation);
    trm_report_encode(report, out);
}

void trm_pool_report_decode(uint64_t *generation, trm_report *report, trm_reader *in)
{
    *generation = trm_get_u64(in);
    trm_report_decode(report, in);
}

void trm_pool_died_encode(const trm_pool_died *self, trm_writer *out)
{
    trm_put_u8(out, TRM_POOL_KIND_DIED);
    trm_put_varint(out, self->executor);
    trm_put_u64(out, self->generation);
    trm_put_varint(out, self->status);
    trm_put_string(out, self->err.text);
    trm_put_string(out, self->words);
}

void trm_pool_died_decode(trm_pool_died *self, trm_reader *in)
{
    self->executor = (uint32_t)trm_get_varint_max(in, TRM_EXECUTORS_MAX);
    self->generation = trm_get_u64(in);
    self->status = get_status(in);
    trm_get_string(in, self->err.text, sizeof self->err.text);
    trm_get_string(in, self->words, sizeof self->words);
}

void trm_pool_command_encode(const trm_pool_command *self, trm_writer *out)
{
    trm_put_u8(out, (uint8_t)self->kind);
    trm_put_varint(out, self->executor);
    trm_put_u64(out, self->number);
    trm_put_string(out, self->text);
}

void trm_pool_command_decode(trm_pool_command *self, trm_pool_kind kind, trm_reader *in)
{
    self->kind = kind;
    self->executor = (uint32_t)trm_get_varint_max(in, TRM_EXECUTORS_MAX);
    self->number = trm_get_u64(in);
    trm_get_string(in, self->text, sizeof self->text);
}
