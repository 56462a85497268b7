/* runtime/mpi/transport_mpi over a stand-in for MPI, in virtual time: the test decides when each request
 * completes and how. Linked with --wrap for the clock. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/transport.h"

#include "runtime/base/bytes.h"
#include "runtime/base/clock.h"
#include "tests/support/draw.h"
#include "tests/support/nth_call.h"
#include "tests/support/own_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <fcntl.h>
#include <mpi.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>

enum { RANKS = 12, SELF = 2, REQUESTS = 256, HEAD = 8, QUEUE = 4 << 20, BLOCK = 256 << 10 };

typedef struct request {
    uint8_t *bytes; /* NULL: free */
    int len, peer, error;
    bool sends, done;
} request;

static struct {
    request all[REQUESTS];
    unsigned started, finalized, refusals, sent;
    unsigned flood; /* messages that must be received before any send completes */
    bool errors_return, eager, hangs, stuck;
    bool forgives_leaks, is_unmatched;
    uint64_t now_ns, tick_ns;
} mpi;
static trm_transport *net;
static uint8_t payload[TRM_MESSAGE_BYTES_MAX];
static long held_before;

uint64_t __wrap_trm_clock_now_ns(void);
uint64_t __wrap_trm_clock_now_ns(void)
{
    return mpi.now_ns += mpi.tick_ns;
}

static int post(request made, MPI_Request *out)
{
    intptr_t i = 1;
    if (mpi.refusals) {
        mpi.refusals--;
        return MPI_ERR_OTHER;
    }
    while (mpi.all[i].bytes)
        assert_true(++i < REQUESTS);
    mpi.all[i] = made;
    mpi.sent += made.sends;
    *out = (MPI_Request)i;
    return MPI_SUCCESS;
}

/* clang-format off */
int MPI_Initialized(int *out) { return *out = (int)mpi.started, MPI_SUCCESS; }
int MPI_Comm_rank(MPI_Comm all, int *out) { return *out = SELF, MPI_SUCCESS; }
int MPI_Comm_size(MPI_Comm all, int *out) { return *out = RANKS, MPI_SUCCESS; }
int MPI_Error_class(int error, int *out) { return *out = error, MPI_SUCCESS; }
int MPI_Get_count(const MPI_Status *of, MPI_Datatype type, int *out) { return *out = of->MPI_TAG, MPI_SUCCESS; }
int MPI_Cancel(MPI_Request *handle) { return mpi.all[(intptr_t)*handle].done = !mpi.stuck, MPI_SUCCESS; }
int MPI_Iprobe(int from, int tag, MPI_Comm all, int *out, MPI_Status *status) { return *out = mpi.is_unmatched, MPI_SUCCESS; }
/* clang-format on */

void __wrap_trm_leak_check_pause(void);
void __wrap_trm_leak_check_pause(void)
{
    mpi.forgives_leaks = true;
}

void __wrap_trm_leak_check_resume(void);
void __wrap_trm_leak_check_resume(void)
{
    mpi.forgives_leaks = false;
}

int MPI_Init_thread(int *argc, char ***argv, int wanted, int *given)
{
    assert_true(mpi.forgives_leaks);
    mpi.started++;
    return MPI_SUCCESS;
}

int MPI_Comm_set_errhandler(MPI_Comm all, MPI_Errhandler handler)
{
    assert_false(mpi.forgives_leaks);
    mpi.errors_return |= all == MPI_COMM_WORLD && handler == MPI_ERRORS_RETURN;
    return MPI_SUCCESS;
}

int MPI_Isend(const void *bytes, int len, MPI_Datatype type, int to, int tag, MPI_Comm all, MPI_Request *out)
{
    return post((request){(uint8_t *)(uintptr_t)bytes, len, to, .sends = true}, out);
}

int MPI_Irecv(void *bytes, int len, MPI_Datatype type, int from, int tag, MPI_Comm all, MPI_Request *out)
{
    return post((request){bytes, len, from, .sends = false}, out);
}

int MPI_Test(MPI_Request *handle, int *done, MPI_Status *status)
{
    request *it = &mpi.all[(intptr_t)*handle];
    if (mpi.flood && !it->sends && !it->done) {
        memcpy(it->bytes, (uint32_t[]){100 - mpi.flood--, 0}, HEAD);
        *it = (request){it->bytes, HEAD, 1, .done = true};
    }
    *done = it->done || (it->sends && mpi.eager && !mpi.flood);
    if (status != MPI_STATUS_IGNORE)
        *status = (MPI_Status){.MPI_SOURCE = it->peer, .MPI_TAG = it->len, .MPI_ERROR = it->error};
    if (*done) {
        it->bytes = NULL;
        *handle = MPI_REQUEST_NULL;
    }
    return MPI_SUCCESS;
}

int MPI_Testsome(int count, MPI_Request handles[], int *found, int indices[], MPI_Status statuses[])
{
    int result = MPI_SUCCESS, active = 0, done;
    *found = 0;
    for (int i = 0; i < count; i++) {
        if (handles[i] == MPI_REQUEST_NULL)
            continue;
        active++;
        MPI_Test(&handles[i], &done, &statuses[*found]);
        if (done && statuses[*found].MPI_ERROR)
            result = MPI_ERR_IN_STATUS;
        if (done)
            indices[(*found)++] = i;
    }
    for (int i = 0; i < *found && result == MPI_SUCCESS; i++)
        statuses[i].MPI_ERROR = MPI_ERR_OTHER; /* undefined in this case */
    *found = active ? *found : MPI_UNDEFINED;
    return result;
}

int MPI_Finalize(void)
{
    mpi.finalized++;
    if (mpi.hangs && names_in(".") != 3 + !!strstr(trm_transport_mpi_segment(), "vader"))
        _exit(3); /* Open MPI 5 may kill the rank here; 4 wants its segment */

    if (mpi.hangs && alarm(0))
        raise(SIGALRM);
    else if (mpi.hangs)
        _exit(1);
    return MPI_SUCCESS;
}

/* An unfinished send to `peer`, or a receive for MPI_ANY_SOURCE; the search starts at `from`. */
static request *pending(int peer, uint64_t from)
{
    for (unsigned i = 0; i < REQUESTS; i++) {
        request *it = &mpi.all[(from + i) % REQUESTS];
        if (it->bytes && !it->done && it->peer == peer)
            return it;
    }
    return NULL;
}

/* A message whose payload is its sequence number. */
static request *arrive(int from, uint32_t sequence)
{
    request *it = pending(MPI_ANY_SOURCE, 0);
    assert_true(it && it->len >= (int)(HEAD + TRM_MESSAGE_BYTES_MAX));
    memcpy(it->bytes, (uint32_t[]){sequence, 4, sequence}, HEAD + 4);
    *it = (request){it->bytes, HEAD + 4, from, .done = true};
    return it;
}

/* Exactly the messages [first, end) are ready. */
static void expect(uint32_t sender, uint32_t first, uint32_t end)
{
    uint32_t from;
    const uint8_t *bytes;
    size_t len;
    net->ops->poll(net);
    while (net->ops->receive(net, &from, &bytes, &len) == TRM_OK) {
        assert_int_equal(from, sender);
        assert_int_equal(trm_load_u32(bytes), first++);
    }
    assert_int_equal(first, end);
}

static trm_status put(uint32_t to, uint32_t number, size_t len)
{
    trm_store_u32(payload, number);
    payload[len - 1] = (uint8_t)number;
    return net->ops->send(net, to, payload, len);
}

static uint32_t fill(uint32_t to, size_t len)
{
    uint32_t count = 0;
    while (put(to, count, len) == TRM_OK)
        assert_true(++count <= QUEUE / len);
    return count;
}

static void shut(void)
{
    mpi.eager = true;
    mpi.tick_ns = 1000;
    if (net)
        net->ops->close(net, 1000);
    net = NULL;
}

static int set_up(void **state)
{
    memset(&mpi, 0, sizeof mpi);
    mpi.now_ns = 1000 * TRM_NS_PER_S;
    held_before = nth.held;
    return trm_transport_mpi_open(&net, NULL);
}

static int tear_down(void **state)
{
    shut();
    assert_true(mpi.errors_return && mpi.finalized == 1 && alarm(0) == 0);
    assert_null(pending(MPI_ANY_SOURCE, 0));
    assert_int_equal(nth.held, held_before);
    return 0;
}

/* Each peer echoes what it is sent; requests complete in any order. */
static void messages_arrive_whole_and_in_order(void **state)
{
    static const size_t lengths[] = {5, 100, 4095, 4096, 4097, 9, 70, 20000, 6, 7, TRM_MESSAGE_BYTES_MAX};
    uint32_t sent[RANKS] = {0}, got[RANKS] = {0}, from;
    const uint8_t *bytes;
    size_t len;
    trm_draw random = trm_draw_from(1);
    for (unsigned turn = 0; turn < 6000; turn++) {
        uint32_t to = (uint32_t)trm_draw_below(&random, RANKS);
        for (unsigned i = 0; i < 3 && turn < 700; i++)
            sent[to] += put(to, sent[to], lengths[(sent[to] + to) % 11]) == TRM_OK;
        request *out = pending((int)to, trm_draw_below(&random, 110));
        if (out) {
            request *in = arrive(out->peer, 0);
            memcpy(in->bytes, out->bytes, (size_t)(in->len = out->len));
            out->done = true;
        }
        if (turn % 5)
            continue;
        net->ops->poll(net);
        for (; net->ops->receive(net, &from, &bytes, &len) == TRM_OK; got[from]++) {
            assert_int_equal(len, lengths[(got[from] + from) % 11]);
            assert_true(trm_load_u32(bytes) == got[from] && bytes[len - 1] == (uint8_t)got[from]);
        }
        net->ops->poll(net);
    }
    assert_memory_equal(got, sent, sizeof got);
    for (uint32_t i = 0; i < RANKS; i++)
        assert_int_equal(net->ops->pending_bytes(net, i), 0);
    assert_true(nth.held - held_before < 14 << 20); /* few packets are kept for reuse */
}

static void a_large_message_is_sent_and_received_in_place(void **state)
{
    enum { AT = 77 };
    uint32_t from;
    const uint8_t *bytes;
    size_t len;
    trm_packet *own = trm_packet_create();
    for (uint32_t number = 0; number < 4; number++) {
        bool is_large = number % 2 == 0;
        size_t sent_len = is_large ? BLOCK : 100;
        uint8_t *message = memset(trm_packet_payload(own) + AT, (int)number + 1, sent_len);
        assert_int_equal(net->ops->send_packet(net, 1, &own, AT, sent_len), TRM_OK);
        request *out = pending(1, 0), *in = arrive(1, 0);
        assert_int_equal(out->bytes + HEAD == message, is_large);
        memset(trm_packet_payload(own), 0, TRM_MESSAGE_BYTES_MAX); /* the caller may use what it has now */
        memcpy(in->bytes, out->bytes, (size_t)(in->len = out->len));
        out->done = true;
        net->ops->poll(net);
        assert_int_equal(net->ops->receive(net, &from, &bytes, &len), TRM_OK);
        assert_int_equal(net->ops->keep_packet(net, &own), is_large);
        assert_int_equal(bytes == trm_packet_payload(own), is_large);
        assert_true(len == sent_len && bytes[0] == number + 1 && bytes[len - 1] == number + 1);
        assert_int_equal(net->ops->pending_bytes(net, 1), 0);
    }
    assert_int_equal(net->ops->send_packet(net, 1, &own, AT, BLOCK), TRM_OK);
    pending(1, 0)->done = true;
    net->ops->poll(net);
    assert_int_equal(put(1, 4711, BLOCK), TRM_OK); /* copied into that same packet */
    assert_int_equal(trm_load_u32(pending(1, 0)->bytes + HEAD), 4711);
    trm_packet *before = own;
    fill(1, BLOCK);
    assert_int_equal(net->ops->send_packet(net, 1, &own, AT, BLOCK), TRM_AGAIN);
    assert_ptr_equal(own, before);
    free(own);
}

static void a_sender_stays_within_its_window(void **state)
{
    OK(put(1, 0, 5));
    request *slow = pending(1, 0), *other;
    slow->peer = 0;
    for (uint32_t i = 1; i < 100; i++)
        OK(put(1, i, 5));
    assert_int_equal(mpi.sent, 8);
    while ((other = pending(1, 0))) {
        other->done = true;
        assert_int_equal(net->ops->poll(net), 1);
    }
    assert_int_equal(mpi.sent, 64);
    shut(); /* sends the rest */
    assert_int_equal(mpi.sent, 100);
}

static void each_queue_has_its_bound(void **state)
{
    for (uint32_t to = 1; to <= 3; to++) {
        assert_int_equal(fill(to, BLOCK), QUEUE / BLOCK);
        assert_int_equal(net->ops->pending_bytes(net, to), QUEUE);
    }
    expect(SELF, 0, QUEUE / BLOCK);
    assert_int_equal(fill(SELF, BLOCK), QUEUE / BLOCK);
}

/* A leader sends heartbeats to a dead voter for as long as nobody replaces it. */
static void small_messages_to_a_dead_rank_take_little_memory(void **state)
{
    long before = nth.held;
    fill(1, 200);
    fill(3, 5000);
    assert_in_range(nth.held - before, 0, 3 * QUEUE);
}

static void a_rank_is_stalled_from_30_s_after_its_last_progress_until_its_next(void **state)
{
    for (int round = 0; round < 2; round++) {
        assert_true(fill(1, BLOCK) > 0);
        mpi.now_ns += 20 * TRM_NS_PER_S;
        pending(1, 0)->done = true;
        net->ops->poll(net);
        mpi.now_ns += 30 * TRM_NS_PER_S - 1;
        assert_int_equal(fill(1, BLOCK), 1);
        mpi.now_ns++;
        OK(put(1, 0, BLOCK));
        OK(put(1, 0, 5));
        assert_int_equal(net->ops->pending_bytes(net, 1), 8 * BLOCK); /* in flight */
        pending(1, 0)->error = MPI_ERR_OTHER;
        mpi.eager = true;
        assert_int_equal(net->ops->poll(net), 8);
        mpi.eager = false;
        mpi.now_ns += 100 * TRM_NS_PER_S; /* idle time does not count */
    }
    OK(put(1, 0, 5));
    assert_int_equal(trm_load_u32(pending(1, 0)->bytes), 18); /* dropped messages leave no gap */
}

static void refused_requests_leave_no_gap(void **state)
{
    mpi.refusals = 1;
    OK(put(1, 0, 50));
    OK(put(1, 1, 7));
    assert_int_equal(net->ops->pending_bytes(net, 1), 7);
    assert_int_equal(trm_load_u32(pending(1, 0)->bytes), 0);
    for (uint32_t i = 0; i < 40; i++) {
        arrive(1, i);
        mpi.refusals = 2;
        expect(1, i, i + 1);
        mpi.refusals = 0;
        net->ops->poll(net);
    }
}

static void foreign_and_repeated_messages_are_dropped(void **state)
{
    arrive(1, 0)->len--;
    arrive(1, 0)->len++;
    arrive(1, 0)->error = MPI_ERR_TRUNCATE;
    request *tiny = arrive(1, 0);
    tiny->len = HEAD - 1;
    trm_store_u32(tiny->bytes + 4, UINT32_MAX);
    arrive(RANKS, 0);
    arrive(1, 256);
    arrive(3, 1); /* is held until the end */
    for (uint32_t i = 255; i > 0; i--) {
        arrive(1, i);
        arrive(1, i);
        expect(1, 0, 0);
    }
    assert_true(nth.held - held_before < 8 << 20);
    arrive(1, 0);
    expect(1, 0, 256);
    arrive(1, 255);
    arrive(1, 257);
    arrive(1, 256);
    expect(1, 256, 258);
}

static void receiving_pauses_while_nobody_reads(void **state)
{
    for (uint32_t round = 0, next = 0; round < 3; round++) {
        uint32_t first = next;
        while (pending(MPI_ANY_SOURCE, 0) && next < 1000) {
            arrive(1, next++);
            assert_int_equal(net->ops->poll(net), 1);
        }
        assert_in_range(next - first, 16, 32);
        expect(1, first, next);
        OK(put(SELF, 0, 5));
        expect(SELF, 0, 1);
    }
}

static void any_allocation_may_fail(void **state)
{
    trm_transport *second;
    assert_int_equal(trm_transport_mpi_open(&second, NULL), TRM_ELAUNCH);
    tear_down(state);
    for (nth_begin(); nth_next(); tear_down(state)) {
        if (set_up(state) != TRM_OK) {
            assert_int_equal(nth_stop(), TRM_ENOMEM);
            continue;
        }
        unsigned taken = 0;
        for (uint32_t i = 0; i < 9 * RANKS; i++)
            taken += put(i % RANKS, i, 5) == TRM_OK && i % RANKS != SELF;
        arrive(1, 1);
        shut();
        assert_in_range(taken - mpi.sent, 0, nth_stop() != TRM_OK);
    }
}

/* With a dead peer; MPI_Finalize hangs, or must not be called. */
static void closing_ends_the_process_and_removes_only_its_segment(void **state)
{
    static const char *const names[] = {"sm_segment.h.1", "vader_segment.h.1", "sm_segment.h.11",
                                        "vader_segment.h.0", "other.1"};
    for (unsigned i = 0; i < 4; i++) {
        int status;
        OK(own_dir_enter());
        pid_t child = fork();
        if (child == 0) {
            setenv("OMPI_COMM_WORLD_LOCAL_RANK", "1", 1);
            setenv("OMPI_COMM_WORLD_LOCAL_SIZE", "12", 1);
            for (unsigned k = 0; k < 5; k++)
                if (k != i % 2)
                    (void)mmap(NULL, 1, PROT_READ, MAP_SHARED, open(names[k], O_RDWR | O_CREAT, 0600), 0);
            set_up(state);
            put(1, 0, 5);
            mpi.hangs = true;
            mpi.tick_ns = TRM_NS_PER_MS;
            trm_transport_mpi_exit_status(42, i / 2 * 1000);
            net->ops->close(net, 100);
            _exit(2);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 42 << 8);
        assert_true(names_in(".") == 3 && !exists(names[1 - i % 2]));
        OK(own_dir_leave());
    }
}

static void nothing_is_sent_to_a_forgotten_rank(void **state)
{
    for (uint32_t i = 0; i < 12; i++)
        OK(put(1, i, 5));
    net->ops->forget(net, 1);
    pending(1, 0)->done = true; /* a send may still complete */
    net->ops->poll(net);
    OK(put(1, 12, 5) || put(3, 0, 5));
    assert_int_equal(mpi.sent, 8 + 1);
    pending(3, 0)->done = true;
    mpi.tick_ns = TRM_NS_PER_MS;
    net->ops->close(net, 5000);
    net = NULL;
    assert_true(mpi.now_ns < 1001 * TRM_NS_PER_S); /* nor does closing wait for it */
    held_before = nth.held;
}

/* A peer that closes at the same time waits for its own sends. */
static void closing_goes_on_receiving_until_all_is_sent(void **state)
{
    OK(put(1, 0, 5) || put(SELF, 0, 5));
    mpi.flood = 100;
    shut();
    assert_true(mpi.flood == 0 && mpi.now_ns < 1000 * TRM_NS_PER_S + TRM_NS_PER_MS);
}

static void buffers_of_unfinished_requests_are_not_freed(void **state)
{
    OK(put(1, 0, BLOCK));
    mpi.stuck = true;
    net->ops->close(net, 0);
    net = NULL;
    assert_int_equal((nth.held - held_before) / BLOCK, 16 + 1);
    held_before = nth.held;
    memset(mpi.all, 0, sizeof mpi.all);
}

static void pass_a_second(void)
{
    for (unsigned i = 0; i < 10; i++) {
        mpi.now_ns += 100 * TRM_NS_PER_MS;
        net->ops->poll(net);
        mpi.is_unmatched &= !pending(MPI_ANY_SOURCE, 0);
    }
}

/* Rank 5 matches receives and dies. Returns how many there were. */
static unsigned block_receives(unsigned most)
{
    unsigned count = 0;
    for (request *it; count < most && (it = pending(MPI_ANY_SOURCE, 0)); count++)
        it->peer = 5;
    return count;
}

static void receives_that_a_dead_rank_keeps_are_replaced(void **state)
{
    pass_a_second();
    assert_int_equal(block_receives(UINT32_MAX), 16);
    mpi.is_unmatched = true;
    pass_a_second();
    assert_int_equal(block_receives(10), 10);
    arrive(1, 0); /* overtakes those ten */
    expect(1, 0, 1);
    pass_a_second();
    assert_int_equal(block_receives(UINT32_MAX), 16);
}

static uint8_t room[TRM_ATTACHMENT_BYTES_MAX];

static void count_released(void *bytes, struct iovec piece)
{
    *(size_t *)bytes += piece.iov_len;
}

/* Sends two pieces to rank 3, and lets their message come back from rank 4. */
static void announce(size_t *released, uint32_t sequence)
{
    trm_attachment two = {{{payload + 7, 1000}, {payload + 5000, 200000}}, 2, count_released, released};
    assert_int_equal(net->ops->attachments->send(net, 3, "head", 4, &two), TRM_OK);
    for (request *out; (out = pending(3, 0)); out->peer = 6) {
        if (out->bytes == payload + 7 || out->bytes == payload + 5000)
            continue;
        request *in = arrive(4, 0);
        memcpy(in->bytes, out->bytes, (size_t)(in->len = out->len));
        trm_store_u32(in->bytes, sequence);
    }
    expect(4, 0, 0);
}

static void an_attachment_is_sent_and_received_in_place(void **state)
{
    const trm_attachment_ops *ops = net->ops->attachments;
    static size_t released; /* some are released only when the transport closes */
    size_t len;
    uint32_t from;
    const uint8_t *bytes;
    ops->offer(net, room);
    announce(&released, 0);
    assert_int_equal(ops->rooms(net), 0);
    request *first = pending(4, 0);
    assert_true(first->bytes == room && first->len == 1000);
    first->done = true;
    expect(4, 0, 0);
    request *second = pending(4, 0);
    assert_true(second->bytes == room + 1000 && second->len == 200000);
    second->done = true;
    assert_int_equal(released, 0);
    mpi.eager = true;
    net->ops->poll(net);
    assert_int_equal(released, 201000);
    assert_int_equal(net->ops->receive(net, &from, &bytes, &len), TRM_OK);
    assert_true(from == 4 && len == 4 && memcmp(bytes, "head", 4) == 0);
    assert_ptr_equal(ops->keep(net, &len), room);
    assert_int_equal(len, 201000);
    assert_null(ops->keep(net, &len));
}

static void a_room_comes_back_unless_it_is_kept(void **state)
{
    enum { UNREAD, BROKEN, SHORT, WAYS };
    static size_t released; /* some are released only when the transport closes */
    size_t len;
    uint32_t from;
    const uint8_t *bytes;
    net->ops->attachments->offer(net, room);
    for (uint32_t way = 0; way < WAYS; way++) {
        announce(&released, way);
        pending(4, 0)->error = way == BROKEN ? MPI_ERR_OTHER : 0;
        pending(4, 0)->len -= way == SHORT;
        for (request *piece; (piece = pending(4, 0));)
            piece->done = true;
        net->ops->poll(net);
        assert_int_equal(net->ops->receive(net, &from, &bytes, &len), way == UNREAD ? TRM_OK : TRM_AGAIN);
        net->ops->poll(net);
        assert_int_equal(net->ops->attachments->rooms(net), 1);
    }
}

static void an_attachment_without_a_room_is_drained_and_dropped(void **state)
{
    static size_t released;
    unsigned pieces = 0;
    announce(&released, 0);
    for (request *piece; (piece = pending(4, 0)); pieces++)
        piece->done = true;
    assert_int_equal(pieces, 2);
    expect(4, 0, 0);
    arrive(4, 1);
    expect(4, 1, 2);
}

static void pieces_that_are_not_sent_are_released(void **state)
{
    static size_t released;
    trm_attachment one = {{{payload, 1000}}, 1, count_released, &released};
    mpi.refusals = 1;
    assert_int_equal(net->ops->attachments->send(net, 3, "head", 4, &one), TRM_AGAIN);
    net->ops->forget(net, 3);
    assert_int_equal(net->ops->attachments->send(net, 3, "head", 4, &one), TRM_OK);
    assert_true(released == 2000 && mpi.sent == 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(messages_arrive_whole_and_in_order),
        TEST(a_sender_stays_within_its_window),
        TEST(a_large_message_is_sent_and_received_in_place),
        TEST(an_attachment_is_sent_and_received_in_place),
        TEST(a_room_comes_back_unless_it_is_kept),
        TEST(an_attachment_without_a_room_is_drained_and_dropped),
        TEST(pieces_that_are_not_sent_are_released),
        TEST(each_queue_has_its_bound),
        TEST(small_messages_to_a_dead_rank_take_little_memory),
        TEST(a_rank_is_stalled_from_30_s_after_its_last_progress_until_its_next),
        TEST(nothing_is_sent_to_a_forgotten_rank),
        TEST(refused_requests_leave_no_gap),
        TEST(foreign_and_repeated_messages_are_dropped),
        TEST(receiving_pauses_while_nobody_reads),
        TEST(any_allocation_may_fail),
        TEST(closing_ends_the_process_and_removes_only_its_segment),
        TEST(closing_goes_on_receiving_until_all_is_sent),
        TEST(buffers_of_unfinished_requests_are_not_freed),
        TEST(receives_that_a_dead_rank_keeps_are_replaced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
