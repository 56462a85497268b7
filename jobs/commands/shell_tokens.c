#include "jobs/commands/shell_tokens.h"

#include <assert.h>

#define QUOTING "\"'\\$`"

/* ---- Words ---- */

/* `at` is a $ or ` that the shell expands. Returns the end of the expansion. */
static const char *pass_expansion(const char *at, bool extended)
{
    if (at[0] == '$' && at[1] && strchr("0123456789$?!#@*-", at[1]))
        return at + 2;
    if (at[0] == '$' && at[1] != '{' && at[1] != '(')
        return at + 1 + strspn(at + 1, SHELL_NAME);
    shell_reader shell = {.text = at, .extended = extended};
    do {
        if (at[0] == '$' && at[1] == '{' && shell.open[shell.depth] != SHELL_SINGLE)
            shell_open(&shell, SHELL_DOUBLE, '}');
        at = shell_step(&shell, at);
    } while (*at && shell.depth);
    return at;
}

static bool begins_expansion(const shell_reader *shell, const char *at)
{
    if (shell->depth && shell->open[shell->depth] != SHELL_DOUBLE)
        return false;
    return at[0] == '`' || (at[0] == '$' && at[1] && strchr("{($?!#@*-" SHELL_NAME, at[1]));
}

/* Passes one expansion, quote, escaped byte or stretch of text. */
static const char *pass_part(shell_reader *shell, const char *at)
{
    if (begins_expansion(shell, at))
        return pass_expansion(at, shell->extended);
    if (strchr(QUOTING, *at))
        return shell_step(shell, at);
    return at + strcspn(at, shell->depth ? QUOTING : QUOTING SHELL_BETWEEN);
}

static const char *pass_word(const char *at, bool extended)
{
    shell_reader shell = {.text = at, .extended = extended};
    while (*at && (shell.depth || !strchr(SHELL_BETWEEN, *at)))
        at = pass_part(&shell, at);
    return at;
}

void trm_word_parts_init(trm_word_parts *self, const trm_tokenizer *tokens, const trm_token *word)
{
    assert(word->kind <= TRM_TOKEN_NO_FILE);
    *self =
        (trm_word_parts){word->at, word->at + word->len, {.text = word->at, .extended = tokens->extended}};
}

static void describe_expansion(trm_word_part *part)
{
    static const struct form {
        const char *opener;
        size_t closer_len;
        trm_word_part_kind kind;
    } forms[] = {{"${", 1, TRM_WORD_VARIABLE},
                 {"$((", 2, TRM_WORD_SUM},
                 {"$(", 1, TRM_WORD_COMMAND},
                 {"`", 1, TRM_WORD_COMMAND},
                 {"$", 0, TRM_WORD_VARIABLE}};
    const struct form *form = forms;
    while (strncmp(part->at, form->opener, strlen(form->opener)) != 0)
        form++;
    size_t around = strlen(form->opener) + form->closer_len;
    part->kind = form->kind;
    part->inner = part->at + strlen(form->opener);
    if (part->len > around)
        part->inner_len = part->len - around;
}

bool trm_word_parts_next(trm_word_parts *self, trm_word_part *out)
{
    while (self->at < self->end) {
        const char *at = self->at;
        unsigned depth = self->shell.depth;
        bool expands = begins_expansion(&self->shell, at);
        self->at = pass_part(&self->shell, at);
        assert(at < self->at && self->at <= self->end);
        bool is_escape = at[0] == '\\' && self->at == at + 2;
        if (depth != self->shell.depth || (is_escape && at[1] == '\n'))
            continue;
        if (is_escape && (!depth || strchr("$`\\", at[1]) || at[1] == self->shell.closer[depth]))
            at++;
        *out = (trm_word_part){.is_quoted = depth || is_escape, .at = at, .len = (size_t)(self->at - at)};
        if (expands)
            describe_expansion(out);
        return true;
    }
    return false;
}

/* ---- Tokens ---- */

typedef struct symbol {
    char text[4];
    trm_token_kind kind, next_word;
} symbol;

/* A symbol stands before those that it begins with. */
static const symbol symbols[] = {
    {";", TRM_TOKEN_END, TRM_TOKEN_WORD},
    {"\n", TRM_TOKEN_END, TRM_TOKEN_WORD},
    {"&>>", TRM_TOKEN_REDIRECTION, TRM_TOKEN_OUTPUT},
    {"&>", TRM_TOKEN_REDIRECTION, TRM_TOKEN_OUTPUT},
    {"&&", TRM_TOKEN_CONDITION, TRM_TOKEN_WORD},
    {"&", TRM_TOKEN_BACKGROUND, TRM_TOKEN_WORD},
    {"||", TRM_TOKEN_CONDITION, TRM_TOKEN_WORD},
    {"|&", TRM_TOKEN_PIPE, TRM_TOKEN_WORD},
    {"|", TRM_TOKEN_PIPE, TRM_TOKEN_WORD},
    {"(", TRM_TOKEN_OPEN, TRM_TOKEN_WORD},
    {")", TRM_TOKEN_CLOSE, TRM_TOKEN_WORD},
    {">(", TRM_TOKEN_OPEN, TRM_TOKEN_WORD},
    {">>", TRM_TOKEN_REDIRECTION, TRM_TOKEN_OUTPUT},
    {">|", TRM_TOKEN_REDIRECTION, TRM_TOKEN_OUTPUT},
    {">&", TRM_TOKEN_REDIRECTION, TRM_TOKEN_OUTPUT},
    {">", TRM_TOKEN_REDIRECTION, TRM_TOKEN_OUTPUT},
    {"<(", TRM_TOKEN_OPEN, TRM_TOKEN_WORD},
    {"<<<", TRM_TOKEN_REDIRECTION, TRM_TOKEN_INPUT},
    {"<<-", TRM_TOKEN_REDIRECTION, TRM_TOKEN_NO_FILE},
    {"<<", TRM_TOKEN_REDIRECTION, TRM_TOKEN_NO_FILE},
    {"<&", TRM_TOKEN_REDIRECTION, TRM_TOKEN_NO_FILE},
    {"<>", TRM_TOKEN_REDIRECTION, TRM_TOKEN_OUTPUT},
    {"<", TRM_TOKEN_REDIRECTION, TRM_TOKEN_INPUT},
};

static bool is_at(const symbol *one, const char *at, bool extended)
{
    if (one->text[0] != *at || strncmp(at, one->text, strlen(one->text)) != 0)
        return false;
    return extended || *at != '&' || one->kind != TRM_TOKEN_REDIRECTION;
}

static trm_token_kind take_symbol(trm_tokenizer *self, const char *at)
{
    const symbol *found = symbols;
    while (!is_at(found, at, self->extended))
        found++;
    self->at = at + strlen(found->text);
    self->next_word = found->next_word;
    if (found->next_word == TRM_TOKEN_NO_FILE && at[1] == '<')
        self->here = at;
    if (at[0] == '>' && at[1] == '&' && strspn(at + 2, "0123456789-") == 1 && strchr(SHELL_BETWEEN, at[3]))
        self->next_word = TRM_TOKEN_NO_FILE;
    return found->kind;
}

/* `at` is the newline before the body. */
static trm_token take_document(trm_tokenizer *self, const char *at)
{
    shell_reader shell = {.text = self->here};
    shell_step(&shell, self->here);
    const char *end = shell_step(&shell, at);
    while (*end && shell.depth)
        end = shell_step(&shell, end);
    self->here = NULL;
    self->at = end + strcspn(end, "\n");
    return (trm_token){TRM_TOKEN_DOCUMENT, at, (size_t)(end - at)};
}

static const char *pass_blanks(const char *at)
{
    at += strspn(at, " \t");
    while (at[0] == '\\' && at[1] == '\n')
        at += 2 + strspn(at + 2, " \t");
    if (*at == '#')
        at += strcspn(at, "\n");
    return at;
}

bool trm_tokenizer_next(trm_tokenizer *self, trm_token *out)
{
    const char *at = pass_blanks(self->at);
    trm_token_kind kind = self->next_word;
    if (!*at)
        return false;
    if (*at == '\n' && self->here) {
        *out = take_document(self, at);
        return true;
    }
    if (kind == TRM_TOKEN_WORD && at[0] >= '0' && at[0] <= '9' && (at[1] == '<' || at[1] == '>') &&
        at[2] != '(') {
        kind = take_symbol(self, at + 1);
    } else if (strchr(SHELL_BETWEEN, *at)) {
        kind = take_symbol(self, at);
    } else {
        self->at = pass_word(at, self->extended);
        self->next_word = TRM_TOKEN_WORD;
    }
    assert(self->at > at);
    *out = (trm_token){kind, at, (size_t)(self->at - at)};
    return true;
}

bool trm_token_is(const trm_token *self, const char *text)
{
    return self->len == strlen(text) && memcmp(self->at, text, self->len) == 0;
}
