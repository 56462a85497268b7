#include "config.h"

#include "workers/task/part_writer.h"

#include "runtime/base/bytes.h"
#include "runtime/base/codec.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/decimal.h"
#include "runtime/base/json.h"
#include "workers/runs/record.h"
#include "workers/sort/key.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>
#if HAVE_LIBZSTD
#include <zstd.h>
#endif
#if HAVE_LIBLZMA
#include <lzma.h>
#endif
#if HAVE_LIBBZ2
#include <bzlib.h>
#endif

/* Uncompressed size of a gzip block: five per buffer, and even an incompressible one stays within 64 KiB. */
#define BLOCK_BYTES (TRM_PART_BUFFER_BYTES / 5 + 1)
#define PACKED_BYTES (TRM_PART_BUFFER_BYTES + TRM_PART_BUFFER_BYTES / 100 + 600) /* bzip2 needs most */
#define BLOCK_HEAD "\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0" /* followed by the 2-byte block size */
#define BLOCK_HEAD_BYTES 18u
#define ZLIB_HEAD_BYTES 2u
#define ZLIB_END_BYTES 4u

/* The empty BGZF end-of-file block, which shows readers that the file is complete. */
static const char last_block[] = BLOCK_HEAD "\x1b\0\3\0\0\0\0\0\0\0\0\0";

/* The rows that most outputs have. */
typedef enum row_form { ROW_OTHER, ROW_TEXT, ROW_COUNT } row_form;

static row_form form_of(const trm_row *row)
{
    if (row->text)
        return row->numbers ? ROW_OTHER : ROW_TEXT;
    return row->numbers == 1 && !row->open && row->piece[0].type == 'u' ? ROW_COUNT : ROW_OTHER;
}

struct trm_part_writer {
    uint8_t *buffer; /* formatted bytes not yet written */
    size_t used;
    trm_format format;
    row_form key_form, value_form;
    uint64_t cached_bytes;
    const trm_row *key, *value;
    const trm_row *declared; /* of values. If it is open, `value` points to … */
    trm_row present;         /* … the row of the present value */
    trm_part_totals totals;
    uint64_t written_back; /* write-back has started up to this offset */
    uint64_t dropped;      /* evicted from `cached_bytes` up to here */
    trm_fs *fs;
    trm_file *file;
    char *path;
    trm_pack pack;
    trm_codec *codec; /* for gzip */
    void *zstd;       /* a ZSTD_CCtx */
    uint8_t *packed;
};

trm_status trm_part_writer_create(trm_part_writer **out, trm_fs *fs, trm_format format, const trm_row *key,
                                  const trm_row *value, trm_pack pack, trm_err *err)
{
    trm_part_writer *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to write parts");
    self->fs = fs;
    self->format = format;
    self->key = key;
    self->value = self->declared = value;
    self->pack = pack;
    self->key_form = form_of(key);
    self->value_form = form_of(value);
    self->cached_bytes = TRM_PART_CACHED_BYTES;
    *out = self;
    return TRM_OK;
}

void trm_part_writer_destroy(trm_part_writer *self)
{
    if (!self)
        return;
    trm_part_writer_abort(self);
    trm_codec_destroy(self->codec);
#if HAVE_LIBZSTD
    ZSTD_freeCCtx(self->zstd);
#endif
    free(self->packed);
    free(self->buffer);
    free(self);
}

void trm_part_writer_keep_cached(trm_part_writer *self)
{
    self->cached_bytes = TRM_PART_KEPT_BYTES;
}

bool trm_part_writer_is_open(const trm_part_writer *self)
{
    return self->file != NULL;
}

/* Each pack function compresses the buffer into one frame or stream; concatenated, these form a valid file.
 * Returns the compressed length, or 0 if out of memory. */
#if HAVE_LIBZSTD
static size_t pack_zstd(trm_part_writer *self, size_t len)
{
    self->zstd = self->zstd ? self->zstd : ZSTD_createCCtx();
    if (!self->zstd)
        return 0;
    ZSTD_CCtx_setParameter(self->zstd, ZSTD_c_compressionLevel, TRM_PART_ZSTD_LEVEL);
    ZSTD_CCtx_setParameter(self->zstd, ZSTD_c_checksumFlag, 1);
    size_t packed = ZSTD_compress2(self->zstd, self->packed, PACKED_BYTES, self->buffer, len);
    return ZSTD_isError(packed) ? 0 : packed;
}
#endif

#if HAVE_LIBLZMA
static size_t pack_xz(trm_part_writer *self, size_t len)
{
    lzma_options_lzma options;
    lzma_filter filters[] = {{LZMA_FILTER_LZMA2, &options}, {LZMA_VLI_UNKNOWN, NULL}};
    size_t packed = 0;
    lzma_lzma_preset(&options, LZMA_PRESET_DEFAULT);
    options.dict_size = TRM_PART_BUFFER_BYTES;
    return lzma_stream_buffer_encode(filters, LZMA_CHECK_CRC64, NULL, self->buffer, len, self->packed,
                                     &packed, PACKED_BYTES) == LZMA_OK
               ? packed
               : 0;
}
#endif

#if HAVE_LIBBZ2
static size_t pack_bzip2(trm_part_writer *self, size_t len)
{
    unsigned packed = PACKED_BYTES;
    int level = TRM_PART_BUFFER_BYTES / 100000 + 1; /* block size, in units of 100 kB */
    return BZ2_bzBuffToBuffCompress((char *)self->packed, &packed, (char *)self->buffer, (unsigned)len, level,
                                    0, 0) == BZ_OK
               ? packed
               : 0;
}
#endif

static trm_status prepare(trm_part_writer *self, trm_err *err)
{
    if (!self->buffer)
        self->buffer = malloc(TRM_PART_BUFFER_BYTES);
    if (self->pack && !self->packed)
        self->packed = malloc(PACKED_BYTES);
    if (!self->buffer || (self->pack && !self->packed))
        return trm_err_set(err, TRM_ENOMEM, "no memory to write a part");
    return self->pack == TRM_PACK_GZIP && !self->codec
               ? trm_codec_create(&self->codec, TRM_CODEC_BACKEND_BEST, TRM_PART_GZIP_LEVEL, err)
               : TRM_OK;
}

trm_status trm_part_writer_open(trm_part_writer *self, const char *path, trm_err *err)
{
    assert(!self->file);
    trm_status status = prepare(self, err);
    if (status != TRM_OK)
        return status;
    char *copy = strdup(path);
    if (!copy)
        return trm_err_set(err, TRM_ENOMEM, "no memory to write a part");
    status = self->fs->ops->open(
        self->fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE | TRM_FS_SHARED, &self->file, err);
    if (status != TRM_OK) {
        self->file = NULL;
        free(copy);
        return status;
    }
    self->path = copy;
    self->totals = (trm_part_totals){0};
    self->used = 0;
    self->written_back = 0;
    self->dropped = self->cached_bytes;
    return TRM_OK;
}

void trm_part_writer_abort(trm_part_writer *self)
{
    if (!self->file)
        return;
    self->fs->ops->close(self->file);
    self->file = NULL;
    self->fs->ops->remove(self->fs, self->path, NULL);
    free(self->path);
    self->path = NULL;
}

/* ---- Bytes to the file ------------------------------------------------------------- */

/* Starts write-back immediately, so that the final sync is short. For a large part, also evicts data written
 * back two rounds ago from the page cache: its pages are reused while warm, and the runs that the merge is
 * reading stay cached. */
static trm_status send_off(trm_part_writer *self, trm_err *err)
{
    const trm_fs_ops *ops = self->fs->ops;
    uint64_t sent = self->written_back, now = self->totals.file_bytes;
    if (ops->write_back)
        ops->write_back(self->file, sent, now - sent);
    self->written_back = now;
    uint64_t from = self->dropped, until = sent - TRM_PART_WRITE_BACK_BYTES;
    if (!ops->drop || sent < from + 2 * TRM_PART_WRITE_BACK_BYTES)
        return TRM_OK;
    self->dropped = until;
    return ops->drop(self->file, from, until - from, err);
}

static trm_status write_out(trm_part_writer *self, const void *bytes, size_t len, trm_err *err)
{
    const trm_fs_ops *ops = self->fs->ops;
    trm_part_totals *totals = &self->totals;
    trm_status status = len ? ops->write_at(self->file, totals->file_bytes, bytes, len, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    totals->crc = trm_crc32c(totals->crc, bytes, len);
    totals->file_bytes += len;
    return totals->file_bytes - self->written_back >= TRM_PART_WRITE_BACK_BYTES ? send_off(self, err)
                                                                                : TRM_OK;
}

/* Compresses up to BLOCK_BYTES into a gzip member that records its own length (jobs/plan/blocks.h). Returns
 * that length. */
static size_t put_block(trm_part_writer *self, const uint8_t *bytes, size_t len, uint8_t *out)
{
    /* The codec wraps the deflate data in a zlib header and checksum, which are overwritten below. */
    uint8_t *data = out + BLOCK_HEAD_BYTES,
            stored[] = {1, (uint8_t)len, (uint8_t)(len >> 8), (uint8_t)~len, (uint8_t)(~len >> 8)};
    size_t packed = trm_codec_compress(self->codec, bytes, len, data - ZLIB_HEAD_BYTES,
                                       len + sizeof stored + ZLIB_HEAD_BYTES + ZLIB_END_BYTES);
    if (packed) {
        packed -= ZLIB_HEAD_BYTES + ZLIB_END_BYTES;
    } else {
        memcpy(data, stored, sizeof stored);
        memcpy(data + sizeof stored, bytes, len);
        packed = sizeof stored + len;
    }
    size_t all = BLOCK_HEAD_BYTES + packed + 8;
    memcpy(out, BLOCK_HEAD, BLOCK_HEAD_BYTES - 2);
    out[BLOCK_HEAD_BYTES - 2] = (uint8_t)(all - 1);
    out[BLOCK_HEAD_BYTES - 1] = (uint8_t)((all - 1) >> 8);
    trm_store_u32(data + packed, (uint32_t)crc32(0, bytes, (uInt)len));
    trm_store_u32(data + packed + 4, (uint32_t)len);
    return all;
}

static size_t pack_gzip(trm_part_writer *self, size_t len)
{
    size_t packed = 0;
    for (size_t at = 0; at < len; at += BLOCK_BYTES)
        packed += put_block(self, self->buffer + at, len - at < BLOCK_BYTES ? len - at : BLOCK_BYTES,
                            self->packed + packed);
    return packed;
}

/* Entries are NULL if the library is missing; the option for such a format is rejected earlier. */
static size_t (*const packers[TRM_PACK_LAST + 1])(trm_part_writer *self, size_t len) = {
    [TRM_PACK_GZIP] = pack_gzip,
#if HAVE_LIBZSTD
    [TRM_PACK_ZSTD] = pack_zstd,
#endif
#if HAVE_LIBLZMA
    [TRM_PACK_XZ] = pack_xz,
#endif
#if HAVE_LIBBZ2
    [TRM_PACK_BZIP2] = pack_bzip2,
#endif
};

static trm_status flush(trm_part_writer *self, trm_err *err)
{
    size_t len = self->used;
    self->used = 0;
    /* An empty part gets one empty member; for gzip, that is last_block. */
    if (!self->pack || (!len && (self->totals.file_bytes || self->pack == TRM_PACK_GZIP)))
        return write_out(self, self->buffer, len, err);
    assert(packers[self->pack]);
    size_t packed = packers[self->pack](self, len);
    return packed ? write_out(self, self->packed, packed, err)
                  : trm_err_set(err, TRM_ENOMEM, "no memory to compress a part");
}

static trm_status append_slowly(trm_part_writer *self, const uint8_t *bytes, size_t len, trm_err *err)
{
    while (len) {
        size_t room = TRM_PART_BUFFER_BYTES - self->used, now = len < room ? len : room;
        memcpy(self->buffer + self->used, bytes, now);
        self->used += now;
        bytes += now;
        len -= now;
        trm_status status = self->used == TRM_PART_BUFFER_BYTES ? flush(self, err) : TRM_OK;
        if (status != TRM_OK)
            return status;
    }
    return TRM_OK;
}

static inline trm_status append(trm_part_writer *self, const void *bytes, size_t len, trm_err *err)
{
    if (len >= TRM_PART_BUFFER_BYTES - self->used)
        return append_slowly(self, bytes, len, err);
    if (len)
        memcpy(self->buffer + self->used, bytes, len);
    self->used += len;
    return TRM_OK;
}

/* ---- Pairs to bytes ---------------------------------------------------------------- */

size_t trm_number_format(char type, const void *number, char out[TRM_NUMBER_BYTES_MAX])
{
    uint64_t word = trm_load_u64(number);
    double real;
    memcpy(&real, number, sizeof real);
    return type == 'u'   ? trm_write_u64(out, word)
           : type == 'i' ? trm_write_i64(out, (int64_t)word)
                         : trm_write_f64(out, real);
}

/* Finds the first byte that must be escaped in a column, or returns NULL. */
static const uint8_t *find_break(const uint8_t *bytes, size_t len, bool in_key)
{
    const uint8_t *newline = len ? memchr(bytes, '\n', len) : NULL;
    const uint8_t *tab =
        in_key && len ? memchr(bytes, '\t', newline ? (size_t)(newline - bytes) : len) : NULL;
    return tab ? tab : newline;
}

static trm_status put_escaped(trm_part_writer *self, const uint8_t *bytes, size_t len, bool in_key,
                              const uint8_t *at, trm_err *err)
{
    trm_status status = TRM_OK;
    for (; at && status == TRM_OK; at = find_break(bytes, len, in_key)) {
        size_t before = (size_t)(at - bytes);
        status = append(self, bytes, before, err);
        if (status == TRM_OK)
            status = append(self, *at == '\n' ? "\\n" : "\\t", 2, err);
        bytes += before + 1;
        len -= before + 1;
    }
    return status == TRM_OK ? append(self, bytes, len, err) : status;
}

/* All columns of a row, with TABs between them. */
static trm_status put_columns(trm_part_writer *self, const trm_row *row, bool in_key, const uint8_t *bytes,
                              size_t len, bool *escaped, trm_err *err)
{
    char number[TRM_NUMBER_BYTES_MAX + 1];
    trm_status status = TRM_OK;
    uint32_t left = row->numbers;
    for (const trm_row_piece *piece = row->piece; left && status == TRM_OK; piece++)
        for (uint32_t i = 0; i < piece->count && status == TRM_OK; i++, left--, bytes += 8, len -= 8) {
            size_t digits = trm_number_format(piece->type, bytes, number);
            number[digits] = '\t';
            status = append(self, number, digits + (left > 1 || row->text), err);
        }
    if (status != TRM_OK || !row->text)
        return status;
    const uint8_t *at = find_break(bytes, len, in_key);
    *escaped |= at != NULL;
    return at ? put_escaped(self, bytes, len, in_key, at, err) : append(self, bytes, len, err);
}

__attribute__((noinline)) static trm_status put_text(trm_part_writer *self, const void *key, size_t key_len,
                                                     const void *value, size_t value_len, trm_err *err)
{
    bool escaped = false, has_key = self->key->numbers || self->key->text,
         has_value = self->value->numbers || self->value->text;
    trm_status status = put_columns(self, self->key, true, key, key_len, &escaped, err);
    if (status == TRM_OK && has_key && has_value)
        status = append(self, "\t", 1, err);
    if (status == TRM_OK)
        status = put_columns(self, self->value, false, value, value_len, &escaped, err);
    self->totals.escaped += escaped;
    return status == TRM_OK ? append(self, "\n", 1, err) : status;
}

/* ---- Text that needs no escapes ------------------------------------------------------ */

typedef uint8_t bytes16 __attribute__((vector_size(16)));
typedef uint64_t words16 __attribute__((vector_size(16)));

/* Copies bytes, and up to 16 more. False: one of them is a newline or `other`. */
__attribute__((always_inline)) static inline bool copy_plain(uint8_t *to, const uint8_t *from, size_t len,
                                                             uint8_t other)
{
    bytes16 some, found;
    if (len <= 16) {
        trm_key16 words = trm_key16_load(from, len);
        some = (bytes16)(words16){words.low, words.high};
        found = (bytes16)((some == '\n') | (some == other));
        memcpy(to, &some, 16);
    } else {
        memcpy(&some, from + len - 16, 16);
        found = (bytes16)((some == '\n') | (some == other));
        memcpy(to + len - 16, &some, 16);
        for (size_t at = 0; at < len - 16; at += 16) {
            memcpy(&some, from + at, 16);
            found |= (bytes16)((some == '\n') | (some == other));
            memcpy(to + at, &some, 16);
        }
    }
    return !(((words16)found)[0] | ((words16)found)[1]);
}

/* Lays out the columns of a row, each followed by a TAB. Returns their end, or NULL if one needs escapes. */
__attribute__((always_inline)) static inline uint8_t *
lay_columns(uint8_t *to, const trm_row *row, const uint8_t *bytes, size_t len, bool in_key)
{
    uint32_t left = row->numbers;
    for (const trm_row_piece *piece = row->piece; left; piece++)
        for (uint32_t i = 0; i < piece->count; i++, left--, bytes += 8, len -= 8) {
            to += piece->type == 'u' ? trm_decimal_u64(trm_load_u64(bytes), (char *)to)
                                     : trm_number_format(piece->type, bytes, (char *)to);
            *to++ = '\t';
        }
    if (!row->text)
        return to;
    if (len && !copy_plain(to, bytes, len, in_key ? '\t' : '\n'))
        return NULL;
    to[len] = '\t';
    return to + len + 1;
}

/* Formats a line straight into the buffer. False: it may not fit, or it needs escapes. */
static inline bool lay_text(trm_part_writer *self, const void *key, size_t key_len, const void *value,
                            size_t value_len)
{
    size_t numbers = (size_t)self->key->numbers + self->value->numbers;
    uint8_t *begin = self->buffer + self->used, *to;
    if (key_len + value_len + (numbers + 1) * (TRM_NUMBER_BYTES_MAX + 1) >=
            TRM_PART_BUFFER_BYTES - self->used ||
        !(to = lay_columns(begin, self->key, key, key_len, true)) ||
        !(to = lay_columns(to, self->value, value, value_len, false)) || to == begin)
        return false;
    to[-1] = '\n';
    self->used += (size_t)(to - begin);
    return true;
}

/* ---- CSV and JSON lines ------------------------------------------------------------ */

/* Returns the index of the first byte that must be escaped inside quotes, or `len` if there is none. Writes
 * its escape sequence to `escape`. */
static size_t find_special(const uint8_t *bytes, size_t len, bool json, char escape[8])
{
    for (size_t at = 0, step; at < len; at += step) {
        uint8_t byte = bytes[at];
        step = json && byte >= 0x80 ? trm_utf8_bytes(bytes + at, len - at) : 1;
        if (!step)
            snprintf(escape, 8, "\\udc%02x", byte);
        else if (byte == '"')
            strcpy(escape, json ? "\\\"" : "\"\"");
        else if (json && byte == '\\')
            strcpy(escape, "\\\\");
        else if (json && (byte == '\n' || byte == '\t'))
            strcpy(escape, byte == '\n' ? "\\n" : "\\t");
        else if (json && byte < 0x20)
            snprintf(escape, 8, "\\u%04x", byte);
        else
            continue;
        return at;
    }
    return len;
}

/* Whether a spreadsheet would run the text as a formula (CWE-1236). It reads a signed number as a number. */
static bool is_formula(const trm_part_writer *self, const uint8_t *bytes, size_t len)
{
    double number;
    return self->format == TRM_TEXT_SHEET && len && *bytes && strchr("=+-@\t\r", *bytes) &&
           !(trm_read_f64((const char *)bytes, len, &number) && !memchr(bytes, 'n', len));
}

static trm_status put_quoted(trm_part_writer *self, const uint8_t *bytes, size_t len, bool json, trm_err *err)
{
    char escape[8];
    size_t plain;
    trm_status status = append(self, "\"'", 1u + is_formula(self, bytes, len), err);
    while (status == TRM_OK && (plain = find_special(bytes, len, json, escape)) < len) {
        status = append(self, bytes, plain, err);
        if (status == TRM_OK)
            status = append(self, escape, strlen(escape), err);
        bytes += plain + 1;
        len -= plain + 1;
    }
    if (status == TRM_OK)
        status = append(self, bytes, len, err);
    return status == TRM_OK ? append(self, "\"", 1, err) : status;
}

/* An empty field alone on its line needs quotes, because many readers skip empty lines. */
static bool needs_quotes(const uint8_t *bytes, size_t len, bool alone)
{
    for (size_t i = 0; i < len; i++)
        if (bytes[i] == ',' || bytes[i] == '"' || bytes[i] == '\n' || bytes[i] == '\r')
            return true;
    return alone && !len;
}

/* In JSON, a double always has a decimal point or an exponent; NaN and infinities become strings. */
static size_t format_column(char type, const uint8_t *number, bool json, char out[TRM_NUMBER_BYTES_MAX + 3])
{
    size_t len = trm_number_format(type, number, out + 1);
    out[len + 1] = 0;
    if (json && type == 'f' && strchr(out + 1, 'n')) {
        out[0] = out[len + 1] = '"';
        return len + 2;
    }
    if (json && type == 'f' && !strpbrk(out + 1, ".e")) {
        memcpy(out + len + 1, ".0", 2);
        len += 2;
    }
    memmove(out, out + 1, len);
    return len;
}

static trm_status put_bytes(trm_part_writer *self, const uint8_t *bytes, size_t len, bool alone, trm_err *err)
{
    bool json = self->format == TRM_TEXT_JSON;
    return json || needs_quotes(bytes, len, alone) || is_formula(self, bytes, len)
               ? put_quoted(self, bytes, len, json, err)
               : append(self, bytes, len, err);
}

/* Writes the columns of a row. `before`: other columns precede them. */
static trm_status put_fields(trm_part_writer *self, const trm_row *row, const uint8_t *bytes, size_t len,
                             bool before, bool alone, trm_err *err)
{
    char number[TRM_NUMBER_BYTES_MAX + 3];
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < row->numbers && status == TRM_OK; i++, bytes += 8, len -= 8) {
        size_t digits = format_column(trm_row_type(row, i), bytes, self->format == TRM_TEXT_JSON, number);
        status = append(self, ",", before || i, err);
        if (status == TRM_OK)
            status = append(self, number, digits, err);
    }
    if (status != TRM_OK || !row->text)
        return status;
    status = append(self, ",", before || row->numbers, err);
    return status == TRM_OK ? put_bytes(self, bytes, len, alone, err) : status;
}

/* A value without a key is a line of text: splits it into columns at TABs. */
static trm_status split_line(trm_part_writer *self, const uint8_t *bytes, size_t len, trm_err *err)
{
    const uint8_t *tab;
    bool alone = !len;
    trm_status status = TRM_OK;
    while (status == TRM_OK && len && (tab = memchr(bytes, '\t', len))) {
        size_t column = (size_t)(tab - bytes);
        status = put_bytes(self, bytes, column, false, err);
        if (status == TRM_OK)
            status = append(self, ",", 1, err);
        bytes += column + 1;
        len -= column + 1;
    }
    return status == TRM_OK ? put_bytes(self, bytes, len, alone, err) : status;
}

__attribute__((noinline)) static trm_status put_line(trm_part_writer *self, const uint8_t *key,
                                                     size_t key_len, const uint8_t *value, size_t value_len,
                                                     trm_err *err)
{
    bool json = self->format == TRM_TEXT_JSON, has_key = self->key->numbers || self->key->text,
         has_value = self->value->numbers || self->value->text,
         is_line = !has_key && self->value->text && !self->value->numbers;
    trm_status status = append(self, "[", json, err);
    if (status == TRM_OK)
        status = put_fields(self, self->key, key, key_len, false, !has_value, err);
    if (status == TRM_OK)
        status = is_line ? split_line(self, value, value_len, err)
                         : put_fields(self, self->value, value, value_len, has_key, false, err);
    return status == TRM_OK ? append(self, json ? "]\n" : "\n", json + 1u, err) : status;
}

trm_status trm_part_writer_put_header(trm_part_writer *self, const char *line, trm_err *err)
{
    trm_status status = append(self, line, strlen(line), err);
    return status == TRM_OK ? append(self, "\n", 1, err) : status;
}

trm_status trm_part_writer_put_record(trm_part_writer *self, const char *data, size_t len, const char *end,
                                      size_t end_len, trm_err *err)
{
    trm_status status = append(self, data, len, err);
    return status != TRM_OK ? status
           : end_len == 1   ? append(self, end, 1, err)
                            : append(self, end, end_len, err);
}

trm_status trm_part_writer_put_columns(trm_part_writer *self, const trm_field *fields, size_t count,
                                       trm_err *err)
{
    bool json = self->format == TRM_TEXT_JSON;
    trm_status status = append(self, "[", json, err);
    for (size_t i = 0; i < count && status == TRM_OK; i++) {
        status = append(self, ",", i > 0, err);
        if (status == TRM_OK)
            status = put_bytes(self, (const uint8_t *)fields[i].data, fields[i].len, count == 1, err);
    }
    return status == TRM_OK ? append(self, json ? "]\n" : "\n", json + 1u, err) : status;
}

void trm_part_writer_count(trm_part_writer *self, size_t len)
{
    self->totals.records++;
    self->totals.pair_bytes += len;
}

static trm_status put_lengths(trm_part_writer *self, size_t key_len, size_t value_len, trm_err *err)
{
    uint8_t head[8];
    if (key_len > UINT32_MAX || value_len > UINT32_MAX)
        return trm_err_set(err, TRM_ERECORD,
                           "a pair of %zu and %zu bytes is too large for the output of pairs", key_len,
                           value_len);
    trm_store_u32(head, (uint32_t)key_len);
    trm_store_u32(head + 4, (uint32_t)value_len);
    return append(self, head, sizeof head, err);
}

__attribute__((noinline)) static trm_status put_any(trm_part_writer *self, const void *key, size_t key_len,
                                                    const void *value, size_t value_len, trm_err *err)
{
    if (!trm_row_fits(self->key, key_len))
        return trm_row_refuse(self->key, "key", key_len, err);
    if (!trm_row_fits(self->declared, value_len))
        return trm_row_refuse(self->declared, "value", value_len, err);
    if (self->declared->open) {
        self->present = trm_row_of_length(self->declared, value_len);
        self->value = &self->present;
    }
    if (self->format == TRM_TEXT)
        return lay_text(self, key, key_len, value, value_len)
                   ? TRM_OK
                   : put_text(self, key, key_len, value, value_len, err);
    if (self->format >= TRM_TEXT_CSV)
        return put_line(self, key, key_len, value, value_len, err);
    if (self->format == TRM_RAW && (const uint8_t *)key + key_len == (const uint8_t *)value)
        return append(self, key, key_len + value_len, err); /* contiguous, as in a run */
    trm_status status = self->format == TRM_PAIRS ? put_lengths(self, key_len, value_len, err) : TRM_OK;
    if (status == TRM_OK)
        status = append(self, key, key_len, err);
    return status == TRM_OK ? append(self, value, value_len, err) : status;
}

/* Lays out a row of one column. Returns its end, or NULL if it needs the general way. */
__attribute__((always_inline)) static inline uint8_t *
lay_simple(uint8_t *to, row_form form, const void *bytes, size_t len, uint8_t other_break)
{
    if (form == ROW_COUNT && len == 8)
        return to + trm_decimal_u64(trm_load_u64(bytes), (char *)to);
    if (form == ROW_TEXT && len && copy_plain(to, bytes, len, other_break))
        return to + len;
    return NULL;
}

trm_status trm_part_writer_put(trm_part_writer *self, const void *key, size_t key_len, const void *value,
                               size_t value_len, trm_err *err)
{
    assert(self->file);
    trm_part_writer_count(self, key_len + value_len);
    bool fits = key_len + value_len + 2 * (TRM_NUMBER_BYTES_MAX + 1) < TRM_PART_BUFFER_BYTES - self->used;
    uint8_t *to = NULL;
    if (fits && self->format == TRM_TEXT && self->value_form != ROW_OTHER)
        to = lay_simple(self->buffer + self->used, self->key_form, key, key_len, '\t');
    if (to) {
        *to = '\t';
        to = lay_simple(to + 1, self->value_form, value, value_len, '\n');
    }
    if (!to)
        return put_any(self, key, key_len, value, value_len, err);
    *to = '\n';
    self->used = (size_t)(to + 1 - self->buffer);
    return TRM_OK;
}

trm_status trm_part_writer_put_line(trm_part_writer *self, const char *data, size_t len, trm_err *err)
{
    trm_part_writer_count(self, len);
    if (len < 16 || len > 128 || len + 1 >= TRM_PART_BUFFER_BYTES - self->used)
        return trm_part_writer_put_record(self, data, len, "\n", 1, err);
    uint8_t *to = self->buffer + self->used;
    self->used += len + 1;
    trm_copy_short(to, data, len);
    to[len] = '\n';
    return TRM_OK;
}

/* ---- Finishing --------------------------------------------------------------------- */

trm_status trm_part_writer_finish(trm_part_writer *self, trm_part_totals *totals, trm_err *err)
{
    assert(self->file);
    trm_status status = flush(self, err);
    if (status == TRM_OK && self->pack == TRM_PACK_GZIP)
        status = write_out(self, last_block, sizeof last_block - 1, err);
    if (status == TRM_OK && self->fs->ops->flush)
        status = self->fs->ops->flush(self->file, err);
    if (status != TRM_OK) {
        trm_part_writer_abort(self);
        return status;
    }
    self->fs->ops->close(self->file);
    self->file = NULL;
    free(self->path);
    self->path = NULL;
    *totals = self->totals;
    return TRM_OK;
}
