#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_arithmetic.h"

#include "jobs/commands/path_search.h"
#include "jobs/commands/shell_tokens.h"

#include <stdio.h>
#include <stdlib.h>

#define OPERATORS "+-*/%=!^?:,~"

static bool names_program(const trm_token *word)
{
    char name[PATH_MAX], path[PATH_MAX];
    const char *dirs = getenv("PATH");
    snprintf(name, sizeof name, "%.*s", (int)word->len, word->at);
    if (trm_token_is(word, "cd"))
        return true;
    if (strchr(name, '/'))
        return strchr("./~", name[0]) || trm_path_is_program(name);
    return dirs && trm_path_search(path, dirs, name, trm_path_is_program);
}

/* An option or a path begins like an operator, but no blank or number follows that. */
static bool is_argument(const trm_token *word)
{
    if (word->at[0] == '~')
        return true;
    return word->len > 1 && strchr("-/", word->at[0]) && !strchr("0123456789=", word->at[1]);
}

bool trm_farm_is_arithmetic(const char *text, char mark)
{
    trm_tokenizer tokens = {.at = text, .extended = true};
    bool follows_operand = false;
    unsigned words = 0, depth = 1;
    if (text[0] == mark && text[1] == ')') /* the value is the command */
        return false;
    for (trm_token token; depth && trm_tokenizer_next(&tokens, &token);) {
        bool is_word = token.kind <= TRM_TOKEN_NO_FILE;
        depth += token.kind == TRM_TOKEN_OPEN;
        depth -= token.kind == TRM_TOKEN_CLOSE;
        words += is_word;
        if (is_word && words == 1 && names_program(&token))
            return false;
        if (is_word && words == 2 && follows_operand && is_argument(&token))
            return false;
        if (is_word && follows_operand && !strchr(OPERATORS, token.at[0]))
            return false;
        follows_operand = is_word && !strchr(OPERATORS, token.at[token.len - 1]);
    }
    return *tokens.at == ')';
}
