/* grep: selects the lines that match a POSIX extended regular expression, in input order. The job has no
 * reduce, so the map writes the output.
 *
 * Pattern and lines are UTF-8, whatever the locale is: all hosts of a job must find the same lines.
 */
#include "grep_filter.h"

#include <trireme.h>

#include <inttypes.h>
#include <locale.h>
#include <regex.h>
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

static regex_t compiled;
static grep_filter filter;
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
    (void)job;
    bool multibyte = wants_characters(pattern) && take_utf8();
    if (!multibyte && !is_ascii(pattern))
        return "this host has no locale for the pattern: install C.UTF-8 or en_US.UTF-8";
    int error = regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB | (ignore_case ? REG_ICASE : 0));
    size_t len = (size_t)snprintf(why, sizeof why, "the pattern is wrong: ");
    if (error)
        regerror(error, &compiled, why + len, sizeof why - len);
    else
        grep_filter_init(&filter, pattern, ignore_case, multibyte);
    return error ? why : NULL;
}

/* Uses REG_STARTEND because the line may contain zero bytes. */
static bool matches(const trm_record *line)
{
    regmatch_t range = {.rm_so = 0, .rm_eo = (regoff_t)line->len};
    bool found = grep_filter_passes(&filter, line->data, line->len) &&
                 (filter.exact || regexec(&compiled, line->data, 1, &range, REG_STARTEND) == 0);
    return found != invert;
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

static bool is_table; /* CSV or --header: rows get the columns of the first file */

static int map(trm_task *task, const trm_record *line)
{
    trm_record arranged;
    if (is_table) {
        const trm_parsed *row = trm_fields(task, line);
        arranged = (trm_record){
            .data = (char *)row->line, .len = row->len, .path = line->path, .offset = line->offset};
        line = &arranged;
    }
    counts[LINES]++;
    if (!matches(line))
        return 0;
    counts[MATCHES]++;
    if (count)
        return 0;
    if (path || offset)
        return write_with_place(task, line);
    trm_emit_record(task, line->data, line->len);
    return 0;
}

static int setup(trm_task *task)
{
    counts[LINES] = counts[MATCHES] = 0;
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
