#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_log.h"

#include "jobs/queue/upkeep/queue_floor.h"
#include "runtime/base/clock.h"
#include "runtime/os/claim.h"

#include <assert.h>
#include <inttypes.h>

#define FIRST_READ_BYTES 16384u /* most entries need no second read */
#define APPEND_TRIES_MAX 100000u
#define UNSEEN_TRIES_MAX 8u /* claims of one number, after which it still seems free */
#define HOLE_PROBES 2u
#define STALE_TRIES_MAX 8u

static const char *claimed_name(const trm_queue_dir *dir, uint64_t number, trm_queue_path out)
{
    return trm_queue_name(dir, out, "log/%" PRIu64, number);
}

static const char *file_name(const trm_queue_dir *dir, uint64_t number, trm_queue_path out)
{
    return trm_queue_name(dir, out, "log/%" PRIu64 "%s", number, dir->by_rename ? TRM_CLAIM_DATA : "");
}

/* The first number of the span that holds `number`. Its name is removed only below the floor. */
static uint64_t head_of(const trm_queue_dir *dir, uint64_t number)
{
    return number - (number - 1) % dir->span;
}

static size_t index_bytes(const trm_queue_dir *dir)
{
    return TRM_FRAME_BYTES + sizeof(uint64_t) + dir->span * sizeof(uint32_t);
}

static trm_status refresh(const trm_queue_dir *dir, trm_err *err)
{
    trm_queue_path path;
    trm_status status = trm_queue_refresh(dir, trm_queue_name(dir, path, "log"), err);
    return status == TRM_ELOST ? trm_queue_damaged(path, err) : status;
}

static trm_status sync_names(const trm_queue_dir *dir, trm_err *err)
{
    trm_queue_path path;
    return dir->fs->ops->sync_dir(dir->fs, trm_queue_name(dir, path, "log"), err);
}

/* ---- Reading ---- */

/* Gets the whole frame of an entry, which has been checked. */
typedef trm_status frame_visitor(void *context, uint64_t number, const uint8_t *frame, size_t len,
                                 trm_err *err);

typedef struct reading {
    const trm_queue_dir *dir;
    uint64_t next, last;
    frame_visitor *visit;
    void *context;
    trm_status visited; /* what the visitor has returned last */
    trm_writer frames;
    uint32_t count, len[TRM_QUEUE_SPAN_MAX]; /* of the frames that are at hand */
} reading;

/* Opens the span's pack, or sets *out to NULL if it has none yet. TRM_ELOST: the span has not begun. */
static trm_status open_pack(const trm_queue_dir *dir, uint64_t head, trm_file **out, trm_err *err)
{
    trm_queue_path path;
    trm_file *file = NULL;
    uint8_t magic[4];
    size_t got;
    *out = NULL;
    trm_status status = dir->by_rename ? trm_queue_refresh(dir, claimed_name(dir, head, path), err) : TRM_OK;
    if (status == TRM_OK)
        status = dir->fs->ops->open(dir->fs, file_name(dir, head, path), TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = dir->fs->ops->read_at(file, 0, magic, sizeof magic, &got, err);
    if (status == TRM_OK && trm_frame_has_magic(TRM_FRAME_QUEUE_PACK, magic, got)) {
        *out = file;
        return TRM_OK;
    }
    dir->fs->ops->close(file);
    if (status == TRM_OK && !trm_frame_has_magic(TRM_FRAME_QUEUE_ENTRY, magic, got))
        return trm_queue_damaged(path, err);
    return status;
}

static trm_status deliver(reading *self, const uint8_t *frame, size_t len, const char *path, trm_err *err)
{
    trm_reader body;
    trm_status status = trm_queue_frame_open(frame, len, TRM_FRAME_QUEUE_ENTRY, path, &body, err);
    if (status != TRM_OK)
        return status;
    self->visited = self->visit(self->context, self->next++, frame, len, err);
    return self->visited;
}

static trm_status read_pack(reading *self, trm_file *pack, uint64_t head, trm_err *err)
{
    trm_queue_path path;
    trm_reader index;
    uint64_t offset = index_bytes(self->dir);
    trm_writer_reset(&self->frames);
    trm_status status =
        trm_queue_file_read(pack, file_name(self->dir, head, path), 0, offset, &self->frames, err);
    if (status == TRM_OK)
        status = trm_queue_frame_open(self->frames.data, offset, TRM_FRAME_QUEUE_PACK, path, &index, err);
    if (status != TRM_OK)
        return status;
    if (trm_get_u64(&index) != head)
        return trm_queue_damaged(path, err);
    for (uint32_t i = 0; i < self->dir->span; i++)
        self->len[i] = trm_get_u32(&index);
    for (uint32_t i = 0; i < self->dir->span && self->next <= self->last && status == TRM_OK;
         offset += self->len[i++]) {
        if (head + i < self->next)
            continue;
        trm_writer_reset(&self->frames);
        status = trm_queue_file_read(pack, path, offset, self->len[i], &self->frames, err);
        if (status == TRM_OK)
            status = deliver(self, self->frames.data, self->len[i], path, err);
    }
    return status;
}

/* Adds the next single file to those at hand. TRM_ELOST: it is missing, or is a pack. */
static trm_status fetch_single(reading *self, trm_err *err)
{
    const trm_fs_ops *ops = self->dir->fs->ops;
    trm_queue_path path;
    trm_file *file;
    uint8_t start[FIRST_READ_BYTES];
    size_t got = 0;
    trm_status status = ops->open(self->dir->fs, file_name(self->dir, self->next + self->count, path),
                                  TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = ops->read_at(file, 0, start, sizeof start, &got, err);
    if (status == TRM_OK && trm_frame_has_magic(TRM_FRAME_QUEUE_PACK, start, got))
        status = TRM_ELOST;
    uint64_t len = got;
    trm_put_bytes(&self->frames, start, got);
    if (status == TRM_OK && got == sizeof start)
        status = ops->size(file, &len, err);
    if (status == TRM_OK && len > got)
        status = trm_queue_file_read(file, path, got, len - got, &self->frames, err);
    ops->close(file);
    if (status == TRM_OK && !len)
        status = trm_queue_damaged(path, err);
    if (status == TRM_OK)
        self->len[self->count++] = (uint32_t)len;
    return status;
}

static trm_status deliver_singles(reading *self, trm_err *err)
{
    trm_queue_path path;
    trm_status status = trm_writer_ok(&self->frames) ? TRM_OK : trm_queue_no_memory(err);
    size_t offset = 0;
    for (uint32_t i = 0; i < self->count && status == TRM_OK; offset += self->len[i++])
        status = deliver(self, self->frames.data + offset, self->len[i],
                         file_name(self->dir, self->next, path), err);
    return status;
}

static trm_status check_floor(const trm_queue_dir *dir, uint64_t number, trm_err *err)
{
    trm_queue_floor floor;
    trm_status status = trm_queue_floor_peek(dir, &floor, err);
    if (status == TRM_OK && number < floor.number)
        return trm_err_set(err, TRM_ELOST,
                           "`trireme clean` has removed entry %" PRIu64
                           " of '%.700s/log' while this process needed it: try again",
                           number, dir->path);
    return status;
}

/* A single file may be a late writer's, under a number that packing has freed. It counts only if the span
 * has no pack after it was read, and then is not below the floor. */
static trm_status read_span(reading *self, bool *is_end, trm_err *err)
{
    const trm_queue_dir *dir = self->dir;
    trm_queue_path path;
    trm_file *pack = NULL;
    trm_err why = {0};
    uint64_t head = head_of(dir, self->next);
    trm_status fetched = TRM_OK;
    self->count = 0;
    trm_writer_reset(&self->frames);
    while (fetched == TRM_OK && self->next + self->count < head + dir->span &&
           self->next + self->count <= self->last)
        fetched = fetch_single(self, &why);
    trm_status status = refresh(dir, err);
    if (status == TRM_OK)
        status = open_pack(dir, head, &pack, err);
    if (pack) {
        status = read_pack(self, pack, head, err);
        dir->fs->ops->close(pack);
        return status;
    }
    if (status != TRM_OK && status != TRM_ELOST)
        return status;
    trm_status kept = check_floor(dir, self->next, err);
    if (kept != TRM_OK)
        return kept;
    *is_end = fetched == TRM_ELOST;
    if (status == TRM_ELOST && self->next + self->count != head)
        return trm_queue_damaged(file_name(dir, head, path), err);
    status = deliver_singles(self, err);
    if (status == TRM_OK && fetched != TRM_OK && !*is_end)
        return trm_err_pass(err, fetched, &why);
    return status;
}

/* On NFS, an open file becomes unreadable when another host renames a pack over it. */
static trm_status read_span_afresh(reading *self, bool *is_end, trm_err *err)
{
    trm_err why = {0};
    trm_status status = TRM_OK;
    for (unsigned i = 0; i < STALE_TRIES_MAX; i++) {
        *is_end = false;
        status = read_span(self, is_end, &why);
        if (self->visited != TRM_OK || !trm_queue_is_stale(status, &why))
            break;
    }
    if (status != TRM_OK && err)
        *err = why;
    return status;
}

static trm_status read_frames(const trm_queue_dir *dir, uint64_t first, uint64_t last, frame_visitor *visit,
                              void *context, trm_err *err)
{
    assert(first);
    reading self = {.dir = dir, .next = first, .last = last, .visit = visit, .context = context};
    trm_status status = refresh(dir, err);
    for (bool is_end = false; status == TRM_OK && !is_end && self.next <= last;)
        status = read_span_afresh(&self, &is_end, err);
    trm_writer_close(&self.frames);
    return status;
}

typedef struct unframing {
    trm_queue_log_visitor *visit;
    void *context;
} unframing;

static trm_status unframe(void *context, uint64_t number, const uint8_t *frame, size_t len, trm_err *err)
{
    const unframing *to = context;
    trm_reader bytes;
    trm_reader_init(&bytes, frame + TRM_FRAME_HEAD_BYTES, len - TRM_FRAME_BYTES);
    trm_get_u64(&bytes);
    return to->visit(to->context, number, bytes, err);
}

trm_status trm_queue_log_read(const trm_queue_dir *dir, uint64_t first, uint64_t last,
                              trm_queue_log_visitor *visit, void *context, trm_err *err)
{
    return read_frames(dir, first, last, unframe, &(unframing){visit, context}, err);
}

/* ---- The end ---- */

/* TRM_OK, TRM_ELOST or an error. */
static trm_status probe(const trm_queue_dir *dir, uint64_t number, trm_err *err)
{
    trm_queue_path path;
    trm_file *file;
    trm_status status = dir->fs->ops->open(dir->fs, file_name(dir, number, path), TRM_FS_READ, &file, err);
    if (status == TRM_OK)
        dir->fs->ops->close(file);
    return status;
}

bool trm_queue_log_lacks_span(const trm_queue_dir *dir, uint64_t number)
{
    return refresh(dir, NULL) == TRM_OK && probe(dir, head_of(dir, number), NULL) == TRM_ELOST;
}

/* Raises *number by `step` if that entry exists. */
static trm_status try_step(const trm_queue_dir *dir, uint64_t *number, uint64_t step, trm_err *err)
{
    trm_status status = probe(dir, *number + step, err);
    if (status == TRM_OK)
        *number += step;
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status note_end(void *next, uint64_t number, const uint8_t *frame, size_t len, trm_err *err)
{
    *(uint64_t *)next = number + 1;
    return TRM_OK;
}

/* Any name proves that all lower numbers are taken. Only the heads of earlier spans are sure to have one. */
static trm_status seek_end(const trm_queue_dir *dir, uint64_t hint, uint64_t *next, trm_err *err)
{
    trm_queue_floor floor;
    trm_status status = trm_queue_floor_read(dir, &floor, err);
    uint64_t known = floor.number, step = dir->span;
    if (status == TRM_OK && hint >= known &&
        hint % dir->span == 0) /* the hint's own pack may have been purged */
        status = try_step(dir, &known, hint + 1 - known, err);
    if (status == TRM_OK && hint >= known + dir->span)
        status = try_step(dir, &known, head_of(dir, hint) - known, err);
    for (uint64_t before = 0; status == TRM_OK && known != before && step < TRM_QUEUE_NUMBER_MAX; step *= 2) {
        before = known;
        status = try_step(dir, &known, step, err);
    }
    for (step /= 4; status == TRM_OK && step; step /= 2)
        status = try_step(dir, &known, step, err);
    *next = known;
    return status == TRM_OK ? read_frames(dir, known, UINT64_MAX, note_end, next, err) : status;
}

trm_status trm_queue_log_find_end_from(const trm_queue_dir *dir, uint64_t hint, uint64_t *next, trm_err *err)
{
    trm_status status = TRM_ELOST;
    for (unsigned i = 0; i < TRM_QUEUE_FLOOR_TRIES_MAX && status == TRM_ELOST; i++)
        status = seek_end(dir, hint, next, err);
    return status;
}

trm_status trm_queue_log_check_end(const trm_queue_dir *dir, uint64_t next, trm_err *err)
{
    trm_queue_path path;
    uint64_t end = next;
    trm_status status = probe(dir, head_of(dir, next) + dir->span, err);
    for (unsigned i = 1; i <= HOLE_PROBES && status == TRM_ELOST; i++)
        status = probe(dir, next + i, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    status = read_frames(dir, next, next, note_end, &end, err); /* the log may just have grown */
    if (status == TRM_ELOST)
        return TRM_OK;
    return status == TRM_OK && end == next ? trm_queue_damaged(file_name(dir, next, path), err) : status;
}

/* ---- Appending ---- */

typedef struct race {
    trm_claim claim;
    enum { UNSEEN, WON, LOST } outcome;
} race;

static trm_status see_winner(void *context, uint64_t number, const uint8_t *frame, size_t len, trm_err *err)
{
    race *self = context;
    self->outcome = len == self->claim.len && memcmp(frame, self->claim.bytes, len) == 0 ? WON : LOST;
    return TRM_OK;
}

static void remove_single(const trm_queue_dir *dir, uint64_t number)
{
    trm_queue_path path;
    assert(number != head_of(dir, number));
    dir->fs->ops->remove(dir->fs, file_name(dir, number, path), NULL);
    if (dir->by_rename)
        dir->fs->ops->remove(dir->fs, claimed_name(dir, number, path), NULL);
}

/* The earlier names are synced first, so that a loss of power leaves no hole. */
static trm_status compete(race *self, const trm_queue_dir *dir, uint64_t number, trm_err *err)
{
    trm_queue_path path;
    trm_err why = {0};
    trm_status tried = TRM_OK, status = sync_names(dir, err);
    self->outcome = UNSEEN;
    for (unsigned i = 0; i < UNSEEN_TRIES_MAX && status == TRM_OK && self->outcome == UNSEEN; i++) {
        tried = trm_claim_try(&self->claim, claimed_name(dir, number, path), &why);
        status = read_frames(dir, number, number, see_winner, self, err);
    }
    if (status != TRM_OK)
        return status;
    if (self->outcome == LOST && tried == TRM_OK && number != head_of(dir, number))
        remove_single(dir, number);
    if (self->outcome != UNSEEN)
        return TRM_OK;
    if (tried == TRM_OK || tried == TRM_AGAIN)
        return trm_err_set(err, TRM_EIO,
                           "'%.700s' exists but cannot be seen: mount its file system without nocto", path);
    return trm_err_pass(err, tried == TRM_ELOST ? TRM_EIO : tried, &why);
}

trm_status trm_queue_log_append(const trm_queue_dir *dir, const trm_writer *bytes, uint64_t *number,
                                trm_queue_log_overtaken *overtaken, void *context, trm_err *err)
{
    trm_queue_path log;
    trm_writer frame = {0};
    race self = {.claim = {.fs = dir->fs,
                           .dir = trm_queue_name(dir, log, "log"),
                           .by_rename = dir->by_rename,
                           .token = trm_clock_entropy()}};
    trm_queue_frame_begin(&frame, TRM_FRAME_QUEUE_ENTRY);
    if (bytes->len && bytes->data[0] & TRM_QUEUE_WITH_FIELDS)
        trm_queue_frame_raise(&frame);
    trm_put_u64(&frame, self.claim.token);
    trm_put_bytes(&frame, bytes->data, bytes->len);
    trm_status status = trm_writer_ok(bytes) ? trm_queue_frame_end(&frame, err) : trm_queue_no_memory(err);
    self.claim.bytes = frame.data;
    self.claim.len = frame.len;
    if (status == TRM_OK)
        status = trm_claim_prepare(&self.claim, err);
    for (unsigned tries = 0; status == TRM_OK && self.outcome != WON; tries++) {
        if (tries == APPEND_TRIES_MAX || *number > TRM_QUEUE_NUMBER_MAX)
            status = trm_err_set(err, TRM_EIO, "too many others write to '%.700s': try again later", log);
        else
            status = compete(&self, dir, *number, err);
        if (status == TRM_OK && self.outcome == LOST)
            status = overtaken(context, number, err);
    }
    trm_claim_close(&self.claim);
    trm_writer_close(&frame);
    return status == TRM_OK ? sync_names(dir, err) : status;
}

/* ---- Packing ---- */

typedef struct packing {
    trm_writer index;
    trm_file *file;
    uint64_t offset;
} packing;

static trm_status add_to_pack(void *context, uint64_t number, const uint8_t *frame, size_t len, trm_err *err)
{
    packing *self = context;
    trm_put_u32(&self->index, (uint32_t)len);
    self->offset += len;
    return self->file->fs->ops->write_at(self->file, self->offset - len, frame, len, err);
}

static trm_status write_pack(const trm_queue_dir *dir, uint64_t head, const char *path, trm_err *err)
{
    const trm_fs_ops *ops = dir->fs->ops;
    packing self = {.offset = index_bytes(dir)};
    trm_status status = ops->open(dir->fs, path, TRM_FS_WRITE | TRM_FS_CREATE, &self.file, err);
    if (status != TRM_OK)
        return status;
    trm_queue_frame_begin(&self.index, TRM_FRAME_QUEUE_PACK);
    trm_put_u64(&self.index, head);
    status = read_frames(dir, head, head + dir->span - 1, add_to_pack, &self, err);
    if (status == TRM_OK)
        status = trm_queue_frame_end(&self.index, err);
    if (status == TRM_OK && self.index.len != index_bytes(dir))
        status = trm_queue_damaged(dir->path, err);
    if (status == TRM_OK)
        status = ops->write_at(self.file, 0, self.index.data, self.index.len, err);
    if (status == TRM_OK)
        status = ops->sync(self.file, err);
    ops->close(self.file);
    trm_writer_close(&self.index);
    return status;
}

/* All who pack a span write the same bytes. */
static trm_status pack_span(const trm_queue_dir *dir, uint64_t head, trm_err *err)
{
    trm_queue_path aside, path;
    trm_queue_name(dir, aside, "log/" TRM_CLAIM_PREFIX "%016" PRIx64, trm_clock_entropy());
    trm_status status = write_pack(dir, head, aside, err);
    if (status == TRM_OK)
        status = dir->fs->ops->rename(dir->fs, aside, file_name(dir, head, path), err);
    if (status != TRM_OK) {
        dir->fs->ops->remove(dir->fs, aside, NULL);
        return status;
    }
    status = trm_fs_sync_name(dir->fs, path, err);
    for (uint32_t i = 1; i < dir->span && status == TRM_OK; i++)
        remove_single(dir, head + i);
    return status;
}

trm_status trm_queue_log_pack(const trm_queue_dir *dir, uint64_t last, trm_err *err)
{
    uint64_t end = head_of(dir, last + 1), head = end;
    trm_status status = TRM_OK;
    for (; head > 1 && status == TRM_OK; head -= dir->span) { /* an earlier packer may have died */
        trm_file *pack;
        status = open_pack(dir, head - dir->span, &pack, err);
        if (status == TRM_ELOST && head < end) { /* purged */
            status = TRM_OK;
            break;
        }
        if (pack) {
            dir->fs->ops->close(pack);
            break;
        }
    }
    for (; head < end && status == TRM_OK; head += dir->span)
        status = pack_span(dir, head, err);
    return status;
}
