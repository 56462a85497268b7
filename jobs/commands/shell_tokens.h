/* Cuts shell text into words and operators, and a word into its parts. shell.h knows the quoting.
 *
 * Any text is accepted: what is left open ends with the text. Nothing here allocates or makes a system call.
 * Tokens and parts point into the text. */
#ifndef TRM_JOBS_COMMANDS_SHELL_TOKENS_H
#define TRM_JOBS_COMMANDS_SHELL_TOKENS_H

#include "jobs/commands/shell.h"

typedef enum trm_token_kind {
    TRM_TOKEN_WORD,        /* with its quotes and substitutions, as are the next three */
    TRM_TOKEN_INPUT,       /* the word after < or <<< */
    TRM_TOKEN_OUTPUT,      /* the word after > and the like */
    TRM_TOKEN_NO_FILE,     /* the word of another redirection: a descriptor, or a here-document's delimiter */
    TRM_TOKEN_REDIRECTION, /* the operator, with the descriptor before it */
    TRM_TOKEN_DOCUMENT,    /* a here-document's body, between the newlines around it */
    TRM_TOKEN_END,         /* ; or a newline */
    TRM_TOKEN_CONDITION,   /* && || */
    TRM_TOKEN_PIPE,        /* | |& */
    TRM_TOKEN_BACKGROUND,  /* & */
    TRM_TOKEN_OPEN,        /* ( <( >( */
    TRM_TOKEN_CLOSE        /* ) */
} trm_token_kind;

typedef struct trm_token {
    trm_token_kind kind;
    const char *at;
    size_t len; /* never 0 */
} trm_token;

/* Set the first two fields and zero the rest. */
typedef struct trm_tokenizer {
    const char *at;
    bool extended; /* the shell has &> and $'…' */

    trm_token_kind next_word;
    const char *here; /* the << whose body begins on the next line, or NULL */
} trm_tokenizer;

/* Returns false at the end of the text. Skips blanks and comments. */
bool trm_tokenizer_next(trm_tokenizer *self, trm_token *out);
/* Whether the token is written exactly as `text`. */
bool trm_token_is(const trm_token *self, const char *text);

typedef enum trm_word_part_kind {
    TRM_WORD_TEXT,     /* without its quotes or backslash */
    TRM_WORD_VARIABLE, /* $NAME ${…} */
    TRM_WORD_COMMAND,  /* $(…) `…` */
    TRM_WORD_SUM       /* $((…)) */
} trm_word_part_kind;

typedef struct trm_word_part {
    trm_word_part_kind kind;
    bool is_quoted;
    const char *at, *inner; /* all of the part; what is within its $ and brackets */
    size_t len, inner_len;
} trm_word_part;

typedef struct trm_word_parts {
    const char *at, *end;
    shell_reader shell;
} trm_word_parts;

/* `word` must come from `tokens`. */
void trm_word_parts_init(trm_word_parts *self, const trm_tokenizer *tokens, const trm_token *word);
/* Returns false at the end of the word. */
bool trm_word_parts_next(trm_word_parts *self, trm_word_part *out);

#endif
