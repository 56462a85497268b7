/* See text_stream.h. */
#include "workers/input/text_stream.h"

#include <stdlib.h>

#define RAW_BYTES TRM_SNIFF_BYTES
#define DECODED_BYTES (3 * (RAW_BYTES / 2 + 1))

static trm_status read_raw(trm_text_stream *self, trm_input_stream *input, size_t until, trm_err *err)
{
    size_t got = 0;
    trm_status status = trm_input_stream_read(input, self->memory + self->raw, until - self->raw, &got, err);
    self->raw += got;
    return status;
}

static trm_status decode_more(trm_text_stream *self, trm_input_stream *input, trm_err *err)
{
    size_t used;
    trm_status status = read_raw(self, input, RAW_BYTES, err);
    if (status != TRM_OK)
        return status;
    self->at = self->memory + RAW_BYTES;
    self->end = self->at + trm_utf16_decode(self->at, self->memory, self->raw, self->encoding,
                                            self->raw < RAW_BYTES, &used);
    self->raw -= used;
    memmove(self->memory, self->memory + used, self->raw);
    return TRM_OK;
}

/* Decides the conversions for a file that the planner left whole. */
static trm_status choose(trm_text_stream *self, trm_input_stream *input, uint64_t reading, trm_err *err)
{
    trm_status status = TRM_OK;
    if (reading & TRM_READ_UTF16)
        self->encoding = trm_text_encoding(self->memory, self->raw);
    if (self->encoding == TRM_UTF32)
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' is in UTF-32: convert it with iconv -f UTF-32 -t UTF-8",
                           input->file->path);
    if (self->encoding) {
        status = decode_more(self, input, err);
        self->at += trm_text_mark_bytes(self->at, (size_t)(self->end - self->at));
    } else if (self->raw == TRM_SNIFF_FIRST_BYTES && trm_text_needs_more(self->memory, self->raw)) {
        status = read_raw(self, input, RAW_BYTES, err);
        self->end = self->memory + self->raw;
    }
    self->cr_lines =
        reading & TRM_READ_MARKS && trm_text_has_cr_lines(self->at, (size_t)(self->end - self->at));
    return status;
}

trm_status trm_text_stream_begin(trm_text_stream *self, trm_input_stream *input, const trm_piece *piece,
                                 uint64_t reading, trm_err *err)
{
    const char *path = piece->file->path;
    *self = (trm_text_stream){.memory = self->memory};
    if (!reading || piece->offset)
        return TRM_OK;
    if (!self->memory && !(self->memory = malloc(RAW_BYTES + DECODED_BYTES)))
        return trm_err_set(err, TRM_ENOMEM, "no memory to read input '%s'", path);
    trm_status status = read_raw(self, input, TRM_SNIFF_FIRST_BYTES, err);
    if (status != TRM_OK)
        return status;
    self->at = self->memory;
    self->end = self->memory + self->raw;
    if (trm_text_is_tar(self->memory, self->raw))
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' is a tar archive: unpack it with tar -xf, and name its files", path);
    status = piece->file->whole ? choose(self, input, reading, err) : TRM_OK;
    if (status == TRM_OK && piece->unpacked_end && (self->encoding || self->cr_lines))
        return trm_err_set(
            err, TRM_ETEXT,
            "input '%s' is compressed in blocks and has %s, so it cannot be split: decompress it", path,
            self->encoding ? "UTF-16 text" : "CR line ends");
    return status;
}

trm_status trm_text_stream_read(trm_text_stream *self, trm_input_stream *input, void *out, size_t room,
                                size_t *got, trm_err *err)
{
    trm_status status = self->encoding && self->at == self->end ? decode_more(self, input, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    if (self->at != self->end || self->encoding) {
        *got = room < (size_t)(self->end - self->at) ? room : (size_t)(self->end - self->at);
        memcpy(out, self->at, *got);
        self->at += *got;
    } else {
        status = trm_input_stream_read(input, out, room, got, err);
    }
    char *text = out;
    for (size_t i = 0; self->cr_lines && status == TRM_OK && i < *got; i++)
        text[i] = (char)(text[i] == '\r' ? '\n' : text[i]);
    return status;
}

void trm_text_stream_close(trm_text_stream *self)
{
    free(self->memory);
    *self = (trm_text_stream){0};
}
