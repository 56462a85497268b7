/* See fetch.h. A slice's entry exists while any operation on its file is pending. If it is requested again
 * while the old file is being removed, the fetch starts after the removal. */
#include "workers/shuffle/fetch_self.h"

#include "runtime/base/clock.h"
#include "runtime/base/min_max.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Creation and destruction -------------------------------------------------------------- */

trm_status trm_fetcher_create(trm_fetcher **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                              const char *run_store, uint32_t ranks, char kind, trm_err *err)
{
    trm_fetcher *self = calloc(1, sizeof *self);
    if (self) {
        *self = (trm_fetcher){.fs = fs,
                              .background = background,
                              .sender = sender,
                              .run_store = run_store,
                              .ranks = ranks,
                              .kind = kind,
                              .free = NONE,
                              .done = {NONE, NONE},
                              .removals = {NONE, NONE}};
        self->peers = malloc(ranks * sizeof *self->peers);
        self->busy = malloc(ranks * sizeof *self->busy);
        for (uint32_t i = 0; self->peers && i < ranks; i++) {
            self->peers[i] = (peer){.waiting = {NONE, NONE}, .more = {NONE, NONE}};
            trm_fetch_window_init(&self->peers[i].window);
        }
        for (uint32_t i = 0; i < TRM_FETCH_CREDITS_ALL; i++)
            self->credits[i].slice = NONE;
        if (self->peers && self->busy && fetch_grow(self)) {
            *out = self;
            return TRM_OK;
        }
    }
    trm_fetcher_destroy(self);
    return trm_err_set(err, TRM_ENOMEM, "no memory to fetch from %u ranks", ranks);
}

void trm_fetcher_use_pool(trm_fetcher *self, trm_run_pool *pool)
{
    trm_fetch_rooms_open(&self->rooms, pool, self->sender->transport, self->background);
}

void trm_fetcher_path(const trm_fetcher *self, const trm_slice_id *id, char *out)
{
    int len = snprintf(out, TRM_FETCH_PATH_BYTES, "%s/%c%u.e%llu.a%u.p%u-%u.run", self->run_store, self->kind,
                       id->task, (unsigned long long)self->sender->epoch, id->attempt, id->first, id->last);
    assert(len > 0 && (size_t)len < TRM_FETCH_PATH_BYTES);
    (void)len;
}

static void free_spare(trm_fetcher *self)
{
    trm_fetch_buffers_free(self->spare);
    self->spare = NULL;
}

void trm_fetcher_destroy(trm_fetcher *self)
{
    if (!self)
        return;
    for (uint32_t i = 0; i < self->files_count; i++)
        trm_fetch_file_discard(self->files[i], self->background);
    for (uint32_t i = 0; i < self->count; i++)
        free(self->slices[i].why);
    free_spare(self);
    trm_fetch_rooms_close(&self->rooms);
    free(self->slices);
    free(self->buckets);
    free(self->peers);
    free(self->busy);
    free(self);
}

/* ---- Adding and discarding slices ------------------------------------------------------------ */

static void make_busy(trm_fetcher *self, uint32_t number)
{
    if (self->peers[number].busy)
        return;
    self->peers[number].busy = true;
    self->busy[self->busy_count++] = number;
}

static void release(trm_fetcher *self, credit *gone)
{
    fetch_end_along(self, gone);
    self->peers[self->slices[gone->slice].from].credits--;
    self->credits_out--;
    gone->slice = NONE;
}

/* A block that is being written keeps its credit until the write completes. */
static void drop_credits(trm_fetcher *self, uint32_t number)
{
    for (uint32_t i = 0; i < TRM_FETCH_CREDITS_ALL && self->credits_out; i++)
        if (self->credits[i].slice == number && self->credits[i].due_ns != UINT64_MAX)
            release(self, &self->credits[i]);
}

static void begin(trm_fetcher *self, uint32_t number)
{
    fetch_list_add(self, number, IN_WAITING);
    make_busy(self, self->slices[number].from);
}

/* Called once all operations on the slice's file are complete. */
static void end_slice(trm_fetcher *self, uint32_t number)
{
    slice *ended = &self->slices[number];
    if (!ended->forgotten) {
        fetch_list_add(self, number, IN_DONE);
    } else if (ended->again == NONE) {
        fetch_slice_free(self, number);
    } else {
        free(ended->why);
        *ended = (slice){.id = ended->id,
                         .from = ended->again,
                         .again = NONE,
                         .used = true,
                         .may_pack = ended->may_pack,
                         .status = TRM_AGAIN,
                         .next_hashed = ended->next_hashed};
        begin(self, number);
    }
}

static void forget(trm_fetcher *self, uint32_t number)
{
    slice *gone = &self->slices[number];
    bool whole = gone->ended && gone->status == TRM_OK;
    self->open -= !gone->ended || gone->again != NONE;
    gone->again = NONE;
    if (gone->forgotten)
        return;
    drop_credits(self, number);
    fetch_list_remove(self, number);
    gone->ended = gone->forgotten = true;
    if (whole)
        fetch_list_add(self, number, IN_REMOVAL);
    else if (!gone->file)
        end_slice(self, number);
}

void trm_fetcher_forget(trm_fetcher *self, const trm_slice_id *id)
{
    uint32_t number = fetch_find(self, id);
    slice whole = {.id = *id, .again = NONE, .used = true, .ended = true, .forgotten = true};
    if (number != NONE)
        forget(self, number);
    else if (fetch_slice_add(self, &whole, &number)) /* else it is removed with the store */
        fetch_list_add(self, number, IN_REMOVAL);
}

static trm_status want(trm_fetcher *self, const trm_slice_id *id, uint32_t from, bool may_pack)
{
    assert(from < self->ranks && id->first < id->last);
    uint32_t number = fetch_find(self, id);
    if (number != NONE && self->slices[number].from == from && !self->slices[number].ended)
        return TRM_OK;
    if (number != NONE) {
        forget(self, number);
        number = fetch_find(self, id);
    }
    if (number != NONE) {
        self->slices[number].again = from;
        self->slices[number].may_pack = may_pack;
    } else {
        slice wanted = {
            .id = *id, .from = from, .again = NONE, .used = true, .may_pack = may_pack, .status = TRM_AGAIN};
        if (!fetch_slice_add(self, &wanted, &number))
            return TRM_ENOMEM;
        begin(self, number);
    }
    self->open++;
    return TRM_OK;
}

trm_status trm_fetcher_want(trm_fetcher *self, const trm_slice_id *id, uint32_t from)
{
    return want(self, id, from, false);
}

trm_status trm_fetcher_want_packed(trm_fetcher *self, const trm_slice_id *id, uint32_t from)
{
    return want(self, id, from, true);
}

/* ---- Finishing a slice ------------------------------------------------------------------------ */

/* The result is reported only after the file is closed or removed: see file_step. */
static void finish(trm_fetcher *self, uint32_t number, trm_status status, const trm_err *why)
{
    slice *ended = &self->slices[number];
    assert(!ended->ended && ended->file);
    drop_credits(self, number);
    fetch_list_remove(self, number);
    ended->ended = true;
    ended->status = status;
    ended->why = why ? malloc(sizeof *why) : NULL;
    if (ended->why)
        *ended->why = *why;
    self->open--;
}

bool trm_fetcher_next(trm_fetcher *self, trm_slice_id *id, trm_status *status, trm_err *err)
{
    uint32_t number = self->done.first;
    if (number == NONE)
        return false;
    const slice *ended = &self->slices[number];
    *id = ended->id;
    *status = ended->status;
    self->last_pack = ended->status == TRM_OK ? ended->pack : 0;
    if (ended->why)
        trm_err_pass(err, ended->status, ended->why);
    else
        trm_err_set(err, ended->status, "%s", "");
    fetch_slice_free(self, number);
    return true;
}

uint32_t trm_fetcher_pack(const trm_fetcher *self)
{
    return self->last_pack;
}

/* ---- Files ---------------------------------------------------------------------------------------- */

static bool file_add(trm_fetcher *self, uint32_t number, bool whole)
{
    char path[TRM_FETCH_PATH_BYTES];
    trm_fetcher_path(self, &self->slices[number].id, path);
    trm_fetch_file *file = trm_fetch_file_create(self->fs, path, whole);
    if (!file)
        return false;
    assert(self->files_count < FILES_MAX);
    file->more_flags = self->kind == 'f' ? TRM_FS_VOLATILE : 0; /* a replica must outlast its rank */
    file->slice = number;
    file->whole = whole;
    self->slices[number].file = file;
    self->files[self->files_count++] = file;
    self->removals_out += whole;
    return true;
}

static void file_drop(trm_fetcher *self, uint32_t at)
{
    trm_fetch_file *gone = self->files[at];
    self->files[at] = self->files[--self->files_count];
    self->removals_out -= gone->whole;
    self->slices[gone->slice].file = NULL;
    gone->work.destroy(&gone->work);
}

/* Releases the credit, or reuses it for the remainder if the peer sent less than requested. */
static void settle(trm_fetcher *self, credit *answered, const trm_fetch_buffer *block)
{
    const slice *of = &self->slices[answered->slice];
    uint64_t end = answered->offset + answered->bytes, written = block->offset + block->bytes_len;
    end = end < of->total ? end : of->total;
    if (of->ended || written >= end) {
        release(self, answered);
        return;
    }
    fetch_end_along(self, answered);
    *answered = (credit){.slice = answered->slice, /* the next step sends the request */
                         .offset = written,
                         .bytes = (uint32_t)(end - written)};
}

static void take_back(trm_fetcher *self, trm_fetch_buffer *first)
{
    while (first) {
        trm_fetch_buffer *next = first->next;
        settle(self, &self->credits[first->credit], first);
        trm_fetch_buffer_drop_page(first);
        first->next = self->spare;
        self->spare = first;
        first = next;
    }
}

/* Handles the completion of the file's work item. */
static void file_done(trm_fetcher *self, trm_fetch_file *file)
{
    file->on_its_way = false;
    if (!self->slices[file->slice].ended) {
        if (file->status != TRM_OK)
            finish(self, file->slice, file->status, &file->err);
        else if (file->close)
            finish(self, file->slice, TRM_OK, NULL);
    }
    take_back(self, file->writing);
    file->writing = NULL;
}

/* Whether anything has changed. */
static bool file_step(trm_fetcher *self, uint32_t at)
{
    trm_fetch_file *file = self->files[at];
    uint32_t number = file->slice;
    const slice *of = &self->slices[number];
    bool done = file->on_its_way && trm_work_is_done(&file->work);
    if (file->on_its_way && !done)
        return false;
    if (done)
        file_done(self, file);
    if (!of->ended && !file->next)
        return done;
    if (of->ended) {
        take_back(self, trm_fetch_file_take(file));
        file->remove = of->forgotten || of->status != TRM_OK;
        if (!file->remove || !file->made) {
            file_drop(self, at);
            end_slice(self, number);
            return true;
        }
    }
    file->close = of->got == of->total;
    trm_fetch_file_submit(file, self->background);
    return true;
}

static bool files_step(trm_fetcher *self)
{
    bool any = false;
    for (uint32_t i = self->files_count; i-- > 0;) /* backwards: removal moves the last entry */
        any |= file_step(self, i);
    while (self->removals.first != NONE && self->removals_out < REMOVALS_MAX) {
        uint32_t number = self->removals.first;
        if (!file_add(self, number, true))
            break;
        fetch_list_remove(self, number);
        any |= file_step(self, self->files_count - 1);
    }
    return any;
}

/* ---- Receiving blocks --------------------------------------------------------------------------- */

static credit *credit_of(trm_fetcher *self, uint32_t number, uint64_t offset)
{
    for (uint32_t i = 0; i < TRM_FETCH_CREDITS_ALL; i++)
        if (self->credits[i].slice == number && self->credits[i].offset == offset &&
            self->credits[i].due_ns != UINT64_MAX)
            return &self->credits[i];
    return NULL;
}

static void refused(trm_fetcher *self, uint32_t number, trm_status status)
{
    trm_err err;
    const slice *of = &self->slices[number];
    trm_err_set(&err, status, "rank %u cannot read the run of task %u, attempt %u (%s)", of->from,
                of->id.task, of->id.attempt, trm_status_name(status));
    finish(self, number, status == TRM_ECORRUPT ? TRM_ECORRUPT : TRM_ELOST, &err);
}

static trm_fetch_buffer *take_spare(trm_fetcher *self)
{
    trm_fetch_buffer *spare = self->spare;
    if (!spare)
        return trm_fetch_buffer_create();
    self->spare = spare->next;
    return spare;
}

/* If memory runs out, treats the block as lost in transit: it will be requested again. */
static bool keep_block(trm_fetcher *self, slice *to, credit *answered, const trm_block *block, uint8_t **page)
{
    trm_fetch_buffer *buffer = take_spare(self);
    if (!buffer)
        return false;
    if (block->more && !fetch_rename_as_pack(self, to)) {
        buffer->next = self->spare;
        self->spare = buffer;
        return false;
    }
    answered->packed = block->more;
    buffer->offset = block->offset;
    buffer->bytes_len = trm_block_covers(block);
    buffer->stored_len = block->bytes_len;
    buffer->codec = (trm_codec_id)block->codec;
    buffer->credit = (uint32_t)(answered - self->credits);
    trm_transport *transport = self->sender->transport;
    buffer->bytes = block->bytes;
    if (*page)
        buffer->page_of = self->rooms.pool;
    else if (!transport->ops->keep_packet || !transport->ops->keep_packet(transport, &buffer->packet))
        buffer->bytes = memcpy(trm_packet_payload(buffer->packet), block->bytes, block->bytes_len);
    *page = NULL;
    trm_fetch_file_add(to->file, buffer);
    answered->due_ns = UINT64_MAX;
    return true;
}

/* The peer delivers, so its other requests are only waiting their turn. */
static void postpone(trm_fetcher *self, uint32_t from, uint64_t now_ns)
{
    for (uint32_t i = 0; i < TRM_FETCH_CREDITS_ALL; i++) {
        credit *with = &self->credits[i];
        if (with->slice != NONE && with->due_ns != 0 && with->due_ns != UINT64_MAX &&
            self->slices[with->slice].from == from)
            with->due_ns = now_ns + TRM_FETCH_TIMEOUT_MS * TRM_NS_PER_MS;
    }
}

static void adapt(trm_fetcher *self, peer *from, const credit *answered, const trm_block *block,
                  uint64_t now_ns)
{
    uint64_t took_ns = now_ns - answered->asked_ns, held_ns = block->held_us * 1000ull;
    trm_fetch_reply reply = {.now_ns = now_ns,
                             .delay_ns = took_ns > held_ns ? took_ns - held_ns : 0,
                             .unseen_ns = now_ns - self->quiet_ns,
                             .sent_us = block->sent_us,
                             .bytes = block->bytes_len,
                             .saved_bytes = trm_block_covers(block) - block->bytes_len,
                             .credits = from->credits,
                             .may_attach = self->rooms.pool != NULL,
                             .credits_are_short =
                                 self->credits_out > TRM_FETCH_CREDITS_ALL - TRM_FETCH_CREDITS};
    if (answered->tries) /* nobody knows which of the requests this answers */
        trm_fetch_window_restart(&from->window);
    else
        trm_fetch_window_replied(&from->window, &self->link, &reply);
}

/* If the block's bytes are *page, it clears that once it owns the page. */
static bool take_block(trm_fetcher *self, uint32_t from, const trm_block *block, uint8_t **page,
                       uint64_t now_ns)
{
    trm_slice_id id = {block->task, block->attempt, block->first, block->last};
    uint32_t number = fetch_find(self, &id), covered = trm_block_covers(block);
    self->has_taken = true;
    slice *to = number == NONE ? NULL : &self->slices[number];
    credit *answered = to && to->from == from && !to->ended ? credit_of(self, number, block->offset) : NULL;
    if (!answered || (block->status == TRM_OK && covered > answered->bytes) ||
        (block->more && !fetch_names_match(self, answered, block)))
        return false;
    if (block->status != TRM_OK) {
        refused(self, number, (trm_status)block->status);
        return true;
    }
    bool first = to->total == 0;
    if (block->bytes_len == 0 || block->total_bytes > SLICE_BYTES_MAX ||
        (!first && block->total_bytes != to->total)) {
        refused(self, number, TRM_ECORRUPT);
        return true;
    }
    if (!keep_block(self, to, answered, block, page))
        return true;
    adapt(self, &self->peers[from], answered, block, now_ns);
    postpone(self, from, now_ns);
    uint64_t each = block->total_bytes / (block->more + 1) + 1;
    self->peers[from].slice_bytes = each < UINT32_MAX ? (uint32_t)each : UINT32_MAX;
    to->total = block->total_bytes;
    to->got += covered;
    self->bytes += block->bytes_len;
    if (first && to->asked < to->total)
        fetch_list_add(self, number, IN_MORE);
    return true;
}

static bool is_attached(const trm_block *block, size_t len)
{
    if (block->status != TRM_OK || block->bytes_len || block->codec || block->more)
        return false;
    return len <= block->total_bytes - block->offset;
}

bool trm_fetcher_take(trm_fetcher *self, uint32_t from, const trm_block *block, uint64_t now_ns)
{
    size_t len = 0;
    uint8_t *page = trm_fetch_rooms_keep(&self->rooms, &len);
    if (!page)
        return take_block(self, from, block, &page, now_ns);
    trm_block whole = *block;
    whole.bytes = page;
    whole.bytes_len = (uint32_t)len;
    if (is_attached(block, len))
        take_block(self, from, &whole, &page, now_ns);
    if (page)
        trm_run_pool_give(self->rooms.pool, page, TRM_POOL_PAGE_BYTES);
    return true; /* no other fetcher has asked for an attachment */
}

/* ---- Sending requests --------------------------------------------------------------------------- */

/* The rooms that requests count on. One that a reply is filling is no longer unused, so it counts twice. */
static unsigned promised_rooms(const trm_fetcher *self)
{
    unsigned count = 0;
    for (const credit *at = self->credits; at < self->credits + TRM_FETCH_CREDITS_ALL; at++)
        count += at->slice != NONE && at->has_room && at->due_ns != UINT64_MAX;
    return count;
}

static bool has_spare_room(const trm_fetcher *self)
{
    unsigned unused = trm_fetch_rooms_unused(&self->rooms);
    return unused && unused > promised_rooms(self);
}

/* A large request ends with a chunk of the file, so that the next one's page needs no copy. */
static uint32_t next_request_bytes(trm_fetcher *self, const slice *of)
{
    uint32_t most = trm_fetch_window_request_bytes(&self->peers[of->from].window);
    uint32_t within = (uint32_t)(of->asked % TRM_CHUNK_BYTES);
    if (!of->total)
        return (uint32_t)trm_smaller(most, TRM_FETCH_BLOCK_BYTES);
    bool is_large = trm_smaller(most, of->total - of->asked) >= 2ul * TRM_CHUNK_BYTES;
    self->wants_rooms |= is_large;
    if (is_large && !within && has_spare_room(self))
        most -= most % TRM_CHUNK_BYTES;
    else
        most = (uint32_t)trm_smaller(most, TRM_FETCH_BLOCK_BYTES - (is_large ? within : 0));
    return (uint32_t)trm_smaller(most, of->total - of->asked);
}

static bool ask(trm_fetcher *self, credit *with, uint64_t now_ns)
{
    const slice *of = &self->slices[with->slice];
    with->has_room = false;
    with->has_room = with->bytes > TRM_FETCH_BLOCK_BYTES && has_spare_room(self);
    trm_fetch fetch = {
        .task = of->id.task,
        .attempt = of->id.attempt,
        .first = of->id.first,
        .last = of->id.last,
        .offset = with->offset,
        .bytes = with->has_room ? with->bytes : (uint32_t)trm_smaller(with->bytes, TRM_FETCH_BLOCK_BYTES),
        .more = with->more,
        .names = self->names[with - self->credits],
        .link_bytes_s = trm_fetch_window_link_bytes_s(&self->peers[of->from].window, &self->link)};
    trm_fetch_encode(&fetch, trm_sender_begin(self->sender, TRM_WIRE_FETCH));
    if (trm_sender_send(self->sender, of->from) != TRM_OK)
        return false;
    with->asked_ns = now_ns;
    with->due_ns = now_ns + TRM_FETCH_TIMEOUT_MS * TRM_NS_PER_MS;
    return true;
}

/* The next block of a slice, with a new credit. */
static bool ask_next(trm_fetcher *self, uint32_t number, uint64_t now_ns)
{
    slice *of = &self->slices[number];
    credit *with = NULL;
    for (uint32_t i = 0; !with && i < TRM_FETCH_CREDITS_ALL; i++)
        if (self->credits[i].slice == NONE)
            with = &self->credits[i];
    assert(with);
    *with = (credit){.slice = number, .offset = of->asked, .bytes = next_request_bytes(self, of)};
    if (of->place == IN_WAITING)
        fetch_take_along(self, with);
    if (!ask(self, with, now_ns)) {
        fetch_end_along(self, with);
        *with = (credit){.slice = NONE};
        return false;
    }
    of->asked += with->bytes;
    self->credits_out++;
    self->peers[of->from].credits++;
    return true;
}

/* Sends one more request to a peer. Returns false if none can be sent now. */
static bool ask_peer(trm_fetcher *self, uint32_t number, uint64_t now_ns)
{
    peer *to = &self->peers[number];
    if (to->credits >= trm_fetch_window_credits(&to->window) || self->credits_out == TRM_FETCH_CREDITS_ALL)
        return false;
    uint32_t at = to->more.first;
    if (at != NONE) {
        if (!ask_next(self, at, now_ns))
            return false;
        if (self->slices[at].asked >= self->slices[at].total)
            fetch_list_remove(self, at);
        return true;
    }
    at = to->waiting.first;
    if (at == NONE || self->files_count - self->removals_out == TRM_FETCH_CREDITS_ALL ||
        !file_add(self, at, false))
        return false;
    if (!ask_next(self, at, now_ns)) {
        file_drop(self, self->files_count - 1);
        return false;
    }
    fetch_list_remove(self, at);
    return true;
}

static void give_up(trm_fetcher *self, uint32_t number)
{
    trm_err err;
    trm_err_set(&err, TRM_ELOST, "rank %u does not answer", self->slices[number].from);
    finish(self, number, TRM_ELOST, &err);
}

/* Resends requests that timed out or were only partly answered. If the transport is full, a try is counted
 * only after another TRM_FETCH_TIMEOUT_MS, because even a briefly stalled peer has a full queue. */
static bool ask_again(trm_fetcher *self, uint64_t now_ns)
{
    const uint64_t timeout_ns = TRM_FETCH_TIMEOUT_MS * TRM_NS_PER_MS;
    bool asked = false;
    for (uint32_t i = 0; i < TRM_FETCH_CREDITS_ALL && self->credits_out; i++) {
        credit *with = &self->credits[i];
        if (with->slice == NONE || now_ns < with->due_ns)
            continue;
        bool unanswered = with->due_ns != 0;
        if (unanswered && with->tries + 1 >= TRM_FETCH_TRIES) {
            give_up(self, with->slice);
            asked = true;
        } else if (ask(self, with, now_ns)) {
            with->tries += unanswered;
            asked = true;
        } else if (unanswered && now_ns - with->due_ns >= timeout_ns) {
            with->tries++;
            with->due_ns += timeout_ns;
        }
    }
    return asked;
}

static uint64_t next_due_ns(const trm_fetcher *self, uint64_t now_ns)
{
    uint64_t next_ns = UINT64_MAX;
    for (uint32_t i = 0; i < TRM_FETCH_CREDITS_ALL && self->credits_out; i++)
        if (self->credits[i].slice != NONE && self->credits[i].due_ns < next_ns)
            next_ns = self->credits[i].due_ns;
    return next_ns > now_ns ? next_ns : now_ns + TRM_NS_PER_MS; /* the transport had no room */
}

/* Round-robin over the peers, one request each, so that none starves. */
static bool ask_new(trm_fetcher *self, uint64_t now_ns)
{
    bool asked = false;
    for (uint32_t idle = 0; self->busy_count && idle < self->busy_count;) {
        self->turn %= self->busy_count;
        uint32_t number = self->busy[self->turn];
        peer *to = &self->peers[number];
        if (ask_peer(self, number, now_ns)) {
            asked = true;
            idle = 0;
            self->turn++;
        } else if (!to->credits && to->waiting.first == NONE && to->more.first == NONE) {
            to->busy = false;
            self->busy[self->turn] = self->busy[--self->busy_count];
        } else {
            idle++;
            self->turn++;
        }
    }
    return asked;
}

bool trm_fetcher_step(trm_fetcher *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (!self->has_taken)
        self->quiet_ns = now_ns;
    self->has_taken = false;
    bool asked = files_step(self);
    self->wants_rooms &= self->busy_count > 0;
    if (self->wants_rooms || self->rooms.out || self->rooms.refill) {
        unsigned spare = self->wants_rooms ? TRM_FETCH_ROOMS_SPARE : 0;
        asked |= trm_fetch_rooms_step(&self->rooms, promised_rooms(self) + spare, now_ns);
    }
    if (self->busy_count == 0) {
        if (self->files_count == 0)
            free_spare(self);
        return asked;
    }
    asked |= ask_again(self, now_ns);
    asked |= self->credits_out < TRM_FETCH_CREDITS_ALL && ask_new(self, now_ns);
    uint64_t next_ns = next_due_ns(self, now_ns);
    *wake_ns = next_ns < *wake_ns ? next_ns : *wake_ns;
    return asked;
}

uint64_t trm_fetcher_bytes(const trm_fetcher *self)
{
    return self->bytes;
}
const trm_link *trm_fetcher_link(const trm_fetcher *self)
{
    return &self->link;
}
uint32_t trm_fetcher_open(const trm_fetcher *self)
{
    return self->open;
}
