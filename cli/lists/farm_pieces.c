#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_pieces.h"

#include "cli/lists/header_doubts.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

/* grep, sed or awk with a pattern but no input, so that the value must be the file. */
#define LACKS_FILE                                                                                           \
    "^ *((z|bz|xz|zstd)?[ef]?grep( +-[^ rR]+)*|sed( +-[^ ]+)*|[gm]?awk( +-[^ ]+)*) +('[^']*'|\"[^\"]*\")( "  \
    "+-[^ rR]+)* *$"

typedef trm_farm_piece piece;

typedef struct finder {
    trm_farm_pieces *out;
    const trm_farm_values *values;
    const char *command;
    bool one_list;   /* without columns, so that {} would serve for {1} */
    bool old_braces; /* as in trm_farm_options */
    bool lacks_file;
    bool has_whole;  /* {} or one of its forms */
    bool only_whole; /* and no number that must be a placeholder */
} finder;

/* Reads what may follow a column: "}", ".}", "/}", "//}" or "/.}". Returns its length, or 0. */
static size_t read_kind(const char *at, piece *out)
{
    static const char *const endings[] = {"}", ".}", "/}", "//}", "/.}"};
    for (unsigned kind = 0; kind < sizeof endings / sizeof endings[0]; kind++)
        if (strncmp(at, endings[kind], strlen(endings[kind])) == 0) {
            out->kind = (trm_mark_kind)kind;
            return strlen(endings[kind]);
        }
    return 0;
}

/* Returns the length of the {name} at `at`, or 0. The case of a single letter counts, as in {T} and {t}. */
static size_t read_name(const trm_farm_row *names, const char *at, typeof(strncmp) compare, piece *out)
{
    for (size_t i = 0; i < names->count; i++) {
        trm_span name = names->at[i];
        bool is_same = name.len > 1 ? compare(at + 1, name.at, name.len) == 0 : name.len && at[1] == *name.at;
        size_t rest = is_same ? read_kind(at + 1 + name.len, out) : 0;
        out->column = (long)i + 1;
        if (rest)
            return 1 + name.len + rest;
    }
    return 0;
}

/* Returns the length of the placeholder at `at`, or 0. */
static size_t read_mark(const trm_farm_values *values, const char *at, piece *out)
{
    size_t longest = 0;
    out->column = 0;
    for (unsigned kind = 0; kind < TRM_MARK_KINDS; kind++) {
        size_t len = strlen(values->options->mark[kind]);
        if (len > longest && strncmp(at, values->options->mark[kind], len) == 0) {
            longest = len;
            out->kind = (trm_mark_kind)kind;
        }
    }
    if (longest || *at != '{')
        return longest;
    size_t named = read_name(&values->names, at, strncmp, out);
    if (!named)
        named = read_name(&values->names, at, strncasecmp, out);
    if (named)
        return named;
    const char *digits = at + 1 + (at[1] == '-');
    size_t len = strspn(digits, "0123456789"),
           rest = len && len < 7 && *digits != '0' ? read_kind(digits + len, out) : 0;
    out->column = strtol(at + 1, NULL, 10);
    return rest ? (size_t)(digits + len - at) + rest : 0;
}

/* Returns the length of what looks like {name}, or 0. */
static size_t name_length(const char *at)
{
    size_t len = *at == '{' && isalpha((unsigned char)at[1]) ? 1 + strspn(at + 1, SHELL_NAME) : 0;
    size_t rest = len ? read_kind(at + len, &(piece){.column = 0}) : 0;
    return rest ? len + rest : 0;
}

static bool lacks_file(const char *command)
{
    regex_t pattern;
    if (!strstr(command, "{1}") || strstr(command, "BEGIN") ||
        regcomp(&pattern, LACKS_FILE, REG_EXTENDED | REG_NOSUB))
        return false;
    bool lacks = regexec(&pattern, command, 0, NULL, 0) == 0;
    regfree(&pattern);
    return lacks;
}

static bool is_whole(const piece *at)
{
    return at->is_mark && !at->column && at->kind != TRM_MARK_SLOT && at->kind != TRM_MARK_NUMBER;
}

static unsigned char byte_before(const finder *self, const char *at)
{
    return at > self->command ? (unsigned char)at[-1] : ' ';
}

/* HEAD@{1}, but not user@{1}. */
static bool is_revision(const finder *self, const char *at)
{
    return byte_before(self, at) == '@' && (strstr(self->command, "git ") || strstr(self->command, "HEAD@") ||
                                            strstr(self->command, "stash@"));
}

/* "{0}-{1}": no quote lies between them. */
static bool is_in_format(const finder *self, const char *at)
{
    while (at > self->command && !strchr("'\"", at[-1]))
        at--;
    const char *zero = memmem(at, strcspn(at, "'\""), "{0", 2);
    return zero && strspn(zero + 2, "}:!") && byte_before(self, zero) != '$';
}

/* With one plain list: whether this {1} is a program's own. */
static bool is_own_syntax(const finder *self, const piece *found)
{
    unsigned char before = byte_before(self, found->text.at);
    if (found->quotes == SHELL_BARE)
        return self->only_whole && is_revision(self, found->text.at) && found->kind == TRM_MARK_VALUE;
    if (self->only_whole || strchr("])", before))
        return true;
    return found->kind == TRM_MARK_VALUE && (self->lacks_file || is_in_format(self, found->text.at));
}

/* Decides whether text with the form of a placeholder is one. */
static bool is_mark(const finder *self, const piece *found)
{
    trm_span text = found->text;
    if (self->old_braces)
        return !found->column && strncmp(text.at, "{%}", 3) != 0;
    if (!found->column)
        return true;
    if (!trm_farm_values_have_column(self->values, (uint64_t)labs(found->column)))
        return false;
    if (!self->one_list)
        return true;
    if (is_own_syntax(self, found)) {
        snprintf(self->out->warning, sizeof self->out->warning,
                 "%.*s may be the value or text here: write {} for the value, or put an empty pair of quotes "
                 "after the opening brace for text",
                 (int)text.len, text.at);
        return false;
    }
    return true;
}

static trm_status check_perl(const finder *self, const piece *found, trm_err *err)
{
    const char *at = found->text.at;
    if (self->old_braces || at[1 + strspn(at + 1, "-0123456789")] != '=' || !strstr(at, "=}"))
        return TRM_OK;
    if (found->quotes == SHELL_BARE || !self->one_list)
        return trm_err_set(err, TRM_EUSAGE,
                           "{= =} is not supported: compute the text in the command, with $(…)");
    snprintf(self->out->warning, sizeof self->out->warning,
             "{= =} is not supported: compute the text with $(…), or put an empty pair of quotes after the "
             "opening brace if it is text");
    return TRM_OK;
}

static bool has_program_with_braces(const char *command)
{
    static const char *const programs[] = {"awk ", "jq ", "sed ", "perl ", "python", "Rscript ", "julia "};
    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++)
        if (strstr(command, programs[i]))
            return true;
    return false;
}

/* In quotes, {name} may be awk's or jq's. */
static trm_status check_name(const finder *self, const piece *found, trm_err *err)
{
    const trm_farm_row *names = &self->values->names;
    int len = (int)name_length(found->text.at);
    char columns[TRM_HEADER_TEXT_BYTES];
    if (!names->count) {
        if (len && self->values->options->csv && found->quotes == SHELL_BARE)
            snprintf(self->out->warning, sizeof self->out->warning,
                     "%.*s names no column: give `--header :` if the first row has the names", len,
                     found->text.at);
        return TRM_OK;
    }
    if (len && found->quotes == SHELL_BARE)
        return trm_err_set(err, TRM_EUSAGE,
                           "the header has no column for %.*s: it has %s. Check the name and --colsep", len,
                           found->text.at, trm_header_list(names, columns));
    if (self->out->warning[0] || byte_before(self, found->text.at) == '$')
        return TRM_OK;
    if (!len || has_program_with_braces(self->command))
        len = (int)trm_header_lookalike(names, found->text.at);
    if (len)
        snprintf(self->out->warning, sizeof self->out->warning,
                 "the header has no column for %.*s: check the name and --colsep, or put an empty pair of "
                 "quotes after the opening brace if it is text",
                 len, found->text.at);
    return TRM_OK;
}

static void check_repeated_name(const finder *self, const piece *mark)
{
    size_t other = trm_header_repeated(&self->values->names, mark->column, mark->text);
    if (other && !self->out->warning[0])
        snprintf(self->out->warning, sizeof self->out->warning,
                 "%.*s names columns %ld and %zu: rename one of them", (int)mark->text.len, mark->text.at,
                 mark->column, other);
}

static trm_status check_piece(const finder *self, const piece *found, trm_err *err)
{
    if (found->is_mark && found->quotes == SHELL_VERBATIM)
        return trm_err_set(err, TRM_EUSAGE, "a placeholder cannot be replaced within <<'WORD': write <<WORD");
    if (*found->text.at != '{')
        return TRM_OK;
    trm_status status = check_perl(self, found, err);
    if (status != TRM_OK)
        return status;
    if (!found->is_mark)
        return check_name(self, found, err);
    check_repeated_name(self, found);
    return TRM_OK;
}

static piece begin_piece(const shell_reader *shell, const char *at)
{
    piece made = {.text = {at, 0},
                  .quotes = shell->open[shell->depth],
                  .depth = shell->depth,
                  .here_word = shell->word};
    made.separates =
        made.quotes == SHELL_BARE && (strchr(SHELL_BETWEEN, *at) || *at == shell->closer[shell->depth]);
    for (unsigned i = 0; i <= shell->depth; i++)
        made.read_twice |= shell->open[i] == SHELL_HERE || shell->closer[i] == '`';
    return made;
}

static void add_piece(trm_farm_pieces *self, const piece *found)
{
    if (self->count) {
        piece *last = &self->at[self->count - 1];
        if (!found->is_mark && !last->is_mark && found->depth == last->depth &&
            found->separates == last->separates) {
            last->text.len += found->text.len;
            return;
        }
    }
    self->at[self->count++] = *found;
}

/* A number beyond the columns is a mistake where columns are in use, unless it may be a repeat count in a
 * quoted regular expression. */
static trm_status cut(const finder *self, trm_err *err)
{
    shell_reader shell = {.text = self->command, .extended = true};
    trm_span beyond = {NULL, 0};
    bool numbered = !self->one_list;
    *self->out = (trm_farm_pieces){.at = self->out->at, .plain = true};
    for (const char *at = self->command; *at;) {
        piece found = begin_piece(&shell, at);
        found.text.len = read_mark(self->values, at, &found);
        found.is_mark = found.text.len && is_mark(self, &found);
        bool may_count = found.quotes != SHELL_BARE &&
                         (isalnum(byte_before(self, at)) || strchr("]).", byte_before(self, at)));
        if (found.text.len && !found.is_mark && !may_count && labs(found.column) > self->one_list)
            beyond = found.text;
        numbered |= found.is_mark && found.column;
        trm_status status = check_piece(self, &found, err);
        if (status != TRM_OK)
            return status;
        if (found.is_mark) {
            found.separates = false;
            self->out->plain &= found.kind != TRM_MARK_SLOT;
        } else {
            found.text.len = (size_t)(shell_step(&shell, at) - at);
            self->out->plain &= !strchr(SHELL_SPECIAL, *at);
        }
        add_piece(self->out, &found);
        at += found.text.len;
    }
    if (beyond.at && numbered)
        return trm_err_set(err, TRM_EUSAGE, "there is no column for %.*s: %s", (int)beyond.len, beyond.at,
                           self->values->options->colsep || self->values->options->csv
                               ? "check that --colsep is the list's separator"
                               : "add a list, or split the values with --colsep");
    return TRM_OK;
}

static bool is_in_word(const piece *other, const piece *mark)
{
    return other->depth > mark->depth || (other->depth == mark->depth && !other->separates);
}

/* In quotes, the values make one word together. */
static void find_repeated_words(trm_farm_pieces *self)
{
    for (size_t i = 0; i < self->count; i++) {
        const piece *mark = &self->at[i];
        if (!is_whole(mark) || mark->quotes != SHELL_BARE)
            continue;
        size_t begin = i, end = i + 1;
        while (begin > 0 && is_in_word(&self->at[begin - 1], mark))
            begin--;
        while (end < self->count && is_in_word(&self->at[end], mark))
            end++;
        self->at[begin].repeated = end - begin;
    }
}

trm_status trm_farm_pieces_find(trm_farm_pieces *self, const trm_farm_values *values, trm_err *err)
{
    const trm_farm_options *options = values->options;
    finder with = {.out = self,
                   .values = values,
                   .command = options->command,
                   .one_list = !trm_farm_options_have_columns(options),
                   .old_braces = options->old_braces,
                   .lacks_file = lacks_file(options->command),
                   .only_whole = true};
    *self = (trm_farm_pieces){.at = calloc(strlen(options->command) + 2, sizeof *self->at)};
    if (!self->at)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the command");
    trm_status status = cut(&with, err);
    for (size_t i = 0; i < self->count; i++) {
        with.has_whole |= is_whole(&self->at[i]);
        with.only_whole &= !(self->at[i].is_mark && self->at[i].column);
    }
    with.only_whole &= with.has_whole;
    if (!with.only_whole)
        status = cut(&with, err);
    if (options->per_command != UINT32_MAX)
        find_repeated_words(self);
    bool marked = false;
    for (size_t i = 0; i < self->count; i++)
        marked |= self->at[i].is_mark;
    if (!marked && self->count && options->per_command) {
        self->at[self->count++] = (piece){.text = {" ", 1}};
        self->at[self->count++] = (piece){.is_mark = true};
    }
    return status;
}
