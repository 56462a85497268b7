#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_shell.h"

#include "cli/lists/farm_variables.h"
#include "jobs/queue/queue_list.h"
#include "runtime/os/shared_files.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- Views of a command ------------------------------------------------------------------------------- */

/* Patterns are matched against copies of the command in which a value is MARK, and text that is no
 * syntax is HIDDEN. Comments are left out. */
#define MARK "\1"
#define HIDDEN "\2"

typedef enum view {
    VIEW_ALL,
    VIEW_EXPANDED, /* hides what the shell does not expand */
    VIEW_BARE,     /* hides all within quotes */
} view;

typedef enum feature {
    BRACE_LIST,
    REPEAT_COUNT,
    INNER_SHELL,
    PROMPT,
    EVALUATION,
    SUBSCRIPT,
    FEATURES
} feature;

#define IN_WORD "[^ \t\n;&|<>()]*"
#define COMMAND                                                                                              \
    "(^|[;&|(){`!\n]|\\<(if|then|elif|else|while|until|do|time|command|builtin)[ \t])[ \t]*(\\w+=" IN_WORD   \
    " +)*"
#define REREAD "\\<(declare|typeset|local|readonly|export) +-\\w*[aA]|\\<compgen "

/* tests/unit/cli/test_shell_features.c has examples for and against each pattern. */
static const struct {
    view in;
    const char *pattern;
    const char *needs; /* one of these bytes; saves time */
} features[FEATURES] = {
    [BRACE_LIST] = {VIEW_BARE, "\\{[^ \t\n{}]*(,|\\.\\.)[^ \t\n{}]*\\}", "{"},
    [REPEAT_COUNT] = {VIEW_BARE, /* in the first operand, which is a pattern and cannot be two words */
                      "\\<((z|bz|xz|zstd)?e?grep|rg|sed|[gm]?awk)( +-[a-eg-zA-Z0-9-]+| +-[ABCm] +[0-9]+)* "
                      "+([^- \t\n;&|<>()]" IN_WORD ")?\\{[0-9]*,[0-9]*\\}",
                      "{"},
    [INNER_SHELL] = {VIEW_ALL, /* a value that is all of the script is meant as code */
                     "\\<(ba|da|k|z)?sh( +-\\w+)* +-\\w*c +('[^']+" MARK "|'" MARK "[^']|\"[^\"]+" MARK
                     "|\"" MARK "[^\"])",
                     MARK},
    [PROMPT] = {VIEW_EXPANDED, "@P\\}|\\<(PS4|BASH_ENV)\\+?=[^;&|\n]*[$`" MARK "]", MARK},
    [EVALUATION] = {VIEW_EXPANDED,
                    COMMAND
                    "((let|declare|typeset|local|wait +-\\w+|source|\\.|eval|trap)[ \t]|\\w+\\[.*\\]\\+?=)"
                    "|\\(\\(|(\\{#?\\w+|\\$)\\[|=\\(|\\$\\{(!|(\\w+|[@*]):[^-=?+])"
                    "|\\[\\[.*\\s-(eq|ne|lt|le|gt|ge)\\s|(printf|test|\\[|!|&&|\\|\\||-a|-o)\\s+\"?-v"
                    "|(RANDOM|OPTIND|SECONDS|HISTCMD)\\+?=|" REREAD,
                    MARK},
    [SUBSCRIPT] = {VIEW_ALL, "(\\w|[}" MARK "])[\"'\\]*\\[|=\\(.*\\[|" REREAD, MARK},
};

typedef struct matcher {
    const char *command;
    regex_t pattern[FEATURES];
    bool compiled[FEATURES];
    bool out_of_memory;
    trm_writer viewed;
} matcher;

static bool is_hidden(view in, const shell_reader *shell, char byte)
{
    shell_quotes quotes = shell->open[shell->depth];
    if (in == VIEW_ALL || byte == *MARK)
        return false;
    if (byte == '\\')
        return true;
    if (in == VIEW_BARE)
        return quotes != SHELL_BARE;
    return quotes == SHELL_SINGLE || quotes == SHELL_ESCAPED || quotes == SHELL_VERBATIM;
}

static void put_view(trm_writer *out, const char *command, view in)
{
    shell_reader shell = {.text = command, .extended = true};
    trm_writer_reset(out);
    for (const char *at = command, *next; *at; at = next) {
        bool hidden = is_hidden(in, &shell, *at);
        next = shell_step(&shell, at);
        if (*at == '\n' && !shell.depth) /* it may have ended a here-document */
            hidden = false;
        if (hidden)
            trm_put_u8(out, *HIDDEN);
        else if (*at != '#' || next == at + 1)
            trm_put_bytes(out, at, (size_t)(next - at));
    }
    trm_put_u8(out, 0);
}

static bool has(matcher *self, feature which)
{
    if (!strpbrk(self->command, features[which].needs))
        return false;
    if (!self->compiled[which])
        self->compiled[which] =
            regcomp(&self->pattern[which], features[which].pattern, REG_EXTENDED | REG_NOSUB) == 0;
    put_view(&self->viewed, self->command, features[which].in);
    self->out_of_memory |= !self->compiled[which] || !trm_writer_ok(&self->viewed);
    const char *text = (const char *)self->viewed.data;
    return !self->out_of_memory && regexec(&self->pattern[which], text, 0, NULL, 0) == 0;
}

/* Whether one of `bytes` is in the words from `at` to one of `ends`. Redirections and the commands within
 * substitutions do not count. */
static bool words_have(shell_reader shell, const char *at, const char *ends, const char *bytes)
{
    unsigned depth = shell.depth;
    bool redirects = false;
    for (const char *next; *at; at = next) {
        bool outermost = shell.depth == depth;
        bool in_own_quotes = shell.depth == depth + 1 && shell.open[shell.depth] != SHELL_BARE;
        if (outermost && (strchr(ends, *at) || *at == shell.closer[depth]))
            return false;
        if ((outermost || in_own_quotes) && !redirects && strchr(bytes, *at))
            return true;
        next = shell_step(&shell, at);
        if (outermost && strchr("<> \t", *at))
            redirects = *at == '<' || *at == '>';
        if (outermost && strchr("<>", *at))
            next += strspn(next, "&| \t");
    }
    return false;
}

/* Whether `command` gives one of `bytes` to `taker`, which is a built-in's name or a redirection. */
static bool gives(const char *command, const char *taker, const char *bytes)
{
    shell_reader shell = {.text = command, .extended = true};
    size_t len = strlen(taker);
    for (const char *at = command; *at; at = shell_step(&shell, at)) {
        const char *word = at + (*at == '\\');
        if (shell.open[shell.depth] != SHELL_BARE || strncmp(word, taker, len) != 0)
            continue;
        const char *rest = word + len;
        bool found = false;
        if (*taker == '>')
            found = words_have(shell, rest + strspn(rest, " \t\\\n"), SHELL_BETWEEN, bytes);
        else if ((at == command || strchr(SHELL_BETWEEN "`", at[-1])) && strchr(SHELL_BETWEEN, *rest))
            found = words_have(shell, rest, ";&|\n", bytes);
        if (found)
            return true;
    }
    return false;
}

/* ---- What a command asks of its shell ---- */

/* Returns the first word of `command`, quoted or not, that names a function that bash has exported; or NULL.
 */
static const char *find_function(const char *command)
{
    static const char prefix[] = "BASH_FUNC_", around[] = SHELL_BETWEEN "`'\"";
    const char *first = NULL, *end = command + strlen(command);
    for (char **variable = environ; variable && *variable; variable++) {
        if (**variable != *prefix || strncmp(*variable, prefix, sizeof prefix - 1) != 0)
            continue;
        const char *name = *variable + sizeof prefix - 1;
        size_t len = strcspn(name, "%(=");
        for (const char *at = command; len && (at = memmem(at, (size_t)(end - at), name, len)); at++)
            if ((at == command || strchr(around, at[-1])) && strchr(around, at[len]) &&
                (!first || at < first))
                first = at;
    }
    return first;
}

/* /bin/sh may be a link to bash, a copy or a mount. */
static bool is_bash(const char *shell)
{
    char path[PATH_MAX];
    struct stat own, bash;
    if (strcmp(shell, "sh") == 0)
        shell = TRM_QUEUE_SHELL;
    if (!strchr(shell, '/') || !realpath(shell, path))
        return strstr(shell, "bash");
    return strstr(strrchr(path, '/'), "bash") ||
           (!trm_shared_stat(path, true, &own) && !trm_shared_stat(TRM_BASH, true, &bash) &&
            own.st_size == bash.st_size);
}

void trm_farm_shell_init(trm_farm_shell *self, const trm_farm_options *options)
{
    const char *command = options->command;
    *self = (trm_farm_shell){.named = options->shell};
    if (!self->named && find_function(command) == command + strspn(command, " "))
        self->named = TRM_BASH;
    self->is_bash = !self->named || is_bash(self->named);
}

static bool may_redirect_to_value(const trm_farm_shell *shell, matcher *in)
{
    char *command = strdup(in->command);
    in->out_of_memory |= !command;
    if (!command)
        return true;
    for (char *at = command; (at = strchr(at, '$')); at++) {
        if (at > command && at[-1] == '\\')
            continue;
        if (at[1] == '$')
            at[0] = at[1] = '_';
        else if (trm_farm_variable_is_fixed(in->command, at, shell->evaluates))
            at[0] = '_';
    }
    bool may = gives(command, ">&", "$`*?" MARK);
    free(command);
    return may;
}

static void examine(trm_farm_shell *shell, matcher *in)
{
    const char *command = in->command;
    shell->evaluates = has(in, EVALUATION) || find_function(command) || gives(command, "read", "$`[" MARK) ||
                       gives(command, "unset", "$`[" MARK);
    shell->has_subscript = has(in, SUBSCRIPT);
    shell->passes_code = has(in, INNER_SHELL);
    if (has(in, PROMPT))
        shell->expands_again = "in PS4, BASH_ENV or ${NAME@P}: keep values out of these";
    if (shell->is_bash && may_redirect_to_value(shell, in))
        shell->expands_again = "after >&: write &> instead";
}

trm_status trm_farm_shell_choose(trm_farm_shell *self, const trm_farm_pieces *pieces,
                                 const trm_farm_values *values, trm_err *err)
{
    trm_writer command = {0};
    for (const trm_farm_piece *at = pieces->at; at < pieces->at + pieces->count; at++) {
        if (at->is_mark && (at->kind == TRM_MARK_NUMBER || at->kind == TRM_MARK_SLOT))
            trm_put_u8(&command, '_'); /* digits are harmless */
        else if (at->is_mark)
            trm_put_u8(&command, *MARK);
        else
            trm_put_bytes(&command, at->text.at, at->text.len);
    }
    trm_put_u8(&command, 0);
    matcher in = {.command = (const char *)command.data, .out_of_memory = !trm_writer_ok(&command)};
    self->needed = self->named || !pieces->plain || !pieces->count;
    self->has_brace_list = !in.out_of_memory && has(&in, BRACE_LIST);
    if (self->has_brace_list && !self->needed && !values->options->old_braces)
        self->needed = !has(&in, REPEAT_COUNT);
    if (!in.out_of_memory && self->needed && pieces->count)
        examine(self, &in);
    for (unsigned i = 0; i < FEATURES; i++)
        if (in.compiled[i])
            regfree(&in.pattern[i]);
    trm_writer_close(&in.viewed);
    trm_writer_close(&command);
    return in.out_of_memory ? trm_err_set(err, TRM_ENOMEM, "no memory for the command") : TRM_OK;
}

/* ---- Values that could run ---------------------------------------------------------------------------- */

/* Wherever bash expects a number or a variable's name, as in [[ "$x" -eq 1 ]] or ${s:x}, it expands a
 * subscript in the text, and so runs a[$(…)]. Quotes do not prevent that. The command can join that text from
 * several values and its own words, also through variables, so the parts count wherever they are. */
void trm_farm_risk_add(trm_farm_risk *self, trm_span value)
{
    bool open = false, expands = false;
    self->names_variable |= value.len >= 2 && memcmp(value.at, "-v", 2) == 0; /* to test or printf */
    for (size_t i = 0; i < value.len; i++) {
        char byte = value.at[i];
        if (strchr("$`\\'\"<>{*?[", byte) || (byte == '~' && i == 0))
            self->expandable = value;
        if (strchr("$`\\'\";&|<>()\n", byte))
            self->code = value;
        if (expands && byte == ']')
            self->subscript = value;
        if (byte == '`' || (byte == '$' && i + 1 < value.len && strchr("({\\", value.at[i + 1])))
            self->substitution = value;
        expands |= open && (byte == '$' || byte == '`');
        open |= byte == '[' && i > 0 && strchr(SHELL_NAME, value.at[i - 1]);
        self->bracket |= byte == '[';
    }
    self->ends_with_dollar |= value.len && value.at[value.len - 1] == '$';
    if (value.len && strchr("({", value.at[0]))
        self->completion = value;
}

/* Returns a value that the shell might run; its `at` is NULL if there is none. `evaluates` cannot know every
 * spelling, so a value that is code by itself does not depend on it. */
static trm_span find_runnable(const trm_farm_shell *self, const trm_farm_risk *risk)
{
    bool in_bash = self->is_bash && self->needed;
    bool evaluates = self->evaluates || (in_bash && risk->names_variable);
    if (risk->subscript.at && (evaluates || self->named || (in_bash && risk->substitution.at)))
        return risk->subscript;
    if (!evaluates || !(risk->bracket || self->has_subscript))
        return (trm_span){NULL, 0};
    if (!risk->substitution.at && risk->ends_with_dollar)
        return risk->completion;
    return risk->substitution;
}

static int shown_len(trm_span value)
{
    return (int)(value.len < 80 ? value.len : 80);
}

trm_status trm_farm_shell_check(const trm_farm_shell *self, const trm_farm_risk *risk, uint64_t number,
                                trm_err *err)
{
    if (self->expands_again && risk->expandable.at)
        return trm_err_set(err, TRM_EUSAGE,
                           "the shell could change or run the value '%.*s' of command %" PRIu64 " %s",
                           shown_len(risk->expandable), risk->expandable.at, number + 1, self->expands_again);
    if (self->passes_code && risk->code.at)
        return trm_err_set(err, TRM_EUSAGE,
                           "`sh -c` would run the value '%.*s' of command %" PRIu64
                           " as code: leave out `sh -c`, or write sh -c '… \"$1\"' sh {}",
                           shown_len(risk->code), risk->code.at, number + 1);
    trm_span runnable = find_runnable(self, risk);
    if (!runnable.at)
        return TRM_OK;
    return trm_err_set(
        err, TRM_EUSAGE,
        "%.100s could run the value '%.*s' of command %" PRIu64
        " as code: remove the value, or pass it to a program without shell syntax and without --shell",
        self->named ? self->named : "bash", shown_len(runnable), runnable.at, number + 1);
}
