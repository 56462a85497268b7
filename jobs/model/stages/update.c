/* See update.h. */
#include "jobs/model/stages/update.h"

#include <string.h>

static uint32_t end_of(uint32_t first, uint32_t count, uint32_t most)
{
    return count - first < most ? count : first + most;
}

void trm_update_encode(const trm_stages *stages, const trm_calls *calls, trm_update_mark *sent,
                       trm_writer *out)
{
    trm_update_mark to = {.stages = end_of(sent->stages, stages->count, TRM_UPDATE_STAGES_MAX),
                          .calls = end_of(sent->calls, calls->count, TRM_UPDATE_CALLS_MAX),
                          .answers = sent->answers};
    uint32_t answers_end = end_of(sent->answers, calls->answers, TRM_UPDATE_CALLS_MAX);
    while (to.answers < answers_end && calls->answered[to.answers] < to.calls)
        to.answers++;
    size_t values_len = trm_values_next_len(&calls->values, sent->values);
    to.values = sent->values + values_len;
    to.is_whole = trm_update_mark_equals(to, trm_update_mark_of(stages, calls));
    trm_put_varint(out, sent->stages);
    trm_put_varint(out, sent->calls);
    trm_put_varint(out, sent->answers);
    trm_put_varint(out, sent->values);
    trm_stages_encode_range(stages, sent->stages, to.stages, out);
    trm_put_varint(out, to.calls - sent->calls);
    for (uint32_t i = sent->calls; i < to.calls; i++)
        trm_call_encode(&calls->at[i], false, out);
    trm_put_varint(out, to.answers - sent->answers);
    for (uint32_t i = sent->answers; i < to.answers; i++) {
        const trm_call *call = &calls->at[calls->answered[i]];
        trm_put_varint(out, calls->answered[i]);
        if (call->totals_count)
            trm_put_bytes(out, &calls->total[call->answer], call->totals_count * sizeof(double));
    }
    trm_put_blob(out, values_len ? calls->values.entries.data + sent->values : NULL, values_len);
    trm_put_u8(out, to.is_whole);
    *sent = to;
}

static trm_status decode_calls(trm_calls *calls, uint32_t *at, trm_reader *in)
{
    uint32_t end = *at + (uint32_t)trm_get_varint_max(in, TRM_UPDATE_CALLS_MAX);
    trm_status status = TRM_OK;
    for (; *at < end && status == TRM_OK; ++*at) {
        trm_call call;
        trm_call_decode(&call, in);
        if (!trm_reader_ok(in) || call.is_done || *at >= TRM_CALLS_MAX)
            return TRM_ECORRUPT;
        if (*at == calls->count)
            status = trm_calls_add(calls, &call);
    }
    return status;
}

static trm_status decode_answers(trm_calls *calls, uint32_t *at, trm_reader *in)
{
    uint32_t end = *at + (uint32_t)trm_get_varint_max(in, TRM_UPDATE_CALLS_MAX);
    trm_status status = TRM_OK;
    for (; *at < end && status == TRM_OK; ++*at) {
        double total[TRM_TOTALS_MAX];
        uint64_t call = trm_get_varint(in);
        if (!trm_reader_ok(in) || call >= calls->count)
            return TRM_ECORRUPT;
        size_t len = calls->at[call].totals_count * sizeof total[0];
        const uint8_t *bytes = trm_get_bytes(in, len);
        if (!trm_reader_ok(in))
            return TRM_ECORRUPT;
        if (len)
            memcpy(total, bytes, len);
        if (!calls->at[call].is_done)
            status = trm_calls_answer(calls, (uint32_t)call, total);
    }
    return status;
}

trm_status trm_update_decode(trm_stages *stages, trm_calls *calls, trm_update_mark *received, trm_reader *in)
{
    uint32_t stages_before = stages->count, calls_before = calls->count, answers_before = calls->answers;
    trm_update_mark at = {.stages = (uint32_t)trm_get_varint_max(in, TRM_STAGES_MAX)};
    at.calls = (uint32_t)trm_get_varint_max(in, TRM_CALLS_MAX);
    at.answers = (uint32_t)trm_get_varint_max(in, TRM_CALLS_MAX);
    at.values = trm_get_varint(in);
    bool follows = trm_update_mark_equals(at, *received);
    if (!trm_reader_ok(in))
        return TRM_ECORRUPT;
    if (!follows && (at.stages || at.calls || at.answers || at.values))
        return TRM_AGAIN;
    trm_status status = trm_stages_decode_range(stages, &at.stages, in);
    if (status == TRM_OK)
        status = decode_calls(calls, &at.calls, in);
    if (status == TRM_OK)
        status = decode_answers(calls, &at.answers, in);
    size_t values_len = 0;
    const uint8_t *values = trm_get_blob(in, TRM_NEW_VALUES_BYTES_MAX, &values_len);
    at.is_whole = trm_get_varint_max(in, 1);
    if (status == TRM_OK && (!trm_reader_done(in) || !at.stages))
        status = TRM_ECORRUPT;
    if (status == TRM_OK && at.is_whole && at.stages < stages->count)
        status = TRM_EJOB;
    size_t known = calls->values.entries.len - at.values;
    if (status == TRM_OK && values_len > known)
        status = trm_values_append(&calls->values, values + known, values_len - known);
    at.values += values_len;
    if (status == TRM_OK) {
        *received = at;
        return TRM_OK;
    }
    trm_stages_truncate(stages, stages_before);
    trm_calls_truncate(calls, calls_before, answers_before);
    trm_reader_fail(in);
    return status;
}
