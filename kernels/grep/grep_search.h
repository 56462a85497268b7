/* Finds the lines that regexec matches, while calling it as rarely as possible.
 *
 * A search begins with grep_filter, which costs nothing to prepare and is enough for a few words or a rare
 * needle. Compiling for Hyperscan takes from milliseconds to seconds. The search changes to it once regexec
 * has done about that much work, so no input is much slower than with the better of the two. */
#ifndef TRM_KERNELS_GREP_SEARCH_H
#define TRM_KERNELS_GREP_SEARCH_H

#include "grep_filter.h"
#include "grep_hyperscan.h"

#include <regex.h>

#define GREP_BLOCK_BYTES_MAX (256u << 10)

typedef struct grep_search {
    const char *pattern;
    bool ignore_case, multibyte;
    regex_t compiled;
    grep_filter filter;
    uint64_t work;             /* so far, in bytes given to regexec */
    uint64_t work_due;         /* at which to consider Hyperscan */
    grep_hyperscan *hyperscan; /* or NULL */
    grep_certainty certainty;  /* of its matches */
    char *block, *at, *end;
    bool has_ends;
    uint64_t ends[GREP_BLOCK_BYTES_MAX / 64 + 1]; /* see grep_hyperscan_block */
} grep_search;

/* Borrows `pattern`. The current locale must be UTF-8 if `multibyte`, else C. Returns regcomp's result; after
 * an error there is nothing to close. */
int grep_search_init(grep_search *self, const char *pattern, bool ignore_case, bool multibyte);
void grep_search_close(grep_search *self);

/* Whether a record matches. It may hold newlines. A zero byte and TRM_PAD_BYTES follow it. */
bool grep_search_record(grep_search *self, const char *data, size_t len);

/* Begins a block of lines that all end with a newline. TRM_PAD_BYTES follow it. */
void grep_search_begin(grep_search *self, char *lines, size_t len);
/* Gets the block's next matching line, without its newline. Returns false after the last. */
bool grep_search_next(grep_search *self, trm_string *line);

#endif
