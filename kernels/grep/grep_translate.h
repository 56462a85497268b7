/* Translates a POSIX extended regular expression for Hyperscan, which then searches many lines at once.
 *
 * The translation works on bytes, never matches a newline, and finds every line that regexec finds. It may
 * find more: it leaves out word edges and inner anchors, and lets a class take any character beyond ASCII. To
 * learn which single bytes a class takes, it asks regexec. */
#ifndef TRM_KERNELS_GREP_TRANSLATE_H
#define TRM_KERNELS_GREP_TRANSLATE_H

#include "../field_values.h"

/* The lines for which a match of the translation is a match of the pattern. */
typedef enum grep_certainty { GREP_ALL_LINES, GREP_ASCII_LINES, GREP_NO_LINES } grep_certainty;

typedef struct grep_translation {
    buffer text; /* an expression for each outermost alternative, each followed by a zero byte */
    unsigned count;
    bool ignore_case;
    grep_certainty certainty;
    uint64_t weight; /* estimates the time to compile it; a letter in a list of words has 1 */
} grep_translation;

/* `pattern` is one that regcomp has accepted in the current locale, which is UTF-8 if `multibyte`. Returns
 * false if there is no translation. The caller frees self->text.data in either case. */
bool grep_translate(grep_translation *self, const char *pattern, bool ignore_case, bool multibyte);

#endif
