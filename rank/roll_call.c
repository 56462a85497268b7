/* See roll_call.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "rank/roll_call.h"

#include "runtime/base/clock.h"

#include <assert.h>

/* A frame's body is one byte: a verdict, or one of these. A working rank adds a byte with the number of its
 * lenders. */
enum { PRESENT = TRM_ROLL_TIMEOUT + 1, CLOSED };

#define POLLS_MAX (2 * TRM_RANKS_MAX) /* per step; enough for a backlog of every rank's words */

trm_status trm_roll_call_init(trm_roll_call *self, trm_transport *transport, trm_err *err)
{
    *self = (trm_roll_call){.transport = transport, .said = calloc(transport->ranks, 1)};
    if (!self->said)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a list of %u ranks", transport->ranks);
    return TRM_OK;
}

void trm_roll_call_close(trm_roll_call *self)
{
    free(self->said);
    self->said = NULL;
}

static void take_word(trm_roll_call *self, uint32_t from, uint8_t word, uint8_t lenders, uint64_t now_ns)
{
    assert(from < self->transport->ranks);
    if (word <= self->said[from])
        return;
    self->lent += self->said[from] ? 0 : lenders;
    self->present += !self->said[from];
    self->closed += word == CLOSED;
    self->said[from] = word;
    self->news_ns = now_ns;
    assert(self->closed <= self->present && self->present <= self->transport->ranks);
}

void trm_roll_call_receive(trm_roll_call *self, uint32_t from, trm_reader *body, uint64_t now_ns)
{
    uint8_t word = trm_get_u8(body);
    uint8_t lenders = trm_reader_left(body) ? trm_get_u8(body) : 0;
    if (!trm_reader_done(body) || word > CLOSED)
        return;
    if (word >= PRESENT)
        take_word(self, from, word, lenders, now_ns);
    else if (self->verdict == TRM_ROLL_OPEN)
        self->verdict = (trm_roll_verdict)word;
}

/* If a full queue drops the word, a timeout takes its place. */
static void say(const trm_roll_call *self, uint32_t to, uint8_t word)
{
    trm_writer frame = {0};
    if (to == self->transport->rank)
        return;
    trm_wire_begin(&frame, &(trm_wire_header){.type = TRM_WIRE_ROLL});
    trm_put_u8(&frame, word);
    if (self->lenders)
        trm_put_u8(&frame, self->lenders);
    trm_wire_seal(&frame);
    if (trm_writer_ok(&frame))
        self->transport->ops->send(self->transport, to, frame.data, frame.len);
    trm_writer_close(&frame);
}

void trm_roll_call_present(trm_roll_call *self, uint32_t leader, uint64_t now_ns)
{
    self->leader = leader;
    take_word(self, self->transport->rank, PRESENT, self->lenders, now_ns);
    say(self, leader, PRESENT);
    self->transport->ops->poll(self->transport);
}

void trm_roll_call_closed(trm_roll_call *self, uint64_t now_ns)
{
    assert(self->said[self->transport->rank] == PRESENT);
    take_word(self, self->transport->rank, CLOSED, self->lenders, now_ns);
    say(self, self->leader, CLOSED);
}

/* Returns whether there were any. */
static bool take_messages(trm_roll_call *self, uint64_t now_ns)
{
    trm_transport *transport = self->transport;
    trm_wire_header header;
    trm_reader body;
    uint32_t from;
    const uint8_t *bytes;
    size_t len;
    bool any = false;
    transport->ops->poll(transport);
    while (transport->ops->receive(transport, &from, &bytes, &len) == TRM_OK) {
        any = true;
        if (trm_wire_open(bytes, len, &header, &body) == TRM_OK && header.type == TRM_WIRE_ROLL)
            trm_roll_call_receive(self, from, &body, now_ns);
    }
    return any;
}

static trm_roll_verdict judge(const trm_roll_call *self, uint64_t quiet_ms)
{
    if (self->present + self->lent == self->transport->ranks)
        return TRM_ROLL_FINALIZE;
    if (self->closed == self->present && quiet_ms >= TRM_ROLL_QUIET_MS)
        return TRM_ROLL_DISMISS;
    if (quiet_ms >= TRM_ROLL_CLOSING_MS)
        return TRM_ROLL_TIMEOUT;
    return TRM_ROLL_OPEN;
}

/* A missing rank may only be late, so it gets the verdict too. But it comes last, because a send to a dead
 * rank may freeze, and the transport must not linger for it. */
static void announce(const trm_roll_call *self)
{
    trm_transport *transport = self->transport;
    for (uint32_t rank = 0; rank < transport->ranks; rank++)
        if (self->said[rank])
            say(self, rank, (uint8_t)self->verdict);
    for (uint32_t rank = 0; rank < transport->ranks; rank++) {
        if (self->said[rank] || self->verdict == TRM_ROLL_FINALIZE)
            continue;
        say(self, rank, (uint8_t)self->verdict);
        if (transport->ops->forget)
            transport->ops->forget(transport, rank);
    }
}

trm_roll_verdict trm_roll_call_step(trm_roll_call *self, uint64_t now_ns)
{
    assert(self->said[self->transport->rank] == CLOSED);
    for (unsigned polls = 0; polls < POLLS_MAX && take_messages(self, now_ns); polls++)
        continue;
    if (self->verdict != TRM_ROLL_OPEN)
        return self->verdict;
    uint64_t quiet_ms = (now_ns - self->news_ns) / TRM_NS_PER_MS;
    if (self->leader == self->transport->rank) {
        self->verdict = judge(self, quiet_ms);
        if (self->verdict != TRM_ROLL_OPEN)
            announce(self);
    } else if (quiet_ms >= TRM_ROLL_VERDICT_MS) {
        self->verdict = TRM_ROLL_TIMEOUT;
    }
    return self->verdict;
}
