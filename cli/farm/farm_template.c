#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_template.h"

#include "cli/farm/shell.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SPECIAL "\"'\\$`|&;<>()*?[]#~=!\n\t" /* a command without them needs no shell */
#define NAME "_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define HARMLESS "-+.,:/@%" NAME
#define SLOT "TRIREME_SLOT"

/* Text of the command, or a placeholder. */
typedef struct trm_farm_piece {
    trm_span text;
    bool is_mark;
    trm_mark_kind kind;
    long column; /* from 1, or from -1 at the end; 0: all */
    shell_quotes quotes;
} piece;

/* ---- Finding the placeholders ---------------------------------------------------------------------------
 */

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
    for (size_t i = 0; i < values->names.count; i++) {
        trm_span name = values->names.at[i];
        size_t rest =
            name.len && strncmp(at + 1, name.at, name.len) == 0 ? read_kind(at + 1 + name.len, out) : 0;
        out->column = (long)i + 1;
        if (rest)
            return 1 + name.len + rest;
    }
    const char *digits = at + 1 + (at[1] == '-');
    size_t len = strspn(digits, "0123456789"),
           rest = len && len < 7 && *digits != '0' ? read_kind(digits + len, out) : 0;
    out->column = strtol(at + 1, NULL, 10);
    return rest ? (size_t)(digits + len - at) + rest : 0;
}

/* Whether the command takes its value by {} or one of its forms, and never by number. */
static bool takes_whole(const trm_farm_template *self)
{
    bool whole = false;
    for (const piece *at = self->piece; at < self->piece + self->pieces; at++) {
        if (at->is_mark && at->column)
            return false;
        whole |= at->is_mark && at->kind != TRM_MARK_SLOT && at->kind != TRM_MARK_NUMBER;
    }
    return whole;
}

/* Whether the braces at `at` may be a program's own syntax, as in a{3} or "{1}".format(). With one value per
 * command {} serves, so {1} in quotes is text beside it, or after a bracket. */
static bool is_text(const trm_farm_template *self, const char *at, const piece *found, bool has_whole)
{
    const trm_farm_options *options = self->values->options;
    if (!trm_farm_values_have_column(self->values, (uint64_t)labs(found->column)))
        return true;
    return found->quotes != SHELL_BARE && !trm_farm_options_have_columns(options) &&
           (has_whole || strchr("])", at[-1]));
}

/* Returns the length of what looks like {name}, or 0. */
static size_t name_length(const char *at)
{
    size_t len = *at == '{' && isalpha((unsigned char)at[1]) ? 1 + strspn(at + 1, NAME) : 0;
    size_t rest = len ? read_kind(at + len, &(piece){.column = 0}) : 0;
    return rest ? len + rest : 0;
}

static trm_status check_braces(const trm_farm_template *self, const char *at, const piece *found,
                               trm_err *err)
{
    const trm_farm_row *names = &self->values->names;
    if (*at == '{' && at[1 + strspn(at + 1, "-0123456789")] == '=' && strstr(at, "=}"))
        return trm_err_set(err, TRM_EUSAGE,
                           "{= =} is not supported: compute the text in the command, with $(…)");
    if (found->is_mark && found->quotes == SHELL_VERBATIM)
        return trm_err_set(err, TRM_EUSAGE, "a placeholder cannot be replaced within <<'WORD': write <<WORD");
    if (!found->is_mark && found->quotes == SHELL_BARE && names->count && name_length(at))
        return trm_err_set(
            err, TRM_EUSAGE,
            "the header has no column for %.*s: it has %zu, and the first is '%.*s'. Check the "
            "name and --colsep",
            (int)name_length(at), at, names->count, (int)(names->at[0].len < 80 ? names->at[0].len : 80),
            names->at[0].at);
    return TRM_OK;
}

/* A number beyond the columns is a mistake where columns are in use, unless it may be a repeat count in a
 * quoted regular expression. */
static trm_status find_pieces(trm_farm_template *self, const char *command, bool has_whole, trm_err *err)
{
    shell_reader shell = {.text = command, .extended = self->shell};
    trm_span beyond = {NULL, 0};
    bool numbered = trm_farm_options_have_columns(self->values->options);
    self->plain = !self->shell;
    self->pieces = 0;
    for (const char *at = command, *next; *at; at = next) {
        piece found = {.quotes = shell.open[shell.depth]};
        size_t len = read_mark(self->values, at, &found);
        found.is_mark = len && !(found.column && is_text(self, at, &found, has_whole));
        if (len && !found.is_mark &&
            (found.quotes == SHELL_BARE || !(isalnum((unsigned char)at[-1]) || strchr("]).", at[-1]))))
            beyond = (trm_span){at, len};
        numbered |= found.is_mark && found.column;
        trm_status status = check_braces(self, at, &found, err);
        if (status != TRM_OK)
            return status;
        next = found.is_mark ? at + len : shell_step(&shell, at);
        found.text = (trm_span){at, (size_t)(next - at)};
        self->plain &= found.is_mark ? found.kind != TRM_MARK_SLOT : !strchr(SPECIAL, *at);
        if (!found.is_mark && self->pieces && !self->piece[self->pieces - 1].is_mark)
            self->piece[self->pieces - 1].text.len += found.text.len;
        else
            self->piece[self->pieces++] = found;
    }
    if (beyond.at && numbered)
        return trm_err_set(err, TRM_EUSAGE, "there is no column for %.*s: %s", (int)beyond.len, beyond.at,
                           self->values->options->colsep ? "check that --colsep is the list's separator"
                                                         : "add a list, or split the values with --colsep");
    return TRM_OK;
}

/* Only bash can run a function that bash has exported. */
static bool uses_function(const char *command)
{
    for (char **at = environ; at && *at; at++) {
        const char *name = strncmp(*at, "BASH_FUNC_", 10) == 0 ? *at + 10 : "";
        size_t len = strcspn(name, "%(=");
        if (len && strncmp(command, name, len) == 0 && strchr(SHELL_BETWEEN, command[len]))
            return true;
    }
    return false;
}

trm_status trm_farm_template_init(trm_farm_template *self, const trm_farm_values *values, trm_err *err)
{
    const trm_farm_options *options = values->options;
    *self = (trm_farm_template){.values = values, .shell = options->shell};
    if (!self->shell && uses_function(options->command))
        self->shell = "/bin/bash";
    self->piece = calloc(strlen(options->command) + 2, sizeof *self->piece);
    if (!self->piece)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the command");
    trm_status status = find_pieces(self, options->command, true, err);
    bool marked = false;
    if (!takes_whole(self))
        status = find_pieces(self, options->command, false, err);
    for (size_t i = 0; i < self->pieces; i++)
        marked |= self->piece[i].is_mark;
    if (!marked && self->pieces && options->per_command) {
        self->piece[self->pieces++] = (piece){.text = {" ", 1}};
        self->piece[self->pieces++] = (piece){.is_mark = true};
    }
    return status;
}

void trm_farm_template_close(trm_farm_template *self)
{
    trm_writer *writers[] = {&self->text, &self->words, &self->script, &self->arguments, &self->rest};
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        trm_writer_close(writers[i]);
    free(self->piece);
    free(self->row.at);
}

/* ---- One command ----------------------------------------------------------------------------------------
 */

static void put(trm_writer *out, const char *text)
{
    trm_put_bytes(out, text, strlen(text));
}

static void put_word(trm_writer *out, const char *text)
{
    trm_put_bytes(out, text, strlen(text) + 1);
}

static trm_span part_of(trm_span value, trm_mark_kind kind)
{
    const char *end = value.at + value.len, *slash = memrchr(value.at, '/', value.len);
    const char *base = slash ? slash + 1 : value.at, *dot = memrchr(base, '.', (size_t)(end - base));
    if (kind == TRM_MARK_DIR)
        return slash ? (trm_span){value.at, slash > value.at ? (size_t)(slash - value.at) : 1}
                     : (trm_span){".", 1};
    const char *from = kind == TRM_MARK_BASE || kind == TRM_MARK_BASE_STEM ? base : value.at;
    bool cuts = (kind == TRM_MARK_STEM || kind == TRM_MARK_BASE_STEM) && dot && dot > base;
    return (trm_span){from, (size_t)((cuts ? dot : end) - from)};
}

static bool is_harmless(trm_span value)
{
    for (size_t i = 0; i < value.len; i++)
        if (!strchr(HARMLESS, value.at[i]))
            return false;
    return true;
}

static void put_quoted(trm_writer *out, trm_span value, shell_quotes quotes)
{
    const char *around = quotes == SHELL_BARE ? "" : quotes == SHELL_DOUBLE ? "\"" : "'";
    if (quotes > SHELL_DOUBLE || (is_harmless(value) && (value.len || quotes != SHELL_BARE))) {
        trm_put_bytes(out, value.at, value.len);
        return;
    }
    put(out, around);
    put(out, "'");
    for (size_t i = 0; i < value.len; i++)
        value.at[i] == '\'' ? put(out, "'\\''") : trm_put_u8(out, (uint8_t)value.at[i]);
    put(out, quotes == SHELL_ESCAPED ? "'$" : "'");
    put(out, around);
}

/* The state of one expansion. */
typedef struct expansion {
    trm_farm_template *of;
    bool quoted;
    size_t arguments; /* of the script */
    size_t words;     /* of a plain command, so far ended */
    bool in_word;
    trm_span runnable; /* a value that the shell might run */
} expansion;

static void end_word(expansion *self)
{
    if (self->in_word)
        trm_put_u8(&self->of->words, 0);
    self->words += self->in_word;
    self->in_word = false;
}

static void add_text(expansion *self, trm_span text)
{
    trm_put_bytes(&self->of->text, text.at, text.len);
    if (!self->of->plain)
        trm_put_bytes(&self->of->script, text.at, text.len);
    for (size_t i = 0; i < text.len && self->of->plain; i++) {
        if (text.at[i] == ' ') {
            end_word(self);
            continue;
        }
        trm_put_u8(&self->of->words, (uint8_t)text.at[i]);
        self->in_word = true;
    }
}

static void add_variable(expansion *self, const char *name, shell_quotes quotes)
{
    static const char *const around[][2] = {
        [SHELL_BARE] = {"\"${", "}\""},          [SHELL_SINGLE] = {"'\"${", "}\"'"},
        [SHELL_ESCAPED] = {"'\"${", "}\"$'"},    [SHELL_DOUBLE] = {"${", "}"},
        [SHELL_SUM] = {"${", ":?is no number}"}, [SHELL_HERE] = {"${", "}"}};
    put(&self->of->script, around[quotes][0]);
    put(&self->of->script, name);
    put(&self->of->script, around[quotes][1]);
}

/* Wherever bash expects a number, as in [[ "$x" -eq 1 ]] or ${s:x}, it expands a subscript in the variable's
 * value, and so runs a[$(…)]. Quotes do not prevent that. */
static bool has_active_subscript(trm_span value)
{
    bool open = false, expands = false;
    for (size_t i = 1; i < value.len; i++) {
        if (expands && value.at[i] == ']')
            return true;
        expands |= open && (value.at[i] == '$' || value.at[i] == '`');
        open |= value.at[i] == '[' && strchr(NAME, value.at[i - 1]);
    }
    return false;
}

static void add_value(expansion *self, trm_span value, shell_quotes quotes)
{
    trm_farm_template *of = self->of;
    char name[32];
    put_quoted(&of->text, value, self->quoted ? quotes : SHELL_HERE);
    if (of->plain) {
        trm_put_bytes(&of->words, value.at, value.len);
        self->in_word = true;
        return;
    }
    if (of->shell && has_active_subscript(value))
        self->runnable = value;
    snprintf(name, sizeof name, "_trm%zu", ++self->arguments);
    add_variable(self, name, quotes);
    if (quotes != SHELL_SUM || is_harmless(value)) /* in $((…)) bash would run a[$(…)] */
        trm_put_bytes(&of->arguments, value.at, value.len);
    trm_put_u8(&of->arguments, 0);
}

static void add_mark(expansion *self, const piece *mark, uint64_t number)
{
    const trm_farm_row *row = &self->of->row;
    char digits[24];
    if (mark->kind == TRM_MARK_SLOT) {
        put(&self->of->text, mark->quotes == SHELL_SINGLE && self->quoted ? "'${" SLOT "}'" : "${" SLOT "}");
        add_variable(self, SLOT, mark->quotes);
    } else if (mark->kind == TRM_MARK_NUMBER) {
        add_value(self, (trm_span){digits, (size_t)sprintf(digits, "%" PRIu64, number + 1)}, mark->quotes);
    } else if (mark->column) { /* a column that this row lacks is nothing */
        size_t at = (size_t)(mark->column > 0 ? mark->column - 1 : (long)row->count + mark->column);
        if (at < row->count)
            add_value(self, part_of(row->at[at], mark->kind), mark->quotes);
    } else {
        for (size_t i = 0; i < row->count; i++) {
            add_text(self, (trm_span){" ", i > 0});
            add_value(self, part_of(row->at[i], mark->kind), mark->quotes);
        }
    }
}

/* The script's prologue moves the arguments to variables: functions and sourced scripts must not see them. */
static size_t put_shell_words(trm_farm_template *self, size_t arguments)
{
    char text[64];
    bool pipefail = self->shell && strcmp(self->shell, "bash") == 0;
    put_word(&self->words, self->shell ? self->shell : "/bin/sh");
    if (pipefail)
        trm_put_bytes(&self->words, "-o\0pipefail", sizeof "-o\0pipefail");
    put_word(&self->words, "-c");
    for (size_t i = 1; i <= arguments; i++)
        trm_put_bytes(&self->words, text,
                      (size_t)sprintf(text, "_trm%zu=${%zu}%s ", i, i, i < arguments ? "" : "; set --;"));
    trm_put_bytes(&self->words, self->script.data, self->script.len);
    trm_put_bytes(&self->words, "\0sh", sizeof "\0sh");
    trm_put_bytes(&self->words, self->arguments.data, self->arguments.len);
    return (pipefail ? 6 : 4) + arguments;
}

static void put_row(trm_writer *out, const trm_farm_row *row, char between)
{
    for (size_t i = 0; i < row->count; i++) {
        trm_put_bytes(out, &between, i > 0);
        trm_put_bytes(out, row->at[i].at, row->at[i].len);
    }
}

/* Escapes as GNU parallel does, and so that no value leads out of the directory. */
static void put_component(trm_writer *out, trm_span name)
{
    put(out, name.len && name.len <= 2 && !memcmp(name.at, "..", name.len) ? "/\\" : "/");
    for (size_t i = 0; i < name.len; i++) {
        if (name.at[i] == '/' || name.at[i] == '\\')
            put(out, "\\");
        trm_put_u8(out, name.at[i] == '/' ? '_' : (uint8_t)name.at[i]);
    }
}

static bool is_before(trm_span a, trm_span b)
{
    int order = memcmp(a.at, b.at, a.len < b.len ? a.len : b.len);
    return order ? order < 0 : a.len < b.len;
}

/* DIR/1/VALUE/2/VALUE, or with --header DIR/NAME/VALUE in the order of the names. */
static void put_results(trm_farm_template *self)
{
    const trm_farm_row *row = &self->row, *names = &self->values->names;
    char digits[24];
    put(&self->rest, self->values->options->results);
    for (size_t place = 0; place < row->count || place < names->count; place++) {
        size_t column = place;
        for (size_t i = 0; i < names->count && place < names->count; i++) {
            size_t before = 0;
            for (size_t k = 0; k < names->count; k++)
                before +=
                    k < i ? !is_before(names->at[i], names->at[k]) : is_before(names->at[k], names->at[i]);
            column = before == place ? i : column;
        }
        put_component(&self->rest, column < names->count
                                       ? names->at[column]
                                       : (trm_span){digits, (size_t)sprintf(digits, "%zu", column + 1)});
        put_component(&self->rest, column < row->count ? row->at[column] : (trm_span){"", 0});
    }
}

/* Writes the values, the tag and the directory of results. */
static bool put_rest(trm_farm_template *self, trm_farm_command *out)
{
    const trm_farm_options *options = self->values->options;
    put_row(&self->rest, &self->row, '\t');
    trm_put_u8(&self->rest, 0);
    size_t tag = self->rest.len;
    if (options->tag)
        put_row(&self->rest, &self->row, ' ');
    put_word(&self->rest, options->tag ? "\t" : "");
    size_t results = self->rest.len;
    if (options->results)
        put_results(self);
    trm_put_u8(&self->rest, 0);
    if (!trm_writer_ok(&self->rest))
        return false;
    out->values = (const char *)self->rest.data;
    out->tag = out->values + tag;
    out->results = out->values + results;
    return true;
}

static trm_status check_command(const expansion *made, const trm_farm_command *command, uint64_t number,
                                trm_err *err)
{
    if (made->runnable.at)
        return trm_err_set(err, TRM_EUSAGE,
                           "%.100s could run the value '%.*s' of command %" PRIu64
                           " as code: remove the value, or "
                           "use the default shell",
                           made->of->shell, (int)(made->runnable.len < 80 ? made->runnable.len : 80),
                           made->runnable.at, number + 1);
    for (const char *at = command->results; at && *at; at = strchr(at + 1, '/'))
        if (strcspn(at + 1, "/") > NAME_MAX)
            return trm_err_set(err, TRM_EUSAGE,
                               "a value of command %" PRIu64
                               " is too long to name a directory under --results: "
                               "use -o, or let the command write to a file named by {#}",
                               number + 1);
    return TRM_OK;
}

trm_status trm_farm_template_expand(trm_farm_template *self, uint64_t number, bool quoted,
                                    trm_farm_command *out, trm_err *err)
{
    trm_writer *writers[] = {&self->text, &self->words, &self->script, &self->arguments, &self->rest};
    expansion made = {.of = self, .quoted = quoted};
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        trm_writer_reset(writers[i]);
    bool good = trm_farm_values_row(self->values, number, &self->row);
    if (!self->pieces) { /* without a command, the values are commands */
        put_row(&self->script, &self->row, ' ');
        put_row(&self->text, &self->row, ' ');
    }
    for (size_t i = 0; i < self->pieces; i++)
        self->piece[i].is_mark ? add_mark(&made, &self->piece[i], number)
                               : add_text(&made, self->piece[i].text);
    end_word(&made);
    trm_put_u8(&self->text, 0);
    *out = (trm_farm_command){.earlier = ""};
    out->words_count = self->plain && self->pieces ? made.words : put_shell_words(self, made.arguments);
    good = good && put_rest(self, out);
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        good &= trm_writer_ok(writers[i]);
    out->text = (const char *)self->text.data;
    out->words = self->words.len ? (const char *)self->words.data : "";
    out->words_bytes = self->words.len;
    return good ? check_command(&made, out, number, err)
                : trm_err_set(err, TRM_ENOMEM, "no memory for command %" PRIu64, number + 1);
}
