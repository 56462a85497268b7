/* Text as Windows and old editors save it, for sources that read it and for those that do not. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/reader_self.h"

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
    const char *path = piece_of(self)->file->path;
    if (!trm_record_reader_warns(self, TRM_GUESS_DELIMITER))
        return;
    const trm_spec *spec = self->formats.spec;
    if (spec->maps_by_command && !spec->task_records) /* it gets one stream, however that is cut */
        trm_warning(
            self->user,
            "input '%s' has its delimiter with CRLF, so it is not cut there: unless the command expects "
            "that, convert it with dos2unix [raw-text]",
            path);
    else
        trm_warning(self->user, TRM_CR_DELIMITER_TEXT " [cr-delimiter]", path);
}

static bool has_line_ends(const trm_record_form *form)
{
    if (form->form != TRM_FORM_END)
        return trm_form_is_text(form->form);
    return strchr(form->begin, '\n') && !strchr(form->begin, '\r');
}

/* Returns what a file that begins like this has, and the source does not read; or NULL. */
static const char *find_unread(const trm_record_reader *self, const void *head, size_t len)
{
    uint64_t reading = reading_of(self);
    if (!(reading & TRM_READ_UTF16) && trm_text_encoding(head, len) != TRM_ENCODING_BYTES)
        return "UTF-16";
    if (reading & TRM_READ_MARKS)
        return NULL;
    if (trm_text_mark_bytes(head, len))
        return "a byte order mark";
    return trm_text_has_cr_lines(head, len) ? "CR as its only line end" : NULL;
}

static const char *remedy_for(const trm_record_reader *self, const char *unread)
{
    bool has_crs = strncmp(unread, "CR", 2) == 0;
    if (self->source >= self->plan->sources_count || self->formats.spec->maps_by_command)
        return has_crs ? "convert it with mac2unix" : "convert it with dos2unix";
    bool has_several_lines = self->form->form != TRM_FORM_LINE && self->form->form != TRM_FORM_CSV;
    return has_several_lines ? "give the kernel's source .reading = TRM_READ_LF"
                             : "give the kernel's source .reading = TRM_READ_TEXT";
}

bool trm_record_reader_doubts_raw_text(const trm_record_reader *self)
{
    const uint64_t both = TRM_READ_UTF16 | TRM_READ_MARKS;
    if (!self->user || !self->rules[self->source].is_raw_text_doubted)
        return false;
    return (reading_of(self) & both) != both && has_line_ends(self->form);
}

void trm_record_reader_check_raw_text(trm_record_reader *self)
{
    size_t len = (size_t)(self->end - self->at);
    self->unread = find_unread(self, self->at, len < TRM_SNIFF_BYTES ? len : TRM_SNIFF_BYTES);
    if (self->unread)
        trm_warning(self->user,
                    "input '%s' has %s, but the job gets its bytes as they are: unless it expects that, %s "
                    "[raw-text]",
                    self->record.path, self->unread, remedy_for(self, self->unread));
}

void trm_record_reader_say_raw_text(const trm_record_reader *self, trm_err *err)
{
    if (self->unread && !self->record.offset)
        trm_err_wrap(err, "the file has %s (%s)", self->unread, remedy_for(self, self->unread));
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
