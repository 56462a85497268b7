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
    BASH_SYNTAX,
    BASH_VARIABLE,
    BASH_BRACES,
    BRACE_LIST,
    REPEAT_COUNT,
    ECHO,
    ESCAPE,
    VALUE_IN_VARIABLE,
    PROMPT,
    EVALUATION,
    SUBSCRIPT,
    FEATURES
} feature;

#define IN_WORD "[^ \t\n;&|<>()]*"
#define COMMAND                                                                                              \
    "(^|[;&|(){`!\n]|\\<(if|then|elif|else|while|until|do|time|command|builtin)[ \t])[ \t]*(\\w+=" IN_WORD   \
    " +)*"
#define LIST "\\{[^ \t\n{}:" HIDDEN "]*,[^ \t\n{}:" HIDDEN "]*\\}"
#define ESCAPED "abcefnrtv01234567\\" /* by dash's echo */
#define OF_BASH "(S?RANDOM|SECONDS|EPOCHSECONDS|EPOCHREALTIME|BASHPID|PIPESTATUS|HOSTNAME|E?UID|OSTYPE)"
#define REREAD "\\<(declare|typeset|local|readonly|export) +-\\w*[aA]|\\<compgen "

/* tests/unit/cli/test_shell_features.c has examples for and against each pattern. */
static const struct {
    view in;
    const char *pattern;
    const char *needs; /* one of these bytes; saves time */
} features[FEATURES] = {
    [BASH_SYNTAX] = {VIEW_BARE,
                     COMMAND
                     "((\\[\\[|source|let|declare|typeset|shopt|pushd|mapfile|readarray|function|echo "
                     "+-n?[eE]n?|(\\[|test) [^];&|]* ==)[ \t]|\\(\\(|\\w+\\+=)|&>|\\|&|<<<|[<>=]\\(|\\$'",
                     " \t(&<'+"},
    [BASH_VARIABLE] = {VIEW_EXPANDED, /* ${NAME:-…} provides for other shells */
                       "\\$" OF_BASH "\\>|\\$\\{" OF_BASH "([[}%#/^,]|:[^-=?+])|\\$\\[", "$"},
    [BASH_BRACES] = {VIEW_BARE,
                     "\\{(-?[0-9]+\\.\\.-?[0-9]+|[a-zA-Z]\\.\\.[a-zA-Z])(\\.\\.[0-9]+)?\\}|" MARK IN_WORD LIST
                     "|" LIST IN_WORD MARK,
                     "{"},
    [BRACE_LIST] = {VIEW_BARE, "\\{[^ \t\n{}]*(,|\\.\\.)[^ \t\n{}]*\\}", "{"},
    [REPEAT_COUNT] = {VIEW_BARE, /* in the first operand, which is a pattern and cannot be two words */
                      "\\<((z|bz|xz|zstd)?e?grep|rg|sed|[gm]?awk)( +-[a-eg-zA-Z0-9-]+| +-[ABCm] +[0-9]+)* "
                      "+([^- \t\n;&|<>()]" IN_WORD ")?\\{[0-9]*,[0-9]*\\}",
                      "{"},
    [ECHO] = {VIEW_BARE, "(^|[^/])\\<echo\\>", "h"},
    [ESCAPE] = {VIEW_ALL, "\\\\[" ESCAPED "]", "\\"},
    [VALUE_IN_VARIABLE] = {VIEW_BARE,
                           COMMAND "(((export|readonly) +)?\\w+=" IN_WORD MARK "|(for|set) [^;&|\n]*" MARK
                                   "|read |\\w+ *\\(\\))",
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
    char found[48]; /* the latest match, for messages */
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

static void note_match(matcher *self, const char *at, const char *end)
{
    size_t len = 0;
    for (at += strspn(at, " \t\n;"); at < end && len + 3 < sizeof self->found; at++) {
        if (*at == *MARK) {
            self->found[len++] = '{';
            self->found[len++] = '}';
        } else if (*at != *HIDDEN && (*at != ' ' || at + 1 < end)) {
            self->found[len++] = *at;
        }
    }
    self->found[len] = 0;
}

static bool has(matcher *self, feature which)
{
    regmatch_t match;
    if (!strpbrk(self->command, features[which].needs))
        return false;
    if (!self->compiled[which])
        self->compiled[which] = regcomp(&self->pattern[which], features[which].pattern, REG_EXTENDED) == 0;
    put_view(&self->viewed, self->command, features[which].in);
    self->out_of_memory |= !self->compiled[which] || !trm_writer_ok(&self->viewed);
    const char *text = (const char *)self->viewed.data;
    if (self->out_of_memory || regexec(&self->pattern[which], text, 1, &match, 0) != 0)
        return false;
    note_match(self, text + match.rm_so, text + match.rm_eo);
    return true;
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

/* ---- Choosing the shell ---------------------------------------------------------------------------------
 */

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
           (!trm_shared_stat(path, true, &own) && !trm_shared_stat(TRM_QUEUE_BASH, true, &bash) &&
            own.st_size == bash.st_size);
}

bool trm_farm_shell_init(trm_farm_shell *self, const trm_farm_options *options)
{
    const char *command = options->command;
    *self = (trm_farm_shell){.named = options->shell};
    if (!self->named && find_function(command) == command + strspn(command, " "))
        self->named = TRM_QUEUE_BASH;
    self->is_bash = is_bash(self->named ? self->named : TRM_QUEUE_SHELL);
    shell_reader shell = {.text = command, .extended = true};
    for (const char *at = command; *at && shell.open[shell.depth] != SHELL_ESCAPED;)
        at = shell_step(&shell, at);
    return self->named || shell.open[shell.depth] == SHELL_ESCAPED;
}

typedef struct choice {
    trm_farm_shell *shell;
    matcher in;
    bool keeps_braces;
} choice;

/* A variable that the user or the command sets is not bash's own. */
static bool has_bash_variable(matcher *in)
{
    if (!has(in, BASH_VARIABLE))
        return false;
    char name[sizeof in->found];
    const char *begin = in->found + strspn(in->found, "${");
    snprintf(name, sizeof name, "%.*s", (int)strspn(begin + 1, SHELL_NAME) + 1, begin);
    for (const char *at = in->command; (at = strstr(at, name)); at++)
        if (at == in->command || (strchr(SHELL_BETWEEN, at[-1]) && !strspn(at + strlen(name), SHELL_NAME)))
            return false;
    return !getenv(name);
}

/* A list in braces may be meant for the program, as for jq or grep. */
static void warn_of_braces(choice *self)
{
    if (!self->keeps_braces && !self->shell->warning[0] && has(&self->in, BRACE_LIST))
        snprintf(self->shell->warning, sizeof self->shell->warning,
                 "%s is not expanded: give --shell bash for that, or put it in quotes", self->in.found);
}

/* Whether there is a ((…)) outside quotes and $((…)). Other shells than bash take it for two subshells. */
static bool has_arithmetic_command(const char *command)
{
    shell_reader shell = {.text = command};
    unsigned inner = 0; /* the depth within the last (( while it is open */
    for (const char *at = command; *at; at = shell_step(&shell, at)) {
        if (!inner && shell.open[shell.depth] == SHELL_BARE && strncmp(at, "((", 2) == 0)
            inner = shell.depth + 2;
        if (!inner || shell.depth != inner || *at != ')')
            continue;
        if (at[1] == ')')
            return true;
        inner = 0;
    }
    return false;
}

static void warn_of_subshells(choice *self)
{
    if (!self->shell->warning[0] && has_arithmetic_command(self->in.command))
        snprintf(self->shell->warning, sizeof self->shell->warning,
                 "((…)) runs as a command: give --shell bash for arithmetic, or write ( (…) )");
}

static bool expands_braces(choice *self)
{
    return !self->keeps_braces && has(&self->in, BASH_BRACES) && !has(&self->in, REPEAT_COUNT);
}

static bool needs_bash(const char *command, void *context)
{
    choice *self = context;
    matcher *in = &self->in;
    in->command = command;
    const char *function = find_function(command);
    if (function) {
        note_match(in, function, function + strcspn(function, SHELL_BETWEEN "`'\""));
        return true;
    }
    warn_of_braces(self);
    warn_of_subshells(self);
    return has(in, BASH_SYNTAX) || has_bash_variable(in) || expands_braces(self);
}

static void call_for_bash(choice *self)
{
    trm_farm_shell *shell = self->shell;
    shell->is_bash = shell->bash_stands_in = shell->for_syntax = access(TRM_QUEUE_BASH, X_OK) == 0;
    snprintf(shell->warning, sizeof shell->warning,
             TRM_QUEUE_SHELL " does not know `%s`, %s: give --shell bash or --shell sh to choose, or put it "
                             "in quotes to keep it as text",
             self->in.found,
             shell->is_bash ? "so bash runs the commands" : "and there is no " TRM_QUEUE_BASH);
}

/* Whether the command may rely on an echo that replaces \t and the like, as dash's does. */
static bool echoes_own_escape(const char *command, void *context)
{
    choice *self = context;
    self->in.command = command;
    return has(&self->in, ESCAPE) && gives(command, "echo", "\\$`");
}

static bool has_escape(const char *value, void *context)
{
    for (const char *at = value; (at = strchr(at, '\\')); at++)
        if (at[1] && strchr(ESCAPED, at[1]))
            return true;
    return false;
}

/* An echo that replaces escapes does so in a value too. Bash's can do either, but not both. */
static trm_status mind_echo(choice *self, const trm_farm_values *values, trm_err *err)
{
    trm_farm_shell *shell = self->shell;
    const char *value = has(&self->in, ECHO) ? trm_farm_values_find(values, has_escape, NULL) : NULL;
    bool relies = echoes_own_escape(self->in.command, self);
    shell->xpg_echo = shell->bash_stands_in && relies;
    if (!value || (shell->is_bash && !shell->xpg_echo))
        return TRM_OK;
    if (!shell->named && !relies && access(TRM_QUEUE_BASH, X_OK) == 0) {
        shell->is_bash = shell->bash_stands_in = true;
        snprintf(shell->warning, sizeof shell->warning,
                 "echo in " TRM_QUEUE_SHELL " would change the backslashes of '%.80s', so bash runs the "
                 "commands: give --shell bash or --shell sh to choose",
                 value);
        return TRM_OK;
    }
    snprintf(shell->echo_warning, sizeof shell->echo_warning,
             "this shell's echo may change the backslashes of '%.80s': print values with printf %%s, or give "
             "--shell bash",
             value);
    const char *carriers = has(&self->in, VALUE_IN_VARIABLE) ? "$" MARK : MARK;
    if (!shell->named && gives(self->in.command, "echo", carriers))
        return trm_err_set(err, TRM_EUSAGE, "%s", shell->echo_warning);
    return TRM_OK;
}

static bool may_redirect_to_value(choice *self)
{
    char *command = strdup(self->in.command);
    self->in.out_of_memory |= !command;
    if (!command)
        return true;
    for (char *at = command; (at = strchr(at, '$')); at++) {
        if (at > command && at[-1] == '\\')
            continue;
        if (at[1] == '$')
            at[0] = at[1] = '_';
        else if (trm_farm_variable_is_fixed(self->in.command, at, self->shell->evaluates))
            at[0] = '_';
    }
    bool may = gives(command, ">&", "$`*?" MARK);
    free(command);
    return may;
}

static trm_status choose_for_command(choice *self, const trm_farm_values *values, trm_err *err)
{
    trm_farm_shell *shell = self->shell;
    const char *command = self->in.command;
    if (!shell->needed && !expands_braces(self)) {
        warn_of_braces(self);
        return TRM_OK;
    }
    if (!shell->needed)
        snprintf(shell->warning, sizeof shell->warning,
                 "bash expands the braces of `%s`: put it in quotes to keep it as text", self->in.found);
    shell->needed = true;
    if (!shell->named && !shell->is_bash && needs_bash(command, self))
        call_for_bash(self);
    trm_status status = mind_echo(self, values, err);
    if (shell->named || shell->is_bash) {
        shell->evaluates = has(&self->in, EVALUATION) || find_function(command) ||
                           gives(command, "read", "$`[" MARK) || gives(command, "unset", "$`[" MARK);
        shell->has_subscript = has(&self->in, SUBSCRIPT);
    }
    if (has(&self->in, PROMPT))
        shell->expands_again = "in PS4, BASH_ENV or ${NAME@P}: keep values out of these";
    if (shell->is_bash && may_redirect_to_value(self))
        shell->expands_again = "after >&: write &> instead";
    return status;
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
    choice made = {
        .shell = self, .in.command = (const char *)command.data, .keeps_braces = values->options->old_braces};
    trm_status status = TRM_OK;
    self->needed = self->named || !pieces->plain || !pieces->count;
    if (!trm_writer_ok(&command))
        made.in.out_of_memory = true;
    else if (pieces->count)
        status = choose_for_command(&made, values, err);
    else if (!self->named && !self->is_bash && trm_farm_values_find(values, needs_bash, &made))
        call_for_bash(&made);
    if (!pieces->count && self->bash_stands_in)
        self->xpg_echo = trm_farm_values_find(values, echoes_own_escape, &made);
    for (unsigned i = 0; i < FEATURES; i++)
        if (made.in.compiled[i])
            regfree(&made.in.pattern[i]);
    trm_writer_close(&made.in.viewed);
    trm_writer_close(&command);
    return made.in.out_of_memory ? trm_err_set(err, TRM_ENOMEM, "no memory for the command") : status;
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
    trm_span runnable = find_runnable(self, risk);
    if (!runnable.at)
        return TRM_OK;
    return trm_err_set(
        err, TRM_EUSAGE,
        "%.100s could run the value '%.*s' of command %" PRIu64
        " as code: remove the value, or pass it to a program without shell syntax and without --shell",
        self->named ? self->named : "bash", shown_len(runnable), runnable.at, number + 1);
}
