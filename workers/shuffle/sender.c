#include "workers/shuffle/sender.h"

#include <assert.h>
#include <string.h>

trm_writer *trm_sender_begin(trm_sender *self, trm_wire_type type)
{
    trm_wire_header header = {.type = (uint8_t)type, .epoch = self->epoch, .term = self->term};
    trm_wire_begin(&self->frame, &header);
    return &self->frame;
}

trm_status trm_sender_send(trm_sender *self, uint32_t to)
{
    trm_wire_seal(&self->frame);
    if (!trm_writer_ok(&self->frame))
        return TRM_ENOMEM;
    return self->transport->ops->send(self->transport, to, self->frame.data, self->frame.len);
}

trm_status trm_sender_send_packet(trm_sender *self, uint32_t to, trm_packet **packet, size_t len)
{
    const trm_transport_ops *ops = self->transport->ops;
    if (!trm_writer_ok(&self->frame))
        return TRM_ENOMEM;
    assert(self->frame.len <= TRM_BLOCK_HEAD_BYTES);
    size_t at = TRM_BLOCK_HEAD_BYTES - self->frame.len, frame_len = self->frame.len + len;
    uint8_t *frame = memcpy(trm_packet_payload(*packet) + at, self->frame.data, self->frame.len);
    trm_wire_seal_bytes(frame, frame_len);
    return ops->send_packet ? ops->send_packet(self->transport, to, packet, at, frame_len)
                            : ops->send(self->transport, to, frame, frame_len);
}

trm_status trm_sender_send_attached(trm_sender *self, uint32_t to, const trm_attachment *attachment)
{
    trm_wire_seal(&self->frame);
    if (trm_writer_ok(&self->frame))
        return self->transport->ops->attachments->send(self->transport, to, self->frame.data, self->frame.len,
                                                       attachment);
    trm_attachment_release(attachment, 0);
    return TRM_ENOMEM;
}

void trm_sender_close(trm_sender *self)
{
    trm_writer_close(&self->frame);
}
