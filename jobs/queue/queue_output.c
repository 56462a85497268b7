#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_output.h"

#include "jobs/queue/queue_recorder.h"
#include "runtime/base/crc32c.h"

#include <stdio.h>

#define READ_BYTES (4 * (TRM_QUEUE_PIECE_HEAD_BYTES + TRM_QUEUE_PIECE_BYTES))
#define SAID_BYTES 300u /* of a failed command's standard error */

typedef struct trm_queue_open_file open_file;

static void close_file(open_file *self)
{
    if (self->file)
        self->file->fs->ops->close(self->file);
    self->file = NULL;
}

void trm_queue_output_close(trm_queue_output *self)
{
    for (unsigned i = 0; i < TRM_QUEUE_OPEN_FILES; i++)
        close_file(&self->open[i]);
    trm_writer_close(&self->bytes);
    trm_writer_close(&self->tagged);
}

static open_file *slot_for(trm_queue_output *self, const trm_queue_place *place)
{
    for (open_file *at = self->open; at < self->open + TRM_QUEUE_OPEN_FILES; at++)
        if (at->number == place->file && at->allocation == place->allocation)
            return at;
    open_file *oldest = &self->open[self->opened++ % TRM_QUEUE_OPEN_FILES];
    close_file(oldest);
    *oldest = (open_file){.allocation = place->allocation, .number = place->file};
    return oldest;
}

static size_t piece_bytes(const uint8_t *piece)
{
    return TRM_QUEUE_PIECE_HEAD_BYTES + (trm_load_u32(piece + 4) & ~TRM_QUEUE_PIECE_USES) / 2;
}

/* Returns the length of the sound pieces at the start of self->bytes. */
static size_t check_pieces(const trm_queue_output *self, const trm_queue_place *place)
{
    size_t at = 0;
    while (self->bytes.len - at >= TRM_QUEUE_PIECE_HEAD_BYTES) {
        const uint8_t *piece = self->bytes.data + at;
        size_t len = piece_bytes(piece);
        uint32_t seed = (uint32_t)(place->file + place->offset + at);
        if (len == TRM_QUEUE_PIECE_HEAD_BYTES) /* a gap */
            break;
        if (len > self->bytes.len - at || trm_load_u32(piece) != trm_crc32c(seed, piece + 4, len - 4))
            break;
        at += len;
    }
    return at;
}

static trm_status damaged(const char *path, trm_err *err)
{
    return trm_err_set(err, TRM_EINPUT, "the saved output in '%.600s' is damaged or missing", path);
}

/* Leaves at least one piece in self->bytes. */
static trm_status read_pieces(trm_queue_output *self, open_file *from, const trm_queue_place *place,
                              trm_err *err)
{
    trm_queue_path path;
    trm_queue_name(self->dir, path, TRM_QUEUE_OUTPUT_NAME, place->allocation, place->file);
    trm_status status =
        from->file ? TRM_OK : trm_queue_file_open(self->dir, path, TRM_FS_READ, &from->file, err);
    uint64_t len = place->bytes < READ_BYTES ? place->bytes : READ_BYTES;
    trm_writer_reset(&self->bytes);
    if (status == TRM_OK)
        status = trm_queue_file_read(from->file, path, place->offset, len, &self->bytes, err);
    self->bytes.len = status == TRM_OK ? check_pieces(self, place) : 0;
    if (self->bytes.len)
        return TRM_OK;
    close_file(from);
    if (status != TRM_OK && status != TRM_ELOST && status != TRM_EINPUT)
        return status;
    return damaged(path, err);
}

typedef struct delivery {
    trm_writer *tagged;
    const char *tag;
    bool mid_line[2];
    trm_queue_piece_visitor *visit;
    void *context;
    trm_writer *uses; /* NULL: their pieces are passed over */
} delivery;

static trm_status deliver(delivery *self, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    trm_status status = TRM_OK;
    if (!self->visit)
        return TRM_OK;
    if (!self->tag[0])
        return self->visit(self->context, stream, bytes, len, err);
    for (const char *end = bytes + len; bytes < end && status == TRM_OK;) {
        trm_writer_reset(self->tagged);
        while (bytes < end && self->tagged->len < TRM_QUEUE_PIECE_BYTES) {
            const char *newline = memchr(bytes, '\n', (size_t)(end - bytes)),
                       *next = newline ? newline + 1 : end;
            if (!self->mid_line[stream])
                trm_put_bytes(self->tagged, self->tag, strlen(self->tag));
            trm_put_bytes(self->tagged, bytes, (size_t)(next - bytes));
            self->mid_line[stream] = !newline;
            bytes = next;
        }
        if (!trm_writer_ok(self->tagged))
            return trm_queue_no_memory(err);
        status = self->visit(self->context, stream, (const char *)self->tagged->data, self->tagged->len, err);
    }
    return status;
}

static trm_status deliver_pieces(delivery *self, const trm_writer *pieces, trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t at = 0; at < pieces->len && status == TRM_OK; at += piece_bytes(pieces->data + at)) {
        const char *piece = (const char *)pieces->data + at;
        uint32_t head = trm_load_u32(piece + 4);
        if (!(head & TRM_QUEUE_PIECE_USES))
            status = deliver(self, head % 2, piece + TRM_QUEUE_PIECE_HEAD_BYTES, head / 2, err);
        else if (self->uses)
            trm_put_bytes(self->uses, piece + TRM_QUEUE_PIECE_HEAD_BYTES, (head - TRM_QUEUE_PIECE_USES) / 2);
    }
    return status;
}

static trm_status read_place(trm_queue_output *self, trm_queue_place rest, delivery *to, trm_err *err)
{
    trm_status status = TRM_OK;
    while (rest.bytes && status == TRM_OK) {
        open_file *from = slot_for(self, &rest);
        bool was_open = from->file;
        status = read_pieces(self, from, &rest, err);
        if (status != TRM_OK && was_open) /* NFS shows what others have appended only after an open */
            status = read_pieces(self, from, &rest, err);
        if (status == TRM_OK)
            status = deliver_pieces(to, &self->bytes, err);
        rest.offset += self->bytes.len;
        rest.bytes -= self->bytes.len;
    }
    return status;
}

trm_status trm_queue_output_read_uses(trm_queue_output *self, const trm_queue_result *result, trm_writer *out,
                                      trm_err *err)
{
    trm_queue_place place = result->output;
    place.offset += place.bytes - result->uses_bytes;
    place.bytes = result->uses_bytes;
    trm_status status = read_place(self, place, &(delivery){.uses = out}, err);
    return trm_writer_ok(out) ? status : trm_queue_no_memory(err);
}

trm_status trm_queue_output_read(trm_queue_output *self, const trm_queue_result *result, const char *tag,
                                 trm_queue_piece_visitor *visit, void *context, trm_err *err)
{
    static const char lost[] =
        "trireme: its executor or host died each time that it ran: it may need more memory\n";
    static const char cut_off[] = "trireme: it was interrupted, and --restarts allows no further start\n";
    delivery to = {.tagged = &self->tagged,
                   .tag = result->flags & TRM_RESULT_TAGGED ? "" : tag,
                   .visit = visit,
                   .context = context};
    if (result->lost_to && result->lost_to != TRM_CAUSE_DIED)
        return deliver(&to, 1, cut_off, sizeof cut_off - 1, err);
    if (result->flags & TRM_RESULT_LOST)
        return deliver(&to, 1, lost, sizeof lost - 1, err);
    return read_place(self, result->output, &to, err);
}

static trm_status follow_file(trm_queue_output *self, trm_file *file, trm_queue_place *place, delivery *to,
                              trm_err *err)
{
    uint64_t end = 0; /* a command may print faster than this reads */
    trm_status status = file->fs->ops->size(file, &end, err);
    while (status == TRM_OK && place->offset < end) {
        trm_writer_reset(&self->bytes);
        if (!trm_writer_extend(&self->bytes, READ_BYTES))
            return trm_queue_no_memory(err);
        status =
            file->fs->ops->read_at(file, place->offset, self->bytes.data, READ_BYTES, &self->bytes.len, err);
        size_t len = status == TRM_OK ? check_pieces(self, place) : 0;
        if (!len)
            break;
        self->bytes.len = len;
        place->offset += len;
        place->bytes -= len < place->bytes ? len : place->bytes;
        status = deliver_pieces(to, &self->bytes, err);
    }
    return status;
}

trm_status trm_queue_output_follow(trm_queue_output *self, trm_queue_place *place,
                                   trm_queue_piece_visitor *visit, void *context, trm_err *err)
{
    trm_queue_path path;
    trm_file *file; /* NFS shows what others have appended only after an open */
    trm_queue_name(self->dir, path, TRM_QUEUE_OUTPUT_NAME, place->allocation, place->file);
    trm_status status = trm_queue_file_open(self->dir, path, TRM_FS_READ, &file, err);
    if (status == TRM_OK) {
        status =
            follow_file(self, file, place, &(delivery){.tag = "", .visit = visit, .context = context}, err);
        file->fs->ops->close(file);
    }
    if (status != TRM_OK && status != TRM_ELOST)
        return status;
    return place->bytes > TRM_QUEUE_PIECE_HEAD_BYTES ? damaged(path, err) : TRM_OK;
}

/* ---- --results ---- */

enum { SEQ = 2, COPIES };

typedef struct copies {
    trm_file *file[COPIES];
    uint64_t len[COPIES];
} copies;

static trm_status copy_piece(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    copies *self = context;
    self->len[stream] += len;
    return self->file[stream]->fs->ops->write_at(self->file[stream], self->len[stream] - len, bytes, len,
                                                 err);
}

trm_status trm_queue_output_copy(trm_queue_output *self, const trm_queue_command *command,
                                 const trm_queue_result *result, trm_err *err)
{
    static const char *const names[COPIES] = {"stdout", "stderr", "seq"};
    trm_fs *fs = self->dir->fs;
    trm_queue_path path;
    copies to = {.len = {0}};
    trm_status status = TRM_OK;
    if (!command->results[0])
        return TRM_OK;
    if (trm_fs_check_path(trm_fs_path(path, "%s/%s", command->results, names[0]), TRM_EIO, err) != TRM_OK)
        return TRM_EIO;
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = 0;
        fs->ops->make_dir(fs, path, TRM_FS_SHARED, NULL); /* open reports what matters */
    }
    for (unsigned i = 0; i < COPIES && status == TRM_OK; i++) {
        trm_fs_path(path, "%s/%s", command->results, names[i]);
        status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE | TRM_FS_SHARED,
                               &to.file[i], err);
    }
    if (status == TRM_OK)
        status = trm_queue_output_read(self, result, command->tag, copy_piece, &to, err);
    if (status == TRM_OK)
        status =
            copy_piece(&to, SEQ, path, (size_t)snprintf(path, sizeof path, "%u", command->number + 1), err);
    for (unsigned i = 0; i < COPIES && to.file[i]; i++) {
        if (status == TRM_OK && fs->ops->flush)
            status = fs->ops->flush(to.file[i], err);
        fs->ops->close(to.file[i]);
    }
    return status == TRM_ELOST ? TRM_EIO : status;
}

/* ---- Messages ---- */

typedef struct tail {
    char bytes[SAID_BYTES];
    size_t len;
} tail;

static trm_status keep_tail(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    tail *self = context;
    if (stream != 1)
        return TRM_OK;
    size_t added = len < SAID_BYTES ? len : SAID_BYTES;
    size_t kept = self->len < SAID_BYTES - added ? self->len : SAID_BYTES - added;
    memmove(self->bytes, self->bytes + self->len - kept, kept);
    memcpy(self->bytes + kept, bytes + len - added, added);
    self->len = kept + added;
    return TRM_OK;
}

void trm_queue_output_describe(trm_queue_output *self, const char *text, const trm_queue_result *result,
                               char *out, size_t out_bytes)
{
    tail said = {.len = 0};
    if (result->len[1] || result->flags & TRM_RESULT_LOST)
        trm_queue_output_read(self, result, "", keep_tail, &said, NULL);
    while (said.len && said.bytes[said.len - 1] == '\n')
        said.len--;
    snprintf(out, out_bytes, "'%.*s' %s %d%s", (int)(out_bytes / 3), text,
             result->signal ? "was killed by signal" : "ended with status",
             result->signal ? result->signal : result->status, said.len ? ": " : "");
    size_t len = strlen(out), room = out_bytes - len - 1;
    size_t shown = said.len < room ? said.len : room; /* the cause is at the end, as in a traceback */
    memcpy(out + len, said.bytes + said.len - shown, shown);
    out[len + shown] = 0;
    for (char *at = out; *at; at++) /* a command's words must not steer the terminal */
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = *at == '\n' || *at == '\t' ? ' ' : '?';
}
