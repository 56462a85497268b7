#include "jobs/model/calls.h"

#include <stdlib.h>

void trm_calls_close(trm_calls *self)
{
    free(self->at);
    free(self->total);
    *self = (trm_calls){0};
}

static bool has_room(void **items, uint32_t *room, uint32_t count, size_t item_bytes)
{
    if (count <= *room)
        return true;
    uint32_t more = 2 * count < 16 ? 16 : 2 * count;
    void *grown = realloc(*items, more * item_bytes);
    if (!grown)
        return false;
    *items = grown;
    *room = more;
    return true;
}

trm_status trm_calls_add(trm_calls *self, const trm_call *call)
{
    if (self->count == TRM_CALLS_MAX)
        return TRM_EJOB;
    if (!has_room((void **)&self->at, &self->room, self->count + 1, sizeof *self->at))
        return TRM_ENOMEM;
    self->at[self->count] = *call;
    self->at[self->count++].is_done = false;
    return TRM_OK;
}

trm_status trm_calls_answer(trm_calls *self, uint32_t call, const double *total)
{
    trm_call *at = &self->at[call];
    if (!has_room((void **)&self->total, &self->totals_room, self->totals_count + at->totals_count,
                  sizeof *self->total))
        return TRM_ENOMEM;
    at->is_done = true;
    at->answer = self->totals_count;
    for (uint32_t i = 0; i < at->totals_count; i++)
        self->total[self->totals_count++] = total[i];
    return TRM_OK;
}

bool trm_call_same(const trm_call *a, const trm_call *b)
{
    bool same = a->job == b->job && a->params_count == b->params_count;
    for (uint32_t i = 0; same && i < a->params_count; i++)
        same = a->param[i] == b->param[i] && a->value[i] == b->value[i];
    return same;
}

/* ---- Encoding ------------------------------------------------------------------------------- */

void trm_calls_encode_from(const trm_calls *self, uint32_t first, trm_writer *out)
{
    trm_put_varint(out, self->count - first);
    for (uint32_t i = first; i < self->count; i++) {
        const trm_call *at = &self->at[i];
        trm_put_u8(out, at->job);
        trm_put_u8(out, at->totals);
        trm_put_u8(out, at->totals_count);
        trm_put_u8(out, (uint8_t)(2 * at->params_count + at->is_done));
        for (uint32_t param = 0; param < at->params_count; param++) {
            trm_put_u8(out, at->param[param]);
            trm_put_u64(out, at->value[param]);
        }
        if (at->is_done)
            trm_put_bytes(out, &self->total[at->answer], at->totals_count * sizeof(double));
    }
}

static void decode_one(trm_calls *self, trm_reader *in)
{
    trm_call call = {.job = trm_get_u8(in)};
    double total[TRM_TOTALS_MAX];
    call.totals = trm_get_u8(in);
    call.totals_count = trm_get_u8(in);
    uint8_t flags = trm_get_u8(in);
    call.params_count = flags / 2;
    if (call.job >= TRM_JOBS_MAX || call.totals + call.totals_count > (int)TRM_TOTALS_MAX ||
        call.params_count > TRM_CALL_PARAMS_MAX)
        trm_reader_fail(in);
    for (uint32_t i = 0; i < call.params_count && trm_reader_ok(in); i++) {
        call.param[i] = trm_get_u8(in);
        call.value[i] = trm_get_u64(in);
        if (i && call.param[i] <= call.param[i - 1])
            trm_reader_fail(in);
    }
    if (!trm_reader_ok(in) || trm_calls_add(self, &call) != TRM_OK) {
        trm_reader_fail(in);
        return;
    }
    const uint8_t *bytes = flags & 1 ? trm_get_bytes(in, call.totals_count * sizeof total[0]) : NULL;
    if (bytes)
        memcpy(total, bytes, call.totals_count * sizeof total[0]);
    if (flags & 1 && (!bytes || trm_calls_answer(self, self->count - 1, total) != TRM_OK))
        trm_reader_fail(in);
}

void trm_calls_decode_more(trm_calls *self, trm_reader *in)
{
    uint32_t before = self->count, totals = self->totals_count;
    uint32_t more = (uint32_t)trm_get_varint_max(in, TRM_CALLS_MAX - before);
    for (uint32_t i = 0; i < more && trm_reader_ok(in); i++)
        decode_one(self, in);
    if (trm_reader_ok(in))
        return;
    self->count = before;
    self->totals_count = totals;
}
