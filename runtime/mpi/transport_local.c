/* The transport of a job's only rank: every message goes to itself, and MPI is never started. */
#include "runtime/mpi/transport.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define QUEUE_BYTES_MAX (8ul << 20)

typedef struct message {
    struct message *next;
    size_t len;
    uint8_t bytes[];
} message;

typedef struct local {
    trm_transport base;
    message *first, *last;
    message *received; /* the caller is reading it */
    size_t queued_bytes;
} local;

static trm_status local_send(trm_transport *base, uint32_t to, const void *bytes, size_t len)
{
    local *self = (local *)base;
    assert(to == 0 && len <= TRM_MESSAGE_BYTES_MAX);
    message *sent = self->queued_bytes < QUEUE_BYTES_MAX ? malloc(sizeof *sent + len) : NULL;
    if (!sent)
        return TRM_AGAIN;
    *sent = (message){.len = len};
    memcpy(sent->bytes, bytes, len);
    *(self->first ? &self->last->next : &self->first) = sent;
    self->last = sent;
    self->queued_bytes += sizeof *sent + len;
    return TRM_OK;
}

static trm_status local_receive(trm_transport *base, uint32_t *from, const uint8_t **bytes, size_t *len)
{
    local *self = (local *)base;
    free(self->received);
    self->received = self->first;
    if (!self->received)
        return TRM_AGAIN;
    self->first = self->received->next;
    self->queued_bytes -= sizeof(message) + self->received->len;
    *from = 0;
    *bytes = self->received->bytes;
    *len = self->received->len;
    return TRM_OK;
}

/* The loop must not sleep while a message waits. */
static unsigned local_poll(trm_transport *base)
{
    return ((local *)base)->first != NULL;
}

static size_t local_pending_bytes(trm_transport *base, uint32_t to)
{
    return ((local *)base)->queued_bytes;
}

static void local_close(trm_transport *base, uint64_t linger_ms)
{
    uint32_t from;
    const uint8_t *bytes;
    size_t len;
    while (local_receive(base, &from, &bytes, &len) == TRM_OK)
        continue;
    free(base);
}

trm_status trm_transport_local_open(trm_transport **out, trm_err *err)
{
    static const trm_transport_ops ops = {.send = local_send,
                                          .receive = local_receive,
                                          .poll = local_poll,
                                          .pending_bytes = local_pending_bytes,
                                          .close = local_close};
    local *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for messages");
    self->base = (trm_transport){.ops = &ops, .ranks = 1};
    *out = &self->base;
    return TRM_OK;
}
