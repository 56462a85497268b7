/* See transfer.h. */
#include "jobs/protocol/transfer.h"

#include "jobs/model/stages/stage.h"

void trm_transfer_encode(const trm_transfer *self, trm_writer *out)
{
    trm_put_varint(out, self->stage);
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->restores);
    trm_put_varint(out, self->place.bundle);
    trm_put_varint(out, self->place.offset);
    trm_put_varint(out, self->place.bytes);
}

void trm_transfer_decode(trm_transfer *self, trm_reader *in)
{
    self->stage = (uint32_t)trm_get_varint_max(in, TRM_STAGES_MAX - 1);
    self->task = (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - 1);
    self->attempt = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    self->restores = trm_get_varint_max(in, 1);
    self->place.bundle = trm_get_varint(in);
    self->place.offset = trm_get_varint_max(in, INT64_MAX);
    self->place.bytes = (uint32_t)trm_get_varint_max(in, TRM_BUNDLED_BYTES_MAX);
}

void trm_transferred_encode(const trm_transferred *self, trm_writer *out)
{
    trm_transfer_encode(&self->of, out);
    trm_put_varint(out, self->status);
    trm_put_string(out, self->why.text);
    trm_put_blob(out, self->run, self->run_len);
}

void trm_transferred_decode(trm_transferred *self, trm_reader *in)
{
    trm_transfer_decode(&self->of, in);
    uint32_t status = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    if (!trm_status_valid(status))
        trm_reader_fail(in);
    self->status = (trm_status)status;
    trm_get_string(in, self->why.text, sizeof self->why.text);
    self->run = trm_get_blob(in, TRM_BUNDLED_BYTES_MAX, &self->run_len);
}
