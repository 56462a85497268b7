#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_separators.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define GROWTH_MAX 8u /* \W becomes [^[:alnum:]_] */

size_t trm_farm_delimiter_read(char out[TRM_FARM_SEPARATOR_BYTES], const char *text)
{
    static const char letters[] = "tnr0", bytes[] = "\t\n\r";
    size_t len = 0;
    while (*text && len + 2 < TRM_FARM_SEPARATOR_BYTES) {
        if (*text != '\\' || !text[1]) {
            out[len++] = *text++;
        } else if (strspn(text + 1, "01234567") >= 3) {
            out[len++] = (char)((text[1] - '0') * 64 + (text[2] - '0') * 8 + (text[3] - '0'));
            text += 4;
        } else if (strchr(letters, text[1])) {
            out[len++] = bytes[strchr(letters, text[1]) - letters];
            text += 2;
        } else {
            out[len++] = *text++;
            out[len++] = *text++;
        }
    }
    out[len] = 0;
    return len;
}

/* Writes the POSIX form of a backslash and `letter`, and returns its length, or 0 if there is none. */
static int translate_escape(char *out, unsigned char letter, bool in_brackets)
{
    static const char letters[] = "sdw", *const classes[] = {"[:space:]", "[:digit:]", "[:alnum:]_"};
    const char *known = strchr(letters, tolower(letter));
    if (known && !in_brackets)
        return sprintf(out, "[%s%s]", isupper(letter) ? "^" : "", classes[known - letters]);
    if (known && islower(letter))
        return sprintf(out, "%s", classes[known - letters]);
    if (in_brackets && !isalpha(letter))
        return sprintf(out, "[.%c.]", letter);
    if (!in_brackets && (!isalpha(letter) || tolower(letter) == 'b'))
        return sprintf(out, "\\%c", letter);
    return 0;
}

static trm_status translate(char *out, const char *at, trm_err *err)
{
    const char *first = NULL; /* member of the open brackets */
    for (size_t len; *at; at += len) {
        len = 1;
        bool ends_brackets = first && at[1] == ']' && !strchr(at + 2, ']'); /* POSIX's [/\] */
        if (*at == '\\' && at[1] && !ends_brackets) {
            int wrote = translate_escape(out, (unsigned char)at[1], first);
            if (!wrote)
                return trm_err_set(err, TRM_EUSAGE,
                                   "--colsep does not support \\%c there: write the characters themselves, "
                                   "or \\t, \\s, \\d or \\w",
                                   at[1]);
            out += wrote;
            len = 2;
            continue;
        }
        if (!first && *at == '[')
            first = at + 1 + (at[1] == '^');
        else if (first && strncmp(at, "[:", 2) == 0 && strstr(at, ":]"))
            len = (size_t)(strstr(at, ":]") + 2 - at);
        else if (*at == ']' && at != first)
            first = NULL;
        out = mempcpy(out, at, len);
    }
    *out = 0;
    return TRM_OK;
}

trm_status trm_farm_colsep_compile(regex_t *out, const char *text, trm_err *err)
{
    char spelt[TRM_FARM_SEPARATOR_BYTES], pattern[GROWTH_MAX * TRM_FARM_SEPARATOR_BYTES];
    trm_farm_delimiter_read(spelt, text);
    if (strcmp(spelt, "|") == 0)
        memcpy(spelt, "[|]", sizeof "[|]");
    trm_status status = translate(pattern, spelt, err);
    if (status != TRM_OK)
        return status;
    if (regcomp(out, pattern, REG_EXTENDED) == 0) {
        if (regexec(out, "", 0, NULL, 0) != 0)
            return TRM_OK;
        regfree(out);
    }
    return trm_err_set(
        err, TRM_EUSAGE,
        "--colsep '%.80s' must be an extended regular expression that matches at least one character", text);
}
