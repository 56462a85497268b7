/* See fetch_serve.h. Each run has at most one work item in flight, which reads all blocks requested since
 * the previous one. */
#include "workers/shuffle/fetch_serve.h"

#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/base/min_max.h"
#include "workers/runs/compress_policy.h"
#include "workers/runs/pooled_fs.h"
#include "workers/runs/run_pack.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_store.h"
#include "workers/shuffle/block_codec.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define STEP_REQUESTS 64u            /* requests examined per step */
#define COMPRESS_BYTES_MIN 1024u     /* a shorter block is one network packet anyway */
#define PENDING_BYTES_MAX (2u << 20) /* per rank; more would not fit the send queue */

typedef struct request {
    uint32_t from;
    trm_fetch fetch;
    uint64_t came_ns;
    uint8_t *names; /* owned; the copy that fetch.names points to */
} request;

typedef struct answer {
    struct answer *next;
    request asked;
    trm_status status;
    uint32_t bytes_len;
    trm_codec_id codec;  /* to try */
    uint32_t stored_len; /* 0: the packet has the bytes as they were read */
    uint64_t compress_ns;
    uint32_t more;         /* not 0: a pack, with this many further runs */
    trm_packet *packet;    /* the block is read into it, behind room for the frame's head */
    trm_attachment pinned; /* in place of that, if it has pieces; possible if it has a context */
} answer;

_Static_assert(TRM_BLOCK_HEAD_BYTES + TRM_FETCH_BLOCK_BYTES <= TRM_MESSAGE_BYTES_MAX,
               "a block fits a packet");

/* An open slice of a run. While its work item is in flight, the work item owns all fields except the last
 * group. */
typedef struct open_run {
    trm_work work;
    trm_fs *fs;
    uint64_t (*now_ns)(void);
    char store[TRM_STORE_PATH_BYTES];
    uint64_t epoch;
    trm_fetch what; /* task, attempt, first, last */
    trm_file *file;
    trm_run_slice slice;
    trm_status status; /* not TRM_OK: it cannot be read */
    trm_err err;
    answer *reading;
    char path[TRM_STORE_PATH_BYTES + 128];
    /* Owned by the server. */
    answer *next, **last;
    bool on_its_way;
    bool over;          /* replaced or unreadable: takes no more requests */
    uint64_t used_last; /* number of the last request that used it */
} open_run;

struct trm_fetch_server {
    trm_fs *fs;
    trm_background *background;
    trm_sender *sender;
    const char *run_store;
    open_run *runs[TRM_SERVE_OPEN_MAX];
    uint64_t requests;
    request *queue; /* a ring */
    unsigned first, count;
    answer *spare;
    unsigned answers; /* in use, that is, not in `spare` */
    trm_compress_policy policy;
    uint64_t (*now_ns)(void);
    uint64_t step_ns;   /* of the last step */
    trm_run_pool *pool; /* NULL: it sends no attachments */
};

trm_status trm_fetch_server_create(trm_fetch_server **out, trm_fs *fs, trm_background *background,
                                   trm_sender *sender, const char *run_store, trm_err *err)
{
    trm_fetch_server *self = calloc(1, sizeof *self);
    request *queue = malloc(TRM_SERVE_QUEUE_MAX * sizeof *queue);
    if (!self || !queue) {
        free(self);
        free(queue);
        return trm_err_set(err, TRM_ENOMEM, "no memory to serve runs");
    }
    *self = (trm_fetch_server){
        .fs = fs, .background = background, .sender = sender, .run_store = run_store, .queue = queue};
    trm_compress_policy_init(&self->policy, TRM_COMPRESS_NONE, TRM_CODEC_LEVEL_MIN, 0);
    *out = self;
    return TRM_OK;
}

void trm_fetch_server_allow_compression(trm_fetch_server *self, uint64_t (*now_ns)(void))
{
    self->policy.mode = TRM_COMPRESS_AUTO;
    self->now_ns = now_ns;
}

void trm_fetch_server_use_pool(trm_fetch_server *self, trm_run_pool *pool)
{
    self->pool = self->sender->transport->ops->attachments ? pool : NULL;
}

static void unpin(void *pool, struct iovec piece)
{
    trm_run_pool_unpin(pool, piece);
}

static void free_answers(answer *first)
{
    while (first) {
        answer *next = first->next;
        trm_attachment_release(&first->pinned, 0);
        free(first->asked.names);
        free(first->packet);
        free(first);
        first = next;
    }
}

/* ---- Reading a run in the background ------------------------------------------------------------- */

/* Checks that the run's own metadata matches its file name. */
static trm_status open_slice(open_run *self)
{
    trm_run_slice *slice = &self->slice;
    trm_status status =
        trm_run_slice_open(slice, self->file, self->path, self->what.first, self->what.last, &self->err);
    if (status != TRM_OK || (slice->task == self->what.task && slice->attempt == self->what.attempt &&
                             self->what.last <= slice->partitions))
        return status;
    return trm_err_set(&self->err, TRM_ECORRUPT, "%s: not the run of task %u, attempt %u", self->path,
                       self->what.task, self->what.attempt);
}

/* Pins as many bytes as lie in the pool without a gap. Returns false if there are none. */
static bool pin_block(const open_run *self, answer *to)
{
    const trm_fetch *fetch = &to->asked.fetch;
    trm_attachment *all = &to->pinned;
    for (uint64_t in_run = 0; all->context && all->pieces < TRM_ATTACHMENT_PIECES_MAX;) {
        uint64_t together = trm_run_slice_locate(&self->slice, fetch->offset + to->bytes_len, &in_run);
        struct iovec next =
            trm_pooled_fs_pin(self->file, in_run, trm_smaller(together, fetch->bytes - to->bytes_len));
        if (!next.iov_len)
            break;
        to->bytes_len += (uint32_t)next.iov_len;
        struct iovec *end = all->piece + all->pieces;
        bool begins_chunk = in_run % TRM_CHUNK_BYTES == 0; /* a piece has only one pin of each */
        if (all->pieces && begins_chunk && (uint8_t *)end[-1].iov_base + end[-1].iov_len == next.iov_base)
            end[-1].iov_len += next.iov_len;
        else
            all->piece[all->pieces++] = next;
    }
    return all->pieces > 0;
}

static trm_status read_block(open_run *self, answer *to)
{
    const trm_fetch *fetch = &to->asked.fetch;
    uint64_t total = self->slice.total_bytes;
    if (fetch->offset >= total)
        return trm_err_set(&self->err, TRM_ECORRUPT, "rank %u requested bytes past the end of a run",
                           to->asked.from);
    if (pin_block(self, to))
        return TRM_OK;
    uint64_t left = total - fetch->offset;
    uint32_t most = fetch->bytes < TRM_FETCH_BLOCK_BYTES ? fetch->bytes : TRM_FETCH_BLOCK_BYTES;
    to->bytes_len = left < most ? (uint32_t)left : most;
    return trm_run_slice_read(&self->slice, self->file, fetch->offset,
                              trm_packet_payload(to->packet) + TRM_BLOCK_HEAD_BYTES, to->bytes_len,
                              &self->err);
}

static trm_status put_in_packet(void *context, const void *bytes, size_t len, trm_err *err)
{
    answer *to = context;
    assert(to->bytes_len + len <= TRM_FETCH_BLOCK_BYTES);
    memcpy(trm_packet_payload(to->packet) + TRM_BLOCK_HEAD_BYTES + to->bytes_len, bytes, len);
    to->bytes_len += (uint32_t)len;
    return TRM_OK;
}

static bool add_run(const open_run *self, trm_run_pack *pack, trm_pack_member run)
{
    char path[sizeof self->path];
    trm_err err;
    return trm_run_name(self->store, self->epoch, run.task, run.attempt, path, sizeof path) == TRM_OK &&
           trm_run_pack_add(pack, self->fs, path, &run, 1, UINT64_MAX, &err) == TRM_OK;
}

/* Packs the named runs up to the first that does not fit or cannot be read. That one is requested again, and
 * then gets an answer of its own. Returns false if there is nothing to pack. */
static bool read_pack(const open_run *self, answer *to)
{
    const trm_fetch *fetch = &to->asked.fetch;
    trm_run_pack pack;
    trm_err err;
    trm_run_pack_init(&pack, fetch->first, fetch->last,
                      fetch->bytes < TRM_FETCH_BLOCK_BYTES ? fetch->bytes : TRM_FETCH_BLOCK_BYTES);
    bool fits = add_run(self, &pack, (trm_pack_member){fetch->task, fetch->attempt});
    for (const uint8_t *name = fetch->names; fits && to->more < fetch->more; name += TRM_FETCH_NAME_BYTES) {
        fits = add_run(self, &pack, (trm_pack_member){trm_load_u32(name), trm_load_u32(name + 4)});
        to->more += fits;
    }
    if (to->more && trm_run_pack_finish(&pack, put_in_packet, to, &err) != TRM_OK)
        to->more = 0;
    trm_run_pack_close(&pack);
    return to->more > 0;
}

static trm_status read_answer(open_run *self, answer *to)
{
    to->more = to->bytes_len = to->stored_len = 0;
    if (to->asked.fetch.more && read_pack(self, to))
        return TRM_OK;
    if (self->status == TRM_OK && !self->file) {
        self->status = self->fs->ops->open(self->fs, self->path, TRM_FS_READ, &self->file, &self->err);
        if (self->status == TRM_OK)
            self->status = open_slice(self);
    }
    if (self->status == TRM_OK)
        self->status = read_block(self, to);
    return self->status;
}

static void compress_answer(const open_run *self, trm_block_codec *codec, answer *read)
{
    uint8_t *bytes = trm_packet_payload(read->packet) + TRM_BLOCK_HEAD_BYTES;
    uint64_t began_ns = self->now_ns ? self->now_ns() : 0;
    read->stored_len = (uint32_t)trm_block_codec_compress(codec, read->codec, bytes, read->bytes_len);
    read->compress_ns = self->now_ns ? self->now_ns() - began_ns : 0;
}

static void run(trm_work *work)
{
    open_run *self = (open_run *)work;
    trm_block_codec codec = {0};
    for (answer *at = self->reading; at; at = at->next) {
        at->status = read_answer(self, at);
        if (at->status != TRM_OK || at->bytes_len < COMPRESS_BYTES_MIN)
            at->codec = TRM_CODEC_NONE;
        if (at->codec != TRM_CODEC_NONE)
            compress_answer(self, &codec, at);
    }
    trm_block_codec_close(&codec);
}

static void destroy(trm_work *work)
{
    open_run *self = (open_run *)work;
    if (self->file)
        self->fs->ops->close(self->file);
    trm_run_slice_close(&self->slice);
    free_answers(self->reading);
    free_answers(self->next);
    free(self);
}

/* ---- Cache of open runs ---------------------------------------------------------------------------- */

static void close_run(trm_fetch_server *self, open_run **at)
{
    trm_background_discard(self->background, &(*at)->work);
    *at = NULL;
}

void trm_fetch_server_reset(trm_fetch_server *self)
{
    for (unsigned i = 0; i < TRM_SERVE_OPEN_MAX; i++) {
        open_run *at = self->runs[i];
        if (at && at->on_its_way)
            at->over = true;
        else if (at)
            close_run(self, &self->runs[i]);
    }
}

void trm_fetch_server_destroy(trm_fetch_server *self)
{
    if (!self)
        return;
    trm_fetch_server_reset(self);
    for (unsigned i = 0; i < TRM_SERVE_OPEN_MAX; i++)
        trm_work_detach(self->runs[i] ? &self->runs[i]->work : NULL);
    free_answers(self->spare);
    for (unsigned i = 0; i < self->count; i++)
        free(self->queue[(self->first + i) % TRM_SERVE_QUEUE_MAX].names);
    free(self->queue);
    free(self);
}

static bool is_of(const open_run *run, const trm_fetch *fetch)
{
    return !run->over && run->what.task == fetch->task && run->what.attempt == fetch->attempt &&
           run->what.first == fetch->first && run->what.last == fetch->last;
}

/* Returns a free slot, else that of the least recently used idle run, else NULL. */
static open_run **find_room(trm_fetch_server *self)
{
    open_run **found = NULL;
    for (unsigned i = 0; i < TRM_SERVE_OPEN_MAX; i++) {
        open_run **at = &self->runs[i];
        if (!*at)
            return at;
        if (!(*at)->on_its_way && !(*at)->next && (!found || (*at)->used_last < (*found)->used_last))
            found = at;
    }
    return found;
}

/* Returns NULL if all slots are busy or memory runs out. */
static open_run *find_run(trm_fetch_server *self, const trm_fetch *fetch)
{
    for (unsigned i = 0; i < TRM_SERVE_OPEN_MAX; i++)
        if (self->runs[i] && is_of(self->runs[i], fetch))
            return self->runs[i];
    open_run **room = find_room(self), *made = room ? malloc(sizeof *made) : NULL;
    if (!made)
        return NULL;
    if (*room)
        close_run(self, room);
    *made = (open_run){.work = {.run = run, .destroy = destroy},
                       .fs = self->fs,
                       .now_ns = self->now_ns,
                       .epoch = self->sender->epoch,
                       .what = *fetch};
    snprintf(made->store, sizeof made->store, "%s", self->run_store);
    made->last = &made->next;
    made->status = trm_run_name(self->run_store, self->sender->epoch, fetch->task, fetch->attempt, made->path,
                                sizeof made->path);
    *room = made;
    return made;
}

/* ---- Requests ---------------------------------------------------------------------------------------- */

bool trm_fetch_server_request(trm_fetch_server *self, uint32_t from, const trm_fetch *fetch, uint64_t now_ns)
{
    if (self->count == TRM_SERVE_QUEUE_MAX || fetch->first >= fetch->last || fetch->bytes == 0)
        return false;
    size_t names_bytes = (size_t)fetch->more * TRM_FETCH_NAME_BYTES;
    /* It may have arrived at any time since the last step, and that wait is not the link's. */
    uint64_t came_ns = self->step_ns && self->step_ns < now_ns ? self->step_ns : now_ns;
    request asked = {.from = from, .fetch = *fetch, .came_ns = came_ns};
    asked.fetch.names = asked.names = names_bytes ? malloc(names_bytes) : NULL;
    if (asked.names)
        memcpy(asked.names, fetch->names, names_bytes);
    else
        asked.fetch.more = 0;
    self->queue[(self->first + self->count++) % TRM_SERVE_QUEUE_MAX] = asked;
    return true;
}

static answer *answer_create(void)
{
    answer *made = calloc(1, sizeof *made);
    if (made && (made->packet = trm_packet_create()))
        return made;
    free(made);
    return NULL;
}

static answer *answer_make(trm_fetch_server *self)
{
    answer *made = self->spare;
    if (made)
        self->spare = made->next;
    else
        made = answer_create();
    self->answers += made != NULL;
    return made;
}

/* Adds the request to its run's next batch of reads. Returns false if it has to wait. */
static bool begin(trm_fetch_server *self, const request *asked)
{
    trm_transport *transport = self->sender->transport;
    if (transport->ops->pending_bytes(transport, asked->from) > PENDING_BYTES_MAX)
        return false;
    open_run *from = find_run(self, &asked->fetch);
    answer *made = from ? answer_make(self) : NULL;
    if (!made)
        return false;
    made->next = NULL;
    made->asked = *asked;
    trm_compress_policy_set_link(&self->policy, (double)asked->fetch.link_bytes_s);
    made->codec = trm_compress_policy_wants(&self->policy, true);
    bool may_attach = asked->fetch.bytes > TRM_FETCH_BLOCK_BYTES && asked->from != transport->rank;
    made->pinned = (trm_attachment){.release = unpin};
    if (may_attach && made->codec == TRM_CODEC_NONE)
        made->pinned.context = self->pool;
    *from->last = made;
    from->last = &made->next;
    from->used_last = ++self->requests;
    return true;
}

static void begin_some(trm_fetch_server *self)
{
    unsigned waiting = self->count;
    for (unsigned i = 0; i < waiting && i < STEP_REQUESTS && self->answers < TRM_SERVE_BLOCKS_MAX; i++) {
        request asked = self->queue[self->first];
        self->first = (self->first + 1) % TRM_SERVE_QUEUE_MAX;
        self->count--;
        if (!begin(self, &asked)) /* requeue at the back */
            self->queue[(self->first + self->count++) % TRM_SERVE_QUEUE_MAX] = asked;
    }
}

/* Maps an error to one that the requesting rank can act on. */
static uint32_t told_status(trm_status status)
{
    return status == TRM_ECORRUPT || status == TRM_EVERSION ? TRM_ECORRUPT : TRM_ELOST;
}

/* Sends a block. If the transport is full, requeues the request, so the block is read again. */
static void tell(trm_fetch_server *self, const open_run *run, answer *read, uint64_t now_ns)
{
    const trm_fetch *fetch = &read->asked.fetch;
    uint64_t held_us = now_ns > read->asked.came_ns ? (now_ns - read->asked.came_ns) / 1000 : 0;
    trm_block block = {.task = fetch->task,
                       .attempt = fetch->attempt,
                       .first = fetch->first,
                       .last = fetch->last,
                       .offset = fetch->offset,
                       .sent_us = (uint32_t)(now_ns / 1000),
                       .held_us = held_us < UINT32_MAX ? (uint32_t)held_us : UINT32_MAX};
    if (read->status == TRM_OK) {
        block.total_bytes = read->more ? read->bytes_len : run->slice.total_bytes;
        block.more = read->more;
        block.names_crc =
            read->more ? trm_crc32c(0, fetch->names, (size_t)read->more * TRM_FETCH_NAME_BYTES) : 0;
        block.bytes_len = read->stored_len ? read->stored_len : read->bytes_len;
        block.codec = read->stored_len ? read->codec : TRM_CODEC_NONE;
        block.raw_len = read->stored_len ? read->bytes_len : 0;
    } else {
        trm_debug("task %u, attempt %u cannot be served to rank %u: %s", fetch->task, fetch->attempt,
                  read->asked.from, run->err.text);
        block.status = told_status(read->status);
    }
    if (read->pinned.pieces)
        block.bytes_len = 0;
    trm_block_encode_head(&block, trm_sender_begin(self->sender, TRM_WIRE_BLOCK));
    trm_status status;
    trm_fetch again = *fetch;
    if (read->pinned.pieces)
        status = trm_sender_send_attached(self->sender, read->asked.from, &read->pinned);
    else
        status = trm_sender_send_packet(self->sender, read->asked.from, &read->packet, block.bytes_len);
    read->pinned.pieces = 0;
    again.bytes = (uint32_t)trm_smaller(again.bytes, TRM_FETCH_BLOCK_BYTES); /* packets have a queue */
    if (status != TRM_OK)
        trm_fetch_server_request(self, read->asked.from, &again, read->asked.came_ns);
}

static void end_reading(trm_fetch_server *self, open_run *run, uint64_t now_ns)
{
    run->on_its_way = false;
    while (run->reading) {
        answer *read = run->reading;
        run->reading = read->next;
        if (read->codec != TRM_CODEC_NONE)
            trm_compress_policy_compressed(&self->policy, read->codec, read->bytes_len, read->stored_len,
                                           read->compress_ns);
        tell(self, run, read, now_ns);
        free(read->asked.names);
        read->asked.names = NULL;
        read->next = self->spare;
        self->spare = read;
        self->answers--;
    }
}

bool trm_fetch_server_step(trm_fetch_server *self, uint64_t now_ns)
{
    bool any = false;
    self->step_ns = now_ns;
    for (unsigned i = 0; i < TRM_SERVE_OPEN_MAX && self->answers; i++) {
        open_run *run = self->runs[i];
        if (!run || !run->on_its_way || !trm_work_is_done(&run->work))
            continue;
        any = true;
        end_reading(self, run, now_ns);
        run->over |= run->status != TRM_OK;
        if (run->over && !run->next)
            close_run(self, &self->runs[i]);
    }
    begin_some(self);
    for (unsigned i = 0; i < TRM_SERVE_OPEN_MAX && self->answers; i++) {
        open_run *run = self->runs[i];
        if (!run || run->on_its_way || !run->next)
            continue;
        any = true;
        run->reading = run->next;
        run->next = NULL;
        run->last = &run->next;
        run->on_its_way = true;
        trm_background_submit(self->background, &run->work);
    }
    return any;
}
