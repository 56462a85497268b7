/* Selects the part of a line that a job looks at. Shared by the examples that use fields; copy it with
 * them. */
#ifndef TRM_KERNELS_FIELDS_H
#define TRM_KERNELS_FIELDS_H

#include <trireme.h>

#include <string.h>

TRM_PARAM(const char *, separator, "",
          "field separator; a space matches any run of blanks; default: tab, or comma with --records csv");

static char between;
static bool quotes; /* CSV input: fields may be quoted */

/* Use this as a job's `configure`. */
static const char *check_separator(trm_job *job)
{
    quotes = job->in[0].input == TRM_CSV;
    between = *separator ? *separator : quotes ? ',' : '\t';
    if (strcmp(separator, "\\t") == 0) /* a literal backslash and t */
        between = '\t';
    else if (strlen(separator) > 1)
        return "the separator must be one character";
    return NULL;
}

/* Header function for an output of unchanged lines: with --header it repeats the input's column names. */
static inline const char *same_header(trm_task *task)
{
    return trm_header(task, 0);
}

/* Returns field `number` (from 1) of a line and sets its length, or returns NULL if the line has fewer
 * fields. A CSV field includes its quotes; read_field removes them. */
static char *find_field(const trm_record *line, uint64_t number, size_t *len)
{
    bool blanks = between == ' ';
    char *at = line->data, *begin, *end = at + line->len;
    end -= quotes && at < end && end[-1] == '\r'; /* CSV rows may end with CRLF */
    for (;; at++) {
        while (blanks && at < end && (*at == ' ' || *at == '\t'))
            at++;
        begin = at;
        while (quotes && at < end && *at == '"') { /* skip past the next quote, closing or doubled */
            char *next = memchr(at + 1, '"', (size_t)(end - at) - 1);
            at = next ? next + 1 : end;
        }
        while (at < end && *at != between && !(blanks && *at == '\t'))
            at++;
        *len = (size_t)(at - begin);
        if (--number == 0)
            return begin;
        if (at == end)
            return NULL;
    }
}

/* Returns a field's text without CSV quoting, valid until the next call. */
static const char *read_field(const char *field, size_t *len)
{
    static char plain[TRM_KEY_BYTES_MAX + 2]; /* a longer field is too long for a key anyway */
    size_t plain_len = 0;
    if (!quotes || !*len || *field != '"')
        return field;
    for (const char *at = field + 1, *end = field + *len; at < end && plain_len < sizeof plain - 1; at++) {
        at += *at == '"'; /* skip the closing quote, or the first of a pair */
        if (at < end)
            plain[plain_len++] = *at;
    }
    plain[plain_len] = '\0';
    *len = plain_len;
    return plain;
}

#endif
