/* The record reader's buffer, and positions in it. */
#include "workers/input/reader_self.h"

#include <stdlib.h>
#include <string.h>

uint64_t trm_record_reader_bytes_in(const trm_record_reader *self)
{
    if (!self->opened)
        return self->bytes_before;
    uint64_t here = position(self, self->at);
    return self->bytes_before + (here > self->from ? here - self->from : 0);
}

void trm_record_reader_say_record(const trm_record_reader *self, trm_err *err)
{
    unsigned long long offset = self->record.offset, line = 0;
    char more[64] = "";
    if (self->batch_rows > 1)
        snprintf(more, sizeof more, " or one of the next %zu", self->batch_rows - 1);
    if (self->form->form == TRM_FORM_PATH) {
        trm_err_wrap(err, "'%s'", self->record.path);
        return;
    }
    bool is_table = self->head.typed && self->file && self->file->as_table;
    if (self->head.typed && !is_table) {
        trm_err_wrap(err, "'%s' at row %llu%s", self->record.path, offset + 1, more);
        return;
    }
    if (is_table)
        line =
            trm_file_line_at(self->file, &self->cell_rules[self->source], offset, self->stream.memory_bytes);
    else if (self->file && reading_of(self) && (self->form->form != TRM_FORM_BLOCK || self->pinpointed))
        line = trm_file_line_at(self->file, &self->rules[self->source], offset, self->stream.memory_bytes);
    if (line)
        trm_err_wrap(err, "'%s' at byte %llu, line %llu%s", self->record.path, offset, line, more);
    else
        trm_err_wrap(err, "'%s' at byte %llu%s", self->record.path, offset, *more ? " or soon after" : "");
}

bool trm_record_reader_give_made(trm_record_reader *self)
{
    size_t len = self->made.len;
    uint8_t *padding = trm_writer_extend(&self->made, TRM_PAD_BYTES + 1);
    if (!padding)
        return false;
    *padding = 0;
    self->record.data = (char *)self->made.data;
    self->record.len = len;
    self->records_in++;
    return true;
}

trm_status trm_record_reader_too_large(const trm_record_reader *self, uint64_t max, const char *option,
                                       trm_err *err)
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

trm_status trm_record_reader_grow(trm_record_reader *self, uint64_t want, trm_err *err)
{
    uint64_t most = room_max(self);
    if (want > most)
        return trm_record_reader_too_large(self, most, "--memory", err);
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

void trm_record_reader_set_limit(trm_record_reader *self)
{
    uint64_t end = piece_end(self);
    if (position(self, self->end) <= end)
        self->limit = self->end;
    else
        self->limit = end > position(self, self->at) ? self->buffer + (end - self->base) : self->at;
}

void trm_record_reader_show_progress(const trm_record_reader *self)
{
    uint64_t bytes_in = trm_record_reader_bytes_in(self) + (uint64_t)(self->limit - self->at);
    __atomic_store_n(&self->board->read_offset, position(self, self->limit), __ATOMIC_RELAXED);
    __atomic_store_n(&self->board->bytes_in, bytes_in, __ATOMIC_RELEASE);
    __atomic_store_n(&self->board->records_in, self->records_in, __ATOMIC_RELAXED);
}

trm_status trm_record_reader_refill(trm_record_reader *self, trm_err *err)
{
    size_t have = (size_t)(self->end - self->at);
    if (self->held)
        return TRM_AGAIN;
    if (self->at > self->buffer) {
        self->base += (uint64_t)(self->at - self->buffer);
        memmove(self->buffer, self->at, have);
        self->at = self->buffer;
        self->end = self->buffer + have;
    }
    trm_status status = have == self->room ? trm_record_reader_grow(self, (uint64_t)have + 1, err) : TRM_OK;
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
    trm_record_reader_set_limit(self);
    trm_record_reader_show_progress(self);
    return TRM_OK;
}
