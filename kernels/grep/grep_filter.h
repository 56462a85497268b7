/* Rules out most lines before regexec sees them.
 *
 * From a POSIX extended regular expression it derives a few *needles*, one of which is in every match. A
 * needle is a short sequence of byte sets: "qu[aeiou]" is one. Whatever the parser does not understand counts
 * as matching anything, so the filter may pass too many lines, but never too few. */
#ifndef TRM_KERNELS_GREP_FILTER_H
#define TRM_KERNELS_GREP_FILTER_H

#include <stddef.h>
#include <stdint.h>

#define GREP_NEEDLES_MAX 16u /* a bit each */
#define GREP_NEEDLE_BYTES_MAX 16u
#define GREP_PROBES 3u /* leading bytes of the needles that vector code compares */

typedef struct grep_filter {
    uint16_t needles;                            /* a bit for each; 0: every line passes */
    bool exact;                                  /* a line that passes matches */
    bool spans_lines;                            /* a needle may hold a newline */
    bool vectors;                                /* use AVX2 */
    uint16_t allows[GREP_NEEDLE_BYTES_MAX][256]; /* the needles that take this byte at this position */
    uint16_t ends[GREP_NEEDLE_BYTES_MAX];        /* the needles whose last byte is at this position */
    /* `allows` by each half of a byte; needles i and i + 8 share a bit */
    uint8_t low[GREP_PROBES][16], high[GREP_PROBES][16];
    bool is_word; /* a cheaper test does as well: byte | ignored == wanted */
    uint8_t ignored[GREP_PROBES], wanted[GREP_PROBES];
} grep_filter;

/* `pattern` is one that regcomp has accepted; with `multibyte`, in a UTF-8 locale. */
void grep_filter_init(grep_filter *self, const char *pattern, bool ignore_case, bool multibyte);

/* Returns where the first needle begins, or `len`; without needles, 0. Reads up to 64 bytes past the end
 * (TRM_PAD_BYTES). */
size_t grep_filter_find(const grep_filter *self, const char *text, size_t len);

/* Returns false only if the line cannot match. */
static inline bool grep_filter_passes(const grep_filter *self, const char *line, size_t len)
{
    return !self->needles || grep_filter_find(self, line, len) < len;
}

#endif
