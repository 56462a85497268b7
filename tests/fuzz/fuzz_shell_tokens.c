/* Any text: its tokens follow each other within it, and so do the parts within a word. */
#include "jobs/commands/shell_tokens.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check_parts(const trm_tokenizer *tokens, const trm_token *word)
{
    const char *end = word->at;
    trm_word_parts parts;
    trm_word_parts_init(&parts, tokens, word);
    for (trm_word_part part; trm_word_parts_next(&parts, &part);) {
        assert(part.at >= end && part.len);
        end = part.at + part.len;
        assert(part.kind == TRM_WORD_TEXT || (part.inner > part.at && part.inner + part.inner_len <= end));
    }
    assert(end <= word->at + word->len);
}

static void check_tokens(const char *text, bool extended)
{
    const char *end = text;
    trm_tokenizer tokens = {.at = text, .extended = extended};
    for (trm_token token; trm_tokenizer_next(&tokens, &token);) {
        assert(token.at >= end && token.len);
        end = token.at + token.len;
        if (token.kind <= TRM_TOKEN_NO_FILE)
            check_parts(&tokens, &token);
    }
    assert(end <= text + strlen(text));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    char *text = calloc(len + 1, 1);
    if (!text)
        return 0;
    for (size_t i = 0; i < len; i++) {
        text[i] = (char)bytes[i];
        if (bytes[i] < 8) /* the suite draws mostly these */
            text[i] = "${\"'(<\n\\"[bytes[i]];
    }
    check_tokens(text, false);
    check_tokens(text, true);
    free(text);
    return 0;
}
