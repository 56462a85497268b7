/* Selects the part of a line that a job looks at. Shared by the examples that use fields; copy it with
 * them. */
#ifndef TRM_EXAMPLES_FIELDS_H
#define TRM_EXAMPLES_FIELDS_H

#include <trireme.h>

#include <string.h>

TRM_PARAM(const char *, separator, "",
          "field separator; a space matches any run of blanks; default: tab, or comma with --records csv");

static char between;
static bool quotes; /* rows of CSV: a field may stand in quotes */

/* A job's `configure`. */
static const char *check_separator(trm_job *job)
{
    quotes = job->in[0].input == TRM_CSV;
    between = *separator ? *separator : quotes ? ',' : '\t';
    if (strcmp(separator, "\\t") == 0) /* as it is typed */
        between = '\t';
    else if (strlen(separator) > 1)
        return "the separator must be one character";
    return NULL;
}

/* For an output of lines as they were read: with --header it has their names, too. */
static inline const char *same_header(trm_task *task)
{
    return trm_header(task, 0);
}

/* Field `number` of a line, from 1, and its length; NULL: the line has fewer. In CSV with its quotes:
 * read_field takes them off. */
static char *find_field(const trm_record *line, uint64_t number, size_t *len)
{
    bool blanks = between == ' ';
    char *at = line->data, *begin, *end = at + line->len;
    end -= quotes && at < end && end[-1] == '\r'; /* rows of CSV may end with two characters */
    for (;; at++) {
        while (blanks && at < end && (*at == ' ' || *at == '\t'))
            at++;
        begin = at;
        while (quotes && at < end && *at == '"') { /* behind the next one, which ends it, or is one of two */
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

/* What a field says, without the quotes of CSV. It lasts until the next call. */
static const char *read_field(const char *field, size_t *len)
{
    static char plain[TRM_KEY_BYTES_MAX + 2]; /* a longer one is too long for a key as well */
    size_t plain_len = 0;
    if (!quotes || !*len || *field != '"')
        return field;
    for (const char *at = field + 1, *end = field + *len; at < end && plain_len < sizeof plain - 1; at++) {
        at += *at == '"'; /* the last one, or the first of two */
        if (at < end)
            plain[plain_len++] = *at;
    }
    plain[plain_len] = '\0';
    *len = plain_len;
    return plain;
}

#endif
