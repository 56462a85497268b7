#include "rank/drain.h"

#include "jobs/protocol/wire.h"
#include "runtime/base/clock.h"

#include <stdlib.h>

trm_status trm_drain_init(trm_drain *self, trm_transport *transport, trm_node *node, trm_err *err)
{
    *self = (trm_drain){.transport = transport, .node = node};
    self->going = calloc(transport->ranks, 1);
    return self->going ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory to track draining ranks");
}

void trm_drain_close(trm_drain *self)
{
    free(self->going);
    self->going = NULL;
}

void trm_drain_signal(trm_drain *self, uint64_t now_ns)
{
    if (self->until_ns)
        return;
    self->until_ns = now_ns + TRM_SIGNAL_WAIT_MS * TRM_NS_PER_MS;
    trm_drain_goes(self, self->transport->rank);
}

void trm_drain_postpone(trm_drain *self, uint64_t now_ns)
{
    if (self->until_ns)
        self->until_ns = now_ns + TRM_SIGNAL_WAIT_MS * TRM_NS_PER_MS;
}

bool trm_drain_is_due(const trm_drain *self)
{
    return self->until_ns != 0;
}

void trm_drain_goes(trm_drain *self, uint32_t rank)
{
    if (rank < self->transport->ranks)
        self->going[rank] = 1;
}

static void say_draining(trm_drain *self, uint32_t leader, uint64_t now_ns, uint64_t *wake_ns)
{
    if (now_ns >= self->say_ns && leader < self->transport->ranks && leader != self->transport->rank) {
        trm_wire_header header = {.type = TRM_WIRE_DRAINING};
        trm_node_state node;
        trm_writer frame;
        trm_node_state_get(self->node, &node);
        header.epoch = node.epoch;
        header.term = node.term;
        trm_writer_init(&frame);
        trm_wire_begin(&frame, &header);
        trm_wire_seal(&frame);
        if (trm_writer_ok(&frame))
            self->transport->ops->send(self->transport, leader, frame.data, frame.len);
        trm_writer_close(&frame);
        self->say_ns = now_ns + TRM_DRAINING_AGAIN_MS * TRM_NS_PER_MS;
    }
    *wake_ns = self->say_ns > now_ns && self->say_ns < *wake_ns ? self->say_ns : *wake_ns;
}

static void wake_at(uint64_t *wake_ns, uint64_t at_ns)
{
    *wake_ns = at_ns < *wake_ns ? at_ns : *wake_ns;
}

/* Whether the job can continue under another leader. Starts the handover once alone_ns has passed. */
static bool others_stay(trm_drain *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (!trm_node_may_lose(self->node, self->going))
        return false;
    if (now_ns < self->alone_ns) {
        wake_at(wake_ns, self->alone_ns);
        return true;
    }
    if (!self->hand_ns) {
        self->hand_ns = now_ns + TRM_HAND_OVER_MS * TRM_NS_PER_MS;
        if (!trm_node_hand_over(self->node, self->going, now_ns))
            return false;
    }
    wake_at(wake_ns, self->hand_ns);
    return now_ns < self->hand_ns;
}

static trm_drain_advice advise_leader(trm_drain *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (!self->led) { /* DRAINING sent to the previous leader is unknown here */
        self->alone_ns = now_ns + TRM_ALONE_MS * TRM_NS_PER_MS;
        /* restart: it may have only just become leader */
        self->until_ns = now_ns + TRM_SIGNAL_WAIT_MS * TRM_NS_PER_MS;
    }
    self->led = true;
    if (now_ns >= self->until_ns)
        return TRM_LEAVE;
    self->ending |= !others_stay(self, now_ns, wake_ns);
    wake_at(wake_ns, self->until_ns);
    return self->ending ? TRM_END_JOB : TRM_STAY;
}

trm_drain_advice trm_drain_step(trm_drain *self, bool leads, uint32_t leader, uint64_t now_ns,
                                uint64_t *wake_ns)
{
    if (!self->until_ns)
        return TRM_STAY;
    if (leads)
        return advise_leader(self, now_ns, wake_ns);
    self->led = false;
    if (self->hand_ns || now_ns >= self->until_ns)
        return TRM_LEAVE; /* handed over, or the leader did not end the job in time */
    say_draining(self, leader, now_ns, wake_ns);
    wake_at(wake_ns, self->until_ns);
    return TRM_STAY;
}
