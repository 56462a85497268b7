/* The bytes of an input stream as UTF-8, as far as --encoding or the source (trm_reading) asks for that.
 *
 * A file that needs converting is read by one task from its start, because the planner does not split it.
 * Offsets then count converted bytes, as they count uncompressed ones. */
#ifndef TRM_WORKERS_TEXT_STREAM_H
#define TRM_WORKERS_TEXT_STREAM_H

#include "jobs/plan/text_encoding.h"
#include "workers/input/input_stream.h"

typedef struct trm_text_stream {
    trm_converter converter; /* closed: bytes pass through */
    uint8_t *raw;            /* NULL until it is needed */
    size_t raw_len;          /* bytes that are not converted yet */
    trm_writer converted;
    bool ended;        /* all are converted */
    uint8_t *at, *end; /* bytes that are ready for the caller */
} trm_text_stream;

/* Begins a piece; `input` was just opened for it. A zeroed stream is valid. `encoding` is the value of
 * --encoding, or NULL. Without it and `reading`, or within a file, the stream passes bytes through. Returns
 * TRM_ETEXT for a tar archive and for text that `reading` cannot serve, or an error of trm_text_stream_read.
 */
trm_status trm_text_stream_begin(trm_text_stream *self, trm_input_stream *input, const trm_piece *piece,
                                 uint64_t reading, const char *encoding, trm_err *err);
/* Reads up to `room` bytes. *got is 0 only at the end of the input. Fails like the input or the converter. */
trm_status trm_text_stream_read(trm_text_stream *self, trm_input_stream *input, void *out, size_t room,
                                size_t *got, trm_err *err);
void trm_text_stream_close(trm_text_stream *self);

/* Whether offsets differ from those in the file. */
static inline bool trm_text_stream_converts(const trm_text_stream *self)
{
    return self->converter.encoding;
}

#endif
