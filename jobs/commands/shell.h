/* shell: tracks the quoting in effect at each position of an sh command, so that farm_template.c can insert a
 * variable as a single word. A bug here can split a value into words, but cannot execute it. */
#ifndef TRM_JOBS_COMMANDS_SHELL_H
#define TRM_JOBS_COMMANDS_SHELL_H

#include <stdbool.h>
#include <string.h>

#define SHELL_NESTING_MAX 32u
#define SHELL_BETWEEN " \t\n;&|<>()"               /* word separators */
#define SHELL_SPECIAL "\"'\\$`|&;<>()*?[]#~=!\n\t" /* a command without them needs no shell */
#define SHELL_NAME "_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

typedef enum shell_quotes {
    SHELL_BARE, /* also in $(…), (…) and `…`, whatever surrounds them */
    SHELL_SINGLE,
    SHELL_ESCAPED, /* $'…' */
    SHELL_DOUBLE,
    SHELL_SUM,     /* $((…)) */
    SHELL_HERE,    /* the body of <<WORD */
    SHELL_VERBATIM /* the body of <<'WORD' */
} shell_quotes;

typedef struct shell_reader {
    const char *text;
    bool extended; /* the shell has $'…' and ((…)), as bash, ksh and zsh do */
    unsigned depth;
    shell_quotes open[SHELL_NESTING_MAX]; /* open[depth] is the innermost */
    char closer[SHELL_NESTING_MAX];       /* the character that closes each level */
    const char *word;                     /* delimiter of the open here-document, or NULL */
    bool tabs;                            /* <<-WORD */
} shell_reader;

static inline void shell_open(shell_reader *self, shell_quotes quotes, char closer)
{
    self->depth += self->depth + 1 < SHELL_NESTING_MAX;
    self->open[self->depth] = quotes;
    self->closer[self->depth] = closer;
}

/* Handles the start of a here-document line: opens the document at its first line, and closes it at the
 * delimiter. */
static inline void shell_here(shell_reader *self, const char *line)
{
    size_t quoted = strspn(self->word, "'\"\\"), len = strcspn(self->word + quoted, SHELL_BETWEEN "'\"");
    if (self->open[self->depth] == SHELL_BARE)
        shell_open(self, quoted ? SHELL_VERBATIM : SHELL_HERE, 0);
    line += self->tabs ? strspn(line, "\t") : 0;
    if (strcspn(line, "\n") == len && strncmp(line, self->word + quoted, len) == 0) {
        self->depth--;
        self->word = NULL;
    }
}

/* Consumes the byte or token at `at` and returns the position after it. */
static inline const char *shell_step(shell_reader *self, const char *at)
{
    shell_quotes now = self->open[self->depth];
    bool bare = now == SHELL_BARE;
    if (*at == self->closer[self->depth]) {
        self->depth--;
    } else if (*at == '\n' && self->word && (bare || now >= SHELL_HERE)) {
        shell_here(self, at + 1);
    } else if (now == SHELL_SINGLE || now == SHELL_ESCAPED || now == SHELL_VERBATIM) {
        return at + 1 + (now == SHELL_ESCAPED && *at == '\\' && at[1]);
    } else if (self->extended && bare && *at == '$' && at[1] == '\'') {
        shell_open(self, SHELL_ESCAPED, '\'');
        return at + 2;
    } else if ((*at == '\\' && at[1]) || (*at == '$' && (at[1] == '{' || at[1] == '$'))) {
        return at + 2;
    } else if (*at == '$' && at[1] == '(') {
        shell_open(self, at[2] == '(' ? SHELL_SUM : SHELL_BARE, ')');
        return at + 2;
    } else if (*at == '(' && (bare || now == SHELL_SUM)) {
        shell_open(self, self->extended && at[1] == '(' && strstr(at, "))") ? SHELL_SUM : now, ')');
    } else if (*at == '`' || (bare && (*at == '"' || *at == '\''))) {
        shell_open(self, *at == '`' ? SHELL_BARE : *at == '"' ? SHELL_DOUBLE : SHELL_SINGLE, *at);
    } else if (bare && *at == '#' && (at == self->text || strchr(" \t\n;&|", at[-1]))) {
        return at + strcspn(at, "\n");
    } else if (bare && strspn(at, "<") > 2) { /* bash's <<< */
        return at + 3;
    } else if (bare && strspn(at, "<") == 2) {
        self->tabs = at[2] == '-';
        return self->word = at + 2 + strspn(at + 2, "- \t");
    }
    return at + 1;
}

#endif
