/* Any bytes as grep's pattern: a translation has as many expressions as it says, all printable and with
 * balanced brackets. */
#include "kernels/grep/grep_translate.h"

#include <locale.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(const grep_translation *translation)
{
    unsigned count = 0;
    int depth = 0;
    for (size_t i = 0; i < translation->text.len; i++) {
        char byte = translation->text.data[i];
        count += !byte;
        depth += (byte == '(' || byte == '[') - (byte == ')' || byte == ']');
        if (depth < 0 || (!byte && depth) || (byte && (byte <= ' ' || byte > '~')))
            abort();
    }
    if (count != translation->count)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    grep_translation translation;
    char *pattern = strndup((const char *)bytes, len);
    if (!pattern)
        abort();
    setlocale(LC_CTYPE, len & 2 ? "C.UTF-8" : "C");
    if (grep_translate(&translation, pattern, len & 1, MB_CUR_MAX > 1))
        check(&translation);
    free(translation.text.data);
    free(pattern);
    return 0;
}
