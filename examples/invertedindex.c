/* invertedindex: for each word the documents that it is in, in the order of the input. A document is a file;
 * a word is a longest run of letters and digits, in lower case.
 *
 * A key's values arrive in input order, so those of one document are adjacent and skipping repeats removes
 * all duplicates. The combiner does this early; the reduce joins the rest into one line. */
#include "letters.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DOCUMENTS };

TRM_PARAM(bool, names, false, "identify documents by file name only");
TRM_PARAM(const char *, separator, " ", "the text between two documents");

static int map(trm_task *task, const trm_record *line)
{
    const char *document = line->path, *slash = strrchr(document, '/');
    if (names && slash)
        document = slash + 1;
    if (line->offset == 0)
        trm_add(task, DOCUMENTS, 1);
    if (blank_other_characters(task, line->data, line->len, true))
        return -1;
    size_t document_len = strlen(document);
    for (char *at = line->data, *end = at + line->len, *word; at < end; at++) {
        for (word = at; at < end && (!isascii(*at) || isalnum((unsigned char)*at)); at++)
            *at = (char)(*at >= 'A' && *at <= 'Z' ? *at + ('a' - 'A') : *at);
        if (at > word)
            trm_emit(task, word, (size_t)(at - word), document, document_len);
    }
    return 0;
}

/* Returns the next document that differs from `last`, and copies it to `last`. */
static const trm_record *next_document(trm_records *documents, char last[4096])
{
    const trm_record *next;
    while ((next = trm_next(documents)) && strcmp(next->data, last) == 0)
        continue;
    if (next)
        snprintf(last, 4096, "%s", next->data);
    return next;
}

static int combine(trm_task *task, const void *word, size_t word_len, trm_records *documents)
{
    char last[4096] = "";
    for (const trm_record *next; (next = next_document(documents, last));)
        trm_emit(task, word, word_len, next->data, next->len);
    return 0;
}

static int reduce(trm_task *task, const void *word, size_t word_len, trm_records *documents)
{
    static char *list; /* grows */
    static size_t room;
    char last[4096] = "";
    size_t len = 0, between = strlen(separator);
    for (const trm_record *next; (next = next_document(documents, last)); len += next->len) {
        if (len + between + next->len > room) {
            size_t wanted = 2 * (len + between + next->len);
            char *more = realloc(list, wanted);
            if (!more) {
                fprintf(stderr, "no memory for %zu bytes of documents\n", wanted);
                return -1;
            }
            list = more;
            room = wanted;
        }
        if (len) {
            memcpy(list + len, separator, between);
            len += between;
        }
        memcpy(list + len, next->data, next->len);
    }
    trm_emit(task, word, word_len, list, len);
    return 0;
}

TRM_JOB(invertedindex, .help = "lists the files that contain each word (a run of letters and digits)",
        .in = {{.map = map, .combine = combine, .reading = TRM_READ_UTF16}}, .reduce = reduce,
        .totals = {[DOCUMENTS] = "documents"});
