#include "config.h" /* system extensions, before any header of the system */

#include "jobs/commands/pipelines.h"

#include "jobs/commands/shell_tokens.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#define NESTING_MAX 64u
#define SUBSTITUTIONS_MAX 16u /* within each other */

/* _trm_guard STATUS NAME TOLERATED MAY_BE_CUT LAST_WORD keeps $? and $_ for the stage. Its trap also runs
 * under `set -e`. A pipe without readers counts as readable, so `read -t 0` tells that a program that ignores
 * SIGPIPE, such as Python, was cut off. A stage that a batch system has stopped has not failed. The shell
 * runs a trap between two commands, so nothing after the failed pipeline starts. */
static const char prologue[] =
    "_trm_top=$BASHPID; trap 'exit 1' VTALRM; "
    "_trm_guard() { [[ -o pipefail ]] || trap \"_trm_check \\\"\\$?\\\" $2 $3 $4\" EXIT; return \"$1\"; }; "
    "_trm_check() { case $1 in 0 | 141 | $3) return ;; 143) kill \"$_trm_top\"; return ;; esac; "
    "if (($4 && $1 < 128)) && read -t 0 <&1; then return; fi; "
    "echo \"trireme: '$2' ended with status $1 in a pipeline: "
    "if that is no failure, write { $2 ... || true; } |\" >&2; kill -VTALRM \"$_trm_top\"; }; ";
static const char exports[] = "export _trm_top; export -f _trm_guard _trm_check; ";

/* What goes before a byte of the script: a set of these. */
typedef uint8_t mark;
enum { OPENS = 1, CLOSES = 2, SEARCHES = 4, MAY_BE_CUT = 8 };

typedef enum place : uint8_t { AT_COMMAND, IN_ARGUMENTS, AT_NAME, IN_CASE_HEAD, IN_PATTERN, IN_TEST } place;

/* A list of commands: the script, or the body of a compound command. */
typedef struct list {
    const char *closer;
    const char *condition;        /* where that of a loop begins, or NULL */
    const char *pipeline, *stage; /* likewise */
    trm_token program;            /* of the stage; empty if it is no simple command */
    bool stage_searches;
    bool list_searches; /* since the last ; or newline */
    bool is_argument;   /* <(…) */
} list;

typedef struct parser {
    const char *text;
    mark *marks;
    unsigned substitutions;
    trm_tokenizer tokens;
    place at;
    bool had_document;
    unsigned depth;
    list open[NESTING_MAX];
} parser;

static bool is_among(const trm_token *token, const char *const *words)
{
    while (*words && !trm_token_is(token, *words))
        words++;
    return *words;
}

#define IS(token, ...) is_among(token, (const char *const[]){__VA_ARGS__, nullptr})

static trm_token base_name(const trm_token *word)
{
    const char *slash = memrchr(word->at, '/', word->len), *name = slash ? slash + 1 : word->at;
    return (trm_token){.at = name, .len = (size_t)(word->at + word->len - name)};
}

static bool is_grep(const trm_token *name)
{
    return name->len >= 4 && memcmp(name->at + name->len - 4, "grep", 4) == 0;
}

/* Whether status 1 of this program means "no". */
static bool is_search(const trm_token *name)
{
    return is_grep(name) || IS(name, "rg", "diff", "zdiff", "cmp", "test", "[", "[[", "read", "which");
}

static trm_token peek(trm_tokenizer tokens)
{
    trm_token next = {.at = ""};
    trm_tokenizer_next(&tokens, &next);
    return next;
}

static void unmark(const parser *self, const char *from, const char *to)
{
    memset(self->marks + (from - self->text), 0, (size_t)(to - from));
}

static void begin_stage(list *in, const char *at)
{
    if (in->stage)
        return;
    in->stage = at;
    in->program = (trm_token){.at = ""};
    in->stage_searches = false;
    if (!in->pipeline)
        in->pipeline = at;
}

static void note_search(list *in, bool searches)
{
    in->stage_searches = searches;
    in->list_searches |= searches;
}

/* The stage at hand may end before it has read all. */
static void note_early_end(const parser *self, const list *in)
{
    for (mark *at = self->marks + (in->pipeline - self->text); at < self->marks + (in->stage - self->text);
         at++)
        if (*at & OPENS)
            *at |= MAY_BE_CUT;
}

static void end_pipeline(parser *self)
{
    list *in = &self->open[self->depth];
    in->pipeline = in->stage = nullptr;
    self->at = AT_COMMAND;
}

static bool push(parser *self, const char *closer, place at)
{
    if (self->depth + 1 == NESTING_MAX)
        return false;
    self->open[++self->depth] = (list){.closer = closer};
    self->at = at;
    return true;
}

static bool pop(parser *self, const trm_token *closer)
{
    const list *inner = &self->open[self->depth];
    if (!self->depth || !trm_token_is(closer, inner->closer))
        return false;
    list *outer = &self->open[--self->depth];
    self->at = inner->is_argument ? IN_ARGUMENTS : AT_COMMAND;
    if (!inner->is_argument)
        note_search(outer, inner->list_searches);
    return true;
}

static bool take_compound(parser *self, const trm_token *word)
{
    if (IS(word, "{"))
        return push(self, "}", AT_COMMAND);
    if (IS(word, "case"))
        return push(self, "esac", IN_CASE_HEAD);
    if (IS(word, "for", "select"))
        return push(self, "done", AT_NAME);
    if (IS(word, "if"))
        return push(self, "fi", AT_COMMAND);
    bool fits = push(self, "done", AT_COMMAND);
    self->open[self->depth].condition = word->at + word->len;
    return fits;
}

static bool take_command(parser *self, const trm_token *word)
{
    list *in = &self->open[self->depth];
    if (IS(word, "}", "fi", "done", "esac"))
        return pop(self, word);
    if (IS(word, "then", "do", "else", "elif")) {
        if (in->condition)
            unmark(self, in->condition, word->at);
        in->condition = nullptr;
        end_pipeline(self);
        return true;
    }
    if (IS(word, "in")) { /* of `for` */
        self->at = IN_ARGUMENTS;
        return true;
    }
    bool is_substituted = self->substitutions || in->is_argument;
    if (is_substituted && IS(word, "time") && strchr(word->at, '|')) /* bash 5.2 takes no ( after it there */
        return false;
    if (!in->pipeline && IS(word, "!", "time", "-p"))
        return true;
    begin_stage(in, word->at);
    if (IS(word, "{", "if", "while", "until", "for", "select", "case"))
        return take_compound(self, word);
    size_t name_len = strspn(word->at, SHELL_NAME);
    if (name_len && name_len < word->len && word->at[name_len] == '=')
        return true;
    in->program = base_name(word);
    note_search(in, is_search(&in->program));
    if (is_grep(&in->program) || IS(&in->program, "head", "sed", "awk"))
        note_early_end(self, in);
    self->at = IN_ARGUMENTS;
    if (IS(word, "[["))
        self->at = IN_TEST;
    if (IS(word, "function"))
        self->at = AT_NAME;
    return true;
}

static bool parse(const char *text, size_t len, mark *marks, unsigned substitutions, bool is_script);

/* $((…)) and ${…} hold no commands, but may hold substitutions. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by SUBSTITUTIONS_MAX
static bool take_substitutions(const parser *self, const trm_token *word)
{
    trm_word_parts parts;
    if (word->kind > TRM_TOKEN_OUTPUT)
        return true;
    trm_word_parts_init(&parts, &self->tokens, word);
    for (trm_word_part part; trm_word_parts_next(&parts, &part);) {
        if (!part.inner_len)
            continue;
        if (*part.at == '`' && memchr(part.inner, '\\', part.inner_len)) /* the shell reads another text */
            continue;
        if (!parse(part.inner, part.inner_len, self->marks + (part.inner - self->text),
                   self->substitutions + 1, part.kind == TRM_WORD_COMMAND))
            return false;
    }
    return true;
}

/* As in a[1|2] and $[1|2]. */
static bool ends_within_brackets(const trm_token *word)
{
    const char *end = word->at + word->len, *open = memrchr(word->at, '[', word->len);
    if (!open || open == word->at || *end != '|')
        return false;
    return strspn(open + 1, "$" SHELL_NAME) == (size_t)(end - open - 1);
}

static bool take_word(parser *self, const trm_token *word)
{
    if (ends_within_brackets(word))
        return false;
    if (self->at == AT_COMMAND)
        return take_command(self, word);
    list *in = &self->open[self->depth];
    if (in->stage && is_grep(word) && IS(&in->program, "command", "env", "git", "nice", "stdbuf", "timeout"))
        note_search(in, true);
    if (self->at == IN_PATTERN && IS(word, "esac"))
        return pop(self, word);
    if (self->at == IN_CASE_HEAD && IS(word, "in"))
        self->at = IN_PATTERN;
    else if (self->at == AT_NAME || (self->at == IN_TEST && IS(word, "]]")))
        self->at = AT_COMMAND;
    return true;
}

/* Arithmetic, an array's elements, a pattern's choices and the () of a function hold no command. */
static bool holds_commands(const parser *self, const trm_token *open)
{
    if (open->len == 2)
        return true;
    return self->at == AT_COMMAND && !self->open[self->depth].stage && open->at[1] != '(';
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by SUBSTITUTIONS_MAX
static bool take_parenthesis(parser *self, const trm_token *open)
{
    list *in = &self->open[self->depth];
    bool is_subshell = holds_commands(self, open);
    if (self->at != AT_NAME)
        begin_stage(in, open->at);
    if (is_subshell) {
        bool fits = push(self, ")", AT_COMMAND);
        self->open[self->depth].is_argument = open->len == 2;
        return fits;
    }
    if (open->at[1] == '(')
        note_search(in, true);
    if (self->at == AT_NAME || peek(self->tokens).kind == TRM_TOKEN_CLOSE)
        self->at = AT_COMMAND;
    const char *here = self->tokens.here;
    unsigned depth = 1;
    for (trm_token token; depth && trm_tokenizer_next(&self->tokens, &token);) {
        if (!take_substitutions(self, &token))
            return false;
        self->tokens.here = here; /* << is a shift here */
        depth += token.kind == TRM_TOKEN_OPEN;
        depth -= token.kind == TRM_TOKEN_CLOSE;
    }
    return !depth;
}

/* A subshell has no jobs to list, and `ls x* 2>/dev/null | wc -l` counts what may not be there. */
static bool needs_guard(const list *in, const char *end)
{
    static const char silenced[] = "2>/dev/null";
    if (IS(&in->program, "jobs"))
        return false;
    return !IS(&in->program, "ls") ||
           !memmem(in->stage, (size_t)(end - in->stage), silenced, strlen(silenced));
}

/* bash 5.2 prints a substitution or an exported function and reads it again, and spoils a wrapper
 * around or after a here-document. */
static bool would_spoil_wrapper(const parser *self)
{
    if (!self->had_document)
        return false;
    return self->substitutions || strstr(self->text, "<(") || strstr(self->text, "export -f");
}

static bool take_pipe(parser *self, const trm_token *pipe)
{
    list *in = &self->open[self->depth];
    if (!in->stage || would_spoil_wrapper(self))
        return false;
    if (needs_guard(in, pipe->at)) {
        self->marks[in->stage - self->text] = in->stage_searches ? OPENS | SEARCHES : OPENS;
        self->marks[pipe->at - self->text] = CLOSES;
    }
    in->stage = nullptr;
    self->at = AT_COMMAND;
    return true;
}

/* Whether `token` says that the pipeline before it may fail. A script kills a helper by its stages' IDs. */
static bool excuses(const parser *self, const trm_token *token)
{
    trm_token next = peek(self->tokens);
    if (token->kind == TRM_TOKEN_BACKGROUND)
        return strstr(self->text, "kill");
    return IS(token, "||") && IS(&next, "true", ":") && !self->open[self->depth].stage_searches;
}

static void take_separator(parser *self, const trm_token *token)
{
    list *in = &self->open[self->depth];
    trm_token next = peek(self->tokens);
    if (in->pipeline && !in->stage) /* a newline after a pipe */
        return;
    if (in->pipeline && excuses(self, token))
        unmark(self, in->pipeline, token->at);
    end_pipeline(self);
    bool is_last = next.kind == TRM_TOKEN_END || (in->closer && trm_token_is(&next, in->closer));
    if (token->kind != TRM_TOKEN_CONDITION && !is_last)
        in->list_searches = false;
    if (token->at[0] == ';' && (token->at[1] == ';' || token->at[1] == '&'))
        self->at = IN_PATTERN;
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by SUBSTITUTIONS_MAX
static bool take(parser *self, const trm_token *token)
{
    if (token->kind == TRM_TOKEN_WORD)
        return take_word(self, token);
    if (self->at == IN_PATTERN && token->kind == TRM_TOKEN_CLOSE) {
        self->at = AT_COMMAND;
        return true;
    }
    if (self->at >= IN_CASE_HEAD)
        return true;
    switch (token->kind) {
    case TRM_TOKEN_OPEN:
        return take_parenthesis(self, token);
    case TRM_TOKEN_CLOSE:
        return pop(self, token);
    case TRM_TOKEN_PIPE:
        return take_pipe(self, token);
    case TRM_TOKEN_END:
    case TRM_TOKEN_CONDITION:
    case TRM_TOKEN_BACKGROUND:
        take_separator(self, token);
        return true;
    case TRM_TOKEN_REDIRECTION:
        begin_stage(&self->open[self->depth], token->at);
        return true;
    default:
        return true;
    }
}

/* Sets the marks of `text`. Returns false if its nesting is unclear. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by SUBSTITUTIONS_MAX
static bool parse(const char *text, size_t len, mark *marks, unsigned substitutions, bool is_script)
{
    char *copy = strndup(text, len);
    parser self = {.text = copy,
                   .marks = marks,
                   .substitutions = substitutions,
                   .tokens = {.at = copy, .extended = true}};
    bool is_clear = copy && substitutions < SUBSTITUTIONS_MAX;
    const char *here = nullptr;
    for (trm_token token; is_clear && trm_tokenizer_next(&self.tokens, &token); here = self.tokens.here) {
        is_clear = take_substitutions(&self, &token);
        if (!is_script)
            continue;
        bool is_second_document = here && self.tokens.here == token.at; /* the tokenizer knows one a line */
        self.had_document |= here != nullptr;
        is_clear = is_clear && !is_second_document && take(&self, &token);
    }
    free(copy);
    return is_clear && !self.depth;
}

/* The inner subshell takes SIGPIPE, `exit` and the stage's own traps. The outer one is no { }, because bash
 * runs no trap for that in the background. */
static void put_opening(FILE *out, const char *stage, mark of)
{
    int name_len = (int)strspn(stage, "./-" SHELL_NAME);
    if (!name_len || stage[name_len] == '=') {
        stage = "STAGE";
        name_len = (int)strlen(stage);
    }
    fprintf(out, "( _trm_guard \"$?\" %.*s %d %d \"$_\" && : \"$_\"; ( ", name_len, stage,
            (bool)(of & SEARCHES), (bool)(of & MAY_BE_CUT));
}

static void put_guarded(FILE *out, const char *script, const mark *marks)
{
    bool has_stage = memchr(marks, CLOSES, strlen(script));
    if (has_stage)
        fputs(prologue, out);
    if (has_stage && strstr(script, "export -f"))
        fputs(exports, out);
    for (size_t i = 0; script[i]; i++) {
        if (marks[i] & OPENS)
            put_opening(out, script + i, marks[i]);
        if (marks[i] != CLOSES) {
            fputc(script[i], out);
            continue;
        }
        bool joins_errors = script[i + 1] == '&'; /* but not the guard's message */
        fputs(joins_errors ? " ) 2>&1 ) | " : " ) ) |", out);
        i += joins_errors;
    }
}

char *trm_pipelines_guard(const char *script)
{
    if (!strchr(script, '|') || strstr(script, "PIPESTATUS"))
        return strdup(script);
    char *text = nullptr;
    size_t bytes = 0, len = strlen(script);
    mark *marks = calloc(len, sizeof *marks);
    FILE *out = marks ? open_memstream(&text, &bytes) : nullptr;
    if (out && parse(script, len, marks, 0, true))
        put_guarded(out, script, marks);
    else if (out)
        fprintf(out, "set -o pipefail; %s", script);
    free(marks);
    if (!out)
        return nullptr;
    bool has_failed = ferror(out);
    if (fclose(out) == 0 && !has_failed)
        return text;
    free(text);
    return nullptr;
}
