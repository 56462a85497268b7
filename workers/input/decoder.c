/* See decoder.h. */
#include "config.h"

#include "workers/input/decoder.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>
#if HAVE_LIBISAL
#include <isa-l/igzip_lib.h>
#endif
#include <zstd.h>
#include <zstd_errors.h>
#if HAVE_LIBLZMA
#include <lzma.h>
#endif
#if HAVE_LIBBZ2
#include <bzlib.h>
#endif

#define IN_BYTES (128u * 1024u)
#define ZSTD_BESIDE_BYTES (512u * 1024u) /* memory that zstd needs besides its window */

/* A compression format. `begin` prepares the library for each member. `decode` decompresses as much as it can
 * from self->in to self->out, and returns TRM_EOF at the end of the member, TRM_EINPUT with self->why,
 * TRM_ELIMIT if the member needs more than self->memory_bytes, or TRM_ENOMEM. `end` frees the library's
 * state. */
typedef struct decoder_format {
    const char *name;
    bool zeros; /* zero padding may follow the last member */
    bool (*begin)(trm_decoder *self);
    trm_status (*decode)(trm_decoder *self);
    void (*end)(trm_decoder *self);
} decoder_format;

struct trm_decoder {
    const decoder_format *format;
    trm_decoder_source source;
    uint64_t memory_bytes;
    const char *why;
    const uint8_t *in;
    size_t in_bytes;
    uint64_t in_end; /* where `in` ends in the file */
    uint8_t *out;
    size_t out_bytes;
    uint64_t unpacked; /* bytes produced since trm_decoder_begin */
    bool met;          /* a member has begun at source.next, as it should */
    bool last;         /* the source is exhausted */
    bool begun;        /* at least one member has started */
    bool inside;       /* inside a member */
    bool padding;      /* past the last member: only zeros may follow */
    bool ready;        /* `lib` is initialized */
    union {
        z_stream gzip;
        ZSTD_DCtx *zstd;
#if HAVE_LIBLZMA
        lzma_stream xz;
#endif
#if HAVE_LIBBZ2
        bz_stream bzip2;
#endif
    } lib;
#if HAVE_LIBISAL
    bool past_header;          /* of a gzip member: `body` takes over from zlib */
    struct inflate_state body; /* its compressed data and its trailer */
#endif
    uint8_t buffer[IN_BYTES];
};

/* Clamps a size for zlib and libbz2, which use 32-bit counts. */
static unsigned bytes_32(size_t bytes)
{
    return bytes < UINT32_MAX ? (unsigned)bytes : UINT32_MAX;
}

static void moved(trm_decoder *self, size_t in_bytes, size_t out_bytes)
{
    self->in += in_bytes;
    self->in_bytes -= in_bytes;
    self->out += out_bytes;
    self->out_bytes -= out_bytes;
    self->unpacked += out_bytes;
}

/* ---- gzip (RFC 1952) ---------------------------------------------------------------- */

static bool begin_gzip(trm_decoder *self)
{
#if HAVE_LIBISAL
    self->past_header = false;
#endif
    return (self->ready ? inflateReset(&self->lib.gzip) : inflateInit2(&self->lib.gzip, 15 + 16)) == Z_OK;
}

static trm_status decode_with_zlib(trm_decoder *self, int flush)
{
    z_stream *stream = &self->lib.gzip;
    unsigned in = bytes_32(self->in_bytes), out = bytes_32(self->out_bytes);
    stream->next_in = (Bytef *)(uintptr_t)self->in;
    stream->avail_in = in;
    stream->next_out = self->out;
    stream->avail_out = out;
    int result = inflate(stream, flush);
    moved(self, in - stream->avail_in, out - stream->avail_out);
    self->why = stream->msg ? stream->msg : "unknown format";
    return result == Z_OK || result == Z_BUF_ERROR ? TRM_OK
           : result == Z_STREAM_END                ? TRM_EOF
           : result == Z_MEM_ERROR                 ? TRM_ENOMEM
                                                   : TRM_EINPUT;
}

#if HAVE_LIBISAL
#define ZLIB_BETWEEN_BLOCKS 128 /* in data_type; with Z_BLOCK, first after the header */

static trm_status decode_with_isal(trm_decoder *self)
{
    struct inflate_state *body = &self->body;
    unsigned in = bytes_32(self->in_bytes), out = bytes_32(self->out_bytes);
    body->next_in = (uint8_t *)(uintptr_t)self->in;
    body->avail_in = in;
    body->next_out = self->out;
    body->avail_out = out;
    int result = isal_inflate(body);
    moved(self, in - body->avail_in, out - body->avail_out);
    self->why = result == ISAL_INCORRECT_CHECKSUM ? "incorrect data check" : "invalid compressed data";
    return result < 0 ? TRM_EINPUT : body->block_state == ISAL_BLOCK_FINISH ? TRM_EOF : TRM_OK;
}

/* ISA-L inflates two to three times as fast. zlib reads the header, which may arrive in pieces. */
static trm_status decode_gzip(trm_decoder *self)
{
    if (self->past_header)
        return decode_with_isal(self);
    trm_status status = decode_with_zlib(self, Z_BLOCK);
    self->past_header = status == TRM_OK && self->lib.gzip.data_type & ZLIB_BETWEEN_BLOCKS;
    if (self->past_header) {
        isal_inflate_init(&self->body);
        self->body.crc_flag = ISAL_GZIP_NO_HDR_VER;
    }
    return status;
}
#else
static trm_status decode_gzip(trm_decoder *self)
{
    return decode_with_zlib(self, Z_NO_FLUSH);
}
#endif

static void end_gzip(trm_decoder *self)
{
    inflateEnd(&self->lib.gzip);
}

/* ---- zstd (RFC 8878) ---------------------------------------------------------------- */

static bool begin_zstd(trm_decoder *self)
{
    if (!self->ready)
        self->lib.zstd = ZSTD_createDCtx();
    if (!self->lib.zstd)
        return false;
    int window_log = 10, most = ZSTD_dParam_getBounds(ZSTD_d_windowLogMax).upperBound;
    while (window_log < most && (2ull << window_log) + ZSTD_BESIDE_BYTES <= self->memory_bytes)
        window_log++;
    ZSTD_DCtx_reset(self->lib.zstd, ZSTD_reset_session_only);
    ZSTD_DCtx_setParameter(self->lib.zstd, ZSTD_d_windowLogMax, window_log);
    return true;
}

static trm_status decode_zstd(trm_decoder *self)
{
    ZSTD_inBuffer in = {self->in, self->in_bytes, 0};
    ZSTD_outBuffer out = {self->out, self->out_bytes, 0};
    size_t result = ZSTD_decompressStream(self->lib.zstd, &out, &in);
    moved(self, in.pos, out.pos);
    if (!ZSTD_isError(result))
        return result == 0 ? TRM_EOF : TRM_OK;
    self->why = ZSTD_getErrorName(result);
    switch (ZSTD_getErrorCode(result)) {
    case ZSTD_error_memory_allocation:
        return TRM_ENOMEM;
    case ZSTD_error_frameParameter_windowTooLarge:
        return TRM_ELIMIT;
    default:
        return TRM_EINPUT;
    }
}

static void end_zstd(trm_decoder *self)
{
    ZSTD_freeDCtx(self->lib.zstd);
}

/* ---- xz ------------------------------------------------------------------------------- */

#if HAVE_LIBLZMA
/* liblzma handles concatenated streams and their padding, so the whole file is one member here. */
static bool begin_xz(trm_decoder *self)
{
    return lzma_stream_decoder(&self->lib.xz, self->memory_bytes, LZMA_CONCATENATED) == LZMA_OK;
}

static trm_status decode_xz(trm_decoder *self)
{
    lzma_stream *stream = &self->lib.xz;
    stream->next_in = self->in;
    stream->avail_in = self->in_bytes;
    stream->next_out = self->out;
    stream->avail_out = self->out_bytes;
    lzma_ret result = lzma_code(stream, self->last ? LZMA_FINISH : LZMA_RUN);
    moved(self, self->in_bytes - stream->avail_in, self->out_bytes - stream->avail_out);
    switch (result) {
    case LZMA_OK:
    case LZMA_BUF_ERROR:
        return TRM_OK;
    case LZMA_STREAM_END:
        return TRM_EOF;
    case LZMA_MEM_ERROR:
        return TRM_ENOMEM;
    case LZMA_MEMLIMIT_ERROR:
        return TRM_ELIMIT;
    case LZMA_OPTIONS_ERROR:
        self->why = "liblzma does not support its options";
        return TRM_EINPUT;
    default:
        return TRM_EINPUT;
    }
}

static void end_xz(trm_decoder *self)
{
    lzma_end(&self->lib.xz);
}
#endif

/* ---- bzip2 ---------------------------------------------------------------------------- */

#if HAVE_LIBBZ2
static void end_bzip2(trm_decoder *self)
{
    BZ2_bzDecompressEnd(&self->lib.bzip2);
}

static bool begin_bzip2(trm_decoder *self)
{
    if (self->ready)
        end_bzip2(self);
    self->lib.bzip2 = (bz_stream){0};
    return BZ2_bzDecompressInit(&self->lib.bzip2, 0, 0) == BZ_OK;
}

static trm_status decode_bzip2(trm_decoder *self)
{
    bz_stream *stream = &self->lib.bzip2;
    unsigned in = bytes_32(self->in_bytes), out = bytes_32(self->out_bytes);
    stream->next_in = (char *)(uintptr_t)self->in;
    stream->avail_in = in;
    stream->next_out = (char *)self->out;
    stream->avail_out = out;
    int result = BZ2_bzDecompress(stream);
    moved(self, in - stream->avail_in, out - stream->avail_out);
    return result == BZ_OK           ? TRM_OK
           : result == BZ_STREAM_END ? TRM_EOF
           : result == BZ_MEM_ERROR  ? TRM_ENOMEM
                                     : TRM_EINPUT;
}
#endif

/* ---- Common code ----------------------------------------------------------------------- */

/* A format whose library is missing has no name; jobs/plan/input_file.c rejects such files earlier. */
static const decoder_format formats[] = {
    [TRM_GZIP] = {"gzip", true, begin_gzip, decode_gzip, end_gzip},
    [TRM_BGZF] = {"gzip", true, begin_gzip, decode_gzip, end_gzip},
    [TRM_ZSTD] = {"zstd", false, begin_zstd, decode_zstd, end_zstd},
#if HAVE_LIBLZMA
    [TRM_XZ] = {"xz", false, begin_xz, decode_xz, end_xz},
#endif
#if HAVE_LIBBZ2
    [TRM_BZIP2] = {"bzip2", true, begin_bzip2, decode_bzip2, end_bzip2},
#endif
};

static void release(trm_decoder *self)
{
    if (self->ready)
        self->format->end(self);
    self->ready = false;
}

trm_status trm_decoder_begin(trm_decoder **out, trm_compression compression, const trm_decoder_source *source,
                             uint64_t memory_bytes, trm_err *err)
{
    assert(compression < sizeof formats / sizeof formats[0] && formats[compression].name);
    const decoder_format *format = &formats[compression];
    if (!*out)
        *out = calloc(1, sizeof **out);
    trm_decoder *self = *out;
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read %s input '%s'", format->name, source->path);
    if (self->format != format) {
        release(self);
        memset(&self->lib, 0, sizeof self->lib);
    }
    self->format = format;
    self->source = *source;
    self->memory_bytes = memory_bytes > TRM_DECODER_BYTES_MIN ? memory_bytes : TRM_DECODER_BYTES_MIN;
    self->in_bytes = 0;
    self->in_end = source->offset;
    self->unpacked = 0;
    self->met = false;
    self->last = self->begun = self->inside = self->padding = false;
    return TRM_OK;
}

static trm_status refill(trm_decoder *self, trm_err *err)
{
    size_t got = 0;
    trm_status status = self->source.read(self->source.context, self->buffer, sizeof self->buffer, &got, err);
    self->in = self->buffer;
    self->in_bytes = got;
    self->in_end += got;
    self->last = status == TRM_OK && got == 0;
    return status;
}

static trm_status refuse(const trm_decoder *self, trm_status status, trm_err *err)
{
    const char *name = self->format->name, *path = self->source.path;
    unsigned long long at = self->in_end - self->in_bytes;
    if (status == TRM_ENOMEM)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read %s input '%s'", name, path);
    if (status == TRM_ELIMIT)
        return trm_err_set(err, TRM_EINPUT,
                           "%s input '%s' needs more than an executor's %llu MiB of decompression memory: "
                           "raise --memory, or compress it with a smaller window",
                           name, path, (unsigned long long)(self->memory_bytes >> 20));
    if (status == TRM_EOF)
        return trm_err_set(err, TRM_EINPUT,
                           "%s input '%s' is truncated: it ends at byte %llu inside a member", name, path,
                           at);
    if (self->padding)
        return trm_err_set(err, TRM_EINPUT, "%s input '%s' has data that is not %s at byte %llu", name, path,
                           name, at);
    return trm_err_set(err, TRM_EINPUT, "%s input '%s' is corrupt at byte %llu%s%s", name, path, at,
                       self->why ? ": " : "", self->why ? self->why : "");
}

/* Called between members when input is available: starts the next member or skips zero padding. */
static trm_status begin_member(trm_decoder *self)
{
    self->padding = self->padding || (self->format->zeros && self->begun && *self->in == 0);
    if (self->padding) {
        while (self->in_bytes && *self->in == 0)
            moved(self, 1, 0);
        return self->in_bytes ? TRM_EINPUT : TRM_OK;
    }
    if (self->in_end - self->in_bytes == self->source.next)
        self->met = self->unpacked == self->source.next_unpacked;
    self->ready = self->format->begin(self);
    self->begun = self->inside = true;
    return self->ready ? TRM_OK : TRM_ENOMEM;
}

static trm_status decode(trm_decoder *self)
{
    size_t in_bytes = self->in_bytes, out_bytes = self->out_bytes;
    self->why = NULL;
    trm_status status = self->format->decode(self);
    self->inside = status != TRM_EOF;
    if (status == TRM_OK && in_bytes == 0 && self->out_bytes == out_bytes)
        return TRM_EOF;
    return self->inside ? status : TRM_OK;
}

trm_status trm_decoder_read(trm_decoder *self, void *out, size_t room, size_t *got, trm_err *err)
{
    self->out = out;
    self->out_bytes = room;
    while (self->out_bytes) {
        trm_status status = self->in_bytes || self->last ? TRM_OK : refill(self, err);
        if (status != TRM_OK)
            return status;
        if (!self->inside && !self->in_bytes)
            break; /* the end */
        status = self->inside ? decode(self) : begin_member(self);
        if (status != TRM_OK)
            return refuse(self, status, err);
    }
    *got = room - self->out_bytes;
    return TRM_OK;
}

trm_status trm_decoder_check(const trm_decoder *self, trm_err *err)
{
    if (!self->source.next || self->met)
        return TRM_OK;
    return trm_err_set(
        err, TRM_EINPUT,
        "%s input '%s' is corrupt before byte %llu: its block lengths do not match their headers",
        self->format->name, self->source.path, (unsigned long long)self->source.next);
}

void trm_decoder_destroy(trm_decoder *self)
{
    if (self)
        release(self);
    free(self);
}
