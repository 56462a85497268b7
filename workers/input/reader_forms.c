/* Finds where the records of each form begin and end in the open piece. */
#include "config.h"

#include "workers/input/reader_self.h"

#include "jobs/plan/record_begins.h"
#include "workers/input/byte_search.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

/* ---- The first record --------------------------------------------------------------- */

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
            return trm_record_reader_too_large(self, self->line_bytes_max, "--line-max", err);
        trm_status status = trm_record_reader_refill(self, err);
        if (status != TRM_OK)
            return status;
    }
}

#define MARK_BYTES 3u /* of a byte order mark in UTF-8 */

static bool allows_crs(const trm_record_reader *self)
{
    return reading_of(self) & TRM_READ_LF && strchr(self->form->begin, '\n') &&
           !strchr(self->form->begin, '\r');
}

/* Whether the text from `at` on may still turn out to be the delimiter, once more of it is read. */
static bool may_match_later(const trm_record_reader *self, const char *at, const char *delimiter)
{
    size_t lines = 0, left = (size_t)(self->end - at);
    for (const char *byte = delimiter; *byte; byte++)
        lines += *byte == '\n';
    if (self->ended || left >= strlen(delimiter) + lines * (TRM_DELIMITER_BLANKS_MAX + 1))
        return false;
    for (; at < self->end; at++)
        if (!strchr(delimiter, *at) && !strchr(" \t\r", *at))
            return false;
    return true;
}

static char *find_delimiter_with_crs(trm_record_reader *self, char *from, size_t *again)
{
    const char *delimiter = self->form->begin;
    for (; (from = memchr(from, *delimiter, (size_t)(self->end - from))); from++) {
        size_t len = trm_match_with_crs(from, self->end, delimiter);
        if (len) {
            self->crs_passed = len - strlen(delimiter);
            return from + len;
        }
        if (may_match_later(self, from, delimiter))
            break;
    }
    *again = (size_t)((from ? from : self->end) - self->at);
    return NULL;
}

/* Like find_begin, but returns the position after the next delimiter. */
static char *find_delimiter(trm_record_reader *self, char *from, size_t *again)
{
    if (allows_crs(self))
        return find_delimiter_with_crs(self, from, again);
    size_t len = delimiter_len(self), have = (size_t)(self->end - self->at);
    char *found = memmem(from, (size_t)(self->end - from), self->form->begin, len);
    *again = self->ended ? have : have < len ? 0 : have - len + 1;
    return found ? found + len : NULL;
}

/* Searches from `from` for the next line that starts a record. If none is buffered, returns NULL and sets
 * *again to the offset from `at` where the search resumes after a refill. */
static char *find_begin(trm_record_reader *self, char *from, size_t *again)
{
    if (self->form->form == TRM_FORM_END)
        return find_delimiter(self, from, again);
    const char *begin = self->form->begin;
    char after_newline[TRM_BEGIN_BYTES + 1] = "\n";
    bool has_crs = allows_crs(self);
    size_t len = strlen(begin), mark_max = reading_of(self) & TRM_READ_LF ? MARK_BYTES : 0;
    if (has_crs)
        memcpy(after_newline + 1, begin, len + 1);
    for (char *newline; (newline = memchr(from, '\n', (size_t)(self->end - from))) != NULL;
         from = newline + 1) {
        size_t left = (size_t)(self->end - newline) - 1;
        if (left < len + has_crs + mark_max && !self->ended) {
            *again = (size_t)(newline - self->at);
            return NULL;
        }
        size_t mark = mark_max ? trm_text_mark_bytes(newline + 1, left) : 0; /* cat has joined two files */
        if (left >= mark + len && memcmp(newline + 1 + mark, begin, len) == 0)
            return newline + 1;
        if (has_crs && trm_match_with_crs(newline, self->end, after_newline))
            return newline + 1;
        if (has_crs && may_match_later(self, newline, after_newline)) {
            *again = (size_t)(newline - self->at);
            return NULL;
        }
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
        trm_status status = trm_record_reader_refill(self, err);
        if (status != TRM_OK)
            return status;
    }
}

trm_status trm_record_reader_skip_to_record(trm_record_reader *self, trm_err *err)
{
    bool begins = self->form->form == TRM_FORM_BEGIN || self->form->form == TRM_FORM_END;
    return begins ? skip_to_begin(self, err) : skip_line(self, piece_of(self)->lines, err);
}

/* ---- The next record ---------------------------------------------------------------- */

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
            return trm_record_reader_too_large(self, self->line_bytes_max, "--line-max", err);
        if (newline)
            return give(self, len, 1);
        if (self->ended)
            return len ? give(self, len, 0) : TRM_EOF;
        scanned = len;
        trm_status status = trm_record_reader_refill(self, err);
        if (status != TRM_OK)
            return status;
    }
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
            return trm_record_reader_too_large(self, self->line_bytes_max, "--line-max", err);
        }
        if (len)
            return give(self, len, 0);
        len = (size_t)(self->end - self->at);
        if (len > self->line_bytes_max)
            return trm_record_reader_too_large(self, self->line_bytes_max, "--line-max", err);
        if (self->ended)
            return len ? give(self, len, 0) : TRM_EOF;
        trm_status status = trm_record_reader_refill(self, err);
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
        trm_status status = trm_record_reader_grow(self, record_bytes, err);
        if (status != TRM_OK)
            return status;
        trm_record_reader_set_limit(self);
    }
    for (;;) {
        if (position(self, self->at) >= piece_end(self))
            return TRM_EOF;
        uint64_t have = (uint64_t)(self->end - self->at);
        if (have >= record_bytes)
            return give(self, record_bytes, 0);
        if (self->ended)
            return have ? refuse_rest(self, "bytes", err) : TRM_EOF;
        trm_status status = trm_record_reader_refill(self, err);
        if (status != TRM_OK)
            return status;
    }
}

trm_status trm_record_reader_give_lines(trm_record_reader *self, size_t len, size_t skip, trm_err *err)
{
    if (len > self->record_bytes_max)
        return trm_record_reader_too_large(self, self->record_bytes_max, "--record-max", err);
    return give(self, len, skip);
}

trm_status trm_record_reader_read_on(trm_record_reader *self, size_t len, trm_err *err)
{
    if (len > self->record_bytes_max)
        return trm_record_reader_too_large(self, self->record_bytes_max, "--record-max", err);
    return trm_record_reader_refill(self, err);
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
            return trm_record_reader_give_lines(self, (size_t)(newline - self->at), 1, err);
        scanned = (size_t)((newline ? newline + 1 : self->end) - self->at);
        if (newline)
            continue;
        if (self->ended && has_only_line_ends(self))
            return TRM_EOF;
        if (self->ended) /* the last line may end without a newline */
            return lines + 1 == self->form->size && self->end[-1] != '\n'
                       ? trm_record_reader_give_lines(self, scanned, 0, err)
                       : refuse_rest(self, "lines", err);
        trm_status status = trm_record_reader_read_on(self, scanned, err);
        if (status != TRM_OK)
            return status;
    }
}

/* Returns how many bytes at the file's end are no part of its last record. An editor may have dropped the
 * newline of the last delimiter. */
static size_t ending_len(const trm_record_reader *self)
{
    const char *delimiter = self->form->begin;
    size_t len = strlen(delimiter) - 1, have = (size_t)(self->end - self->at);
    if (self->form->form == TRM_FORM_BEGIN)
        return self->end[-1] == '\n';
    bool lacks_newline = allows_crs(self) && delimiter[len] == '\n' && have >= len &&
                         memcmp(self->end - len, delimiter, len) == 0;
    return lacks_newline && delimiter[0] != '\n' ? len : 0;
}

static trm_status advance_begun(trm_record_reader *self, trm_err *err)
{
    self->crs_before = self->crs_passed;
    size_t early = piece_of(self)->window_end ? 0 : self->crs_before; /* a window ends at a record */
    for (size_t again = 0;;) {
        if (position(self, self->at) - early >= piece_end(self))
            return TRM_EOF;
        char *next = find_begin(self, self->at + again, &again);
        size_t skip = delimiter_len(self) + self->crs_passed;
        if (next)
            return trm_record_reader_give_lines(self, (size_t)(next - self->at) - skip, skip, err);
        size_t len = (size_t)(self->end - self->at);
        if (self->ended && len == 0)
            return TRM_EOF;
        if (self->ended)
            return trm_record_reader_give_lines(self, len - ending_len(self), ending_len(self), err);
        trm_status status = trm_record_reader_read_on(self, again, err);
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
    size_t len = (size_t)(trm_search_first(self->at, self->end, '\n') - self->at);
    trm_err_set(err, TRM_ETEXT, "%s: %s%s", what, trm_line_advice(self->at, len, "close it or double it"),
                advice);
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
            return scanned || ends ? trm_record_reader_give_lines(self, scanned, ends, err) : TRM_EOF;
        trm_status status = trm_record_reader_read_on(self, scanned, err);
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
        return trm_record_reader_too_large(self, self->record_bytes_max, "--record-max", err);
    /* One byte more, so that the end is seen without growing. */
    trm_status status = self->stream.compression || piece->bytes < self->room
                            ? TRM_OK
                            : trm_record_reader_grow(self, piece->bytes + 1, err);
    while (status == TRM_OK && !self->ended) {
        status = trm_record_reader_refill(self, err);
        if (status == TRM_OK && (uint64_t)(self->end - self->at) > self->record_bytes_max)
            return trm_record_reader_too_large(self, self->record_bytes_max, "--record-max", err);
    }
    if (status != TRM_OK)
        return status;
    self->given = true;
    return give(self, (size_t)(self->end - self->at), 0);
}

trm_status trm_record_reader_advance_in_piece(trm_record_reader *self, trm_err *err)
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
    case TRM_FORM_SCIENCE:
    case TRM_FORM_PATH:
    case TRM_FORM_NONE:
        break;
    }
    assert(!"an input format that no plan has");
    return TRM_EOF;
}

size_t trm_record_reader_find_rows(const trm_record_reader *self, trm_row_block *block, size_t rows)
{
    if (self->at >= self->limit)
        return 0;
    uint64_t len = MIN((uint64_t)(self->limit - self->at), TRM_BLOCK_BYTES_MAX);
    len = MIN(len, MIN(self->line_bytes_max, self->record_bytes_max)); /* so no row is too long */
    rows = trm_row_block_find(block, self->at, len, rows);
    bool opens_other_quotes =
        block->has_quotes && self->quotes && !trm_csv_is_separator(block->dialect.separator);
    return opens_other_quotes || (block->has_crs && !self->drops_cr) ? 0 : rows;
}
