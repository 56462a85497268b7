/* The bytes of an input stream as UTF-8 with LF line ends, as far as a source asks for that (trm_reading).
 *
 * A file that needs converting is read by one task from its start, because the planner does not split it.
 * Offsets then count converted bytes, as they count uncompressed ones. */
#ifndef TRM_WORKERS_TEXT_STREAM_H
#define TRM_WORKERS_TEXT_STREAM_H

#include "jobs/plan/text_encoding.h"
#include "workers/input/input_stream.h"

typedef struct trm_text_stream {
    trm_encoding encoding;
    bool cr_lines;
    uint8_t *memory;   /* NULL until it is needed: raw bytes, then decoded ones */
    size_t raw;        /* bytes of UTF-16 that are not decoded yet */
    uint8_t *at, *end; /* bytes that are ready for the caller */
} trm_text_stream;

/* Begins a piece; `input` was just opened for it. A zeroed stream is valid. With `reading` 0, or within
 * a file, the stream passes bytes through. Returns TRM_ETEXT for a tar archive and for text that it cannot
 * convert, or an error of the input. */
trm_status trm_text_stream_begin(trm_text_stream *self, trm_input_stream *input, const trm_piece *piece,
                                 uint64_t reading, trm_err *err);
/* Reads up to `room` bytes. *got is 0 only at the end of the input. */
trm_status trm_text_stream_read(trm_text_stream *self, trm_input_stream *input, void *out, size_t room,
                                size_t *got, trm_err *err);
void trm_text_stream_close(trm_text_stream *self);

/* Whether offsets differ from those in the file. */
static inline bool trm_text_stream_converts(const trm_text_stream *self)
{
    return self->encoding != TRM_ENCODING_BYTES;
}

#endif
