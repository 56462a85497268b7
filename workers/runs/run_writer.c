#include "workers/runs/run_writer.h"

#include "runtime/base/array.h"
#include "runtime/base/bytes.h"
#include "runtime/base/crc32c.h"
#include "workers/runs/run_columns.h"
#include "workers/runs/run_format.h"
#include "workers/runs/timed_fs.h"

#include <assert.h>
#include <stdlib.h>

#define OUT_BYTES (TRM_RUN_WRITE_BYTES + TRM_RUN_BLOCK_HEADER_BYTES + TRM_RUN_BLOCK_BYTES)
#define COMPRESS_BYTES_MIN 256u /* smaller blocks are not compressed */
#define BLOCK_BINS_MAX 256u
#define BIN_RECORDS_JOINED 96u /* neighbouring bins become one while that has no more records */

struct trm_run_writer {
    trm_fs *fs;
    trm_compress_policy *policy;
    uint64_t (*now_ns)(void);
    trm_codec *codec; /* NULL: never compress */
    uint8_t *packed;  /* TRM_RUN_BLOCK_BYTES: a compressed block, before it replaces the raw one */

    uint8_t *out; /* buffer of OUT_BYTES; ends with the open block */
    size_t block; /* where the open block's records begin in `out` */
    size_t used;  /* bytes of `out` that are in use, the open block's records included */
    uint32_t block_records;
    struct written_bin {
        uint32_t begin, end, records;
    } bins[BLOCK_BINS_MAX]; /* of the open block */
    uint16_t bins_count;
    uint64_t offset; /* of out[0] in the file */

    trm_file *file; /* NULL: none is open */
    char *path;
    trm_segment segment; /* the open segment */
    bool remote, has_checksum;
    uint64_t value_left; /* of a record whose value comes in pieces */

    uint32_t task, attempt, partitions;
    trm_segment *segments;
    uint32_t segments_count, segments_capacity;
    trm_run_totals totals;
    trm_writer partition_set;
};

trm_status trm_run_writer_create(trm_run_writer **out, trm_fs *fs, trm_compress_policy *policy,
                                 uint64_t (*now_ns)(void), trm_err *err)
{
    trm_run_writer *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a run writer");
    self->fs = fs;
    self->policy = policy;
    self->now_ns = now_ns;
    self->out = malloc(OUT_BYTES + TRM_COPY_SLACK);
    trm_status status = TRM_OK;
    if (policy && policy->mode != TRM_COMPRESS_NONE) {
        status = trm_codec_create(&self->codec, TRM_CODEC_BACKEND_BEST, policy->level, err);
        self->packed = malloc(TRM_RUN_BLOCK_BYTES);
    }
    bool has_room = trm_writer_extend(&self->partition_set, TRM_PARTITION_SET_BYTES_MAX);
    if (status == TRM_OK && (!self->out || !has_room || (self->codec && !self->packed)))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for a run writer");
    if (status != TRM_OK) {
        trm_run_writer_destroy(self);
        return status;
    }
    *out = self;
    return TRM_OK;
}

void trm_run_writer_destroy(trm_run_writer *self)
{
    if (!self)
        return;
    trm_run_writer_abort(self);
    trm_codec_destroy(self->codec);
    free(self->packed);
    free(self->out);
    free(self->segments);
    trm_writer_close(&self->partition_set);
    free(self);
}

void trm_run_writer_use_checksums(trm_run_writer *self)
{
    assert(!self->file);
    self->has_checksum = true;
}

static void add_to_checksum(trm_run_writer *self, const void *bytes, size_t len)
{
    if (self->has_checksum)
        self->totals.checksum = trm_crc32c(self->totals.checksum, bytes, len);
}

bool trm_run_writer_is_open(const trm_run_writer *self)
{
    return self->file != NULL;
}

uint32_t trm_run_writer_segments(const trm_run_writer *self)
{
    return self->segments_count;
}

static void forget_file(trm_run_writer *self)
{
    if (self->file)
        self->fs->ops->close(self->file);
    self->file = NULL;
    free(self->path);
    self->path = NULL;
}

void trm_run_writer_abort(trm_run_writer *self)
{
    if (self->file)
        self->fs->ops->remove(self->fs, self->path,
                              NULL); /* ignore errors: the original failure is the one to report */
    forget_file(self);
}

trm_status trm_run_writer_open(trm_run_writer *self, const char *path, uint32_t task, uint32_t attempt,
                               uint32_t partitions, trm_err *err)
{
    assert(!self->file && partitions > 0);
    self->path = strdup(path);
    if (!self->path)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a run writer");
    /* Unlink first: an existing file may still be read through other hard links. */
    trm_status status = self->fs->ops->remove(self->fs, path, err);
    if (status == TRM_OK || status == TRM_ELOST)
        status = self->fs->ops->open(self->fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE,
                                     &self->file, err);
    if (status != TRM_OK) {
        self->file = NULL;
        forget_file(self);
        return status;
    }
    self->task = task;
    self->attempt = attempt;
    self->partitions = partitions;
    self->used = self->block = 0;
    self->bins_count = 0;
    self->block_records = 0;
    self->offset = 0;
    self->value_left = 0;
    self->segments_count = 0;
    self->segment = (trm_segment){0};
    self->totals = (trm_run_totals){0};
    return TRM_OK;
}

/* ---- Output --------------------------------------------------------------------- */

static trm_status flush(trm_run_writer *self, trm_err *err)
{
    if (self->used == 0)
        return TRM_OK;
    uint64_t began = self->now_ns ? self->now_ns() : 0;
    trm_status status = self->fs->ops->write_at(self->file, self->offset, self->out, self->used, err);
    if (status != TRM_OK)
        return status;
    if (self->now_ns && self->policy)
        trm_compress_policy_wrote(self->policy, self->used, self->now_ns() - began);
    self->offset += self->used;
    self->used = 0;
    return TRM_OK;
}

/* Makes room for the header and the records of a new block. */
static trm_status open_block(trm_run_writer *self, trm_err *err)
{
    if (self->used + TRM_RUN_BLOCK_HEADER_BYTES + TRM_RUN_BLOCK_BYTES > OUT_BYTES) {
        trm_status status = flush(self, err);
        if (status != TRM_OK)
            return status;
    }
    self->used += TRM_RUN_BLOCK_HEADER_BYTES;
    self->block = self->used;
    self->block_records = 0;
    return TRM_OK;
}

/* Cheap enough to pay on any disk, if it saves a quarter. */
static uint8_t pack_columns(trm_run_writer *self, size_t raw, size_t *stored)
{
    size_t packed =
        trm_columns_pack(self->out + self->block, raw, self->block_records, self->packed, raw / 4 * 3);
    if (packed == 0)
        return TRM_CODEC_NONE;
    memcpy(self->out + self->block, self->packed, packed);
    *stored = packed;
    return TRM_RUN_CODEC_COLUMNS;
}

/* Compresses the open block in place if that is wanted and gains anything. Returns the codec. */
static uint8_t pack(trm_run_writer *self, size_t raw, size_t *stored)
{
    *stored = raw;
    if (!self->codec || raw < COMPRESS_BYTES_MIN)
        return TRM_CODEC_NONE;
    trm_codec_id codec = trm_compress_policy_wants(self->policy, self->remote);
    if (codec == TRM_CODEC_NONE)
        return pack_columns(self, raw, stored);
    uint64_t began = self->now_ns ? self->now_ns() : 0;
    size_t packed =
        trm_codec_compress_as(self->codec, codec, self->out + self->block, raw, self->packed, raw - raw / 32);
    uint64_t took_ns = self->now_ns ? self->now_ns() - began : 0;
    trm_timed_fs_times()->compress_ns += took_ns;
    trm_compress_policy_compressed(self->policy, codec, raw, packed, took_ns);
    if (packed == 0)
        return TRM_CODEC_NONE;
    memcpy(self->out + self->block, self->packed, packed);
    *stored = packed;
    return (uint8_t)codec;
}

static bool block_is_open(const trm_run_writer *self)
{
    return self->block_records || self->used > self->block;
}

/* The bytes of records that the open block can have beside its list of bins. */
static size_t block_capacity(const trm_run_writer *self)
{
    return TRM_RUN_BLOCK_BYTES - self->bins_count * TRM_RUN_BIN_ENTRY_BYTES;
}

/* Returns the length of the list. */
static size_t list_bins(const trm_run_writer *self, uint8_t *to)
{
    for (uint16_t i = 0; i < self->bins_count; i++, to += TRM_RUN_BIN_ENTRY_BYTES) {
        trm_store_u32(to, self->bins[i].begin);
        to[4] = (uint8_t)self->bins[i].records;
        to[5] = (uint8_t)(self->bins[i].records >> 8);
    }
    return self->bins_count * TRM_RUN_BIN_ENTRY_BYTES;
}

static void close_block(trm_run_writer *self, uint8_t kind)
{
    size_t raw = self->used - self->block, stored;
    assert(raw > 0 && raw <= block_capacity(self));
    trm_block_header header = {
        .bins = self->bins_count,
        .records = self->block_records,
        .partition = self->segment.partition,
        .kind = kind,
    };
    add_to_checksum(self, self->out + self->block, raw);
    header.codec = pack(self, raw, &stored);
    size_t listed = list_bins(self, self->out + self->block + stored);
    self->bins_count = 0;
    raw += listed;
    stored += listed;
    header.raw_bytes = (uint32_t)raw;
    header.stored_bytes = (uint32_t)stored;
    trm_block_header_store(self->out + self->block - TRM_RUN_BLOCK_HEADER_BYTES, &header);
    self->used = self->block + stored;
    self->block = self->used;
    self->segment.stored_bytes += TRM_RUN_BLOCK_HEADER_BYTES + stored;
    self->segment.raw_bytes += raw;
    self->segment.records += self->block_records;
    self->segment.blocks++;
    if (raw > self->segment.block_bytes_max)
        self->segment.block_bytes_max = (uint32_t)raw;
    self->block_records = 0;
}

/* ---- Segments -------------------------------------------------------------------- */

static trm_status end_segment(trm_run_writer *self, trm_err *err)
{
    assert(self->value_left == 0);
    if (block_is_open(self))
        close_block(self, TRM_RUN_BLOCK_RECORDS);
    if (self->segment.blocks == 0)
        return TRM_OK;
    if (self->segments_count == TRM_RUN_SEGMENTS_MAX)
        return trm_err_set(err, TRM_ELIMIT,
                           "a run has more than %u segments: use fewer partitions or more memory",
                           TRM_RUN_SEGMENTS_MAX);
    if (!TRM_RESERVE(self->segments, self->segments_capacity, self->segments_count + 1))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the index of a run");
    self->segments[self->segments_count++] = self->segment;
    add_to_checksum(self, &self->segment.partition, sizeof self->segment.partition);
    self->totals.records += self->segment.records;
    self->totals.raw_bytes += self->segment.raw_bytes;
    self->totals.stored_bytes += self->segment.stored_bytes;
    self->totals.spills = self->segment.spill + 1;
    return TRM_OK;
}

trm_status trm_run_writer_segment(trm_run_writer *self, uint32_t spill, uint32_t partition, bool remote,
                                  trm_err *err)
{
    assert(self->file);
    trm_status status = end_segment(self, err);
    if (status != TRM_OK)
        return status;
    self->segment =
        (trm_segment){.partition = partition, .spill = spill, .offset = self->offset + self->used};
    self->remote = remote;
    return TRM_OK;
}

/* ---- Records --------------------------------------------------------------------- */

trm_status trm_run_writer_reserve(trm_run_writer *self, size_t len, trm_run_space *out, trm_err *err)
{
    assert(self->file && self->value_left == 0 && len <= TRM_RUN_BLOCK_BYTES);
    if (block_is_open(self) && self->used - self->block + len > block_capacity(self))
        close_block(self, TRM_RUN_BLOCK_RECORDS);
    trm_status status = block_is_open(self) ? TRM_OK : open_block(self, err);
    if (status == TRM_OK)
        *out = (trm_run_space){self->out + self->used, self->out + self->block + block_capacity(self), 0, 0};
    return status;
}

void trm_run_writer_commit(trm_run_writer *self, const trm_run_space *space)
{
    assert(space->records && space->at <= space->end);
    self->used = (size_t)(space->at - self->out);
    self->block_records += space->records;
    if (space->record_bytes_max > self->segment.record_bytes_max)
        self->segment.record_bytes_max = space->record_bytes_max;
}

trm_status trm_run_writer_reserve_bin(trm_run_writer *self, size_t len, trm_run_space *out, trm_err *err)
{
    assert(len <= TRM_RUN_BIN_BYTES_MAX);
    if (self->bins_count == BLOCK_BINS_MAX)
        close_block(self, TRM_RUN_BLOCK_RECORDS);
    return trm_run_writer_reserve(self, len + TRM_RUN_BIN_ENTRY_BYTES, out, err);
}

void trm_run_writer_commit_bin(trm_run_writer *self, const trm_run_space *space)
{
    assert(space->records <= TRM_RUN_BIN_RECORDS_MAX);
    uint32_t begin = (uint32_t)(self->used - self->block);
    struct written_bin *bin = self->bins + self->bins_count;
    if (self->bins_count && bin[-1].end == begin && bin[-1].records + space->records <= BIN_RECORDS_JOINED)
        bin--;
    else
        self->bins[self->bins_count++] = (struct written_bin){.begin = begin};
    trm_run_writer_commit(self, space);
    bin->end = (uint32_t)(self->used - self->block);
    bin->records += space->records;
    if (bin->records > self->segment.bin_records_max)
        self->segment.bin_records_max = bin->records;
}

/* Takes space for a whole record of `len` bytes. On failure returns NULL and sets *status and err. */
static uint8_t *record_room(trm_run_writer *self, size_t len, trm_status *status, trm_err *err)
{
    trm_run_space space;
    *status = trm_run_writer_reserve(self, len, &space, err);
    if (*status != TRM_OK)
        return NULL;
    trm_run_writer_commit(self, &(trm_run_space){space.at + len, space.end, 1, len});
    return space.at;
}

trm_status trm_run_writer_put_key(trm_run_writer *self, const void *key, size_t key_len, uint64_t value_len,
                                  trm_err *err)
{
    trm_status status;
    size_t head = trm_varint_bytes(key_len) + trm_varint_bytes(value_len) + key_len;
    assert(key_len <= TRM_KEY_BYTES_MAX);
    bool spread = value_len > TRM_RUN_BLOCK_BYTES - head;
    if (spread && block_is_open(self))
        close_block(self, TRM_RUN_BLOCK_RECORDS);
    uint8_t *at = record_room(self, spread ? head : head + (size_t)value_len, &status, err);
    if (!at)
        return status;
    at = trm_varint_store(trm_varint_store(at, key_len), value_len);
    if (key_len)
        memcpy(at, key, key_len);
    if (head + value_len > self->segment.record_bytes_max)
        self->segment.record_bytes_max = head + value_len;
    if (spread)
        close_block(self, TRM_RUN_BLOCK_HEAD);
    else
        self->used -= (size_t)value_len; /* the space stays reserved for put_value */
    self->value_left = value_len;
    return TRM_OK;
}

trm_status trm_run_writer_put_value(trm_run_writer *self, const void *piece, size_t len, trm_err *err)
{
    assert(len <= self->value_left);
    const uint8_t *from = piece;
    self->value_left -= len;
    if (self->block_records) { /* the record is in one block, which has the room */
        if (len)
            memcpy(self->out + self->used, from, len);
        self->used += len;
        return TRM_OK;
    }
    while (len) {
        if (!block_is_open(self)) {
            trm_status status = open_block(self, err);
            if (status != TRM_OK)
                return status;
        }
        size_t room = TRM_RUN_BLOCK_BYTES - (self->used - self->block), n = len < room ? len : room;
        memcpy(self->out + self->used, from, n);
        self->used += n;
        from += n;
        len -= n;
        if (n == room)
            close_block(self, TRM_RUN_BLOCK_VALUE);
    }
    if (self->value_left == 0 && block_is_open(self))
        close_block(self, TRM_RUN_BLOCK_VALUE);
    return TRM_OK;
}

static inline void copy_short(uint8_t *to, const uint8_t *from, size_t len)
{
    if (len >= 8 && len <= 16) {
        trm_store_u64(to, trm_load_u64(from));
        trm_store_u64(to + len - 8, trm_load_u64(from + len - 8));
    } else if (len) {
        memcpy(to, from, len);
    }
}

trm_status trm_run_writer_put(trm_run_writer *self, const void *key, size_t key_len, const void *value,
                              size_t value_len, trm_err *err)
{
    size_t len = 2 + key_len + value_len;
    bool is_short = (key_len | value_len) <= TRM_RECORD_SHORT_MAX && len <= self->segment.record_bytes_max;
    if (is_short && self->block_records && self->used - self->block + len <= block_capacity(self)) {
        uint8_t *at = self->out + self->used;
        self->used += len;
        self->block_records++;
        at[0] = (uint8_t)key_len;
        at[1] = (uint8_t)value_len;
        copy_short(at + 2, key, key_len);
        copy_short(at + 2 + key_len, value, value_len);
        return TRM_OK;
    }
    trm_status status = trm_run_writer_put_key(self, key, key_len, value_len, err);
    return status == TRM_OK && value_len ? trm_run_writer_put_value(self, value, value_len, err) : status;
}

/* ---- Finishing ------------------------------------------------------------------- */

static int by_partition(const void *a, const void *b)
{
    const trm_segment *x = a, *y = b;
    if (x->partition != y->partition)
        return x->partition < y->partition ? -1 : 1;
    return (x->spill > y->spill) - (x->spill < y->spill);
}

static trm_status write_index(trm_run_writer *self, trm_err *err)
{
    trm_writer index;
    trm_writer_init(&index);
    if (self->totals.spills > 1) /* with one spill they are already sorted */
        qsort(self->segments, self->segments_count, sizeof *self->segments, by_partition);
    trm_run_index_encode(&index, self->segments,
                         (trm_run_footer){.task = self->task,
                                          .attempt = self->attempt,
                                          .partitions = self->partitions,
                                          .last = self->partitions,
                                          .segments = self->segments_count});
    trm_status status = TRM_OK;
    if (!trm_writer_ok(&index))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the index of a run");
    if (status == TRM_OK && self->used + index.len > OUT_BYTES)
        status = flush(self, err);
    if (status == TRM_OK && index.len > OUT_BYTES) {
        status = self->fs->ops->write_at(self->file, self->offset, index.data, index.len, err);
        self->offset += index.len;
    } else if (status == TRM_OK) {
        memcpy(self->out + self->used, index.data, index.len);
        self->used += index.len;
        status = flush(self, err);
    }
    trm_writer_close(&index);
    return status;
}

trm_status trm_run_writer_finish(trm_run_writer *self, trm_run_totals *totals, trm_err *err)
{
    assert(self->file);
    trm_status status = end_segment(self, err);
    if (status == TRM_OK)
        status = write_index(self, err);
    if (status != TRM_OK) {
        trm_run_writer_abort(self);
        return status;
    }
    self->totals.file_bytes = self->offset;
    self->totals.segments = self->segments_count;
    if (self->segments_count)
        self->totals.partitions =
            trm_partition_set_make(&self->partition_set, &self->segments->partition, self->segments_count,
                                   sizeof *self->segments, self->partitions);
    forget_file(self);
    if (totals)
        *totals = self->totals;
    return TRM_OK;
}
