/* See text_stream.h. */
#include "workers/input/text_stream.h"

#include <stdlib.h>

#define RAW_BYTES TRM_TEXT_HEAD_BYTES_MAX

static trm_status read_raw(trm_text_stream *self, trm_input_stream *input, size_t until, trm_err *err)
{
    size_t got = 0;
    trm_status status =
        trm_input_stream_read(input, self->raw + self->raw_len, until - self->raw_len, &got, err);
    self->raw_len += got;
    self->at = self->raw;
    self->end = self->raw + self->raw_len;
    return status;
}

/* Makes some bytes ready, unless the input ends. */
static trm_status convert_more(trm_text_stream *self, trm_input_stream *input, trm_err *err)
{
    trm_writer_reset(&self->converted);
    while (!self->converted.len && !self->ended) {
        size_t used;
        trm_status status = read_raw(self, input, RAW_BYTES, err);
        self->ended = self->raw_len < RAW_BYTES;
        if (status == TRM_OK)
            status = trm_converter_run(&self->converter, &self->converted, self->raw, self->raw_len,
                                       self->ended, &used, err);
        if (status != TRM_OK)
            return status;
        self->raw_len -= used;
        memmove(self->raw, self->raw + used, self->raw_len);
    }
    self->at = self->converted.data;
    self->end = self->at + self->converted.len;
    return TRM_OK;
}

static trm_status begin_converting(trm_text_stream *self, trm_input_stream *input, const trm_piece *piece,
                                   const char *encoding, trm_err *err)
{
    const char *path = piece->file->path;
    if (piece->unpacked_end)
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' is in %s, so it cannot be split at its compressed blocks: give "
                           "--encoding %s, or decompress it",
                           path, encoding, encoding);
    trm_status status = trm_converter_open(&self->converter, encoding, path, err);
    if (status == TRM_OK)
        status = convert_more(self, input, err);
    if (status == TRM_OK)
        self->at += trm_text_mark_bytes(self->at, (size_t)(self->end - self->at));
    return status;
}

/* Such a file would be one long line. */
static trm_status refuse_cr_lines(trm_text_stream *self, trm_input_stream *input, trm_err *err)
{
    trm_line_ends ends = trm_text_line_ends(self->at, (size_t)(self->end - self->at));
    if (ends != TRM_LINE_ENDS_LF && !trm_text_stream_converts(self)) {
        trm_status status = read_raw(self, input, RAW_BYTES, err); /* the first line may just be long */
        if (status != TRM_OK)
            return status;
        ends = trm_text_line_ends(self->raw, self->raw_len);
    }
    if (ends == TRM_LINE_ENDS_CR)
        return trm_err_set(err, TRM_ETEXT, "input " TRM_CR_TEXT, input->file->path);
    return TRM_OK;
}

trm_status trm_text_stream_begin(trm_text_stream *self, trm_input_stream *input, const trm_piece *piece,
                                 uint64_t reading, const char *encoding, trm_err *err)
{
    const char *path = piece->file->path;
    trm_converter_close(&self->converter);
    *self = (trm_text_stream){.raw = self->raw, .converted = self->converted};
    if ((!reading && !encoding) || piece->offset)
        return TRM_OK;
    if (!self->raw && !(self->raw = malloc(RAW_BYTES)))
        return trm_err_set(err, TRM_ENOMEM, "no memory to read input '%s'", path);
    trm_status status = read_raw(self, input, TRM_TEXT_HEAD_BYTES, err);
    if (status != TRM_OK)
        return status;
    if (trm_text_is_tar(self->raw, self->raw_len))
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' is a tar archive: unpack it with tar -xf, and name its files", path);
    if (!piece->file->whole) /* the planner has found it plain */
        return TRM_OK;

    bool takes_marks = encoding || reading & TRM_READ_UTF16;
    if (takes_marks)
        encoding = trm_text_encoding(self->raw, self->raw_len, encoding);
    if (encoding)
        status = begin_converting(self, input, piece, encoding, err);
    else if (takes_marks && trm_text_is_wide(self->raw, self->raw_len))
        return trm_err_set(err, TRM_ETEXT,
                           "input " TRM_WIDE_TEXT ", or give that name to --encoding if all inputs are so",
                           path);
    return status == TRM_OK && reading & TRM_READ_MARKS ? refuse_cr_lines(self, input, err) : status;
}

trm_status trm_text_stream_read(trm_text_stream *self, trm_input_stream *input, void *out, size_t room,
                                size_t *got, trm_err *err)
{
    if (self->at == self->end && !trm_text_stream_converts(self))
        return trm_input_stream_read(input, out, room, got, err);
    trm_status status = self->at == self->end ? convert_more(self, input, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    *got = room < (size_t)(self->end - self->at) ? room : (size_t)(self->end - self->at);
    memcpy(out, self->at, *got);
    self->at += *got;
    return TRM_OK;
}

void trm_text_stream_close(trm_text_stream *self)
{
    trm_converter_close(&self->converter);
    trm_writer_close(&self->converted);
    free(self->raw);
    *self = (trm_text_stream){0};
}
