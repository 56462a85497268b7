#include "config.h" /* system extensions, before any header of the system */

#include "jobs/commands/pipelines.h"

#include "jobs/commands/shell_tokens.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#define NESTING_MAX 64u
#define SUBSTITUTIONS_MAX 16u /* within each other */

/* The shell runs a trap between two commands, so nothing after the failed pipeline starts. A stage that a
 * batch system has stopped has not failed. */
static const char prologue[] =
    "_trm_top=$BASHPID; trap 'exit 1' VTALRM; _trm_stage() { [[ -o pipefail ]] || case $1 in 0 | 141 | $2) "
    ";; "
    "143) kill $_trm_top ;; *) echo \"trireme: '$3' ended with status $1 in a pipeline: if that is no "
    "failure, write { $3 ... || true; } |\" >&2; kill -VTALRM $_trm_top ;; esac; }; ";

/* What goes before a byte of the script. */
typedef enum mark : uint8_t { NONE, OPENS, OPENS_SEARCH, CLOSES } mark;

typedef enum place : uint8_t { AT_COMMAND, IN_ARGUMENTS, AT_NAME, IN_CASE_HEAD, IN_PATTERN, IN_TEST } place;

/* A list of commands: the script, or the body of a compound command. */
typedef struct list {
    const char *closer;
    const char *condition;        /* where the one at hand begins, or NULL */
    const char *pipeline, *stage; /* likewise */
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

/* Whether status 1 of this program means "no". */
static bool is_search(const trm_token *word)
{
    const char *end = word->at + word->len, *slash = memrchr(word->at, '/', word->len);
    trm_token name = {.at = slash ? slash + 1 : word->at};
    name.len = (size_t)(end - name.at);
    if (name.len >= 4 && memcmp(end - 4, "grep", 4) == 0)
        return true;
    return IS(&name, "rg", "diff", "cmp", "test", "[", "[[", "read");
}

static trm_token peek(trm_tokenizer tokens)
{
    trm_token next = {.at = ""};
    trm_tokenizer_next(&tokens, &next);
    return next;
}

static void unmark(const parser *self, const char *from, const char *to)
{
    memset(self->marks + (from - self->text), NONE, (size_t)(to - from));
}

static void begin_stage(list *in, const char *at)
{
    if (in->stage)
        return;
    in->stage = at;
    in->stage_searches = false;
    if (!in->pipeline)
        in->pipeline = at;
}

static void note_search(list *in, bool searches)
{
    in->stage_searches = searches;
    in->list_searches |= searches;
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
    bool fits = push(self, IS(word, "if") ? "fi" : "done", AT_COMMAND);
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
        in->condition = IS(word, "elif") ? word->at : nullptr;
        end_pipeline(self);
        return true;
    }
    if (IS(word, "in")) { /* of `for` */
        self->at = IN_ARGUMENTS;
        return true;
    }
    if (!in->pipeline && IS(word, "!", "time", "-p"))
        return true;
    begin_stage(in, word->at);
    if (IS(word, "{", "if", "while", "until", "for", "select", "case"))
        return take_compound(self, word);
    size_t name_len = strspn(word->at, SHELL_NAME);
    if (name_len && name_len < word->len && word->at[name_len] == '=')
        return true;
    note_search(in, is_search(word));
    self->at = IN_ARGUMENTS;
    if (IS(word, "[["))
        self->at = IN_TEST;
    if (IS(word, "function"))
        self->at = AT_NAME;
    return true;
}

static bool parse(const char *text, size_t len, mark *marks, unsigned substitutions);

// NOLINTNEXTLINE(misc-no-recursion): bounded by SUBSTITUTIONS_MAX
static bool take_substitutions(const parser *self, const trm_token *word)
{
    trm_word_parts parts;
    trm_word_parts_init(&parts, &self->tokens, word);
    for (trm_word_part part; trm_word_parts_next(&parts, &part);) {
        if (part.kind != TRM_WORD_COMMAND)
            continue;
        if (*part.at == '`' && memchr(part.inner, '\\', part.inner_len)) /* the shell reads another text */
            continue;
        if (!parse(part.inner, part.inner_len, self->marks + (part.inner - self->text),
                   self->substitutions + 1))
            return false;
    }
    return true;
}

static bool take_word(parser *self, const trm_token *word)
{
    if (self->at == AT_COMMAND)
        return take_command(self, word);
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
    unsigned depth = 1;
    for (trm_token token; depth && trm_tokenizer_next(&self->tokens, &token);) {
        depth += token.kind == TRM_TOKEN_OPEN;
        depth -= token.kind == TRM_TOKEN_CLOSE;
    }
    return !depth;
}

static bool take_pipe(parser *self, const trm_token *pipe)
{
    list *in = &self->open[self->depth];
    if (!in->stage)
        return false;
    self->marks[in->stage - self->text] = in->stage_searches ? OPENS_SEARCH : OPENS;
    self->marks[pipe->at - self->text] = CLOSES;
    in->stage = nullptr;
    self->at = AT_COMMAND;
    return true;
}

static void take_separator(parser *self, const trm_token *token)
{
    list *in = &self->open[self->depth];
    trm_token next = peek(self->tokens);
    if (in->pipeline && !in->stage) /* a newline after a pipe */
        return;
    if (in->pipeline && IS(token, "||") && IS(&next, "true", ":") && !in->stage_searches)
        unmark(self, in->pipeline, token->at);
    end_pipeline(self);
    bool is_last = next.kind == TRM_TOKEN_END || (in->closer && trm_token_is(&next, in->closer));
    if (token->kind != TRM_TOKEN_CONDITION && !is_last)
        in->list_searches = false;
    if (token->at[0] == ';' && (token->at[1] == ';' || token->at[1] == '&'))
        self->at = IN_PATTERN;
}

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
static bool parse(const char *text, size_t len, mark *marks, unsigned substitutions)
{
    char *copy = strndup(text, len);
    parser self = {.text = copy,
                   .marks = marks,
                   .substitutions = substitutions,
                   .tokens = {.at = copy, .extended = true}};
    bool is_clear = copy && substitutions < SUBSTITUTIONS_MAX;
    for (trm_token token; is_clear && trm_tokenizer_next(&self.tokens, &token);) {
        if (token.kind <= TRM_TOKEN_OUTPUT)
            is_clear = take_substitutions(&self, &token);
        is_clear = is_clear && take(&self, &token);
    }
    free(copy);
    return is_clear && !self.depth;
}

/* A trap also runs under `set -e`. The inner subshell takes SIGPIPE, `exit` and the stage's own traps. */
static void put_opening(FILE *out, const char *stage, bool searches)
{
    int name_len = (int)strspn(stage, "./-" SHELL_NAME);
    if (!name_len || stage[name_len] == '=') {
        stage = "STAGE";
        name_len = (int)strlen(stage);
    }
    fprintf(out, "{ trap '_trm_stage $? %d %.*s' EXIT; ( ", searches, name_len, stage);
}

static void put_guarded(FILE *out, const char *script, const mark *marks)
{
    if (memchr(marks, CLOSES, strlen(script)))
        fputs(prologue, out);
    for (size_t i = 0; script[i]; i++) {
        if (marks[i] == CLOSES)
            fputs(" ); } ", out);
        else if (marks[i] != NONE)
            put_opening(out, script + i, marks[i] == OPENS_SEARCH);
        fputc(script[i], out);
    }
}

char *trm_pipelines_guard(const char *script)
{
    if (!strchr(script, '|'))
        return strdup(script);
    char *text = nullptr;
    size_t bytes = 0, len = strlen(script);
    mark *marks = calloc(len, sizeof *marks);
    FILE *out = marks ? open_memstream(&text, &bytes) : nullptr;
    if (out && parse(script, len, marks, 0))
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
