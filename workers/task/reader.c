#include "config.h"

#include "workers/task/reader.h"

#include "jobs/plan/record_begins.h"
#include "workers/task/byte_search.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Initial read-ahead past the end of a piece, to find the end of its last line. */
#define LOOKAHEAD_BYTES 4096u

void trm_record_reader_init(trm_record_reader *self, uint64_t line_bytes_max, uint64_t record_bytes_max,
                            uint64_t memory_bytes)
{
    *self = (trm_record_reader){
        .line_bytes_max = line_bytes_max,
        .record_bytes_max = record_bytes_max,
        .buffer_bytes = TRM_READER_BUFFER_BYTES,
        .room_max = memory_bytes > TRM_READER_BUFFER_BYTES ? memory_bytes : TRM_READER_BUFFER_BYTES,
    };
    self->stream.memory_bytes = self->room_max / 2;
    self->board = &self->no_board;
}

void trm_record_reader_close(trm_record_reader *self)
{
    trm_input_stream_destroy(&self->stream);
    trm_text_stream_close(&self->text);
    free(self->buffer);
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++)
        free(self->headers[i].text);
    *self = (trm_record_reader){0};
}

static void drop_buffer(trm_record_reader *self)
{
    free(self->buffer);
    self->buffer = self->at = self->end = self->limit = NULL;
    self->room = 0;
}

static void begin(trm_record_reader *self, const trm_plan *plan, uint32_t source, uint32_t task,
                  trm_board *board)
{
    trm_record_reader_end(self);
    if (self->room > 4 * self->buffer_bytes)
        drop_buffer(self);
    self->plan = plan;
    self->source = source;
    self->form = &plan->source[source].form;
    self->task = task;
    self->board = board ? board : &self->no_board;
    self->quotes = self->form->form == TRM_FORM_CSV;
    self->lines = self->form->form == TRM_FORM_LINE || self->quotes;
    self->picky = self->quotes || self->rules[source].reading &
                                      ~(uint64_t)(TRM_READ_UTF16 | TRM_READ_MARKS | TRM_READ_RAGGED);
    self->drops_cr = self->rules[source].reading & TRM_READ_CRLF;
    self->head = (trm_file_head){0};
    memset(self->nothing, 0, sizeof self->nothing);
    self->lent = NULL;
    self->record = (trm_record){.data = self->nothing, .path = "", .source = source};
    self->at = self->end = self->limit = self->buffer;
    self->records_in = self->bytes_before = self->base = self->from = 0;
    self->piece = self->pieces = self->pieces_before = 0;
    self->stride = 0;
    self->opened = self->given = self->pinpointed = self->one_line = self->header = false;
    self->board->place[0] = 0;
    __atomic_store_n(&self->board->place_offset, 0, __ATOMIC_RELAXED);
}

void trm_record_reader_begin(trm_record_reader *self, const trm_plan *plan, uint32_t task, trm_board *board)
{
    begin(self, plan, trm_plan_source_of_task(plan, task), task, board);
}

void trm_record_reader_begin_side(trm_record_reader *self, const trm_plan *plan, uint32_t source)
{
    begin(self, plan, source, TRM_READER_ALL, NULL);
}

void trm_record_reader_end(trm_record_reader *self)
{
    trm_input_stream_close(&self->stream);
    if (self->plan) {
        self->bytes_before = trm_record_reader_bytes_in(self);
        __atomic_store_n(&self->board->bytes_in, self->bytes_before, __ATOMIC_RELAXED);
        __atomic_store_n(&self->board->records_in, self->records_in, __ATOMIC_RELAXED);
    }
    self->opened = false;
    self->lines = false;
    self->plan = NULL;
    self->file = NULL;
    self->at = self->end = self->limit = self->buffer;
    self->board = &self->no_board;
}

/* ---- The buffer -------------------------------------------------------------------- */

static uint64_t position(const trm_record_reader *self, const char *at)
{
    return self->base + (uint64_t)(at - self->buffer);
}

uint64_t trm_record_reader_bytes_in(const trm_record_reader *self)
{
    if (!self->opened)
        return self->bytes_before;
    uint64_t here = position(self, self->at);
    return self->bytes_before + (here > self->from ? here - self->from : 0);
}

static bool has_lines(const trm_record_reader *self)
{
    return self->form->form == TRM_FORM_LINE || self->form->form == TRM_FORM_BLOCK;
}

static const trm_piece *piece_of(const trm_record_reader *self)
{
    return &self->ahead[self->piece];
}

static bool is_read_in_places(const trm_record_reader *self)
{
    return self->stride && !piece_of(self)->file->whole;
}

static size_t delimiter_len(const trm_record_reader *self)
{
    return self->form->form == TRM_FORM_END && self->form->begin[0] ? strlen(self->form->begin) : 1;
}

/* The end offset of the part of the piece that is read. Records are assigned to pieces as if the preceding
 * delimiter were only its first byte. */
static unsigned long long piece_end(const trm_record_reader *self)
{
    const trm_piece *piece = piece_of(self);
    uint64_t place = self->stride < TRM_READER_PLACE_BYTES ? self->stride : TRM_READER_PLACE_BYTES;
    bool cut = is_read_in_places(self) && piece->bytes > place;
    if (self->stream.compression || trm_text_stream_converts(&self->text))
        return piece->unpacked_end ? piece->unpacked_end + delimiter_len(self) - 1 : UINT64_MAX;
    return piece->offset + (cut ? place : piece->bytes) + delimiter_len(self) - 1;
}

static trm_status too_large(const trm_record_reader *self, uint64_t max, const char *option, trm_err *err)
{
    const char *path = piece_of(self)->file->path;
    if (self->form->form == TRM_FORM_FILE)
        return trm_err_set(err, TRM_ELIMIT,
                           "input '%s' is larger than the record limit of %llu bytes: raise %s", path,
                           (unsigned long long)max, option);
    return trm_err_set(err, TRM_ELIMIT, "%s of input '%s' at byte %llu is longer than %llu bytes: raise %s",
                       has_lines(self) ? "the line" : "the record", path,
                       (unsigned long long)position(self, self->at), (unsigned long long)max, option);
}

/* The maximum buffer size for the open file. Except for gzip, the decompression window may take half of the
 * memory. */
static uint64_t room_max(const trm_record_reader *self)
{
    uint64_t half = self->room_max / 2;
    bool shared = self->stream.compression > TRM_BGZF && half > TRM_DECODER_BYTES_MIN;
    return shared ? half : self->room_max;
}

/* Grows the buffer to at least `want` bytes, to hold one record. */
static trm_status grow(trm_record_reader *self, uint64_t want, trm_err *err)
{
    uint64_t most = room_max(self);
    if (want > most)
        return too_large(self, most, "--memory", err);
    uint64_t room = self->room ? self->room : self->buffer_bytes;
    while (room < want)
        room = room * 2;
    if (room > most)
        room = most;
    size_t at = (size_t)(self->at - self->buffer), end = (size_t)(self->end - self->buffer);
    char *buffer = realloc(self->buffer, room + TRM_PAD_BYTES);
    if (!buffer)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a record of %llu bytes of input '%s'",
                           (unsigned long long)want, piece_of(self)->file->path);
    buffer[room] = '\0'; /* some regexec versions scan for a NUL despite a length */
    self->buffer = buffer;
    self->room = room;
    self->at = buffer + at;
    self->end = buffer + end;
    return TRM_OK;
}

static void set_limit(trm_record_reader *self)
{
    uint64_t end = piece_end(self);
    if (position(self, self->end) <= end)
        self->limit = self->end;
    else
        self->limit = end > position(self, self->at) ? self->buffer + (end - self->base) : self->at;
}

/* Moves unread bytes to the front and reads more after them. Sets `self->ended` at the end of the input. */
static trm_status refill(trm_record_reader *self, trm_err *err)
{
    size_t have = (size_t)(self->end - self->at);
    if (self->at > self->buffer) {
        self->base += (uint64_t)(self->at - self->buffer);
        memmove(self->buffer, self->at, have);
        self->at = self->buffer;
        self->end = self->buffer + have;
    }
    trm_status status = have == self->room ? grow(self, (uint64_t)have + 1, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    uint64_t room = self->room - have, end = piece_end(self), here = position(self, self->end);
    uint64_t beyond = have > LOOKAHEAD_BYTES ? have : LOOKAHEAD_BYTES;
    uint64_t want = here >= end ? beyond : end - here > room ? room : end - here + beyond;
    size_t got;
    status = trm_text_stream_read(&self->text, &self->stream, self->buffer + have, want < room ? want : room,
                                  &got, err);
    if (status != TRM_OK)
        return status;
    self->end += got;
    self->ended = got == 0;
    set_limit(self);
    __atomic_store_n(&self->board->bytes_in, trm_record_reader_bytes_in(self) + got, __ATOMIC_RELAXED);
    __atomic_store_n(&self->board->records_in, self->records_in, __ATOMIC_RELAXED);
    return TRM_OK;
}

/* ---- Pieces ------------------------------------------------------------------------ */

static void say_place(trm_record_reader *self, const char *path, uint64_t offset)
{
    size_t len = strlen(path), room = sizeof self->board->place - 1;
    if (len > room) /* keep the end, which is more informative */
        path += len - room, len = room;
    memcpy(self->board->place, path, len + 1);
    __atomic_store_n(&self->board->place_offset, offset, __ATOMIC_RELAXED);
}

static void close_piece(trm_record_reader *self)
{
    trm_piece *piece = &self->ahead[self->piece];
    self->bytes_before = trm_record_reader_bytes_in(self);
    trm_input_stream_close(&self->stream);
    self->opened = false;
    self->lent = NULL;
    self->at = self->end = self->limit = self->buffer;
    if (is_read_in_places(self) && piece->bytes > self->stride) {
        piece->offset += self->stride;
        piece->bytes -= self->stride;
    } else {
        self->piece++;
    }
}

void trm_record_reader_spread(trm_record_reader *self, uint32_t places)
{
    const trm_plan *plan = self->plan;
    uint32_t form = self->form->form;
    uint64_t unit = form == TRM_FORM_BYTES ? self->form->size : 1;
    if (form == TRM_FORM_NONE || form == TRM_FORM_FILE || form == TRM_FORM_LINES || form == TRM_FORM_CSV)
        return;
    uint64_t stride = (plan->begin[self->task + 1] - plan->begin[self->task]) / places;
    self->stride = (stride / unit + 1) * unit;
}

void trm_record_reader_leave_place(trm_record_reader *self)
{
    if (self->opened && is_read_in_places(self))
        close_piece(self);
}

/* Moves `at` to the first line that starts in or after the piece. The stream was opened one byte before the
 * piece, in case the piece starts right after a newline. A block-compressed file is opened at the block
 * instead, and a line that starts exactly there belongs to the previous piece. Skips `lines` more. */
static trm_status skip_line(trm_record_reader *self, uint32_t lines, trm_err *err)
{
    for (;;) {
        char *newline = memchr(self->at, '\n', (size_t)(self->end - self->at));
        self->at = newline ? newline + 1 : self->end;
        if ((newline ? !lines-- : self->ended) || position(self, self->at) >= piece_end(self))
            return TRM_OK;
        if (newline)
            continue;
        uint64_t skipped = has_lines(self) ? position(self, self->at) - self->from : 0;
        if (skipped > self->line_bytes_max && skipped > TRM_LINE_BYTES_DEFAULT) /* its own task fails too */
            return too_large(self, self->line_bytes_max, "--line-max", err);
        trm_status status = refill(self, err);
        if (status != TRM_OK)
            return status;
    }
}

/* Like find_begin, but returns the position after the next delimiter. */
static char *find_delimiter(const trm_record_reader *self, char *from, size_t *again)
{
    size_t len = delimiter_len(self), have = (size_t)(self->end - self->at);
    char *found = memmem(from, (size_t)(self->end - from), self->form->begin, len);
    *again = self->ended ? have : have < len ? 0 : have - len + 1;
    return found ? found + len : NULL;
}

/* Searches from `from` for the next line that starts a record. If none is buffered, returns NULL and sets
 * *again to the offset from `at` where the search resumes after a refill. */
static char *find_begin(const trm_record_reader *self, char *from, size_t *again)
{
    if (self->form->form == TRM_FORM_END)
        return find_delimiter(self, from, again);
    const char *begin = self->form->begin;
    size_t len = strlen(begin);
    for (char *newline; (newline = memchr(from, '\n', (size_t)(self->end - from))) != NULL;
         from = newline + 1) {
        size_t left = (size_t)(self->end - newline) - 1;
        if (left < len && !self->ended) {
            *again = (size_t)(newline - self->at);
            return NULL;
        }
        if (left >= len && memcmp(newline + 1, begin, len) == 0)
            return newline + 1;
    }
    *again = (size_t)(self->end - self->at);
    return NULL;
}

/* Like skip_line, but skips to the first record start that find_begin finds. */
static trm_status skip_to_begin(trm_record_reader *self, trm_err *err)
{
    for (size_t again = 0;;) {
        char *found = find_begin(self, self->at + again, &again);
        self->at = found ? found : self->at + again;
        again = 0;
        if (found || self->ended || position(self, self->at) >= piece_end(self))
            return TRM_OK;
        trm_status status = refill(self, err);
        if (status != TRM_OK)
            return status;
    }
}

static uint64_t reading_of(const trm_record_reader *self)
{
    return self->rules[self->source].reading & ~(uint64_t)TRM_READ_RAGGED;
}

static trm_status read_head(trm_record_reader *self, const trm_plan_file *file, trm_err *err)
{
    const trm_text_rules *rules = &self->rules[self->source];
    if (file == self->file || (!rules->separators && !rules->skip_lines))
        return TRM_OK;
    bool examines =
        rules->skip_lines || rules->separators[1] || rules->reading & (TRM_READ_BLANKS | TRM_READ_NOTES);
    if (examines && (has_lines(self) || self->quotes))
        return trm_file_head_read(&self->head, rules, file, self->stream.memory_bytes, err);
    self->head.separator = (char)(rules->separators ? rules->separators[0] : 0);
    return TRM_OK;
}

static trm_status skip_preamble(trm_record_reader *self, trm_err *err)
{
    trm_status status = TRM_OK;
    while (status == TRM_OK && position(self, self->end) < self->head.preamble && !self->ended) {
        self->at = self->end;
        status = refill(self, err);
    }
    if (position(self, self->at) < self->head.preamble && position(self, self->end) >= self->head.preamble)
        self->at = self->buffer + (self->head.preamble - self->base);
    return status;
}

static trm_status open_piece(trm_record_reader *self, trm_err *err)
{
    const trm_piece *piece = piece_of(self);
    bool begins = self->form->form == TRM_FORM_BEGIN || self->form->form == TRM_FORM_END;
    bool lines = has_lines(self) || self->form->form == TRM_FORM_LINES;
    bool blocks = piece->file->blocks, skip = (lines || begins) && piece->offset > 0;
    uint64_t at = piece->offset - (skip && !blocks), from = blocks ? piece->unpacked : at;
    say_place(self, piece->file->path, from + skip);
    trm_status status = read_head(self, piece->file, err);
    if (status == TRM_OK)
        status = trm_input_stream_open(&self->stream, piece, at, self->form->form == TRM_FORM_FILE, err);
    if (status == TRM_OK)
        status = trm_text_stream_begin(&self->text, &self->stream, piece, reading_of(self), err);
    if (status != TRM_OK)
        return status;
    if (self->room > room_max(self))
        drop_buffer(self);
    self->file = piece->file;
    self->record.path = piece->file->path;
    self->base = self->from = from;
    self->at = self->end = self->limit = self->buffer;
    self->opened = true;
    self->ended = self->given = false;
    if (!self->buffer)
        status = grow(self, self->buffer_bytes, err);
    if (status == TRM_OK && skip) {
        status = begins ? skip_to_begin(self, err) : skip_line(self, piece->lines, err);
        self->from = position(self, self->at);
    }
    if (status == TRM_OK)
        status = skip_preamble(self, err);
    set_limit(self);
    return status;
}

static unsigned list_pieces(trm_record_reader *self)
{
    const trm_plan *plan = self->plan;
    if (self->task != TRM_READER_ALL)
        return trm_plan_pieces_between(plan, self->task, self->starts, self->pieces_before, self->ahead,
                                       TRM_READER_PIECES);
    uint32_t file = trm_plan_first_file(plan, self->source) + self->pieces_before;
    unsigned count = 0;
    for (; file < plan->source[self->source].files_end && count < TRM_READER_PIECES; file++)
        self->ahead[count++] = (trm_piece){.file = &plan->files[file], .bytes = plan->files[file].bytes};
    return count;
}

static trm_status take_starts(trm_record_reader *self, trm_err *err)
{
    trm_piece piece;
    if (trm_plan_needs_scan(self->plan, self->task, &piece) ||
        trm_plan_needs_scan(self->plan, self->task + 1, &piece))
        return self->find_starts(self->starts_context, self->task, self->starts, err);
    self->starts[0] = trm_plan_start(self->plan, self->task);
    self->starts[1] = trm_plan_start(self->plan, self->task + 1);
    return TRM_OK;
}

/* Opens the next piece that can hold a record. Returns TRM_EOF if there is none. */
static trm_status next_piece(trm_record_reader *self, trm_err *err)
{
    bool is_first = self->task != TRM_READER_ALL && !self->pieces && !self->pieces_before;
    trm_status status = is_first ? take_starts(self, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    for (;;) {
        if (self->piece == self->pieces) {
            self->pieces_before += self->pieces;
            self->pieces = list_pieces(self);
            self->piece = 0;
            if (self->pieces == 0)
                return TRM_EOF;
        }
        if (piece_of(self)->bytes || self->form->form == TRM_FORM_FILE)
            return open_piece(self, err);
        self->piece++;
    }
}

/* ---- Records ----------------------------------------------------------------------- */

static trm_status give(trm_record_reader *self, size_t len, size_t skip)
{
    char *at = self->at;
    self->at += len + skip;
    if (!skip && self->at < self->end) { /* the NUL overwrites the next record's first byte */
        self->lent = self->at;
        self->lent_byte = *self->at;
    }
    return trm_record_reader_give(self, at, len);
}

static void take_lent(trm_record_reader *self)
{
    if (self->lent)
        *self->lent = self->lent_byte;
    self->lent = NULL;
}

/* Reads the next line of the open piece, or returns TRM_EOF. Called when [at, end) has no newline, or its
 * first line is too long or beyond the piece. */
static trm_status advance_line(trm_record_reader *self, trm_err *err)
{
    size_t scanned = 0;
    for (;;) {
        if (position(self, self->at) >= piece_end(self))
            return TRM_EOF;
        const char *newline = memchr(self->at + scanned, '\n', (size_t)(self->end - self->at) - scanned);
        size_t len = (size_t)((newline ? newline : self->end) - self->at);
        if (len > self->line_bytes_max)
            return too_large(self, self->line_bytes_max, "--line-max", err);
        if (newline)
            return give(self, len, 1);
        if (self->ended)
            return len ? give(self, len, 0) : TRM_EOF;
        scanned = len;
        trm_status status = refill(self, err);
        if (status != TRM_OK)
            return status;
    }
}

static bool is_header(const trm_record_reader *self)
{
    return self->header && position(self, self->at) == self->head.preamble;
}

/* Returns the end of the block in [at, end): after the piece's last line if that is fully buffered, else
 * after the last complete line, or `at` if there is none. */
static char *block_end(const trm_record_reader *self)
{
    char *newline = NULL;
    bool one_line = self->one_line || is_header(self);
    if (one_line)
        newline = memchr(self->at, '\n', (size_t)(self->end - self->at));
    else if (self->limit < self->end)
        newline = memchr(self->limit - 1, '\n', (size_t)(self->end - self->limit) + 1);
    if (!newline && !one_line)
        newline = memrchr(self->at, '\n', (size_t)(self->limit - self->at));
    return newline ? newline + 1 : self->at;
}

/* Returns the first overlong line in a block of `len` bytes, or NULL. Searches only blocks that are longer
 * than the line limit. */
static char *too_long_line(const trm_record_reader *self, size_t len)
{
    char *at = self->at, *end = at + len;
    while ((uint64_t)(end - at) > self->line_bytes_max) {
        char *newline = memchr(at, '\n', (size_t)(end - at));
        if ((uint64_t)((newline ? newline : end) - at) > self->line_bytes_max)
            return at;
        if (!newline)
            break;
        at = newline + 1;
    }
    return NULL;
}

static trm_status advance_block(trm_record_reader *self, trm_err *err)
{
    while (position(self, self->at) < piece_end(self)) {
        size_t len = self->at < self->limit ? (size_t)(block_end(self) - self->at) : 0;
        char *too_long = too_long_line(self, len);
        if (too_long) {
            self->at = too_long;
            return too_large(self, self->line_bytes_max, "--line-max", err);
        }
        if (len)
            return give(self, len, 0);
        len = (size_t)(self->end - self->at);
        if (len > self->line_bytes_max)
            return too_large(self, self->line_bytes_max, "--line-max", err);
        if (self->ended)
            return len ? give(self, len, 0) : TRM_EOF;
        trm_status status = refill(self, err);
        if (status != TRM_OK)
            return status;
    }
    return TRM_EOF;
}

static trm_status refuse_rest(const trm_record_reader *self, const char *unit, trm_err *err)
{
    return trm_err_set(err, TRM_EINPUT, "input '%s' ends within a record of %u %s, which begins at byte %llu",
                       self->record.path, self->form->size, unit,
                       (unsigned long long)position(self, self->at));
}

static trm_status advance_bytes(trm_record_reader *self, trm_err *err)
{
    uint64_t record_bytes = self->form->size;
    if (self->room < record_bytes) {
        trm_status status = grow(self, record_bytes, err);
        if (status != TRM_OK)
            return status;
        set_limit(self);
    }
    for (;;) {
        if (position(self, self->at) >= piece_end(self))
            return TRM_EOF;
        uint64_t have = (uint64_t)(self->end - self->at);
        if (have >= record_bytes)
            return give(self, record_bytes, 0);
        if (self->ended)
            return have ? refuse_rest(self, "bytes", err) : TRM_EOF;
        trm_status status = refill(self, err);
        if (status != TRM_OK)
            return status;
    }
}

/* A record of several lines, without its last newline. */
static trm_status give_lines(trm_record_reader *self, size_t len, size_t skip, trm_err *err)
{
    if (len > self->record_bytes_max)
        return too_large(self, self->record_bytes_max, "--record-max", err);
    return give(self, len, skip);
}

/* Reads more of a record that is at least `len` bytes long. */
static trm_status read_on(trm_record_reader *self, size_t len, trm_err *err)
{
    if (len > self->record_bytes_max)
        return too_large(self, self->record_bytes_max, "--record-max", err);
    return refill(self, err);
}

static bool has_only_line_ends(const trm_record_reader *self)
{
    const char *at = self->at;
    while (at < self->end && (*at == '\n' || *at == '\r'))
        at++;
    return at == self->end;
}

/* The newline of the last line does not belong to the record. */
static trm_status advance_lines(trm_record_reader *self, trm_err *err)
{
    size_t scanned = 0;
    if (position(self, self->at) >= piece_end(self))
        return TRM_EOF;
    for (uint32_t lines = 0;;) {
        char *newline = memchr(self->at + scanned, '\n', (size_t)(self->end - self->at) - scanned);
        if (newline && ++lines == self->form->size)
            return give_lines(self, (size_t)(newline - self->at), 1, err);
        scanned = (size_t)((newline ? newline + 1 : self->end) - self->at);
        if (newline)
            continue;
        if (self->ended && has_only_line_ends(self))
            return TRM_EOF;
        if (self->ended) /* the last line may end without a newline */
            return lines + 1 == self->form->size && self->end[-1] != '\n' ? give_lines(self, scanned, 0, err)
                                                                          : refuse_rest(self, "lines", err);
        trm_status status = read_on(self, scanned, err);
        if (status != TRM_OK)
            return status;
    }
}

static trm_status advance_begun(trm_record_reader *self, trm_err *err)
{
    for (size_t again = 0;;) {
        if (position(self, self->at) >= piece_end(self))
            return TRM_EOF;
        char *next = find_begin(self, self->at + again, &again);
        if (next)
            return give_lines(self, (size_t)(next - self->at) - delimiter_len(self), delimiter_len(self),
                              err);
        size_t len = (size_t)(self->end - self->at);
        if (self->ended && len == 0)
            return TRM_EOF;
        if (self->ended) {
            bool newline = self->form->form == TRM_FORM_BEGIN && self->end[-1] == '\n';
            return give_lines(self, len - newline, newline, err);
        }
        trm_status status = read_on(self, again, err);
        if (status != TRM_OK)
            return status;
    }
}

/* Finds the newline that ends the CSV row at `begin`, resuming at `at` with parser state `*state`. Returns
 * `end` if there is none. */
static char *find_row_end(const char *begin, char *at, const char *end, char separator, trm_csv *state)
{
    trm_csv now = *state;
    size_t len = (size_t)(end - at);
    for (size_t step = 0; step < len; step += TRM_SEARCH_BYTES) {
        uint32_t bits = trm_search_all(at + step, '"') | trm_search_all(at + step, '\n');
        for (bits &= trm_search_within(len - step); bits; bits &= bits - 1) {
            char *found = at + step + __builtin_ctz(bits), before = (char)(found > begin ? found[-1] : '\n');
            now = trm_csv_step(now == TRM_CSV_QUOTE && before != '"' ? TRM_CSV_OPEN : now, separator, before,
                               *found);
            if (*found == '\n' && now == TRM_CSV_OPEN) {
                *state = now;
                return found;
            }
        }
    }
    *state = now;
    return at + len;
}

bool trm_record_reader_row_ends(const trm_record_reader *self, const char *newline)
{
    trm_csv state = TRM_CSV_OPEN;
    return find_row_end(self->at, self->at, newline + 1, self->head.separator, &state) == newline;
}

static trm_status refuse_quote(trm_record_reader *self, const char *what, const char *advice, trm_err *err)
{
    trm_err_set(err, TRM_ETEXT, "%s: close it or double it%s", what, advice);
    self->record.offset = position(self, self->at);
    trm_record_reader_say_record(self, err);
    return TRM_ETEXT;
}

static trm_status advance_row(trm_record_reader *self, trm_err *err)
{
    trm_csv state = TRM_CSV_OPEN;
    uint64_t from = position(self, self->at), end = piece_end(self);
    if (from >= end)
        return TRM_EOF;
    for (size_t scanned = 0;;) {
        size_t mark =
            from || !reading_of(self) ? 0 : trm_text_mark_bytes(self->at, (size_t)(self->end - self->at));
        char *newline =
            find_row_end(self->at + mark, self->at + scanned, self->end, self->head.separator, &state);
        bool ends = newline < self->end;
        scanned = (size_t)(newline - self->at);
        if (self->ended && !ends && state == TRM_CSV_QUOTED)
            return refuse_quote(
                self, "the input ends within quotes, because a quote in this row is never closed", "", err);
        if (position(self, newline) + ends > end && (ends || self->ended))
            return refuse_quote(self, "a quote in this row is not closed where the next task begins",
                                "; if the field really has a megabyte without a quote, raise --split-size",
                                err);
        if (ends || self->ended)
            return scanned || ends ? give_lines(self, scanned, ends, err) : TRM_EOF;
        trm_status status = read_on(self, scanned, err);
        if (status == TRM_ELIMIT && state == TRM_CSV_QUOTED && scanned > TRM_CSV_QUIET_BYTES)
            return refuse_quote(self,
                                "a quote in this row is never closed, or not within the limit for a record",
                                "; if the field really is that long, raise --record-max and --memory", err);
        if (status != TRM_OK)
            return status;
    }
}

static trm_status advance_file(trm_record_reader *self, trm_err *err)
{
    if (self->given)
        return TRM_EOF;
    const trm_piece *piece = piece_of(self);
    if (piece->bytes > self->record_bytes_max)
        return too_large(self, self->record_bytes_max, "--record-max", err);
    /* One byte more, so that the end is seen without growing. */
    trm_status status =
        self->stream.compression || piece->bytes < self->room ? TRM_OK : grow(self, piece->bytes + 1, err);
    while (status == TRM_OK && !self->ended) {
        status = refill(self, err);
        if (status == TRM_OK && (uint64_t)(self->end - self->at) > self->record_bytes_max)
            return too_large(self, self->record_bytes_max, "--record-max", err);
    }
    if (status != TRM_OK)
        return status;
    self->given = true;
    return give(self, (size_t)(self->end - self->at), 0);
}

static trm_status advance_in_piece(trm_record_reader *self, trm_err *err)
{
    switch ((trm_form)self->form->form) {
    case TRM_FORM_LINE:
        return advance_line(self, err);
    case TRM_FORM_BLOCK:
        return advance_block(self, err);
    case TRM_FORM_BYTES:
        return advance_bytes(self, err);
    case TRM_FORM_LINES:
        return advance_lines(self, err);
    case TRM_FORM_BEGIN:
    case TRM_FORM_END:
        return advance_begun(self, err);
    case TRM_FORM_CSV:
        return advance_row(self, err);
    case TRM_FORM_FILE:
        return advance_file(self, err);
    case TRM_FORM_NONE:
        break;
    }
    assert(!"an input format that no plan has");
    return TRM_EOF;
}

static trm_status keep_header(trm_record_reader *self, uint32_t source, const trm_plan_file *file,
                              const trm_record *record, trm_err *err)
{
    if (self->headers[source].file == file)
        return TRM_OK;
    /* a block includes its newline */
    size_t len = record->len - (record->len && record->data[record->len - 1] == '\n');
    char *text = realloc(self->headers[source].text, len + 1);
    if (!text)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the names of columns of input '%s'", record->path);
    self->headers[source].text = text;
    self->headers[source].file = file;
    memcpy(text, record->data, len);
    text[len] = 0;
    return TRM_OK;
}

/* Begins `other` at a file of `source`, and reads the first record there or in a later file. */
static trm_status read_first(trm_record_reader *other, const trm_record_reader *self, const trm_plan *plan,
                             uint32_t source, const trm_plan_file *file, trm_err *err)
{
    trm_record_reader_init(other, self->line_bytes_max, self->record_bytes_max, self->room_max);
    other->rules[source] = self->rules[source];
    other->buffer_bytes = LOOKAHEAD_BYTES;
    begin(other, plan, source, TRM_READER_ALL, NULL);
    other->pieces_before = (unsigned)(file - &plan->files[trm_plan_first_file(plan, source)]);
    other->one_line = true;
    return trm_record_reader_next(other, err);
}

trm_status trm_record_reader_header(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                    const char **out, trm_err *err)
{
    uint32_t first = trm_plan_first_file(plan, source), end = plan->source[source].files_end;
    const trm_plan_file *file = self->file && self->source == source ? self->file : &plan->files[first];
    trm_status status = TRM_OK;
    *out = NULL;
    if (first == end)
        return TRM_OK;
    if (self->headers[source].file != file) {
        trm_record_reader other;
        status = read_first(&other, self, plan, source, file, err);
        if (status == TRM_OK)
            status = keep_header(self, source, file, &other.record, err);
        trm_record_reader_close(&other);
    }
    if (status == TRM_OK)
        *out = self->headers[source].text;
    return status == TRM_EOF ? TRM_OK : status;
}

trm_status trm_record_reader_look(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                  const trm_plan_file *file, trm_file_head *head, char **first, trm_err *err)
{
    trm_status status = TRM_OK;
    if (file == self->file && (!first || self->headers[source].file == file)) {
        *head = self->head;
        if (first)
            *first = strdup(self->headers[source].text);
    } else {
        trm_record_reader other;
        status = file->bytes ? read_first(&other, self, plan, source, file, err) : TRM_EOF;
        if (status == TRM_OK && other.file != file)
            status = TRM_EOF;
        if (status == TRM_OK)
            *head = other.head;
        if (status == TRM_OK && first)
            *first = strdup(other.record.data);
        if (file->bytes)
            trm_record_reader_close(&other);
    }
    return status == TRM_OK && first && !*first
               ? trm_err_set(err, TRM_ENOMEM, "no memory for the names of columns of input '%s'", file->path)
               : status;
}

bool trm_record_reader_pinpoint(trm_record_reader *self, const char *at)
{
    if (self->form->form != TRM_FORM_BLOCK)
        return true;
    self->pinpointed = (uintptr_t)at - (uintptr_t)self->record.data <= self->record.len;
    if (self->pinpointed)
        self->record.offset = position(self, at);
    return self->pinpointed;
}

void trm_record_reader_say_record(const trm_record_reader *self, trm_err *err)
{
    unsigned long long offset = self->record.offset, line = 0;
    if (self->file && reading_of(self) && (self->form->form != TRM_FORM_BLOCK || self->pinpointed))
        line = trm_file_line_at(self->file, reading_of(self), offset, self->stream.memory_bytes);
    if (line)
        trm_err_wrap(err, "'%s' at byte %llu, line %llu", self->record.path, offset, line);
    else
        trm_err_wrap(err, "'%s' at byte %llu", self->record.path, offset);
}

/* Applies the source's trm_reading to the record. Returns false if it is to be left out. */
static bool clean(trm_record_reader *self)
{
    trm_record *record = &self->record;
    uint64_t reading = reading_of(self);
    /* Files that were joined with cat have marks in the middle. */
    bool marked = reading & TRM_READ_MARKS && (!record->offset || reading & TRM_READ_CRLF);
    size_t mark = marked ? trm_text_mark_bytes(record->data, record->len) : 0;
    record->data += mark;
    record->len -= mark;
    while (reading & TRM_READ_CRLF && record->len && record->data[record->len - 1] == '\r')
        record->data[--record->len] = 0;
    if (mark && !record->len && (self->ended || self->form->form == TRM_FORM_BLOCK))
        return false;
    return (self->rules[self->source].header && record->offset == self->head.preamble) ||
           !trm_line_is_skipped(reading, self->head.separator, record->data, record->len);
}

trm_status trm_record_reader_advance(trm_record_reader *self, trm_err *err)
{
    assert(self->plan);
    take_lent(self);
    if (self->form->form == TRM_FORM_NONE) {
        if (self->given)
            return TRM_EOF;
        self->given = true;
        self->records_in++;
        return TRM_OK;
    }
    for (;;) {
        trm_status status = self->opened ? TRM_OK : next_piece(self, err);
        if (status != TRM_OK)
            return status;
        bool header = is_header(self);
        status = advance_in_piece(self, err);
        if (status == TRM_OK && reading_of(self) && !clean(self)) {
            self->records_in--;
            take_lent(self);
            continue;
        }
        if (status == TRM_OK && header) {
            self->records_in--;
            status = keep_header(self, self->source, self->file, &self->record, err);
            take_lent(self);
            if (status == TRM_OK)
                continue;
        }
        if (status == TRM_EOF)
            status = trm_input_stream_check(&self->stream, err);
        else
            return status;
        if (status != TRM_OK)
            return status;
        close_piece(self);
    }
}
