/* grep: selects the lines that match a POSIX extended regular expression, in input order. The job has no
 * reduce, so the map writes the output.
 *
 * Pattern and lines are UTF-8, whatever the locale is: all hosts of a job must find the same lines.
 */
#include "grep_search.h"

#include <trireme_private.h>

#include <inttypes.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINES, MATCHES };

TRM_PARAM(const char *, pattern, NULL, "a POSIX extended regular expression, in UTF-8");
TRM_PARAM(bool, ignore_case, false, "match letters in either case");
TRM_PARAM(bool, invert, false, "select the lines that do not match");
TRM_PARAM(bool, path, false, "write the file's path before each line");
TRM_PARAM(bool, offset, false, "write each line's byte offset");
TRM_PARAM(bool, count, false, "write no lines, only count them");

static grep_search search;
static bool reads_lines;
static bool ignores_cr;    /* at the end of a line, where $ would not match before it */
static uint64_t counts[2]; /* this task's totals: trm_add costs more than ruling a line out */

static char *text; /* a line with its prefix; grows */
static size_t text_room;

/* Invalid UTF-8 bytes match nothing but are otherwise harmless. */
static bool take_utf8(void)
{
    return setlocale(LC_CTYPE, "C.UTF-8") || setlocale(LC_CTYPE, "en_US.UTF-8");
}

/* Whether the pattern needs multibyte support. Most do not, and regexec is up to three times as fast without
 * it. */
static bool wants_characters(const char *at)
{
    for (; *at; at++) {
        bool one = *at == '.' && at[1] != '*'; /* .* matches the same, by bytes or by characters */
        bool set = *at == '[' && at[1] && strchr("^:.=", at[1]);
        bool escape = *at == '\\' && (at[1] >= 'A' || at[1] == '<' || at[1] == '>'); /* \w and the like */
        if (one || set || escape || (unsigned char)*at >= 0x80)
            return true;
        at += *at == '\\' && at[1];
    }
    return false;
}

static bool is_ascii(const char *at)
{
    while (*at && (unsigned char)*at < 0x80)
        at++;
    return !*at;
}

static const char *configure(trm_job *job)
{
    static char why[256];
    const trm_source *in = &job->in[0];
    reads_lines = in->input == TRM_LINE && !in->lines && !in->bytes && !in->begin && !in->end;
    ignores_cr = !in->bytes && strchr(pattern, '$') && !strchr(pattern, '\r');
    if (!path && !offset)
        trm_add_traits(TRM_TRAIT_NULLS);
    bool multibyte = wants_characters(pattern) && take_utf8();
    if (!multibyte && !is_ascii(pattern))
        return "this host has no locale for the pattern: install C.UTF-8 or en_US.UTF-8";
    int error = grep_search_init(&search, pattern, ignore_case, multibyte);
    size_t len = (size_t)snprintf(why, sizeof why, "the pattern is wrong: ");
    if (error)
        regerror(error, &search.compiled, why + len, sizeof why - len);
    return error ? why : NULL;
}

static bool make_room(size_t need)
{
    if (need <= text_room)
        return true;
    char *more = realloc(text, need * 2);
    if (!more)
        return false;
    text = more;
    text_room = need * 2;
    return true;
}

/* PATH:OFFSET:LINE, as grep -H -b writes it. */
static int write_with_place(trm_task *task, const trm_record *line)
{
    size_t len = 0;
    if (!make_room(strlen(line->path) + 32 + line->len)) {
        fprintf(stderr, "no memory for a line of %zu bytes\n", line->len);
        return -1;
    }
    if (path)
        len += (size_t)sprintf(text, "%s:", line->path);
    if (offset)
        len += (size_t)sprintf(text + len, "%" PRIu64 ":", line->offset);
    memcpy(text + len, line->data, line->len);
    trm_emit_record(task, text, len + line->len);
    return 0;
}

static int write_line(trm_task *task, const trm_record *line)
{
    if (path || offset)
        return write_with_place(task, line);
    trm_emit_record(task, line->data, line->len);
    return 0;
}

static int write_from_block(trm_task *task, const trm_record *block, trm_string line)
{
    size_t at = (size_t)(line.data - block->data);
    return write_line(task, &(trm_record){.data = block->data + at,
                                          .len = line.len,
                                          .path = block->path,
                                          .offset = block->offset + at});
}

static int write_between(trm_task *task, const trm_record *block, const char *at, const char *end)
{
    for (const char *newline; at < end; at = newline + 1) {
        newline = memchr(at, '\n', (size_t)(end - at));
        if (write_from_block(task, block, (trm_string){at, (size_t)(newline - at)}))
            return -1;
    }
    return 0;
}

static int search_block(trm_task *task, const trm_record *block, size_t lines)
{
    const char *rest = block->data; /* after the last match */
    size_t found = 0;
    grep_search_begin(&search, block->data, block->len);
    for (trm_string line; grep_search_next(&search, &line); found++) {
        if (count)
            continue;
        if (invert ? write_between(task, block, rest, line.data) : write_from_block(task, block, line))
            return -1;
        rest = line.data + line.len + 1;
    }
    counts[LINES] += lines;
    counts[MATCHES] += invert ? lines - found : found;
    if (invert && !count)
        return write_between(task, block, rest, block->data + block->len);
    return 0;
}

/* With TRM_TRAIT_NULLS, the reader gives this for an empty text, which Parquet tells from a null. It equals
 * TRM_EMPTY_MARK of workers/input, which no kernel may include. */
static const char empty_mark[] = "\x01\xfe\xc0\xf8\xc1\xf5\xfd\xf9\xc0\xfb\xf6\xfc";
static bool has_marks;

/* Returns the row as text would have it, or no data without memory. */
static trm_string without_marks(const trm_record *row)
{
    const size_t mark_len = sizeof empty_mark - 1;
    size_t len = 0;
    if (!make_room(row->len + 1 + TRM_PAD_BYTES))
        return (trm_string){};
    for (size_t at = 0; at < row->len;) {
        if (row->len - at >= mark_len && memcmp(row->data + at, empty_mark, mark_len) == 0)
            at += mark_len;
        else
            text[len++] = row->data[at++];
    }
    text[len] = 0;
    return (trm_string){text, len};
}

static bool matches(trm_string line)
{
    if (!ignores_cr || !line.len || line.data[line.len - 1] != '\r')
        return grep_search_record(&search, line.data, line.len);
    char *cr = (char *)line.data + line.len - 1;
    *cr = 0;
    bool is_found = grep_search_record(&search, line.data, line.len - 1);
    *cr = '\r';
    return is_found;
}

static int search_record(trm_task *task, const trm_record *line)
{
    trm_string searched = {line->data, line->len};
    if (has_marks && memchr(line->data, empty_mark[0], line->len))
        searched = without_marks(line);
    if (!searched.data) {
        fprintf(stderr, "no memory for a row of %zu bytes\n", line->len);
        return -1;
    }
    counts[LINES]++;
    if (matches(searched) == invert)
        return 0;
    counts[MATCHES]++;
    return count ? 0 : write_line(task, line);
}

static int search_each_line(trm_task *task, const trm_record *block)
{
    for (char *at = block->data, *end = at + block->len, *newline; at < end; at = newline + 1) {
        newline = memchr(at, '\n', (size_t)(end - at));
        trm_record line = {.data = at,
                           .len = (size_t)(newline - at),
                           .path = block->path,
                           .offset = block->offset + (size_t)(at - block->data)};
        *newline = 0;
        int failed = search_record(task, &line);
        *newline = '\n';
        if (failed)
            return -1;
    }
    return 0;
}

static bool is_table; /* CSV or --header: rows get the columns of the first file */

static int map(trm_task *task, const trm_record *line)
{
    if (is_table) {
        const trm_parsed *row = trm_fields(task, line);
        return search_record(task, &(trm_record){.data = (char *)row->line,
                                                 .len = row->len,
                                                 .path = line->path,
                                                 .offset = line->offset});
    }
    if (search_record(task, line))
        return -1;
    trm_record block;
    size_t lines = trm_take_lines(task, &block, GREP_BLOCK_BYTES_MAX);
    if (lines && ignores_cr && memchr(block.data, '\r', block.len))
        return search_each_line(task, &block);
    return lines ? search_block(task, &block, lines) : 0;
}

/* These are valid, but mean something else in other tools. */
static void warn_of_pattern(trm_task *task)
{
    const char *bracket = strchr(pattern, '[');
    if (strchr(pattern, '\n') && reads_lines)
        trm_warning(
            task,
            "the pattern has a newline, which no line contains: put | between alternatives [pattern-syntax]");
    for (const char *at = pattern; *at; at++) {
        if (*at == '\\' && at[1] && strchr("dDtnr", *++at))
            trm_warning(task,
                        "\\%c means nothing special in a POSIX pattern: use a class such as [0-9] or "
                        "[[:space:]] [pattern-syntax]",
                        *at);
        else if (at == bracket && at[1] == ':' && at[2] != ']' && at[strcspn(at, "]") - 1] == ':')
            trm_warning(task, "the pattern has a list of letters that looks like a class: write one as "
                              "[[:digit:]] [pattern-syntax]");
    }
}

static int setup(trm_task *task)
{
    counts[LINES] = counts[MATCHES] = 0;
    if (task->index == 0)
        warn_of_pattern(task);
    has_marks = trm_private_has_types(task);
    const trm_parsed *columns = trm_columns(task, 0);
    is_table =
        columns->is_table && (columns->width > 1 || columns->separator != '\t'); /* else it is a text */
    return 0;
}

static const char *header(trm_task *task)
{
    return count || path || offset ? NULL : trm_columns(task, 0)->line;
}

static int cleanup(trm_task *task)
{
    trm_add(task, LINES, (double)counts[LINES]);
    trm_add(task, MATCHES, (double)counts[MATCHES]);
    return 0;
}

TRM_JOB(grep, .help = "writes the lines that match a regular expression",
        .in = {{.map = map, .fields = "", .reading = TRM_READ_UTF16}}, .key = "",
        .out = {{.format = TRM_RECORDS, .header = header}}, .configure = configure, .setup = setup,
        .cleanup = cleanup, .totals = {[LINES] = "lines", [MATCHES] = "matches"});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS);
