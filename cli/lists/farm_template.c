#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_template.h"

#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/decimal.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define HARMLESS "-+.,:/@%" SHELL_NAME
#define SLOT "TRIREME_SLOT"

typedef trm_farm_piece piece;

/* GNU parallel puts the empty value's files beside the other values' directories. */
static bool is_named_like_a_result(trm_span value)
{
    return (value.len == 3 && !memcmp(value.at, "seq", 3)) ||
           (value.len == 6 && (!memcmp(value.at, "stdout", 6) || !memcmp(value.at, "stderr", 6)));
}

trm_status trm_farm_template_init(trm_farm_template *self, const trm_farm_values *values, trm_err *err)
{
    *self = (trm_farm_template){.values = values};
    for (uint64_t i = 0; values->options->results && i < values->commands && !self->names_empty; i++)
        if (trm_farm_values_row(values, i, &self->row))
            for (size_t k = 0; k < self->row.count; k++)
                self->names_empty |= is_named_like_a_result(self->row.at[k]);
    trm_farm_shell_init(&self->shell, values->options);
    trm_status status = trm_farm_pieces_find(&self->pieces, values, err);
    return status == TRM_OK ? trm_farm_shell_choose(&self->shell, &self->pieces, values, err) : status;
}

void trm_farm_template_close(trm_farm_template *self)
{
    trm_writer *writers[] = {&self->text, &self->words, &self->script, &self->arguments, &self->rest};
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        trm_writer_close(writers[i]);
    free(self->pieces.at);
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
    bool unquotable; /* a value cannot be written safely at its place */
    trm_farm_risk risk;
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
    if (self->of->shell.needed)
        trm_put_bytes(&self->of->script, text.at, text.len);
    for (size_t i = 0; i < text.len && !self->of->shell.needed; i++) {
        if (text.at[i] == ' ') {
            end_word(self);
            continue;
        }
        trm_put_u8(&self->of->words, (uint8_t)text.at[i]);
        self->in_word = true;
    }
}

/* With printf, the numbers take a third of the time that a long list needs. */
static void put_numbered(trm_writer *out, const char *prefix, size_t number)
{
    char digits[32];
    put(out, prefix);
    trm_put_bytes(out, digits, trm_decimal_u64(number, digits));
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

static bool is_quotable(trm_span value, const piece *mark)
{
    if (mark->quotes == SHELL_SUM)
        return is_harmless(value);
    if (!mark->read_twice || !value.len)
        return true;
    for (size_t i = 0; i < value.len; i++)
        if (strchr("$`\\\"\t\n", value.at[i]))
            return false;
    return !mark->here_word ||
           !memmem(mark->here_word, strcspn(mark->here_word, SHELL_BETWEEN), value.at, value.len);
}

static void add_value(expansion *self, trm_span value, const piece *mark)
{
    trm_farm_template *of = self->of;
    shell_quotes quotes = mark->quotes;
    char name[40] = "_trm";
    put_quoted(&of->text, value, self->quoted ? quotes : SHELL_HERE);
    self->unquotable |= self->quoted && !is_quotable(value, mark);
    trm_farm_risk_add(&self->risk, value);
    if (!of->shell.needed) {
        trm_put_bytes(&of->words, value.at, value.len);
        self->in_word = true;
        return;
    }
    char *digits = name + strlen(name);
    digits[trm_decimal_u64(++self->arguments, digits)] = 0;
    add_variable(self, name, quotes);
    if (quotes != SHELL_SUM || is_harmless(value)) /* in $((…)) bash would run a[$(…)] */
        trm_put_bytes(&of->arguments, value.at, value.len);
    trm_put_u8(&of->arguments, 0);
}

/* {} stands for the values in `whole`. */
static void add_mark(expansion *self, const piece *mark, uint64_t number, const trm_farm_row *whole)
{
    const trm_farm_row *row = &self->of->row;
    char digits[24];
    if (mark->kind == TRM_MARK_SLOT) {
        put(&self->of->text, mark->quotes == SHELL_SINGLE && self->quoted ? "'${" SLOT "}'" : "${" SLOT "}");
        add_variable(self, SLOT, mark->quotes);
    } else if (mark->kind == TRM_MARK_NUMBER) {
        add_value(self, (trm_span){digits, (size_t)sprintf(digits, "%" PRIu64, number + 1)}, mark);
    } else if (mark->column) { /* a column that this row lacks is nothing */
        size_t at = (size_t)(mark->column > 0 ? mark->column - 1 : (long)row->count + mark->column);
        if (at < row->count)
            add_value(self, part_of(row->at[at], mark->kind), mark);
    } else {
        for (size_t i = 0; i < whole->count; i++) {
            add_text(self, (trm_span){" ", i > 0});
            add_value(self, part_of(whole->at[i], mark->kind), mark);
        }
    }
}

static void add_pieces(expansion *self, const piece *first, size_t count, uint64_t number,
                       const trm_farm_row *whole)
{
    for (const piece *at = first; at < first + count; at++) {
        if (at->is_mark)
            add_mark(self, at, number, whole);
        else
            add_text(self, at->text);
    }
}

static void add_command(expansion *self, uint64_t number)
{
    const trm_farm_pieces *pieces = &self->of->pieces;
    const trm_farm_row *row = &self->of->row;
    for (const piece *at = pieces->at; at < pieces->at + pieces->count;) {
        if (!at->repeated || !row->count) {
            add_pieces(self, at++, 1, number, row);
            continue;
        }
        for (size_t i = 0; i < row->count; i++) {
            add_text(self, (trm_span){" ", i > 0});
            add_pieces(self, at, at->repeated, number, &(trm_farm_row){.at = &row->at[i], .count = 1});
        }
        at += at->repeated;
    }
}

/* Replaces the text by the script, after assignments of its variables. */
static void show_script(trm_farm_template *self, size_t arguments)
{
    const char *value = (const char *)self->arguments.data;
    trm_writer_reset(&self->text);
    for (size_t i = 1; i <= arguments && trm_writer_ok(&self->arguments); i++, value += strlen(value) + 1) {
        put_numbered(&self->text, "_trm", i);
        put(&self->text, "=");
        put_quoted(&self->text, (trm_span){value, strlen(value)}, SHELL_BARE);
        put(&self->text, "; ");
    }
    trm_put_bytes(&self->text, self->script.data, self->script.len);
}

/* The script's prologue moves the arguments to variables: functions and sourced scripts must not see them. */
static size_t put_shell_words(trm_farm_template *self, size_t arguments)
{
    const char *shell = self->shell.named ? self->shell.named : TRM_QUEUE_SHELL;
    bool pipefail = strcmp(shell, "bash") == 0;
    put_word(&self->words, shell);
    if (pipefail)
        trm_put_bytes(&self->words, "-o\0pipefail", sizeof "-o\0pipefail");
    put_word(&self->words, "-c");
    for (size_t i = 1; i <= arguments; i++) {
        put_numbered(&self->words, "_trm", i);
        put_numbered(&self->words, "=${", i);
        put(&self->words, i < arguments ? "} " : "}; set --; ");
    }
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
        trm_span value = column < row->count ? row->at[column] : (trm_span){"", 0};
        put_component(&self->rest, value);
        if (!value.len && self->names_empty)
            put(&self->rest, "\\empty");
    }
}

/* Writes the values, the tag and the directory of results. */
static bool put_rest(trm_farm_template *self, trm_queue_command *out)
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

static trm_status check_command(const expansion *made, const trm_queue_command *command, uint64_t number,
                                trm_err *err)
{
    for (const char *at = command->results; at && *at; at = strchr(at + 1, '/'))
        if (strcspn(at + 1, "/") > NAME_MAX)
            return trm_err_set(err, TRM_EUSAGE,
                               "a value of command %" PRIu64
                               " is too long to name a directory under --results: "
                               "use -o, or let the command write to a file named by {#}",
                               number + 1);
    return trm_farm_shell_check(&made->of->shell, &made->risk, number, err);
}

trm_status trm_farm_template_expand(trm_farm_template *self, uint64_t number, bool quoted,
                                    trm_queue_command *out, trm_err *err)
{
    trm_writer *writers[] = {&self->text, &self->words, &self->script, &self->arguments, &self->rest};
    expansion made = {.of = self, .quoted = quoted};
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        trm_writer_reset(writers[i]);
    bool good = trm_farm_values_row(self->values, number, &self->row);
    if (!self->pieces.count) { /* without a command, the values are commands */
        put_row(&self->script, &self->row, ' ');
        put_row(&self->text, &self->row, ' ');
    }
    add_command(&made, number);
    if (made.unquotable)
        show_script(self, made.arguments);
    end_word(&made);
    trm_put_u8(&self->text, 0);
    *out = (trm_queue_command){.number = (uint32_t)number};
    out->words_count = self->shell.needed ? put_shell_words(self, made.arguments) : made.words;
    good = good && put_rest(self, out);
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        good &= trm_writer_ok(writers[i]);
    out->text = (const char *)self->text.data;
    out->words = self->words.len ? (const char *)self->words.data : "";
    out->words_bytes = self->words.len;
    return good ? check_command(&made, out, number, err)
                : trm_err_set(err, TRM_ENOMEM, "no memory for command %" PRIu64, number + 1);
}

void trm_farm_template_warn(const trm_farm_template *self)
{
    trm_farm_values_warn(self->values);
    if (self->pieces.warning[0])
        trm_warn_named("%s [placeholder]", self->pieces.warning);
}

trm_status trm_farm_template_print(trm_farm_template *self, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint64_t i = 0; i < self->values->commands && status == TRM_OK && !ferror(stdout); i++) {
        trm_queue_command command;
        status = trm_farm_template_expand(self, i, true, &command, err);
        if (status == TRM_OK)
            printf("%s%s\n", command.tag, command.text);
    }
    if (status == TRM_OK && (fflush(stdout) || ferror(stdout)))
        status = trm_err_errno(err, TRM_EIO, errno, "cannot write to standard output");
    return status;
}
