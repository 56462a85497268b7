/* Text as Windows and old editors save it, for sources that read it and for those that do not. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/reader_self.h"

#include "runtime/base/min_max.h"

#include <string.h>

/* ---- TRM_READ_LF ---- */

size_t trm_match_with_crs(const char *at, const char *end, const char *delimiter)
{
    const char *from = at;
    for (const char *wanted = delimiter; *wanted; wanted++) {
        bool ends_line = *wanted == '\n' && wanted > delimiter;
        const char *most = at + trm_smaller((size_t)(end - at), TRM_DELIMITER_BLANKS_MAX);
        while (ends_line && at < most && (*at == ' ' || *at == '\t'))
            at++;
        at += ends_line && at < end && *at == '\r';
        if (at == end || *at++ != *wanted)
            return 0;
    }
    return (size_t)(at - from);
}

static bool is_blank(const char *at, const char *end)
{
    while (at < end && (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n'))
        at++;
    return at == end;
}

static void drop_blank_lines(trm_record *block)
{
    char *to = block->data, *end = block->data + block->len;
    for (char *at = block->data, *next; at < end; at = next) {
        char *newline = memchr(at, '\n', (size_t)(end - at));
        next = newline ? newline + 1 : end;
        if (!is_blank(at, next))
            to = (char *)memmove(to, at, (size_t)(next - at)) + (next - at);
    }
    *to = 0;
    block->len = (size_t)(to - block->data);
}

bool trm_record_reader_drop_crs(trm_record_reader *self)
{
    trm_record *record = &self->record;
    char *end = record->data + record->len, *to = memchr(record->data, '\r', record->len);
    if (to && memchr(record->data, 0, record->len)) /* it is no text */
        return true;
    for (const char *at = to; to && at < end; at++)
        if (*at != '\r' || at + 1 == end || at[1] != '\n')
            *to++ = *at;
    if (to) {
        *to = 0;
        record->len = (size_t)(to - record->data);
    }
    if (!(reading_of(self) & TRM_READ_BLANKS))
        return true;
    if (self->form->form == TRM_FORM_BLOCK)
        drop_blank_lines(record);
    return !is_blank(record->data, record->data + record->len);
}

/* ---- Without it ---- */

static bool has_line_ends(const trm_record_form *form)
{
    if (form->form != TRM_FORM_END)
        return trm_form_is_text(form->form);
    return strchr(form->begin, '\n') && !strchr(form->begin, '\r');
}

trm_status trm_record_reader_check_mark(trm_record_reader *self, trm_err *err)
{
    bool wants_bytes = self->rules[self->source].of_job & TRM_RULE_BYTES;
    if (wants_bytes || !has_line_ends(self->form) || trm_text_stream_converts(&self->text))
        return TRM_OK;
    trm_status status = self->at == self->end && !self->ended ? trm_record_reader_refill(self, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    size_t len = trm_smaller((size_t)(self->end - self->at), TRM_TEXT_HEAD_BYTES_MAX);
    const char *marked = trm_text_encoding(self->at, len, NULL);
    trm_err why;
    if (marked)
        return trm_err_set(
            err, TRM_ETEXT,
            "input '%s' is in %s, but the job reads its lines as bytes: give --encoding UTF-8, "
            "which converts each file that has a byte order mark",
            self->record.path, marked);
    if (trm_text_check_lines((const char *)self->at, len, self->record.path, &why) == TRM_OK)
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT, "input %.900s, or give --rule binary-input=bytes to read it as it is",
                       why.text);
}

/* ---- Rows that spreadsheets append ---- */

bool trm_record_reader_has_empty_row(const trm_record_reader *self)
{
    const trm_record *row = &self->record;
    if (!self->lines || self->typed || !self->head.separator ||
        !memchr(row->data, self->head.separator, row->len))
        return false;
    for (size_t i = 0; i < row->len; i++)
        if (row->data[i] != self->head.separator && row->data[i] != ' ' &&
            !(self->quotes && row->data[i] == '"'))
            return false;
    return true;
}
