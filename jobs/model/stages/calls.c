#include "jobs/model/stages/calls.h"

#include "runtime/base/array.h"

#include <stdlib.h>

#define HAS_SHARED 0x80u /* in the flags of an encoded call */

void trm_calls_close(trm_calls *self)
{
    free(self->at);
    free(self->total);
    free(self->answered);
    trm_values_close(&self->values);
    *self = (trm_calls){0};
}

bool trm_calls_reserve(trm_calls *self, uint32_t more)
{
    return TRM_RESERVE(self->at, self->room, self->count + more);
}

void trm_calls_truncate(trm_calls *self, uint32_t count, uint32_t answers)
{
    while (self->answers > answers) {
        trm_call *call = &self->at[self->answered[--self->answers]];
        call->is_done = false;
        self->totals_count = call->answer;
    }
    self->count = count;
}

trm_status trm_calls_add(trm_calls *self, const trm_call *call)
{
    if (self->count == TRM_CALLS_MAX)
        return TRM_EJOB;
    if (!trm_calls_reserve(self, 1))
        return TRM_ENOMEM;
    self->at[self->count] = *call;
    self->at[self->count++].is_done = false;
    return TRM_OK;
}

trm_status trm_calls_answer(trm_calls *self, uint32_t call, const double *total)
{
    trm_call *at = &self->at[call];
    if (!TRM_RESERVE(self->total, self->totals_room, self->totals_count + at->totals_count) ||
        !TRM_RESERVE(self->answered, self->answers_room, self->answers + 1))
        return TRM_ENOMEM;
    self->answered[self->answers++] = call;
    at->is_done = true;
    at->answer = self->totals_count;
    for (uint32_t i = 0; i < at->totals_count; i++)
        self->total[self->totals_count++] = total[i];
    return TRM_OK;
}

bool trm_call_same(const trm_call *a, const trm_call *b)
{
    bool same = a->job == b->job && a->shared == b->shared && a->params_count == b->params_count;
    for (uint32_t i = 0; same && i < a->params_count; i++)
        same = a->param[i] == b->param[i] && a->value[i] == b->value[i];
    return same;
}

/* ---- Encoding ------------------------------------------------------------------------------- */

void trm_call_encode(const trm_call *self, bool has_results, trm_writer *out)
{
    trm_put_u8(out, self->job);
    trm_put_u8(out, self->totals);
    trm_put_u8(out, self->totals_count);
    trm_put_u8(out, (uint8_t)(2 * self->params_count + has_results + (self->shared ? HAS_SHARED : 0)));
    if (self->shared)
        trm_put_u64(out, self->shared);
    for (uint32_t param = 0; param < self->params_count; param++) {
        trm_put_u8(out, self->param[param]);
        trm_put_u64(out, self->value[param]);
    }
}

void trm_calls_encode_from(const trm_calls *self, uint32_t first, trm_writer *out)
{
    trm_put_varint(out, self->count - first);
    for (uint32_t i = first; i < self->count; i++) {
        const trm_call *at = &self->at[i];
        trm_call_encode(at, at->is_done, out);
        if (at->is_done)
            trm_put_bytes(out, &self->total[at->answer], at->totals_count * sizeof(double));
    }
}

void trm_call_decode(trm_call *self, trm_reader *in)
{
    *self = (trm_call){.job = trm_get_u8(in)};
    self->totals = trm_get_u8(in);
    self->totals_count = trm_get_u8(in);
    uint8_t flags = trm_get_u8(in);
    self->params_count = flags % HAS_SHARED / 2;
    if (flags & HAS_SHARED)
        self->shared = trm_get_u64(in);
    if (flags & HAS_SHARED && !self->shared)
        trm_reader_fail(in);
    self->is_done = flags & 1;
    if (self->job >= TRM_JOBS_MAX || self->totals + self->totals_count > (int)TRM_TOTALS_MAX ||
        self->params_count > TRM_CALL_PARAMS_MAX)
        trm_reader_fail(in);
    for (uint32_t i = 0; i < self->params_count && trm_reader_ok(in); i++) {
        self->param[i] = trm_get_u8(in);
        self->value[i] = trm_get_u64(in);
        if (i && self->param[i] <= self->param[i - 1])
            trm_reader_fail(in);
    }
}

static void decode_one(trm_calls *self, trm_reader *in)
{
    trm_call call;
    double total[TRM_TOTALS_MAX];
    trm_call_decode(&call, in);
    if (!trm_reader_ok(in) || trm_calls_add(self, &call) != TRM_OK) {
        trm_reader_fail(in);
        return;
    }
    const uint8_t *bytes = call.is_done ? trm_get_bytes(in, call.totals_count * sizeof total[0]) : NULL;
    if (bytes)
        memcpy(total, bytes, call.totals_count * sizeof total[0]);
    if (call.is_done && (!bytes || trm_calls_answer(self, self->count - 1, total) != TRM_OK))
        trm_reader_fail(in);
}

void trm_calls_decode_more(trm_calls *self, trm_reader *in)
{
    uint32_t before = self->count, answers = self->answers;
    uint32_t more = (uint32_t)trm_get_varint_max(in, TRM_CALLS_MAX - before);
    for (uint32_t i = 0; i < more && trm_reader_ok(in); i++)
        decode_one(self, in);
    if (!trm_reader_ok(in))
        trm_calls_truncate(self, before, answers);
}
