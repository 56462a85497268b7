/* See blocks.h. BGZF is described in section 4.1 of the SAM specification. */
#include "config.h"

#include "jobs/plan/blocks.h"

#include "jobs/plan/input_file.h"
#include "jobs/plan/record_begins.h"
#include "runtime/base/bytes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>
#if HAVE_LIBZSTD
#include <zstd.h>
#endif

#define WINDOW_BYTES (1u << 20)
#define PIECE_BYTES (128u << 10)
#define HEAD_BYTES 18u
#define BLOCK_BYTES_MIN 26u /* header, an empty deflate block, trailer */
#define BLOCK_UNPACKED_MAX 65536u
#define ZSTD_FRAME 0xfd2fb528u
#define ZSTD_SKIPPED 0x184d2a50u /* first of 16 magics of skippable frames */
#define ZSTD_FRAME_BYTES_MAX (64u << 20)

/* A read buffer that only moves forward in the file. */
typedef struct window {
    const trm_plan_file *file;
    int fd;
    uint64_t begin;
    size_t len;
    uint8_t bytes[WINDOW_BYTES];
} window;

/* Returns `len` bytes at offset `at`, or NULL past the end or on a read error. */
static const uint8_t *look_at(window *self, uint64_t at, size_t len)
{
    if (at + len > self->file->bytes)
        return NULL;
    if (at + len > self->begin + self->len) {
        uint64_t left = self->file->bytes - at;
        ssize_t got =
            trm_input_file_read(self->fd, self->bytes, left < WINDOW_BYTES ? left : WINDOW_BYTES, at);
        self->begin = at;
        self->len = got > 0 ? (size_t)got : 0;
    }
    return self->len >= len && at + len <= self->begin + self->len ? self->bytes + (at - self->begin) : NULL;
}

typedef struct block {
    uint64_t bytes, held; /* compressed and uncompressed size */
} block;

static bool look_at_bgzf(window *on, uint64_t at, block *out)
{
    const uint8_t *head = look_at(on, at, HEAD_BYTES);
    if (!head || !trm_block_begins(head, HEAD_BYTES))
        return false;
    out->bytes = (head[16] | (uint32_t)head[17] << 8) + 1;
    const uint8_t *end = out->bytes < BLOCK_BYTES_MIN ? NULL : look_at(on, at + out->bytes - 4, 4);
    out->held = end ? trm_load_u32(end) : 0;
    return end && out->held <= BLOCK_UNPACKED_MAX;
}

/* Measures a zstd frame together with the skippable frames before it (RFC 8878, 3.1). pzstd stores the
 * frame's length in a skippable frame. Otherwise this walks the block headers, up to a limit, to avoid
 * reading all of a single-frame file for nothing. */
static bool look_at_zstd(window *on, uint64_t at, block *out)
{
    static const uint8_t content_bytes[] = {0, 2, 4, 8}, dictionary_bytes[] = {0, 1, 2, 4};
    const uint8_t *head;
    uint64_t here = at, said = 0;
    for (; (head = look_at(on, here, 8)) != NULL && trm_load_u32(head) >> 4 == ZSTD_SKIPPED >> 4;) {
        uint32_t len = trm_load_u32(head + 4);
        const uint8_t *next = len == 4 ? look_at(on, here + 8, 4) : NULL;
        said = next ? trm_load_u32(next) : 0;
        here += 8 + (uint64_t)len;
    }
    if (!head || trm_load_u32(head) != ZSTD_FRAME)
        return false;
    uint8_t about = head[4];
    bool single = about & 0x20;
    size_t content = about >> 6 ? content_bytes[about >> 6] : single,
           before = 5u + !single + dictionary_bytes[about & 3];
    head = look_at(on, here, before + content);
    if (!head)
        return false;
    out->held = content ? 0 : TRM_BLOCKS_UNKNOWN;
    for (size_t i = 0; i < content; i++)
        out->held |= (uint64_t)head[before + i] << 8 * i;
    out->held += content == 2 ? 256 : 0;
    uint64_t end = here + before + content;
    for (bool last = said > 0; !last;) {
        const uint8_t *next = look_at(on, end, 3);
        if (!next || end - here > ZSTD_FRAME_BYTES_MAX)
            return false;
        last = next[0] & 1;
        end +=
            3 + ((next[0] & 6) == 2 ? 1 : (next[0] | (uint32_t)next[1] << 8 | (uint32_t)next[2] << 16) >> 3);
    }
    out->bytes = (said ? here + said : end + (about & 4)) - at;
    return true;
}

void trm_blocks_find(const trm_plan_file *file, uint64_t *at, uint64_t *unpacked, uint32_t count)
{
    uint64_t begin = 0, before = 0;
    uint32_t done = 0;
    window *on = malloc(sizeof *on);
    int fd = on ? trm_input_file_open(file->path, 0) : -1;
    if (fd >= 0) {
        on->file = file;
        on->fd = fd;
        on->begin = on->len = 0;
    }
    const uint8_t *head = fd >= 0 ? look_at(on, 0, HEAD_BYTES) : NULL;
    bool gzip = head && trm_block_begins(head, HEAD_BYTES);
    for (block now; head && done < count && (gzip ? look_at_bgzf : look_at_zstd)(on, begin, &now);
         begin += now.bytes) {
        for (; done < count && at[done] <= file->begin + begin; done++) {
            at[done] = file->begin + begin;
            unpacked[done] = before;
        }
        bool known = before != TRM_BLOCKS_UNKNOWN && now.held != TRM_BLOCKS_UNKNOWN;
        before = known ? before + now.held : TRM_BLOCKS_UNKNOWN;
    }
    for (; done < count; done++) {
        at[done] = file->begin + file->bytes;
        unpacked[done] = 0;
    }
    if (fd >= 0)
        close(fd);
    free(on);
}

/* ---- Decompression ----------------------------------------------------------------------------------- */

typedef struct unpacker {
    z_stream gzip; /* zstd also uses its next_in, avail_in and avail_out */
    void *zstd;    /* a ZSTD_DCtx; NULL: the file is in gzip */
    uint8_t in[PIECE_BYTES], out[PIECE_BYTES];
} unpacker;

/* Refills `out`. Returns TRM_EOF at the end of a block, TRM_EINPUT for corrupt data. */
static trm_status unpack(unpacker *self)
{
    z_stream *stream = &self->gzip;
    stream->next_out = self->out;
    stream->avail_out = PIECE_BYTES;
#if HAVE_LIBZSTD
    if (self->zstd) {
        ZSTD_inBuffer in = {stream->next_in, stream->avail_in, 0};
        ZSTD_outBuffer out = {self->out, PIECE_BYTES, 0};
        size_t result = ZSTD_decompressStream(self->zstd, &out, &in);
        stream->next_in += in.pos;
        stream->avail_in -= (uInt)in.pos;
        stream->avail_out -= (uInt)out.pos;
        return ZSTD_isError(result) ? TRM_EINPUT : result ? TRM_OK : TRM_EOF;
    }
#endif
    int result = inflate(stream, Z_NO_FLUSH);
    if (result == Z_STREAM_END && inflateReset(stream) == Z_OK)
        return TRM_EOF;
    return result == Z_OK ? TRM_OK : TRM_EINPUT;
}

/* After TRM_EIO, errno has the cause. */
static trm_status measure(unpacker *self, int fd, uint64_t *at, uint64_t end, uint32_t lines,
                          trm_blocks_held *held)
{
    z_stream *stream = &self->gzip;
    trm_status status = TRM_EOF;
    while (status != TRM_EOF || (*at < end && (!lines || held->newlines % lines != lines - 1))) {
        if (!stream->avail_in) {
            ssize_t got =
                trm_input_file_read(fd, self->in, end - *at < PIECE_BYTES ? end - *at : PIECE_BYTES, *at);
            if (got < 0)
                return TRM_EIO;
            stream->next_in = self->in;
            stream->avail_in = (uInt)got;
        }
        uInt had = stream->avail_in;
        status = unpack(self);
        size_t len = PIECE_BYTES - stream->avail_out;
        if (status == TRM_EINPUT || (!had && !len))
            return TRM_EINPUT;
        *at += had - stream->avail_in;
        held->bytes += len;
        held->newlines += trm_count_newlines(self->out, len);
    }
    return TRM_OK;
}

trm_status trm_blocks_measure(const trm_plan_file *file, uint64_t *at, uint64_t end, uint32_t lines,
                              trm_blocks_held *held, trm_err *err)
{
    uint8_t head[HEAD_BYTES] = {0};
    unpacker *self = calloc(1, sizeof *self);
    if (!self || inflateInit2(&self->gzip, 15 + 16) != Z_OK) {
        free(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory to look for blocks in input '%s'", file->path);
    }
    int fd = trm_input_file_open(file->path, 0);
    trm_status status = fd < 0 || trm_input_file_read(fd, head, sizeof head, 0) < 0 ? TRM_EIO : TRM_OK;
    bool gzip = trm_block_begins(head, sizeof head);
#if HAVE_LIBZSTD
    if (status == TRM_OK && !gzip && !(self->zstd = ZSTD_createDCtx()))
        status = TRM_ENOMEM;
#endif
    if (status == TRM_OK)
        status = measure(self, fd, at, end, lines, held);
    if (status == TRM_EINPUT)
        trm_err_set(err, status, "%s input '%s' is corrupt before byte %llu", gzip ? "gzip" : "zstd",
                    file->path, (unsigned long long)end);
    else if (status != TRM_OK)
        status = trm_err_errno(err, status, errno, "input '%s' cannot be read", file->path);
    if (fd >= 0)
        close(fd);
#if HAVE_LIBZSTD
    ZSTD_freeDCtx(self->zstd);
#endif
    inflateEnd(&self->gzip);
    free(self);
    return status;
}
