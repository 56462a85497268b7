#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/part_writer.h"

#include "runtime/base/bytes.h"
#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/decimal.h"
#include "runtime/base/json.h"
#include "runtime/os/direct_writer.h"
#include "workers/runs/record.h"
#include "workers/runs/timed_fs.h"
#include "workers/sort/key.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The rows that most outputs have. */
typedef enum row_form { ROW_OTHER, ROW_TEXT, ROW_COUNT } row_form;

static row_form form_of(const trm_row *row)
{
    if (row->text)
        return row->numbers ? ROW_OTHER : ROW_TEXT;
    return row->numbers == 1 && !row->open && row->piece[0].type == 'u' ? ROW_COUNT : ROW_OTHER;
}

/* What the lines of a part have shown of their form, where the name has chosen the format. */
typedef enum line_form { LINES_UNKNOWN, LINES_OF_COLUMNS, LINES_IN_FORMAT } line_form;

struct trm_part_writer {
    uint8_t *buffer; /* formatted bytes not yet written: `own`, or a piece of the direct writer */
    uint8_t *own;
    bool may_bypass;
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
    trm_part_codec codec;
    trm_part_style style;
    line_form lines;
    bool in_quotes; /* the last line of CSV has ended inside a cell */
    bool packs;     /* the present part goes through the codec */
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
    self->codec.pack = pack;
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
    trm_part_codec_close(&self->codec);
    free(self->own);
    free(self);
}

void trm_part_writer_set_style(trm_part_writer *self, trm_part_style style)
{
    self->style = style;
}

trm_part_style trm_part_writer_style(const trm_part_writer *self)
{
    return self->style;
}

void trm_part_writer_keep_cached(trm_part_writer *self)
{
    self->cached_bytes = TRM_PART_KEPT_BYTES;
}

void trm_part_writer_allow_bypass(trm_part_writer *self)
{
    self->may_bypass = true;
}

bool trm_part_writer_is_open(const trm_part_writer *self)
{
    return self->file != NULL;
}

static trm_status prepare(trm_part_writer *self, trm_err *err)
{
    if (!self->buffer)
        self->buffer = self->own = malloc(TRM_PART_BUFFER_BYTES);
    if (!self->buffer)
        return trm_err_set(err, TRM_ENOMEM, "no memory to write a part");
    return trm_part_codec_prepare(&self->codec, err);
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
    self->lines = LINES_UNKNOWN;
    self->in_quotes = false;
    self->packs = self->codec.pack != TRM_PACK_NONE;
    self->written_back = 0;
    self->dropped = self->cached_bytes;
    return TRM_OK;
}

/* Leaves the last, partial buffer to the cache. */
static trm_status end_bypass(trm_part_writer *self, trm_err *err)
{
    if (self->buffer == self->own)
        return TRM_OK;
    uint64_t began_ns = trm_clock_now_ns();
    trm_status status = trm_direct_writer_end(err);
    trm_timed_fs_times()->write_ns += trm_clock_now_ns() - began_ns;
    self->buffer = memcpy(self->own, self->buffer, self->used);
    self->written_back = self->totals.file_bytes;
    return status;
}

void trm_part_writer_abort(trm_part_writer *self)
{
    if (!self->file)
        return;
    end_bypass(self, NULL);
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

/* A small part stays in the cache. So does the first page of any, which tells the rank that Linux still knows
 * of a failed write. */
static trm_status begin_bypass(trm_part_writer *self, trm_err *err)
{
    trm_status status = write_out(self, self->buffer, TRM_PART_BUFFER_BYTES, err);
    if (status == TRM_OK)
        status = send_off(self, err);
    uint8_t *piece = status == TRM_OK ? trm_direct_writer_begin(self->path, self->totals.file_bytes) : NULL;
    self->buffer = piece ? piece : self->own;
    return status;
}

static trm_status bypass(trm_part_writer *self, trm_err *err)
{
    self->totals.crc = trm_crc32c(self->totals.crc, self->buffer, TRM_PART_BUFFER_BYTES);
    self->totals.file_bytes += TRM_PART_BUFFER_BYTES;
    uint64_t began_ns = trm_clock_now_ns();
    trm_status status = trm_direct_writer_advance(&self->buffer, TRM_PART_BUFFER_BYTES, err);
    trm_timed_fs_times()->write_ns += trm_clock_now_ns() - began_ns;
    return status;
}

static bool is_packed(const trm_part_writer *self, const void *bytes, size_t len)
{
    static const char *const magics[TRM_PACK_LAST + 1] = {[TRM_PACK_GZIP] = "\x1f\x8b\x08",
                                                          [TRM_PACK_ZSTD] = "\x28\xb5\x2f\xfd",
                                                          [TRM_PACK_XZ] = "\xfd\x37zXZ",
                                                          [TRM_PACK_BZIP2] = "BZh91AY&SY"};
    const char *magic = magics[self->codec.pack];
    return self->style.may_be_packed && magic && len >= strlen(magic) &&
           memcmp(bytes, magic, strlen(magic)) == 0;
}

static trm_status flush(trm_part_writer *self, trm_err *err)
{
    size_t len = self->used;
    self->used = 0;
    assert(self->buffer == self->own || len == TRM_PART_BUFFER_BYTES);
    if (self->buffer != self->own)
        return bypass(self, err);
    bool ends_first_step = len && self->totals.file_bytes + len == TRM_DIRECT_STEP_BYTES;
    if (self->may_bypass && !self->codec.pack && ends_first_step)
        return begin_bypass(self, err);
    if (!self->totals.file_bytes && is_packed(self, self->buffer, len))
        self->packs = false;
    /* An empty part gets one empty member; for gzip, that is trm_bgzf_end. */
    if (!self->packs || (!len && (self->totals.file_bytes || self->codec.pack == TRM_PACK_GZIP)))
        return write_out(self, self->buffer, len, err);
    size_t packed = trm_part_codec_pack(&self->codec, self->buffer, len);
    return packed ? write_out(self, self->codec.packed, packed, err)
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

static bool has_break(const uint8_t *bytes, size_t len, bool in_key)
{
    return len && (memchr(bytes, '\n', len) || (in_key && memchr(bytes, '\t', len)));
}

static trm_status put_escaped(trm_part_writer *self, const uint8_t *bytes, size_t len, bool in_key,
                              trm_err *err)
{
    trm_status status = TRM_OK;
    for (const uint8_t *at = bytes; at < bytes + len && status == TRM_OK; at++) {
        if (*at == '\n')
            status = append(self, "\\n", 2, err);
        else if (*at == '\t' && in_key)
            status = append(self, "\\t", 2, err);
        else if (*at == '\\')
            status = append(self, "\\\\", 2, err);
        else
            status = append(self, at, 1, err);
    }
    return status;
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
    if (!has_break(bytes, len, in_key))
        return append(self, bytes, len, err);
    *escaped = true;
    return put_escaped(self, bytes, len, in_key, err);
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

/* Whether a spreadsheet could call a function, another sheet or a program. `@ada` and `-3 m` cannot. */
static bool can_call(const uint8_t *bytes, size_t len)
{
    if (!len || (*bytes != '+' && *bytes != '-' && *bytes != '@'))
        return len && *bytes == '=';
    return memchr(bytes, '(', len) || memchr(bytes, '!', len) || memchr(bytes, '|', len);
}

/* Whether a spreadsheet would run the text as a formula (CWE-1236). It reads a signed number as a number. */
static bool is_formula(const trm_part_writer *self, const uint8_t *bytes, size_t len)
{
    double number;
    if (self->style.guards_formulas)
        return can_call(bytes, len);
    return self->format == TRM_TEXT_SHEET && len && *bytes && strchr("=+-@\t\r", *bytes) &&
           !(trm_read_f64((const char *)bytes, len, &number) && !memchr(bytes, 'n', len));
}

static trm_status put_quoted(trm_part_writer *self, const uint8_t *bytes, size_t len, bool json, trm_err *err)
{
    char escape[8];
    size_t plain;
    bool is_marked = is_formula(self, bytes, len);
    self->totals.formulas += is_marked && self->style.guards_formulas;
    trm_status status = append(self, "\"'", 1u + is_marked, err);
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

static char separator_of(const trm_part_writer *self)
{
    return self->style.named == TRM_NAMED_TSV ? '\t' : ',';
}

/* An empty field alone on its line needs quotes, because many readers skip empty lines. */
static bool needs_quotes(const uint8_t *bytes, size_t len, char separator, bool alone)
{
    for (size_t i = 0; i < len; i++)
        if (bytes[i] == separator || bytes[i] == '"' || bytes[i] == '\n' || bytes[i] == '\r')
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
    return json || needs_quotes(bytes, len, separator_of(self), alone) || is_formula(self, bytes, len)
               ? put_quoted(self, bytes, len, json, err)
               : append(self, bytes, len, err);
}

/* A value without a key is a line of text: splits it into columns at TABs. */
static trm_status split_line(trm_part_writer *self, const uint8_t *bytes, size_t len, bool alone,
                             trm_err *err)
{
    const uint8_t *tab;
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

/* Writes the columns of a row. `before`: other columns precede them. */
static trm_status put_fields(trm_part_writer *self, const trm_row *row, const uint8_t *bytes, size_t len,
                             bool in_key, bool before, bool alone, trm_err *err)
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
    if (status != TRM_OK)
        return status;
    if (self->style.named && !in_key) /* as text, its TABs would separate columns */
        return split_line(self, bytes, len, alone, err);
    return put_bytes(self, bytes, len, alone, err);
}

/* Returns the end of the cell at `at`. */
static const char *skip_cell(trm_part_writer *self, const char *at, const char *end, char separator)
{
    bool is_quoted = self->in_quotes || (at < end && *at == '"');
    for (; at < end && (self->in_quotes || *at != separator); at++)
        if (is_quoted && *at == '"')
            self->in_quotes = !self->in_quotes;
    return at;
}

/* Most lines have no byte that a formula needs. */
static bool may_need_guard(const trm_part_writer *self, const char *data, size_t len)
{
    uint8_t found = self->in_quotes;
    for (size_t i = 0; i < len; i++)
        found |= (data[i] == '=') | (data[i] == '(') | (data[i] == '!') | (data[i] == '|') | (data[i] == '"');
    return found;
}

trm_status trm_part_writer_put_csv(trm_part_writer *self, const char *data, size_t len, char separator,
                                   trm_err *err)
{
    const char *end = data + len;
    bool guards = self->style.guards_formulas && may_need_guard(self, data, len);
    trm_status status = TRM_OK;
    for (const char *cell = data; guards && cell < end && status == TRM_OK;) {
        bool goes_on = self->in_quotes;
        const char *text = cell + (*cell == '"'), *after = skip_cell(self, cell, end, separator);
        if (!goes_on && can_call((const uint8_t *)text, (size_t)(after - text))) {
            status = trm_part_writer_put_record(self, data, (size_t)(text - data), "'", 1, err);
            self->totals.formulas++;
            data = text;
        }
        cell = after + (after < end);
    }
    return status == TRM_OK ? trm_part_writer_put_record(self, data, (size_t)(end - data), "\n", 1, err)
                            : status;
}

/* A part may begin at any line of an indented document. */
static line_form form_for_json(const char *data, size_t len)
{
    const char *end = data + len;
    double number;
    while (data < end && strchr(" \t", *data))
        data++;
    while (data < end && strchr(" \r", end[-1]))
        end--;
    if (data == end || trm_read_f64(data, (size_t)(end - data), &number))
        return LINES_UNKNOWN;
    bool is_member = *data == '"' && memmem(data, (size_t)(end - data), "\":", 2);
    bool is_enclosed = strchr("{}[]\"", *data) && strchr("{}[]\",", end[-1]);
    return is_member || is_enclosed ? LINES_IN_FORMAT : LINES_OF_COLUMNS;
}

static line_form form_for_csv(const char *data, size_t len)
{
    bool in_quotes = false, has_comma = false;
    for (const char *at = data; at < data + len; at++) {
        if (*at == '"' && (in_quotes || at == data || at[-1] == ',' || at[-1] == '"'))
            in_quotes = !in_quotes;
        if (*at == '\t' && !in_quotes)
            return LINES_OF_COLUMNS;
        has_comma |= *at == ',';
    }
    return has_comma ? LINES_IN_FORMAT : LINES_UNKNOWN;
}

/* The first line that shows a form decides for the part, because later ones may be inside a cell. */
trm_status trm_part_writer_put_any_line(trm_part_writer *self, const char *data, size_t len, trm_err *err)
{
    bool json = self->format == TRM_TEXT_JSON;
    if (self->lines == LINES_UNKNOWN && is_packed(self, data, len))
        self->lines = LINES_IN_FORMAT;
    if (self->lines == LINES_UNKNOWN)
        self->lines = json ? form_for_json(data, len) : form_for_csv(data, len);
    if (self->lines != LINES_OF_COLUMNS)
        return trm_part_writer_put_csv(self, data, len, ',', err);
    trm_status status = append(self, "[", json, err);
    if (status == TRM_OK)
        status = split_line(self, (const uint8_t *)data, len, !len, err);
    return status == TRM_OK ? append(self, json ? "]\n" : "\n", json + 1u, err) : status;
}

__attribute__((noinline)) static trm_status put_line(trm_part_writer *self, const uint8_t *key,
                                                     size_t key_len, const uint8_t *value, size_t value_len,
                                                     trm_err *err)
{
    bool json = self->format == TRM_TEXT_JSON, has_key = self->key->numbers || self->key->text,
         has_value = self->value->numbers || self->value->text,
         is_line = !has_key && self->value->text && !self->value->numbers;
    if (is_line && self->style.named)
        return trm_part_writer_put_any_line(self, (const char *)value, value_len, err);
    trm_status status = append(self, "[", json, err);
    if (status == TRM_OK)
        status = put_fields(self, self->key, key, key_len, true, false, !has_value, err);
    if (status == TRM_OK)
        status = is_line ? split_line(self, value, value_len, !value_len, err)
                         : put_fields(self, self->value, value, value_len, false, has_key, false, err);
    return status == TRM_OK ? append(self, json ? "]\n" : "\n", json + 1u, err) : status;
}

trm_status trm_part_writer_put_header(trm_part_writer *self, const char *line, trm_err *err)
{
    if (self->style.named)
        return trm_part_writer_put_any_line(self, line, strlen(line), err);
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
        status = append(self, &(char){separator_of(self)}, i > 0, err);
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

bool trm_part_writer_takes_sorted(const trm_part_writer *self)
{
    return self->format == TRM_RAW && self->key_form == ROW_TEXT && self->value_form == ROW_TEXT;
}

const trm_sort_entry *trm_part_writer_put_sorted(trm_part_writer *self, const uint8_t *base,
                                                 const trm_sort_entry *at, const trm_sort_entry *end,
                                                 size_t values_below)
{
    enum { LEN_MIN = 16, LEN_MAX = 128, AHEAD = 16, WRITE_AHEAD_BYTES = 1024, LINE_BYTES = 64 };
    uint8_t *begin = self->buffer + self->used, *to = begin;
    const uint8_t *limit = self->buffer + TRM_PART_BUFFER_BYTES - LEN_MAX;
    const trm_sort_entry *first = at;
    for (; at < end && to < limit; at++) {
        const uint8_t *key = base + at->key.place, *ahead = base + at[end - at > AHEAD ? AHEAD : 0].key.place;
        if (trm_sort_key_records(at->key) != 1 || trm_sort_key_head(at->key) != 2)
            break;
        size_t len = (size_t)key[-2] + key[-1];
        if (len < LEN_MIN || len > LEN_MAX || key[-1] >= values_below)
            break;
        __builtin_prefetch(ahead - 2);
        __builtin_prefetch(ahead + LINE_BYTES - 2);
        __builtin_prefetch(ahead + len - 1);
        __builtin_prefetch(to + WRITE_AHEAD_BYTES, 1); /* a device has read this memory last */
        __builtin_prefetch(to + WRITE_AHEAD_BYTES + LINE_BYTES, 1);
        trm_copy_short(to, key, len);
        to += len;
    }
    self->used += (size_t)(to - begin);
    self->totals.records += (uint64_t)(at - first);
    self->totals.pair_bytes += (uint64_t)(to - begin);
    return at;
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
    trm_status status = end_bypass(self, err);
    if (status == TRM_OK)
        status = flush(self, err);
    if (status == TRM_OK && self->packs && self->codec.pack == TRM_PACK_GZIP)
        status = write_out(self, trm_bgzf_end, TRM_BGZF_END_BYTES, err);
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
