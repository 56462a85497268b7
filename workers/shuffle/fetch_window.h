/* How many bytes a fetcher may have requested from one peer, and how fast its link is.
 *
 * Heartbeats, votes and orders share a connection with the blocks, and no priority helps once a block is in
 * a socket's buffer. So the fetcher keeps that queue short. It times each reply, less the time for which the
 * peer held the request. What exceeds the shortest such delay was spent in queues. Below
 * TRM_WINDOW_QUEUE_MS the window grows, at most doubling per round trip; above it, the window shrinks in
 * proportion. It settles at what the peer's share of the link carries in that time.
 *
 * A request also waits behind the blocks that go the other way. A window that shrank for those would leave
 * its own direction idle, so only the queues on the reply's way count.
 *
 * The link's rate decides on compression, so a rank that waits for a core must not make the link look slow.
 * It counts only the time in which a reply was awaited in vain. */
#ifndef TRM_WORKERS_FETCH_WINDOW_H
#define TRM_WORKERS_FETCH_WINDOW_H

#include "jobs/protocol/wire.h"

#define TRM_FETCH_CREDITS 8u             /* most requests to one peer */
#define TRM_FETCH_BYTES_MIN (8u * 1024u) /* of a request; smaller ones would be mostly headers */
#define TRM_WINDOW_QUEUE_MS 100u
#define TRM_LINK_PERIOD_MS 100u            /* a measurement of the rate ends after this time … */
#define TRM_LINK_PERIOD_BYTES (4ull << 20) /* … or this many bytes before compression */
#define TRM_LINK_FIRST_PERIOD_MS 20u
#define TRM_LINK_BYTES_S_MAX 1000000000ull /* what the thread that calls MPI can pass on */

/* What the replies of all peers show. Zero it to begin. */
typedef struct trm_link {
    uint64_t base_ns;                 /* the shortest delay; 0: no reply yet */
    uint64_t arrival_ns;              /* of the last reply */
    uint64_t period_ns, period_bytes; /* of the measurement under way */
    uint64_t period_saved_bytes;
    uint64_t bytes_s; /* while replies were in the network; 0: not measured yet */
    uint64_t full_ns; /* total time in which replies queued in the network */
} trm_link;

typedef struct trm_fetch_window {
    uint32_t bytes;
    bool has_way;
    uint32_t way_us; /* the shortest way of a reply, plus the difference of the two clocks, modulo 2^32 */
} trm_fetch_window;

typedef struct trm_fetch_reply {
    uint64_t now_ns;
    uint64_t delay_ns;           /* from the request to its reply, less the time at the peer */
    uint64_t unseen_ns;          /* for which the reply may have been here already */
    uint32_t sent_us;            /* as in trm_block */
    uint32_t bytes, saved_bytes; /* on the link; saved by compression */
    uint32_t credits;            /* in use at the peer, this one included */
    bool credits_are_short;      /* the limit for all peers together holds requests back */
    bool may_attach;             /* so requests may exceed TRM_FETCH_BLOCK_BYTES */
} trm_fetch_reply;

void trm_fetch_window_init(trm_fetch_window *self);
/* After a timeout: returns to the first size, unless the window is already smaller. */
void trm_fetch_window_restart(trm_fetch_window *self);
uint32_t trm_fetch_window_credits(const trm_fetch_window *self);       /* 1 to TRM_FETCH_CREDITS */
uint32_t trm_fetch_window_request_bytes(const trm_fetch_window *self); /* up to TRM_FETCH_BYTES_MAX */
/* The rate that a request reports. Until the link is measured, a peer's first window counts as slow: on a
 * fast link its compression costs next to nothing, and on a slow one it may be much of the whole shuffle. */
uint64_t trm_fetch_window_link_bytes_s(const trm_fetch_window *self, const trm_link *link);
/* Adapts the window and the link to the reply to a request that was sent only once. */
void trm_fetch_window_replied(trm_fetch_window *self, trm_link *link, const trm_fetch_reply *reply);

#endif
