/* What the files of the record reader share (reader.h): reader.c walks the pieces, reader_forms.c cuts the
 * open one into records, and reader_buffer.c holds its bytes. Errors are those of trm_record_reader_next. */
#ifndef TRM_WORKERS_TASK_READER_SELF_H
#define TRM_WORKERS_TASK_READER_SELF_H

#include "workers/input/reader.h"

/* Initial read-ahead past the end of a piece, to find the end of its last line. */
#define LOOKAHEAD_BYTES 4096u

static inline uint64_t position(const trm_record_reader *self, const char *at)
{
    return trm_record_reader_offset(self, at);
}

static inline bool has_lines(const trm_record_reader *self)
{
    return self->form->form == TRM_FORM_LINE || self->form->form == TRM_FORM_BLOCK;
}

static inline const trm_piece *piece_of(const trm_record_reader *self)
{
    return &self->ahead[self->piece];
}

static inline bool has_columns(const trm_record_reader *self, const trm_plan_file *file)
{
    return trm_file_has_columns(file) && !self->reads_cells;
}

static inline bool is_read_in_places(const trm_record_reader *self)
{
    const trm_plan_file *file = piece_of(self)->file;
    return self->stride && !file->whole && !has_columns(self, file) && !self->quotes;
}

static inline size_t delimiter_len(const trm_record_reader *self)
{
    return self->form->form == TRM_FORM_END && self->form->begin[0] ? strlen(self->form->begin) : 1;
}

/* The end offset of the part of the piece that is read. Records are assigned to pieces as if the preceding
 * delimiter were only its first byte. */
static inline unsigned long long piece_end(const trm_record_reader *self)
{
    const trm_piece *piece = piece_of(self);
    uint64_t place = self->stride < TRM_READER_PLACE_BYTES ? self->stride : TRM_READER_PLACE_BYTES;
    bool cut = is_read_in_places(self) && piece->bytes > place;
    if (piece->window_end)
        return piece->window_end;
    if (self->stream.compression || trm_text_stream_converts(&self->text))
        return piece->unpacked_end ? piece->unpacked_end + delimiter_len(self) - 1 : UINT64_MAX;
    return piece->offset + (cut ? place : piece->bytes) + delimiter_len(self) - 1;
}

/* The maximum buffer size for the open file. Except for gzip, the decompression window may take half of the
 * memory. */
static inline uint64_t room_max(const trm_record_reader *self)
{
    uint64_t half = self->room_max / 2;
    bool shared = self->stream.compression > TRM_BGZF && half > TRM_DECODER_BYTES_MIN;
    return shared ? half : self->room_max;
}

static inline uint64_t reading_of(const trm_record_reader *self)
{
    return self->rules[self->source].reading & ~(uint64_t)TRM_READ_RAGGED;
}

static inline bool is_header(const trm_record_reader *self)
{
    return self->header && position(self, self->at) == self->head.preamble;
}

static inline trm_file_head head_of_typed(const trm_typed_table *table)
{
    return (trm_file_head){.separator = table->text.separator, .quotes = true, .typed = true, .fits = true};
}

/* Makes self->made the next record. Returns false if out of memory. */
bool trm_record_reader_give_made(trm_record_reader *self);
/* Grows the buffer to at least `want` bytes, to hold one record. */
trm_status trm_record_reader_grow(trm_record_reader *self, uint64_t want, trm_err *err);
/* Moves unread bytes to the front and reads more after them. Sets `self->ended` at the end of the input. */
trm_status trm_record_reader_refill(trm_record_reader *self, trm_err *err);
/* Updates `self->limit` after the buffer or the piece has changed. */
void trm_record_reader_set_limit(trm_record_reader *self);
/* Counts on the board the bytes up to the limit, which has just been set. Those beyond are another task's. */
void trm_record_reader_show_progress(const trm_record_reader *self);
/* Returns TRM_ELIMIT for the record at `self->at`, with the advice to raise `option`. */
trm_status trm_record_reader_too_large(const trm_record_reader *self, uint64_t max, const char *option,
                                       trm_err *err);

/* For a piece that was just opened inside its file: moves `self->at` to the first record that is its own. */
trm_status trm_record_reader_skip_to_record(trm_record_reader *self, trm_err *err);
/* Reads the next record of the open piece, or returns TRM_EOF. */
trm_status trm_record_reader_advance_in_piece(trm_record_reader *self, trm_err *err);
/* Gives `len` bytes as a record of several lines, and passes over `skip` more, such as its last newline. */
trm_status trm_record_reader_give_lines(trm_record_reader *self, size_t len, size_t skip, trm_err *err);
/* Reads more of a record that is at least `len` bytes long. */
trm_status trm_record_reader_read_on(trm_record_reader *self, size_t len, trm_err *err);
/* reader_science.c: trm_record_reader_advance_in_piece for TRM_FORM_SCIENCE. */
trm_status trm_record_reader_advance_science(trm_record_reader *self, trm_err *err);

/* reader_saved.c: text that was saved with CRLF, a byte order mark or in UTF-16.
 * Returns the length of `delimiter` at `at`, where blanks and a CR may precede each LF after its first byte;
 * or 0. */
#define TRM_DELIMITER_BLANKS_MAX 128u /* PDB pads its lines to 80 columns */
size_t trm_match_with_crs(const char *at, const char *end, const char *delimiter);
/* For TRM_READ_LF. Returns false if the record is to be left out. */
bool trm_record_reader_drop_crs(trm_record_reader *self);
/* For a file that was just opened at its start: returns TRM_ETEXT if the source would get the lines of UTF-16
 * as bytes, cut within their characters, or lines that end with CR as one. */
trm_status trm_record_reader_check_mark(trm_record_reader *self, trm_err *err);

/* reader_paths.c: the same for a path. */
trm_status trm_record_reader_advance_path(trm_record_reader *self, trm_err *err);

/* reader_typed.c: a piece of a file with a format. */
trm_status trm_record_reader_open_typed(trm_record_reader *self, trm_err *err);
trm_status trm_record_reader_advance_typed(trm_record_reader *self, trm_err *err);
trm_status trm_record_reader_read_batch(trm_record_reader *self, trm_err *err);
void trm_record_reader_leave_typed_place(trm_record_reader *self);
/* For a text that was just opened at its start: refuses it, or warns, if it has a format after all. */
trm_status trm_record_reader_check_text(trm_record_reader *self, trm_err *err);

#endif
