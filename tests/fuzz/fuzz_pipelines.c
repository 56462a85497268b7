/* Any text: the guard only adds to it, and closes every wrapper that it opens. */
#include "jobs/commands/pipelines.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

/* The suite draws mostly small bytes. */
static const char *const words[] = {"|",  " a ",  ";",   "$(",  ")",      "(",     "\n",     "\"",
                                    "{ ", "; }",  "<<a", "`",   "while ", "; do ", "; done", "case a in ",
                                    ";;", "esac", "[[ ", " ]]", "||",     "true",  "&",      "head"};
#define WORDS (sizeof words / sizeof words[0])
#define WORD_BYTES_MAX 10u

static size_t count(const char *text, const char *part)
{
    size_t found = 0;
    for (; (text = strstr(text, part)); text++)
        found++;
    return found;
}

static void check(const char *script, const char *guarded)
{
    const char *at = guarded;
    for (const char *byte = script; *byte; byte++) {
        at = strchr(at, *byte);
        assert(at);
        at++;
    }
    if (!strstr(script, "_trm") && !strstr(script, ") |"))
        assert(count(guarded, "( _trm_guard ") == count(guarded, " ) ) |"));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    char *script = calloc(len + 1, WORD_BYTES_MAX), *end = script;
    if (!script)
        return 0;
    for (size_t i = 0; i < len; i++) {
        char own[] = {(char)bytes[i], 0};
        const char *word = bytes[i] < WORDS ? words[bytes[i]] : own;
        memcpy(end, word, strlen(word) + 1);
        end += strlen(word);
    }
    char *guarded = trm_pipelines_guard(script);
    if (guarded && !strstr(script, "|&")) /* which is spelt out */
        check(script, guarded);
    free(guarded);
    free(script);
    return 0;
}
