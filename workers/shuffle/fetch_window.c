/* See fetch_window.h. */
#include "workers/shuffle/fetch_window.h"

#include "runtime/base/clock.h"

#define WINDOW_FIRST (TRM_FETCH_CREDITS * TRM_FETCH_BYTES_MIN)
#define FIRST_BYTES_S 1000000u
#define QUEUE_NS (TRM_WINDOW_QUEUE_MS * TRM_NS_PER_MS)

void trm_fetch_window_init(trm_fetch_window *self)
{
    *self = (trm_fetch_window){.bytes = WINDOW_FIRST};
}

void trm_fetch_window_restart(trm_fetch_window *self)
{
    *self = (trm_fetch_window){.bytes = self->bytes < WINDOW_FIRST ? self->bytes : WINDOW_FIRST};
}

uint32_t trm_fetch_window_credits(const trm_fetch_window *self)
{
    return self->bytes < WINDOW_FIRST ? self->bytes / TRM_FETCH_BYTES_MIN : TRM_FETCH_CREDITS;
}

uint32_t trm_fetch_window_request_bytes(const trm_fetch_window *self)
{
    return self->bytes / trm_fetch_window_credits(self);
}

uint64_t trm_fetch_window_link_bytes_s(const trm_fetch_window *self, const trm_link *link)
{
    return link->bytes_s || self->has_way ? link->bytes_s : FIRST_BYTES_S;
}

static void end_period(trm_link *self)
{
    uint64_t bytes_s = self->period_bytes * TRM_NS_PER_S / (self->period_ns + 1) + 1;
    if (bytes_s > TRM_LINK_BYTES_S_MAX)
        bytes_s = TRM_LINK_BYTES_S_MAX;
    /* The harmonic mean, because a link that compression leaves idle for a period looks fast. */
    self->bytes_s = self->bytes_s ? 3 * self->bytes_s * bytes_s / (self->bytes_s + 2 * bytes_s) : bytes_s;
    self->period_ns = self->period_bytes = self->period_saved_bytes = 0;
}

/* Counts only the time in which this reply was in the network and no earlier one was. A peer's first reply
 * may have waited for a connection. */
static void measure(trm_link *self, const trm_fetch_reply *reply, uint64_t queued_ns, bool is_first)
{
    uint64_t gap_ns = reply->now_ns - self->arrival_ns;
    uint64_t busy_ns = gap_ns < reply->delay_ns ? gap_ns : reply->delay_ns;
    self->arrival_ns = reply->now_ns;
    self->full_ns += queued_ns >= QUEUE_NS / 2 ? busy_ns : 0;
    if (is_first)
        return;
    uint64_t awaited_ns = reply->delay_ns > reply->unseen_ns ? reply->delay_ns - reply->unseen_ns : 0;
    self->period_ns += gap_ns < awaited_ns ? gap_ns : awaited_ns;
    self->period_bytes += reply->bytes;
    self->period_saved_bytes += reply->saved_bytes;
    uint64_t period_ms = self->bytes_s ? TRM_LINK_PERIOD_MS : TRM_LINK_FIRST_PERIOD_MS;
    if (self->period_ns >= period_ms * TRM_NS_PER_MS ||
        self->period_bytes + self->period_saved_bytes >= TRM_LINK_PERIOD_BYTES)
        end_period(self);
}

/* A window that is not filled proves nothing about the link: a trickle must not open it for a later flood. */
static bool was_filled(const trm_fetch_window *self, const trm_fetch_reply *reply)
{
    bool has_demand = reply->credits > TRM_FETCH_CREDITS / 2 || reply->credits_are_short;
    return self->bytes < WINDOW_FIRST ||
           (has_demand && reply->bytes >= trm_fetch_window_request_bytes(self) / 4);
}

/* With many peers, each can use only a part of its window. The whole, which it gets as soon as the others
 * finish, would bring that many times the replies, and that many times the queue. */
static uint64_t growth(const trm_fetch_window *self, const trm_fetch_reply *reply, uint64_t queued_ns)
{
    uint32_t credits = trm_fetch_window_credits(self);
    uint64_t times = reply->credits_are_short && reply->credits < credits ? credits / reply->credits : 1;
    return times * queued_ns < QUEUE_NS ? times * reply->bytes * (QUEUE_NS - times * queued_ns) / QUEUE_NS
                                        : 0;
}

/* The part of `queued_ns` that the reply spent in queues. Clocks drift, and even the first reply may have
 * waited, so it counts as at least half and at most all. */
static uint64_t on_way_back(trm_fetch_window *self, const trm_fetch_reply *reply, uint64_t queued_ns)
{
    uint32_t way_us = (uint32_t)(reply->now_ns / 1000) - reply->sent_us;
    if (!self->has_way || way_us - self->way_us > INT32_MAX)
        self->way_us = way_us;
    self->has_way = true;
    uint64_t ns = (way_us - self->way_us) * 1000ull;
    return ns > queued_ns ? queued_ns : ns < queued_ns / 2 ? queued_ns / 2 : ns;
}

void trm_fetch_window_replied(trm_fetch_window *self, trm_link *link, const trm_fetch_reply *reply)
{
    uint64_t delay_ns = reply->delay_ns ? reply->delay_ns : 1, bytes = self->bytes;
    if (!link->base_ns || delay_ns < link->base_ns)
        link->base_ns = delay_ns;
    uint64_t queued_ns = delay_ns - link->base_ns;
    measure(link, reply, queued_ns, !self->has_way);
    queued_ns = on_way_back(self, reply, queued_ns);
    if (queued_ns > QUEUE_NS) {
        uint64_t excess = reply->bytes - reply->bytes * QUEUE_NS / queued_ns;
        bytes = bytes > TRM_FETCH_BYTES_MIN + excess ? bytes - excess : TRM_FETCH_BYTES_MIN;
    } else if (was_filled(self, reply)) {
        bytes += growth(self, reply, queued_ns);
    }
    uint32_t most = TRM_FETCH_CREDITS * (reply->may_attach ? TRM_FETCH_BYTES_MAX : TRM_FETCH_BLOCK_BYTES);
    self->bytes = bytes < most ? (uint32_t)bytes : most;
}
