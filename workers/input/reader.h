/* The records of a task's input, in whichever form (jobs/model/metadata.h), or of a side input.
 *
 *     pieces of the task ─▶ source (plain, compressed) ─▶ one buffer ─▶ records, in place
 *
 * Nothing is lost or read twice where splits meet: a line belongs to the piece in which it begins, so a
 * piece that begins inside a line (the byte before it is no newline) skips to the next one, and the last
 * line of a piece is read beyond its end. A last line without a newline is a line. Records stay in the
 * buffer, zero-terminated, and the kernel may modify them. Only a record cut off by the end of the buffer
 * is moved, once per refill.
 *
 * A file with a format gives batches, or the lines of the CSV file that it would be exported to. Its offsets
 * count rows.
 *
 * Memory: TRM_READER_BUFFER_BYTES; a larger record grows the buffer until the next task. If a zstd or xz
 * window needs more than TRM_DECODER_BYTES_MIN, it gets half of the memory allowed for a record.
 */
#ifndef TRM_WORKERS_READER_H
#define TRM_WORKERS_READER_H

#include "workers/input/file_head.h"
#include "workers/input/progress_record.h"
#include "workers/input/repeated_header.h"
#include "workers/input/row_block.h"
#include "workers/input/typed/typed_table.h"

#define TRM_READER_BUFFER_BYTES (256u * 1024u)
#define TRM_RECORD_SHARE 8u /* of an executor's memory, for a large record */
#define TRM_READER_PIECES 16u
#define TRM_READER_PLACE_BYTES (16u * 1024u)
#define TRM_READER_ALL UINT32_MAX

/* Gets the true starts of `task` and of the next one, for a plan that needs a scan. */
typedef trm_status trm_starts_finder(void *context, uint32_t task, trm_task_start starts[2], trm_err *err);

/* What may be guessed of any number of records. */
typedef enum trm_guess {
    TRM_GUESS_HEADER_KEPT,
    TRM_GUESS_HEADER,
    TRM_GUESS_ROW,
    TRM_GUESS_NOTE,
    TRM_GUESS_COMMA,
    TRM_GUESS_POINT,
    TRM_GUESS_DECIMAL_POINT,
    TRM_GUESS_OTHER_HEADER
} trm_guess;

typedef struct trm_record_reader {
    /* Hot fields, used for every record. */
    char *at, *end;    /* the unread part of the buffer */
    char *limit;       /* this piece's lines start before this point */
    trm_record record; /* the last one returned; valid until the next call */
    uint64_t base;     /* offset of buffer[0] in the uncompressed file */
    uint64_t line_bytes_max;
    uint64_t records_in;
    trm_board *board;
    size_t fixed_bytes; /* not 0: the next records have this size, and need nothing but cutting */
    bool lines;         /* a record is a line, as a rule */
    bool picky;         /* some lines need more than cutting: see trm_record_reader_is_plain */
    bool quotes;        /* CSV */
    bool drops_cr;      /* TRM_READ_CRLF */
    bool needs_filter;  /* as in the rules of its source, or typed text may give a bad row */
    bool examined;      /* the caller may set it; another task or file clears it */
    /* The caller may set it, to keep earlier records valid: where that ends, next returns TRM_AGAIN. */
    bool held;
    trm_typed_table *typed; /* of the open piece, if its file has a format; else NULL */
    size_t row;             /* then the next row of its batch */
    size_t batch_rows;      /* from record.offset on, that a failure is about */
    size_t crs_before;      /* that TRM_READ_LF has passed over in the `end` before the record */
    trm_repeated_header repeated;
    trm_file_head head; /* of `file`; all zero unless its source has fields or skips lines */
    trm_text_rules rules[TRM_SOURCES_MAX + TRM_SIDES_MAX]; /* by source; the caller sets them before begin */
    trm_text_rules cell_rules[TRM_SOURCES_MAX];            /* likewise, for typed text */
    trm_starts_finder *find_starts;                        /* likewise, if the plan needs a scan */
    void *starts_context;
    trm_task *user;             /* likewise; gets the warnings, unless it is NULL */
    trm_format_context formats; /* likewise, if the plan has formats */

    /* Private. */
    char *buffer;
    size_t room;
    size_t buffer_bytes; /* initial buffer size; tests make it small */
    uint64_t room_max;   /* maximum buffer size */
    uint64_t record_bytes_max;
    const trm_plan *plan; /* NULL: no task */
    const trm_record_form *form;
    uint32_t source;
    uint32_t task;                         /* TRM_READER_ALL: all files of the source */
    char *lent;                            /* next record's first byte, if set to NUL; or NULL */
    size_t crs_passed;                     /* the same as crs_before, for the record at `at` */
    char lent_byte;                        /* the original value of *lent */
    char nothing[TRM_PAD_BYTES + 1];       /* the record of a task without input */
    unsigned piece, pieces, pieces_before; /* index in `ahead`; its count; pieces before it */
    trm_task_start starts[2];              /* set with the first pieces */
    trm_piece ahead[TRM_READER_PIECES];
    bool reads_cells;          /* for text_table.h: one piece, as text */
    bool opened;               /* ahead[piece] is being read */
    bool ended;                /* the stream has no more bytes */
    bool one_line;             /* one line per block; the caller sets it after begin */
    bool header;               /* skip each file's first record; set likewise */
    trm_cut cut;               /* of boxes; likewise. A record that is a whole box has no text */
    const trm_plan_file *file; /* last file that this task opened */
    bool pinpointed;           /* record.offset was moved to a place within the block */
    bool given;                /* the whole-file or no-input record was returned */
    uint64_t stride;           /* distance between sample positions; 0: read all */
    uint64_t from;             /* offset of the open piece's first record */
    uint64_t bytes_before;     /* bytes consumed in the task's earlier pieces */
    struct {
        const trm_plan_file *file;
        char *text; /* its first record */
    } headers[TRM_SOURCES_MAX + TRM_SIDES_MAX];
    unsigned guesses;     /* a bit for each trm_guess of this task */
    trm_splitter comment; /* the fields of a line that may be one */
    trm_typed_table *typed_tables[TRM_SOURCES_MAX + TRM_SIDES_MAX]; /* NULL until needed */
    trm_besides besides;
    bool columns_checked; /* each name of --columns is in one of them */
    bool owes_header;     /* the next record is the names of `typed` */
    uint64_t places_seen; /* of a sample, in the open piece of `typed` */
    trm_writer made;      /* a record that is not in the buffer */
    /* After a window, the stream stays open, so that an executor unpacks a file once for all its tasks. */
    struct {
        char *at, *end; /* NULL: there is no such stream */
        uint64_t base;
        bool ended;
    } parked;
    trm_input_stream stream;
    trm_text_stream text;
    trm_board no_board;
} trm_record_reader;

/* `memory_bytes` limits the memory for one record. Allocates nothing yet. */
void trm_record_reader_init(trm_record_reader *self, uint64_t line_bytes_max, uint64_t record_bytes_max,
                            uint64_t memory_bytes);
void trm_record_reader_close(trm_record_reader *self);

/* Begins a task; `plan` and `board` (which may be NULL) are borrowed until end. Opens nothing
 * yet. */
void trm_record_reader_begin(trm_record_reader *self, const trm_plan *plan, uint32_t task, trm_board *board);
/* The same for all lines of a side input: plan->source[source]. */
void trm_record_reader_begin_side(trm_record_reader *self, const trm_plan *plan, uint32_t source);
/* The same for the lines or rows of one piece of typed text. */
void trm_record_reader_begin_cells(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                   const trm_piece *piece);
/* Finds up to `rows` regular rows at self->at that the reader would cut alike, and returns their number. It
 * does not move on. */
size_t trm_record_reader_find_rows(const trm_record_reader *self, trm_row_block *block, size_t rows);
/* For sampling; call directly after begin. Reads only `places` evenly spaced positions of the task's input,
 * up to TRM_READER_PLACE_BYTES at each. Unsplittable (compressed) files are read from start to end. */
void trm_record_reader_spread(trm_record_reader *self, uint32_t places);
/* When sampling, skips to the next sample position. */
void trm_record_reader_leave_place(trm_record_reader *self);
/* Slow path of trm_record_reader_next. */
trm_status trm_record_reader_advance(trm_record_reader *self, trm_err *err);
/* Gets the first record of the current file if the reader is reading `source`, else that of the source's
 * first file with a record. *out is NULL if there is none, and valid until the next header of that source is
 * read. Fails like trm_record_reader_next. */
trm_status trm_record_reader_header(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                    const char **out, trm_err *err);
/* Gets the head of one file of `source` and, unless `first` is NULL, a copy of its first record, which the
 * caller frees. Returns TRM_EOF if the file has no record, or fails like trm_record_reader_next. */
trm_status trm_record_reader_look(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                  const trm_plan_file *file, trm_file_head *head, char **first, trm_err *err);
/* Puts the place of the last record before the message. For text it counts the lines, which reads the file
 * again. */
void trm_record_reader_say_record(const trm_record_reader *self, trm_err *err);
/* Whether the last record is a row of a text table that has nothing but separators. */
bool trm_record_reader_has_empty_row(const trm_record_reader *self);
/* Before a failure: if `at` is within the last block, makes that the place to report. Returns false if the
 * record is a block and `at` is elsewhere. */
bool trm_record_reader_pinpoint(trm_record_reader *self, const char *at);
/* Whether to give this warning now: true once per task, if there is a `user`. */
static inline bool trm_record_reader_warns(trm_record_reader *self, trm_guess guess)
{
    bool first = !(self->guesses >> guess & 1);
    self->guesses |= 1u << guess;
    return first && self->user;
}
/* Gets the table of a source with typed files, valid until it fails or the tables are closed. */
trm_status trm_record_reader_table(trm_record_reader *self, uint32_t source, trm_typed_table **out,
                                   trm_err *err);
void trm_record_reader_close_tables(trm_record_reader *self); /* between tasks */
/* In place of trm_record_reader_next, for TRM_TYPED_ALL: sets self->typed->own->batch. */
trm_status trm_record_reader_next_batch(trm_record_reader *self, trm_err *err);
/* Makes a row of that batch the record. */
trm_status trm_record_reader_show_row(trm_record_reader *self, size_t row, trm_err *err);
/* Gives a record that is a whole box its text: a line per cell. Leaves any other as it is. */
trm_status trm_record_reader_show_box(trm_record_reader *self, trm_err *err);
/* Sets the place that a failure or a crash is reported at. */
static inline void trm_record_reader_point(trm_record_reader *self, uint64_t offset, size_t rows)
{
    self->record.offset = offset;
    self->batch_rows = rows;
    __atomic_store_n(&self->board->place_offset, offset, __ATOMIC_RELAXED);
}
/* For a task whose records come from elsewhere: sets the counters, and the file, which may be NULL, without
 * opening it. The reader must begin again before it reads. */
void trm_record_reader_stand_at(trm_record_reader *self, const trm_plan_file *file, const trm_file_head *head,
                                uint64_t records_in, uint64_t bytes_in);
/* Before end: returns TRM_EINPUT if a file whose path was a record has changed. */
trm_status trm_record_reader_check_paths(const trm_record_reader *self, trm_err *err);
/* Between tasks: frees `stream` for another use. */
void trm_record_reader_unpark(trm_record_reader *self);

/* Closes what is open, unless it is parked; safe in every state. */
void trm_record_reader_end(trm_record_reader *self);
/* Uncompressed bytes of the records given out so far, newlines included. */
uint64_t trm_record_reader_bytes_in(const trm_record_reader *self);

/* Returns the offset in the file of a byte in the buffer. */
static inline uint64_t trm_record_reader_offset(const trm_record_reader *self, const char *at)
{
    return self->base + (uint64_t)(at - self->buffer);
}

static inline trm_status trm_record_reader_give(trm_record_reader *self, char *at, size_t len)
{
    at[len] = 0;
    self->record.data = at;
    self->record.len = len;
    self->record.offset = trm_record_reader_offset(self, at);
    self->records_in++;
    __atomic_store_n(&self->board->place_offset, self->record.offset, __ATOMIC_RELAXED);
    return TRM_OK;
}

/* Whether the CSV row at self->at ends at its first newline. */
bool trm_record_reader_row_ends(const trm_record_reader *self, const char *newline);

/* Blank lines, comments and empty rows begin with a separator or with a byte up to '%' other than a quote;
 * 0xef may begin a byte order mark. */
static inline bool trm_record_reader_begins_plainly(const trm_record_reader *self, char first)
{
    return ((unsigned char)first > '%' || first == '"') && first != '\xef' && first != self->head.separator;
}

/* Whether the line at self->at is a record as it stands, apart from one CR. */
static inline bool trm_record_reader_is_plain(const trm_record_reader *self, const char *newline)
{
    const char *line = self->at;
    size_t len = (size_t)(newline - line);
    return trm_record_reader_begins_plainly(self, *line) && (newline[-1] != '\r' || newline[-2] != '\r') &&
           !trm_repeated_header_may_match(&self->repeated, line) &&
           (!self->quotes || (newline < self->limit && len <= self->record_bytes_max &&
                              (!memchr(line, '"', len) || trm_record_reader_row_ends(self, newline))));
}

/* For a record of fixed_bytes that is followed by another byte, which its NUL borrows. */
static inline trm_status trm_record_reader_give_fixed(trm_record_reader *self)
{
    char *at = self->at;
    *at = self->lent_byte;
    self->lent = self->at = at + self->fixed_bytes;
    self->lent_byte = *self->lent;
    return trm_record_reader_give(self, at, self->fixed_bytes);
}

/* Reads the next record into self->record; returns TRM_EOF after the last. See input_stream.h for TRM_EINPUT
 * and other errors. TRM_ETEXT means a refused encoding or an unclosed quote. TRM_ELIMIT means that a line or
 * file exceeds its limit; the message gives the position and the option to raise. */
static inline trm_status trm_record_reader_next(trm_record_reader *self, trm_err *err)
{
    if (self->lines && self->at < self->limit) {
        char *newline = memchr(self->at, '\n', (size_t)(self->end - self->at));
        if (newline && (uint64_t)(newline - self->at) <= self->line_bytes_max &&
            (!self->picky || trm_record_reader_is_plain(self, newline))) {
            char *line = self->at;
            self->at = newline + 1;
            if (self->drops_cr && newline[-1] == '\r')
                newline--;
            return trm_record_reader_give(self, line, (size_t)(newline - line));
        }
    }
    if (self->fixed_bytes && self->lent == self->at && self->at < self->limit &&
        (size_t)(self->end - self->at) > self->fixed_bytes)
        return trm_record_reader_give_fixed(self);
    return trm_record_reader_advance(self, err);
}

#endif
