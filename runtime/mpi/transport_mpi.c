/* The transport over MPI. Point-to-point on MPI_COMM_WORLD with
 * one tag, everything non-blocking, nothing collective after MPI_Init.
 *
 *     send ──▶ a copy, or the caller's packet ──▶ queue of the destination ──▶ MPI_Isend, IN_FLIGHT_MAX each
 *     MPI_Irecv from anybody, RECEIVES posted ──▶ order of the sender ──▶ ready ──▶ receive
 *
 * A message is u32 sequence · u32 length · payload. MPI matches one sender's messages in order but may
 * complete them out of order: a large one needs a handshake, and a later small one does not. The sender
 * therefore numbers the messages that MPI accepts for each destination, and the receiver holds early ones
 * until the gap is filled. This backlog is bounded: a sender is never WINDOW messages ahead of one that is
 * still in flight.
 *
 * MPI (Open MPI 4) does not report dead ranks: messages to one stay in flight for ever, and its queue
 * fills to QUEUE_BYTES_MAX. After STALL_MS without progress, the transport empties the queue and drops
 * further messages until a send completes (the rank was only suspended). A rank that dies within a message
 * keeps the receive that it has matched, so further ones are posted.
 */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/transport_mpi_self.h"

#include "runtime/base/bytes.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/mpi/call_watchdog.h"
#include "runtime/mpi/leak_check.h"
#include "runtime/mpi/tcp_resets.h"
#include "runtime/mpi/tcp_tuning.h"
#include "runtime/mpi/transport_mpi_attach.h"

#include <mpi.h>
#ifdef __has_include
#if __has_include(<mpi-ext.h>)
#include <mpi-ext.h> /* Open MPI 5 declares there what it does when ranks die */
#endif
#endif

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TAG 1
#define HEAD_BYTES TRM_PACKET_HEAD_BYTES
#define HAS_TRAILER (1u << 31) /* in the length */
#define RECEIVES 16u
#define RECEIVES_MAX 1024u    /* with those that dead ranks keep */
#define BLOCKED_LOOK_MS 200u  /* between looks for those */
#define REFUSED_PAUSE_PART 8u /* a refused send waits for this part of the time since the first refusal */
#define READY_MAX 16u         /* receiving pauses when this many messages are ready */
#define IN_FLIGHT_MAX 8u      /* to one rank */
#define WINDOW 64u            /* span from the oldest unfinished send; bits in `left` */
#define HELD_MAX 256u         /* how far ahead a message may arrive; above WINDOW, for two routes */
#define QUEUE_BYTES_MAX (4u << 20) /* to one rank, in flight included */
#ifndef STALL_MS                   /* a test sets a shorter time */
#define STALL_MS 30000u
#endif
#define SMALL_BYTES 4096u                          /* payload of a small packet */
#define SMALL_KEPT_MAX 256u                        /* packets kept for the next use */
#define LENT_BYTES_MIN (TRM_MESSAGE_BYTES_MAX / 8) /* a shorter message is copied */
#define LARGE_KEPT_MAX 32u
#define CLOSE_STEPS_MAX 1000u /* polls of a cancelled receive */

typedef trm_packet packet;

typedef struct packet_list {
    packet *first, *last;
} packet_list;

typedef struct peer {
    packet_list queue;    /* packets waiting for a send slot */
    size_t pending_bytes; /* queued and in flight */
    uint32_t in_flight;
    uint32_t sequence_next; /* sequence number of the next send */
    uint32_t sequence_left; /* all sends below this number have completed */
    uint64_t left;          /* bit i: send sequence_left + i has completed */
    uint32_t sequence_due;  /* sequence number expected next from the peer */
    bool swallowing;        /* stalled: messages to the peer are dropped */
    bool dead;              /* the same, for good */
    packet *held;           /* packets that arrived early, sorted by sequence */
    uint64_t moved_ns;      /* when a send last completed, or sending started */
    uint64_t refused_ns;    /* since when MPI has refused the first packet of the queue; 0: it has not */
    uint64_t retry_ns;      /* when to offer it again */
} peer;

typedef struct transport {
    trm_transport base;
    peer *peers;
    packet_list ready;
    unsigned ready_count;
    packet *current; /* the packet that receive last returned */
    size_t self_bytes;
    MPI_Request receives[RECEIVES_MAX];
    packet *receiving[RECEIVES_MAX];
    unsigned receives_count;
    uint64_t posted_as[RECEIVES_MAX]; /* receives are numbered in the order in which MPI matches them */
    uint64_t posted, matched;         /* the last number; one up to which all have matched */
    uint64_t matched_then, look_ns;   /* that one at the last look for blocked receives; the next look */
    uint64_t retry_ns;                /* the earliest of the peers'; 0: no send is refused */
    MPI_Request *sends;               /* sends in flight, without gaps */
    packet **sending;
    unsigned sends_count, sends_room;
    int *indices; /* output buffer for MPI_Testsome */
    MPI_Status *statuses;
    packet *small_free, *large_free;
    unsigned small_kept, large_kept;
    trm_attachments *attachments;
    uint64_t dropped;
} transport;

/* ---- Packets ------------------------------------------------------------------------------ */

static packet *packet_new(size_t room, size_t len)
{
    packet *made = malloc(sizeof *made + HEAD_BYTES + room);
    if (made)
        *made = (packet){.room = (uint32_t)room, .len = (uint32_t)len};
    return made;
}

static packet *packet_take(transport *self, size_t len)
{
    bool small = len <= SMALL_BYTES;
    packet **kept = small ? &self->small_free : &self->large_free;
    packet *taken = *kept;
    if (!taken)
        return packet_new(small ? SMALL_BYTES : TRM_MESSAGE_BYTES_MAX, len);
    *kept = taken->next;
    *(small ? &self->small_kept : &self->large_kept) -= 1;
    taken->next = NULL;
    taken->len = (uint32_t)len;
    taken->skip = taken->marks = 0;
    return taken;
}

static void packet_give(transport *self, packet *given)
{
    if (!given)
        return;
    if (given->attached)
        trm_attachments_offer(self->attachments, given->attached);
    given->attached = NULL;
    bool small = given->room == SMALL_BYTES;
    unsigned *kept = small ? &self->small_kept : &self->large_kept;
    bool reusable = small || given->room == TRM_MESSAGE_BYTES_MAX;
    if (!reusable || *kept >= (small ? SMALL_KEPT_MAX : LARGE_KEPT_MAX)) {
        free(given);
        return;
    }
    packet **list = small ? &self->small_free : &self->large_free;
    given->next = *list;
    *list = given;
    ++*kept;
}

static void list_add(packet_list *self, packet *last)
{
    last->next = NULL;
    if (self->last)
        self->last->next = last;
    else
        self->first = last;
    self->last = last;
}

static packet *list_take(packet_list *self)
{
    packet *first = self->first;
    if (first) {
        self->first = first->next;
        if (!self->first)
            self->last = NULL;
    }
    return first;
}

/* ---- Results of MPI_Testsome -------------------------------------------------------------- */

static int test_some(transport *self, MPI_Request *requests, unsigned requests_count, int *count)
{
    trm_call_begin(TRM_CALL_NO_PEER);
    int result = MPI_Testsome((int)requests_count, requests, count, self->indices, self->statuses);
    trm_call_end();
    return result;
}

static int class_of(int error)
{
    int class = error;
    if (error != MPI_SUCCESS)
        MPI_Error_class(error, &class);
    return class;
}

static bool any_completed(int result, int count)
{
    int class = class_of(result);
    return (class == MPI_SUCCESS || class == MPI_ERR_IN_STATUS) && count != MPI_UNDEFINED && count > 0;
}

/* With ULFM (Open MPI 5 started with --with-ft, some MPICHs), a rank's death makes every MPI_ANY_SOURCE
 * receive report an error. The receive stays posted, and continues once the death is acknowledged. */
static bool stays_posted(int error)
{
#ifdef MPIX_ERR_PROC_FAILED_PENDING
    if (class_of(error) != MPIX_ERR_PROC_FAILED_PENDING)
        return false;
    trm_call_begin(TRM_CALL_NO_PEER);
    int result = MPIX_Comm_failure_ack(MPI_COMM_WORLD);
    trm_call_end();
    return result == MPI_SUCCESS;
#else
    return false;
#endif
}

bool trm_transport_mpi_has_ulfm(void)
{
#ifdef MPIX_ERR_PROC_FAILED_PENDING
    return true;
#else
    return false;
#endif
}

/* ---- Sends that MPICH refuses ------------------------------------------------------------- */

/* MPICH repeats a send for as long as libfabric says "try again", which is for ever if the peer is dead. A
 * control variable bounds that. It holds only during MPI_Isend: MPICH's own messages must not fail. */
#ifdef MPIX_ERR_EAGAIN
static MPI_T_cvar_handle retries;
static bool has_retries;

static void allow_refusals(void)
{
    int provided, index, count;
    MPI_Info hints;
    has_retries = MPI_T_init_thread(MPI_THREAD_FUNNELED, &provided) == MPI_SUCCESS &&
                  MPI_T_cvar_get_index("MPIR_CVAR_CH4_OFI_MAX_EAGAIN_RETRY", &index) == MPI_SUCCESS &&
                  MPI_T_cvar_handle_alloc(index, NULL, &retries, &count) == MPI_SUCCESS;
    if (!has_retries || MPI_Info_create(&hints) != MPI_SUCCESS)
        return;
    MPI_Info_set(hints, "eagain", "true"); /* older versions need it too */
    MPI_Comm_set_info(MPI_COMM_WORLD, hints);
    MPI_Info_free(&hints);
}

static void bound_tries(int tries)
{
    if (has_retries)
        MPI_T_cvar_write(retries, &tries);
}

static bool is_refusal(int result)
{
    return has_retries && class_of(result) == MPIX_ERR_EAGAIN;
}
#else
static void allow_refusals(void) {}

static void bound_tries(int tries) {}

static bool is_refusal(int result)
{
    return false;
}
#endif
#define TRIES_UNBOUNDED (-1)

/* ---- Sending ------------------------------------------------------------------------------ */

static bool sends_grow(transport *self)
{
    unsigned room = self->sends_room ? self->sends_room * 2 : 64;
    MPI_Request *sends = realloc(self->sends, room * sizeof *sends);
    self->sends = sends ? sends : self->sends;
    packet **sending = realloc(self->sending, room * sizeof *sending);
    self->sending = sending ? sending : self->sending;
    unsigned told = room > RECEIVES_MAX ? room : RECEIVES_MAX;
    int *indices = realloc(self->indices, told * sizeof *indices);
    self->indices = indices ? indices : self->indices;
    MPI_Status *statuses = realloc(self->statuses, told * sizeof *statuses);
    self->statuses = statuses ? statuses : self->statuses;
    if (!sends || !sending || !indices || !statuses)
        return false;
    self->sends_room = room;
    return true;
}

/* Passes a packet to MPI_Isend. TRM_AGAIN: MPI has refused it for now. After any other error the packet is
 * lost, as if the peer were dead. */
static trm_status put_in_flight(transport *self, packet *out)
{
    peer *to = &self->peers[out->peer];
    if (self->sends_count == self->sends_room && !sends_grow(self))
        return TRM_ENOMEM;
    uint8_t *head = out->bytes + out->skip;
    trm_store_u32(head, to->sequence_next);
    trm_store_u32(head + 4, out->len | out->marks);
    trm_call_begin(out->peer);
    bound_tries(1);
    int result = MPI_Isend(head, (int)(HEAD_BYTES + out->len), MPI_BYTE, (int)out->peer, TAG, MPI_COMM_WORLD,
                           &self->sends[self->sends_count]);
    bound_tries(TRIES_UNBOUNDED);
    trm_call_end();
    if (result != MPI_SUCCESS)
        return is_refusal(result) ? TRM_AGAIN : TRM_EPEER;
    self->sending[self->sends_count++] = out;
    to->sequence_next++;
    to->in_flight++;
    return TRM_OK;
}

static void await_retry(transport *self, const peer *to)
{
    if (!self->retry_ns || to->retry_ns < self->retry_ns)
        self->retry_ns = to->retry_ns;
}

/* A connection that is being made is tried again soon, and a dead rank ever more rarely. */
static void postpone(transport *self, peer *to)
{
    uint64_t now_ns = trm_clock_now_ns();
    if (!to->refused_ns)
        to->refused_ns = now_ns;
    to->retry_ns = now_ns + (now_ns - to->refused_ns) / REFUSED_PAUSE_PART;
    await_retry(self, to);
}

/* Sends a peer's queued packets, as far as its window allows. */
static void pump(transport *self, peer *to)
{
    while (to->in_flight < IN_FLIGHT_MAX && to->sequence_next - to->sequence_left < WINDOW &&
           to->queue.first && !to->retry_ns) {
        trm_status status = put_in_flight(self, to->queue.first);
        if (status == TRM_AGAIN) {
            postpone(self, to);
            return;
        }
        to->refused_ns = 0;
        packet *out = list_take(&to->queue);
        if (status == TRM_OK)
            continue;
        to->pending_bytes -= out->len;
        self->dropped++;
        packet_give(self, out);
    }
}

static void retry_refused(transport *self, uint64_t now_ns)
{
    self->retry_ns = 0;
    for (peer *to = self->peers; to < self->peers + self->base.ranks; to++) {
        if (to->retry_ns > now_ns) {
            await_retry(self, to);
        } else if (to->retry_ns) {
            to->retry_ns = 0;
            to->swallowing = to->dead; /* no send is in flight whose completion would end that */
            pump(self, to);
        }
    }
}

static void empty_queue(transport *self, peer *to)
{
    packet *out;
    while ((out = list_take(&to->queue))) {
        to->pending_bytes -= out->len;
        self->dropped++;
        packet_give(self, out);
    }
}

static packet *packet_of(transport *self, uint32_t to, const void *bytes, size_t len)
{
    /* A queue's bound counts payload, so a message that waits there must not take much more memory than that.
     */
    bool exact = self->peers[to].queue.first && len < TRM_MESSAGE_BYTES_MAX / 2;
    packet *made = exact ? packet_new(len, len) : packet_take(self, len);
    if (!made)
        return NULL;
    made->peer = to;
    memcpy(made->bytes + HEAD_BYTES, bytes, len);
    return made;
}

static trm_status send_to_self(transport *self, const void *bytes, size_t len)
{
    if (self->self_bytes && self->self_bytes + len > QUEUE_BYTES_MAX)
        return TRM_AGAIN;
    packet *made = packet_of(self, self->base.rank, bytes, len);
    if (!made)
        return TRM_AGAIN;
    self->self_bytes += len;
    list_add(&self->ready, made);
    return TRM_OK;
}

/* Called when the peer's queue is full. After STALL_MS without progress, drops the queue and returns true. */
static bool is_stalled(transport *self, peer *to)
{
    if (!to->swallowing && trm_clock_now_ns() - to->moved_ns < STALL_MS * TRM_NS_PER_MS)
        return false;
    if (!to->swallowing)
        trm_debug("rank %u is not receiving; messages to it are dropped", (unsigned)(to - self->peers));
    to->swallowing = true;
    empty_queue(self, to);
    return true;
}

static bool has_room(const peer *to, size_t len)
{
    return !to->pending_bytes || to->pending_bytes + len <= QUEUE_BYTES_MAX;
}

static void enqueue(transport *self, packet *out)
{
    peer *to = &self->peers[out->peer];
    if (to->in_flight == 0 && !to->refused_ns)
        to->moved_ns = trm_clock_now_ns();
    to->pending_bytes += out->len;
    list_add(&to->queue, out);
    pump(self, to);
}

static trm_status mpi_send(trm_transport *base, uint32_t to, const void *bytes, size_t len)
{
    transport *self = (transport *)base;
    assert(to < base->ranks && len <= TRM_MESSAGE_BYTES_MAX);
    if (to == base->rank)
        return send_to_self(self, bytes, len);
    peer *other = &self->peers[to];
    if (other->swallowing) {
        self->dropped++;
        return TRM_OK;
    }
    if (!has_room(other, len))
        return is_stalled(self, other) ? TRM_OK : TRM_AGAIN;
    packet *made = packet_of(self, to, bytes, len);
    if (!made)
        return TRM_AGAIN;
    enqueue(self, made);
    return TRM_OK;
}

static trm_status mpi_send_packet(trm_transport *base, uint32_t to, packet **lent, size_t at, size_t len)
{
    transport *self = (transport *)base;
    packet *out = *lent;
    assert(to < base->ranks && out->room == TRM_MESSAGE_BYTES_MAX && at + len <= out->room);
    bool goes = len >= LENT_BYTES_MIN && to != base->rank && !self->peers[to].swallowing &&
                has_room(&self->peers[to], len);
    packet *other = goes ? packet_take(self, TRM_MESSAGE_BYTES_MAX) : NULL;
    if (!other)
        return mpi_send(base, to, trm_packet_payload(out) + at, len);
    *lent = other;
    out->peer = to;
    out->len = (uint32_t)len;
    out->skip = (uint32_t)at;
    out->marks = 0;
    enqueue(self, out);
    return TRM_OK;
}

/* Pieces go at once, so a message that waits in the queue only delays their receiver. */
static trm_status mpi_send_attached(trm_transport *base, uint32_t to, const void *bytes, size_t len,
                                    const trm_attachment *attachment)
{
    transport *self = (transport *)base;
    const peer *other = &self->peers[to];
    assert(to < base->ranks && to != base->rank && len + TRM_TRAILER_BYTES <= SMALL_BYTES);
    bool goes = !other->swallowing && has_room(other, len + TRM_TRAILER_BYTES);
    packet *made = goes ? packet_take(self, len + TRM_TRAILER_BYTES) : NULL;
    if (!made) {
        trm_attachment_release(attachment, 0);
        return other->swallowing ? TRM_OK : TRM_AGAIN;
    }
    made->peer = to;
    made->marks = HAS_TRAILER;
    memcpy(trm_packet_payload(made), bytes, len);
    bound_tries(1);
    bool has_begun = trm_attachments_send(self->attachments, to, attachment, trm_packet_payload(made) + len);
    bound_tries(TRIES_UNBOUNDED);
    if (has_begun)
        enqueue(self, made);
    else
        packet_give(self, made);
    return has_begun ? TRM_OK : TRM_AGAIN;
}

static void mpi_forget(trm_transport *base, uint32_t rank)
{
    transport *self = (transport *)base;
    assert(rank < base->ranks);
    self->peers[rank].dead = self->peers[rank].swallowing = true;
    empty_queue(self, &self->peers[rank]);
}

static void has_left(peer *to, const packet *done, uint64_t now_ns)
{
    uint32_t at = trm_load_u32(done->bytes + done->skip) - to->sequence_left;
    assert(at < WINDOW && to->in_flight > 0);
    to->left |= 1ull << at;
    while (to->left & 1) {
        to->left >>= 1;
        to->sequence_left++;
    }
    to->pending_bytes -= done->len;
    to->in_flight--;
    to->moved_ns = now_ns;
    to->swallowing = to->dead;
}

static unsigned take_sends(transport *self)
{
    int count = 0;
    if (self->sends_count == 0)
        return 0;
    int result = test_some(self, self->sends, self->sends_count, &count);
    if (!any_completed(result, count))
        return 0;
    uint64_t now_ns = trm_clock_now_ns();
    for (int i = 0; i < count; i++) {
        packet *done = self->sending[self->indices[i]];
        self->sending[self->indices[i]] = NULL;
        self->indices[i] = (int)done->peer;
        has_left(&self->peers[done->peer], done, now_ns);
        packet_give(self, done);
    }
    unsigned kept = 0;
    for (unsigned i = 0; i < self->sends_count; i++) {
        if (!self->sending[i])
            continue;
        self->sending[kept] = self->sending[i];
        self->sends[kept++] = self->sends[i];
    }
    self->sends_count = kept;
    for (int i = 0; i < count; i++) /* refill the freed send slots */
        pump(self, &self->peers[self->indices[i]]);
    return (unsigned)count;
}

/* ---- Receiving ------------------------------------------------------------------------------ */

static void post_receive(transport *self, unsigned slot)
{
    if (!self->receiving[slot])
        self->receiving[slot] = packet_take(self, TRM_MESSAGE_BYTES_MAX);
    packet *room = self->receiving[slot];
    self->posted_as[slot] = ++self->posted;
    trm_call_begin(TRM_CALL_NO_PEER);
    if (!room || MPI_Irecv(room->bytes, (int)(HEAD_BYTES + room->room), MPI_BYTE, MPI_ANY_SOURCE, TAG,
                           MPI_COMM_WORLD, &self->receives[slot]) != MPI_SUCCESS)
        self->receives[slot] = MPI_REQUEST_NULL; /* take_receives retries */
    trm_call_end();
}

/* Moves a small message out of a large packet, to save memory during a long wait. */
static packet *shrink(transport *self, packet *large)
{
    packet *small = large->len <= SMALL_BYTES ? packet_take(self, large->len) : NULL;
    if (!small)
        return large;
    small->peer = large->peer;
    memcpy(small->bytes, large->bytes, HEAD_BYTES + large->len);
    packet_give(self, large);
    return small;
}

static void add_ready(transport *self, packet *in)
{
    list_add(&self->ready, in);
    self->ready_count++;
}

static void drop(transport *self, packet *in)
{
    self->dropped++;
    packet_give(self, in);
}

static void make_ready(transport *self, packet *in)
{
    if (!(trm_load_u32(in->bytes + 4) & HAS_TRAILER)) {
        add_ready(self, in);
        return;
    }
    in = shrink(self, in);
    if (!trm_attachments_expect(self->attachments, in))
        drop(self, in);
}

static unsigned take_attachments(transport *self)
{
    unsigned pieces = trm_attachments_poll(self->attachments);
    for (packet *in; (in = trm_attachments_next(self->attachments));) {
        if (in->attached)
            add_ready(self, in);
        else
            drop(self, in);
    }
    return pieces;
}

static void hold(transport *self, peer *from, packet *early)
{
    uint32_t sequence = trm_load_u32(early->bytes);
    packet **place = &from->held;
    while (*place && (int32_t)(trm_load_u32((*place)->bytes) - sequence) < 0)
        place = &(*place)->next;
    if (*place && trm_load_u32((*place)->bytes) == sequence) {
        drop(self, early);
        return;
    }
    early = shrink(self, early);
    early->next = *place;
    *place = early;
}

/* Makes packets ready in the order in which they were sent. */
static void take_in_order(transport *self, packet *in)
{
    peer *from = &self->peers[in->peer];
    uint32_t ahead = trm_load_u32(in->bytes) - from->sequence_due;
    if (ahead >= HELD_MAX) { /* a duplicate, or not a message of ours */
        drop(self, in);
    } else if (ahead > 0) {
        hold(self, from, in);
    } else {
        from->sequence_due++;
        make_ready(self, in);
        while (from->held && trm_load_u32(from->held->bytes) == from->sequence_due) {
            packet *next = from->held;
            from->held = next->next;
            from->sequence_due++;
            make_ready(self, next);
        }
    }
}

static void take_message(transport *self, packet *in, MPI_Status *status)
{
    int bytes = 0;
    bool whole = MPI_Get_count(status, MPI_BYTE, &bytes) == MPI_SUCCESS && bytes >= (int)HEAD_BYTES &&
                 (trm_load_u32(in->bytes + 4) & ~HAS_TRAILER) == (uint32_t)bytes - HEAD_BYTES &&
                 status->MPI_SOURCE >= 0 && (uint32_t)status->MPI_SOURCE < self->base.ranks;
    if (!whole) {
        drop(self, in);
        return;
    }
    in->len = (uint32_t)bytes - HEAD_BYTES;
    in->peer = (uint32_t)status->MPI_SOURCE;
    take_in_order(self, in);
}

static unsigned take_receives(transport *self)
{
    int count = 0;
    for (unsigned i = 0; i < self->receives_count && self->ready_count < READY_MAX; i++)
        if (self->receives[i] == MPI_REQUEST_NULL)
            post_receive(self, i);
    int result = test_some(self, self->receives, self->receives_count, &count);
    /* Open MPI looks at the requests first and at the network after that, so a message would wait for the
     * end of the next sleep. */
    if (result == MPI_SUCCESS && count == 0)
        result = test_some(self, self->receives, self->receives_count, &count);
    if (!any_completed(result, count))
        return 0;
    /* MPI_Testsome lists completions by slot, not in matching order. The sequence numbers restore the
     * order. */
    for (int i = 0; i < count; i++) {
        unsigned slot = (unsigned)self->indices[i];
        int error = result == MPI_SUCCESS ? MPI_SUCCESS : self->statuses[i].MPI_ERROR;
        if (stays_posted(error))
            continue;
        if (self->posted_as[slot] > self->matched)
            self->matched = self->posted_as[slot];
        packet *in = self->receiving[slot];
        self->receiving[slot] = NULL;
        if (error != MPI_SUCCESS) {
            self->dropped++; /* longer than anything that we send, or its sender has died */
            packet_give(self, in);
        } else {
            take_message(self, in, &self->statuses[i]);
        }
        if (self->ready_count < READY_MAX)
            post_receive(self, slot);
    }
    return (unsigned)count;
}

/* A message waits only if every posted receive has matched another. */
static bool has_unmatched_message(void)
{
    int waits = 0;
    trm_call_begin(TRM_CALL_NO_PEER);
    int result = MPI_Iprobe(MPI_ANY_SOURCE, TAG, MPI_COMM_WORLD, &waits, MPI_STATUS_IGNORE);
    trm_call_end();
    return result == MPI_SUCCESS && waits;
}

/* A receive is blocked if it had matched at the last look, and is still not complete. */
static void replace_blocked_receives(transport *self, uint64_t now_ns)
{
    unsigned wanted = RECEIVES;
    for (unsigned i = 0; i < self->receives_count; i++)
        wanted += self->receives[i] != MPI_REQUEST_NULL && self->posted_as[i] <= self->matched_then;
    while (self->receives_count < wanted && self->receives_count < RECEIVES_MAX)
        self->receives[self->receives_count++] = MPI_REQUEST_NULL; /* take_receives posts it */
    if (self->matched == self->matched_then && has_unmatched_message())
        self->matched = self->posted;
    self->matched_then = self->matched;
    self->look_ns = now_ns + BLOCKED_LOOK_MS * TRM_NS_PER_MS;
}

static void release(transport *self)
{
    packet_give(self, self->current);
    self->current = NULL;
}

static trm_status mpi_receive(trm_transport *base, uint32_t *from, const uint8_t **bytes, size_t *len)
{
    transport *self = (transport *)base;
    release(self);
    packet *in = list_take(&self->ready);
    if (!in)
        return TRM_AGAIN;
    if (in->peer == base->rank)
        self->self_bytes -= in->len;
    else
        self->ready_count--;
    self->current = in;
    *from = in->peer;
    *bytes = in->bytes + HEAD_BYTES;
    *len = in->len;
    return TRM_OK;
}

static bool mpi_keep_packet(trm_transport *base, packet **lent)
{
    transport *self = (transport *)base;
    packet *kept = self->current;
    if (!kept || kept->room != TRM_MESSAGE_BYTES_MAX || kept->len < LENT_BYTES_MIN)
        return false;
    packet_give(self, *lent);
    *lent = kept;
    self->current = NULL;
    return true;
}

static unsigned mpi_poll(trm_transport *base)
{
    transport *self = (transport *)base;
    release(self);
    uint64_t now_ns = trm_clock_now_ns();
    if (self->retry_ns && now_ns >= self->retry_ns)
        retry_refused(self, now_ns);
    unsigned sent = take_sends(self), received = take_receives(self);
    if (now_ns >= self->look_ns)
        replace_blocked_receives(self, now_ns);
    return sent + received + take_attachments(self);
}

static void mpi_offer(trm_transport *base, uint8_t *room)
{
    trm_attachments_offer(((transport *)base)->attachments, room);
}

static unsigned mpi_rooms(trm_transport *base)
{
    return trm_attachments_rooms(((transport *)base)->attachments);
}

static uint8_t *mpi_withdraw(trm_transport *base)
{
    return trm_attachments_withdraw(((transport *)base)->attachments);
}

static uint8_t *mpi_keep_room(trm_transport *base, size_t *len)
{
    packet *message = ((transport *)base)->current;
    uint8_t *room = message ? message->attached : NULL;
    if (!room)
        return NULL;
    *len = message->attached_len;
    message->attached = NULL;
    return room;
}

static size_t mpi_pending_bytes(trm_transport *base, uint32_t to)
{
    transport *self = (transport *)base;
    return to == base->rank ? self->self_bytes : self->peers[to].pending_bytes;
}

/* ---- Open and close ------------------------------------------------------------------------ */

/* Packets of unfinished requests. MPI may access them until the process exits. */
static packet *left_to_mpi;

static void leave_to_mpi(packet *left)
{
    left->next = left_to_mpi;
    left_to_mpi = left;
}

static void cancel_receives(transport *self)
{
    int done;
    for (unsigned i = 0; i < self->receives_count; i++) {
        if (self->receives[i] == MPI_REQUEST_NULL)
            continue;
        MPI_Cancel(&self->receives[i]);
        done = 0;
        for (unsigned step = 0; step < CLOSE_STEPS_MAX && !done; step++)
            MPI_Test(&self->receives[i], &done, MPI_STATUS_IGNORE);
        if (!done) {
            leave_to_mpi(self->receiving[i]);
            self->receiving[i] = NULL;
        }
    }
}

static void free_packets(packet *first)
{
    while (first) {
        packet *next = first->next;
        free(first);
        first = next;
    }
}

static void free_all(transport *self)
{
    for (unsigned i = 0; i < self->sends_count; i++)
        leave_to_mpi(self->sending[i]);
    for (unsigned i = 0; i < self->receives_count; i++)
        free(self->receiving[i]);
    for (uint32_t i = 0; self->peers && i < self->base.ranks; i++) {
        free_packets(self->peers[i].queue.first);
        free_packets(self->peers[i].held);
    }
    free_packets(self->ready.first);
    free_packets(self->small_free);
    free_packets(self->large_free);
    trm_attachments_destroy(self->attachments);
    free(self->current);
    free(self->sends);
    free(self->sending);
    free(self->indices);
    free(self->statuses);
    free(self->peers);
    free(self);
}

static bool all_sent(const transport *self)
{
    for (uint32_t i = 0; i < self->base.ranks; i++)
        if (self->peers[i].queue.first || (self->peers[i].in_flight && !self->peers[i].dead))
            return false;
    return true;
}

static void mpi_close(trm_transport *base, uint64_t linger_ms)
{
    transport *self = (transport *)base;
    uint64_t end_ns = trm_clock_now_ns() + linger_ms * TRM_NS_PER_MS;
    while (!all_sent(self) && trm_clock_now_ns() < end_ns) {
        mpi_poll(base);
        packet *in;
        while ((in = list_take(&self->ready))) { /* keep receiving: other ranks' sends may depend on it */
            self->ready_count -= in->peer != base->rank;
            packet_give(self, in);
        }
    }
    if (self->dropped)
        trm_debug("%llu messages were dropped", (unsigned long long)self->dropped);
    if (!trm_finalize_wait_s)
        trm_transport_mpi_exit();
    trm_call_begin(TRM_CALL_NO_PEER);
    cancel_receives(self);
    trm_call_end();
    /* Open MPI 5 kills a rank in MPI_Finalize if mpirun is gone, so remove its segment first. Open MPI 4
     * would complain about a missing segment. */
    if (strstr(trm_transport_mpi_segment(), "/sm_segment."))
        unlink(trm_transport_mpi_segment());
    trm_transport_mpi_finalize();
    free_all(self);
}

static const trm_attachment_ops attachment_ops = {.send = mpi_send_attached,
                                                  .offer = mpi_offer,
                                                  .rooms = mpi_rooms,
                                                  .withdraw = mpi_withdraw,
                                                  .keep = mpi_keep_room};

static const trm_transport_ops mpi_ops = {.send = mpi_send,
                                          .receive = mpi_receive,
                                          .send_packet = mpi_send_packet,
                                          .keep_packet = mpi_keep_packet,
                                          .attachments = &attachment_ops,
                                          .poll = mpi_poll,
                                          .pending_bytes = mpi_pending_bytes,
                                          .forget = mpi_forget,
                                          .close = mpi_close};

static trm_status begin_mpi(int *rank, int *ranks, trm_err *err)
{
    int begun = 0, provided = 0;
    if (MPI_Initialized(&begun) != MPI_SUCCESS || begun)
        return trm_err_set(err, TRM_ELAUNCH, "MPI has been started already");
    trm_tcp_tuning_apply();
    /* Other threads (the log's writer) do not call MPI. */
    trm_leak_check_pause();
    int result = MPI_Init_thread(NULL, NULL, MPI_THREAD_FUNNELED, &provided);
    trm_leak_check_resume();
    if (result != MPI_SUCCESS)
        return trm_err_set(err, TRM_ELAUNCH, "MPI cannot be started");
    MPI_Comm_set_errhandler(MPI_COMM_WORLD, MPI_ERRORS_RETURN);
    MPI_Comm_set_errhandler(MPI_COMM_SELF, MPI_ERRORS_RETURN); /* MPI 4: for errors without a communicator */
    if (MPI_Comm_rank(MPI_COMM_WORLD, rank) != MPI_SUCCESS ||
        MPI_Comm_size(MPI_COMM_WORLD, ranks) != MPI_SUCCESS)
        return trm_err_set(err, TRM_ELAUNCH, "cannot get this process's rank from MPI");
    allow_refusals();
    trm_tcp_resets_hide();
    trm_transport_mpi_find_segment();
    return TRM_OK;
}

trm_status trm_transport_mpi_open(trm_transport **out, trm_err *err)
{
    int rank = 0, ranks = 0;
    trm_status status = begin_mpi(&rank, &ranks, err);
    if (status != TRM_OK)
        return status;
    transport *self = calloc(1, sizeof *self);
    if (self) {
        self->base = (trm_transport){.ops = &mpi_ops, .rank = (uint32_t)rank, .ranks = (uint32_t)ranks};
        for (unsigned i = 0; i < RECEIVES; i++)
            self->receives[i] = MPI_REQUEST_NULL;
        self->receives_count = RECEIVES;
        self->peers = calloc((size_t)ranks, sizeof *self->peers);
        self->attachments = trm_attachments_create();
        if (self->peers && self->attachments && sends_grow(self)) {
            for (unsigned i = 0; i < RECEIVES; i++)
                post_receive(self, i);
            *out = &self->base;
            return TRM_OK;
        }
        free_all(self);
    }
    trm_transport_mpi_finalize();
    return trm_err_set(err, TRM_ENOMEM, "no memory for the messages of %d ranks", ranks);
}
