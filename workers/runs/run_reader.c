#include "workers/runs/run_reader.h"

#include "runtime/base/array.h"
#include "runtime/base/crc32c.h"
#include "workers/runs/run_columns.h"
#include "workers/runs/run_format.h"
#include "workers/runs/timed_fs.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#define TAIL_BYTES 2560u /* read at once from the end of a run: an index of 128 segments fits */
#define SLACK_BYTES 16u  /* readable padding after a buffer's records */
#define READ_AHEAD_BYTES (512u << 10)

static trm_status damaged(trm_err *err, const char *path, uint64_t offset, const char *what)
{
    return trm_err_set(err, TRM_ECORRUPT, "'%s' is damaged at byte %" PRIu64 ": %s", path, offset, what);
}

/* Reads exactly `len` bytes; a short read means that the file is damaged. */
static trm_status read_exactly(trm_file *file, const char *path, uint64_t offset, void *out, size_t len,
                               trm_err *err)
{
    size_t got = 0;
    trm_status status = file->fs->ops->read_at(file, offset, out, len, &got, err);
    if (status == TRM_OK && got < len)
        return damaged(err, path, offset + got, "unexpected end of file");
    return status;
}

/* ---- The index ------------------------------------------------------------------ */

/* The tail of a run and the offsets of its index sections. */
typedef struct run_end {
    trm_file *file;
    const char *path;
    uint8_t tail[TAIL_BYTES];
    uint64_t tail_at, directory_at, pages_at;
    trm_run_footer footer;
} run_end;

static trm_status read_end(run_end *self, trm_err *err)
{
    uint64_t bytes;
    trm_status status = self->file->fs->ops->size(self->file, &bytes, err);
    if (status != TRM_OK)
        return status;
    size_t len = bytes < TAIL_BYTES ? (size_t)bytes : TAIL_BYTES;
    if (len < TRM_RUN_END_BYTES)
        return damaged(err, self->path, bytes, "it is too short for a run");
    self->tail_at = bytes - len;
    status = read_exactly(self->file, self->path, self->tail_at, self->tail, len, err);
    if (status != TRM_OK)
        return status;
    status = trm_run_footer_load(self->tail + len - TRM_RUN_END_BYTES, &self->footer);
    if (status == TRM_EVERSION)
        return trm_err_set(err, status, "'%s' is a run of another version", self->path);
    uint64_t directory_bytes = status == TRM_OK ? trm_run_pages(&self->footer) * 4ull : 0;
    uint64_t index_bytes = self->footer.pages_bytes + directory_bytes + TRM_RUN_END_BYTES;
    if (status != TRM_OK || index_bytes > bytes)
        return damaged(err, self->path, bytes, "it has no valid trailer");
    self->pages_at = bytes - index_bytes;
    self->directory_at = bytes - TRM_RUN_END_BYTES - directory_bytes;
    return TRM_OK;
}

/* Points *at to index bytes: in the buffered tail if possible, otherwise read into *own, which the caller
 * frees. */
static trm_status index_bytes(const run_end *self, uint64_t offset, size_t len, const uint8_t **at,
                              uint8_t **own, trm_err *err)
{
    if (offset >= self->tail_at) {
        *at = self->tail + (offset - self->tail_at);
        return TRM_OK;
    }
    *at = *own = malloc(len);
    if (!*own)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the index of '%s'", self->path);
    return read_exactly(self->file, self->path, offset, *own, len, err);
}

/* Adds a page's segments of partitions [first, last) to the index, which has *room. */
static trm_status read_page(trm_run_index *self, uint32_t *room, trm_run_page *page, uint32_t first,
                            uint32_t last)
{
    trm_status status;
    while ((status = trm_run_page_next(page)) == TRM_OK && page->segment.partition < last) {
        if (page->segment.partition < first)
            continue;
        if (self->count == page->footer->segments)
            return TRM_ECORRUPT;
        if (self->count == *room) {
            *room = *room * 2 + 4;
            trm_segment *grown = realloc(self->segments, *room * sizeof *grown);
            if (!grown)
                return TRM_ENOMEM;
            self->segments = grown;
        }
        self->segments[self->count++] = page->segment;
    }
    return status == TRM_EOF ? TRM_OK : status;
}

/* Reads the segments of partitions [first, last). `ends` is the directory from the entry of the first
 * partition's page on, and that page begins at `begin`. A wrong entry shows in the pages' checksums. */
static trm_status read_pages(trm_run_index *self, const run_end *end, uint32_t begin, const uint8_t *ends,
                             uint32_t first, uint32_t last, trm_err *err)
{
    const trm_run_footer *footer = &end->footer;
    uint32_t from = trm_run_page_of(footer, first), pages = trm_run_page_of(footer, last - 1) + 1 - from;
    uint32_t stop = trm_load_u32(ends + (pages - 1) * 4ul), room = 0;
    const uint8_t *at;
    uint8_t *own = NULL;
    if (begin >= stop || stop > footer->pages_bytes)
        return damaged(err, end->path, end->directory_at, "its directory is wrong");
    trm_status status = index_bytes(end, end->pages_at + begin, stop - begin, &at, &own, err);
    for (uint32_t i = 0; status == TRM_OK && i < pages; i++) {
        trm_run_page page;
        uint32_t next = trm_load_u32(ends + i * 4ul);
        bool opens = next > begin && next <= stop &&
                     trm_run_page_open(&page, footer, from + i, at, next - begin, end->pages_at);
        status = opens ? read_page(self, &room, &page, first, last) : TRM_ECORRUPT;
        if (status == TRM_ENOMEM)
            trm_err_set(err, status, "no memory for the index of '%s'", end->path);
        else if (status != TRM_OK)
            damaged(err, end->path, end->pages_at + begin,
                    "a page of its index has a wrong checksum or shape");
        else
            at += next - begin;
        begin = next;
    }
    free(own);
    return status;
}

static trm_status read_segments(trm_run_index *self, const run_end *end, uint32_t first, uint32_t last,
                                trm_err *err)
{
    uint32_t from = trm_run_page_of(&end->footer, first), to = trm_run_page_of(&end->footer, last - 1) + 1;
    size_t before = from ? 4 : 0; /* the entry of the page before tells where the first begins */
    const uint8_t *ends;
    uint8_t *own = NULL;
    trm_status status = index_bytes(end, end->directory_at + from * 4ull - before, (to - from) * 4ul + before,
                                    &ends, &own, err);
    if (status == TRM_OK)
        status = read_pages(self, end, from ? trm_load_u32(ends) : 0, ends + before, first, last, err);
    free(own);
    return status;
}

trm_status trm_run_index_read(trm_run_index *self, trm_file *file, const char *path, uint32_t first,
                              uint32_t last, trm_err *err)
{
    run_end end = {.file = file, .path = path};
    trm_status status = read_end(&end, err);
    if (status != TRM_OK)
        return status;
    trm_run_index found = {.task = end.footer.task,
                           .attempt = end.footer.attempt,
                           .partitions = end.footer.partitions,
                           .first = end.footer.first,
                           .last = end.footer.last};
    first = first > found.first ? first : found.first;
    last = last < found.last ? last : found.last;
    if (first < last)
        status = read_segments(&found, &end, first, last, err);
    if (status == TRM_OK)
        *self = found;
    else
        trm_run_index_close(&found);
    return status;
}

trm_status trm_run_index_load(trm_run_index *self, trm_fs *fs, const char *path, uint32_t first,
                              uint32_t last, trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = trm_run_index_read(self, file, path, first, last, err);
    fs->ops->close(file);
    return status;
}

void trm_run_index_close(trm_run_index *self)
{
    free(self->segments);
    *self = (trm_run_index){0};
}

size_t trm_run_index_segments(const trm_run_index *self, const char *path, uint32_t first, uint32_t last,
                              size_t skip, trm_segment_at *out, size_t max)
{
    size_t found = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const trm_segment *s = &self->segments[i];
        if (s->partition < first || s->partition >= last)
            continue;
        if (found >= skip && found - skip < max)
            out[found - skip] = (trm_segment_at){path, *s, s->task, s->attempt, 0};
        found++;
    }
    return found > skip ? found - skip : 0;
}

/* ---- Slices --------------------------------------------------------------------- */

/* Segments that lie side by side in the run are one piece. */
static void add_piece(trm_run_slice *self, const trm_segment *segment)
{
    struct trm_run_piece *last = self->pieces_count ? &self->pieces[self->pieces_count - 1] : NULL;
    if (last && last->offset + last->bytes == segment->offset)
        last->bytes += segment->stored_bytes;
    else
        self->pieces[self->pieces_count++] =
            (struct trm_run_piece){self->tail_at, segment->offset, segment->stored_bytes};
    self->tail_at += segment->stored_bytes;
}

static trm_status lay_out(trm_run_slice *self, const trm_run_index *index, uint32_t first, uint32_t last,
                          trm_err *err)
{
    trm_segment *segments = malloc((index->count + 1ul) * sizeof *segments);
    self->pieces = malloc((index->count + 1ul) * sizeof *self->pieces);
    for (uint32_t i = 0; self->pieces && segments && i < index->count; i++) {
        segments[i] = index->segments[i];
        segments[i].offset = self->tail_at;
        add_piece(self, &index->segments[i]);
    }
    bool room = self->pieces && segments;
    if (room)
        trm_run_index_encode(&self->tail, segments,
                             (trm_run_footer){.task = index->task,
                                              .attempt = index->attempt,
                                              .partitions = index->partitions,
                                              .first = first,
                                              .last = last,
                                              .segments = index->count});
    free(segments);
    return room && trm_writer_ok(&self->tail)
               ? TRM_OK
               : trm_err_set(err, TRM_ENOMEM, "no memory for the index of a partition slice");
}

/* A slice of all partitions is the run file itself. */
static trm_status take_whole(trm_run_slice *self, trm_file *file, trm_err *err)
{
    self->pieces = calloc(1, sizeof *self->pieces);
    if (!self->pieces)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a partition slice");
    self->pieces_count = 1;
    trm_status status = file->fs->ops->size(file, &self->tail_at, err);
    self->pieces[0].bytes = self->tail_at;
    return status;
}

trm_status trm_run_slice_open(trm_run_slice *self, trm_file *file, const char *path, uint32_t first,
                              uint32_t last, trm_err *err)
{
    trm_run_index index;
    trm_status status = trm_run_index_read(&index, file, path, 0, 0, err);
    if (status != TRM_OK)
        return status;
    if (first < index.first || first >= last || last > index.last)
        return trm_err_set(err, TRM_ECORRUPT, "'%s' does not have partitions %u to %u", path, first, last);
    trm_run_slice made = {.task = index.task, .attempt = index.attempt, .partitions = index.partitions};
    if (first == 0 && last == index.partitions) {
        status = take_whole(&made, file, err);
    } else {
        status = trm_run_index_read(&index, file, path, first, last, err);
        if (status == TRM_OK)
            status = lay_out(&made, &index, first, last, err);
        trm_run_index_close(&index);
    }
    made.total_bytes = made.tail_at + made.tail.len;
    if (status == TRM_OK)
        *self = made;
    else
        trm_run_slice_close(&made);
    return status;
}

void trm_run_slice_close(trm_run_slice *self)
{
    trm_writer_close(&self->tail);
    free(self->pieces);
    *self = (trm_run_slice){0};
}

/* The last piece that begins at or before `offset`. */
uint64_t trm_run_slice_locate(const trm_run_slice *self, uint64_t offset, uint64_t *in_run)
{
    if (offset >= self->tail_at)
        return 0;
    const struct trm_run_piece *piece =
        &self->pieces[TRM_BISECT(i, 1, self->pieces_count, self->pieces[i].at <= offset) - 1];
    *in_run = piece->offset + (offset - piece->at);
    return piece->bytes - (offset - piece->at);
}

trm_status trm_run_slice_read(const trm_run_slice *self, trm_file *file, uint64_t offset, void *out,
                              size_t len, trm_err *err)
{
    assert(offset <= self->total_bytes && len <= self->total_bytes - offset);
    uint8_t *to = out;
    for (uint64_t in_run, together; len && (together = trm_run_slice_locate(self, offset, &in_run));) {
        size_t n = together < len ? (size_t)together : len;
        trm_status status = read_exactly(file, "a run", in_run, to, n, err);
        if (status != TRM_OK)
            return status;
        to += n;
        offset += n;
        len -= n;
    }
    if (len)
        memcpy(to, self->tail.data + (offset - self->tail_at), len);
    return TRM_OK;
}

/* ---- Blocks ------------------------------------------------------------------------- */

#define STORED_BYTES (2u * (TRM_RUN_BLOCK_HEADER_BYTES + TRM_RUN_BLOCK_BYTES))

trm_status trm_block_reader_init(trm_block_reader *self, trm_compress_policy *policy,
                                 uint64_t (*now_ns)(void), trm_err *err)
{
    *self = (trm_block_reader){.policy = policy, .now_ns = now_ns, .stored = malloc(STORED_BYTES)};
    trm_status status = trm_codec_create(&self->codec, TRM_CODEC_BACKEND_BEST, TRM_CODEC_LEVEL_MIN, err);
    if (status == TRM_OK && !self->stored)
        status = trm_err_set(err, TRM_ENOMEM, "no memory for reading blocks");
    if (status != TRM_OK)
        trm_block_reader_close(self);
    return status;
}

void trm_block_reader_close(trm_block_reader *self)
{
    trm_codec_destroy(self->codec);
    free(self->stored);
    *self = (trm_block_reader){0};
}

size_t trm_segment_buffer_bytes(const trm_segment *segment)
{
    return (TRM_RUN_BLOCK_HEADER_BYTES + (size_t)segment->block_bytes_max + SLACK_BYTES + 7) / 8 * 8;
}

void trm_segment_reader_init(trm_segment_reader *self, const trm_segment_at *source, trm_file *file,
                             trm_block_reader *shared, uint8_t *buffer, size_t buffer_bytes)
{
    assert(buffer_bytes >= trm_segment_buffer_bytes(&source->segment));
    *self = (trm_segment_reader){
        .records_left = source->segment.records,
        .offset = source->segment.offset,
        .announced = source->segment.offset,
        .offset_end = source->segment.offset + source->segment.stored_bytes,
        .stored_guess = source->segment.block_bytes_max,
        .buffer = buffer,
        .buffer_bytes = buffer_bytes,
        .at = buffer,
        .end = buffer,
        .file = file,
        .shared = shared,
        .source = source,
    };
}

static trm_status bad_block(const trm_segment_reader *self, const char *what, trm_err *err)
{
    trm_status status = damaged(err, self->source->path, self->offset, what);
    trm_err_wrap(err, "output of map task %u (attempt %u)", self->source->task, self->source->attempt);
    return status;
}

/* Decompresses the records into the reader's own buffer. */
static trm_status unpack(trm_segment_reader *self, const trm_block_header *header, const uint8_t *stored,
                         trm_err *err)
{
    trm_block_reader *shared = self->shared;
    size_t listed = header->bins * TRM_RUN_BIN_ENTRY_BYTES;
    size_t stored_bytes = header->stored_bytes - listed, raw_bytes = header->raw_bytes - listed;
    if (header->codec == TRM_RUN_CODEC_COLUMNS) {
        self->at = self->buffer;
        return trm_columns_unpack(stored, stored_bytes, header->records, self->buffer, raw_bytes)
                   ? TRM_OK
                   : bad_block(self, "a block does not decompress", err);
    }
    uint64_t began = shared->now_ns ? shared->now_ns() : 0;
    trm_status status = trm_codec_decompress_as(shared->codec, (trm_codec_id)header->codec, stored,
                                                stored_bytes, self->buffer, raw_bytes, err);
    if (status != TRM_OK)
        return status == TRM_ECORRUPT ? bad_block(self, "a block does not decompress", err) : status;
    uint64_t took_ns = shared->now_ns ? shared->now_ns() - began : 0;
    trm_timed_fs_times()->compress_ns += took_ns;
    if (shared->policy)
        trm_compress_policy_decompressed(shared->policy, (trm_codec_id)header->codec, header->raw_bytes,
                                         took_ns);
    self->at = self->buffer;
    return TRM_OK;
}

/* Reads the whole block at self->offset. *at points to its header and stored bytes: in the reader's buffer if
 * it is uncompressed, otherwise in the shared one. Takes one system call unless the size estimate was too
 * small. */
static trm_status fetch_block(trm_segment_reader *self, trm_block_header *header, uint8_t **at, trm_err *err)
{
    const size_t head = TRM_RUN_BLOCK_HEADER_BYTES;
    uint64_t left = self->offset_end - self->offset;
    size_t guess = head + self->stored_guess;
    size_t have = guess < left ? guess : (size_t)left;
    uint8_t *into = self->packed ? self->shared->stored : self->buffer;
    if (left <= head)
        return bad_block(self, "a block is cut off", err);
    trm_status status = read_exactly(self->file, self->source->path, self->offset, into, have, err);
    if (status != TRM_OK)
        return status;
    if (!trm_block_header_load(header, into) || header->raw_bytes > self->source->segment.block_bytes_max ||
        header->stored_bytes > left - head || header->partition != self->source->segment.partition)
        return bad_block(self, "invalid block header", err);
    bool packed = header->codec != TRM_CODEC_NONE;
    size_t whole = head + header->stored_bytes;
    if (packed != self->packed) {
        uint8_t *other = packed ? self->shared->stored : self->buffer;
        memcpy(other, into, have < whole ? have : whole);
        into = other;
    }
    if (have < whole)
        status =
            read_exactly(self->file, self->source->path, self->offset + have, into + have, whole - have, err);
    self->packed = packed;
    self->stored_guess =
        packed ? header->stored_bytes + header->stored_bytes / 8 : self->source->segment.block_bytes_max;
    if (self->stored_guess > self->source->segment.block_bytes_max)
        self->stored_guess = self->source->segment.block_bytes_max;
    self->shared->stored_bytes_read += whole;
    *at = into;
    return status;
}

/* A merge reads single blocks from hundreds of places, often several in one file. The kernel's own read-ahead
 * cannot follow that, so the merge would wait for each block that is not cached. */
static void read_ahead(trm_segment_reader *self)
{
    const trm_fs_ops *ops = self->file->fs->ops;
    if (!ops->read_ahead || self->source->segment.blocks < 2 || self->announced == self->offset_end)
        return;
    if (self->announced >= self->offset + 2 * TRM_RUN_BLOCK_BYTES)
        return;
    uint64_t len = self->offset_end - self->announced;
    if (len > READ_AHEAD_BYTES)
        len = READ_AHEAD_BYTES;
    ops->read_ahead(self->file, self->announced, len);
    self->announced += len;
}

/* Loads the next block: its records are [self->at, self->end). */
static trm_status next_block(trm_segment_reader *self, uint8_t *kind, trm_err *err)
{
    trm_block_header header;
    uint8_t *at = NULL;
    read_ahead(self);
    trm_status status = fetch_block(self, &header, &at, err);
    if (status != TRM_OK) /* a bad sector fails every retry, so the run must be recomputed */
        return status == TRM_EIO ? TRM_ECORRUPT : status;
    if (!trm_block_check(at, at + TRM_RUN_BLOCK_HEADER_BYTES, header.stored_bytes))
        return bad_block(self, "a block has a wrong checksum", err);
    self->at = at + TRM_RUN_BLOCK_HEADER_BYTES;
    size_t listed = header.bins * TRM_RUN_BIN_ENTRY_BYTES;
    if (header.codec != TRM_CODEC_NONE) {
        const uint8_t *list = self->at + header.stored_bytes - listed;
        status = unpack(self, &header, self->at, err);
        if (status != TRM_OK)
            return status;
        memcpy(self->buffer + header.raw_bytes - listed, list, listed);
    }
    self->begin = self->at;
    self->bins_end = self->at + header.raw_bytes;
    self->end = self->bins = self->bins_end - listed;
    self->offset += TRM_RUN_BLOCK_HEADER_BYTES + header.stored_bytes;
    *kind = header.kind;
    return TRM_OK;
}

/* ---- Records ------------------------------------------------------------------------- */

trm_status trm_segment_value(trm_segment_reader *self, const uint8_t **piece, size_t *len, trm_err *err)
{
    if (self->value_left == 0)
        return TRM_EOF;
    uint8_t kind;
    trm_status status = next_block(self, &kind, err);
    if (status != TRM_OK)
        return status;
    size_t n = (size_t)(self->end - self->at);
    if (kind != TRM_RUN_BLOCK_VALUE || n > self->value_left)
        return bad_block(self, "a large value is damaged", err);
    self->value_left -= n;
    *piece = self->at;
    *len = n;
    self->at = self->end;
    return TRM_OK;
}

/* Parses the record at self->at; `head` means that its value is in the following blocks. */
static trm_status parse_record(trm_segment_reader *self, bool head, trm_err *err)
{
    trm_reader in;
    trm_reader_init(&in, self->at, (size_t)(self->end - self->at));
    uint64_t key_len = trm_get_varint_max(&in, TRM_KEY_BYTES_MAX), value_len = trm_get_varint(&in);
    if (in.at - self->at > TRM_RUN_RECORD_HEAD_BYTES_MAX)
        trm_reader_fail(&in);
    const uint8_t *key = trm_get_bytes(&in, (size_t)key_len);
    const uint8_t *value =
        head ? NULL : trm_get_bytes(&in, value_len < SIZE_MAX ? (size_t)value_len : SIZE_MAX);
    if (!trm_reader_ok(&in) || self->records_left == 0 || (head && (!trm_reader_done(&in) || value_len == 0)))
        return bad_block(self, "a record is damaged", err);
    self->key = key;
    self->key_len = (size_t)key_len;
    self->value = value;
    self->value_len = value_len;
    self->spread = head;
    self->record = self->at;
    self->value_left = head ? value_len : 0;
    self->records_left--;
    self->at = in.at;
    return TRM_OK;
}

trm_status trm_segment_next_block(trm_segment_reader *self, uint8_t *buffer, trm_err *err)
{
    const uint8_t *piece;
    size_t len;
    assert(self->at == self->end);
    self->buffer = buffer;
    while (self->value_left) {
        trm_status status = trm_segment_value(self, &piece, &len, err);
        if (status != TRM_OK)
            return status;
    }
    uint8_t kind = TRM_RUN_BLOCK_RECORDS;
    if (self->offset == self->offset_end)
        return self->records_left ? bad_block(self, "records are missing", err) : TRM_EOF;
    trm_status status = next_block(self, &kind, err);
    if (status != TRM_OK)
        return status;
    if (kind == TRM_RUN_BLOCK_VALUE)
        return bad_block(self, "a large value has no head", err);
    self->spread = false;
    return kind == TRM_RUN_BLOCK_HEAD ? parse_record(self, true, err) : TRM_OK;
}

trm_status trm_segment_next_slow(trm_segment_reader *self, trm_err *err)
{
    if (self->at == self->end) {
        trm_status status = trm_segment_next_block(self, self->buffer, err);
        if (status != TRM_OK || self->spread)
            return status;
    }
    return parse_record(self, false, err);
}
