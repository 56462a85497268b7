/* The records of a task's input, in whichever form (jobs/metadata.h), or of a side input.
 *
 *     pieces of the task ─▶ source (plain, compressed) ─▶ one buffer ─▶ records, in place
 *
 * Nothing is lost or read twice where splits meet: a line belongs to the piece in which it begins, so a
 * piece that begins inside a line (the byte before it is no newline) skips to the next one, and the last
 * line of a piece is read beyond its end. A last line without a newline is a line. Records stay in the
 * buffer, zero-terminated, and the kernel may modify them. Only a record cut off by the end of the buffer
 * is moved, once per refill.
 *
 * Memory: TRM_READER_BUFFER_BYTES; a larger record grows the buffer until the next task. If a zstd or xz
 * window needs more than TRM_DECODER_BYTES_MIN, it gets half of the memory allowed for a record.
 */
#ifndef TRM_WORKERS_READER_H
#define TRM_WORKERS_READER_H

#include "workers/task/attempt.h"
#include "workers/task/input_stream.h"

#define TRM_READER_BUFFER_BYTES (256u * 1024u)
#define TRM_READER_PIECES 16u
#define TRM_READER_PLACE_BYTES (16u * 1024u)
#define TRM_READER_ALL UINT32_MAX

typedef struct trm_record_reader {
    /* Hot: what every record touches. */
    char *at, *end;    /* of the buffer: what is not given out yet */
    char *limit;       /* no line begins at or behind it */
    trm_record record; /* the last one given out; valid until the next call */
    uint64_t base;     /* offset of buffer[0] in the uncompressed file */
    uint64_t line_bytes_max;
    uint64_t records_in;
    trm_board *board;
    bool lines;

    /* Private. */
    char *buffer;
    size_t room;
    size_t buffer_bytes; /* what it begins with; tests make it small */
    uint64_t room_max;   /* as far as the buffer may grow */
    uint64_t record_bytes_max;
    const trm_plan *plan; /* NULL: no task */
    const trm_record_form *form;
    uint32_t source;
    uint32_t task;  /* TRM_READER_ALL: all files of the source */
    char *lent;     /* the byte behind the last record, which belongs to the next; NULL: it does not … */
    char lent_byte; /* … and what it is */
    char nothing[TRM_PAD_BYTES + 1];       /* the record of a task without input */
    unsigned piece, pieces, pieces_before; /* the open piece, of those in `ahead`, and before them */
    trm_piece ahead[TRM_READER_PIECES];
    bool opened;   /* ahead[piece] is being read */
    bool ended;    /* its source has no more bytes */
    bool one_line; /* blocks are of one line each: the caller's, from begin to end … */
    bool header;   /* … and so is this: the first record of each file is left out */
    const trm_plan_file *file, *header_of; /* the last one that was opened; whose first record … */
    char *header_text;                     /* … this is */
    bool given;                            /* its whole file, or the only record of a task without input */
    uint64_t stride;       /* from one place that is read to the next; 0: everything is read */
    uint64_t from;         /* where its first record begins */
    uint64_t bytes_before; /* consumed of the task's pieces before it */
    trm_input_stream stream;
    trm_board no_board;
} trm_record_reader;

/* `memory_bytes` bounds what one record may take. Allocates nothing yet. */
void trm_record_reader_init(trm_record_reader *self, uint64_t line_bytes_max, uint64_t record_bytes_max,
                            uint64_t memory_bytes);
void trm_record_reader_close(trm_record_reader *self);

/* Begins a task; `plan` and `board` (which may be NULL) are borrowed until end. Opens nothing
 * yet. */
void trm_record_reader_begin(trm_record_reader *self, const trm_plan *plan, uint32_t task, trm_board *board);
/* The same for all lines of a side input: plan->source[source]. */
void trm_record_reader_begin_side(trm_record_reader *self, const trm_plan *plan, uint32_t source);
/* Directly after begin, for a sample: of the task's input only `places` are read, evenly spread, up to
 * TRM_READER_PLACE_BYTES each. Files that are one whole (compressed ones) are read from their beginning to
 * their end. */
void trm_record_reader_spread(trm_record_reader *self, uint32_t places);
/* The next record is one of the next place, if the input is read in places. */
void trm_record_reader_leave_place(trm_record_reader *self);
/* The slow way to the next record. */
trm_status trm_record_reader_advance(trm_record_reader *self, trm_err *err);
/* The first record of a file of the source: of the one that is being read, if that is the reader's source, or
 * of the first that has one. *out is valid until another one is asked for; NULL: there is none. Errors as
 * trm_record_reader_next. */
trm_status trm_record_reader_header(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                    const char **out, trm_err *err);
/* Closes what is open; safe in every state. */
void trm_record_reader_end(trm_record_reader *self);
/* Uncompressed bytes of the records given out so far, newlines included. */
uint64_t trm_record_reader_bytes_in(const trm_record_reader *self);

static inline trm_status trm_record_reader_give(trm_record_reader *self, char *at, size_t len)
{
    at[len] = 0;
    self->record.data = at;
    self->record.len = len;
    self->record.offset = self->base + (uint64_t)(at - self->buffer);
    self->records_in++;
    __atomic_store_n(&self->board->place_offset, self->record.offset, __ATOMIC_RELAXED);
    return TRM_OK;
}

/* The next record, in self->record; TRM_EOF after the last. TRM_EINPUT and the like as
 * input_stream.h says; TRM_ELIMIT names a line or file that is over its limit, its place and
 * the option that raises it. */
static inline trm_status trm_record_reader_next(trm_record_reader *self, trm_err *err)
{
    if (self->lines && self->at < self->limit) {
        char *newline = memchr(self->at, '\n', (size_t)(self->end - self->at));
        if (newline && (uint64_t)(newline - self->at) <= self->line_bytes_max) {
            char *line = self->at;
            self->at = newline + 1;
            return trm_record_reader_give(self, line, (size_t)(newline - line));
        }
    }
    return trm_record_reader_advance(self, err);
}

#endif
