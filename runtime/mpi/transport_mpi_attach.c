/* See transport_mpi_attach.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/transport_mpi_attach.h"

#include "runtime/base/bytes.h"
#include "runtime/mpi/call_watchdog.h"

#include <mpi.h>

#include <assert.h>
#include <string.h>

#define TAG_FIRST 2u
#define TAGS 30000u /* every MPI has 32,767 */
#define REQUESTS_MAX 2048u
#define SENDS_MAX (REQUESTS_MAX / 2)

typedef struct arrival {
    struct arrival *next; /* among those that have ended */
    trm_packet *message;
    uint8_t *room;
    bool is_own_room; /* from malloc, because a piece that nobody receives would stay in MPI for ever */
    bool has_failed;
    unsigned waiting; /* pieces */
} arrival;

typedef struct transfer {
    arrival *of; /* NULL: a send */
    struct iovec piece;
    void (*release)(void *context, struct iovec piece);
    void *context;
} transfer;

struct trm_attachments {
    MPI_Request request[REQUESTS_MAX]; /* without gaps */
    transfer transfer[REQUESTS_MAX];
    unsigned count, sends;
    int index[REQUESTS_MAX]; /* for MPI_Testsome */
    MPI_Status status[REQUESTS_MAX];
    uint32_t tags_used;
    arrival *ended;
    uint8_t *room[TRM_ATTACHMENT_ROOMS_MAX];
    unsigned rooms;
};

trm_attachments *trm_attachments_create(void)
{
    return calloc(1, sizeof(trm_attachments));
}

void trm_attachments_destroy(trm_attachments *self)
{
    static trm_attachments *volatile left_to_mpi;
    for (trm_packet *unread; self && (unread = trm_attachments_next(self));)
        free(unread);
    if (self && self->count)
        left_to_mpi = self;
    if (self != left_to_mpi)
        free(self);
}

/* ---- Rooms ---- */

void trm_attachments_offer(trm_attachments *self, uint8_t *room)
{
    assert(room && self->rooms < TRM_ATTACHMENT_ROOMS_MAX);
    self->room[self->rooms++] = room;
}

unsigned trm_attachments_rooms(const trm_attachments *self)
{
    return self->rooms;
}

uint8_t *trm_attachments_withdraw(trm_attachments *self)
{
    return self->rooms ? self->room[--self->rooms] : NULL;
}

/* NOLINTBEGIN(clang-analyzer-optin.mpi.MPI-Checker): it does not know that MPI_Testsome ends a request */

/* ---- Sending ---- */

static bool send_piece(trm_attachments *self, uint32_t to, uint32_t tag, const trm_attachment *of, unsigned i)
{
    struct iovec piece = of->piece[i];
    if (self->sends == SENDS_MAX || self->count == REQUESTS_MAX)
        return false;
    trm_call_begin(to);
    int result = MPI_Isend(piece.iov_base, (int)piece.iov_len, MPI_BYTE, (int)to, (int)tag, MPI_COMM_WORLD,
                           &self->request[self->count]);
    trm_call_end();
    if (result != MPI_SUCCESS)
        return false;
    self->transfer[self->count++] =
        (transfer){.piece = piece, .release = of->release, .context = of->context};
    self->sends++;
    return true;
}

bool trm_attachments_send(trm_attachments *self, uint32_t to, const trm_attachment *what,
                          uint8_t trailer[TRM_TRAILER_BYTES])
{
    uint32_t tag = TAG_FIRST + self->tags_used++ % TAGS;
    unsigned sent = 0;
    assert(what->pieces <= TRM_ATTACHMENT_PIECES_MAX);
    memset(trailer, 0, TRM_TRAILER_BYTES);
    trm_store_u32(trailer, tag);
    for (; sent < what->pieces && send_piece(self, to, tag, what, sent); sent++)
        trm_store_u32(trailer + 4 + 4ul * sent, (uint32_t)what->piece[sent].iov_len);
    trm_attachment_release(what, sent);
    return sent > 0;
}

/* ---- Receiving ---- */

static void end_piece(trm_attachments *self, arrival *of, bool has_failed)
{
    of->has_failed |= has_failed;
    if (--of->waiting)
        return;
    of->next = self->ended;
    self->ended = of;
}

static void receive_piece(trm_attachments *self, arrival *of, uint32_t tag, uint32_t len)
{
    trm_packet *message = of->message;
    struct iovec piece = {of->room + message->attached_len, len};
    message->attached_len += len;
    trm_call_begin(message->peer);
    int result = MPI_Irecv(piece.iov_base, (int)len, MPI_BYTE, (int)message->peer, (int)tag, MPI_COMM_WORLD,
                           &self->request[self->count]);
    trm_call_end();
    if (result == MPI_SUCCESS)
        self->transfer[self->count++] = (transfer){.of = of, .piece = piece};
    else
        end_piece(self, of, true);
}

/* Returns the number of pieces; 0 if the trailer is invalid. */
static unsigned count_pieces(const uint8_t *trailer)
{
    uint64_t bytes = 0;
    unsigned pieces = 0;
    for (; pieces < TRM_ATTACHMENT_PIECES_MAX && trm_load_u32(trailer + 4 + 4ul * pieces); pieces++)
        bytes += trm_load_u32(trailer + 4 + 4ul * pieces);
    bool is_valid = trm_load_u32(trailer) - TAG_FIRST < TAGS && bytes <= TRM_ATTACHMENT_BYTES_MAX;
    return is_valid ? pieces : 0;
}

bool trm_attachments_expect(trm_attachments *self, trm_packet *message)
{
    if (message->len < TRM_TRAILER_BYTES)
        return false;
    message->len -= TRM_TRAILER_BYTES;
    const uint8_t *trailer = trm_packet_payload(message) + message->len;
    unsigned pieces = count_pieces(trailer);
    arrival *made = pieces && self->count + pieces <= REQUESTS_MAX ? malloc(sizeof *made) : NULL;
    if (!made)
        return false;
    *made = (arrival){.message = message, .is_own_room = !self->rooms, .waiting = pieces};
    made->room = made->is_own_room ? malloc(TRM_ATTACHMENT_BYTES_MAX) : trm_attachments_withdraw(self);
    if (!made->room) {
        free(made);
        return false;
    }
    message->attached_len = 0;
    for (unsigned i = 0; i < pieces; i++)
        receive_piece(self, made, trm_load_u32(trailer), trm_load_u32(trailer + 4 + 4ul * i));
    return true;
}

trm_packet *trm_attachments_next(trm_attachments *self)
{
    arrival *ended = self->ended;
    if (!ended)
        return NULL;
    trm_packet *message = ended->message;
    self->ended = ended->next;
    if (ended->is_own_room)
        free(ended->room);
    else if (ended->has_failed)
        trm_attachments_offer(self, ended->room);
    else
        message->attached = ended->room;
    free(ended);
    return message;
}

/* NOLINTEND(clang-analyzer-optin.mpi.MPI-Checker) */

/* ---- Progress ---- */

static bool is_whole(const transfer *self, int result, const MPI_Status *status)
{
    int bytes = 0;
    if (result != MPI_SUCCESS && status->MPI_ERROR != MPI_SUCCESS)
        return false;
    return MPI_Get_count(status, MPI_BYTE, &bytes) == MPI_SUCCESS && (size_t)bytes == self->piece.iov_len;
}

static void close_gaps(trm_attachments *self)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < self->count; i++) {
        if (!self->transfer[i].piece.iov_base)
            continue;
        self->transfer[kept] = self->transfer[i];
        self->request[kept++] = self->request[i];
    }
    self->count = kept;
}

unsigned trm_attachments_poll(trm_attachments *self)
{
    int ended = 0, class = MPI_SUCCESS;
    if (!self->count)
        return 0;
    trm_call_begin(TRM_CALL_NO_PEER);
    int result = MPI_Testsome((int)self->count, self->request, &ended, self->index, self->status);
    trm_call_end();
    if (result != MPI_SUCCESS)
        MPI_Error_class(result, &class);
    if ((class != MPI_SUCCESS && class != MPI_ERR_IN_STATUS) || ended == MPI_UNDEFINED || ended <= 0)
        return 0;
    for (int i = 0; i < ended; i++) {
        transfer *at = &self->transfer[self->index[i]];
        if (at->of)
            end_piece(self, at->of, !is_whole(at, result, &self->status[i]));
        else
            at->release(at->context, at->piece);
        self->sends -= !at->of;
        at->piece.iov_base = NULL;
    }
    close_gaps(self);
    return (unsigned)ended;
}
