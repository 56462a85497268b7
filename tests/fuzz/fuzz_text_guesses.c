/* Any bytes as text: a table has its separator, and its titles are lines of it. */
#include "cli/describe/text_guesses.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    if (!len)
        return 0;
    size_t lines = 1;
    for (size_t i = 0; i < len; i++)
        lines += bytes[i] == '\n';
    trm_table_guess guess = trm_guess_table((const char *)bytes, len, "\t;,| ");
    if (guess.title_lines >= lines || (guess.separator && !memchr(bytes, guess.separator, len)))
        abort();
    return 0;
}
