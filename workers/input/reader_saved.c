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
        at += *wanted == '\n' && wanted > delimiter && at < end && *at == '\r';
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

bool trm_record_reader_drop_crs(trm_record_reader *self)
{
    trm_record *record = &self->record;
    char *end = record->data + record->len, *to = memchr(record->data, '\r', record->len);
    for (const char *at = to; at && at < end; at++)
        if (*at != '\r' || at + 1 == end || at[1] != '\n')
            *to++ = *at;
    if (to) {
        *to = 0;
        record->len = (size_t)(to - record->data);
    }
    return !(reading_of(self) & TRM_READ_BLANKS) || !is_blank(record->data, record->data + record->len);
}

/* ---- Without it ---- */

bool trm_record_reader_misses_delimiter(const trm_record_reader *self, size_t len, bool has_plain_one)
{
    const char *given = self->form->begin, *at = self->at, *end = at + len;
    char delimiter[TRM_BEGIN_BYTES + 1] = "\n";
    if (reading_of(self) & TRM_READ_LF || !strchr(given, '\n') || strchr(given, '\r'))
        return false;
    /* Where blank lines of LF divide the records, those of CRLF are data, as in a log of HTTP. */
    if (!given[strspn(given, "\n")] && has_plain_one)
        return false;
    memcpy(delimiter + (self->form->form == TRM_FORM_BEGIN), given, strlen(given) + 1);
    for (; (at = memchr(at, *delimiter, (size_t)(end - at))); at++) {
        size_t matched = trm_match_with_crs(at, end, delimiter);
        if (matched > strlen(delimiter))
            return !is_blank(at + matched, end);
    }
    return false;
}

void trm_record_reader_warn_of_joined(trm_record_reader *self)
{
    if (!trm_record_reader_warns(self, TRM_GUESS_DELIMITER))
        return;
    const trm_spec *spec = self->formats.spec;
    bool gets_one_stream = spec->maps_by_command && !spec->task_records; /* however that is cut */
    if (!gets_one_stream)
        trm_warning(self->user, TRM_CR_DELIMITER_TEXT " [cr-delimiter]", piece_of(self)->file->path);
}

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
